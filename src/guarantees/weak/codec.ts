/**
 * The messages of weak data, and their encoding. A slot is one writer's latest value in one field. Caches store slots
 * alone.
 *
 * A message is dropped if its sender or receiver has restarted since, or if a later message has overtaken it.
 */

import { stampMax } from '../../clocks/hlc'
import { type ByteReader, byteReader } from '../../codec/byte-reader'
import { byteWriter } from '../../codec/byte-writer'
import type { Limits } from '../../codec/format'
import { holdsBytes, holdsDate } from '../../codec/json-bytes'
import type { Json } from '../../codec/value'
import { memoByIdentity } from '../../core/base/memo'
import type { MessageCodec } from '../../node/part'
import type { SyncSession } from '../../node/sync/sync-message'
import type { BlobReader, BlobWriter } from '../../node/wire/blobs'
import { readText, writeText } from '../../node/wire/blobs'
import { flag, listOf, recordOf, number as uint } from '../../node/wire/formats'

/** The maximum size of a value. It is small, because values are resent periodically to all peers. */
export const contentBytesMax = 4096

export function contentBytes(content: Json): number {
  const writer = byteWriter()
  writer.value(content)
  return writer.done().length
}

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
    return head.done()
  },
)

/** Throws `DecodeError` for invalid bytes, and for data beyond the limits. */
export function decodeNews(bytes: Uint8Array, limits: Limits = {}): readonly WeakNews[] {
  const head = byteReader(bytes, 0, bytes.length, limits)
  const news = head.list((): WeakNews => ({ datum: readText({ head }), slots: head.list(() => readSlot(head)) }))
  if (head.offset() < bytes.length) head.refuse('the end', 'more bytes')
  return news
}

function readSlot(head: ByteReader): WireSlot {
  const [writer, stamp, beat, ageMs] = [readText({ head }), head.uint(), head.uint(), head.uint()]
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

function writeWeak(to: BlobWriter, { session, by, number, spare, need, news, timings }: WeakMessage): void {
  for (const part of [session, by]) to.head.uint(part)
  if (timings !== undefined) {
    // A 0 announces the timings. It is unambiguous, because message numbers start at 1.
    to.head.uint(0)
    timingsFormat.write(to, timings)
  }
  to.head.uint(number)
  names.write(to, spare)
  names.write(to, need)
  to.blob(encodeNews(news))
}

function readWeak(from: BlobReader, limits: Limits): WeakMessage {
  const { head } = from

  const [session, by, first] = [head.uint(), head.uint(), head.uint()]
  const timings = first === 0 ? timingsFormat.read(from) : undefined
  const [number, spare, need] = [first || head.uint(), names.read(from), names.read(from)]
  const message: WeakMessage = { to: 'weak', session, by, number, spare, need, news: decodeNews(from.blob(), limits) }
  return timings === undefined ? message : { ...message, timings }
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
