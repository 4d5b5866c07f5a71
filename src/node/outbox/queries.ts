/**
 * What a node knows about its server and its pending changes, for status, receipts and closing.
 */
import {
  type CausalContext,
  contextLeq,
  countDots,
  emptyContext,
  hasSeen,
  joinContexts,
  subtractContexts,
} from '../../core/clock/causal-context'
import type { Dot } from '../../core/clock/dot'
import { mapReplicas } from '../../core/clock/replica-map'
import { classes, type DataClass } from '../node-message'
import type { NodeOptions, NodeState } from '../node-state'
import { confirmedOf, shownOf } from './context'
import { hasDots, missingAnywhere } from './ledger'
import { endOf } from './pages'
import { pendingDots, pendingOf } from './pending'

export type Types = Pick<NodeOptions, DataClass>

/** Returns true if a store's changes wait for a server's verdict in its outbox. */
export const awaitsServer = ({ outbox }: NodeState): boolean =>
  outbox.role === 'follower' && (outbox.expectsServer || outbox.upstream !== undefined)

/** Returns true if a server is connected: directly, or through a neighbor that syncs with it. */
export function reachesServer({ outbox }: NodeState): boolean {
  if (outbox.role === 'follower') return outbox.upstream !== undefined
  return outbox.role === 'direct' && serversOf({ outbox }).length > 0
}

const serversOf = ({ outbox }: Pick<NodeState, 'outbox'>): readonly string[] =>
  [...outbox.contacts].flatMap(([name, { hello, event }]) =>
    event.role === 'server' || (event.role === undefined && hello?.decides && !outbox.decides) ? [name] : [],
  )

/** Returns the dots that no server is known to have. Without an outbox, those are own changes that a connected server lacks. */
export function unsentDots(state: NodeState, types: Types, of: DataClass): CausalContext {
  const { follower } = state.outbox[of]
  if (follower !== undefined) return joinContexts(pendingDots(state, { of, type: types[of] }), follower.unverified)
  if (state.outbox.role !== 'direct') return emptyContext()
  const { replica, peers } = state[of].sync
  const servers = [...peers].filter(([name, { role }]) => role === 'server' || serversOf(state).includes(name))
  if (servers.length === 0 && state.outbox.decides) return emptyContext()
  const own = mapReplicas(replica.seen, (runs, id) => (id === replica.id ? runs : undefined))
  return servers.reduce((dots, [, { seen }]) => subtractContexts(dots, seen), own)
}

/** Counts the changes that no server is known to have. Imports, and the data of an earlier release, count as one. */
export function countPending(state: NodeState, types: Types): number {
  let count = 0
  for (const of of classes) {
    const { follower } = state.outbox[of]
    if (follower === undefined) count += countDots(unsentDots(state, types, of))
    else {
      for (const pending of pendingOf(state, { of, type: types[of] })) count += pending.count
      if (hasDots(follower.unverified)) count++
    }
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
  const known = [...state[of].sync.peers.values()].reduce((all, { seen }) => joinContexts(all, seen), emptyContext())
  if (follower === undefined) return known
  const isHandedOn = [...state.outbox.contacts.values()].some(
    ({ hello, queue, [of]: { next = 0 } }) =>
      hello?.role === 'follower' && queue.length === 0 && next >= endOf(follower.outbox),
  )
  const unsent = isHandedOn ? follower.unverified : unsentDots(state, types, of)
  return joinContexts(known, subtractContexts(shownOf(state, of).seen, unsent))
}

/** The fate of a change as a follower knows it. */
export type Fate =
  | { readonly kind: 'pending' | 'accepted' | 'doubtful' }
  | { readonly kind: 'rejected'; readonly reason: string }

/** Returns undefined where the ledger and the outbox say nothing about a dot. */
export function fateIn(state: NodeState, types: Types, of: DataClass, { id, counter }: Dot): Fate | undefined {
  const { ledger, holds, reasons, follower } = state.outbox[of]
  const has = (dots: CausalContext): boolean => hasSeen(dots, id, counter)
  // A change that was dropped has no void.
  const isDropped = !has(shownOf(state, of).seen)
  const reason = has(ledger.voids) || isDropped ? reasons.findLast(({ dots }) => has(dots))?.reason : undefined
  if ((has(ledger.voids) && !has(holds)) || (isDropped && reason !== undefined))
    return { kind: 'rejected', reason: reason ?? 'The server rejected the change.' }
  if (follower === undefined) return undefined
  if (has(follower.doubtful)) return { kind: 'doubtful' }
  const isPending =
    !has(confirmedOf(state, of).seen) ||
    has(follower.unverified) ||
    has(follower.outbox.voids) ||
    (has(missingAnywhere(ledger)) && has(pendingDots(state, { of, type: types[of] })))
  return { kind: isPending ? 'pending' : 'accepted' }
}

/** Returns true if a follower has met a server, and knows of no confirmed change that only one of the two has. */
export function isConfirmedSynced(state: NodeState, of: DataClass): boolean {
  const { follower } = state.outbox[of]
  const { contacted, upstream } = state.outbox
  if (follower === undefined || follower.reset !== undefined || hasDots(follower.unverified)) return false
  const { replica, peers } = state[of].sync
  const known = upstream === undefined ? undefined : peers.get(upstream)
  const isMet = contacted === 'directly' || contacted === 'through a neighbor'
  return isMet && (known === undefined || contextLeq(known.seen, replica.seen))
}
