/**
 * Linearizable reads of a value that only grows, on quorums and without consensus.
 *
 * An update joins its value into the replicas. A read returns a state only if enough replicas hold exactly that state.
 * Any two reads then share a replica, so one state contains the other. Constant writes can starve a read, so its rounds
 * are bounded.
 */
import type { OperationId } from '../../core/base/operation-id'
import { type LatticeOperation, type LatticeOptions, latticeOperation } from './lattice-rounds'

// Source: Skrzypczak, Schintke and Schuett (PODC 2019), updates. We differ: quorums need not be majorities.
/**
 * Creates an operation that joins a value into a write quorum, in one round trip. After `unknown`, repeat it.
 *
 * @param value The value to add: a whole state or a delta.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 * import { latticeUpdate, majorities } from 'meldkit/quorum'
 *
 * const options = { system: majorities(['a']), lattice: { bottom: 0, join: Math.max } }
 * latticeUpdate(operationId('alice', 1), 3, options).id // => 'alice/1'
 * ```
 */
export function latticeUpdate<Value>(
  id: OperationId,
  value: Value,
  options: LatticeOptions<Value>,
): LatticeOperation<Value, null> {
  return latticeOperation(id, value, options)
}

// Source: Skrzypczak, Schintke and Schuett (PODC 2019), queries. We differ: quorums need not be majorities, so those
// that agree must be a read quorum and a write quorum at once; and rounds are bounded.
/**
 * Creates a linearizable read of a lattice value. The result contains all earlier reads and acknowledged updates.
 *
 * It takes one round trip if the first answers agree, and usually two otherwise. If updates interrupt `roundsMax`
 * rounds, it is `failed`.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 * import { latticeRead, majorities } from 'meldkit/quorum'
 *
 * const options = { system: majorities(['a']), lattice: { bottom: 0, join: Math.max } }
 * latticeRead(operationId('alice', 2), options).id // => 'alice/2'
 * ```
 */
export function latticeRead<Value>(id: OperationId, options: LatticeOptions<Value>): LatticeOperation<Value, Value> {
  return latticeOperation(id, undefined, options)
}
