/**
 * What a node knows about the changes that were made on it: how far they have come, found by operation id, also after a
 * restart.
 */

import { versionOf } from '../../clocks/causal-context'
import { type ReplicaId, replicaIdParts } from '../../clocks/replica-id'
import { getOf } from '../../clocks/replica-map'
import { type OperationId, operationIdParts } from '../../core/base/operation-id'
import { votersOf } from '../members'
import type { DataClass } from '../node-message'
import type { NodeState } from '../node-state'
import { savedOf } from '../outbox/context'
import { type ReceiptState, receiptOf } from './receipt-level'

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
  const { replica, number } = operationIdParts(operation)
  const dot = { id: replica as ReplicaId, counter: number }
  return receiptOf(dot, {
    own: versionOf(savedOf(state, of)),
    members: votersOf(members),
    savedBy: member => (matrix.epoch === members.epoch ? getOf(matrix.rows, member as ReplicaId) : undefined),
  })
}
