// The data that the server sends to the page: the map, the airports and the flights.

import type { Flight } from '../flight'
import type { Region } from '../regions'

/** An airport's position on the map, and its longitude, which determines its region. */
export interface Spot {
  readonly x: number
  readonly y: number
  readonly longitude: number
}

export interface PageData {
  /** The map's width and height, in its own units. */
  readonly size: readonly [width: number, height: number]
  /** The outlines of the states, and the area of each region, as SVG paths. */
  readonly states: string
  readonly areas: Readonly<Record<Region, string>>
  /** The airports of the flights, as far as a table has them. */
  readonly spots: Readonly<Record<string, Spot>>
  /** In time order. */
  readonly flights: readonly Flight[]
}
