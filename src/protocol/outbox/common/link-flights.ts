/** The transitions of a link's sending side that only lazy modules need. `state/link.ts` describes the states. */

import { assertTransition, type Flight, type Link, linkWith } from '../../state/link'
import { restarted, skippedTo } from './link-sending'

export const flightsOf = ({ sending }: Link): readonly Flight[] => (sending.state === 'starting' ? [] : sending.flights)

/** The last submit was a portion of a long upload. */
export function launched(link: Link, flight: Flight): Link {
  const { sending } = link
  assertTransition(sending.state === 'streaming', sending)
  return linkWith(link, { sending: { ...sending, flights: [...sending.flights, flight] } })
}

/** The oldest portion in flight has arrived. */
export function acknowledged(link: Link): Link {
  const { sending } = link
  assertTransition(sending.state !== 'starting' && sending.flights.length > 0, sending)
  const flights = sending.flights.slice(1)
  if (sending.state === 'draining' && flights.length === 0) return restarted(link)
  return linkWith(link, { sending: { ...sending, flights } })
}

/**
 * The outbox was rebased past a void, which has moved the position of each entry by `offset`. A short submit may still
 * follow: if the authority ignores it, it asks for a restart.
 */
export function rebased(link: Link, offset: number): Link {
  const { next, isSplit } = link.sending
  const flights = flightsOf(link)
  if (flights.length > 0) return linkWith(link, { sending: { state: 'draining', next: 0, isSplit, flights } })
  return next === 0 ? link : skippedTo(link, next + offset)
}
