/** A quorum read: joins the values of a read quorum, and repairs stale replicas as the plan specifies. */

import type { OperationId } from '../../core/base/outcome'
import { quorumOperation } from './quorum-operation'
import type { QuorumPlan } from './quorum-plan'
import { requestAt, requestEnough, standIn } from './quorum-requests'
import { enter, membersFrom, note, type QuorumOperation, type Slot, type Work } from './quorum-state'
import type { Versioning } from './versioning'

// Read repair sends the join of all answers to the stale replicas. They merge it, so a repair never undoes a concurrent
// write. Replicas that answer after the quorum is reached are left to anti-entropy.

/** Returns `store` if the read must wait, because repair is `awaited` and no write quorum holds the result yet. */
function repairStale<V>(work: Work<V>, join: Versioning<V>): 'done' | 'store' {
  const { repair, configuration } = work.plan
  const { writes } = configuration.system
  const { versioned, slots: queried } = work
  if (repair === 'none' || versioned === undefined) return 'done'
  const isStale = ({ state, found }: Slot<V>) =>
    state === 'yes' && (found === undefined || join(found, versioned) !== found)
  const hasStale = queried.some(isStale)
  const isWaiting =
    repair === 'awaited' &&
    !writes.suffices(membersFrom(hasStale ? queried.filter(slot => !isStale(slot)) : queried, 'yes'))
  if (!hasStale && !isWaiting) return 'done'
  enter(work, 'store')
  work.spare = work.spare.filter(standIn => !queried.some(({ at }) => at === standIn))
  if (hasStale) note(work, 'repair sent')
  queried.forEach((slot, i) => {
    if (isStale(slot)) requestAt(work, i, slot.at)
    else if (slot.state === 'yes') work.slots[i] = slot
  })
  if (!isWaiting) return 'done'
  // The replicas that answered may not form a write quorum. Add more members, and then stand-ins.
  requestEnough(work, 0)
  for (let i = 0; i < queried.length; i++) {
    if (writes.suffices(membersFrom(work.slots, 'open'))) break
    if (work.slots[i]!.state === 'no') standIn(work, i)
  }
  return 'store'
}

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
 * @remarks
 * For CRDTs on your own servers, `buckets` from `meldkit/buckets` is ready to use.
 *
 * @see docs/quorums.md#plain-reads-and-writes
 * @see docs/buckets.md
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
