/**
 * An immutable append-only log. Versions share growing arrays, and each reads only up to its own length.
 *
 * Appending to the newest version mutates the shared last chunk, beyond the length of all older versions. Appending to
 * an older version copies that chunk, at most 512 entries. So a push is amortized O(1), and a read is two array
 * accesses. Entries in the middle cannot be changed or removed.
 *
 * A log's fields may contain entries of other versions, so compare logs by their entries.
 */

import { invariant, show } from '../base/error'
import { bisect } from './arrays'

/** An immutable list that grows at the end and can drop entries at the start. */
export interface Log<Entry> {
  /** The number of entries. */
  readonly length: number
  /** The number of entries dropped from the start. Entry `i` originally had the index `dropped + i`. */
  readonly dropped: number
  /** The full chunks of 512 entries, starting with the chunk that holds the first entry. */
  readonly full: readonly (readonly Entry[])[]
  /** The last chunk. It may also hold later entries that belong to other versions. */
  readonly tail: readonly Entry[]
}

/** Entries per chunk: the most that a fork copies. */
const chunkSize = 512

/**
 * Creates an empty log.
 *
 * @example
 * ```ts
 * import { emptyLog } from 'meldkit/collections'
 *
 * emptyLog<string>().length // => 0
 * ```
 */
export function emptyLog<Entry>(): Log<Entry> {
  return logOf([], [], 0, 0)
}

/**
 * Creates a log from entries. O(n).
 *
 * @example
 * ```ts
 * import { logFrom, logItems } from 'meldkit/collections'
 *
 * Array.from(logItems(logFrom(['a', 'b']))) // => ['a', 'b']
 * ```
 */
export function logFrom<Entry>(entries: Iterable<Entry>): Log<Entry> {
  let log = emptyLog<Entry>()
  for (const entry of entries) log = logPush(log, entry)
  return log
}

// Copying the array of full chunks adds n/512² per push. A second push to the same version copies up to 512 entries.
/**
 * Returns a log with one entry appended, in amortized O(1). The original log does not change.
 *
 * @example
 * ```ts
 * import { emptyLog, logItems, logPush } from 'meldkit/collections'
 *
 * const one = logPush(emptyLog<string>(), 'a')
 * const two = logPush(one, 'b')
 * const fork = logPush(one, 'c')
 * Array.from(logItems(two)) // => ['a', 'b']
 * Array.from(logItems(fork)) // => ['a', 'c']
 * ```
 */
export function logPush<Entry>(log: Log<Entry>, entry: Entry): Log<Entry> {
  const used = (log.dropped % chunkSize) + log.length - log.full.length * chunkSize
  if (used === chunkSize) return logOf([...log.full, log.tail], [entry], log.dropped, log.length + 1)
  // Copy the chunk if another version has appended to it, or if it is frozen. An empty log may be a constant, which
  // would keep the entries forever.
  const isOurs = used > 0 && log.tail.length === used && !Object.isFrozen(log.tail)
  const tail = isOurs ? (log.tail as Entry[]) : log.tail.slice(0, used)
  tail.push(entry)
  return logOf(log.full, tail, log.dropped, log.length + 1)
}

/**
 * Returns the entry at an index, or `undefined` if it is out of range. Index 0 is the first remaining entry. O(1).
 *
 * @example
 * ```ts
 * import { logFrom, logGet } from 'meldkit/collections'
 *
 * logGet(logFrom(['a', 'b']), 1) // => 'b'
 * logGet(logFrom(['a', 'b']), 2) // => undefined
 * ```
 */
export function logGet<Entry>(log: Log<Entry>, index: number): Entry | undefined {
  return index >= 0 && index < log.length ? entryAt(log, (log.dropped % chunkSize) + index) : undefined
}

/**
 * Iterates over the entries from `from` up to but not including `to`.
 *
 * @throws InvariantError `argument` on the first step unless `0 <= from <= to <= length`.
 *
 * @example
 * ```ts
 * import { logFrom, logItems } from 'meldkit/collections'
 *
 * Array.from(logItems(logFrom(['a', 'b', 'c']), 1)) // => ['b', 'c']
 * ```
 */
export function* logItems<Entry>(log: Log<Entry>, from = 0, to: number = log.length): IterableIterator<Entry> {
  const isWithin = Number.isInteger(from) && Number.isInteger(to) && 0 <= from && from <= to && to <= log.length
  invariant(isWithin, 'argument', () => {
    return `Log: expected a range of whole numbers within 0 to ${log.length}, got ${show(from)} to ${show(to)}.`
  })
  const start = log.dropped % chunkSize
  for (let i = from; i < to; i++) yield entryAt(log, start + i) as Entry
}

// Returns the same log for 0. Chunks are released whole, so up to 511 dropped entries stay in memory.
/**
 * Returns a log without its first `count` entries, in amortized O(1). Indexes restart at 0.
 *
 * @throws InvariantError `argument` if `count` is not a whole number from 0 to the length.
 *
 * @example
 * ```ts
 * import { logDropFirst, logFrom, logGet } from 'meldkit/collections'
 *
 * const rest = logDropFirst(logFrom(['a', 'b', 'c']), 2)
 * logGet(rest, 0) // => 'c'
 * rest.dropped // => 2
 * ```
 */
export function logDropFirst<Entry>(log: Log<Entry>, count: number): Log<Entry> {
  invariant(Number.isInteger(count) && count >= 0 && count <= log.length, 'argument', () => {
    return `Log: expected a whole number of entries to drop, from 0 to ${log.length}, got ${show(count)}.`
  })
  if (count === 0) return log
  const passed = Math.floor(((log.dropped % chunkSize) + count) / chunkSize)
  const { full } = log
  const tail = passed > full.length ? [] : log.tail
  return logOf(passed === 0 ? full : full.slice(passed), tail, log.dropped + count, log.length - count)
}

/** Frees the up to 511 dropped entries that the first chunk still holds, by copying that chunk. */
export function logRelease<Entry>(log: Log<Entry>): Log<Entry> {
  const { full, tail, length, dropped } = log
  const start = dropped % chunkSize
  const [first = tail] = full
  const left = [...new Array<Entry>(start), ...first.slice(start, full.length > 0 ? chunkSize : start + length)]
  return full.length > 0 ? logOf([left, ...full.slice(1)], tail, dropped, length) : logOf(full, left, dropped, length)
}

/**
 * Returns the index of the last entry that satisfies `isUpTo`, or -1 if none does. O(log n).
 *
 * @param isUpTo Must be monotonic: once false, it stays false for every later entry.
 *
 * @example
 * ```ts
 * import { logFindLast, logFrom } from 'meldkit/collections'
 *
 * logFindLast(logFrom([10, 20, 30]), entry => entry <= 25) // => 1
 * ```
 */
export function logFindLast<Entry>(log: Log<Entry>, isUpTo: (entry: Entry) => boolean): number {
  const start = log.dropped % chunkSize
  return bisect(log.length, index => !isUpTo(entryAt(log, start + index) as Entry)) - 1
}

/** The offset counts from the start of the first chunk. */
function entryAt<Entry>(log: Log<Entry>, offset: number): Entry | undefined {
  const chunk = Math.floor(offset / chunkSize)
  return (chunk < log.full.length ? log.full[chunk]! : log.tail)[offset % chunkSize]
}

/** All logs are created here, so that they share a hidden class. */
function logOf<Entry>(
  full: readonly (readonly Entry[])[],
  tail: readonly Entry[],
  dropped: number,
  length: number,
): Log<Entry> {
  return { length, dropped, full, tail }
}
