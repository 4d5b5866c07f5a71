// Compression round-trips, is deterministic, and safely refuses hostile input.
// @module-tag deep
// @module-tag long

import { deflateRawSync } from 'node:zlib'
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { codeLengths, greedyParse, hashChains, optimalParse, pack } from '../../src/codec/pack'
import { unpack } from '../../src/codec/unpack'
import { byDepth, isDeep, slow } from '../support/depth'
import { column, noise, prose, random, repeated } from './pack-samples'

class Refused extends Error {}
const fail = (expected: string, got: unknown): never => {
  throw new Refused(`expected ${expected}, got ${got}`)
}
const read = (bytes: Uint8Array, sizeMax = 2 ** 24) => unpack(bytes, 0, bytes.length, sizeMax, fail)
const expectRefused = (bytes: Uint8Array, sizeMax?: number) => expect(() => read(bytes, sizeMax)).toThrow(Refused)

/** Returns the decompressed bytes, or undefined if they are refused. Rethrows other errors. */
function attempt(bytes: Uint8Array): Uint8Array | undefined {
  try {
    return read(bytes, 2 ** 20)
  } catch (error) {
    if (!(error instanceof Refused)) throw error
    return undefined
  }
}

const samples: readonly (readonly [name: string, bytes: Uint8Array])[] = [
  ['prose', prose(700)],
  ['a column', column(400)],
  ['a run', new Uint8Array(3000)],
  ['ab repeated', repeated('ab', 1000)],
  ['all bytes, twice', Uint8Array.from({ length: 512 }, (_, i) => i)],
  ['stored bytes', random(40)],
]

test.each([64, 127, 128, 700])(
  'the candidates in %i bytes are those that a table of all hashes finds',
  slow,
  length => {
    const bytes = prose(40_000)
    // The last four offsets are too close to the end for the longer hashes.
    const start = (tables: readonly Int32Array[]) => tables.map(table => table.slice(0, length - 4))
    expect(start(hashChains(bytes.slice(0, length)))).toEqual(start(hashChains(bytes)))
  },
)

