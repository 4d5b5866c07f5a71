/**
 * The public functions on version vectors. Each checks its arguments, then calls `../version-vector.ts`.
 */

import { readId } from '../input/scalars'
import { type VectorLike, vectorInput } from '../input/vectors'
import type { Order, VersionVector } from '../version-vector'
import * as vectors from '../version-vector'

/**
 * Returns the counter of a replica, or 0 if the vector has none.
 *
 * @example
 * ```ts
 * import { counterOf, versionVector } from 'meldkit/clocks'
 *
 * counterOf(versionVector({ alice: 2 }), 'alice') // => 2
 * ```
 */
export function counterOf(vector: VectorLike, id: string): number {
  return vectors.counterOf(vectorInput.read(vector), readId(id, vectorInput.name))
}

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
export function joinVersions(a: VectorLike, b: VectorLike): VersionVector {
  return vectors.joinVersions(vectorInput.read(a), vectorInput.read(b))
}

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
export function versionLeq(a: VectorLike, b: VectorLike): boolean {
  return vectors.versionLeq(vectorInput.read(a), vectorInput.read(b))
}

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
export function compareVersions(a: VectorLike, b: VectorLike): Order {
  return vectors.compareVersions(vectorInput.read(a), vectorInput.read(b))
}
