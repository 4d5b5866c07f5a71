/**
 * Splits messages into checksummed frames, and reassembles them.
 *
 * Format: version and kind (1 byte), checksum (4 bytes), body. The frames of each direction are numbered from 0. The
 * checksum also covers the number and the length, so it detects lost, duplicated, reordered and truncated frames
 * without sending either. A long message is sent as `part` frames and a final `message` frame. The checksum is not a
 * signature, and does not stop attackers.
 */
import { isBytes, partOfBytes } from '../../codec/byte-values'
import { checksum, putUint32, uint32At } from '../../codec/checksum'
import { DecodeError } from '../../codec/format'

export type FrameKind = (typeof frameKinds)[number]

/** The index is the kind's number on the wire. */
const frameKinds = [
  'hello',
  'welcome',
  'message',
  'part',
  'ping',
  'pong',
  'permissions',
  'room',
  'owner',
  'rules',
] as const

const frameVersion = 2
const kindsMax = 16
export const frameHeaderBytes = 5

/** Size limits of frames and messages. */
export interface FrameLimits {
  /** The maximum size of a frame in bytes, including its header. Default: 256 KiB. */
  readonly frameBytesMax: number
  /** The maximum size of a reassembled message in bytes. Default: 65 MiB. */
  readonly messageBytesMax: number
}

/** Makes the frames of one direction of one connection. O(bytes): each byte is copied once. */
export class FrameWriter {
  #number = 0
  readonly #frameBytesMax: number

  constructor(frameBytesMax: number) {
    this.#frameBytesMax = frameBytesMax
  }

  /** Returns the frames for one message, none longer than allowed, to be sent in this order. */
  frames(kind: FrameKind, body: Uint8Array = nothing): Uint8Array[] {
    const bodyMax = this.#frameBytesMax - frameHeaderBytes
    if (body.length <= bodyMax) return [frameOf(kind, this.#number++, body)]
    const frames: Uint8Array[] = []
    let start = 0
    for (; body.length - start > bodyMax; start += bodyMax)
      frames.push(frameOf('part', this.#number++, body.subarray(start, start + bodyMax)))
    frames.push(frameOf(kind, this.#number++, body.subarray(start)))
    return frames
  }
}

const nothing = /* @__PURE__ */ new Uint8Array(0)

function frameOf(kind: FrameKind, number: number, body: Uint8Array): Uint8Array {
  const frame = new Uint8Array(frameHeaderBytes + body.length)
  frame[0] = frameVersion * kindsMax + frameKinds.indexOf(kind)
  frame.set(body, frameHeaderBytes)
  putUint32(frame, 1, sumOf(frame, number))
  return frame
}

/**
 * Covers every byte except the checksum itself. Different frame numbers always give different sums for the same bytes.
 */
const sumOf = (frame: Uint8Array, number: number): number =>
  checksum(frame, frameHeaderBytes, frame.length, checksum(frame, 0, 1, number))

/** A complete message or a control frame. */
export interface Received {
  readonly kind: Exclude<FrameKind, 'part'>
  /** May share its buffer with the frame. */
  readonly body: Uint8Array
}

/**
 * Reads the frames of one direction of one connection. Memory: twice the bytes of the parts, so at most twice
 * `messageBytesMax`.
 */
export class FrameReader {
  #next = 0
  /** The buffer of an unfinished message. */
  parts: Uint8Array = nothing
  #partsLength = 0
  readonly #limits: FrameLimits

  constructor(limits: FrameLimits) {
    this.#limits = limits
  }

  /**
   * Takes the next frame. Returns undefined after a part of a message.
   *
   * @throws DecodeError on anything but the next frame as it was sent. The connection cannot continue after that.
   */
  take(frame: Uint8Array): Received | undefined {
    const kind = checkFrame(frame, this.#next, this.#limits.frameBytesMax)
    this.#next = (this.#next + 1) >>> 0
    const body = partOfBytes(frame, frameHeaderBytes)
    const { messageBytesMax } = this.#limits
    const length = this.#partsLength + body.length
    const isPart = kind === 'part'
    if (isPart && body.length === 0) throw new DecodeError('malformed', frameHeaderBytes, 'a part that is not empty', 0)
    if (this.#partsLength > 0 && !isPart && kind !== 'message')
      throw new DecodeError('malformed', 0, 'the rest of a message', kind)
    if (length > messageBytesMax)
      throw new DecodeError('limit', frameHeaderBytes, `a message of at most ${messageBytesMax} bytes`, length)
    if (this.#partsLength === 0 && !isPart) return { kind, body }
    let { parts } = this
    if (length > parts.length) {
      parts = new Uint8Array(Math.min(Math.max(length, 2 * parts.length), messageBytesMax))
      parts.set(this.parts)
    }
    parts.set(body, this.#partsLength)
    this.parts = isPart ? parts : nothing
    this.#partsLength = isPart ? length : 0
    return isPart ? undefined : { kind, body: parts.subarray(0, length) }
  }
}

/** Validates a frame and its sequence number, and returns its kind. */
function checkFrame(frame: Uint8Array, number: number, frameBytesMax: number): FrameKind {
  if (!isBytes(frame)) throw new DecodeError('malformed', 0, 'a frame of bytes', frame)
  if (frame.length > frameBytesMax)
    throw new DecodeError('limit', 0, `a frame of at most ${frameBytesMax} bytes`, frame.length)
  if (frame.length < frameHeaderBytes)
    throw new DecodeError('truncated', frame.length, `a header of ${frameHeaderBytes} bytes`, `${frame.length} bytes`)
  const first = frame[0] as number
  const version = Math.floor(first / kindsMax)
  if (version !== frameVersion) throw new DecodeError('version', 0, `frame version ${frameVersion}`, version)
  const kind = frameKinds[first % kindsMax]
  if (kind === undefined) throw new DecodeError('malformed', 0, `a kind below ${frameKinds.length}`, first % kindsMax)
  const sum = sumOf(frame, number)
  const found = uint32At(frame, 1)
  if (found !== sum)
    throw new DecodeError('checksum', 1, `frame ${number} as it was sent, with the checksum ${sum}`, found)
  return kind
}