describe('packing', () => {
  const bytes = fc.oneof(
    fc.uint8Array({ maxLength: 400 }),
    fc.uint8Array({ max: 3, maxLength: 3000 }),
    fc
      .tuple(fc.uint8Array({ minLength: 1, maxLength: 90 }), fc.nat(60), fc.uint8Array({ maxLength: 40 }))
      .map(([piece, times, rest]) =>
        Uint8Array.from([...Array.from({ length: times }, () => [...piece]).flat(), ...rest]),
      ),
    fc
      .array(fc.tuple(fc.nat(255), fc.nat(700)), { maxLength: 12 })
      .map(runs => Uint8Array.from(runs.flatMap(([byte, times]) => new Array<number>(times).fill(byte)))),
  )

  test('round-trips at any offset in a buffer, and adds at most one byte', slow, () => {
    fc.assert(
      fc.property(bytes, fc.nat(9), fc.nat(9), (of, before, behind) => {
        const packed = pack(of)
        expect(packed.length).toBeLessThanOrEqual(of.length + 1)
        const buffer = new Uint8Array(before + packed.length + behind).fill(0xff)
        buffer.set(packed, before)
        expect(unpack(buffer, before, before + packed.length, of.length, fail)).toEqual(of)
      }),
    )
  })

  test.each([0, 1, 2, 63, 64, 65, 66, 257, 258, 259, 260, 261, 262, 5000])('round-trips %i equal bytes', slow, size => {
    for (const byte of [0, 1, 97, 255]) {
      const of = new Uint8Array(size).fill(byte)
      expect(read(pack(of))).toEqual(of)
    }
  })

  test.each([4095, 4096, 4097, 4098, 4099, 4100])(
    'round-trips %i literals, and refuses them when truncated',
    slow,
    size => {
      const next = noise(size)
      const of = Uint8Array.from({ length: size }, () => 97 + (next() % 26))
      const packed = pack(of)
      expect(read(packed)).toEqual(of)
      for (const cut of [1, 2, 3, 4, 5, 1000]) expectRefused(packed.subarray(0, packed.length - cut))
      expectRefused(Uint8Array.from([...packed, 0]))
    },
  )

  test('round-trips the final literals, however many the last read decodes', slow, () => {
    const next = noise(1)
    const of = Uint8Array.from({ length: 4160 }, () => 97 + (next() % 26))
    for (let size = 4096; size <= of.length; size++)
      expect(read(pack(of.subarray(0, size)))).toEqual(of.subarray(0, size))
  })

  test('round-trips long inputs, which decode several literals at a time', slow, () => {
    const kind = fc.record({ letters: fc.integer({ min: 1, max: 256 }), repeated: fc.nat(100), size: fc.nat(3000) })
    const long = fc.tuple(fc.array(kind, { minLength: 1, maxLength: 4 }), fc.nat())
    fc.assert(
      fc.property(long, ([parts, seed]) => {
        const next = noise(seed)
        const of: number[] = []
        for (const { letters, repeated, size } of parts)
          for (const end = of.length + 2000 + size; of.length < end; )
            if (next() % 100 < repeated && of.length > 20) {
              const from = of.length - 1 - (next() % 20)
              for (let i = 3 + (next() % 30); i > 0; i--) of.push(of[from + (of.length % 3)] ?? 0)
            } else of.push(next() % letters)
        const bytes = Uint8Array.from(of)
        expect(Buffer.compare(read(pack(bytes)), bytes)).toBe(0)
      }),
      { numRuns: byDepth(300, 500, 3000) },
    )
  })

  test.each(samples)('is deterministic and does not mutate its input: %s', (_, of) => {
    const before = of.slice()
    const buffer = new Uint8Array(of.length + 20).fill(1)
    buffer.set(of, 7)
    expect(pack(buffer.subarray(7, 7 + of.length))).toEqual(pack(of))
    expect(of).toEqual(before)
  })

  test.each([
    [63, 0],
    [64, 1],
  ])('compresses from 64 bytes on (%i)', (size, kind) => {
    const packed = pack(new Uint8Array(size).fill(7))
    expect([packed[0], `${read(packed)}`]).toEqual([kind, `${new Uint8Array(size).fill(7)}`])
  })

  test('round-trips a short input, and is within 5 % of deflate at its best', () => {
    const of = prose(2000)
    const packed = pack(of)
    expect(Buffer.compare(read(packed), of)).toBe(0)
    expect(packed.length).toBeLessThan(1.05 * deflateRawSync(of, { level: 9 }).length)
    expect(packed.length).toBeLessThan(pack(of, true).length)
  })

  test.each([4096, 4099])('round-trips %i bytes in quick mode, which are decoded in pairs', size => {
    const of = Uint8Array.from([...prose(1000), ...column(1000), ...random(size - 2000).map(byte => byte % 26)])
    const packed = pack(of, true)
    expect([packed[0], Buffer.compare(read(packed), of)]).toEqual([1, 0])
    expectRefused(packed.subarray(0, -9))
    expectRefused(Uint8Array.from([...packed, 0]))
  })

  test('stores what does not become shorter', () => {
    for (const size of [0, 1, 63, 64, 1000, 30_000]) expect(pack(random(size)).length).toBe(size + 1)
  })

  test('gives the same bytes in every release: what is stored must be read later', () => {
    expect(Buffer.from(pack(repeated('ab', 200))).toString('hex')).toMatchInlineSnapshot(
      `"010000c8330ff0b8220ff0ff0bd20110d81870"`,
    )
  })

  test('is as short as deflate at its best, within 5 %', slow, () => {
    for (const of of [prose(20_000), column(20_000), ...(isDeep ? [prose(100_000), column(120_000)] : [])]) {
      expect(read(pack(of))).toEqual(of)
      expect(pack(of).length).toBeLessThan(1.05 * deflateRawSync(of, { level: 9 }).length)
    }
  })

  test('packs long bytes quickly, and about as short as a quick deflate', slow, () => {
    for (const of of [prose(300_000), column(300_000)]) {
      expect(read(pack(of))).toEqual(of)
      expect(pack(of).length).toBeLessThan(1.1 * deflateRawSync(of, { level: 1 }).length)
    }
    const next = noise(5)
    const of = Uint8Array.from({ length: 300_000 }, () => next() >>> 16)
    expect(pack(of).length).toBe(of.length + 1)
  })

  test('matches across the whole input, farther than deflate', slow, () => {
    // Deflate looks back 32,768 bytes.
    const once = random(byDepth(40_000, 150_000, 150_000))
    const twice = Uint8Array.from([...once, ...once])
    expect(pack(twice).length).toBeLessThan(1.05 * once.length)
    expect(read(pack(twice))).toEqual(twice)
  })

  test('does not mistake a hash collision for a match', slow, () => {
    // Far more distinct sequences than hashes, between runs that continue at the same distance.
    const next = noise(3)
    const of = Uint8Array.from({ length: byDepth(100_000, 300_000, 300_000) }, (_, i) =>
      i % 50 < 20 ? i % 5 : next() % 200,
    )
    expect(read(pack(of))).toEqual(of)
  })
})

