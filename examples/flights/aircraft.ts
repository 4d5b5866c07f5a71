// The names and the progress of flights in the air.

import type { Flight } from './flight'
import { landedAt, timeText } from './tasks'

/** The most aircraft that one replica tracks. More would not fit into a message. */
export const followedMax = 60

/** The name of a flight: its route, and when it departed. */
export function nameOf({ origin, destination, at }: Flight): string {
  return `${origin}-${destination} ${timeText(at).slice(11)}`
}

/** The ends of a flight, from its name. */
export function endsOf(name: string): readonly [origin: string, destination: string] {
  const [origin = '', destination = ''] = name.split(' ', 1)[0]?.split('-') ?? []
  return [origin, destination]
}

/** Returns the share of the distance that a flight has covered, in thousandths. */
export function doneOf(flight: Flight, now: number): number {
  const share = (now - flight.at) / (landedAt(flight) - flight.at)
  return Math.round(1000 * Math.min(1, Math.max(0, share)))
}
