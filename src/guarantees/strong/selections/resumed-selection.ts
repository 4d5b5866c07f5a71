/**
 * Repeats the last answer about a selection on a new connection, with patches for what has changed since.
 *
 * A piece with a row that has left the selection is never repeated. Its other rows follow in small patches, so the next
 * such row costs little.
 */

import { heapSize } from '../../../core/base/heap-size'
import { type AnyChamp, champGet, emptyChamp } from '../../../core/collections/champ'
import { eachDifference } from '../../../core/collections/champ-diff'
import type { Scalar } from '../../../core/collections/key'
import type { Slices } from '../../../protocol/selection/slices'
import { encode, encodeQuickly } from '../../../replica/encode'
import type { AnyCrdt } from '../../../types/contract'
import { patchOfKeys, type Rows, withState } from '../../row-log/patch'
import { appended, idAfter, LogTail, logOf, type RowLog } from '../../row-log/row-log'
import type { SentRows } from './selected-rows'

/** A snapshot or patch, which sets some keys to their content in `rows`. */
interface Piece {
  readonly bytes: Uint8Array
  readonly rows: AnyChamp
  /** Undefined for all keys in which `rows` differs from the base of its answer. */
  readonly keys?: readonly Scalar[]
}

/** If the id of `base` is 0, the first piece is a snapshot. */
export interface SentAnswer {
  readonly base: SentRows
  readonly pieces: readonly Piece[]
  readonly result: SentRows
}

/** The memory of the rows in one patch. */
const pieceBytes = 16 * 1024

/** Describes an answer of `entryFor`. */
export function sentAnswer(before: SentRows, entry: Uint8Array | LogTail, { id, sent }: SentRows): SentAnswer {
  const result = { id, sent }
  if (!(entry instanceof LogTail))
    return { base: { id: 0, sent: emptyChamp() }, pieces: [{ bytes: entry, rows: sent }], result }
  const base = entry.after === id ? result : { id: before.id, sent: before.sent }
  return { base, pieces: entry.patches.map(bytes => ({ bytes, rows: sent })), result }
}

function differingKeys(a: AnyChamp, b: AnyChamp): readonly Scalar[] {
  const keys: Scalar[] = []
  eachDifference(a, b, key => keys.push(key))
  return keys
}

const has = (rows: AnyChamp, key: Scalar): boolean => champGet(rows, key) !== undefined

/** Returns true if an answer is of use to a client that has the version `held`. */
export const canResume = ({ base, result }: SentAnswer, held: number): boolean =>
  held === result.id || held === base.id || base.id === 0

/** Returns the answer that brings a client from the version `held` to `now`. Undefined if `last` is of no use. */
export function resumedAnswer(type: AnyCrdt, last: SentAnswer, now: Rows, held: number): SentAnswer | undefined {
  if (!canResume(last, held)) return undefined
  const hasArrived = held === last.result.id
  const base = hasArrived ? last.result : last.base
  const rows: AnyChamp = now.state
  const changed = new Set(differingKeys(last.result.sent, rows))
  const pieces: Piece[] = []
  for (const piece of hasArrived ? [] : last.pieces) {
    const { keys = differingKeys(base.sent, piece.rows) } = piece
    if (keys.every(key => has(rows, key) || !has(piece.rows, key))) pieces.push(piece)
    else {
      for (const key of keys) changed.add(key)
      const isSnapshot = base.id === 0 && pieces.length === 0
      if (isSnapshot) pieces.push({ bytes: encode(type, withState(emptyChamp(), now)), rows: emptyChamp() })
    }
  }
  const needed = [...changed].filter(key => has(rows, key) || has(base.sent, key))
  for (const keys of inGroups(needed, rows))
    pieces.push({ bytes: patchOfKeys(type, now, keys, encodeQuickly), rows, keys })
  const id = pieces.reduce((parent, { bytes }) => idAfter(parent, bytes), base.id)
  return { base, pieces, result: { id, sent: rows } }
}

/** Encoding a row costs about as much as testing this many. */
const encodeCost = 2

/** Encodes some rows in slices, as patches to an empty snapshot. `resumedAnswer` then brings that up to date. */
export function* answerInSlices(type: AnyCrdt, now: Rows, sliceRows: number): Slices<SentAnswer> {
  const rows: AnyChamp = now.state
  const base = { id: 0, sent: emptyChamp() }
  const pieces: Piece[] = [{ bytes: encode(type, withState(base.sent, now)), rows: base.sent }]
  const all = differingKeys(base.sent, rows)
  for (let start = 0; start < all.length; start += sliceRows) {
    const keys = all.slice(start, start + sliceRows)
    pieces.push({ bytes: patchOfKeys(type, now, keys, encodeQuickly), rows, keys })
    yield keys.length * encodeCost
  }
  // No client has this version, so its id must match none.
  return { base, pieces, result: { id: Number.NaN, sent: rows } }
}

function* inGroups(keys: readonly Scalar[], rows: AnyChamp): Generator<readonly Scalar[]> {
  let start = 0
  let bytes = 0
  for (const [at, key] of keys.entries()) {
    bytes += heapSize([key, champGet(rows, key)])
    if (bytes < pieceBytes && at < keys.length - 1) continue
    yield keys.slice(start, at + 1)
    start = at + 1
    bytes = 0
  }
}

export function entryOfAnswer({ base, pieces }: SentAnswer): RowLog | LogTail {
  const all = pieces.map(({ bytes }) => bytes)
  return base.id === 0 ? appended(logOf(all[0] as Uint8Array), all.slice(1)) : new LogTail(base.id, all)
}
