/**
 * The most recent deltas made or joined here, numbered from 1 in each session. An interval of them is joined and
 * encoded once for all peers.
 *
 * Position `n` means every delta before number `n`. The state at the start of the session counts as number 0.
 */

import { type CausalContext, contextLeq } from '../../clocks/causal-context'
import { countReplicas } from '../../clocks/replica-map'
import { heapSize } from '../../core/base/heap-size'
import { memoByIdentity } from '../../core/base/memo'
import { emptyLog, type Log, logDropFirst, logGet, logItems, logPush, logRelease } from '../../core/collections/log'
import { encode } from '../../replica/encode'
import { merge } from '../../replica/merge'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { bytesOf, isLong } from './item-size'
import type { SyncSession } from './sync-message'

/** One delta, and where it came from. */
export interface OutboxEntry<T extends AnyCrdt> {
  readonly delta: Delta<T>
  /** Its encoding where it is at hand. */
  readonly bytes: Uint8Array | undefined
  /** The peer, and the session of it, from which it came; undefined for what was made here. */
  readonly from: string | undefined
  readonly life: SyncSession
}

/** Several deltas as one. */
export interface Interval<T extends AnyCrdt> {
  readonly first: number
  readonly upTo: number
  readonly delta: Delta<T>
  /** Undefined if it is too large to be encoded as one. */
  readonly bytes: Uint8Array | undefined
  /** Whether nothing between its positions was left out for a reader that has it. */
  readonly isWhole: boolean
}

/** What had been seen before a delta. */
interface Milestone {
  readonly number: number
  readonly before: CausalContext
  /** What all deltas before it took in memory. */
  readonly bytes: number
}

/** The newest deltas. */
export interface Outbox<T extends AnyCrdt> {
  readonly entries: Log<OutboxEntry<T>>
  /** Of the first delta, and of every one after an eighth of `max` more. */
  readonly milestones: readonly Milestone[]
  /** What all deltas of this session took in memory, also those that are gone. */
  readonly bytes: number
  /** How often deltas were let go since they took too much memory. */
  readonly releases: number
  readonly max: number
  /** Whole intervals that were asked for lately. */
  readonly known: readonly Interval<T>[]
}

/** A peer as far as it matters to what it is sent. */
export interface Reader {
  readonly peer: string
  readonly life: SyncSession
  readonly seen: CausalContext
}

/**
 * How much memory the deltas take at most, but for the newest: a value that is replaced often would be there a thousand
 * times.
 */
export const heldBytesMax = 32 * 1024 * 1024
/** What a delta takes in memory that has fewer bytes, about. */
const smallBytes = 1024
/** What more writers made is not small. */
const fewWriters = 64
/** How many intervals are remembered. */
const knownMax = 4
/** The bytes of a longer delta are not kept beside it, but for the latest that were asked for. */
const longBytes = 16_384

/** The outbox of a session that begins with what has been seen `before`. */
export function emptyOutbox<T extends AnyCrdt>(before: CausalContext, max: number): Outbox<T> {
  const milestones = [{ number: 1, before, bytes: 0 }]
  return { entries: noEntries, milestones, bytes: 0, releases: 0, max, known: noneKnown }
}

const noneKnown: readonly never[] = []
const noEntries = /* @__PURE__ */ emptyLog<never>()

/** The number of the first delta kept. */
export function outboxFirst({ entries }: Outbox<AnyCrdt>): number {
  return entries.dropped + 1
}

/** The position after the last delta. */
export function outboxEnd({ entries }: Outbox<AnyCrdt>): number {
  return entries.dropped + entries.length + 1
}

/**
 * The outbox with one delta more, made or joined by who had seen `before`. When it is full, an eighth of it goes.
 * O(delta) amortized.
 */
export function outboxPush<T extends AnyCrdt>(
  type: T,
  outbox: Outbox<T>,
  entry: OutboxEntry<T>,
  before: CausalContext,
): Outbox<T> {
  const { max, known, bytes: bytesBefore } = outbox
  let { entries, milestones } = outbox
  const total = bytesBefore + memoryOf(type, entry)
  const number = outboxEnd(outbox)
  const eighth = Math.max(1, max >> 3)
  const isDue = (number - 1) % eighth === 0 || bytesBefore - (milestones.at(-1) as Milestone).bytes >= heldBytesMax / 8
  if (isDue && number > 1) milestones = [...milestones, { number, before, bytes: bytesBefore }]
  const isFull = total - (milestones[0] as Milestone).bytes > heldBytesMax
  while (
    milestones.length > 1 &&
    (entries.length >= max || total - (milestones[0] as Milestone).bytes > heldBytesMax)
  ) {
    const [first, ...rest] = milestones as readonly [Milestone, ...Milestone[]]
    entries = logDropFirst(entries, (rest[0] as Milestone).number - first.number)
    milestones = rest
  }
  if (isFull) entries = logRelease(entries)
  const releases = outbox.releases + (isFull ? 1 : 0)
  const { delta, bytes } = entry
  const isShort = bytes === undefined || bytes.length <= longBytes
  return {
    entries: logPush(entries, isShort ? entry : { ...entry, bytes: undefined }),
    milestones,
    bytes: total,
    releases,
    max,
    // It goes on to others soon.
    known: isShort
      ? known
      : [{ first: number, upTo: number + 1, delta, bytes, isWhole: true }, ...known].slice(0, knownMax),
  }
}

/**
 * The memory that a delta takes, about. Small ones count alike: to look through their objects takes as long as to
 * encode them.
 */
