// Feeds copy the changed rows of rooms exactly once. `test/system/servers/rooms-feed.test.ts` does it with PostgreSQL,
// and kills processes.

import { isDeepStrictEqual } from 'node:util'
import fc from 'fast-check'
import { memoryEngine } from 'meldkit/engine/memory'
import { readRoom } from 'meldkit/rooms'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { describe, expect, test, vi } from 'vitest'
import { openJournal } from '../../../src/rooms/feeds/journal'
import { applyChanges } from '../../../src/rooms/records'
import { slow } from '../../support/depth'
import { member } from '../members'
import {
  type Client,
  deadline,
  gate,
  hurried,
  type Options,
  pause,
  revisionTable,
  type Schema,
  schema,
  sellOne,
  serve,
  until,
} from '../support'
import { feedTable } from './feed-table'

const clock = hurried(250, 500, 1000, 2000, 4000, 8000)
const initial = { 'note/': '', 'stock/': 10, 'motd/': '' }
const add = (client: Client, item: string) => client.cart.change(cart => cart.add(item)).reached('majority', deadline)
const down = () => Promise.reject(new Error('down'))

function copy() {
  const table = feedTable<Schema>(['cart', 'note', 'stock', 'motd'])
  return {
    ...table,
    options: { feeds: { sql: table.feed }, clock },
    has: (rows: object) => until(() => isDeepStrictEqual(table.rowsOf('a'), { ...initial, ...rows })),
    /** The batches since the last call. */
    taken: () =>
      table.batches.splice(0).map(({ isWhole, rows }) =>
        isWhole
          ? 'whole'
          : rows
              .map(({ field, key }) => `${field}/${key}`)
              .sort()
              .join(),
      ),
  }
}

function disks() {
  const all = new Map<string, MemoryStorage>()
  const storage = (room: string) => all.set(room, all.get(room) ?? memoryStorage()).get(room)!
  return { storage }
}

test.each<[string, () => Options]>([
  ['a storage', disks],
  ['load and save', () => ({ ...revisionTable().hooks, saveAfter: 0 })],
  ['an engine', () => ({ engine: memoryEngine().relay() })],
])('a feed of a room in %s receives each changed row once, also after the room has closed', slow, async (_, kept) => {
  const { options, has, taken, rowsOf, batches } = copy()
  const { join, server } = await serve({ ...kept(), ...options, idle: 0 })
  const ann = await join('a')
  await has({})
  await add(ann, 'milk')
  await has({ 'cart/milk': 'milk' })
  await ann.stock.update(sellOne, deadline)
  await ann.stock.read(deadline)
  await has({ 'cart/milk': 'milk', 'stock/': 9 })
  await ann.close()
  await until(() => server.openRooms().length === 0)
  const bob = await join('a')
  await bob.motd.write('hello', deadline)
  await has({ 'cart/milk': 'milk', 'stock/': 9, 'motd/': 'hello' })
  bob.transaction('eventual', ({ cart }) => [cart.delete('milk'), cart.add('tea')])
  await has({ 'cart/tea': 'tea', 'stock/': 9, 'motd/': 'hello' })
  expect(taken()).toEqual(['whole', 'cart/milk', 'stock/', 'motd/', 'cart/milk,cart/tea'])

  await server.copy('a', 'b')
  expect(rowsOf('b')).toEqual(rowsOf('a'))
  await server.delete('a')
  expect([rowsOf('a'), batches.at(-1)]).toMatchObject([{}, { room: 'a', isDeleted: true, rows: [] }])
})

test('a feed receives only what is saved, one call at a time, and close waits for it', slow, async () => {
  const [{ options, has, taken, faults, rowsOf }, kept, slow] = [copy(), disks(), gate()]
  const { join, server } = await serve({ ...kept, ...options })
  const ann = await join('a')
  await has({})
  kept.storage('a').hold()
  await ann.cart.change(cart => cart.add('milk')).reached('accepted', deadline)
  await pause(20)
  expect([rowsOf('a'), server.status().feedsBehind]).toEqual([initial, 1])
  faults.before = vi.fn(() => slow.opened)
  kept.storage('a').release()
  await until(() => vi.mocked(faults.before).mock.calls.length > 0)
  for (const item of ['tea', 'jam']) await add(ann, item)
  expect(faults.before).toHaveBeenCalledTimes(1)
  void pause(20).then(slow.open)
  await server.close()
  expect(taken()).toEqual(['whole', 'cart/milk', 'cart/jam,cart/tea'])
})

