/**
 * Confirms a portion of an upload from the sender's own copy, so that the server does not send it back.
 * `outbox/server/echo.ts` has the server's side.
 */

import { contextLeq, sameContexts } from '../../../clocks/causal-context'
import { confirmedOf, contactOf } from '../../kernel/outbox-context'
import type { BodyOf } from '../../wire/outbox-messages'
import { flightsOf } from '../common/link-flights'
import type { Outbound } from '../common/settings'
import { detachPeers } from './follow'
import { receive } from './receive'
import { arrange } from './roles'

/** Merges a portion into confirmed state, with the same checks as if the server had sent it. */
export function receiveConfirmed({ context, settings, to: server, of }: Outbound, { dots }: BodyOf<'confirmed'>): void {
  if (contextLeq(dots, confirmedOf(context, of).seen)) return
  const flight = flightsOf(contactOf(context, server)[of]).find(each => sameContexts(each.dots, dots))
  const { session: to, peers } = context[of].sync
  const session = peers.get(server)?.out?.life
  if (flight?.join === undefined || session === undefined) {
    // A restart has dropped the copy. A new handshake shows the server what is missing here.
    detachPeers(context, settings)
    arrange(context, settings)
    return
  }
  // An empty interval moves no position of the sync protocol, and needs no acknowledgement.
  const sync = { kind: 'changes', session, to, from: 0, upTo: 0, ...flight.join } as const
  receive(context, settings, server, { to: of, sync })
}
