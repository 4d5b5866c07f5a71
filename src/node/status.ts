/**
 * What a node knows about itself and others, for people: plain data, computed when asked for.
 */

import { type CausalContext, countDots, emptyContext, subtractContexts, versionOf } from '../core/clock/causal-context'
import type { VersionVector } from '../core/clock/version-vector'
import { votersOf } from './members'
import type { DataClass } from './node-message'
import type { NodeState } from './node-state'
import { savedOf, shownOf } from './outbox/context'
import { knownBy } from './outbox/queries'
import { peersOf } from './replicated/partial-state'

/** The status of a node. */
export interface NodeStatus {
  readonly epoch: number
  readonly members: readonly string[]
  /** The members to be, while they change. */
  readonly next: readonly string[] | undefined
  readonly isMember: boolean
  /** Whether it was a member and was told that it is not any more. */
  readonly isRemoved: boolean
  readonly eventual: ClassStatus
  readonly causal: ClassStatus
  readonly peers: ReadonlyMap<string, PeerStatus>
  /** Records that were found damaged at the start. */
  readonly damaged: readonly string[]
  /** Records that only a newer program can read. */
  readonly kept: readonly string[]
}

/** What of a class of data is safe. */
export interface ClassStatus {
  readonly seen: VersionVector
  /** What would survive a crash. */
  readonly saved: VersionVector
  /** Changes that are not on this node's disk yet, in dots. */
  readonly unsavedDots: number
  /** Peers that have all that is here. */
  readonly syncedWith: readonly string[]
}

/** What is known of a peer. */
export interface PeerStatus {
  /** When it was heard last, by the monotonic clock; undefined for never in this life. */
  readonly heardMs: number | undefined
  /** How many dots are here of which it has not said that it has them, by class. */
  readonly behind: Readonly<Record<DataClass, number>>
  /** How many dots it has that are lacking here. */
  readonly ahead: Readonly<Record<DataClass, number>>
  /** Whether it runs a newer schema. */
  readonly needsUpgrade: boolean
}

/** The status of a node. O(peers × writers). */
export function status(state: NodeState): NodeStatus {
  const { members, isRemoved, damaged, kept } = state
  const neighbors = state.outbox.role === 'follower' ? state.outbox.contacts.keys() : []
  const names = new Set([...neighbors, ...peersOf(state, 'eventual').keys(), ...peersOf(state, 'causal').keys()])
  return {
    epoch: members.epoch,
    members: members.members,
    next: members.next,
    isMember: !isRemoved && votersOf(members).includes(state.self),
    isRemoved,
    eventual: classStatus(state, 'eventual'),
    causal: classStatus(state, 'causal'),
    peers: new Map([...names].map(name => [name, peerStatus(state, name)])),
    damaged,
    kept,
  }
}

function classStatus(state: NodeState, of: DataClass): ClassStatus {
  const { seen } = shownOf(state, of)
  const saved = savedOf(state, of)
  const synced = [...peersOf(state, of)].filter(
    ([name, peer]) => lacking(seen, knownBy(state, of, name, peer.seen)) === 0,
  )
  return {
    seen: versionOf(seen),
    saved: versionOf(saved),
    unsavedDots: lacking(seen, saved),
    syncedWith: synced.map(([name]) => name).sort(),
  }
}

function peerStatus(state: NodeState, name: string): PeerStatus {
  const [one, two] = [peersOf(state, 'eventual').get(name), peersOf(state, 'causal').get(name)]
  const [seenOne, seenTwo] = [knownBy(state, 'eventual', name, one?.seen), knownBy(state, 'causal', name, two?.seen)]
  // Neighbors that each reach the server exchange only their pending changes.
  const isApart = one === undefined && state.outbox.role === 'follower' && name !== state.outbox.upstream
  const own = (of: DataClass): CausalContext =>
    subtractContexts(shownOf(state, of).seen, isApart ? state[of].sync.replica.seen : emptyContext())
  const [mineOne, mineTwo] = [shownOf(state, 'eventual').seen, shownOf(state, 'causal').seen]
  const heard = [one?.heardMs, two?.heardMs].filter(ms => ms !== undefined)
  return {
    heardMs: heard.length === 0 ? undefined : Math.max(...heard),
    behind: { eventual: lacking(own('eventual'), seenOne), causal: lacking(own('causal'), seenTwo) },
    ahead: { eventual: lacking(seenOne, mineOne), causal: lacking(seenTwo, mineTwo) },
    needsUpgrade: (one?.needsUpgrade ?? false) || (two?.needsUpgrade ?? false),
  }
}

/** How many dots of one are not in the other. */
function lacking(of: CausalContext, other: CausalContext): number {
  return countDots(subtractContexts(of, other))
}