test.each(['before', 'after'] as const)('a call that fails %s its commit has one effect', async when => {
  const { options, has, taken, faults } = copy()
  const { join, errors } = await serve(options)
  const ann = await join('a')
  await has({})
  faults[when] = vi.fn().mockImplementationOnce(down)
  await add(ann, 'milk')
  await until(() => errors.length > 0)
  await add(ann, 'tea')
  await has({ 'cart/milk': 'milk', 'cart/tea': 'tea' })
  expect([taken().join(), errors.splice(0)]).toEqual(['whole,cart/milk,cart/tea', [new Error('down')]])
})

test('the next server wakes a room whose feed is behind, and sends only its changed rows', slow, async () => {
  const [{ options, has, taken, faults }, kept] = [copy(), disks()]
  const first = await serve({ ...kept, ...options, onError() {} })
  const ann = await first.join('a')
  for (const item of ['milk', 'stays']) await add(ann, item)
  await has({ 'cart/milk': 'milk', 'cart/stays': 'stays' })
  taken()
  faults.before = down
  await add(ann, 'tea')
  await ann.cart.change(cart => cart.delete('milk')).reached('majority', deadline)
  await first.server.close()

  faults.before = () => {}
  const { server } = await serve({ ...kept, ...options })
  await has({ 'cart/tea': 'tea', 'cart/stays': 'stays' })
  await until(() => server.openRooms().length === 0)
  await server.close()
  const onOpen = vi.fn()
  await serve({ ...kept, ...options, onOpen })
  await pause(50)
  expect([taken(), onOpen.mock.calls]).toEqual([['cart/milk,cart/tea'], []])
})

test('a storage that fails and returns leaves no row out', slow, async () => {
  const [{ options, has }, kept] = [copy(), disks()]
  const { join } = await serve({ ...kept, ...options })
  const ann = await join('a')
  await has({})
  kept.storage('a').failWith(new Error('disk full'))
  await ann.cart.change(cart => cart.add('milk')).reached('accepted', deadline)
  await pause(20)
  kept.storage('a').failWith(undefined)
  await add(ann, 'tea')
  await has({ 'cart/milk': 'milk', 'cart/tea': 'tea' })
})

describe('a feed receives the whole room', () => {
  test('after the room went back to a backup and has as many writes again', async () => {
    const [{ options, has, taken, faults }, { rows, hooks }] = [copy(), revisionTable()]
    const change = async (...items: string[]) => {
      const { server } = await serve({ ...hooks, ...options, saveAfter: 0, onError() {} })
      for (const item of items) {
        const room = await server.open('a')
        room.cart.change(cart => cart.add(item))
        await room.close()
      }
      await server.close()
    }
    await change('old')
    const backup = rows.get('a')!
    await change('lost')
    rows.set('a', backup)
    const { position } = options.feeds.sql
    Object.assign(options.feeds.sql, { position: down })
    await change('new', 'newer')
    Object.assign(options.feeds.sql, { position })
    faults.before = () => {}
    taken()
    await change()
    await serve({ ...hooks, ...options, saveAfter: 0 })
    await has({ 'cart/old': 'old', 'cart/new': 'new', 'cart/newer': 'newer' })
    expect(taken()).toEqual(['whole'])
  })

  test('after a process without it has changed the room', slow, async () => {
    const [{ options, has, taken }, kept] = [copy(), disks()]
    for (const [item, more] of [
      ['milk', options],
      ['tea', {}],
      ['jam', options],
    ] as const) {
      const { join, server } = await serve({ ...kept, ...more })
      await add(await join('a'), item)
      await server.close()
    }
    await has({ 'cart/milk': 'milk', 'cart/tea': 'tea', 'cart/jam': 'jam' })
    expect(taken().filter(batch => batch === 'whole')).toHaveLength(2)
  })

  test('never from an owner that was replaced', { tags: ['slow'] }, async () => {
    const { options, has, faults, positions, taken } = copy()
    const engine = memoryEngine()
    const [one, other] = [await member(engine, { ...options, onError() {} }), await member(engine, options)]
    await one.server.open('a')
    const ann = await one.join('a')
    await has({})
    const slow = gate()
    faults.before = vi.fn().mockReturnValueOnce(slow.opened)
    await add(ann, 'milk')
    Object.assign(one.faults, { refusesOthers: true, isDeaf: true })
    one.cutOthers()
    await add(await other.join('a'), 'tea')
    await has({ 'cart/milk': 'milk', 'cart/tea': 'tea' })
    const position = positions.get('a')
    taken()
    slow.open()
    await until(() => !one.server.openRooms().includes('a') || positions.get('a') !== position)
    one.faults.isDeaf = false
    expect(taken()).toEqual([])
  })
})

