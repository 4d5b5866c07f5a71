/**
 * The delta buffer of a sync machine: the most recent deltas made or joined here, numbered from 1 in each session. An
 * interval of them is joined and encoded once for all peers.
 *
 * Position `n` means every delta before number `n`. The state at the start of the session counts as number 0.
 */

import { type CausalContext, contextLeq } from '../../../clocks/causal-context'
import { countReplicas } from '../../../clocks/replica-map'
import { valuesEqual } from '../../../codec/value'
import { heapSize } from '../../../core/base/heap-size'
import { memoByIdentity } from '../../../core/base/memo'
import { findLast } from '../../../core/collections/arrays'
import { emptyLog, type Log, logDropFirst, logGet, logItems, logPush, logRelease } from '../../../core/collections/log'
import { encode } from '../../../replica/encode'
import { merge } from '../../../replica/merge'
import type { Delta } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { bytesOf, isLong } from './item-size'
import type { SyncSession } from './sync-message'

/** One delta, and where it came from. */
export interface BufferEntry<T extends AnyCrdt> {
  readonly delta: Delta<T>
  /** Its encoding, if available. */
  readonly bytes: Uint8Array | undefined
  /** The peer that sent it, and that peer's session. Undefined for a local change. */
  readonly from: string | undefined
  readonly life: SyncSession
}

/** Consecutive deltas, merged into one. */
export interface Interval<T extends AnyCrdt> {
  readonly first: number
  readonly upTo: number
  readonly delta: Delta<T>
  /** Undefined if it is too large to be encoded as one. */
  readonly bytes: Uint8Array | undefined
  /** True if no delta was omitted because the recipient has it. */
  readonly isWhole: boolean
}

/** A position at which the delta buffer can be truncated, with the causal context before it. */
interface Milestone {
  readonly number: number
  readonly before: CausalContext
  /** The total memory of all earlier deltas. */
  readonly bytes: number
  /** The week in which the deltas up to the next milestone were added. Undefined while there are none. */
  readonly week?: number
}

export interface DeltaBuffer<T extends AnyCrdt> {
  readonly entries: Log<BufferEntry<T>>
  /** There is one milestone at the first delta, one after each eighth of the capacity, and one in each new week. */
  readonly milestones: readonly Milestone[]
  /** The total memory of this session's deltas, including dropped ones. */
  readonly bytes: number

  readonly max: number
  /** A cache of recently encoded intervals. */
  readonly known: readonly Interval<T>[]
}

/** The recipient of an interval, with the changes that it has. */
export interface Recipient {
  readonly peer: string
  readonly life: SyncSession
  readonly seen: CausalContext
}

/**
 * The memory limit, which only the newest deltas may exceed. Without it, a large value that is replaced often would be
 * kept a thousand times.
 */
export const heldBytesMax = 32 * 1024 * 1024
/** Each delta counts for at least this much memory. */
const smallBytes = 1024
/** A delta with a shorter encoding is not measured. A longer one can take a hundred times its bytes. */
const measuredBytesMin = 64
/** A delta with this many writers never counts as small. */
const fewWriters = 64
/** The number of cached intervals. */
const knownMax = 4
/** A longer encoding is kept only in the cache of intervals, and not with its entry. */
const longBytes = 16_384

/** `before` is the causal context at the start of the session. */
export function emptyBuffer<T extends AnyCrdt>(before: CausalContext, max: number): DeltaBuffer<T> {
  const milestones = [{ number: 1, before, bytes: 0 }]
  return { entries: noEntries, milestones, bytes: 0, max, known: noneKnown }
}

const noneKnown: readonly never[] = []
const noEntries = /* @__PURE__ */ emptyLog<never>()

/** The number of the first delta kept. */
export function bufferFirst({ entries }: DeltaBuffer<AnyCrdt>): number {
  return entries.dropped + 1
}

/** The position after the last delta. */
export function bufferEnd({ entries }: DeltaBuffer<AnyCrdt>): number {
  return entries.dropped + entries.length + 1
}

/** Returns the kept entries from a position on. */
export function entriesFrom<T extends AnyCrdt>(
  { entries }: DeltaBuffer<T>,
  position: number,
): Iterable<BufferEntry<T>> {
  return logItems(entries, Math.max(0, position - 1 - entries.dropped))
}

/**
 * Appends a delta to a replica's delta buffer. `before` is the causal context without it. A full delta buffer drops its
 * oldest eighth. The deltas from before the last week are dropped too. O(delta) amortized.
 */
