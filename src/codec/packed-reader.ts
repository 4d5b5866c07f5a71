/** Decodes columns of numbers and text. Long ones are compressed, and share one limit on their expanded size. */
import { isWellFormed } from '../clocks/replica-id'
import { packMin } from './byte-format'
import type { Packer, Reader } from './format'

/** The input. Each read advances its position. */
export interface PartSource extends Pick<Reader, 'uint' | 'memory' | 'refuse'> {
  /** Returns how many bytes are left. */
  left(): number
  /** Reads `size` bytes as text. */
  utf8(size: number): string
  /** Unpacks the next part, of at most `lengthMax` bytes. Each counts as `bytesEach` against the size limit. */
  unpacked(packer: Packer, bytesEach: number, lengthMax?: number): PartSource
}

/** The estimated memory of the object that a sequence builds from one number of a column. */
const elementMemory = 64
/** The memory of a number or an empty element, in bytes. */
export const numberSize = 8

/** Reads what `Writer.numbers` wrote. */
export function readNumbers(source: PartSource, packer: Packer): readonly number[] {
  const head = source.uint()
  const count = Math.floor(head / 2)
  if (head % 2 === 0) {
    const left = source.left()
    if (count > left) source.refuse(`${count} integers`, `${left} bytes`, 'truncated')
    const plain = numbersFrom(source, count)
    const size = left - source.left()
    return size < packMin ? plain : source.refuse('a long part packed', size, 'non-canonical')
  }
  source.memory?.take(elementMemory * count)
  const part = source.unpacked(packer, numberSize)
  if (count > part.left()) source.refuse(`at most ${part.left()} integers`, count)
  const list = numbersFrom(part, count)
  return part.left() === 0 ? list : source.refuse('no bytes after the integers', part.left())
}

function numbersFrom(source: PartSource, count: number): number[] {
  const list = new Array<number>(count)
  for (let i = 0; i < count; i++) list[i] = source.uint()
  return list
}

/** Reads what `Writer.text` wrote. */
export function readText(source: PartSource, packer: Packer): string {
  const head = source.uint()
  const size = Math.floor(head / 2)
  let part = source
  if (size >= packMin) {
    source.memory?.take(2 * size)
    part = source.unpacked(packer, 1, size)
    if (part.left() !== size) source.refuse(`${size} bytes of text`, part.left())
  }
  return head % 2 === 0 ? part.utf8(size) : unitsFrom(part, size)
}

/** Reads ill-formed text, which has one varint for each UTF-16 unit. */
function unitsFrom(source: PartSource, size: number): string {
  const rest = source.left() - size
  let text = ''
  while (source.left() > rest) {
    const unit = source.uint()
    if (unit > 0xffff) source.refuse('a UTF-16 unit', unit)
    text += String.fromCharCode(unit)
  }
  if (source.left() < rest) source.refuse('units that end with their bytes', rest - source.left())
  return isWellFormed(text) ? source.refuse('well-formed text as UTF-8', text.length, 'non-canonical') : text
}