test('a journal lists at least the rows since each position that it knows, and stays small', slow, () => {
  const steps = fc.array(fc.record({ key: fc.nat(9), isAcknowledged: fc.nat(60), reopens: fc.nat(20) }), {
    minLength: 150,
    maxLength: 150,
  })
  fc.assert(
    fc.property(steps, all => {
      const records = new Map<string, Uint8Array>()
      let journal = openJournal('sql', 'shape', 'first', records, true)
      applyChanges(records, journal.append(new Map(), undefined))
      let at = journal.last()
      const changed = new Set<number>()
      all.forEach(({ key, isAcknowledged, reopens }, i) => {
        if (reopens === 20) journal = openJournal('sql', 'shape', `life${i}`, records, true)
        journal.offer(at.number)
        applyChanges(records, journal.append(new Map([['rows', new Set([key])]]), at.number))
        changed.add(key)
        expect(journal.numberOf(at.position)).toBe(at.number)
        expect(journal.between(at.number, journal.last().number).get('rows')).toEqual(changed)
        expect(records.size).toBeLessThan(40)
        if (isAcknowledged < 60) return
        at = journal.last()
        changed.clear()
      })
      expect(journal.numberOf(`${at.number}.other`)).toBeUndefined()
    }),
    { numRuns: 10 },
  )
})

