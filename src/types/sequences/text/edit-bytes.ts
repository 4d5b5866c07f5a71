/**
 * Writes and reads the delta of one edit straight to and from the bytes of a stream. `write.ts` describes the format.
 *
 * The general reader makes about 80 calls for a keystroke, and a short session ends before the engine has compiled
 * them. These functions handle only the usual edits, with the same result. For anything else they return undefined, so
 * all errors come from the general code.
 *
 * A *dot* is the id of an element or a write: its writer and a counter.
 */
import { counterMax } from '../../../clocks/dot'
import { stampMax } from '../../../clocks/hlc'
import type { ReplicaId } from '../../../clocks/replica-id'
import { packMin, unzigzag, zigzag } from '../../../codec/byte-format'
import { decodeUtf8 } from '../../../codec/utf8'
import { type Deletion, deletionOf, grow } from '../delete-log'
import { left, right, runLengthMax } from '../run'
import { makePiece, type Piece } from '../state'
import type { EditDelta, editDelta } from './edit-delta'

/** The `read` and `write` of a text have this property. A custom type that replaces either loses the fast path. */
export interface EditCodec {
  readonly editDelta?: typeof editDelta
}

/** A writer's next change. */
export interface ReadEdit {
  /** The last dot of the change. */
  readonly counter: number
  readonly stamp: number
  readonly state: EditDelta
}

// Values of `parts` and `parentModes` in `write.ts`, which a program without texts must not load.
const withDeletions = 4
const withPiece = 8
const leftOfParent = 2
const rightOfParent = 3

/** The last dot and the timestamp of a change. */
type End = Omit<ReadEdit, 'state'>

/**
 * Writes a message as `encodeNext` would, if the edit concerns only the writer's own characters and inserts little
 * ASCII.
 */
export function writeEditBytes(
  writerNumber: number,
  before: End,
  end: End,
  { writer, deletions, piece }: EditDelta,
): Uint8Array | undefined {
  const count = deletions.length
  const flags = (count > 0 ? withDeletions : 0) + (piece === undefined ? 0 : withPiece)
  const numbers = [writerNumber, end.counter - before.counter, end.stamp - before.stamp, flags]
  if (count > 0) numbers.push(1, writerNumber, 0, 6 * count)
  const start = numbers.length
  for (let i = 0; i < 3 * count; i++) numbers.push(0)
  let next = 1
  let previous = count > 0 ? (deletions[0] as Deletion).counter : 0
  for (let i = 0; i < count; i++) {
    const { counter, dots, id, from, length } = deletions[i] as Deletion
    if (id !== writer || dots > 1) return undefined
    numbers[start + i] = counter - next
    numbers[start + count + i] = 3 * (length - 1)
    numbers[start + 2 * count + i] = zigzag(from - previous)
    next = counter + 1
    previous = from
  }
  const content = piece?.content ?? ''
  if (piece !== undefined) {
    const { counter, parentCounter, side, length } = piece
    if (piece.parentId !== writer || length >= packMin) return undefined
    numbers.push(1, 4 * zigzag(counter - before.counter))
    if (side === right && parentCounter === counter - 1) numbers.push(0, length, 2 * length)
    else
      numbers.push(
        side === right ? rightOfParent : leftOfParent,
        writerNumber,
        zigzag(counter - parentCounter),
        length,
        2 * length,
      )
  }
  return bytesOf(numbers, content)
}

/** Returns undefined if the text is not ASCII, or the numbers are so long that some might have to be packed. */
function bytesOf(numbers: readonly number[], text: string): Uint8Array | undefined {
  let size = numbers.length
  for (let i = 0; i < numbers.length; i++)
    for (let rest = numbers[i] as number; rest > 0x7f; rest = Math.floor(rest / 128)) size++
  if (size >= packMin) return undefined
  const bytes = new Uint8Array(size + text.length)
  let at = 0
  for (let i = 0; i < numbers.length; i++) {
    let rest = numbers[i] as number
    for (; rest > 0x7f; rest = Math.floor(rest / 128)) bytes[at++] = rest | 0x80
    bytes[at++] = rest
  }
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    if (unit > 0x7f) return undefined
    bytes[at++] = unit
  }
  return bytes
}

