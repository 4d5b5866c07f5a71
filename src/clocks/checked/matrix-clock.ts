/**
 * The public functions on matrix clocks. Each checks its arguments, then calls `../matrix-clock.ts`.
 */

import type { Dot } from '../dot'
import { readDot } from '../input/dots'
import { readEpoch, readMatrix, readMembership } from '../input/matrices'
import { readId } from '../input/scalars'
import { type VectorLike, vectorInput } from '../input/vectors'
import type { MatrixClock, Membership } from '../matrix-clock'
import * as matrices from '../matrix-clock'
import type { VersionVector } from '../version-vector'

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
