// The flights example end to end on a part of the records, and that its check can fail.
// @module-tag slow
// @module-tag long

import { describe, expect, test } from 'vitest'
import { readRegions } from '../../../examples/flights/airports'
import type { Flight } from '../../../examples/flights/flight'
import { logFaults } from '../../../examples/flights/log'
import type { Values } from '../../../examples/flights/oracle'
import { datasetFile, readFlights } from '../../../examples/flights/records'
import { reportOf, wrongIn } from '../../../examples/flights/report'
import { defaults, type Run, run } from '../../../examples/flights/run'
import { tasksOf } from '../../../examples/flights/tasks'
import { isDeep } from '../../support/depth'
import { inProcess, type Swapped } from './in-process'
import { forgetful, lwwFlag, lwwNumber, lwwText, numberedText, removeWinsSet, unionSet } from './mutants'

const parsed = readFlights(datasetFile('flights-20k.json'))
if (parsed.kind === 'failed') throw new Error(parsed.fault)
const { flights } = parsed
const regionOf = readRegions()

/**
 * Flights of all three months between a few busy airports, so that routes are dropped and flown again; all very late
 * ones.
 */
const few = new Set(['LAX', 'PHX', 'ORD', 'DFW', 'ATL', 'EWR', 'BOS'])
const sample = flights
  .filter(({ origin, destination }) => few.has(origin) && few.has(destination))
  .filter(({ delay }, i) => i % (isDeep ? 6 : 15) === 0 || delay >= 90)

const patience = { timeout: 300_000 }

/** Few tasks in a round, so that there are enough rounds. */
const options = { ...defaults, tasksPerRound: 24, hasGates: false, offlinePauseMs: 0 }

function fly(chosen: readonly Flight[], swapped: Swapped = {}, seed = 1) {
  return run(inProcess(regionOf, swapped), tasksOf(chosen, regionOf), regionOf, { ...options, seed })
}

const isRoute = (path: string) => /^airports\/\w+\/routes\//.test(path)
const linesOf = (values: Values) => [...values].filter(([path]) => path.startsWith('log/')).map(([, line]) => line)

describe('the flights example', () => {
  test('every value is right and all bytes are equal, with gates, on the first 200 records', patience, async () => {
    const chosen = flights.slice(0, 200)
    const world = inProcess(regionOf)
    const result = await run(world, tasksOf(chosen, regionOf), regionOf, { ...options, hasGates: true })
    const { lines, isRight } = reportOf(result, chosen, regionOf)
    expect(lines.join('\n')).toContain('all are correct')
    expect(isRight).toBe(true)
  })

  test('the sample includes crashes, dropped routes, concurrent adds and concurrent log lines', patience, async () => {
    const result = await fly(sample)
    const { beforeHealing, afterHealing, end, deaths, duringCut } = result
    expect(wrongIn(result)).toEqual([])
    expect([afterHealing, end].flatMap(logFaults)).toEqual([])
    expect(reportOf(result, sample, regionOf).isRight).toBe(true)
    // Both were killed while they had unfinished batches.
    expect(deaths.map(({ isCutOff }) => isCutOff)).toEqual([false, true])
    expect(deaths.every(({ found, acknowledged }) => found === acknowledged && acknowledged > 0)).toBe(true)
    expect(duringCut.east).toMatchObject({ saved: duringCut.east.changes, majority: 0 })
    expect(duringCut.west).toMatchObject({ saved: duringCut.west.changes, all: 0 })
    // East had dropped routes that its peers kept serving, and an alert was raised somewhere.
    const kept = [...afterHealing.shown.east.keys()].filter(isRoute)
    expect(kept.filter(path => !beforeHealing.shown.east.has(path)).length).toBeGreaterThan(0)
    expect([...afterHealing.shown.east.keys()].some(path => path.endsWith('/alert'))).toBe(true)
    // The lines that east wrote offline are not interleaved with those of its peers.
    const merged = linesOf(afterHealing.shown.west)
    const [west, east] = [new Set(linesOf(beforeHealing.shown.west)), new Set(linesOf(beforeHealing.shown.east))]
    const onlyEast = merged.map(line => east.has(line) && !west.has(line))
    expect(onlyEast.filter(Boolean).length).toBeGreaterThan(2)
    expect(onlyEast.slice(onlyEast.indexOf(true), onlyEast.lastIndexOf(true) + 1)).not.toContain(false)
    expect(merged.filter(line => west.has(line) && !east.has(line)).length).toBeGreaterThan(2)
  })

  test('airports that no table knows have a region by their code', async () => {
    expect(new Set(['XX1', 'XX2', 'XX3', 'constructor'].map(regionOf)).size).toBeGreaterThan(1)
    const chosen = [0, 1, 2].map(day => ({
      at: day * 86_400_000,
      delay: 130,
      distance: 0,
      origin: 'constructor',
      destination: 'XX1',
    }))
    expect(reportOf(await fly(chosen), chosen, regionOf).isRight).toBe(true)
  })

  test('one flight, and one that ends where it began, are enough', async () => {
    const chosen = [{ at: 0, delay: 0, distance: 9, origin: 'LAX', destination: 'LAX' }]
    expect(reportOf(await fly(chosen), chosen, regionOf).isRight).toBe(true)
  })
})

describe.runIf(isDeep)('the check can fail', () => {
  const mutants: readonly (readonly [string, Swapped['parts'], RegExp])[] = [
    ['a counter that reads, adds and writes', { counter: lwwNumber() }, /\/departed$|\/inbound$|\/delay/],
    ['a set that loses removes', { set: unionSet() }, /\/routes\//],
    ['a set without contexts', { set: removeWinsSet() }, /\/routes\//],
    ['a flag that is the last write', { flag: lwwFlag() }, /\/alert$/],
    ['a log that is one string, written whole', { log: lwwText() }, /: log\//],
    ['a log of words with their index as place', { log: numberedText() }, /: log\//],
  ]
  /** Which writes are concurrent depends on the machine, so a run may not show the mistake. */
  async function flyUntilFound(parts: NonNullable<Swapped['parts']>, path: RegExp, seed = 1): Promise<Run> {
    const result = await fly(sample, { parts }, seed)
    // Only the differences that remain after convergence.
    const found = wrongIn({ ...result, beforeHealing: result.end })
    if (found.some(difference => path.test(difference.path))) return result
    if (seed === 10) throw new Error(`Ten runs show nothing wrong at ${path}.`)
    return flyUntilFound(parts, path, seed + 1)
  }

  test.each(mutants)('%s is found', patience, async (_, parts = {}, path) => {
    const result = await flyUntilFound(parts, path)
    expect(reportOf(result, sample, regionOf).isRight).toBe(false)
    // The check that uses only the written lines must also fail.
    if (parts.log !== undefined) expect(logFaults(result.end)).not.toEqual([])
  })

  test('a disk that acknowledges writes but loses them is detected', patience, async () => {
    const result = await fly(sample, { storage: () => forgetful() })
    expect(result.deaths.some(({ found, acknowledged }) => found < acknowledged)).toBe(true)
    const { lines, isRight } = reportOf(result, sample, regionOf)
    expect([isRight, lines.join('\n')]).toEqual([false, expect.stringContaining('WRONG')])
  })
})
