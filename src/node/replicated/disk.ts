/**
 * What of a class of data goes to disk: one record for all that was made and joined since the last, merged with its
 * neighbours while they are small.
 *
 * So reading costs what the state costs, and no write costs the state. Left out: when to write (`class-data.ts`), and
 * the start (`load.ts`).
 */

import { type CausalContext, emptyContext } from '../../clocks/causal-context'
import { once } from '../../core/base/memo'
import { encode, encodeQuickly } from '../../replica/encode'
import { merge } from '../../replica/merge'
import { type Delta, deltaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { DataClass } from '../node-message'
import { bytesOf, isLong } from '../sync/item-size'
import type { ClassDisk, DiskRecord, Gathered, Writing } from './class-state'

/** Records up to this size are merged with their neighbours: some milliseconds of work at most. */
const mergedMax = 65_536
/** A smaller record is soon merged again, so it is not worth packing. */
const shortLivedMax = 512
/** The size of a record whose content the next write has anyway. */
const held = -1

/** A disk that holds nothing. */
export const emptyDisk: () => ClassDisk<never> = /* @__PURE__ */ once(() => {
  return { gathered: undefined, writing: undefined, records: [], next: 1, saved: emptyContext(), isReplaced: false }
})

/**
 * The key of a record. That of one which replaces all before it says so, since it must not be read together with them.
 */
export function recordKey(of: DataClass, number: number | '', isWhole = false): string {
  return isWhole ? `${of}/whole/${number}` : `${of}/${number}`
}

/** Adds a delta to what waits for the next write; where nothing is kept, that something waits is enough. */
export function gather<T extends AnyCrdt>(
  { gathered, writing, records, next, saved, isReplaced }: ClassDisk<T>,
  delta: Delta<T>,
  bytes: Uint8Array | undefined,
  isVolatile: boolean,
): ClassDisk<T> {
  const older = isVolatile ? undefined : gathered
  return { gathered: { delta, bytes, older }, writing, records, next, saved, isReplaced }
}

/**
 * The next record, with its bytes, which are none where nothing is kept; undefined when there is nothing to write or a
 * write is under way.
 */
export function nextRecord<T extends AnyCrdt>(
  type: T,
  { gathered, writing, records, next, isReplaced }: ClassDisk<T>,
  isVolatile: boolean,
):
  | { readonly record: DiskRecord<T>; readonly bytes: Uint8Array; readonly replaced: readonly DiskRecord<T>[] }
  | undefined {
  if (gathered === undefined || writing !== undefined) return undefined
  if (isVolatile)
    return { record: recordOf(next, 0, undefined, isReplaced), bytes: new Uint8Array(), replaced: records }
  let delta = joinOf(type, gathered)
  let bytes = (gathered.older === undefined ? gathered.bytes : undefined) ?? encodeRecord(type, delta)
  const own = weightOf(type, delta, bytes)
  let size = own
  let from = records.length
  // A neighbour that is much larger stays: so each byte is written a number of times that grows with the logarithm.
  for (; from > 0; from--) {
    const neighbour = records[from - 1] as DiskRecord<T>
    if (neighbour.size === held) continue
    if (neighbour.delta === undefined || neighbour.size > 2 * size || neighbour.size + size > mergedMax) break
    delta = merge(type, neighbour.delta, delta)
    size += neighbour.size
  }
  if (size > own) bytes = size < shortLivedMax ? encodeQuickly(type, delta) : encode(type, delta)
  return {
    record: recordOf(next, weightOf(type, delta, bytes), delta, isReplaced),
    bytes,
    replaced: records.slice(from),
  }
}

/**
 * Returns the size that a record counts as. Repetitive text packs to almost nothing, and must not be packed again with
 * each keystroke.
 */
export function weightOf<T extends AnyCrdt>(type: T, { state }: Delta<T>, { length }: Uint8Array): number {
  return length > mergedMax / 2 ? length : Math.max(length, bytesOf(type, state) >> 2)
}

/** A long text is stored as it is: to pack it would hold up everything else. */
function encodeRecord<T extends AnyCrdt>(type: T, delta: Delta<T>): Uint8Array {
  return isLong(type, delta.state) ? encodeQuickly(type, delta) : encode(type, delta)
}

/** Oldest first, so that what a delta removes is there. */
function joinOf<T extends AnyCrdt>(type: T, gathered: Gathered<T>): Delta<T> {
  if (gathered.older === undefined) return gathered.delta
  const deltas: Delta<T>[] = []
  for (let each: Gathered<T> | undefined = gathered; each !== undefined; each = each.older) deltas.push(each.delta)
  return deltas.reduceRight((joined, delta) => merge(type, joined, delta))
}

/** A record; what it holds is remembered while it is small. */
export function recordOf<T extends AnyCrdt>(
  number: number,
  size: number,
  delta: Delta<T> | undefined,
  isWhole: boolean,
): DiskRecord<T> {
  return { number, size, delta: size > mergedMax / 2 ? undefined : delta, isWhole }
}

/** A write has begun. */
export function writingOf<T extends AnyCrdt>(
  { records, next, saved }: ClassDisk<T>,
  writing: Writing<T>,
): ClassDisk<T> {
  return { gathered: undefined, writing, records, next: next + 1, saved, isReplaced: false }
}

/** A disk that would have all of this after a crash. */
export function savedAt<T extends AnyCrdt>(
  { gathered, writing, records, next, isReplaced }: ClassDisk<T>,
  saved: CausalContext,
): ClassDisk<T> {
  return { gathered, writing, records, next, saved, isReplaced }
}

/** A write is on disk. */
export function written<T extends AnyCrdt>(
  { gathered, records, next, isReplaced }: ClassDisk<T>,
  { record, replaced, seen }: Writing<T>,
): ClassDisk<T> {
  const kept = records.filter(each => !replaced.includes(each))
  return { gathered, writing: undefined, records: [...kept, record], next, saved: seen, isReplaced }
}

/** A disk on which the whole state is to be written in place of all records. */
export function rewritten<T extends AnyCrdt>(disk: ClassDisk<T>, version: Delta<T>): ClassDisk<T> {
  const gathered = { delta: deltaOf(version), bytes: undefined, older: undefined }
  return { ...disk, gathered, records: disk.records.map(withoutContent) }
}

/** A disk whose content does not count any more: another version is to be written in place of it. */
export function replaced<T extends AnyCrdt>(disk: ClassDisk<T>, version: Delta<T>): ClassDisk<T> {
  const { writing } = disk
  return {
    ...rewritten(disk, version),
    writing: writing && { ...writing, record: withoutContent(writing.record), seen: emptyContext() },
    saved: emptyContext(),
    isReplaced: true,
  }
}

function withoutContent<T extends AnyCrdt>({ number, isWhole }: DiskRecord<T>): DiskRecord<T> {
  return { number, size: held, delta: undefined, isWhole }
}
