// Both sides of the limits at which the codec changes its encoding or refuses input.

import { expect, test } from 'vitest'
import { byteReader } from '../../src/codec/byte-reader'
import { byteWriter } from '../../src/codec/byte-writer'
import { isWhole, seal } from '../../src/codec/envelope'
import type { Reader, Writer } from '../../src/codec/format'
import { hashWriter } from '../../src/codec/hash-writer'
import { jsonReader } from '../../src/codec/json'
import { holdsDate, withBytes, withoutBytes } from '../../src/codec/json-bytes'
import { pack, packer } from '../../src/codec/pack'
import { plainOf } from '../../src/codec/plain'
import { readVector } from '../../src/codec/replica-map'
import { utf8Length } from '../../src/codec/utf8'
import { varintLength } from '../../src/codec/value-writer'
import { checkValue, contextOf, counterMax, dotEntry, rangeContext, replicaId } from '../../src/index'
import { bytesOfBody, readerOf } from './support'

const withCode = (code: string) => expect.objectContaining({ code })
const [a, b] = [replicaId('a'), replicaId('b')]

test.each([0x7f, 0x80, 0x7ff, 0x800, 0xffff, 0x10000, 0x10ffff])('code point %i is written as UTF-8', point => {
  const text = String.fromCodePoint(point)
  expect(bytesOfBody(writer => writer.value(text))).toEqual([128 + Buffer.byteLength(text), ...Buffer.from(text)])
})

test.each([123, 124, 4094, 4095, 4096])('an emoji after %i characters is measured and read whole', length => {
  const text = `${'x'.repeat(length)}😀`
  expect(utf8Length(text)).toBe(length + 4)
  expect(readerOf(bytesOfBody(writer => writer.value(text))).value()).toBe(text)
})

test('a varint grows by a byte every 7 bits', () => {
  expect([0, 127, 128, 16_383, 16_384].map(varintLength)).toEqual([1, 1, 2, 2, 3])
})

test.each([63, 64, 65])('a column and a text of %i bytes round-trip', length => {
  const [numbers, text] = [new Array(length).fill(1), 'x'.repeat(length)]
  expect(readerOf(bytesOfBody(writer => writer.numbers(numbers, packer))).numbers(packer)).toEqual(numbers)
  expect(readerOf(bytesOfBody(writer => writer.text(text, packer))).text(packer)).toBe(text)
})

test('ill-formed text may contain the largest code unit', () => {
  expect(readerOf(bytesOfBody(writer => writer.text('\ud800\uffff', packer))).text(packer)).toBe('\ud800\uffff')
})

/** A part in the compression format that stores `length` ones. */
const stored = (length: number) => [length + 1, 0, ...new Array(length).fill(1)]

test.each<[string, 'numbers' | 'text', number[], string, RegExp]>([
  ['a truncated column', 'numbers', [4, 1], 'truncated', /2 integers/],
  ['a long uncompressed column', 'numbers', [128, 1, ...new Array(64).fill(1)], 'non-canonical', /long part/],
  ['a short compressed column', 'numbers', [127, ...stored(63)], 'non-canonical', /short part/],
  ['too few compressed numbers', 'numbers', [131, 1, ...stored(64)], 'malformed', /at most 64/],
  ['too many compressed numbers', 'numbers', [129, 1, ...stored(65)], 'malformed', /after the integers/],
  ['a truncated compressed part', 'numbers', [129, 1, ...stored(64).slice(0, -1)], 'truncated', /packed bytes/],
  ['too little compressed text', 'text', [130, 1, ...stored(64)], 'malformed', /65 bytes/],
  ['a code unit of 2^16', 'text', [7, 0x80, 0x80, 4], 'malformed', /UTF-16/],
  ['a code unit past the end', 'text', [3, 0x80, 0xb0, 3], 'malformed', /units that end/],
  ['well-formed text as code units', 'text', [3, 97], 'non-canonical', /UTF-8/],
])('%s is refused', (_, method, bytes, code, cause) => {
  const read = () => readerOf(bytes)[method](packer)
  expect(read).toThrow(withCode(code))
  expect(read).toThrow(cause)
})

