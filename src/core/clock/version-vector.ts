/**
 * A version vector: for each replica the highest counter up to which *all* its dots were seen. A lattice under max.
 *
 * It says less than a causal context, which also knows dots beyond a gap, and is what is exchanged to ask "what do I
 * lack?". To timestamp single events, see `vector-clock.ts`.
 */
import { invariant, show } from '../base/error'
import { isCounter } from './dot'
import { type ReplicaId, replicaId } from './replica-id'
import { emptyReplicaMap, everyDifferentReplica, getOf, joinReplicaMaps, type ReplicaMap, setOf } from './replica-map'

/** A summary of the changes seen: for each replica, the counter up to which none is missing. An absent replica counts as 0. */
export type VersionVector = ReplicaMap<number>

/** The result of comparing two clocks or versions in causal order. */
export type Order = 'before' | 'equal' | 'after' | 'concurrent'

/**
 * Creates a version vector from an object of counters by replica id.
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
export function versionVector(counters: Readonly<Record<string, number>>): VersionVector {
  let vector = emptyReplicaMap<number>()
  for (const id of Object.keys(counters)) {
    const counter = counters[id] as number
    invariant(
      isCounter(counter),
      'argument',
      () =>
        `Version vector: counter of ${show(id)} must be an integer from 1 to 2^50 - 1, got ${show(counter)}. Omit replicas whose counter is 0.`,
    )
    vector = setOf(vector, replicaId(id), counter)
  }
  return vector
}

// O(log w).
/**
 * Returns the counter of a replica, or 0 if the vector has none.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { counterOf, versionVector } from 'meldkit/clocks'
 *
 * counterOf(versionVector({ alice: 2 }), replicaId('alice')) // => 2
 * ```
 */
export function counterOf(vector: VersionVector, id: ReplicaId): number {
  return getOf(vector, id) ?? 0
}

// O(w).
/**
 * Returns the higher counter for each replica, or `a` itself if `b` adds nothing.
 *
 * @example
 * ```ts
 * import { joinVersions, versionVector } from 'meldkit/clocks'
 *
 * joinVersions(versionVector({ alice: 2 }), versionVector({ alice: 1, bob: 4 })).values // => [2, 4]
 * ```
 */
export function joinVersions(a: VersionVector, b: VersionVector): VersionVector {
  return joinReplicaMaps(a, b, (x, y) => (y > x ? y : x))
}

// O(w).
/**
 * Returns true if `b` covers every dot that `a` covers.
 *
 * @example
 * ```ts
 * import { versionLeq, versionVector } from 'meldkit/clocks'
 *
 * versionLeq(versionVector({ alice: 1 }), versionVector({ alice: 2 })) // => true
 * ```
 */
export function versionLeq(a: VersionVector, b: VersionVector): boolean {
  return everyDifferentReplica(a, b, (ours, theirs = 0) => ours <= theirs)
}

// O(w).
/**
 * Returns the causal order of two version vectors. `'before'` means that `b` covers all of `a` and more.
 *
 * @example
 * ```ts
 * import { compareVersions, versionVector } from 'meldkit/clocks'
 *
 * compareVersions(versionVector({ alice: 2 }), versionVector({ bob: 1 })) // => 'concurrent'
 * ```
 */
export function compareVersions(a: VersionVector, b: VersionVector): Order {
  const below = versionLeq(a, b)
  if (versionLeq(b, a)) return below ? 'equal' : 'after'
  return below ? 'before' : 'concurrent'
}
