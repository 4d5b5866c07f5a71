/**
 * The messages of weak data, and their bytes. Slots are also encoded alone, for caches.
 *
 * A message belongs to one start of its sender and one of its receiver; any other is dropped. Of reordered ones the
 * latest counts.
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
import { readFlag, readText, writeText } from '../../node/wire/blobs'

/** How many bytes what one writer says under a datum may take: it is sent again and again, to everybody. */
export const contentBytesMax = 4096

/** How many bytes a content takes. */
export function contentBytes(content: Json): number {
  const writer = byteWriter()
  writer.value(content)
  return writer.done().length
}

/** The bytes of what is told. Of one list they are made once, however many get it. */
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

/** Throws `DecodeError` for what `encodeNews` does not write, or what is beyond the limits. */
export function decodeNews(bytes: Uint8Array, limits: Limits = {}): readonly WeakNews[] {
  const head = byteReader(bytes, 0, bytes.length, limits)
  const news = head.list((): WeakNews => ({ datum: readText({ head }), slots: head.list(() => readSlot(head)) }))
  if (head.offset() < bytes.length) head.refuse('the end', 'more bytes')
  return news
}

function readSlot(head: ByteReader): SaidSlot {
  const [writer, stamp, beat, ageMs] = [readText({ head }), head.uint(), head.uint(), head.uint()]
  if (stamp > stampMax) head.refuse('a stamp of at most 2^52 - 2^50 - 1', stamp)
  const start = head.offset()
  const content = head.optional() as Json | undefined
  const size = head.offset() - start
  if (size > contentBytesMax) head.refuse(`a content of at most ${contentBytesMax} bytes`, size, 'limit')
  return { writer, stamp, beat, ageMs, content }
}

function writeWeak(to: BlobWriter, { session, by, number, spare, need, news, timings }: WeakMessage): void {
  for (const part of [session, by]) to.head.uint(part)
  if (timings !== undefined) {
    // No message has the number 0.
    to.head.uint(0)
    to.head.list(timings, ({ name, expireMs, gatherMs, repeatDelayMs, isRepeated }) => {
      writeText(to, name)
      for (const part of [expireMs, gatherMs, repeatDelayMs, isRepeated ? 1 : 0]) to.head.uint(part)
    })
  }
  to.head.uint(number)
  for (const names of [spare, need]) to.head.list(names, name => writeText(to, name))
  to.blob(encodeNews(news))
}

function readWeak(from: BlobReader, limits: Limits): WeakMessage {
  const { head } = from
  const names = () => head.list(() => readText(from))
  const [session, by, first] = [head.uint(), head.uint(), head.uint()]
  const timings = first === 0 ? head.list(() => readTiming(from)) : undefined
  const [number, spare, need] = [first || head.uint(), names(), names()]
  const message: WeakMessage = { to: 'weak', session, by, number, spare, need, news: decodeNews(from.blob(), limits) }
  return timings === undefined ? message : { ...message, timings }
}

function readTiming(from: BlobReader): FieldTiming {
  const { head } = from
  const [name, expireMs, gatherMs, repeatDelayMs] = [readText(from), head.uint(), head.uint(), head.uint()]
  return { name, expireMs, gatherMs, repeatDelayMs, isRepeated: readFlag(from) }
}

/** The codec of the part. */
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

/** What one writer said last under one datum. */
export interface SaidSlot {
  /** The name of a store. */
  readonly writer: string
  /** When it was said, by a hybrid clock: of one writer the latest counts, and in a register of all. */
  readonly stamp: number
  /** Begins anywhere, and is one larger each time the writer repeats it. */
  readonly beat: number
  /** How long ago the writer said or repeated it, time on the way not counted. */
  readonly ageMs: number
  /** Undefined when the writer has left, or when it has expired. */
  readonly content: Json | undefined
}

/** What is told of one datum. */
export interface WeakNews {
  readonly datum: string
  readonly slots: readonly SaidSlot[]
}

/** All that a node tells a peer of weak data at one time. */
export interface WeakMessage {
  readonly to: 'weak'
  /** The lives of the sender and of the receiver. */
  readonly session: SyncSession
  readonly by: SyncSession
  /** Larger than that of any message before in this life. */
  readonly number: number
  /** Writers that the sender hears itself: it need not be told what they say. */
  readonly spare: readonly string[]
  /** Writers that it hears itself no longer. */
  readonly need: readonly string[]
  readonly news: readonly WeakNews[]
  /** For the fields in `news` that the receiver's schema lacks. */
  readonly timings?: readonly FieldTiming[]
}

/** What a node must know to forward a field. */
export interface FieldTiming {
  readonly name: string
  readonly expireMs: number
  readonly gatherMs: number
  readonly repeatDelayMs: number
  readonly isRepeated: boolean
}

/** What is asked for of weak data. Answered in the same step. */
export type WeakRequest =
  /** Says something in the node's name; undefined takes it back. */
  | { readonly kind: 'say'; readonly datum: string; readonly content: Json | undefined }
  /** Takes in what was kept elsewhere, as if a peer had told it. */
  | { readonly kind: 'hear'; readonly news: readonly WeakNews[] }
  /** Takes back all that lasts as long as the node, and says so at once. */
  | { readonly kind: 'quit' }
