/**
 * The public functions on replicas. They repair arguments that were cloned (`copies.ts`) before they use them.
 *
 * A store creates all its versions itself and calls the underlying functions, so a page does not load the repair.
 */

import { contextLeq, contextOf, emptyContext, joinContexts, subtractContexts } from '../clocks/causal-context'
import { authoredDots } from '../clocks/initial-writer'
import type { ReplicaId } from '../clocks/replica-id'
import type { VersionVector } from '../clocks/version-vector'
import { callSite, fromCaller, withCaller } from '../codec/caller-stack'
import type { Storable } from '../codec/value'
import { InvariantError, invariant } from '../core/base/error'
import { memoByIdentity } from '../core/base/memo'
import type { Scalar } from '../core/collections/key'
import type { AnyCrdt, Edit, Scope, State } from '../types/contract'
import { type DotEntry, liveEntries } from '../types/dot-fun'
import type { Explanation } from '../types/explanation'
import { firstStamp, type Presence, type PresenceState } from '../types/presence'
import { latestStamp, marksWithin } from './chain'
import { type ChangeOptions, change as changeOriginal, changeInScope as changeOriginalInScope, inScope } from './change'
import { origin, usable } from './copies'
import { diff as diffOriginals } from './diff'
import { encode as encodeOriginal } from './encode'
import { merge as mergeOriginals } from './merge'
import {
  type Delta,
  makeDelta,
  type Replica,
  replica as replicaFromOriginal,
  replicaOf,
  withoutHistory,
} from './replica'
import { why as explainOriginal } from './why'

/**
 * Returns true if `b` contains every change in `a`, so merging `a` into `b` would do nothing.
 *
 * @example
 * ```ts
 * import { change, leq, pnCounter, replica } from 'meldkit'
 *
 * const Likes = pnCounter()
 * const empty = replica(Likes, 'alice')
 * const [one] = change(Likes, empty, (likes) => likes.increment())
 * leq(Likes, empty, one) // => true
 * leq(Likes, one, empty) // => false
 * ```
 *
 * @remarks
 * It costs O(w) for w writers.
 */
export function leq<T extends AnyCrdt>(_type: T, a: Delta<T>, b: Delta<T>): boolean {
  return contextLeq(a.seen, b.seen)
}

/**
 * Returns true if two versions contain the same changes, and therefore the same state and bytes. Their own ids are
 * ignored.
 *
 * @example
 * ```ts
 * import { change, equal, merge, pnCounter, replica } from 'meldkit'
 *
 * const Likes = pnCounter()
 * const [alice, delta] = change(Likes, replica(Likes, 'alice'), likes => likes.increment())
 * equal(Likes, alice, merge(Likes, replica(Likes, 'bob'), delta)) // => true
 * ```
 *
 * @remarks
 * It costs O(w) for w writers.
 */
export function equal<T extends AnyCrdt>(type: T, a: Delta<T>, b: Delta<T>): boolean {
  return leq(type, a, b) && leq(type, b, a)
}

// O(n) for n spans. Any vector works, even one that no replica ever had. Elements whose parents it omits are hidden.
/**
 * Returns the past version at a version vector. You can read and compare the result, but not edit it.
 *
 * Works for `text`, `richDocument`, lists of plain values, and structs of only those.
 *
 * @throws InvariantError `argument` if the vector includes changes that the version has not seen.
 * @throws InvariantError `history` if the type keeps no history, or lost it to `compact` or to encoding with
 * `history: false`.
 *
 * @example
 * ```ts
 * import { at, change, replica, text, versionOf, view } from 'meldkit'
 *
 * const Note = text()
 * const [one] = change(Note, replica(Note, 'alice'), note => note.insert(0, 'tea'))
 * const [two] = change(Note, one, note => note.replace(0, 3, 'coffee'))
 * view(Note, two) // => 'coffee'
 * view(Note, at(Note, two, versionOf(one.seen))) // => 'tea'
 * ```
 *
 * @remarks
 * Any vector within the replica's past works, such as one that omits a writer. Text that depends on omitted text is
 * omitted too.
 *
 * `at` is O(n) for n spans. Keep results that you read often.
 *
 * After history was dropped, it cannot go back before the last dropped deletion, which is called the floor.
 *
 * @see docs/time-travel.md
 */
