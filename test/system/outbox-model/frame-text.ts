// Turns bytes into the text in which the model looks for leaks.

import { type FrameKind, FrameWriter, frameHeaderBytes, isLastPiece } from '../../../src/runtime/connections/frame'
import { tokenLength } from './tokens'

export const textIn = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1')

const firstByteOf = (kind: FrameKind): number => new FrameWriter(Infinity).frames(kind)[0]![0]!
const piece = firstByteOf('piece')
const copy = firstByteOf('copy')
const part = firstByteOf('part')
/** Longer than any token, key or phrase that the model looks for. */
const overlap = 6 * tokenLength

/** Reads the frames of one connection. A message that never ends has leaked too, so it does not wait for the rest. */
export class FrameText {
  /** The last characters of each unfinished message. */
  private readonly tails = new Map<number | 'parts', string>()

  /** Returns the text of a frame, after the end of the same message's previous frame. */
  read(frame: Uint8Array): string {
    const [kind] = frame
    const flags = kind === piece || kind === copy ? frame[frameHeaderBytes] : undefined
    const lane = flags === undefined ? 'parts' : flags % isLastPiece
    const isLast = flags === undefined ? kind !== part : (flags & isLastPiece) !== 0
    const body = frame.subarray(frameHeaderBytes + (flags === undefined ? 0 : 1))
    // A copy names bytes that were read on an earlier connection.
    const text = kind === copy ? '' : (this.tails.get(lane) ?? '') + textIn(body)
    this.tails.set(lane, isLast ? '' : text.slice(-overlap))
    return text
  }
}
