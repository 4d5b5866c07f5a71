// Truncates and flips bits in every golden encoding. The result must be a DecodeError, or a value that encodes to the
// same bytes. Each case also runs with a repaired checksum, to reach the checks behind it.

import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type DecodeError, decode } from '../../src/index'
import { byDepth, slow } from '../support/depth'
import { bytesOf, goldenTypes, typeOf } from './golden'
import { readGoldens } from './golden-file'
import { decodeFault, headerSize, resealed } from './support'

const goldens = readGoldens()
const of = (name: string) => goldens.filter(golden => golden.type === name).map(({ hex }) => bytesOf(hex))

/** The default depth flips every n-th bit. Since n is odd, this covers all bit positions. */
const flipEvery = byDepth(23, 1, 1)

/** The damaged copies of a message, one bit flipped in each, from a byte on. */
function* flips(bytes: Uint8Array, from: number): Iterable<Uint8Array> {
  for (let bit = from * 8; bit < bytes.length * 8; bit += flipEvery) {
    const copy = bytes.slice()
    copy[bit >> 3]! ^= 1 << (bit & 7)
    yield copy
  }
}

const counts = { truncations: 0, flips: 0, accepted: 0 }
/** A flip may also turn the format version into another valid one, which does not match the body. */
const isHeaderFault = (fault: DecodeError | undefined, isInVersion: boolean) =>
  fault?.code === 'non-canonical'
    ? isInVersion && fault.offset === 1
    : /^(checksum|malformed|type|version)$/.test(`${fault?.code}`)
/** A field of an open struct may become an unknown one, or one of another type. */
const inner = /^(limit|malformed|non-canonical|truncated|type|upgrade)$/

// There are hundreds of thousands of errors here, and nobody reads their stacks.
const { stackTraceLimit } = Error
beforeAll(() => {
  Error.stackTraceLimit = 0
})
afterAll(() => {
  Error.stackTraceLimit = stackTraceLimit
})

describe('a damaged message', () => {
  test.each(goldenTypes)('of %s, cut anywhere, is refused', slow, name => {
    const type = typeOf(name)
    for (const bytes of of(name)) {
      for (let length = 0; length < bytes.length; length++) {
        const cut = bytes.subarray(0, length)
        // With a valid checksum, the length checks must detect the truncation.
        if (!decodeFault(type, cut) || !decodeFault(type, resealed(cut))) expect.unreachable(`accepted ${length} bytes`)
        counts.truncations += 2
      }
    }
  })

  test.each(goldenTypes)('of %s, with one bit flipped, is refused by its frame', slow, name => {
    const type = typeOf(name)
    for (const bytes of of(name)) {
      for (const flipped of flips(bytes, 0)) {
        const fault = decodeFault(type, flipped)
        if (!isHeaderFault(fault, flipped[1] !== bytes[1]))
          expect.unreachable(`${fault?.code}: ${Buffer.from(flipped).toString('hex')}`)
        counts.flips++
      }
    }
  })

  test.each(goldenTypes)(
    'of %s, with one bit flipped and a right checksum, is refused or another valid one',
    slow,
    name => {
      const type = typeOf(name)
      for (const bytes of of(name)) {
        for (const flipped of flips(bytes, headerSize)) {
          const fault = decodeFault(type, resealed(flipped))
          counts.flips++
          if (fault === undefined) counts.accepted++
          // A value that became bytes needs a newer format version, which stands in the header.
          else if (fault.code === 'non-canonical' && fault.offset === 1) continue
          else if (!inner.test(fault.code) || !isWithin(fault.offset, bytes) || fault.expected === '') throw fault
        }
      }
    },
  )

  test('is refused after any cut or bit flip of one small sample', () => {
    const { type, hex } = goldens[0]!
    const bytes = bytesOf(hex)
    bytes.forEach((byte, at) => {
      expect(decodeFault(typeOf(type), resealed(bytes.subarray(0, at)))?.code).toBe('truncated')
      for (let bit = 0; bit < 8; bit++)
        expect(decodeFault(typeOf(type), bytes.with(at, byte ^ (1 << bit)))).toSatisfy(fault =>
          isHeaderFault(fault, at === 1),
        )
    })
  })

  test('of one type is refused by every other', slow, () => {
    const first = goldenTypes.map(name => of(name)[0] as Uint8Array)
    goldenTypes.forEach((name, i) => {
      first.forEach((bytes, j) => {
        const fault = i === j ? undefined : decodeFault(typeOf(name), bytes)
        expect(fault?.code, `${goldenTypes[j]} read as ${name}`).toBe(i === j ? undefined : 'type')
      })
    })
  })

  test('with trailing bytes is refused', slow, () => {
    for (const { type, hex } of goldens) {
      const longer = Uint8Array.from([...bytesOf(hex), 0])
      expect(decodeFault(typeOf(type), longer)?.code).toBe('checksum')
      expect(decodeFault(typeOf(type), resealed(longer))?.code).toBe('malformed')
    }
  })

  test('is read from any view of a larger buffer', () => {
    for (const { type, hex } of goldens.slice(0, 20)) {
      const bytes = bytesOf(hex)
      const large = new Uint8Array(bytes.length + 30)
      large.fill(0xff)
      large.set(bytes, 13)
      expect(decode(typeOf(type), large.subarray(13, 13 + bytes.length))).toEqual(decode(typeOf(type), bytes))
      expect(decode(typeOf(type), Buffer.from(bytes))).toEqual(decode(typeOf(type), bytes))
    }
  })

  test('has been tried many times', slow, () => {
    console.log(
      `Damaged messages: ${counts.truncations} cut, ${counts.flips} flipped, ${counts.accepted} of these valid`,
    )
    expect(counts.flips).toBeGreaterThan(100_000 / flipEvery)
  })
})

const isWithin = (offset: number | string, bytes: Uint8Array) =>
  typeof offset === 'number' && offset >= headerSize && offset <= bytes.length
