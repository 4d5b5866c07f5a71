// The gates of the flights example: no gate is held twice, whatever the network does, and both checks of it can fail.

import type { History } from 'meldkit/check'
import { describe, expect, test } from 'vitest'
import { readRegions } from '../../../examples/flights/airports'
import { doubleBookings, gatesReport, gatesVerdict } from '../../../examples/flights/gates-report'
import { datasetFile, readFlights } from '../../../examples/flights/records'
import { reportOf } from '../../../examples/flights/report'
import { defaults, run } from '../../../examples/flights/run'
import { tasksOf } from '../../../examples/flights/tasks'
import { slow } from '../../support/depth'
import { inProcess, type Swapped } from './in-process'

const parsed = readFlights(datasetFile('flights-20k.json'))
if (parsed.kind === 'failed') throw new Error(parsed.fault)
const regionOf = readRegions()
const busy = new Set(['LAX', 'PHX', 'ORD', 'DFW', 'ATL', 'BOS'])
const flights = parsed.flights
  .filter(({ origin, destination }) => busy.has(origin) && busy.has(destination))
  .slice(0, 150)

const book = (swapped?: Swapped) =>
  run(inProcess(regionOf, swapped), tasksOf(flights, regionOf), regionOf, {
    ...defaults,
    tasksPerRound: 12,
    offlinePauseMs: 0,
  })

const patience = { timeout: 300_000 }

test('no gate is held twice, and a partitioned replica gets answers only after it reconnects', {
  ...slow,
  ...patience,
}, async () => {
  const result = await book()
  const { gates } = result
  expect(gates.bookings).toHaveLength(flights.length)
  expect(doubleBookings(gates.history)).toEqual([])
  expect(gatesVerdict(gates).kind).toBe('ok')
  expect(reportOf(result, flights, regionOf).isRight).toBe(true)
  const answers = (phase: string, isEast: boolean) =>
    new Set(gates.bookings.filter(each => each.phase === phase && (each.region === 'east') === isEast).map(b => b.came))
  for (const came of answers('during the cut', true)) expect(['failed', 'unknown', 'busy']).toContain(came)
  // Which of the two depends on how soon gates are released.
  const isAnswered = (came: string) => came === 'assigned' || came === 'refused'
  expect([...answers('during the cut', false)].some(isAnswered)).toBe(true)
  expect([...answers('after the cut', true)].some(isAnswered)).toBe(true)
  expect(gates.held).toBeGreaterThan(0)
})

test('both checks fail if each replica considers itself the only member', { ...slow, ...patience }, async () => {
  const result = await book({ members: region => [region] })
  expect(doubleBookings(result.gates.history).length).toBeGreaterThan(0)
  expect(gatesVerdict(result.gates).kind).toBe('violation')
  const { lines, isRight } = gatesReport(result.gates)
  expect([isRight, lines.join('\n')]).toEqual([false, expect.stringContaining('WRONG')])
  expect(reportOf(result, flights, regionOf).isRight).toBe(false)
})

describe('the oracle', () => {
  const took = (flight: number, call: number): History[number] => {
    return { ...step(call), input: [null, flight], output: true }
  }
  const left = (flight: number, call: number): History[number] => ({ ...step(call), input: [flight, null] })
  const step = (call: number) =>
    ({ process: `at ${call}`, key: 'ORD 1', name: 'cas', outcome: 'ok', call, return: call + 1 }) as const

  test('finds two flights at one gate', () => {
    expect(doubleBookings([took(1, 0), took(2, 2)])).toEqual([{ gate: 'ORD 1', flights: [1, 2] }])
    expect(doubleBookings([took(1, 0), took(2, 2), left(2, 4), took(3, 6), left(1, 8)])).toHaveLength(2)
  })

  test('ignores a booking that was confirmed only together with its release', () => {
    expect(doubleBookings([{ ...took(1, 0), return: 9 }, left(1, 2), took(2, 4)])).toEqual([])
  })

  test('accepts a new booking from the first attempt to release the gate', () => {
    expect(doubleBookings([took(1, 0), left(1, 2), took(2, 2), left(1, 4)])).toEqual([])
  })
})
