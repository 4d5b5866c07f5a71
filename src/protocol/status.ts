/** Computes the status of a node, its peers and its receipts on demand, as plain data. */

import { type CausalContext, countDots, subtractContexts, versionOf } from '../clocks/causal-context'
import { type ReplicaId, replicaIdParts } from '../clocks/replica-id'
import { getOf } from '../clocks/replica-map'
import { type OperationId, operationIdParts } from '../core/base/outcome'
import { classes, type DataClass } from './base/data-class'
import { votersOf } from './base/members'
import { type ReceiptState, receiptOf } from './base/receipt-level'
import { savedOf, shownOf } from './kernel/outbox-context'
import { knownBy } from './outbox/client/queries'
import type { NodeState } from './state/node-state'
import { copyFor, peersOf } from './state/partial-state'

/** The writer id in an operation id ends in an even number for eventual data, and an odd one for causal data. */
export function classOfOperation(operation: OperationId): DataClass {
  return replicaIdParts(operationIdParts(operation).replica as ReplicaId).incarnation % 2 === 0 ? 'eventual' : 'causal'
}

/**
 * Returns the replicas known to have saved a change. Only the members' reports since the last membership change count.
 *
 * @param operation as the change was answered with; it names the last dot of the change.
 */
export function receiptIn(state: NodeState, operation: OperationId): ReceiptState {
  const { members } = state
  const of = classOfOperation(operation)
  const { matrix } = state[of].sync
  const { replica, number } = operationIdParts(operation)
  const dot = { id: replica as ReplicaId, counter: number }
  return receiptOf(dot, {
    own: versionOf(savedOf(state, of)),
    members: votersOf(members),
    savedBy: member => (matrix.epoch === members.epoch ? getOf(matrix.rows, member as ReplicaId) : undefined),
  })
}

export interface NodeStatus {
  readonly epoch: number
  readonly members: readonly string[]
  readonly isMember: boolean
  /** True once it has learned that it was removed from the members. */
  readonly isRemoved: boolean
  readonly peers: ReadonlyMap<string, PeerStatus>
  /** Records that were found damaged at the start. */
  readonly damaged: readonly string[]
  /** Records that only a newer program can read. */
  readonly kept: readonly string[]
}

export interface PeerStatus {
  /** The monotonic time of its last message. Undefined if there was none since the start. */
  readonly heardMs: number | undefined
  /** The number of dots (units of change) that this node has and the peer has not confirmed. */
  readonly behind: Readonly<Record<DataClass, number>>
  /** The number of dots that the peer has and this node lacks. */
  readonly ahead: Readonly<Record<DataClass, number>>
  /** True if it runs a newer schema. */
  readonly needsUpgrade: boolean
}

/** O(peers × writers). */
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
  // Two clients that both reach the server exchange only their pending changes.
  const { role, upstream, contacts } = state.outbox
  const isNeighbor = role === 'follower' && name !== upstream && contacts.get(name)?.hello
  const isApart = isNeighbor && !peersOf(state, 'eventual').has(name)
  const behind = { eventual: 0, causal: 0 }
  const ahead = { ...behind }
  let lastMs: number | undefined
  let needsUpgrade = false
  for (const of of classes) {
    const peer = peersOf(state, of).get(name)
    const { seen } = shownOf(state, of)
    const theirs = knownBy(state, of, name, peer?.seen)
    // A peer that reads only some rows never receives the dots of changes to other rows.
    const copy = copyFor(state, of, name)
    const due = copy?.isQuiet ? copy.sync.replica.seen : seen
    behind[of] = lacking(isApart ? subtractContexts(seen, state[of].sync.replica.seen) : due, theirs)
    ahead[of] = lacking(theirs, seen)
    if (peer?.heardMs !== undefined) lastMs = Math.max(lastMs ?? -Infinity, peer.heardMs)
    if (peer?.needsUpgrade) needsUpgrade = true
  }
  return { heardMs: lastMs, behind, ahead, needsUpgrade }
}

function lacking(of: CausalContext, other: CausalContext): number {
  return countDots(subtractContexts(of, other))
}
