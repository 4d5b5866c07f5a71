// The table: what each replica showed while east was offline, and what all show after it reconnected.

import type { Flight } from './flight'
import { routeOf } from './operations'
import type { Values } from './oracle'
import { type Region, type RegionOf, regions } from './regions'
import type { Run } from './run'

/** The columns' widths: the field, then what each replica showed, what all show, and what is right. */
const [fieldWidth, cellWidth] = [24, 14]

/** The lines of the table. */
export function tableOf(
  { beforeHealing: before, afterHealing: after }: Pick<Run, 'beforeHealing' | 'afterHealing'>,
  flights: readonly Flight[],
  regionOf: RegionOf,
): readonly string[] {
  const rows = rowsOf(flights, regionOf).map(([field, read]) => {
    const now = new Set(regions.map(region => read(after.shown[region])))
    const agreed = now.size === 1 ? ([...now][0] as string) : 'DIFFERENT'
    return row(field, [...regions.map(region => read(before.shown[region])), agreed, read(after.expected.west)])
  })
  const offlineWidth = regions.length * cellWidth
  return [
    ' '.repeat(fieldWidth) +
      'while east was offline'.padStart(offlineWidth) +
      row('', ['afterwards', 'expected']).slice(fieldWidth),
    row('', [...regions, 'all three']),
    ...rows,
  ]
}

type Row = readonly [field: string, read: (values: Values) => string]

/** The busiest airport of each region, the busiest route between two regions, and the log. */
function rowsOf(flights: readonly Flight[], regionOf: RegionOf): readonly Row[] {
  const ends = flights.flatMap(({ origin, destination }) => [origin, destination])
  const airports = regions.flatMap((region: Region) => busiest(ends.filter(airport => regionOf(airport) === region)))
  const between = flights.filter(({ origin, destination }) => regionOf(origin) !== regionOf(destination))
  const routes = busiest(between.map(({ origin, destination }) => routeOf(origin, destination)))
  return [
    ...airports.flatMap((airport): readonly Row[] => [
      [`${airport} departures`, number(`airports/${airport}/departures`)],
      [`${airport} delay minutes`, number(`airports/${airport}/delayMinutes`)],
      [`${airport} routes`, values => count(values, `airports/${airport}/routes/`)],
    ]),
    ...routes.map((route): Row => [`${route} last seen`, time(`routes/${route}/lastMovement`)]),
    ['log lines', values => count(values, 'log/')],
  ]
}

function number(path: string): (values: Values) => string {
  return values => String(values.get(path) ?? 0)
}

/** Month, day and time of a movement. */
function time(path: string): (values: Values) => string {
  return values => String(values.get(path) ?? '-').slice(5, 16) || '-'
}

function count(values: Values, prefix: string): string {
  return String([...values.keys()].filter(path => path.startsWith(prefix)).length)
}

/** Returns the most frequent name (the first in a tie), or nothing for an empty list. */
function busiest(names: readonly string[]): readonly string[] {
  const counts = new Map<string, number>()
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1)
  const most = Math.max(...counts.values())
  return [...counts.keys()].filter(name => counts.get(name) === most).slice(0, 1)
}

function row(field: string, cells: readonly string[]): string {
  return (field.padEnd(fieldWidth) + cells.map(cell => cell.padStart(cellWidth)).join('')).trimEnd()
}
