// `npm run flights`, and `npm start` with options. The full run: three processes write what 20,000 real flights do, one
// is killed, another is offline for a third of the time and killed, too. Then every value is compared with a plain
// computation. docs/flights.md explains it.

import { readRegions } from './airports'
import { help, parseArguments } from './arguments'
import { flightsMost, flyOnEngines } from './engines/fly'
import { tour, tourText } from './explore'
import type { Flight } from './flight'
import { number } from './number'
import { type ProcessPlan, processes } from './processes'
import { progressOn } from './progress'
import { datasetFile, readFlights } from './records'
import { regions } from './regions'
import { replicaProcess } from './replica-process'
import { reportOf } from './report'
import { defaults, run } from './run'
import { tasksOf, timeText } from './tasks'
import { serveUntilInterrupted } from './web'

const [first, plan = ''] = process.argv.slice(2)
// One of the three processes that this program starts.
if (first === 'replica') await replicaProcess(JSON.parse(plan) as ProcessPlan)
else process.exitCode = await main(process.argv.slice(2))

async function main(args: readonly string[]): Promise<number> {
  const asked = parseArguments(args)
  if (asked.kind === 'failed') return refuse(asked.fault)
  if (asked.kind === 'help') {
    console.log(help)
    return 0
  }
  const parsed = readFlights(asked.input ?? datasetFile('flights-20k.json'))
  if (parsed.kind === 'failed') return refuse(`${asked.input ?? 'flights-20k.json'}: ${parsed.fault}`)
  if (asked.kind === 'web') return web(parsed.flights)
  if (asked.kind === 'engines') {
    const flights = asked.input === undefined ? parsed.flights.slice(0, flightsMost) : parsed.flights
    return flyOnEngines(flights, readRegions(), asked.seed)
  }
  return asked.kind === 'explore' ? explore(parsed.flights) : fly(parsed.flights, asked.seed ?? defaults.seed)
}

function explore(flights: readonly Flight[]): number {
  const steps = tour(flights, readRegions())
  console.log(tourText(steps).join('\n'))
  return steps.every(step => step.isRight) ? 0 : 1
}

async function web(flights: readonly Flight[]): Promise<number> {
  await serveUntilInterrupted(flights, url => console.log(`Open ${url} in a browser. Press Ctrl-C to stop.`))
  return 0
}

async function fly(flights: readonly Flight[], seed: number): Promise<number> {
  const started = performance.now()
  const regionOf = readRegions()
  const tasks = tasksOf(flights, regionOf)
  const airports = new Set(flights.flatMap(({ origin, destination }) => [origin, destination]))
  const [from, to] = [flights[0], flights.at(-1)].map(flight => timeText(flight?.at ?? 0).slice(0, 10))
  console.log(`${number(flights.length)} flights between ${airports.size} airports, ${from} to ${to}.`)
  console.log(`Three replicas, one process each: ${regions.join(', ')}. Seed ${seed}.`)
  const result = await run(processes, tasks, regionOf, {
    ...defaults,
    seed,
    progress: progressOn(process.stdout, tasks.length),
  })
  const { lines, isRight } = reportOf(result, flights, regionOf)
  console.log(['', ...lines].join('\n'))
  console.log(`Time: ${((performance.now() - started) / 1000).toFixed(1)} s.`)
  return isRight ? 0 : 1
}

function refuse(fault: string): number {
  console.error(`flights: ${fault}`)
  return 2
}
