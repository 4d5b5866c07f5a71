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