export function at<T extends AnyCrdt>(type: T, version: Delta<T>, vector: VersionVector): Delta<T> {
  // Initial content comes before every version.
  const seen = joinContexts(contextOf(vector), subtractContexts(version.seen, authoredDots(version.seen)))
  invariant(
    contextLeq(seen, version.seen),
    'argument',
    () =>
      'at: the version vector includes changes that this version has not seen. Pass the vector of an earlier version.',
  )
  if (type.at === undefined)
    throw new InvariantError(
      'history',
      `The type ${type.tag} keeps no history. Keep a reference to the old version instead.`,
    )
  const state = type.at(usable(type, version).state, seen, false) as State<T>
  const chains = marksWithin(version.chains, version.chains, seen)
  return makeDelta<T>(false, seen, emptyContext(), chains, latestStamp(chains), state)
}

/**
 * Returns the presence values that were set at or after `sinceMs`, without changing the replica.
 *
 * It returns the same map as long as the replica and the matching entries are the same. If no entry is older,
 * that is the replica's view itself. It costs O(entries).
 *
 * @param sinceMs Milliseconds since 1970, such as `Date.now() - 10_000`.
 * @throws InvariantError `argument` when `sinceMs` is not an integer of at least 0, and `clock-exhausted` when it
 * is in 2074 or later.
 *
 * @example
 * ```ts
 * import { change, presence, presentSince, replica } from 'meldkit'
 *
 * const Cursors = presence<number>()
 * const [alice] = change(Cursors, replica(Cursors, 'alice'), cursors => cursors.set(12), { now: 1000 })
 * presentSince(Cursors, alice, 500) // => { alice: 12 }
 * presentSince(Cursors, alice, 5000).size // => 0
 * ```
 */
export function presentSince<T extends Storable>(
  type: Presence<T>,
  version: { readonly state: PresenceState<T> },
  sinceMs: number,
): ReadonlyMap<ReplicaId, T> {
  // A bare `{ state }` has no `origin`, so copies cannot be detected.
  const { state } = 'seen' in version ? usable(type, version) : version
  const since = firstStamp(sinceMs)
  let oldest: DotEntry<T> | undefined
  let isAll = true
  for (const entry of liveEntries(state)) {
    if (entry.stamp < since) isAll = false
    else if (oldest === undefined || entry.stamp < oldest.stamp) oldest = entry
  }
  if (isAll) return type.view(state)
  return type.view(oldest === undefined ? type.bottom : (notOlder(state)(oldest) as PresenceState<T>))
}

/** Returns the entries that are not older than `oldest`. Memoized, so that the same entries have the same view. */
const notOlder = /* @__PURE__ */ memoByIdentity((state: PresenceState<unknown>) =>
  memoByIdentity((oldest: DotEntry<unknown>) => state.filter(entry => entry.stamp >= oldest.stamp)),
)

/**
 * Creates a replica: an independent copy of the data that you can edit and merge without a store.
 *
 * @param id A unique writer id. After a restart, use a new incarnation from `replicaId`, or `resume` under a lock.
 * @param from Saved or received data to start from. Default: empty.
 * @throws InvariantError `replica-id` if `id` is invalid.
 * @throws InvariantError `argument` if `from` already contains changes by `id`.
 *
 * @example
 * ```ts
 * import { pnCounter, replica, view } from 'meldkit'
 *
 * const Likes = pnCounter()
 * view(Likes, replica(Likes, 'alice')) // => 0
 * ```
 *
 * @remarks
 * It costs O(log w) for w writers.
 *
 * @see docs/verbs.md
 */
export function replica<T extends AnyCrdt>(type: T, id: string, from?: Delta<T>): Replica<T> {
  try {
    return replicaFromOriginal(type, id, from && usable(type, from))
  } catch (error) {
    throw fromCaller(error, replica)
  }
}

