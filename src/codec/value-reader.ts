/** Decodes values, keys, columns of numbers and text. Accepts only the shortest forms, and limits their size. */

import { isWellFormed } from '../clocks/replica-id'
import { indexOfKey, isObject } from '../core/base/objects'
import type { Scalar } from '../core/collections/key'
import { longMin, mediumMin, packMin, sharedPrefix, shortMin, unzigzag } from './byte-format'
import { checkKeyOrder, type Packer, type Reader, sharedPrefixMax } from './format'
import { frozenArray, recordOf } from './value'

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
/** The least memory of an array or object, and of the table for its numeric keys. */
const nestedMemory = 24
const indexedMemory = 144
/** V8 reserves one and a half slots for each index below a numeric key, unless that leaves a gap of `gapMax`. */
const indexMemory = 12
const gapMax = 1024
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
  const units: number[] = []
  while (source.left() > rest) {
    const unit = source.uint()
    if (unit > 0xffff) source.refuse('a UTF-16 unit', unit)
    // Each concatenation takes 32 bytes, so units are appended in batches.
    if (units.push(unit) === 1024) text += String.fromCharCode(...units.splice(0))
  }
  text += String.fromCharCode(...units)
  if (source.left() < rest) source.refuse('units that end with their bytes', rest - source.left())
  return isWellFormed(text) ? source.refuse('well-formed text as UTF-8', text.length, 'non-canonical') : text
}

/** The reads that only values need. Each advances the reader's position. */
export interface ByteSource {
  byte(): number
  float(): number
  /** Returns a copy of the next `size` bytes. */
  bytes(size: number): Uint8Array
  /** Creates a date from a time in milliseconds. */
  date(time: number): Date
}

export interface ValueReader {
  value(): unknown
  key(previous: Scalar | undefined): Scalar
}

/** Makes a reader of values that nest at most `depthMax` levels deep. */
export function valueReader(
  reader: Reader & PartSource,
  { byte, float, bytes, date }: ByteSource,
  depthMax: number,
): ValueReader {
  const { uint, utf8: text, list: items } = reader
  let depth = 0
  /** See `Memory.copy`. */
  let copyBytes = 0

  function nested<Whole>(read: () => Whole): Whole {
    if (depth === depthMax) reader.refuse(`nesting of at most ${depthMax} levels`, 'more', 'limit')
    reader.memory?.take(nestedMemory)
    if (depth++ === 0) copyBytes = 0
    // Restore the depth after an error too, because the reader is reused.
    try {
      return read()
    } finally {
      depth--
    }
  }

  function value(): unknown {
    const tag = byte()
    if (tag >= 128) return text(tag - 128)
    if (tag >= 16) return tag - 16
    switch (tag) {
      case 0:
        return null
      case 1:
        return false
      case 2:
        return true
      case 3: {
        const n = uint()
        return n < longMin ? reader.refuse('a small integer in its short form', n, 'non-canonical') : n
      }
      case 9:
        return shortMin + byte() * 0x100 + byte()
      case 10:
        return mediumMin + byte() * 0x10000 + byte() * 0x100 + byte()
      case 4: {
        const n = uint()
        return n < Number.MAX_SAFE_INTEGER ? -1 - n : reader.refuse('a safe integer', -n)
      }
      case 5:
        return float()
      case 6: {
        const size = uint()
        return size < 128 ? reader.refuse('a short text in its short form', size, 'non-canonical') : text(size)
      }
      case 7:
        return nested(() => frozenArray(items(value)))
      case 8:
        return nested(record)
      case 12:
        return bytes(uint())
      case 13:
        return date(byte() + 256 * unzigzag(uint()))
      default:
        return reader.refuse('the tag of a value', tag)
    }
  }

  function record(): object {
    const keys: string[] = []
    let indices = 0
    let highest = 0
    let lowest = gapMax
    const values = items(i => {
      const name = key(keys[i - 1])
      if (typeof name !== 'string') return reader.refuse('a string as the key of a record', name)
      keys.push(name)
      const index = indexOfKey(name)
      if (index >= 0) {
        indices++
        highest = Math.max(highest, index)
        lowest = Math.min(lowest, index)
      }
      return value()
    })
    if (indices > 0) reader.memory?.take(indexedMemory)
    if (lowest < gapMax) {
      copyBytes += indexMemory * Math.min(highest, gapMax * indices)
      reader.memory?.copy?.(copyBytes)
    }
    return recordOf(keys, values)
  }

  function key(previous: Scalar | undefined): Scalar {
    const head = byte()
    if (head === 0) {
      const scalar = value()
      if (typeof scalar === 'string' || isObject(scalar)) reader.refuse('a scalar key other than a string', scalar)
      return checkKeyOrder(reader, scalar as Scalar, previous)
    }
    if (head > 1 && head < 16) reader.refuse('the head of a key', head)
    const shared = head === 1 ? uint() : (head >> 4) - 1
    const size = head === 1 ? uint() : head & 15
    if (head === 1 && shared < 15 && size < 16) reader.refuse('a short key in its short form', shared, 'non-canonical')
    const before = typeof previous === 'string' ? previous : ''
    if (shared > before.length || shared > sharedPrefixMax)
      reader.refuse(`a shared prefix of at most ${Math.min(before.length, sharedPrefixMax)} units`, shared)
    const rest = text(size)
    const whole = shared === 0 ? rest : before.slice(0, shared) + rest
    if (sharedPrefix(before, whole) !== shared) reader.refuse('the longest shared prefix', shared, 'non-canonical')
    return checkKeyOrder(reader, whole, previous)
  }

  return { value, key }
}