describe('the parts', () => {
  test('the cheapest parse costs as much as the best of all parses', () => {
    const next = noise(2)
    const of = Uint8Array.from({ length: 150 }, () => next() % 3)
    const extra = (n: number, split: number) => Math.max(0, n.toString(2).length - 1 - split)
    const price = (length: number, distance: number) =>
      length === 1 ? 5 : 10 + extra(length - 3, 2) + extra(distance - 1, 1)
    const best = new Array<number>(of.length + 1).fill(0)
    for (let at = of.length - 1; at >= 0; at--) {
      best[at] = best[at + 1]! + price(1, 0)
      for (let from = 0; from < at; from++)
        for (let length = 1; of[at + length - 1] === of[from + length - 1]; length++)
          if (length >= 3) best[at] = Math.min(best[at]!, best[at + length]! + price(length, at - from))
    }
    const steps = optimalParse(of, hashChains(of), new Uint8Array(330).fill(5), 99)
    const costFrom = (at: number): number =>
      at < of.length ? price(steps[at]! & 511, steps[at]! >>> 9) + costFrom(at + (steps[at]! & 511)) : 0
    expect([...steps.keys()].map(costFrom)).toEqual(best.slice(0, -1))
  })

  test.each([
    ['takes a match of four bytes at the end', 'abcdabcd', ['4 from 0 at 4']],
    ['takes none of three', 'abc-abc+', []],
    ['cuts a run at 258 bytes', 'a'.repeat(300), ['258 from 0 at 1', '41 from 258 at 259']],
    [
      'prefers the previous distance to a nearer match',
      'abcd1abcd2abcd3|abcd1abcd-abcd',
      ['4 from 0 at 5', '4 from 5 at 10', '4 from 10 at 16', '5 from 4 at 20', '4 from 10 at 26'],
    ],
    [
      'needs five bytes from a distance of 256',
      `abcd,efghi${'-'.repeat(246)}abcd;efghi`,
      ['245 from 10 at 11', '5 from 5 at 261'],
    ],
  ])('the quick parse %s', (_, text, expected) => {
    const steps = [...greedyParse(new TextEncoder().encode(text))]
    expect(steps.flatMap((step, at) => (step > 1 ? `${step & 511} from ${at - (step >>> 9)} at ${at}` : []))).toEqual(
      expected,
    )
  })

  test('a code is complete, no longer than 10 bits, and shorter for what is more frequent', () => {
    const counts = fc.array(fc.oneof(fc.constant(0), fc.nat(9), fc.nat(2 ** 20)), { minLength: 2, maxLength: 284 })
    fc.assert(
      fc.property(counts, of => {
        const lengths = codeLengths(Int32Array.from(of))
        expect(lengths.reduce((sum, length) => sum + (length > 0 ? 1024 >> length : 0), 0)).toBe(1024)
        expect(Math.max(...lengths)).toBeLessThanOrEqual(10)
        of.forEach((count, i) => {
          expect(lengths[i]! > 0).toBe(count > 0 || i < 2)
          if (i > 0 && count > of[i - 1]! && of[i - 1]! > 0) expect(lengths[i]).toBeLessThanOrEqual(lengths[i - 1]!)
        })
      }),
    )
  })

  test('a code of Fibonacci counts, the deepest there is, keeps to 10 bits', () => {
    const counts = new Int32Array(40).fill(1)
    for (let i = 2; i < 40; i++) counts[i] = counts[i - 1]! + counts[i - 2]!
    expect(Math.max(...codeLengths(counts))).toBe(10)
  })

  test.each([
    ['the cheapest', (of: Uint8Array) => optimalParse(of, hashChains(of), new Uint8Array(330).fill(5), 16)],
    ['a quick', greedyParse],
  ])('%s parse covers the input with valid matches', slow, (_, make) => {
    const of = prose(5000)
    const steps = make(of)
    let at = 0
    for (; at < of.length; at += steps[at]! & 511) {
      const distance = steps[at]! >>> 9
      for (let i = 0; distance > 0 && i < (steps[at]! & 511); i++) expect(of[at + i]).toBe(of[at + i - distance])
    }
    expect(at).toBe(of.length)
  })
})