/**
 * Copies any version of a replica under a new id, so you can edit it separately and merge it later.
 *
 * Always branch before you edit an old version. The branch keeps the delta log. Throws like {@link replica}.
 *
 * @example
 * ```ts
 * import { addWinsSet, branch, change, merge, replica, view } from 'meldkit'
 *
 * const Tags = addWinsSet<string>()
 * const [main] = change(Tags, replica(Tags, 'main'), tags => tags.add('tea'))
 * const [trial] = change(Tags, branch(Tags, main, 'trial'), tags => tags.remove('tea'))
 * view(Tags, main).has('tea') // => true
 * view(Tags, merge(Tags, main, trial)).has('tea') // => false
 * ```
 *
 * @remarks
 * It costs O(log w) for w writers.
 */
export function branch<T extends AnyCrdt>(type: T, from: Replica<T>, id: string): Replica<T> {
  return replicaOf(replica(type, id, from).id, usable(type, from), from.log)
}

/**
 * Edits a replica and returns `[next, delta]`. Merge the delta into other replicas to apply the change there.
 *
 * If the recipe does nothing, the result is the same replica and an empty delta. If it throws, nothing changes and the
 * error is rethrown.
 *
 * @param recipe Receives the type's mutators. It must be synchronous and must not keep them.
 * @throws InvariantError `argument` if the recipe returns a promise or `now` is invalid.
 * @throws InvariantError `value` if the type cannot hold a value.
 * @throws InvariantError `counter-exhausted` after 2^50 - 1 dots of one replica, or `clock-exhausted` after a stamp
 * from the year 2074.
 *
 * @example
 * ```ts
 * import { change, merge, pnCounter, replica, view } from 'meldkit'
 *
 * const Likes = pnCounter()
 * const [alice, delta] = change(Likes, replica(Likes, 'alice'), likes => likes.increment())
 * view(Likes, alice) // => 1
 * view(Likes, merge(Likes, replica(Likes, 'bob'), delta)) // => 1
 * ```
 *
 * @remarks
 * It costs O(log w) for w writers, plus the edits.
 *
 * @see docs/verbs.md
 */
export function change<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  recipe: (edit: Edit<T>) => unknown,
  options?: ChangeOptions,
): readonly [Replica<T>, Delta<T>] {
  try {
    return replica.origin === origin
      ? changeOriginal(type, replica, recipe, options)
      : changeInScope(type, replica, inScope(type, recipe), options)
  } catch (error) {
    throw withCaller(error, callSite(change))
  }
}

/** Like `change`, but the callback receives the scope instead of the mutators. */
export function changeInScope<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  work: (scope: Scope<State<T>>) => unknown,
  options?: ChangeOptions,
): readonly [Replica<T>, Delta<T>] {
  const base = usable(type, replica)
  const [next, delta] = changeOriginalInScope(type, base, work, options)
  return [next === base ? replica : next, delta]
}

/**
 * Merges a delta or replica into `target` and returns the result, or `target` itself if nothing is new.
 *
 * Order and duplicates do not matter. A replica keeps its id, and two deltas merge into one larger delta.
 *
 * @throws ForkedReplicaError if the versions contain different changes under the same dot. Nothing is merged.
 *
 * @example
 * ```ts
 * import { change, merge, pnCounter, replica, view } from 'meldkit'
 *
 * const Likes = pnCounter()
 * const [alice] = change(Likes, replica(Likes, 'alice'), likes => likes.increment())
 * const [, delta] = change(Likes, replica(Likes, 'bob'), likes => likes.increment(2))
 * view(Likes, merge(Likes, alice, delta)) // => 3
 * ```
 *
 * @remarks
 * It costs O(log w + d log n) for w writers, n entries and d entries that differ. That holds for versions that share
 * structure, and for the deltas of changes in any order. Unrelated snapshots and diffs with gaps cost O(n). A merge
 * also copies the writer's list of gaps, which shows from about 8,000 gaps on.
 *
 * @see docs/verbs.md
 */
export function merge<T extends AnyCrdt>(type: T, target: Replica<T>, source: Delta<T>): Replica<T>
export function merge<T extends AnyCrdt>(type: T, target: Delta<T>, source: Delta<T>): Delta<T>
export function merge<T extends AnyCrdt>(type: T, target: Delta<T>, source: Delta<T>): Delta<T> {
  try {
    const base = usable(type, target)
    const merged = mergeOriginals(type, base, usable(type, source))
    return merged === base ? target : merged
  } catch (error) {
    throw fromCaller(error, merge)
  }
}

