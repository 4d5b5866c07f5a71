/**
 * Version vectors: for each of w replicas, the counter up to which all its writes (dots) were seen.
 *
 * Peers exchange them to find missing changes, like state vectors in Yjs. They merge by maximum. Unlike a causal
 * context, a vector ignores writes after a gap. To timestamp single events, see `vector-clock.ts`.
 */
import { invariant, show, showKind } from '../core/base/error'
import { isCounter } from './dot'
import { type VectorLike, vectorReader } from './input/maps'
import { type ReplicaId, replicaId } from './replica-id'
import { everyDifferentReplica, getOf, joinReplicaMaps, type ReplicaMap } from './replica-map'

/**
 * A summary of the changes seen: for each replica, the counter up to which none is missing. An absent replica counts as
 * 0.
 */
export type VersionVector = ReplicaMap<number>

/** The result of comparing two clocks or versions in causal order. */
export type Order = 'before' | 'equal' | 'after' | 'concurrent'

/**
 * Creates a version vector from an object or a Map of counters by replica id.
 *
 * @throws InvariantError `argument` if a counter is not an integer from 1 to 2^50 - 1.
 * @throws InvariantError `replica-id` if a key is not a valid replica id.
 *
 * @example
 * ```ts
 * import { versionVector } from 'meldkit/clocks'
 *
 * versionVector({ bob: 1, alice: 2 }) // => { ids: ['alice', 'bob'], values: [2, 1] }
 * ```
 */
export function versionVector(counters: VectorLike): VersionVector {
  const vector = exactInput.copy(counters)
  for (const id of vector.ids) replicaId(id)
  return vector
}

const exactInput = /* @__PURE__ */ vectorReader('Version vector', 'versionVectorFromJson', (counter, id) => {
  invariant(isCounter(counter as number), 'argument', () => {
    const problem = `counter of ${show(id)} must be an integer from 1 to 2^50 - 1, got ${showKind(counter)}`
    return `Version vector: ${problem}. Omit replicas whose counter is 0. Read stored data with versionVectorFromJson.`
  })
  return counter as number
})

/** Returns the counter of a replica, or 0 if the vector has none. O(log w). */
export function counterOf(vector: VersionVector, id: ReplicaId): number {
  return getOf(vector, id) ?? 0
}

/** Returns the higher counter for each replica, or `a` itself if `b` adds nothing. O(w). */
export function joinVersions(a: VersionVector, b: VersionVector): VersionVector {
  return joinReplicaMaps(a, b, (x, y) => (y > x ? y : x))
}

/** Returns true if `b` covers every dot that `a` covers. O(w). */
export function versionLeq(a: VersionVector, b: VersionVector): boolean {
  return everyDifferentReplica(a, b, (ours, theirs = 0) => ours <= theirs)
}

/** Returns the causal order of two version vectors. `'before'` means that `b` covers all of `a` and more. O(w). */
export function compareVersions(a: VersionVector, b: VersionVector): Order {
  return orderOf(versionLeq(a, b), versionLeq(b, a))
}

/** Names the result of comparing two clocks in both directions. */
export function orderOf(isAtMost: boolean, isAtLeast: boolean): Order {
  if (isAtLeast) return isAtMost ? 'equal' : 'after'
  return isAtMost ? 'before' : 'concurrent'
}
