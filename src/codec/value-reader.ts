/** Decodes the values and keys of `value-writer.ts`. It accepts only the shortest forms, and limits nesting. */
import { isObject } from '../core/base/objects'
import type { Scalar } from '../core/collections/key'
import { longMin, mediumMin, sharedPrefix, shortMin, unzigzag } from './byte-format'
import { checkKeyOrder, type Reader, sharedPrefixMax } from './format'
import type { PartSource } from './packed-reader'
import { recordOf } from './value'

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

  function nested<Whole>(read: () => Whole): Whole {
    if (depth++ === depthMax) reader.refuse(`nesting of at most ${depthMax} levels`, 'more', 'limit')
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
        return nested(() => Object.freeze(items(value)))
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
    const values = items(i => {
      const name = key(keys[i - 1])
      if (typeof name !== 'string') return reader.refuse('a string as the key of a record', name)
      keys.push(name)
      return value()
    })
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
