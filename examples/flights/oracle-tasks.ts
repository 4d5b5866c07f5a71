// Applies tasks to the oracle's cells, with the same business rules as operations.ts.

import type { Flight } from './flight'
import { routeOf, rules } from './operations'
import { type Cell, cellValue, type Knows, take, write } from './oracle-cells'
import type { Region, RegionOf } from './regions'
import { dayMs, type FlightTask, type Task, timeText } from './tasks'

/** The operations on cells, for one writer. */
interface CellWriter {
  put(path: string, rule: Cell['rule'], value: number | string | true): void
  drop(path: string): void
  read(path: string): number | string | true | undefined
}

/** A route as the weekly review needs it. */
interface Pair {
  /** The regions at its two ends. */
  readonly regions: readonly [Region, Region]
  /** The paths of its entry in the served routes, and of its last movement. */
  readonly served: string
  readonly last: string
}

/** Returns the operations for a batch, given the batches that its replica knows. */
export function cellWriter(
  cells: Map<string, Cell>,
  knows: Knows,
  by: { readonly batch: number; readonly writer: string; readonly stamp: number },
): CellWriter {
  return {
    put(path, rule, value) {
      let cell = cells.get(path)
      if (cell === undefined) {
        cell = { rule, items: [] }
        cells.set(path, cell)
      }
      write(cell, knows, { ...by, value, takenBy: [] })
    },
    drop(path) {
      const cell = cells.get(path)
      if (cell !== undefined && cellValue(cell, knows) !== undefined) take(cell, knows, by.batch)
    },
    read(path) {
      const cell = cells.get(path)
      return cell && cellValue(cell, knows)
    },
  }
}

/** The routes of all flights. */
export function pairsOf(tasks: readonly Task[], regionOf: RegionOf): readonly Pair[] {
  const pairs = new Map<string, Pair>()
  for (const task of tasks) {
    if (task.kind !== 'departure') continue
    const { origin, destination } = task.flight
    const route = routeOf(origin, destination)
    const ends = [regionOf(origin), regionOf(destination)] as const
    const served = `airports/${origin}/routes/${destination}`
    pairs.set(route, { regions: ends, served, last: `routes/${route}/lastMovement` })
  }
  return [...pairs.values()]
}

/** Does in cells what a task does on the board. */
export function carryOut(task: Task, hand: CellWriter, pairs: readonly Pair[]): void {
  if (task.kind === 'departure') depart(hand, task.flight, task.at)
  else if (task.kind === 'arrival') arrive(hand, task)
  else review(hand, task, pairs)
}

function depart(hand: CellWriter, { origin, destination }: Flight, at: number): void {
  const route = routeOf(origin, destination)
  const movement = `${timeText(at)} ${route} departed`
  hand.put(`airports/${origin}/departures`, 'sum', 1)
  hand.put(`airports/${origin}/lastMovement`, 'latest', movement)
  hand.put(`airports/${origin}/routes/${destination}`, 'present', true)
  hand.put(`airports/${destination}/inbound`, 'sum', 1)
  hand.put(`routes/${route}/departed`, 'sum', 1)
  hand.put(`routes/${route}/lastMovement`, 'latest', movement)
}

function arrive(hand: CellWriter, { region, at, flight }: FlightTask): void {
  const { origin, destination, delay } = flight
  const route = routeOf(origin, destination)
  const movement = `${timeText(at)} ${route} arrived`
  hand.put(`airports/${destination}/arrivals`, 'sum', 1)
  hand.put(`airports/${destination}/inbound`, 'sum', -1)
  hand.put(`airports/${destination}/lastMovement`, 'latest', movement)
  hand.put(`routes/${route}/arrived`, 'sum', 1)
  hand.put(`routes/${route}/lastMovement`, 'latest', movement)
  for (const path of [
    `airports/${destination}/delayMinutes`,
    `airports/${origin}/delayCaused`,
    `routes/${route}/delayMinutes`,
    `delays/${region}/minutes`,
  ]) {
    if (delay !== 0) hand.put(path, 'sum', delay)
  }
  hand.put(`delays/${region}/arrivals`, 'sum', 1)
  for (const entry of [`airports/${destination}`, `airports/${origin}`, `routes/${route}`]) {
    raise(hand, `${entry}/worstDelay`, delay)
  }
  for (const airport of [origin, destination]) updateAlert(hand, airport, delay)
}

function updateAlert(hand: CellWriter, airport: string, delay: number): void {
  const incident = `incidents/${airport}`
  if (delay >= rules.lateMinutes) {
    hand.put(`airports/${airport}/alert`, 'present', true)
    if (hand.read(incident) === undefined) hand.put(incident, 'present', true)
    hand.put(`${incident}/lateFlights`, 'sum', 1)
    raise(hand, `${incident}/worstDelay`, delay)
  } else if (delay <= 0) {
    hand.drop(`airports/${airport}/alert`)
    for (const path of [incident, `${incident}/lateFlights`, `${incident}/worstDelay`]) hand.drop(path)
  }
}

function review(hand: CellWriter, { at, region }: Task, pairs: readonly Pair[]): void {
  const oldest = timeText(at - rules.unusedDays * dayMs)
  for (const { regions, served, last } of pairs) {
    if (!regions.includes(region) || hand.read(served) === undefined) continue
    if ((hand.read(last) as string) < oldest) hand.drop(served)
  }
}

function raise(hand: CellWriter, path: string, value: number): void {
  const shown = hand.read(path) as number | undefined
  if (shown === undefined || value > shown) hand.put(path, 'largest', value)
}
