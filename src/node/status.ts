/**
 * What a node knows about itself and others, for people: plain data, computed when asked for.
 */

import { type CausalContext, countDots, subtractContexts } from '../clocks/causal-context'
import { votersOf } from './members'
import { classes, type DataClass } from './node-message'
import type { NodeState } from './node-state'
import { shownOf } from './outbox/context'
import { knownBy } from './outbox/queries'
import { copyFor, peersOf } from './replicated/partial-state'

/** The status of a node. */
export interface NodeStatus {
  readonly epoch: number
  readonly members: readonly string[]
  readonly isMember: boolean
  /** Whether it was a member and was told that it is not any more. */
  readonly isRemoved: boolean
  readonly peers: ReadonlyMap<string, PeerStatus>
  /** Records that were found damaged at the start. */
  readonly damaged: readonly string[]
  /** Records that only a newer program can read. */
  readonly kept: readonly string[]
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
    isMember: !isRemoved && votersOf(members).includes(state.self),
    isRemoved,
    peers: new Map([...names].map(name => [name, peerStatus(state, name)])),
    damaged,
    kept,
  }
}

function peerStatus(state: NodeState, name: string): PeerStatus {
  const [eventual, causal] = classes.map(of => peersOf(state, of).get(name))
  // Neighbors that each reach the server exchange only their pending changes.
  const { role, upstream, contacts } = state.outbox
  const isApart = eventual === undefined && role === 'follower' && name !== upstream && contacts.get(name)?.hello
  const [behind, ahead] = [
    { eventual: 0, causal: 0 },
    { eventual: 0, causal: 0 },
  ]
  for (const of of classes) {
    const { seen } = shownOf(state, of)
    const theirs = knownBy(state, of, name, { eventual, causal }[of]?.seen)
    // A peer with some rows never receives the dots that its copy skips.
    const copy = copyFor(state, of, name)
    const due = copy?.isQuiet ? copy.sync.replica.seen : seen
    behind[of] = lacking(isApart ? subtractContexts(seen, state[of].sync.replica.seen) : due, theirs)
    ahead[of] = lacking(theirs, seen)
  }
  const heard = [eventual?.heardMs, causal?.heardMs].filter(ms => ms !== undefined)
  const heardMs = heard.length === 0 ? undefined : Math.max(...heard)
  return { heardMs, behind, ahead, needsUpgrade: Boolean(eventual?.needsUpgrade || causal?.needsUpgrade) }
}

/** How many dots of one are not in the other. */
function lacking(of: CausalContext, other: CausalContext): number {
  return countDots(subtractContexts(of, other))
}
