// The saved content of a room is read from its records, follows each write, and is compared row by row.

import { addWinsSet, causal, eventual, lwwMap, presence, quorum, register, strong, text, weak } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { beforeAll, expect, test } from 'vitest'
import { recordPrefix } from '../../../src/guarantees/quorum/codec'
import {
  type Content,
  changedKeys,
  contentAfter,
  fieldValue,
  keysIn,
  openCopy,
  type RoomCopy,
  rowIn,
  savedFields,
} from '../../../src/rooms/feeds/content'
import type { Records } from '../../../src/rooms/records'
import { errorNaming } from '../../support/naming'

const schema = {
  cart: eventual(addWinsSet<string>()),
  title: eventual(register('')),
  note: causal(text()),
  here: weak(presence<string>()),
  stock: strong(register(10)),
  seats: strong(lwwMap<number>()),
  motd: quorum(register('')),
  prices: quorum(lwwMap<number>()),
}

let before: RoomCopy
let after: RoomCopy
let early: Records
let late: Records

beforeAll(async () => {
  const storage = memoryStorage()
  const store = await open(schema, { storage, replica: 'server', members: ['server'] })
  await store.cart.change(cart => [cart.add('tea'), cart.add('jam')]).reached('majority')
  await store.seats.change(seats => void [seats.set('a', 1), seats.set('b', 1), seats.set('c', 1)])
  await store.prices.change(prices => void [prices.set('a', 1), prices.set('b', 1)])
  await store.motd.write('hello')
  early = new Map(storage.records())
  await store.cart.change(cart => [cart.delete('tea'), cart.add('milk')]).reached('majority')
  await store.note.change(note => note.insert(0, 'hi')).reached('majority')
  await store.seats.change(seats => void [seats.delete('a'), seats.set('c', 1)])
  for (const number of [2, 3]) {
    await store.seats.change(seats => seats.set('b', number))
    await store.prices.change(prices => prices.set('b', number))
  }
  await store.stock.update(() => 9)
  late = new Map(storage.records())
  await store.close()
  ;[before, after] = await Promise.all([openCopy(schema, { records: early }), openCopy(schema, { records: late })])
})

const fields = () => savedFields(before.context.plan)
const field = (label: string) => fields().find(each => each.label === label)!

function rowsOf(label: string, content: Content) {
  const value = fieldValue(before.context, field(label), content)
  return Object.fromEntries(Array.from(keysIn(value), key => [key, rowIn(value, key)]))
}

const differences = (from: Content, to: Content) =>
  Object.fromEntries(fields().map(each => [each.label, [...changedKeys(before.context, each, from, to)].sort()]))

test('two versions of a room differ in exactly the rows whose values differ', () => {
  const expected = {
    cart: ['milk', 'tea'],
    title: [],
    note: [''],
    stock: [''],
    seats: ['a', 'b'],
    motd: [],
    prices: ['b'],
  }
  expect(differences(before.content, after.content)).toEqual(expected)
  expect(Object.values(differences(after.content, after.content)).flat()).toEqual([])
})

test('a set has its items as rows, and a field without keys is one row', () => {
  expect([rowsOf('cart', after.content), rowsOf('note', after.content)]).toEqual([
    { jam: 'jam', milk: 'milk' },
    { '': 'hi' },
  ])
  expect(rowIn(new Set(['a']), 'b')).toBeUndefined()
})

test('a strong value is decoded once', () => {
  const read = () => fieldValue(before.context, field('seats'), before.content)
  expect(read()).toBe(read())
})

test('strong and quorum fields follow the records of a write, in any order', () => {
  const changes = [...late]
    .filter(([key, value]) => String(early.get(key)) !== String(value))
    .map(([key, value]) => ({ key, value }))
  for (const ordered of [changes, [...changes].reverse()]) {
    const content = contentAfter(before.context, before.content, ordered)
    const rows = ['seats', 'prices', 'stock', 'motd'].map(label => rowsOf(label, content))
    expect(rows).toEqual([{ b: 3, c: 1 }, { a: 1, b: 3 }, { '': 9 }, { '': 'hello' }])
  }
})

test('a quorum field is empty once its first record is deleted, and an error if that is unreadable', async () => {
  const key = recordPrefix + field('motd').key
  expect(rowsOf('motd', contentAfter(before.context, before.content, [{ key, value: undefined }]))).toEqual({ '': '' })
  const { content } = await openCopy(schema, { records: new Map(early).set(key, Uint8Array.of(255)) })
  expect(() => rowsOf('motd', content)).toThrow(errorNaming('damaged', 'motd'))
  expect([rowsOf('prices', content), before.context.isClosed]).toEqual([{ a: 1, b: 1 }, true])
})
