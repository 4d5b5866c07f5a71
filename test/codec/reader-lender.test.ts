// A reused reader behaves like a new one, also for nested messages and after an error.

import { DecodeError } from 'meldkit'
import { expect, test } from 'vitest'
import { byteReader, readerLender } from '../../src/codec/byte-reader'
import { byteWriter } from '../../src/codec/byte-writer'

const bytesOf = (...numbers: readonly number[]): Uint8Array => {
  const writer = byteWriter()
  for (const number of numbers) writer.uint(number)
  writer.value({ text: `${numbers}` })
  return writer.copy()
}

test('reads each message as a reader of its own would', () => {
  const lend = readerLender()
  for (let i = 0; i < 200; i++) {
    const bytes = bytesOf(i, i * 1000)
    const own = byteReader(bytes, 0, bytes.length)
    const read = (reader: ReturnType<typeof byteReader>) => [
      reader.uint(),
      reader.uint(),
      reader.value(),
      reader.offset(),
    ]
    expect(lend(bytes, 0, bytes.length, {}, [], read)).toEqual(read(own))
  }
})

test('a message within another has its own reader', () => {
  const lend = readerLender()
  const [outer, inner] = [bytesOf(1, 2), bytesOf(3)]
  const read = lend(outer, 0, outer.length, {}, [], reader => [
    reader.uint(),
    lend(inner, 0, inner.length, {}, [], other => other.uint()),
    reader.uint(),
  ])
  expect(read).toEqual([1, 3, 2])
})

test('after a message that was refused the next one is read', () => {
  const lend = readerLender()
  expect(() => lend(new Uint8Array(0), 0, 0, {}, [], reader => reader.uint())).toThrow(DecodeError)
  const bytes = bytesOf(7)
  expect(lend(bytes, 0, bytes.length, {}, [], reader => reader.uint())).toBe(7)
})
