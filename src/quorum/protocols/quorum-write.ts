/** A quorum write: sends a versioned value to all members, and waits for a write quorum. */
import type { OperationId } from '../../core/base/outcome'
import { quorumOperation, storeEverywhere } from './quorum-operation'
import type { QuorumPlan } from './quorum-plan'
import type { QuorumOperation, Work } from './quorum-state'
import type { Versioning } from './versioning'

/** Options of `quorumWrite`. */
export interface QuorumWriteOptions<V> {
  readonly id: OperationId
  /** The key to write. */
  readonly key: string
  readonly plan: QuorumPlan
  readonly join: Versioning<V>
  /**
   * The versioned value, or a pure function that computes it from the value of a read quorum.
   *
   * To resume a write, pass the value of the first attempt, which is `versioned` in its state.
   */
  readonly write: V | ((found: V | undefined) => V)
}

// One round trip, or two with a query phase. A step is O(members). If quorums overlap, a version from a query phase is
// newer than every acknowledged write, regardless of clocks. The operation stops once no quorum is possible. Source:
// Lynch, Shvartsman, "Robust Emulation of Shared Memory Using Dynamic Quorum-Acknowledged Broadcasts" (FTCS 1997), for
// the query phase. We differ in allowing any version that can be joined.
/**
 * Creates a write that sends a versioned value to all members and waits for a write quorum.
 *
 * Versions must be unique, so include the operation id. An outdated version is acknowledged but has no effect. The
 * outcome is `failed` only if no replica can have the write. After `unknown`, resume with the same id and the same
 * version.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 * import { configuration, majorities, quorumPlan, quorumWrite, runOperation } from 'meldkit/quorum'
 * import type { QuorumAnswer, QuorumAsk, RunOptions } from 'meldkit/quorum'
 *
 * type Replicas = RunOptions<unknown, QuorumAsk<number>, QuorumAnswer<number>>
 * const plan = quorumPlan({ configuration: configuration(majorities(['a', 'b', 'c'])), deadlineMs: 500 })
 * const operation = quorumWrite({ id: operationId('app', 1), key: 'score', plan, join: Math.max, write: 7 })
 * const write = (replicas: Replicas) => runOperation(operation, replicas)
 * ```
 *
 * @remarks
 * Plain writes have no delete operation.
 *
 * For CRDTs on your own servers, `buckets` from `meldkit/buckets` is ready to use.
 *
 * @see docs/quorums.md#plain-reads-and-writes
 * @see docs/buckets.md
 */
export function quorumWrite<V>(options: QuorumWriteOptions<V>): QuorumOperation<V, V> {
  const { id, key, plan, join, write } = options
  const given = typeof write === 'function' ? undefined : write
  function found(work: Work<V>): 'store' {
    work.versioned = typeof write === 'function' ? (write as (found: V | undefined) => V)(work.versioned) : write
    storeEverywhere(work)
    return 'store'
  }
  // A successful write has stored a value.
  return quorumOperation<V>({ id, key, plan, join, given, isRead: false, found }) as QuorumOperation<V, V>
}
