/** The public functions on version vectors, hybrid clocks and matrix clocks, which validate their arguments. */

import type { Dot } from '../dot'
import type { Stamp } from '../hlc'
import * as hlc from '../hlc'
import { readDot, readEpoch, readMatrix, readMembership, readStamp } from '../input/clocks'
import { type VectorLike, vectorInput } from '../input/maps'
import { readId } from '../input/scalars'
import type { MatrixClock, Membership } from '../matrix-clock'
import * as matrices from '../matrix-clock'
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
 * Returns true if `b` covers every dot (write id) that `a` covers.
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

/**
 * Returns the stamp (hybrid logical timestamp) of the next local event, such as sending a message.
 *
 * If the wall clock moves backwards, stamps count up until it catches up.
 *
 * @param nowMs Whole milliseconds since 1970, or 0 for a plain Lamport clock.
 * @throws InvariantError `argument` if `nowMs` is not a whole number of at least 0.
 * @throws InvariantError `clock-exhausted` if the result would exceed `stampMax`.
 *
 * @example
 * ```ts
 * import { hlcParts, hlcTick, stamp } from 'meldkit/clocks'
 *
 * const first = hlcTick(stamp(0), 5)
 * hlcParts(hlcTick(first, 9)) // => { wallMs: 9, logical: 0 }
 * hlcTick(stamp(3), 0) // => 4
 * ```
 */
export function hlcTick(last: Stamp, nowMs: number): Stamp {
  return hlc.hlcTick(readStamp(last), nowMs)
}

/**
 * Returns the stamp of the event that receives a message stamped `received`. Throws like `hlcTick`.
 *
 * @example
 * ```ts
 * import { hlcParts, hlcReceive, hlcTick, stamp } from 'meldkit/clocks'
 *
 * const sent = hlcTick(stamp(0), 8)
 * hlcParts(hlcReceive(stamp(0), sent, 5)) // => { wallMs: 8, logical: 1 }
 * ```
 */
export function hlcReceive(last: Stamp, received: Stamp, nowMs: number): Stamp {
  return hlc.hlcReceive(readStamp(last), readStamp(received), nowMs)
}

/**
 * Splits a stamp into its wall time in milliseconds and its logical counter, from 0 to 1023.
 *
 * @example
 * ```ts
 * import { hlcParts, stamp } from 'meldkit/clocks'
 *
 * hlcParts(stamp(5121)) // => { wallMs: 5, logical: 1 }
 * ```
 */
export function hlcParts(of: Stamp): { readonly wallMs: number; readonly logical: number } {
  return hlc.hlcParts(readStamp(of))
}

/**
 * Returns how many milliseconds a stamp is ahead of the wall clock, or 0 if it is not ahead.
 *
 * Use it to reject whole messages on arrival. A merge must never depend on the local clock.
 *
 * @throws InvariantError `argument` if `nowMs` is not a whole number of at least 0.
 *
 * @example
 * ```ts
 * import { hlcAhead, hlcTick, stamp } from 'meldkit/clocks'
 *
 * hlcAhead(hlcTick(stamp(0), 90000), 30000) // => 60000
 * ```
 */
export function hlcAhead(of: Stamp, nowMs: number): number {
  return hlc.hlcAhead(readStamp(of), nowMs)
}

/**
 * Records that replica `id` acknowledged the version vector `seen` in `epoch`.
 *
 * Returns the same matrix if the acknowledgement is already known or from an older epoch. A newer epoch starts a new
 * matrix.
 *
 * @throws InvariantError `argument` if the epoch is not a safe integer of at least 0.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { getOf, matrixClock, matrixUpdate, versionVector } from 'meldkit/clocks'
 *
 * const alice = replicaId('alice')
 * const matrix = matrixUpdate(matrixClock(1), 1, alice, versionVector({ alice: 3 }))
 * getOf(matrix.rows, alice) // => { ids: ['alice'], values: [3] }
 * ```
 */
export function matrixUpdate(matrix: MatrixClock, epoch: number, id: string, seen: VectorLike): MatrixClock {
  return matrices.matrixUpdate(readMatrix(matrix), readEpoch(epoch), readId(id, 'Matrix clock'), vectorInput.read(seen))
}

/**
 * Merges two matrix clocks. The newer epoch wins. Returns `a` itself if `b` adds nothing.
 *
 * @example
 * ```ts
 * import { joinMatrices, matrixClock } from 'meldkit/clocks'
 *
 * joinMatrices(matrixClock(1), matrixClock(2)).epoch // => 2
 * ```
 */
export function joinMatrices(a: MatrixClock, b: MatrixClock): MatrixClock {
  return matrices.joinMatrices(readMatrix(a), readMatrix(b))
}

/**
 * Returns the version vector of the dots that every member has seen, including dots of former members.
 *
 * The result is empty if the epochs differ, a member has no row, or there are no members. To use it with `compact`,
 * record a member's row only after merging everything that the member had written by then.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { matrixClock, matrixUpdate, stableVector, versionVector } from 'meldkit/clocks'
 *
 * const [alice, bob] = [replicaId('alice'), replicaId('bob')]
 * const half = matrixUpdate(matrixClock(1), 1, alice, versionVector({ alice: 3 }))
 * const full = matrixUpdate(half, 1, bob, versionVector({ alice: 2 }))
 * stableVector(full, { epoch: 1, members: [alice, bob] }) // => { ids: ['alice'], values: [2] }
 * ```
 *
 * @see docs/compaction.md
 */
export function stableVector(matrix: MatrixClock, membership: Membership): VersionVector {
  return matrices.stableVector(readMatrix(matrix), readMembership(membership))
}

/**
 * Returns true if every member has acknowledged the dot, that is, if `stableVector` covers it.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { dot, isStable, matrixClock, matrixUpdate, versionVector } from 'meldkit/clocks'
 *
 * const alice = replicaId('alice')
 * const matrix = matrixUpdate(matrixClock(1), 1, alice, versionVector({ alice: 3 }))
 * isStable(matrix, { epoch: 1, members: [alice] }, dot('alice', 3)) // => true
 * isStable(matrix, { epoch: 1, members: [alice, replicaId('bob')] }, dot('alice', 3)) // => false
 * ```
 */
export function isStable(matrix: MatrixClock, membership: Membership, dot: Dot): boolean {
  return matrices.isStable(readMatrix(matrix), readMembership(membership), readDot(dot))
}
