/** Finds the receipt of a local change by its operation id, even after a restart. */

import { versionOf } from '../../clocks/causal-context'
import { type ReplicaId, replicaIdParts } from '../../clocks/replica-id'
import { getOf } from '../../clocks/replica-map'
import { type OperationId, operationIdParts } from '../../core/base/operation-id'
import { votersOf } from '../members'
import type { DataClass } from '../node-message'
import type { NodeState } from '../node-state'
import { savedOf } from '../outbox/context'
import { type ReceiptState, receiptOf } from './receipt-level'

/** The writer id in an operation id has an even incarnation for eventual data, and an odd one for causal data. */
export function classOfOperation(operation: OperationId): DataClass {
  return replicaIdParts(operationIdParts(operation).replica as ReplicaId).incarnation % 2 === 0 ? 'eventual' : 'causal'
}

/**
 * Returns the replicas known to have saved a change. Only the members' reports of the current epoch count.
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