export function bufferPush<T extends AnyCrdt>(
  type: T,
  buffer: DeltaBuffer<T>,
  entry: BufferEntry<T>,
  before: CausalContext,
  week = 0,
): DeltaBuffer<T> {
  const { max, known, bytes: bytesBefore } = buffer
  let { entries, milestones } = buffer
  const total = bytesBefore + memoryOf(type, entry)
  const number = bufferEnd(buffer)
  const eighth = Math.max(1, max >> 3)
  const last = milestones.at(-1) as Milestone
  if (last.number === number) milestones = [...milestones.slice(0, -1), { ...last, week }]
  else if ((number - 1) % eighth === 0 || bytesBefore - last.bytes >= heldBytesMax / 8 || week !== last.week)
    milestones = [...milestones, { number, before, bytes: bytesBefore, week }]
  const isOld = ([first]: readonly Milestone[]): boolean => (first?.week ?? week) < week - 1
  while (milestones.length > 1 && (entries.length >= max || exceedsMemory(milestones, total) || isOld(milestones))) {
    milestones = milestones.slice(1)
    entries = logDropFirst(entries, (milestones[0] as Milestone).number - 1 - entries.dropped)
  }
  if (exceedsMemory(buffer.milestones, total) || isOld(buffer.milestones)) entries = logRelease(entries)
  const { delta, bytes } = entry
  const isShort = bytes === undefined || bytes.length <= longBytes
  entries = logPush(entries, isShort ? entry : { ...entry, bytes: undefined })
  const next = { entries, milestones, bytes: total, max, known }
  // Cache a long encoding, since it is about to be forwarded.
  return isShort ? next : withEncoding(next, number + 1, delta, bytes)
}

/** Caches the encoding of the delta before the position `upTo`, if it is long. Any other delta is ignored. */
export function withEncoding<T extends AnyCrdt>(
  buffer: DeltaBuffer<T>,
  upTo: number,
  delta: Delta<T>,
  bytes: Uint8Array,
): DeltaBuffer<T> {
  const { entries, known } = buffer
  const first = upTo - 1
  const isEntry = first >= bufferFirst(buffer) && logGet(entries, first - bufferFirst(buffer))?.delta === delta
  if (!isEntry || bytes.length <= longBytes || known.some(each => each.bytes === bytes)) return buffer
  return { ...buffer, known: [{ first, upTo, delta, bytes, isWhole: true }, ...known].slice(0, knownMax) }
}

/** Returns true if the deltas since the first milestone take too much memory. `total` is `DeltaBuffer.bytes`. */
export function exceedsMemory(milestones: readonly Milestone[], total: number): boolean {
  return total - (milestones[0] as Milestone).bytes > heldBytesMax
}

/** Estimates the memory of a delta. Small ones get a fixed size, because measuring takes as long as encoding. */
export function memoryOf(type: AnyCrdt, { delta: { state, seen }, bytes }: BufferEntry<AnyCrdt>): number {
  // Skip `bytesOf` for a delta that is clearly large. It would visit every character of a text.
  const mayBeSmall = bytes === undefined ? countReplicas(seen) < fewWriters : bytes.length < smallBytes
  const isSmall = mayBeSmall && bytesOf(type, state) < measuredBytesMin
  return isSmall ? smallBytes : Math.max(smallBytes, heapSize(state))
}

/** Advances a peer's position `from` past all consecutive deltas that it has `seen`. */
export function bufferPosition(buffer: DeltaBuffer<AnyCrdt>, from: number, seen: CausalContext): number {
  const { entries, milestones } = buffer
  const first = bufferFirst(buffer)
  let at = from - first
  if (at < 0) {
    const isReached = ({ before }: Milestone): boolean => contextLeq(before, seen)
    if (!isReached(milestones[0] as Milestone)) return from
    // A returning peer usually has nearly all deltas.
    at = (findLast(milestones.slice(1), isReached)?.number ?? first) - first
  }
  for (let entry = logGet(entries, at); entry && contextLeq(entry.delta.seen, seen); entry = logGet(entries, at)) at++
  return first + at
}

/**
 * Merges the deltas from `first` on that the recipient lacks, or returns undefined if it has them all. Stops before
 * `bytesMax` is exceeded, but includes at least one delta. With `isOfOne`, also stops where the writers change.
 *
 * The recipient has the deltas that it sent in this session, and the forwarded ones that it has reported as seen. The
 * returned buffer may have the interval in its cache.
 */