describe('unpacking', () => {
  test.each(samples)('refuses every truncation, and trailing bytes: %s', slow, (_, of) => {
    const packed = pack(of)
    const isStored = packed[0] === 0
    for (let length = 0; length < packed.length; length++) {
      const cut = attempt(packed.subarray(0, length))
      if (cut !== undefined && !isStored) expect.unreachable(`accepted ${length} bytes`)
    }
    if (isStored) return
    for (const byte of [0, 1, 0xff]) expectRefused(Uint8Array.from([...packed, byte]))
  })

  test.each(samples)('answers every flipped bit with bytes or a refusal: %s', slow, (_, of) => {
    const packed = pack(of)
    let refused = 0
    for (let bit = 0; bit < 8 * packed.length; bit++) {
      const copy = packed.slice()
      copy[bit >> 3]! ^= 1 << (bit & 7)
      if (attempt(copy) === undefined) refused++
    }
    expect(refused).toBeGreaterThan(0)
  })

  test('answers random bytes, and a packed form with a random end, with bytes or a refusal', slow, () => {
    const packed = pack(prose(2000))
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), fc.nat(packed.length), (of, kept) => {
        attempt(of)
        attempt(Uint8Array.from([1, 0, 16, 0, ...of]))
        attempt(Uint8Array.from([...packed.subarray(0, kept), ...of]))
      }),
      { numRuns: 1000 },
    )
  })

  test('refuses padding that is not zero', () => {
    let padded = 0
    for (let size = 300; size < 340; size++) {
      const packed = pack(prose(size))
      const last = packed.length - 1
      if ((packed[last]! & 1) === 1) continue
      packed[last]! |= 1
      const got = attempt(packed)
      if (got === undefined) padded++
    }
    expect(padded).toBeGreaterThan(10)
  })

  test('refuses sizes above `sizeMax` or the maximum expansion', () => {
    const of = prose(1000)
    expect(read(pack(of), 1000)).toEqual(of)
    expectRefused(pack(of), 999)
    expectRefused(pack(random(50)), 49)
    expect(read(pack(random(50)), 50)).toEqual(random(50))
    const before = process.memoryUsage().arrayBuffers
    expectRefused(Uint8Array.of(1, 0xff, 0xff, 0xff, ...new Uint8Array(100)))
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(2 ** 20)
  })

  test('lets runs expand to nearly the bound of 295 times', () => {
    const packed = pack(new Uint8Array(2 ** 20))
    expect(2 ** 20 / packed.length).toBeGreaterThan(250)
    expect(2 ** 20 / packed.length).toBeLessThan(295)
  })
})

describe('hand-written inputs', () => {
  /** Packs 4-bit groups behind the head; then bits. */
  const form = (size: number, nibbles: string, bits = '') => {
    const all = [...nibbles].map(nibble => Number.parseInt(nibble, 16).toString(2).padStart(4, '0')).join('') + bits
    const bytes = all.padEnd(Math.ceil(all.length / 8) * 8, '0').match(/.{8}/g) ?? []
    return Uint8Array.from([1, size >> 16, size >> 8, size, ...bytes.map(byte => Number.parseInt(byte, 2))])
  }
  /** Encodes `count` more zeros. The byte b0 means 3 repeats, and ff means 82. */
  const zeros = (count: number): string => {
    let text = ''
    let rest = count
    for (; rest >= 3; rest -= Math.min(rest, 82)) text += (0xb0 + Math.min(rest, 82) - 3).toString(16)
    return text + '0'.repeat(rest)
  }
  // Literals 0 and 1 and length symbol 0 (3 bytes); then distances 1 and 2.
  const codes = `120${zeros(253)}20${zeros(26)}110${zeros(43)}`

  test('decode as the format specifies', () => {
    expect(read(form(2, codes, '010'))).toEqual(Uint8Array.of(0, 1))
    expect(read(form(4, codes, '10110'))).toEqual(Uint8Array.of(1, 1, 1, 1))
    expect(read(form(5, codes, '010111'))).toEqual(Uint8Array.of(0, 1, 0, 1, 0))
    expect(read(form(0, codes))).toEqual(new Uint8Array(0))
  })

  test.each([
    ['a match before the first byte', form(3, codes, '110')],
    ['a match that begins before the first byte', form(4, codes, '0111')],
    ['a match beyond the size', form(3, codes, '0110')],
    ['more bits than the data', form(1, codes, '0'.repeat(12))],
    ['fewer bits than the data', form(40, codes, '0'.repeat(8))],
    ['bits behind the data', form(1, codes, '01')],
    ['a code with room left', form(1, `220${zeros(281)}110${zeros(43)}`, '0')],
    ['a code of one symbol', form(1, `10${zeros(282)}110${zeros(43)}`, '0')],
    ['a code that is too full', form(1, `1110${zeros(280)}110${zeros(43)}`, '0')],
    ['no code of distances', form(1, `110${zeros(281)}0${zeros(45)}`, '0')],
    ['lengths beyond the last symbol', form(1, `110${zeros(281)}110${zeros(46)}`, '0')],
    ['lengths that end early', form(1, '110')],
    ['another kind', Uint8Array.of(2, 0, 0, 1, 0)],
    ['a kind with the highest bit', Uint8Array.of(0x81, 0, 0, 1, 0)],
    ['half a head', Uint8Array.of(1, 0)],
    ['nothing', new Uint8Array(0)],
  ])('refuse %s', (_, bytes) => expectRefused(bytes))
})
