// The writers that inspect a delta without encoding it.

import { change, type Edit, lwwMap, pnCounter, type ReplicaId, removeWinsSet, replica, struct, text } from 'meldkit'
import { expect, test } from 'vitest'
import { collectIds, removesOnly, sizeOfValue, sizeWriter } from '../../src/codec/size-writer'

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

test('collectIds finds the ids in writes, tombstones and keys, but not in values', () => {
  const ids = new Set<ReplicaId>()
  const delta = deltaOf(doc => {
    doc.map.set('a', '1@dave')
    doc.map.set('1@carol', 2)
  })
  collectIds(ids, writer => Doc.write(writer, delta))
  expect([...ids].sort()).toEqual(['alice', 'bob', 'carol'])
})

test('a size counts the bytes of keys and values, and one byte for each other part', () => {
  expect(sizeOfValue({ é: [1, new Uint8Array(10)] })).toBe(17)
  const Values = lwwMap()
  const writer = sizeWriter()
  Values.write(writer, change(Values, replica(Values, 'alice'), map => map.set('key', 'value'))[1].state)
  expect(writer.size()).toBe(12)
})
