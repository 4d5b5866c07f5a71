// Small random damage to bytes, for fuzzing parsers.

import fc from 'fast-check'
import { DecodeError } from 'meldkit'
import { checksum, putUint32 } from '../../../src/codec/checksum'

/** Each splice replaces some bytes. Its position is in thousandths of the length. */
export const splices = fc.array(
  fc.tuple(
    fc.noBias(fc.nat(999)),
    fc.constantFrom(0, 1, 1, 1, 2, 5),
    fc.array(fc.constantFrom(0, 1, 2, 3, 4, 7, 16, 0x7f, 0x80, 0xff), { maxLength: 2 }),
  ),
  { minLength: 1, maxLength: 2 },
)
export type Splices = typeof splices extends fc.Arbitrary<infer Value> ? Value : never

/** Damages the bytes from `first` on. */
export function damaged(bytes: Uint8Array, all: Splices, first = 0): Uint8Array {
  const result = [...bytes]
  for (const [at, length, put] of all)
    result.splice(first + Math.floor((at * (result.length - first)) / 1000), length, ...put)
  return Uint8Array.from(result)
}

/** Corrects the checksum of a record, so that the parser behind it must find the damage. */
export function withChecksum(bytes: Uint8Array, mark: string): Uint8Array {
  putUint32(bytes, 0, checksum(bytes, 4, bytes.length, Buffer.from(mark).readUInt32BE()))
  return bytes
}

export function unlessRefused<Value>(read: () => Value): Value | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof DecodeError) return undefined
    throw error
  }
}
