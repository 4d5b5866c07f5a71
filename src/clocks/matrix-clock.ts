/**
 * Matrix clocks record the changes that each member has acknowledged: one version vector per member.
 *
 * A write is causally stable once every member has seen it, which the column minimum shows. No member can then send a
 * concurrent write, so metadata for conflicts can be dropped. One silent member blocks this until a new membership
 * epoch excludes it. The caller delivers acknowledgements and chooses epochs.
 *
 * Source: Wuu & Bernstein, "Efficient Solutions to the Replicated Log and Dictionary Problems" (PODC 1984), and
 * Baquero, Almeida & Shoker, "Making Operation-based CRDTs Operation-based" (DAIS 2014). We add epochs, and never
 * combine rows of different ones, because a member that lost its state rejoins in a new epoch.
 */

import { invariant, show } from '../core/base/error'
import { isUint } from '../core/base/objects'
import type { Dot } from './dot'
import type { ReplicaId } from './replica-id'
import { emptyReplicaMap, getOf, joinReplicaMaps, mapReplicas, type ReplicaMap, setOf } from './replica-map'
import { counterOf, joinVersions, type VersionVector } from './version-vector'

/** The replicas that must have seen a dot (write id) before it is stable. A higher epoch replaces a lower one. */
export interface Membership {
  readonly epoch: number
  readonly members: readonly ReplicaId[]
}

// A lattice: ordered first by epoch, then row by row.
/** The version vectors that members have acknowledged in one epoch, one row per member. */
export interface MatrixClock {
  readonly epoch: number
  readonly rows: ReplicaMap<VersionVector>
}

/**
 * Creates an empty matrix clock, which tracks the changes that each member has seen.
 *
 * @throws InvariantError `argument` if the epoch is not a safe integer of at least 0.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { dot, isStable, matrixClock } from 'meldkit/clocks'
 *
 * isStable(matrixClock(1), { epoch: 1, members: [replicaId('alice')] }, dot('alice', 1)) // => false
 * ```
 *
 * @see docs/compaction.md
 */
export function matrixClock(epoch: number): MatrixClock {
  invariant(isUint(epoch), 'argument', () => {
    return `Matrix clock: the epoch must be a safe integer of at least 0, got ${show(epoch)}.`
  })
  return { epoch, rows: emptyReplicaMap() }
}

/** Records that replica `id` acknowledged the version vector `seen` in `epoch`. O(w) for w columns. */
export function matrixUpdate(matrix: MatrixClock, epoch: number, id: ReplicaId, seen: VersionVector): MatrixClock {
  const current = epoch === matrix.epoch ? matrix : matrixClock(epoch)
  if (epoch < matrix.epoch) return matrix
  const row = getOf(current.rows, id)
  const next = row === undefined ? seen : joinVersions(row, seen)
  return next === row ? matrix : { epoch, rows: setOf(current.rows, id, next) }
}

/** Merges two matrix clocks. The newer epoch wins. Returns `a` itself if `b` adds nothing. */
export function joinMatrices(a: MatrixClock, b: MatrixClock): MatrixClock {
  if (a.epoch !== b.epoch) return a.epoch > b.epoch ? a : b
  const rows = joinReplicaMaps(a.rows, b.rows, joinVersions)
  return rows === a.rows ? a : rows === b.rows ? b : { epoch: a.epoch, rows }
}

/**
 * Returns the version vector of the dots that every member has seen, including dots of former members. O(m w log w)
 * for m members and w columns.
 */
export function stableVector(matrix: MatrixClock, membership: Membership): VersionVector {
  const rows = memberRows(matrix, membership)
  return mapReplicas(rows[0] ?? emptyReplicaMap<number>(), (counter, id) => {
    return rows.reduce((lowest, row) => Math.min(lowest, counterOf(row, id)), counter) || undefined
  })
}

/**
 * Returns true if every member has acknowledged the dot, that is, if `stableVector` covers it. O(m log w) for m
 * members.
 */
export function isStable(matrix: MatrixClock, membership: Membership, dot: Dot): boolean {
  const rows = memberRows(matrix, membership)
  return rows.length > 0 && rows.every(row => counterOf(row, dot.id) >= dot.counter)
}

/** Returns the row of each member, or no rows if one is missing or the epochs differ. */
function memberRows(matrix: MatrixClock, { epoch, members }: Membership): readonly VersionVector[] {
  const rows = members.map(member => getOf(matrix.rows, member))
  return matrix.epoch === epoch && rows.every(row => row !== undefined) ? rows : []
}