test('quick compression starts at 512 bytes', () => {
  expect(pack(new Uint8Array(511), true)).toHaveLength(512)
  expect(pack(new Uint8Array(512), true).length).toBeLessThan(64)
})

test('elements without bytes may use up sizeMax, but not exceed it', () => {
  for (const reader of [readerOf([], { sizeMax: 24 }), jsonReader([], { sizeMax: 24 })]) {
    reader.unfold(1)
    reader.unfold(2)
    expect(() => reader.unfold(1)).toThrow(withCode('limit'))
  }
})

test('JSON text may be as long as sizeMax', () => {
  const reader = jsonReader(['abc', 'abcd'], { sizeMax: 3 })
  expect(reader.text(packer)).toBe('abc')
  expect(() => reader.text(packer)).toThrow(withCode('limit'))
})

test('the counters of a vector range from 1 to counterMax', () => {
  const read = (counter: number) => readVector(jsonReader([[['a', counter]]])).values
  for (const counter of [1, counterMax]) expect(read(counter)).toEqual([counter])
  for (const counter of [0, counterMax + 1]) expect(() => read(counter)).toThrow(withCode('malformed'))
})

test.each<[string, number, (writer: Writer) => void, (reader: Reader) => unknown]>([
  ['numeric keys', 176, to => to.value({ 917: 2 }), from => from.value()],
  ['an array', 72, to => to.value([1, 2, 3]), from => from.value()],
  ['bytes', 259, to => to.value(new Uint8Array(3)), from => from.value()],
  ['a date', 256, to => to.value(new Date(0)), from => from.value()],
  ['compressed text', 128, to => to.text('x'.repeat(64), packer), from => from.text(packer)],
  ['a compressed column', 4096, to => to.numbers(new Array(64).fill(1), packer), from => from.numbers(packer)],
  ['a tombstone', 64, to => to.dots([dotEntry(a, 1, -1, 0)], false, String), from => from.dots(false, String)],
])('reading %s takes %i bytes of the memory budget', (_, expected, write, read) => {
  const bytes = Uint8Array.from(bytesOfBody(write))
  const taken: number[] = []
  read(byteReader(bytes, 0, bytes.length, { memory: { take: size => taken.push(size), field: String } }))
  expect(taken.reduce((sum, size) => sum + size)).toBe(expected)
})

test('isWhole needs a complete header, the magic byte and the checksum', () => {
  const bytes = seal(new Uint8Array(0), 7)
  const samples = [bytes, bytes.slice(0, -1), bytes.with(0, 0), Uint8Array.of(...bytes, 1)]
  expect(samples.map(isWhole)).toEqual([true, false, false, false])
})

test.each([2, 12])('two writers that continue from the same %i ids do not affect each other', length => {
  const known = Object.freeze(Array.from({ length }, (_, i) => replicaId(`r${i}`)))
  for (const ids of [
    [a, b, a, known[0]!],
    [b, a, b, a],
  ]) {
    const writer = byteWriter(known)
    for (const id of ids) writer.id(id)
    const reader = byteReader(writer.done(), 0, writer.offset(), {}, known)
    expect(ids.map(() => reader.id())).toEqual(ids)
  }
})

test('every part of a state affects its hash', () => {
  const hashOf = (write: (writer: Writer) => void) => {
    const writer = hashWriter(1)
    write(writer)
    return writer.hash()
  }
  const expectDistinct = <Input>(inputs: Input[], write: (writer: Writer, input: Input) => void) =>
    expect(new Set(inputs.map(input => hashOf(writer => write(writer, input)))).size).toBe(inputs.length)
  const values = [0, 1, 2 ** 32, 0.5, '0.5', null, 'null', Uint8Array.of(1), Uint8Array.of(2), undefined]
  expectDistinct(values, (to, value) => to.optional(value))
  expectDistinct([0, 1, 2 ** 32, 2 ** 33], (to, n) => to.stamp(n))
  expectDistinct([1, 2], (to, n) => to.after(0, n))
  expectDistinct([[], [1], [2]], (to, numbers) => to.numbers(numbers, packer))
  expectDistinct([true, false], (to, gone) => to.dot(a, 1, gone))
  expectDistinct([a, b], (to, id) => to.id(id))
})

