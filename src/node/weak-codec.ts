/**
 * Weak data as bytes: the slots by themselves, so that they can be kept somewhere, and messages of them.
 */

import { memoByIdentity } from '../base/memo'
import { stampMax } from '../clock/hlc'
import { type ByteReader, byteReader } from '../codec/byte-reader'
import { byteWriter } from '../codec/byte-writer'
import type { Limits } from '../codec/format'
import { holdsBytes } from '../codec/json-bytes'
import type { Json } from '../codec/value'
import type { BlobReader, BlobWriter } from './blobs'
import { readText, writeText } from './blobs'
import type { MessageCodec } from './part'
import type { SaidSlot, WeakMessage, WeakNews } from './weak-message'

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

function writeWeak(to: BlobWriter, { session, by, number, spare, need, news }: WeakMessage): void {
  for (const part of [session, by, number]) to.head.uint(part)
  for (const names of [spare, need]) to.head.list(names, name => writeText(to, name))
  to.blob(encodeNews(news))
}

function readWeak(from: BlobReader, limits: Limits): WeakMessage {
  const { head } = from
  const names = () => head.list(() => readText(from))
  return {
    to: 'weak',
    session: head.uint(),
    by: head.uint(),
    number: head.uint(),
    spare: names(),
    need: names(),
    news: decodeNews(from.blob(), limits),
  }
}

/** The codec of the part. */
export const weakCodec: MessageCodec<WeakMessage> = {
  write: writeWeak,
  read: readWeak,
  forEarlier(message) {
    if (!holdsBytes(message.news)) return message
    const news = message.news.map(({ datum, slots }) => ({
      datum,
      slots: slots.filter(({ content }) => !holdsBytes(content)),
    }))
    return { ...message, news }
  },
}
