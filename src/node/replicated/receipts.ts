/**
 * What a node knows about the changes that were made on it: how far they have come, found by operation id, also after a restart.
 */

import { type OperationId, operationIdParts } from '../../core/base/operation-id'
import { hasSeen, versionOf } from '../../core/clock/causal-context'
import type { Dot } from '../../core/clock/dot'
import { type ReplicaId, replicaId, replicaIdParts } from '../../core/clock/replica-id'
import { getOf } from '../../core/clock/replica-map'
import { type ReceiptState, receiptOf } from '../../guarantees/receipt-level'
import { votersOf } from '../members'
import type { DataClass } from '../node-message'
import type { NodeState } from '../node-state'
import { savedOf } from '../outbox/context'

/** The class of data that an operation id is of: writers of eventual data have even incarnations. */
export function classOfOperation(operation: OperationId): DataClass {
  return replicaIdParts(operationIdParts(operation).replica as ReplicaId).incarnation % 2 === 0 ? 'eventual' : 'causal'
}

/**
 * Where a change is known to be on disk. Members count by what they have said in the current epoch.
 *
 * @param operation as the change was answered with; it names the last dot of the change.
 */
export function receiptIn(state: NodeState, operation: OperationId): ReceiptState {
  const { members } = state
  const of = classOfOperation(operation)
  const { matrix } = state[of].sync
  const { dot } = fateOf(state, operation)
  // A change that was made again to no effect is wherever the others are.
  if (dot === undefined) return { isSaved: true, by: votersOf(members), membersCount: votersOf(members).length }
  return receiptOf(dot, {
    own: versionOf(savedOf(state, of)),
    members: votersOf(members),
    savedBy: member => (matrix.epoch === members.epoch ? getOf(matrix.rows, member as ReplicaId) : undefined),
  })
}

/** Returns true if a server has applied a change. A peer without a role counts if it has `authorize`. */
export function isAccepted(state: NodeState, operation: OperationId): boolean {
  const { dot } = fateOf(state, operation)
  if (dot === undefined) return true
  for (const [name, { role, seen }] of state[classOfOperation(operation)].sync.peers)
    if ((role === 'server' || name === state.partial.rights?.peer) && hasSeen(seen, dot.id, dot.counter)) return true
  return false
}

/** Why others do not take a change, which is here no more; undefined for all others. */
export function rejectionOf(state: NodeState, operation: OperationId): string | undefined {
  return fateOf(state, operation).reason
}

/** Under which dot a change stands now: it may have been made again, more than once, when the copy of a peer was taken. */
function fateOf(state: NodeState, operation: OperationId): { readonly dot?: Dot; readonly reason?: string } {
  const { givenUp } = state[classOfOperation(operation)]
  const { replica, number } = operationIdParts(operation)
  let dot: Dot = { id: replicaId(replica), counter: number }
  // Each was given up after those before it.
  for (const { dots, again, reason } of givenUp) {
    if (!hasSeen(dots, dot.id, dot.counter)) continue
    if (reason !== '') return { dot, reason }
    if (again === undefined) return {}
    dot = again
  }
  return { dot }
}