export function bufferInterval<T extends AnyCrdt>(
  type: T,
  buffer: DeltaBuffer<T>,
  first: number,
  recipient: Recipient,
  bytesMax: number,
  isOfOne = false,
): { readonly interval: Interval<T> | undefined; readonly buffer: DeltaBuffer<T> } {
  const { known } = buffer
  const lacked: Lacked<T>[] = []
  let upTo = first
  for (const entry of entriesFrom(buffer, first)) {
    const isKnown = has(recipient, entry)
    if (!isKnown && isOfOne && lacked[0] && !haveSameWriters(lacked[0].entry, entry)) break
    upTo++
    if (!isKnown) lacked.push({ entry, after: upTo })
  }
  if (lacked.length === 0) return { interval: undefined, buffer }
  const isWhole = lacked.length === bufferEnd(buffer) - first
  const found = isWhole ? known.find(interval => interval.first === first && interval.upTo === upTo) : undefined
  if (found !== undefined && (lacked.length === 1 || sizeOf(found) <= bytesMax)) return { interval: found, buffer }
  const interval = fittingInterval(type, first, lacked, upTo, bytesMax, known)
  const isSingle = lacked[1] === undefined || interval.upTo < lacked[1].after
  // A long delta is slow to encode, and other peers will need it too.
  const isKept = (isWhole && interval.upTo === upTo) || (isSingle && sizeOf(interval) > longBytes)
  return { interval, buffer: isKept ? { ...buffer, known: [interval, ...known].slice(0, knownMax) } : buffer }
}

/** Merges as many of the deltas as fit into `bytesMax`, but at least one. With all of them, it ends at `upTo`. */
function fittingInterval<T extends AnyCrdt>(
  type: T,
  first: number,
  lacked: readonly Lacked<T>[],
  upTo: number,
  bytesMax: number,
  known: DeltaBuffer<T>['known'],
): Interval<T> {
  let count = bytesMax === 0 ? 1 : countWithin(type, lacked, bytesMax)
  for (;;) {
    const end = count < lacked.length ? (lacked[count - 1] as Lacked<T>).after : upTo
    const interval = intervalOf(type, first, lacked.slice(0, count), end, known)
    if (count === 1 || sizeOf(interval) <= bytesMax) return interval
    // The estimate was too low.
    count = Math.max(1, Math.floor((count * bytesMax) / sizeOf(interval)))
  }
}

const sizeOf = ({ bytes }: Interval<AnyCrdt>): number => bytes?.length ?? Infinity

function haveSameWriters({ delta: a }: BufferEntry<AnyCrdt>, { delta: b }: BufferEntry<AnyCrdt>): boolean {
  return countReplicas(a.seen) === countReplicas(b.seen) && valuesEqual(a.seen.ids, b.seen.ids)
}

/** A delta that the recipient lacks, and the position after it. */
interface Lacked<T extends AnyCrdt> {
  readonly entry: BufferEntry<T>
  readonly after: number
}

/** Estimates the encoded size of a delta. That is much cheaper than encoding, and cached because each peer needs it. */
export const sizeIn: (type: AnyCrdt) => (delta: Delta<AnyCrdt>) => number = /* @__PURE__ */ memoByIdentity(
  (type: AnyCrdt) => memoByIdentity((delta: Delta<AnyCrdt>) => bytesOf(type, delta.state)),
)

/**
 * Returns how many leading deltas fit, at least one. This avoids encoding long values that cannot be sent yet. Short
 * deltas do not count, because merging may shrink them.
 */
function countWithin(type: AnyCrdt, lacked: readonly Lacked<AnyCrdt>[], bytesMax: number): number {
  if (lacked.length === 1) return 1
  let sum = 0
  const end = lacked.findIndex(({ entry: { delta, bytes } }) => {
    const size = bytes?.length ?? sizeIn(type)(delta)
    if (size > longBytes) sum += size
    return sum > bytesMax
  })
  return end < 0 ? lacked.length : Math.max(1, end)
}

function intervalOf<T extends AnyCrdt>(
  type: T,
  first: number,
  lacked: readonly Lacked<T>[],
  upTo: number,
  known: readonly Interval<T>[],
): Interval<T> {
  const delta = mergeAll(
    type,
    lacked.map(({ entry }) => entry),
  )
  const before =
    lacked.length === 1 ? (lacked[0]?.entry.bytes ?? known.find(each => each.delta === delta)?.bytes) : undefined
  const isShort = before !== undefined && before.length <= longBytes
  const bytes = !isShort && isLong(type, delta.state) ? undefined : (before ?? encode(type, delta))
  return { first, upTo, delta, bytes, isWhole: lacked.length === upTo - first }
}

function has({ peer, life, seen }: Recipient, entry: BufferEntry<AnyCrdt>): boolean {
  if (entry.from === undefined) return false
  return (entry.from === peer && entry.life === life) || contextLeq(entry.delta.seen, seen)
}

/** Merges as a balanced tree, because each merge may cost the size of both inputs. */
export function mergeAll<T extends AnyCrdt>(type: T, all: readonly Pick<BufferEntry<T>, 'delta'>[]): Delta<T> {
  if (all.length === 1) return (all[0] as BufferEntry<T>).delta
  const middle = all.length >> 1
  return merge(type, mergeAll(type, all.slice(0, middle)), mergeAll(type, all.slice(middle)))
}
