/**
 * Bytes that carry other bytes: a head of small parts, and behind it the large ones as they are.
 *
 * So a delta is put into a message, and taken out of it, without being looked at.
 */

import { type ByteReader, readerLender } from '../../codec/byte-reader'
import { concatBytes, partOfBytes } from '../../codec/byte-values'
import { type ByteWriter, byteWriter } from '../../codec/byte-writer'
import { checksum, putUint32, uint32At } from '../../codec/checksum'
import { DecodeError } from '../../codec/decode-error'
import { checkInput } from '../../codec/envelope'
import type { Limits } from '../../codec/format'

/** Writes a head, and puts blobs behind it. */
export interface BlobWriter {
  readonly head: ByteWriter
  blob(bytes: Uint8Array): void
  /** Adds several blobs whose lengths the caller has written to the head. */
  blobs(bytes: Uint8Array): void
}

/** Reads a head, and what is behind it. */
export interface BlobReader {
  readonly head: ByteReader
  /** It may be a view into the bytes that are read. */
  blob(): Uint8Array
}

/** What `write` writes: the length of the head, the head, the blobs. */
export function withBlobs(write: (to: BlobWriter) => void): Uint8Array {
  const head = byteWriter()
  const blobs: Uint8Array[] = []
  write({
    head,
    blob(bytes) {
      head.uint(bytes.length)
      blobs.push(bytes)
    },
    blobs: bytes => blobs.push(bytes),
  })
  const length = byteWriter()
  length.uint(head.offset())
  return concatBytes([length.done(), head.done(), ...blobs])
}

/** Reads all of it, or throws a `DecodeError`. */
export function readBlobs<Whole>(bytes: Uint8Array, limits: Limits, read: (from: BlobReader) => Whole): Whole {
  checkInput(bytes, limits)
  const [size, start] = lendLength(bytes, 0, Math.min(bytes.length, 9), {}, [], from => [from.uint(), from.offset()])
  if (size > bytes.length - start)
    throw new DecodeError('truncated', start, `a head of ${size} bytes`, `${bytes.length - start} bytes`)
  let at = start + size
  return lendHead(bytes, start, at, limits, [], head => {
    const whole = read({
      head,
      blob() {
        const from = at
        at += head.uint()
        if (at > bytes.length) head.refuse(`${at - from} bytes behind the head`, bytes.length - from, 'truncated')
        return partOfBytes(bytes, from, at)
      },
    })
    if (head.offset() < start + size || at < bytes.length)
      throw new DecodeError('malformed', head.offset(), 'the end', 'more bytes')
    return whole
  })
}

const lendLength = /* @__PURE__ */ readerLender()
const lendHead = /* @__PURE__ */ readerLender()

export function writeText({ head }: BlobWriter, text: string): void {
  head.value(text)
}

export function readText({ head }: Pick<BlobReader, 'head'>): string {
  const text = head.value()
  if (typeof text === 'string' && text.length <= 1024) return text
  return head.refuse('a text of at most 1,024 units', text)
}

const sumBytes = 4

/** A record with its checksum; the mark tells it from other kinds. */
export function checked(mark: number, write: (to: BlobWriter) => void): Uint8Array {
  const body = withBlobs(write)
  const bytes = new Uint8Array(sumBytes + body.length)
  bytes.set(body, sumBytes)
  putUint32(bytes, 0, checksum(body, 0, body.length, mark))
  return bytes
}

/** What is in such a record. Throws `DecodeError`. */
export function opened<Whole>(
  bytes: Uint8Array,
  mark: number,
  read: (from: BlobReader) => Whole,
  limits: Limits = {},
): Whole {
  const sum = checksum(bytes, Math.min(sumBytes, bytes.length), bytes.length, mark)
  if (bytes.length < sumBytes || uint32At(bytes, 0) !== sum)
    throw new DecodeError('checksum', 0, `the checksum ${sum}`, bytes.length)
  return readBlobs(bytes.subarray(sumBytes), limits, read)
}

export function readFlag({ head }: BlobReader): boolean {
  const flag = head.uint()
  if (flag > 1) head.refuse('0 or 1', flag)
  return flag === 1
}