test.each([255, 256])('single dots and stamps are checked against %i writers', length => {
  const writer = byteWriter()
  writer.dot(a, 1, false)
  writer.stamp(50)
  writer.dot(a, 2, true)
  writer.dot(a, 3, false)
  // The reader indexes its writers only in a long message.
  writer.utf8('x'.repeat(1024))
  const reader = byteReader(writer.done(), 0, writer.offset())
  reader.expect(contextOf(new Map(Array.from({ length }, (_, i) => [i === 0 ? a : `w${i}`, 1]))), false)
  expect(reader.dot()).toEqual({ id: a, counter: 1, gone: false })
  expect(reader.stamp()).toBe(50)
  expect(reader.dot()).toEqual({ id: a, counter: 2, gone: true })
  expect(() => reader.dot()).toThrow(/a dot that was seen/)
  for (const side of [writer, reader]) expect(side.ahead()).toEqual(rangeContext(a, 2, 2))
})

test('the search for an invalid value skips bytes, dates and repeated objects', () => {
  const shared = { a: 1 }
  expect(() => checkValue([shared, shared, new Uint8Array(1), new Date(0), 1n])).toThrow(/bigint in `\[4\]`/)
})

test('plainOf keeps dates, calls toJSON, and sorts a map with other keys into pairs', () => {
  expect(plainOf([new Date(5), { toJSON: () => 1 }])).toEqual([new Date(5), 1])
  expect(JSON.stringify(plainOf(new Map([2, 1].map(key => [key, 'x']))))).toBe('[[1,"x"],[2,"x"]]')
})

test('long ill-formed text, and keys at the limits of their short form and of their shared prefix, round-trip', () => {
  const text = `\ud800${'ab'.repeat(512)}`
  expect(readerOf(bytesOfBody(writer => writer.text(text, packer))).text(packer)).toBe(text)
  const record = Object.fromEntries(
    ['a'.repeat(15), 'b'.repeat(16), 'c'.repeat(130), `${'c'.repeat(130)}d`].map(key => [key, 1]),
  )
  expect(readerOf(bytesOfBody(writer => writer.value(record))).value()).toEqual(record)
})

test.each<[unknown, number, number[]]>([
  [{ a: 1 }, 0, []],
  [{ 0: 1 }, 1, [0]],
  [{ 1023: 1 }, 1, [1023]],
  [{ 1024: 1 }, 1, []],
  [{ 1: 1, 5000: 1 }, 1, [2048]],
  [[{ 3: 1 }, { 4: 1 }], 2, [3, 7]],
])(
  'the numeric keys of %j take memory for %i tables, and a copy of one value reserves %j slots',
  (value, tables, slots) => {
    const bytes = Uint8Array.from(bytesOfBody(writer => [value, value].forEach(each => writer.value(each as never))))
    const [taken, copied]: [number[], number[]] = [[], []]
    const memory = {
      take: (size: number) => taken.push(size),
      copy: (size: number) => copied.push(size / 12),
      field() {},
    }
    const reader = byteReader(bytes, 0, bytes.length, { memory })
    expect([reader.value(), reader.value()]).toEqual([value, value])
    expect([taken.filter(size => size === 144).length, copied]).toEqual([2 * tables, [...slots, ...slots]])
  },
)

test('the JSON of bytes and dates escapes only records that look like it, and refuses other forms', () => {
  const value = [{ $bytes: 'a' }, { $bytes: 1, more: null }, { other: new Date(5) }, Uint8Array.of(0, 255)]
  const json = [{ $$bytes: 'a' }, value[1], { other: { $bytes: { date: 5 } } }, { $bytes: 'AP8' }]
  const read = (json: unknown) => withBytes(json, () => 'refused' as never)
  expect([withoutBytes(value), read(json), value.map(holdsDate)]).toEqual([json, value, [false, false, true, false]])
  for (const $bytes of ['A', 'AP9', 'A=', { date: 5, more: 1 }, { date: 0.5 }]) expect(read({ $bytes })).toBe('refused')
})
