/**
 * The messages of weak data, and their encoding. A slot is one writer's latest value in one field. Caches store slots
 * alone.
 *
 * A message is dropped if its sender or receiver has restarted since, or if a later message has overtaken it. A
 * datagram may still have the newest values of some writers, so it is compared slot by slot.
 */

import { stampMax } from '../../clocks/hlc'
import { type ByteReader, byteReader } from '../../codec/byte-reader'
import { byteWriter } from '../../codec/byte-writer'
import type { Limits } from '../../codec/format'
import { holdsBytes, holdsDate } from '../../codec/json-bytes'
import type { Json } from '../../codec/value'
import { memoByIdentity } from '../../core/base/memo'
import type { SyncSession } from '../../protocol/sync/core/sync-message'
import { type BlobReader, type BlobWriter, readText, writeText } from '../../protocol/wire/blobs'
import { flag, listOf, recordOf, number as uint } from '../../protocol/wire/formats'
import type { MessageCodec } from '../../protocol/wire/node-message'

/** The maximum size of a value. It is small, because values are resent periodically to all peers. */
export const contentBytesMax = 4096

export function contentBytes(content: Json): number {
  const writer = byteWriter()
  writer.value(content)
  return writer.done().length
}

export const hasPrivate: (news: readonly WeakNews[]) => boolean = /* @__PURE__ */ memoByIdentity(
  (news: readonly WeakNews[]) => news.some(({ slots }) => slots.some(({ isPrivate }) => isPrivate)),
)

/** Memoized, so a list that goes to many peers is encoded once. */
export const encodeNews: (news: readonly WeakNews[]) => Uint8Array = /* @__PURE__ */ memoByIdentity(
  (news: readonly WeakNews[]) => {
    const head = byteWriter()
    head.list(news, ({ datum, slots }) => {
      head.value(datum)
      head.list(slots, ({ writer, stamp, beat, ageMs, content }) => {
        head.value(writer)
        for (const number of [stamp, beat, ageMs]) head.uint(number)
        head.optional(content)
      })
    })
    // Earlier releases and caches get no private slots, and so no such flags.
    if (hasPrivate(news)) for (const { slots } of news) for (const slot of slots) head.uint(slot.isPrivate ? 1 : 0)
    return head.done()
  },
)

/** Throws `DecodeError` for invalid bytes, and for data beyond the limits. */
export function decodeNews(bytes: Uint8Array, limits: Limits = {}): readonly WeakNews[] {
  const head = byteReader(bytes, 0, bytes.length, limits)
  const news = head.list((): WeakNews => ({ datum: readText({ head }), slots: head.list(() => readSlot(head)) }))
  if (head.offset() === bytes.length) return news
  const withFlag = (slot: WireSlot): WireSlot => (head.uint() === 1 ? { ...slot, isPrivate: true } : slot)
  const flagged = news.map(({ datum, slots }) => ({ datum, slots: slots.map(withFlag) }))
  if (head.offset() < bytes.length || !hasPrivate(flagged)) head.refuse('the end', 'more bytes')
  return flagged
}

function readSlot(head: ByteReader): WireSlot {
  const writer = readText({ head })
  const stamp = head.uint()
  const beat = head.uint()
  const ageMs = head.uint()
  if (stamp > stampMax) head.refuse('a stamp of at most 2^52 - 2^50 - 1', stamp)
  const start = head.offset()
  const content = head.optional() as Json | undefined
  const size = head.offset() - start
  if (size > contentBytesMax) head.refuse(`a content of at most ${contentBytesMax} bytes`, size, 'limit')
  return { writer, stamp, beat, ageMs, content }
}

const text = { write: writeText, read: readText }
const names = /* @__PURE__ */ listOf(text)
const timingsFormat = /* @__PURE__ */ listOf(
  /* @__PURE__ */ recordOf<FieldTiming>({
    name: text,
    expireMs: uint,
    gatherMs: uint,
    repeatDelayMs: uint,
    isRepeated: flag,
  }),
)

