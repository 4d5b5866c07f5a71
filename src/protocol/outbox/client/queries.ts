/** Queries about a node's server and pending changes, for status, receipts and closing. */

import {
  type CausalContext,
  contextLeq,
  emptyContext,
  hasSeen,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import type { Dot } from '../../../clocks/dot'
import { findLast } from '../../../core/collections/arrays'
import { classes, type DataClass } from '../../base/data-class'
import { hasDots, missingAnywhere, unionOf } from '../../base/ledger'
import {
  allContacts,
  confirmedOf,
  hasUpstream,
  isFollower,
  type OfNode,
  shownOf,
  unknownReason,
} from '../../kernel/outbox-context'
import type { NodeOptions, NodeState } from '../../state/node-state'
import { endOf } from '../../state/pages'
import { pendingDots, pendingOf } from './shown'

export type Types = Pick<NodeOptions, DataClass>

/** Returns true if a store's changes wait for a server's verdict in its outbox. */
export const awaitsServer = (state: NodeState): boolean =>
  isFollower(state) && (state.outbox.expectsServer || reachesServer(state))

/** Returns true while a client has none of its server's data of a class. */
export const awaitsData = (state: NodeState, of: DataClass): boolean =>
  awaitsServer(state) && !hasDots(confirmedOf(state, of).seen)

/** Returns true while a new tab takes its data from another tab, although its server is connected. */
export const awaitsTab = ({ outbox }: OfNode): boolean => outbox.timers.tab === true

/** Returns true if a server is connected: directly, or through a neighbor that syncs with it. */
export const reachesServer = (state: NodeState): boolean => hasUpstream(state) || awaitsTab(state)

/** Returns the dots that no server is known to have. */
export function unsentDots(state: NodeState, types: Types, of: DataClass): CausalContext {
  const { follower } = state.outbox[of]
  if (follower === undefined) return emptyContext()
  return joinContexts(
    subtractContexts(pendingDots(state, { of, type: types[of] }), follower.provisional),
    follower.unverified,
  )
}

/** Counts the changes that no server is known to have. Imports, and the data of an earlier release, count as one. */
export function countPending(state: NodeState, types: Types): number {
  let count = 0
  for (const of of classes) {
    const { follower } = state.outbox[of]
    if (follower === undefined) continue
    for (const pending of pendingOf(state, { of, type: types[of] }, follower.provisional)) count += pending.count
    if (hasDots(follower.unverified)) count++
  }
  return count
}

/** Returns the dots that a peer is known to have, as confirmed state or as entries. */
export function knownBy({ outbox }: NodeState, of: DataClass, name: string, seen = emptyContext()): CausalContext {
  return joinContexts(seen, outbox.contacts.get(name)?.[of].received ?? seen)
}

/** Returns the shown dots that another store is known to have, or was sent in the case of a neighbor. */
export function heldElsewhere(state: NodeState, types: Types, of: DataClass): CausalContext {
  const { follower } = state.outbox[of]
  const known = unionOf(state[of].sync.peers.values(), ({ seen }) => seen)
  if (follower === undefined) return known
  const isHandedOn = allContacts(state).some(
    ({ hello, queue, [of]: { sending } }) =>
      hello?.role === 'follower' && !hello.decides && queue.length === 0 && sending.next >= endOf(follower.outbox),
  )
  const unsent = isHandedOn ? follower.unverified : unsentDots(state, types, of)
  return joinContexts(known, subtractContexts(shownOf(state, of).seen, unsent))
}

/** The status of a change, as far as this store knows. */
export type Fate =
  | { readonly kind: 'pending' | 'provisional' | 'accepted' }
  | { readonly kind: 'rejected' | 'dropped' | 'doubtful'; readonly reason: string }

/** Returns the status of the change with a dot, or undefined if neither the ledger nor the outbox determines it. */
export function fateIn(state: NodeState, types: Types, of: DataClass, { id, counter }: Dot): Fate | undefined {
  const { ledger, unsavedVoids, reasons, follower } = state.outbox[of]
  const has = (dots: CausalContext): boolean => hasSeen(dots, id, counter)
  const isVoid = has(ledger.voids) && !has(unsavedVoids)
  const isShown = has(shownOf(state, of).seen)
  const isDoubtful = follower && has(follower.doubtful)
  const reason = isVoid || isDoubtful || !isShown ? findLast(reasons, ({ dots }) => has(dots))?.reason : undefined
  if (isVoid) return { kind: 'rejected', reason: reason ?? unknownReason }
  // The server recorded no rejection, so another store that holds the change can still get it accepted.
  if (reason !== undefined)
    return { kind: 'dropped', reason: `The server refused the change, but keeps no record of that. ${reason}` }
  // Without the entry, it is unknown whether the change wrote to a field that the server has lost.
  const isMissing = has(missingAnywhere(ledger))
  if (isDoubtful || (isMissing && !(follower && has(follower.outbox.dots))))
    return { kind: 'doubtful', reason: 'The server has lost the change, and may not have all of it back.' }
  if (follower === undefined) return undefined
  if (has(follower.outbox.voids)) return { kind: 'pending' }
  // The old state of a reset still has the changes that the server has lost or rejected, and whose ids it has saved.
  const next = follower.reset?.ledger
  if (next && (has(next.voids) || has(missingAnywhere(next)))) return { kind: 'pending' }
  const isPending =
    !has(confirmedOf(state, of).seen) ||
    has(follower.unverified) ||
    (isMissing && has(pendingDots(state, { of, type: types[of] })))
  return { kind: !isPending ? 'accepted' : has(follower.provisional) ? 'provisional' : 'pending' }
}

/** Returns true if a follower has met a server, and knows of no confirmed change that only one of the two has. */
export function isConfirmedSynced(state: OfNode, of: DataClass): boolean {
  const { follower } = state.outbox[of]
  const { contacted, upstream } = state.outbox
  if (follower === undefined || follower.reset !== undefined || hasDots(follower.unverified)) return false
  const { replica, peers } = state[of].sync
  const known = upstream === undefined ? undefined : peers.get(upstream)
  const isMet = contacted === 'directly' || contacted === 'through a neighbor'
  return isMet && (known === undefined || contextLeq(known.seen, replica.seen))
}
