/** A quorum read: joins the values of a read quorum, and repairs stale replicas as the plan specifies. */
import type { OperationId } from '../../core/base/operation-id'
import { quorumOperation } from './quorum-operation'
import type { QuorumPlan } from './quorum-plan'
import type { QuorumOperation } from './quorum-state'
import { repairStale } from './repair'
import type { Versioning } from './versioning'

/** Options of `quorumRead`. */
export interface QuorumReadOptions<V> {
  readonly id: OperationId
  /** The key to read. */
  readonly key: string
  readonly plan: QuorumPlan
  readonly join: Versioning<V>
}

// One round trip, and a second for `awaited` repair if the answers differ. A step is O(members). A deletion is an
// ordinary version, so a value stays deleted only while a replica holds the deletion. Source: Attiya, Bar-Noy, Dolev,
// "Sharing Memory Robustly in Message-Passing Systems" (JACM 1995), whose second phase is what `awaited` does. We
// differ: it is left out when those that hold the newest version are a write quorum already.
/**
 * Creates a read that returns the join of a read quorum's values, or `undefined` if there are none.
 *
 * If quorums overlap, it sees every acknowledged write. Without `awaited` repair, a later read can return an older
 * value. It is never `unknown`: it is `failed` if it is aborted, or cannot reach a quorum or finish an awaited repair
 * in time.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 * import { configuration, majorities, quorumPlan, quorumRead, runOperation } from 'meldkit/quorum'
 * import type { QuorumAnswer, QuorumAsk, RunOptions } from 'meldkit/quorum'
 *
 * type Replicas = RunOptions<unknown, QuorumAsk<number>, QuorumAnswer<number>>
 * const plan = quorumPlan({ configuration: configuration(majorities(['a', 'b', 'c'])), deadlineMs: 500 })
 * const operation = quorumRead({ id: operationId('app', 1), key: 'score', plan, join: Math.max })
 * const read = (replicas: Replicas) => runOperation(operation, replicas)
 * ```
 *
 * @see docs/quorums.md#plain-reads-and-writes
 */
export function quorumRead<V>(options: QuorumReadOptions<V>): QuorumOperation<V, V | undefined> {
  const { id, key, plan, join } = options
  return quorumOperation<V>({
    id,
    key,
    plan,
    join,
    given: undefined,
    isRead: true,
    found: work => repairStale(work, join),
  })
}
