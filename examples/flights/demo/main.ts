// `npm start` without options: shows in seconds what each guarantee does while a replica is offline, then where to try
// it in a browser.

import { readRegions } from '../airports'
import type { Flight } from '../flight'
import { datasetFile, type Parsed, readFlights } from '../records'
import { pageUrl, serveUntilInterrupted } from '../web'
import { dayOf } from './day'
import { demonstrate } from './demonstrate'
import { openReplicas } from './replicas'
import { showTablet } from './tablet'

const file = datasetFile('flights-20k.json')

console.log('Three replicas, west, central and east, share a flight board with real flights of 1 January 2001.')
const isRight = await showGuarantees()
if (!isRight) process.exitCode = 1
else if (process.stdin.isTTY && process.stdout.isTTY && !process.env.CI)
  await serveUntilInterrupted(flightsOf(readFlights(file)), url =>
    console.log(`\nNow cut the connections yourself: open ${url} in a browser. Press Ctrl-C to stop.`),
  )
else console.log(`\nTo cut the connections yourself, run "npm start -- --web" and open ${pageUrl}`)

async function showGuarantees(): Promise<boolean> {
  // The replicas remove their data when the process exits.
  const interrupted = (): never => process.exit(130)
  process.once('SIGINT', interrupted)
  const replicas = await openReplicas()
  const flights = flightsOf(readFlights(file, '2001/01/01'))
  const day = dayOf(flights, readRegions())
  const { lines, isRight } = await demonstrate(replicas, day)
  const tablet = await showTablet(day)
  console.log([...lines, '', ...tablet.lines].join('\n'))
  await replicas.close()
  process.off('SIGINT', interrupted)
  return isRight && tablet.isRight
}

function flightsOf(parsed: Parsed): readonly Flight[] {
  if (parsed.kind === 'failed') throw new Error(`${file}: ${parsed.fault}`)
  return parsed.flights
}