export function memoryOf(type: AnyCrdt, { delta: { state, seen }, bytes }: OutboxEntry<AnyCrdt>): number {
  // What came in many bytes, or from many writers, need not be measured, which would go through each letter of a text.
  const mayBeSmall = bytes === undefined ? countReplicas(seen) < fewWriters : bytes.length < smallBytes
  const isSmall = mayBeSmall && bytesOf(type, state) < smallBytes
  return isSmall ? smallBytes : heapSize(state)
}

/** The position up to which a peer has everything that has seen `seen`, and has everything before `from`. */
export function outboxPosition(outbox: Outbox<AnyCrdt>, from: number, seen: CausalContext): number {
  const { entries, milestones } = outbox
  const first = outboxFirst(outbox)
  if (from < first && !contextLeq((milestones[0] as Milestone).before, seen)) return from
  let at = Math.max(0, from - first)
  for (let entry = logGet(entries, at); entry && contextLeq(entry.delta.seen, seen); entry = logGet(entries, at)) at++
  return first + at
}

/**
 * The deltas from `first` on as one, less those that the reader has; undefined when it has them all. Of deltas that
 * would have more than `bytesMax` together the first, so that no message is larger than others take.
 *
 * It has what came from it in this session, and of what others wrote what it said that it had seen. `isOfOne`: only
 * what the same writers made.
 */
export function outboxInterval<T extends AnyCrdt>(
  type: T,
  outbox: Outbox<T>,
  first: number,
  reader: Reader,
  bytesMax: number,
  isOfOne = false,
): readonly [Interval<T> | undefined, Outbox<T>] {
  const { entries, known } = outbox
  const start = first - outboxFirst(outbox)
  const parts: Part<T>[] = []
  let upTo = first
  for (const entry of logItems(entries, start)) {
    const isKnown = has(reader, entry)
    if (!isKnown && isOfOne && parts[0] && !isOfSame(parts[0].entry, entry)) break
    upTo++
    if (!isKnown) parts.push({ entry, after: upTo })
  }
  if (parts.length === 0) return [undefined, outbox]
  const isWhole = parts.length === entries.length - start
  const found = isWhole ? known.find(interval => interval.first === first && interval.upTo === upTo) : undefined
  if (found !== undefined && (parts.length === 1 || sizeOf(found) <= bytesMax)) return [found, outbox]
  let count = bytesMax === 0 ? 1 : countWithin(type, parts, bytesMax)
  const ofFirst = () =>
    intervalOf(
      type,
      first,
      parts.slice(0, count),
      count < parts.length ? (parts[count - 1] as Part<T>).after : upTo,
      known,
    )
  let interval = ofFirst()
  while (sizeOf(interval) > bytesMax && count > 1) {
    const fitting = Math.floor((count * bytesMax) / sizeOf(interval))
    count = Math.max(1, Math.min(count - 1, fitting))
    interval = ofFirst()
  }
  // A long delta is slow to encode, and others ask for it, too.
  const isKept = (isWhole && interval.upTo === upTo) || (count === 1 && sizeOf(interval) > longBytes)
  return [interval, isKept ? { ...outbox, known: [interval, ...known].slice(0, knownMax) } : outbox]
}

const sizeOf = ({ bytes }: Interval<AnyCrdt>): number => bytes?.length ?? Number.POSITIVE_INFINITY

function isOfSame({ delta: a }: OutboxEntry<AnyCrdt>, { delta: b }: OutboxEntry<AnyCrdt>): boolean {
  return countReplicas(a.seen) === countReplicas(b.seen) && a.seen.ids.every((id, i) => id === b.seen.ids[i])
}

/** A delta, and the position after it. */
interface Part<T extends AnyCrdt> {
  readonly entry: OutboxEntry<T>
  readonly after: number
}

/** About how long a delta is: to measure costs a fraction of encoding, and each peer asks. */
const sizeIn = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) =>
  memoByIdentity((delta: Delta<AnyCrdt>) => bytesOf(type, delta.state)),
)

/**
 * How many of the first parts fit, at least one: long texts and values are slow to encode, so no more of them are than
 * are sent. Short parts do not count: many may become shorter by their join.
 */
function countWithin(type: AnyCrdt, parts: readonly Part<AnyCrdt>[], bytesMax: number): number {
  if (parts.length === 1) return 1
  let sum = 0
  const end = parts.findIndex(({ entry: { delta, bytes } }) => {
    const size = bytes?.length ?? sizeIn(type)(delta)
    if (size > longBytes) sum += size
    return sum > bytesMax
  })
  return end < 0 ? parts.length : Math.max(1, end)
}

function intervalOf<T extends AnyCrdt>(
  type: T,
  first: number,
  parts: readonly Part<T>[],
  upTo: number,
  known: readonly Interval<T>[],
): Interval<T> {
  const delta = joinAll(type, parts, 0, parts.length)
  const before =
    parts.length === 1 ? (parts[0]?.entry.bytes ?? known.find(each => each.delta === delta)?.bytes) : undefined
  const isShort = before !== undefined && before.length <= longBytes
  const bytes = !isShort && isLong(type, delta.state) ? undefined : (before ?? encode(type, delta))
  return { first, upTo, delta, bytes, isWhole: parts.length === upTo - first }
}

function has({ peer, life, seen }: Reader, entry: OutboxEntry<AnyCrdt>): boolean {
  if (entry.from === undefined) return false
  return (entry.from === peer && entry.life === life) || contextLeq(entry.delta.seen, seen)
}

/** Pairwise, since the join of two large deltas may cost what both hold. */
function joinAll<T extends AnyCrdt>(type: T, parts: readonly Part<T>[], from: number, to: number): Delta<T> {
  if (to - from === 1) return (parts[from] as Part<T>).entry.delta
  const middle = (from + to) >> 1
  return merge(type, joinAll(type, parts, from, middle), joinAll(type, parts, middle, to))
}
