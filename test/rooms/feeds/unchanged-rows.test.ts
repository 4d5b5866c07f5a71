// A row that has not changed since a feed stored it does not arrive again, so its side effects do not repeat.

import { EventEmitter } from 'node:events'
import { added, addWinsSet, eventual, evolve, lwwRegister, pnCounter, text } from 'meldkit'
import { rooms } from 'meldkit/rooms'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { expect, onTestFinished, test } from 'vitest'
import { slow } from '../../support/depth'
import { deadline, gate, hurried, until } from '../support'
import { feedTable } from './feed-table'

const schema = evolve(
  { cart: eventual(addWinsSet<string>()), likes: eventual(pnCounter()), title: eventual(text()) },
  { slug: added(eventual(lwwRegister('')), { from: ['title'], initial: ({ title }) => title.toLowerCase() }) },
)
const clock = hurried(250, 500, 1000, 2000, 4000, 8000)
const down = () => Promise.reject(new Error('down'))
/** More writes than a journal keeps apart. */
const many = Array.from({ length: 36 }, (_, i) => `item ${i}`)
const eachOnce = ['milk', ...many].map(item => `cart/${item}`).sort()

async function roomWithFeed(...fields: (keyof typeof schema)[]) {
  const table = feedTable<typeof schema>(['cart', ...fields])
  const disks = new Map<string, MemoryStorage>()
  const storage = (room: string) => disks.set(room, disks.get(room) ?? memoryStorage()).get(room)!
  async function start() {
    const options = { storage, feeds: { sql: table.feed }, clock, onError() {} }
    const server = await rooms(schema, { server: new EventEmitter(), ...options })
    onTestFinished(() => server.close())
    return server
  }
  const server = await start()
  const room = await server.open('a')
  await until(() => table.batches.length > 0)
  table.batches.length = 0
  const add = (item: string) => room.cart.change(cart => cart.add(item)).reached('majority', deadline)
  /** Waits for a row, and returns the rows that the feed has stored since the last call. */
  async function storedUpTo(row: string): Promise<string[]> {
    await until(() => row in table.rowsOf('a'))
    return table.batches.splice(0).flatMap(({ rows }) => rows.map(({ field, key }) => `${field}/${key}`))
  }
  return { ...table, disk: storage('a'), start, server, room, add, storedUpTo }
}

test('a slow feed receives each row once', slow, async () => {
  const [{ add, faults, storedUpTo }, answer] = [await roomWithFeed(), gate()]
  faults.after = () => answer.opened
  await add('milk')
  const first = await storedUpTo('cart/milk')
  for (const item of many) await add(item)
  answer.open()
  expect([...first, ...(await storedUpTo('cart/item 35'))].sort()).toEqual(eachOnce)
})

test.each(['the same', 'the next'])('a feed that was down receives each row once from %s server', slow, async which => {
  const { add, faults, feed, server, start, storedUpTo } = await roomWithFeed()
  const { position } = feed
  faults.after = () => {
    Object.assign(feed, { position: down })
    return down()
  }
  await add('milk')
  const first = await storedUpTo('cart/milk')
  for (const item of many) await add(item)
  if (which === 'the next') await server.close()
  faults.after = () => {}
  Object.assign(feed, { position })
  if (which === 'the next') await start()
  expect([...first, ...(await storedUpTo('cart/item 35'))].sort()).toEqual(eachOnce)
})

test('after the storage has failed, a feed receives only the fields that have changed', async () => {
  const { add, room, disk, storedUpTo } = await roomWithFeed('likes', 'title')
  room.transaction('eventual', ({ likes, title }) => [likes.increment(), title.insert(0, 'List')])
  await add('milk')
  await storedUpTo('cart/milk')
  disk.failWith(new Error('disk full'))
  room.likes.change(likes => likes.increment())
  await until(() => room.status().storage.kind !== 'open')
  disk.failWith(undefined)
  await add('tea')
  expect((await storedUpTo('cart/tea')).sort()).toEqual(['cart/tea', 'likes/'])
})

test('a derived field arrives only when its value changes', async () => {
  const { add, room, storedUpTo } = await roomWithFeed('slug')
  await room.title.change(title => title.insert(0, 'List')).reached('majority', deadline)
  await add('milk')
  expect((await storedUpTo('cart/milk')).sort()).toEqual(['cart/milk', 'slug/'])
  await add('tea')
  expect(await storedUpTo('cart/tea')).toEqual(['cart/tea'])
})
