// The real flights of the short run: the first day of the records, split where east goes offline.

import { nameOf } from '../aircraft'
import type { Flight } from '../flight'
import { routeOf } from '../operations'
import { type Region, type RegionOf, regions } from '../regions'
import { dayMs } from '../tasks'

/** The flights that each replica writes, by their airport of departure. */
export interface Day {
  readonly before: Readonly<Record<Region, readonly Flight[]>>
  readonly during: Readonly<Record<Region, readonly Flight[]>>
  /** The most delayed flight from west while east is offline. */
  readonly delayed: Flight
  /** Two flights to one airport, from west and from east, that want the same gate. */
  readonly rivals: { readonly west: Flight; readonly east: Flight }
}

const hourMs = dayMs / 24

/** Splits the first day at 3 pm. */
export function dayOf(flights: readonly Flight[], regionOf: RegionOf): Day {
  const start = Math.floor((flights[0]?.at ?? 0) / dayMs) * dayMs
  const from = (fromMs: number, toMs: number) => {
    const these = flights.filter(({ at }) => at >= start + fromMs && at < start + toMs)
    const of = (region: Region) => these.filter(({ origin }) => regionOf(origin) === region)
    return { west: of('west'), central: of('central'), east: of('east') }
  }
  const during = from(15 * hourMs, dayMs)
  const [delayed] = [...during.west].sort((a, b) => b.delay - a.delay)
  const [rivals] = during.west.flatMap(west =>
    during.east.filter(({ destination }) => destination === west.destination).map(east => ({ west, east })),
  )
  if (delayed === undefined || rivals === undefined) throw new Error('The first day has too few flights.')
  return { before: from(0, 15 * hourMs), during, delayed, rivals }
}

/** The flights of all three replicas. */
export function allOf(flights: Day['before']): readonly Flight[] {
  return regions.flatMap(region => flights[region])
}

/** A flight as people write it. */
export function routeName({ origin, destination }: Flight): string {
  return routeOf(origin, destination)
}

/** A replica tracks its latest departures. */
export function trackedBy(flights: readonly Flight[]): readonly string[] {
  return flights.slice(-9).map(nameOf)
}
