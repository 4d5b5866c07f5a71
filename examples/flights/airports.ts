// Where the airports are, from the table airports.csv of vega-datasets.

import { readFileSync } from 'node:fs'
import { datasetFile } from './records'
import { type RegionOf, regionsBy } from './regions'

/** Coordinates in degrees. */
export interface Coordinates {
  readonly latitude: number
  readonly longitude: number
}

/** Reads the coordinates of all airports, by code. */
export function readAirports(): ReadonlyMap<string, Coordinates> {
  const places = new Map<string, Coordinates>()
  // The code is first and the coordinates are last, so quoted commas between them do no harm.
  for (const line of readFileSync(datasetFile('airports.csv'), 'utf8').trim().split('\n').slice(1)) {
    const cells = line.split(',')
    const [latitude, longitude] = cells.slice(-2).map(Number)
    places.set(cells[0] as string, { latitude: latitude as number, longitude: longitude as number })
  }
  return places
}

/** The region of every airport. */
export function readRegions(): RegionOf {
  const places = readAirports()
  return regionsBy(airport => places.get(airport)?.longitude)
}