describe('a journal', () => {
  const rows = (...keys: number[]) => new Map(keys.length > 0 ? [['rows', new Set(keys)]] : [])

  function newJournal() {
    const records = new Map<string, Uint8Array>()
    function reopen(id: string, shape = 'shape', isTrusted = true) {
      const journal = openJournal('sql', shape, id, records, isTrusted)
      function write(keys: number[], acknowledged?: number) {
        applyChanges(records, journal.append(rows(...keys), acknowledged))
        return journal.last().position
      }
      return { ...journal, write }
    }
    const first = reopen('first')
    const positions = [[0], [1], [], [2]].map(keys => first.write(keys))
    return { records, reopen, first, positions }
  }

  test('knows the rows between its positions after a restart, until the feed has acknowledged later ones', () => {
    const { records, reopen, positions } = newJournal()
    expect(records.size).toBe(3)
    const journal = reopen('second')
    positions.push(journal.write([3]))
    expect(positions.map(journal.numberOf)).toEqual([1, 2, 3, 4, 5])
    expect([journal.between(1, 4), journal.between(2, 5)]).toEqual([rows(1, 2), rows(2, 3)])
    expect([undefined, '5.first', '4.second', '6.second'].map(journal.numberOf)).toEqual(Array(4).fill(undefined))
    journal.write([], 4)
    expect(positions.map(journal.numberOf)).toEqual([undefined, undefined, undefined, 4, 5])
    expect([records.size, journal.between(0, 9)]).toEqual([2, rows(3)])
    expect(journal.append(rows(), 4)).toHaveLength(1)
  })

  test.each(['has another shape', 'is not trusted', 'is damaged'])('that %s forgets its positions', why => {
    const { records, reopen, positions } = newJournal()
    if (why === 'is damaged') records.set('feed/sql/2', Uint8Array.of(1))
    const journal = reopen('first', why === 'has another shape' ? 'other' : 'shape', why !== 'is not trusted')
    expect([positions.map(journal.numberOf), journal.between(0, 9)]).toEqual([Array(4).fill(undefined), rows()])
    journal.write([])
    expect([...records.keys()]).toEqual(['feed/sql/head'])
  })

  test('merges old entries while its feed is down, loses no row, and rewrites each only a few times', () => {
    const { records, reopen, first } = newJournal()
    const keys = Array.from({ length: 150 }, (_, i) => 10 + i)
    const sizes = keys.map(key => {
      const changes = first.append(rows(key), undefined)
      applyChanges(records, changes)
      return changes.reduce((sum, { value }) => sum + (value?.length ?? 0), 0)
    })
    const { number } = first.last()
    for (const journal of [first, reopen('second')]) {
      expect(journal.between(1, number)).toEqual(rows(1, 2, ...keys))
      expect(journal.between(number - 20, number)).toEqual(rows(...keys.slice(-20)))
    }
    expect(records.size).toBeLessThan(40)
    expect(sizes.reduce((a, b) => a + b)).toBeLessThan(1.5 * keys.length * sizes[0]!)
  })

  describe('whose feed has stored a batch and then failed', () => {
    const range = (from: number, count: number) => Array.from({ length: count }, (_, i) => from + i)

    /** Writes 50 rows in each of some instances, and returns them with the rows that the feed then gets. */
    function afterInstances(count: number) {
      const { records, reopen, first } = newJournal()
      const { number } = first.last()
      first.offer(number)
      let journal = first
      for (const instance of range(0, count)) {
        if (instance > 0) journal = reopen(`instance ${instance}`)
        for (const key of range(10 + 50 * instance, 50)) journal.write([key])
      }
      const delivered = journal.between(number, journal.last().number).get('rows')!
      return { written: range(10, 50 * count), delivered: [...delivered].map(Number).sort((a, b) => a - b), records }
    }

    test.each([1, 2, 3])('lists only the later rows after %i instances', count => {
      const { written, delivered } = afterInstances(count)
      expect(delivered).toEqual(written)
    })

    test('stays small after many instances, and skips no row', slow, () => {
      const { written, delivered, records } = afterInstances(20)
      expect(delivered).toEqual(expect.arrayContaining(written))
      expect(records.size).toBeLessThan(150)
    })
  })
})

describe('readRoom', () => {
  test('returns the saved values of a room in an engine, and writes nothing', slow, async () => {
    const engine = memoryEngine()
    const ann = await (await member(engine)).join('a')
    const relay = engine.relay()
    const read = (room: string) => readRoom(schema, room, { engine: { ...relay, publish: down }, path: '/rooms' })
    await ann.stock.update(sellOne, deadline)
    const before = await read('a')
    await ann.motd.write('hello', deadline)
    await add(ann, 'milk')
    const { value, position } = await read('a')
    expect(JSON.parse(JSON.stringify(value))).toEqual({ cart: ['milk'], note: '', stock: 9, motd: 'hello' })
    expect(position).not.toBe(before.position)
    expect(await read('none')).toMatchObject({ value: { stock: 10 }, position: undefined })
  })

  test('takes load, and explains other options', async () => {
    const { hooks } = revisionTable()
    await (await (await serve(hooks)).join('a')).stock.update(sellOne, deadline)
    expect(await readRoom(schema, 'a', { load: hooks.load })).toMatchObject({ value: { stock: 9 } })
    expect((await readRoom(schema, 'none', { load: hooks.load })).position).toBeUndefined()
    await expect(readRoom(schema, 'a', {})).rejects.toThrow('pass either the engine')
  })
})
