/**
 * Removes the tombstones of deleted CASPaxos registers.
 *
 * First every member accepts a read, so that no lagging member can restore an older value. Then each member erases the
 * register, unless it has accepted something since. Proposers notice no difference, because `acceptors.ts` keeps a
 * summary of all erased registers.
 */

import type { OperationId } from '../../core/base/outcome'
import { pairOf, quorumsOf } from '../systems/quorums'
import type { RegisterAnswer, RegisterAsk } from './acceptors'
import type { CasOperationState, CasOptions, CasRun } from './cas-operation'
import { casOperation } from './cas-paxos'
import { proposer } from './cas-proposal'
import type { Operation } from './operation'
import { broadcast, giveUp, type Rounds, roundOf, succeed } from './rounds'

type State<Value> = CasOperationState<Value>

/** An operation that `casRemove` creates. Its value is true if all members have erased the register. */
export interface CasRemoval<Value>
  extends Operation<CasOperationState<Value>, RegisterAsk<Value>, RegisterAnswer<Value>, boolean> {}

// Three round trips to all members. It is `failed` until all have accepted that there is no value, and `unknown`
// afterwards. Source: Rystsov, "CASPaxos: Replicated State Machines without Logs" (2018), section 3.1. We differ:
// proposers need not drop their caches or advance their counters, because erased registers refuse old ballots and
// report the promised one. So the set of proposers need not be known.
/**
 * Creates an operation that erases a deleted register from all members. Its value is false, and nothing is lost, if the
 * register has a value.
 *
 * It needs `acceptors` as the replica, and every member must answer. It is safe to run at any time. Repeat it after
 * `unknown`.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 * import { casRemove, keyedOperation, majorities } from 'meldkit/quorum'
 *
 * const options = { system: majorities(['a', 'b', 'c']), proposer: 'a#7' }
 * keyedOperation(casRemove<number>(operationId('cleaner', 1), options), 'pears').id // => 'cleaner/1'
 * ```
 *
 * @remarks
 * Late messages cannot restore a removed value, and its version keeps counting. Retries still find their result among
 * the last 1,000 removed operations.
 *
 * @see docs/quorums.md#compare-and-set
 */
export function casRemove<Value>(id: OperationId, options: CasOptions<Value>): CasRemoval<Value> {
  const { members, reads } = options.system
  const system = pairOf(reads, quorumsOf({ needed: members.length, of: members }))
  // Promising an unused next ballot keeps a late duplicate of the `accept` from restoring the tombstone.
  return casOperation(remover<Value>(), id, undefined, { ...options, system, isPromising: true })
}

/** The rounds of a read, followed by a round that erases. */
function remover<V>(): Rounds<CasRun<V, never>, State<V>, RegisterAsk<V>, RegisterAnswer<V>, boolean> {
  // The cast is safe, because the step that returns the read's value is never called.
  const reader = proposer<V, never>() as unknown as ReturnType<typeof remover<V>>
  const { ask, refused, enough, again } = reader
  return {
    ...reader,
    ask: (run, state) => (state.phase === 'erase' ? { kind: 'erase', ballot: state.ballot } : ask(run, state)),
    refused(run, state, answer, from, random) {
      if (state.phase !== 'erase') return refused?.(run, state, answer, from, random)
      return answer.kind === 'refused' ? succeed(state, false, 'removal met a newer value') : undefined
    },
    enough(run, state) {
      if (state.phase === 'prepare') return enough(run, state)
      if (state.phase === 'erase') return succeed(state, true, 'tombstone erased')
      if (state.value?.value !== undefined) return succeed(state, false, 'removal met a value')
      return broadcast({ ...state, phase: 'erase', attempts: 1, round: roundOf(state.round.call + 1) })
    },
    again(run, state) {
      if (state.phase !== 'erase') return again(run, state)
      if (state.attempts >= run.attemptsMax) return giveUp(state, 'Not every member has erased it. Try again.')
      return broadcast({ ...state, attempts: state.attempts + 1 }, 'erase again')
    },
    isCertain: (_, { phase }) => phase !== 'erase',
  }
}
