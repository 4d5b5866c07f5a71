/**
 * Finds out which rows of a selection a client holds, if the member does not know the client's version. The member
 * sends a hash for each bucket of its rows, and the client lists its own rows in the buckets that differ.
 */

import { type AnyChamp, champEach, champGet, champSingle, champUpdate } from '../../../core/collections/champ'
import { hashKey, type Scalar } from '../../../core/collections/key'
import type { AnyCrdt } from '../../../types/contract'
import { digestOfRows } from '../../row-log/patch'

export interface BucketHashes {
  readonly salt: number
  readonly hashes: readonly number[]
}

/** The buckets that differ, and the client's rows in them. */
export interface Differences {
  readonly buckets: readonly number[]
  readonly rows: readonly { readonly key: string; readonly hash: number }[]
}

const rowsPerBucket = 8
const bucketsMax = 1024
/** Hashes have 48 bits. */
const hashEnd = 0x1_0000_0000_0000

const bucketOf = (key: Scalar, count: number): number => (hashKey(key, 0) >>> 0) % count

const hashOf = (type: AnyCrdt, key: Scalar, cell: unknown, salt: number): number =>
  digestOfRows(type, champSingle(key, cell), salt) % hashEnd

export function bucketHashes(
  type: AnyCrdt,
  rows: AnyChamp,
  salt: number,
  count: number = Math.min(bucketsMax, 1 + Math.floor(rows.size / rowsPerBucket)),
): BucketHashes {
  const hashes = new Array<number>(count).fill(0)
  champEach(rows, (cell, key) => {
    const at = bucketOf(key, count)
    hashes[at] = ((hashes[at] as number) + hashOf(type, key, cell, salt)) % hashEnd
  })
  return { salt, hashes }
}

/** Returns a client's answer to the hashes of a member. */
export function differencesFrom(type: AnyCrdt, held: AnyChamp, { salt, hashes }: BucketHashes): Differences {
  const own = bucketHashes(type, held, salt, hashes.length).hashes
  const buckets = own.flatMap((hash, at) => (hash === hashes[at] ? [] : at))
  const differing = new Set(buckets)
  const rows: Differences['rows'][number][] = []
  champEach(held, (cell, key) => {
    if (differing.has(bucketOf(key, own.length))) rows.push({ key: key as string, hash: hashOf(type, key, cell, salt) })
  })
  return { buckets, rows }
}

/** Differs from every cell, so the next patch replaces or deletes its row. */
const unknownCell = /* @__PURE__ */ Symbol('unknown')

/**
 * Returns the rows that a client holds, given the rows that were hashed for it.
 *
 * They include the key `null`, which no map has. A deletion makes the client erase the history of its log, which may be
 * that of an earlier user.
 */
export function heldRows(
  type: AnyCrdt,
  offered: AnyChamp,
  { salt, hashes }: BucketHashes,
  { buckets, rows }: Differences,
): AnyChamp {
  const differing = new Set(buckets)
  const owner = {}
  let held = champUpdate(offered, null, () => unknownCell, owner)
  champEach(offered, (_, key) => {
    if (differing.has(bucketOf(key, hashes.length))) held = champUpdate(held, key, () => undefined, owner)
  })
  for (const [key, hash] of new Map(rows.map(row => [row.key, row.hash]))) {
    const cell = champGet(offered, key)
    const isSame = cell !== undefined && hashOf(type, key, cell, salt) === hash
    held = champUpdate(held, key, () => (isSame ? cell : unknownCell), owner)
  }
  return held
}
