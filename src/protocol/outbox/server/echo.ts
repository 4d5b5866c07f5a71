/**
 * Spares a client the *echo* of a long upload: the copy of its own changes that anti-entropy would send back as their
 * confirmation. `outbox/client/own-confirmations.ts` has the client's side.
 */

import { type CausalContext, contextLeq, contextsDisjoint, joinContexts } from '../../../clocks/causal-context'
import type { Delta } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { isEmpty } from '../../base/field-set'
import { post } from '../../kernel/outbox-context'
import { notifySync } from '../../replicated/class-data'
import { dotsOf } from '../../state/entry'
import { bufferFirst, entriesFrom } from '../../sync/core/delta-buffer'
import type { Peer, SyncState } from '../../sync/core/sync-state'
import { lacksFor } from '../common/hidden-fields'
import type { Inbound } from '../common/settings'

/**
 * Asks a client to confirm some changes from its own copy. Call it just before merging them unchanged. Returns false
 * if the client needs the echo.
 *
 * @param pending the client's whole outbox, which has the causes of these changes.
 */
export function confirmWithoutEcho(inbound: Inbound, delta: Delta<AnyCrdt>, pending: CausalContext): boolean {
  const { context, settings, from, of } = inbound
  // A client that lacks fields, rows or history gets changes in another form.
  if (!isEmpty(lacksFor(context, settings[of], from))) return false
  if ((context[of].sync as SyncState<AnyCrdt>).isBatching)
    notifySync(context, settings[of], { kind: 'timer', timer: 'batch' })
  const sync = context[of].sync as SyncState<AnyCrdt>
  const peer = sync.peers.get(from)
  if (peer === undefined || !wasSentAll(sync, peer, pending)) return false
  const peers = sync.peers.with(from, { ...peer, seen: joinContexts(peer.seen, delta.seen) })
  context[of] = { ...context[of], sync: { ...sync, peers } }
  post(context, from, { kind: 'confirmed', of, dots: dotsOf(delta) })
  return true
}

/** Returns true if none of some changes still waits to be sent to a peer. A confirmation must not pass its causes. */
function wasSentAll(
  { buffer, shared }: SyncState<AnyCrdt>,
  { out, transfer, seen }: Peer,
  dots: CausalContext,
): boolean {
  if (out === undefined || transfer !== undefined) return false
  const next = out.isInStep ? shared.next : out.next
  if (next < bufferFirst(buffer)) return false
  return [...entriesFrom(buffer, next)].every(
    ({ delta }) => contextsDisjoint(delta.seen, dots) || contextLeq(delta.seen, seen),
  )
}