/**
 * Computes the smallest delta that has the same effect on `older` as merging `newer`.
 *
 * The versions may be concurrent. If `older` has a gap in a writer's history, the changes after the gap are included
 * again.
 *
 * @throws ForkedReplicaError if the versions contain different changes under the same dot.
 *
 * @example
 * ```ts
 * import { addWinsSet, change, diff, replica, view } from 'meldkit'
 *
 * const Tags = addWinsSet<string>()
 * const [one] = change(Tags, replica(Tags, 'alice'), tags => tags.add('tea'))
 * const [two] = change(Tags, one, tags => tags.add('jam'))
 * view(Tags, diff(Tags, two, one)) // => ['jam']
 * ```
 *
 * @remarks
 * It costs O(d log n) for d differences among n entries, if the versions share structure. Unrelated snapshots and diffs
 * with gaps cost O(n).
 *
 * @see docs/deltas-and-sync.md
 */
export function diff<T extends AnyCrdt>(type: T, newer: Delta<T>, older: Delta<T>): Delta<T> {
  return diffOriginals(type, usable(type, newer), usable(type, older))
}

/**
 * Serializes a replica or delta as bytes, to save or send it. Versions with the same changes have the same bytes.
 *
 * @throws InvariantError `argument` for a version from `at` whose vector does not end at a known change boundary.
 *
 * @example
 * ```ts
 * import { addWinsSet, change, encode, replica } from 'meldkit'
 *
 * const Tags = addWinsSet<string>()
 * const [alice] = change(Tags, replica(Tags, 'alice'), tags => tags.add('tea'))
 * encode(Tags, alice) instanceof Uint8Array // => true
 * ```
 *
 * @remarks
 * The bytes omit the replica's own id and its log of recent deltas.
 *
 * It costs O(n log n) for n entries.
 *
 * @see docs/verbs.md#save-and-restore
 */
export function encode<T extends AnyCrdt>(
  type: T,
  delta: Delta<T>,
  { history = true }: EncodeOptions = {},
): Uint8Array {
  const version = usable(type, delta)
  return encodeOriginal(type, history ? version : withoutHistory(type, version))
}

/** Options for {@link encode}. */
export interface EncodeOptions {
  /**
   * False to omit the history of texts and lists: deleted content, and when it was deleted. Default: true.
   *
   * `at` and exact deltas need this history. A replica that merges bytes without it also loses its earlier history.
   */
  readonly history?: boolean
}

/**
 * Explains a value: returns the writes that produce it (`winners`) and the concurrent writes that are kept but hidden
 * (`losers`).
 *
 * For a map, each write has its `key`, and the writes that make a key present are included. Below a key, only the child
 * is explained. For a missing row, `absent` is `'deleted'` or `'unknown'`, and `winners` are its stored deletions.
 *
 * @param path Field names, map keys and set elements, from the outside in. Default: the whole value.
 * @throws InvariantError `argument` if the type cannot have the path, an index is past the end of its list, or a custom
 * type on the path has no facets.
 *
 * @example
 * ```ts
 * import { change, lwwRegister, merge, replica, why } from 'meldkit'
 *
 * const Title = lwwRegister('')
 * const [alice] = change(Title, replica(Title, 'alice'), title => title.set('tea'))
 * const [bob] = change(Title, replica(Title, 'bob'), title => title.set('jam'))
 * why(Title, merge(Title, alice, bob)).losers // => [{ dot: '1@alice', value: 'tea', stamp: 1 }]
 * ```
 */
export function why<T extends AnyCrdt>(
  type: T,
  version: Delta<T>,
  path: readonly Scalar[] = [],
): Explanation & {
  /** Set for a missing row. It is `'unknown'` if the row never existed, or its deletion has left no record. */
  readonly absent?: 'deleted' | 'unknown'
} {
  return explainOriginal(type, usable(type, version), path)
}
