/**
 * Garbage collection of data that only concurrent changes could need.
 *
 * A compaction is an ordinary change whose delta lists what it removes. So the state still depends only on the changes
 * seen, and even a replica that was offline for years can merge it. The caller decides which changes are stable, see
 * `clocks/matrix-clock.ts`.
 */

import { contextOf, emptyContext, prefixOf } from '../clocks/causal-context'
import { eachReplica } from '../clocks/replica-map'
import type { VersionVector } from '../clocks/version-vector'
import { invariant } from '../core/base/error'
import type { AnyCrdt, Scope, State } from '../types/contract'
import type { Delta, Replica } from './replica'
import { changeInScope } from './verbs'

// Source: Baquero, Almeida & Shoker, "Making Operation-based CRDTs Operation-based" (DAIS 2014), section 5, causal
// stability. Unlike the paper, we list the dropped entries in a delta. docs/internals/replica.md explains why.
/**
 * Removes tombstones and overwritten values that no future change can need. Returns `[next, delta]`, like `change`.
 *
 * The visible value does not change, here or on replicas that receive the delta in causal order.
 *
 * @param stable The dots that every member has seen, usually from `stableVector`. This replica must have merged
 * everything that each member wrote before seeing them.
 * @throws InvariantError `argument` if `stable` includes dots that this replica has not seen, or has seen only after a
 * gap.
 * @throws InvariantError `counter-exhausted` or `clock-exhausted`, like `change`.
 *
 * @example
 * ```ts
 * import { change, compact, lwwRegister, merge, replica, versionOf } from 'meldkit'
 *
 * const Title = lwwRegister('')
 * const write = (id: string) => change(Title, replica(Title, id), title => title.set(id))[0]
 * const both = merge(Title, write('alice'), write('bob'))
 * // Once Bob has also merged both writes:
 * const [compacted] = compact(Title, both, versionOf(both.seen))
 * compacted.state.length // => 1
 * ```
 *
 * @remarks
 * It costs O(n) for n entries, plus the removed data.
 *
 * It removes this stable data:
 *
 * - `lwwRegister`: Writes that lost to another stable write.
 * - `lwwMap`: Writes and deletes that lost to a stable write, and deletes that are the only entry of their key.
 * - `removeWinsSet`: Tombstones of elements whose entries are all stable.
 * - `text`, `list`: History, deleted content and most tombstones.
 * - `richText`: The same, and formatting that can no longer have an effect.
 * - `tree`: Ineffective moves before the first unstable move. The moves of deleted nodes, and their content if it can
 *   be removed completely.
 * - `movableList`: Moves that lost to a stable move, and unused slots.
 * - Containers: The removable data of their children. With `onConflict`, also the content of deleted rows.
 *
 * Other types have nothing to remove:
 *
 * - `addWinsSet`, `mvMap` and flags leave no tombstones. `register` keeps one write.
 * - All values of an `mvRegister` are visible, as are `presence` slots until they are evicted.
 * - `maxRegister` and `minRegister` keep weaker concurrent writes until the next stronger write.
 * - Counters keep their rows and baselines.
 * - `latticeRegister`, `growOnlySet`, `boundedCounter` and `causalLengthSet` only grow. In a `causalLengthSet`, a
 *   forgotten length would lose against a remembered one.
 *
 * With nothing to remove, `compact` returns the same replica and an empty delta.
 *
 * A text or list keeps some tombstones. Of each range of tombstones, it keeps both ends and those that remaining
 * elements depend on. A range that was typed in one go stays, and takes a few bytes.
 *
 * @see docs/compaction.md
 */
export function compact<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  stable: VersionVector,
): readonly [Replica<T>, Delta<T>] {
  const { seen } = replica
  eachReplica(stable, (counter, id) => {
    const prefix = prefixOf(seen, id)
    invariant(
      counter <= prefix,
      'argument',
      () =>
        `Compaction: dot ${counter} of ${id} cannot be stable, ` +
        `because this replica has seen ${prefix} without gaps. ` +
        'Pass only dots that every member has seen, including this one.',
    )
  })
  const drop = (scope: Scope<State<T>>): void => {
    const state = scope.read()
    const kept = type.compact(state, contextOf(stable)) as State<T>
    // Both states have seen the same changes, so their diff consists only of removals.
    const gap = { claimed: emptyContext(), resend: false, seenByNewer: seen, seenByOlder: seen }
    if (kept !== state) scope.emit(type.since(kept, state, gap) as State<T>)
  }
  return changeInScope(type, replica, drop, {})
}
