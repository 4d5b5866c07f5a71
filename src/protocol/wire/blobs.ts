/**
 * The container format of messages and records: a head of small values, followed by opaque blobs.
 *
 * So an encoded delta passes through a message without being parsed.
 */

import { type ByteReader, readerLender } from '../../codec/byte-reader'
import { concatBytes, partOfBytes } from '../../codec/byte-values'
import { type ByteWriter, byteWriter } from '../../codec/byte-writer'
import { checksum, putUint32, uint32At } from '../../codec/checksum'
import { checkInput } from '../../codec/envelope'
import { DecodeError, type Limits } from '../../codec/format'

export interface BlobWriter {
  readonly head: ByteWriter
  blob(bytes: Uint8Array): void
  /** Adds several blobs whose lengths the caller has written to the head. */
  blobs(bytes: Uint8Array): void
}

export interface BlobReader {
  readonly head: ByteReader
  /** Returns the next blob, which may share memory with the input. */
  blob(): Uint8Array
}

/** Returns the length of the head, the head and the blobs that `write` produces. */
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

/** Throws `DecodeError` unless `read` consumes exactly all bytes. */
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
        head.memory?.take(blobMemory)
        return partOfBytes(bytes, from, at)
      },
    })
    if (head.offset() < start + size || at < bytes.length)
      throw new DecodeError('malformed', head.offset(), 'the end', 'more bytes')
    return whole
  })
}

/** The memory of a `Uint8Array`, without its content. */
const blobMemory = 200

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

/** Encodes a record with a checksum. `mark` seeds the checksum, so that kinds of record cannot be confused. */
export function checked(mark: number, write: (to: BlobWriter) => void): Uint8Array {
  const body = withBlobs(write)
  const bytes = new Uint8Array(sumBytes + body.length)
  bytes.set(body, sumBytes)
  putUint32(bytes, 0, checksum(body, 0, body.length, mark))
  return bytes
}

/** Verifies and decodes a record with a checksum. Throws `DecodeError`. */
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

/** Returns undefined if `decode` throws a `DecodeError`. Other errors pass through. */
export function tryDecode<Value>(decode: () => Value, onError?: () => void): Value | undefined {
  try {
    return decode()
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
    onError?.()
    return undefined
  }
}

export function readFlag({ head }: BlobReader): boolean {
  const flag = head.uint()
  if (flag > 1) head.refuse('0 or 1', flag)
  return flag === 1
}

/** Stored data is read whatever its size. Limits apply only to data from peers. */
export const noLimits: Limits = { sizeMax: Infinity, depthMax: Infinity }
