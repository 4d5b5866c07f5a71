// Inspects a delta without encoding it, and an encoded value without decoding it.

import { change, type Edit, lwwMap, pnCounter, type ReplicaId, removeWinsSet, replica, struct, text } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { byteReader } from '../../src/codec/byte-reader'
import { byteWriter } from '../../src/codec/byte-writer'
import { readEncodedValue } from '../../src/codec/encoded-value'
import type { Writer } from '../../src/codec/format'
import { addWriters, removesOnly, sizeOfValue, sizeWriter } from '../../src/codec/size-writer'

const Doc = struct({ map: lwwMap(), set: removeWinsSet<string>(), body: text(), likes: pnCounter() })
type Recipe = (doc: Edit<typeof Doc>) => unknown

const [alice] = change(Doc, replica(Doc, 'alice'), doc => {
  doc.map.set('a', 1)
  doc.body.insert(0, 'hello')
})
const deltaOf = (recipe: Recipe) => change(Doc, replica(Doc, 'bob', alice), recipe)[1].state

test.each<[string, boolean, Recipe]>([
  ['a map delete', true, doc => doc.map.delete('a')],
  ['a set delete', true, doc => doc.set.delete('a')],
  ['a text deletion', true, doc => doc.body.delete(0, 2)],
  ['a map write', false, doc => doc.map.set('a', false)],
  ['a set add', false, doc => doc.set.add('a')],
  ['a text insertion', false, doc => doc.body.insert(0, 'x')],
  ['an increment', false, doc => doc.likes.increment()],
])('removesOnly for %s is %s', (_, expected, recipe) => {
  expect(removesOnly(writer => Doc.write(writer, deltaOf(recipe)))).toBe(expected)
})

test('addWriters finds the ids in writes, tombstones and keys, but not in values', () => {
  const ids = new Set<ReplicaId>()
  const delta = deltaOf(doc => {
    doc.map.set('a', '1@dave')
    doc.map.set('1@carol', 2)
  })
  addWriters(ids, Doc, delta)
  expect([...ids].sort()).toEqual(['alice', 'bob', 'carol'])
})

test('a size counts the bytes of keys and values, and one byte for each other part', () => {
  expect(sizeOfValue({ é: [1, new Uint8Array(10)] })).toBe(17)
  const Values = lwwMap()
  const writer = sizeWriter()
  Values.write(writer, change(Values, replica(Values, 'alice'), map => map.set('key', 'value'))[1].state)
  expect(writer.size()).toBe(12)
})

type Write = (to: Writer) => void
const bob = 'bob' as ReplicaId

/** Writes one entry for each stamp. A negative stamp is a tombstone. */
const entries = (stamps: number[], write: Write) => (to: Writer) =>
  to.dots(stamps.map(stamp => ({ id: bob, counter: 1, stamp })) as never[], false, (_, inner) => write(inner))
const inOrder =
  (...writes: Write[]) =>
  (to: Writer) => {
    for (const write of writes) write(to)
  }
const uint = (n: number) => (to: Writer) => to.uint(n)
const nothing = () => {}

test.each<[string, number, Write]>([
  ['a list', 3, to => to.list([1, 2], n => to.uint(n))],
  ['a column of numbers', 3, to => to.numbers([1, 2, 3], undefined as never)],
  ['a text', 3, to => to.text('茶', undefined as never)],
  ['entries, of which only live ones have content', 5, entries([-1, 0, 1], uint(7))],
])('the size of %s is %i', (_, size, write) => {
  const writer = sizeWriter()
  write(writer)
  expect([writer.size(), writer.anyOrder]).toEqual([size, true])
})

test.each<[string, boolean, Write]>([
  ['a number outside an entry', true, uint(7)],
  ['false outside an entry', false, to => to.value(false)],
  ['an empty text', true, to => to.text('', undefined as never)],
  ['a text', false, to => to.text('x', undefined as never)],
  ['an empty list', true, to => to.list([], nothing)],
  ['a list of writers', false, to => to.list([bob], nothing)],
  ['a field with a value', false, to => to.list([['name', 1]], () => to.value(1))],
  ['a dot', false, to => to.dot(bob, 1, false)],
  ['a tombstone', true, entries([-1], nothing)],
  ['an entry without a payload', false, entries([0], nothing)],
  ['a move to the trash', true, entries([0], inOrder(uint(1), uint(7)))],
  ['another move', false, entries([0], inOrder(uint(7), uint(1)))],
  ['false after a removal', false, inOrder(entries([0], uint(1)), to => to.value(false))],
])('removesOnly for the write of %s is %s', (_, expected, write) => {
  expect(removesOnly(write)).toBe(expected)
})

test('addWriters ignores keys that name no writer', () => {
  const write: Parameters<typeof addWriters<(string | number)[]>>[1]['write'] = (to, keys) => {
    for (const key of keys) to.key(key, undefined)
  }
  expect([...addWriters(new Set(), { write }, [1, 'plain', '1@a@b'])]).toEqual(['a@b'])
})

describe('an encoded value', () => {
  const read = (...bytes: number[]) => readEncodedValue(byteReader(Uint8Array.from(bytes), 0, bytes.length))
  const refusal = (code: string) => expect.objectContaining({ code })
  const long = 'k'.repeat(20)

  test.each<[unknown]>(
    [
      ...[null, false, true, 0, 111, 200, 100_000, 2 ** 53 - 1, -1, -300, 0.5],
      ...['', 'é', 'x'.repeat(128), new Uint8Array(3), new Date(1e12)],
      { list: [1, ['two'], {}], listed: null, [long]: 1, [`${long}s`]: 2 },
    ].map(value => [value]),
  )('ends where its writer stopped, and has the size of the value: %#', value => {
    const writer = byteWriter()
    writer.value(value)
    const bytes = writer.copy()
    for (const rest of [[], [0]]) expect(read(...bytes, ...rest)).toEqual({ bytes, size: sizeOfValue(value) })
    expect(() => read(...bytes.slice(0, -1))).toThrow(refusal('truncated'))
  })

  test.each([[[11]], [[14]], [[15]], [[3, ...Array(8).fill(128), 1]]])('is malformed as %j', bytes => {
    expect(() => read(...bytes)).toThrow(refusal('malformed'))
  })

  test('has at most 1,024 levels', () => {
    const nested = (levels: number) => read(...Array(levels).fill([7, 1]).flat(), 0)
    expect(nested(1024).size).toBe(1025)
    expect(() => nested(1025)).toThrow(refusal('limit'))
  })
})
