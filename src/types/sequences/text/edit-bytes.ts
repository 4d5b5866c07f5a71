/**
 * Reads the delta of one edit straight from the bytes of a stream.
 *
 * The general reader makes about 80 calls for a keystroke, and a short session ends before the engine has compiled them. This one
 * accepts only a subset of what that one accepts, with the same result. For anything else it returns undefined, so all errors come
 * from the general reader. `write.ts` describes the format.
 */
import { counterMax } from '../../../core/clock/dot'
import { stampMax } from '../../../core/clock/hlc'
import type { ReplicaId } from '../../../core/clock/replica-id'
import { packMin, unzigzag } from '../../../core/codec/byte-format'
import { type Deletion, deletionOf, grow } from '../delete-log'
import { left, right, runLengthMax } from '../run'
import { makePiece, type Piece } from '../state'
import type { EditDelta, editDelta } from './edit-delta'

/** The `read` of a type that is encoded as a text has this property. A type that replaces `read` loses it. */
export interface ReadsEdits {
  readonly editDelta?: typeof editDelta
}

/** A writer's next change. */
export interface ReadEdit {
  /** The last dot of the change. */
  readonly counter: number
  readonly stamp: number
  readonly state: EditDelta
}

const [withDeletions, withPiece] = [4, 8]
const [leftOfParent, rightOfParent] = [2, 3]

/** Reads a message from offset `start` on, as `readNextChange` would. It is too short to have a packed part. */
export function readEdit(
  make: typeof editDelta,
  bytes: Uint8Array,
  start: number,
  ids: readonly ReplicaId[],
  writer: ReplicaId,
  before: { readonly counter: number; readonly stamp: number },
): ReadEdit | undefined {
  const numbers = bytes.length < packMin ? varintsOf(bytes, start) : undefined
  if (numbers === undefined || numbers.length < 8) return undefined
  let at = 0
  const last = before.counter + (numbers[at++] as number)
  const stamp = before.stamp + (numbers[at++] as number)
  const flags = numbers[at++]
  if (last > counterMax || stamp <= before.stamp || stamp > stampMax) return undefined
  let deletions: readonly Deletion[] | undefined = noDeletions
  if (flags === withDeletions || flags === withDeletions + withPiece) {
    // One writer deletes: its own characters, and those of at most one other.
    if (numbers[at++] !== 1 || ids[(numbers[at++] as number) - 1] !== writer) return undefined
    const others = numbers[at++]
    const other = others === 1 ? ids[(numbers[at++] as number) - 1] : undefined
    if (others !== 0 && (other === undefined || other === writer)) return undefined
    const size = (numbers[at++] as number) / 2
    deletions =
      at + size <= numbers.length ? deletionsIn(numbers, at, size, writer, other, before.counter + 1) : undefined
    at += size
  } else if (flags !== withPiece) return undefined
  if (deletions === undefined) return undefined
  let next = before.counter + 1 + deletions.length
  let piece: Piece<string> | undefined
  if (flags !== withDeletions) {
    // One piece, of the same writer, at the next dot.
    if (numbers[at++] !== 1 || numbers[at++] !== 8 * (next - before.counter)) return undefined
    const how = numbers[at++]
    const isChain = how === 0
    const parentId = isChain ? writer : ids[(numbers[at++] as number) - 1]
    const parent = next - (isChain ? 1 : unzigzag(numbers[at++] as number))
    const isOwn = parentId === writer
    if (!isChain && how !== leftOfParent && (how !== rightOfParent || (isOwn && parent === next - 1))) return undefined
    if (parentId === undefined || !(parent >= 1 && parent <= counterMax) || (isOwn && parent >= next)) return undefined
    const length = numbers[at++] as number
    if (length < 1 || numbers[at++] !== 2 * length || at + length !== numbers.length) return undefined
    // An ASCII character is a varint of one byte.
    let content = ''
    for (; at < numbers.length; at++) {
      if ((numbers[at] as number) >= 0x80) return undefined
      content += String.fromCharCode(numbers[at] as number)
    }
    piece = makePiece(writer, next, length, parentId, parent, how === leftOfParent ? left : right, content)
    next += length
  }
  if (at !== numbers.length || next !== last + 1) return undefined
  return { counter: last, stamp, state: make(writer, deletions, piece) }
}

const noDeletions: readonly Deletion[] = []

/** Returns undefined if a varint is cut off, is not in its shortest form, or has more than 49 bits. */
function varintsOf(bytes: Uint8Array, start: number): number[] | undefined {
  const numbers: number[] = []
  let n = 0
  let scale = 1
  for (let at = start; at < bytes.length; at++) {
    const byte = bytes[at] as number
    n += (byte & 0x7f) * scale
    if (scale > 1 && (byte === 0 || scale > 0x40000000000)) return undefined
    if (byte >= 0x80) scale *= 128
    else {
      numbers.push(n)
      n = 0
      scale = 1
    }
  }
  return scale === 1 ? numbers : undefined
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
  const deletions = new Array<Deletion>(count)
  let ownStart = 0
  let otherStart = 0
  for (let i = 0; i < count; i++) {
    const head = numbers[at + count + i] as number
    const who = other === undefined ? 0 : (numbers[at + 3 * count + i] as number)
    if (numbers[at + i] !== (i === 0 ? counter - 1 : 0) || head % 3 !== 0 || who > 1) return undefined
    const length = head / 3 + 1
    const from = (who === 0 ? ownStart || counter + i : otherStart) + unzigzag(numbers[at + 2 * count + i] as number)
    if (from < 1 || length > runLengthMax || from + length > (who === 0 ? counter : counterMax)) return undefined
    const deletion = deletionOf(counter + i, who === 0 ? writer : (other as ReplicaId), from, length)
    if (i > 0 && length === 1 && grow(deletions[i - 1] as Deletion, deletion) !== null) return undefined
    if (who === 0) ownStart = from
    else otherStart = from
    deletions[i] = deletion
  }
  return other !== undefined && otherStart === 0 ? undefined : deletions
}
