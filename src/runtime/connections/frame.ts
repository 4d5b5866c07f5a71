/**
 * Splits messages into checksummed frames, and reassembles them.
 *
 * Format: version and kind (1 byte), checksum (4 bytes), body. The frames of each direction are numbered from 0. The
 * checksum also covers the number and the length, so it detects lost, duplicated, reordered and truncated frames
 * without sending either. A long message is sent as `part` frames and a final `message` frame. The checksum is not a
 * signature, and does not stop attackers.
 *
 * From handshake level 6 on, a long message is sent as `piece` frames instead, between which other frames may travel.
 */
import { concatBytes, isBytes, partOfBytes } from '../../codec/byte-values'
import { checksum, putUint32, uint32At, wordChecksum } from '../../codec/checksum'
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
  'piece',
  'copy',
  'progress',
  'received',
  'kept',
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

  /**
   * Returns the frames for one message, none longer than allowed, to be sent in this order. The `flags` of a piece
   * precede its body, and both must fit one frame.
   */
  frames(kind: FrameKind, body: Uint8Array = nothing, flags?: number): Uint8Array[] {
    const bodyMax = this.#frameBytesMax - frameHeaderBytes
    if (body.length <= bodyMax) return [frameOf(kind, this.#number++, body, flags)]
    const frames: Uint8Array[] = []
    let start = 0
    for (; body.length - start > bodyMax; start += bodyMax)
      frames.push(frameOf('part', this.#number++, body.subarray(start, start + bodyMax)))
    frames.push(frameOf(kind, this.#number++, body.subarray(start)))
    return frames
  }
}

const nothing = /* @__PURE__ */ new Uint8Array(0)

export function frameOf(kind: FrameKind, number: number, body: Uint8Array, flags?: number): Uint8Array {
  const start = frameHeaderBytes + (flags === undefined ? 0 : 1)
  const frame = new Uint8Array(start + body.length)
  if (flags) frame[frameHeaderBytes] = flags
  frame[0] = frameVersion * kindsMax + frameKinds.indexOf(kind)
  frame.set(body, start)
  putUint32(frame, 1, sumOf(kind, frame, number))
  return frame
}

/**
 * Covers every byte except the checksum itself. Different frame numbers always give different sums for the same bytes.
 */
function sumOf(kind: FrameKind, frame: Uint8Array, number: number): number {
  const seed = checksum(frame, 0, 1, number)
  if (kind === 'piece') return wordChecksum(frame, frameHeaderBytes, seed)
  return checksum(frame, frameHeaderBytes, frame.length, seed)
}

/** A complete message or a control frame. */
export interface Received {
  readonly kind: FrameKind
  /** May share its buffer with the frame. */
  readonly body: Uint8Array
  /** True for a message that its sender may repeat after a break. */
  readonly isKept?: boolean
}

/** The first byte of a piece has the number of its lane, and two flags. */
const lanesMax = 4
export const isLastPiece = 4
export const isKeptPiece = 8

/** Shorter parts of a message are joined as they arrive. A list of tiny ones would cost a hundred times their size. */
const partBytesMin = 1024

/**
 * Reads the frames of one direction of one connection. It keeps the parts of a message until it joins them, so
 * it needs about twice `messageBytesMax` at most.
 */
export class FrameReader {
  #next = 0
  /** The parts so far, by lane. The message of `part` frames comes after the last lane. */
  readonly unfinished: (Uint8Array[] | undefined)[] = []
  unfinishedBytes = 0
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
    // Fast path: a whole message, while no other is unfinished.
    if (kind === 'message' && this.unfinishedBytes === 0 && body.length <= this.#limits.messageBytesMax)
      return { kind, body }
    const hasParts = this.unfinished[lanesMax] !== undefined
    const isPart = kind === 'part'
    if (hasParts && !isPart && kind !== 'message') throw new DecodeError('malformed', 0, 'the rest of a message', kind)
    if (kind === 'piece') return this.addPiece(body[0] as number, body.subarray(1))
    if (isPart || hasParts) return this.#append(lanesMax, body, isPart ? 0 : isLastPiece)
    this.#checkLength(body.length)
    return { kind, body }
  }

  /** Returns the message if the piece is its last. Throws `DecodeError`. */
  addPiece(flags: number, bytes: Uint8Array): Received | undefined {
    return this.#append(flags % lanesMax, bytes, flags)
  }

  #append(lane: number, bytes: Uint8Array, flags: number): Received | undefined {
    const isLast = (flags & isLastPiece) !== 0
    if (!isLast && bytes.length === 0)
      throw new DecodeError('malformed', frameHeaderBytes, 'a part that is not empty', 0)
    this.#checkLength(this.unfinishedBytes + bytes.length)
    const parts = this.unfinished[lane] ?? []
    const short = (parts.at(-1)?.length ?? Infinity) < partBytesMin ? parts.splice(-1) : []
    // A view would keep a larger buffer alive, which the transport may also reuse.
    const isView = bytes.buffer.byteLength > frameHeaderBytes + 1 + bytes.length
    parts.push(isView || short.length > 0 ? concatBytes([...short, bytes]) : bytes)
    this.unfinishedBytes += bytes.length
    this.unfinished[lane] = isLast ? undefined : parts
    if (!isLast) return undefined
    const body = concatBytes(parts)
    this.unfinishedBytes -= body.length
    return { kind: 'message', body, ...(flags & isKeptPiece && { isKept: true }) }
  }

  #checkLength(length: number): void {
    const { messageBytesMax } = this.#limits
    if (length > messageBytesMax)
      throw new DecodeError('limit', frameHeaderBytes, `a message of at most ${messageBytesMax} bytes`, length)
  }
}

/** Returns true if a frame only continues or acknowledges a transfer, so that the node gets no message from it. */
export function isWithinTransfer(frame: Uint8Array): boolean {
  const kind = frameKinds[(frame[0] ?? 0) % kindsMax]
  const isLast = ((frame[frameHeaderBytes] ?? 0) & isLastPiece) !== 0
  return kind === 'progress' || kind === 'received' || (kind === 'piece' && !isLast)
}

/** Validates a frame and its sequence number, and returns its kind. */
export function checkFrame(frame: Uint8Array, number: number, frameBytesMax: number): FrameKind {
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
  const sum = sumOf(kind, frame, number)
  const found = uint32At(frame, 1)
  if (found !== sum)
    throw new DecodeError('checksum', 1, `frame ${number} as it was sent, with the checksum ${sum}`, found)
  return kind
}