/** Reads a message after its first byte, as `readNextChange` would. */
export function readEdit(
  make: typeof editDelta,
  bytes: Uint8Array,
  ids: readonly ReplicaId[],
  writer: ReplicaId,
  before: End,
): ReadEdit | undefined {
  const numbers = varintsOf(bytes)
  if (numbers.length < 8) return undefined
  let at = 0
  const last = before.counter + (numbers[at++] as number)
  const stamp = before.stamp + (numbers[at++] as number)
  const flags = numbers[at++]
  if (last > counterMax || stamp <= before.stamp || stamp > stampMax) return undefined
  let deletions: readonly Deletion[] | undefined = noDeletions
  if (flags === withDeletions || flags === withDeletions + withPiece) {
    // Expects deletions by this writer only, of its own characters and those of at most one other writer.
    if (numbers[at++] !== 1 || ids[(numbers[at++] as number) - 1] !== writer) return undefined
    const others = numbers[at++]
    const other = others === 1 ? ids[(numbers[at++] as number) - 1] : undefined
    if (others !== 0 && (other === undefined || other === writer)) return undefined
    const head = numbers[at++] as number
    const size = head >> 1
    if (head !== 2 * size) return undefined
    deletions =
      at + size <= numbers.length ? deletionsIn(numbers, at, size, writer, other, before.counter + 1) : undefined
    at += size
  } else if (flags !== withPiece) return undefined
  if (deletions === undefined) return undefined
  let next = before.counter + 1 + deletions.length
  let piece: Piece<string> | undefined
  if (flags !== withDeletions) {
    // Expects exactly one insertion, by the same writer, at the next dot.
    if (numbers[at++] !== 1 || numbers[at++] !== 8 * (next - before.counter)) return undefined
    const parentMode = numbers[at++]
    const isChain = parentMode === 0
    const parentId = isChain ? writer : ids[(numbers[at++] as number) - 1]
    const parent = next - (isChain ? 1 : unzigzag(numbers[at++] as number))
    const isOwn = parentId === writer
    if (!isChain && parentMode !== leftOfParent && (parentMode !== rightOfParent || (isOwn && parent === next - 1)))
      return undefined
    if (parentId === undefined || !(parent >= 1 && parent <= counterMax) || (isOwn && parent >= next)) return undefined
    const length = numbers[at++] as number
    const head = numbers[at++] as number
    const size = head >> 1
    if (head !== 2 * size) return undefined
    // A long text that packing did not shorten follows its size and a zero.
    if (size >= packMin && (numbers[at++] !== size + 1 || numbers[at++] !== 0)) return undefined
    const content = at <= numbers.length ? textFrom(bytes, offsetOf(bytes, at), size) : undefined
    if (!content || content.length !== length) return undefined
    piece = makePiece(writer, next, length, parentId, parent, parentMode === leftOfParent ? left : right, content)
    next += length
  } else if (offsetOf(bytes, at) !== bytes.length) return undefined
  if (next !== last + 1) return undefined
  return { counter: last, stamp, state: make(writer, deletions, piece) }
}

const noDeletions: readonly Deletion[] = []

/**
 * Reads varints up to the first that is not in its shortest form, and stops before any could be packed. It also stops
 * at one of more than 28 bits: a single large number would make the engine compile all code that follows again.
 */
function varintsOf(bytes: Uint8Array): number[] {
  const numbers: number[] = []
  let n = 0
  let shift = 0
  for (let at = 1; at < bytes.length && at < packMin && shift < 28; at++) {
    const byte = bytes[at] as number
    if (byte === 0 && shift > 0) break
    n |= (byte & 0x7f) << shift
    shift += 7
    if (byte >= 0x80) continue
    numbers.push(n)
    n = shift = 0
  }
  return numbers
}

/** Returns the byte offset after `count` varints. */
function offsetOf(bytes: Uint8Array, count: number): number {
  let at = 1
  for (let left = count; left > 0; at++) if ((bytes[at] as number) < 0x80) left--
  return at
}

/** Reads text that ends the message. */
function textFrom(bytes: Uint8Array, start: number, size: number): string | undefined {
  if (start + size !== bytes.length) return undefined
  let ascii = ''
  for (let at = start; size <= 12 && at < bytes.length && (bytes[at] as number) < 0x80; at++)
    ascii += String.fromCharCode(bytes[at] as number)
  try {
    return ascii.length === size ? ascii : decodeUtf8(bytes.subarray(start))
  } catch {
    return undefined
  }
}

/** Reads the columns of ranges that each take one dot, from `counter` on. */
function deletionsIn(
  numbers: readonly number[],
  at: number,
  size: number,
  writer: ReplicaId,
  other: ReplicaId | undefined,
  counter: number,
): Deletion[] | undefined {
  const count = size / (other === undefined ? 3 : 4)
  if (!Number.isInteger(count) || count < 1) return undefined
  const deletions: Deletion[] = []
  let ownStart = 0
  let otherStart = 0
  for (let i = 0; i < count; i++) {
    const head = numbers[at + count + i] as number
    const writerIndex = other === undefined ? 0 : (numbers[at + 3 * count + i] as number)
    if (numbers[at + i] !== (i === 0 ? counter - 1 : 0) || head % 3 !== 0 || writerIndex > 1) return undefined
    const length = head / 3 + 1
    const from =
      (writerIndex === 0 ? ownStart || counter + i : otherStart) + unzigzag(numbers[at + 2 * count + i] as number)
    if (from < 1 || length > runLengthMax || from + length > (writerIndex === 0 ? counter : counterMax))
      return undefined
    const deletion = deletionOf(counter + i, writerIndex === 0 ? writer : (other as ReplicaId), from, length)
    if (i > 0 && length === 1 && grow(deletions[i - 1] as Deletion, deletion) !== null) return undefined
    if (writerIndex === 0) ownStart = from
    else otherStart = from
    deletions.push(deletion)
  }
  return other !== undefined && otherStart === 0 ? undefined : deletions
}