function writeWeak(to: BlobWriter, message: WeakMessage): void {
  const { session, by, number, spare, need, news, timings, resets = [], isDatagram = false } = message
  const hasOptions = isDatagram || resets.length > 0
  for (const id of [session, by]) to.head.uint(id)
  // A 0 announces the timings, and a second one the options. It is unambiguous, because message numbers start at 1.
  if (timings !== undefined || hasOptions) {
    to.head.uint(0)
    timingsFormat.write(to, timings ?? [])
  }
  if (hasOptions) {
    to.head.uint(0)
    flag.write(to, isDatagram)
    names.write(to, resets)
  }
  to.head.uint(number)
  names.write(to, spare)
  names.write(to, need)
  to.blob(encodeNews(news))
}

function readWeak(from: BlobReader, limits: Limits): WeakMessage {
  const { head } = from
  const session = head.uint()
  const by = head.uint()
  const first = head.uint()
  const timings = first === 0 ? timingsFormat.read(from) : []
  const second = first || head.uint()
  const isDatagram = second === 0 && flag.read(from)
  const resets = second === 0 ? names.read(from) : []
  return {
    to: 'weak',
    session,
    by,
    number: second || head.uint(),
    spare: names.read(from),
    need: names.read(from),
    news: decodeNews(from.blob(), limits),
    ...(timings.length > 0 && { timings }),
    ...(resets.length > 0 && { resets }),
    ...(isDatagram && { isDatagram }),
  }
}

export const weakCodec: MessageCodec<WeakMessage> = {
  write: writeWeak,
  read: readWeak,
  forEarlier(message, isLate) {
    const isUnreadable = isLate ? holdsDate : holdsBytes
    if (!isUnreadable(message.news)) return message
    const news = message.news.map(({ datum, slots }) => ({
      datum,
      slots: slots.filter(({ content }) => !isUnreadable(content)),
    }))
    return { ...message, news }
  },
}

/** A slot as it is sent. */
export interface WireSlot {
  /** The name of a store. */
  readonly writer: string
  /** The hybrid logical time of the write. The latest wins per writer, and in a register across all writers. */
  readonly stamp: number
  /** A heartbeat counter. It starts at a random number, and grows each time the writer resends the value. */
  readonly beat: number
  /** The time since the writer last sent the value, without network delays. */
  readonly ageMs: number
  /** Undefined when the writer has left, or when it has expired. */
  readonly content: Json | undefined
  /** True if a read rule has decided about it (`readers.ts`). Needs level 6. */
  readonly isPrivate?: boolean | undefined
}

/** The updated slots of one field. */
export interface WeakNews {
  readonly datum: string
  readonly slots: readonly WireSlot[]
}

export interface WeakMessage {
  readonly to: 'weak'
  /** The instance ids of the sender and the receiver. They change with each restart. */
  readonly session: SyncSession
  readonly by: SyncSession
  /** A sequence number, which grows with each message of the sender's instance. */
  readonly number: number
  /** Writers that the sender is directly connected to. The receiver can stop forwarding their values. */
  readonly spare: readonly string[]
  /** Writers that the sender has lost. The receiver must forward their values again. */
  readonly need: readonly string[]
  readonly news: readonly WeakNews[]
  /** The timing settings of those fields in `news` that the receiver's schema lacks. */
  readonly timings?: readonly FieldTiming[]
  /** The fields in which the receiver must hide the entries that it got earlier. Needs level 6. */
  readonly resets?: readonly string[]
  /** True if it travels as a datagram. Needs level 6. */
  readonly isDatagram?: boolean
}

/** The settings that a node needs to forward a field that it does not declare. */
export interface FieldTiming {
  readonly name: string
  readonly expireMs: number
  readonly gatherMs: number
  readonly repeatDelayMs: number
  readonly isRepeated: boolean
}

/** Each request is answered in the same step. */
export type WeakRequest =
  /** Sets this node's value. Undefined removes it. */
  | { readonly kind: 'say'; readonly datum: string; readonly content: Json | undefined }
  /** Merges slots from a cache or from the previous node instance. */
  | { readonly kind: 'hear'; readonly news: readonly WeakNews[] }
  /** Removes all values that this node keeps alive, and notifies its peers immediately. */
  | { readonly kind: 'quit' }
