/**
 * Confirms a part of an upload from the sender's own copy, so that the server does not send it back. `echo.ts` has
 * the server's side.
 */

import { contextLeq, sameContexts } from '../../clocks/causal-context'
import { confirmedOf, contactOf, followerOf, setFollower } from './context'
import { endLinks } from './follow'
import { flightsOf } from './link-flights'
import type { BodyOf } from './messages'
import { receive, showJoined } from './receive'
import { arrange } from './roles'
import type { Outbound } from './settings'

/** Merges the bytes of a part into confirmed state, with the same checks as if the server had sent them. */
export function receiveConfirmed({ context, settings, to: server, of }: Outbound, { dots }: BodyOf<'confirmed'>): void {
  if (contextLeq(dots, confirmedOf(context, of).seen)) return
  const link = contactOf(context, server)[of]
  const flights = flightsOf(link)
  const flight = flights.find(each => sameContexts(each.dots, dots))
  const { session: to, peers } = context[of].sync
  const session = peers.get(server)?.out?.life
  if (flight?.join === undefined || session === undefined) {
    // A restart has dropped the copy. A new handshake shows the server what is missing here.
    endLinks(context, settings)
    arrange(context, settings)
    return
  }
  // The application sees this very form, unless the outbox was rebased since. So only the last part rebuilds its view.
  const keepsView = !followerOf(context, of).isExact && link.sending.state === 'streaming' && flight !== flights.at(-1)
  if (keepsView) setFollower(context, of, { isExact: true })
  // An empty interval moves no position of the sync protocol, and needs no acknowledgement.
  const sync = { kind: 'changes', session, to, from: 0, upTo: 0, bytes: flight.join } as const
  receive(context, settings, server, { to: of, sync })
  showJoined(context, settings)
  if (keepsView) setFollower(context, of, { isExact: !followerOf(context, of).hasPending })
}
