// A request opens a room, uses it and closes it, on a server with an engine.
// @module-tag slow

import { eventual, lwwMap } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import type { RoomServer } from 'meldkit/rooms'
import { action, actionsOf, callsOf, type Store } from 'meldkit/store'
import { describe, expect, test, vi } from 'vitest'
import { z } from 'zod'
import { fieldBehind } from '../../src/guarantees/eventual/handle'
import { shownOf } from '../../src/protocol/kernel/outbox-context'
import { contextOf } from '../../src/rooms/server-stores'
import { member, two } from './members'
import {
  type Client,
  deadline,
  gate,
  items,
  type Options,
  pause,
  type Schema,
  schema,
  sellOne,
  serve,
  until,
} from './support'

async function request<T>(server: RoomServer<Schema>, work: (room: Client) => T): Promise<Awaited<T>> {
  const room = await server.open('a')
  try {
    return await work(room)
  } finally {
    await room.close()
  }
}

const add = (item: string) => (room: Client) => room.cart.change(cart => cart.add(item))
const writers = (room: Client): number => shownOf(contextOf(room).state(), 'eventual').seen.ids.length

describe.each(['this', 'another'])('in a room of %s process', where => {
  async function start(options: Options = {}) {
    const [owner, second] = await two(options)
    await request(owner.server, items)
    const [here, there] = where === 'this' ? [owner, second] : [second, owner]
    return { owner, second, server: here.server, errors: here.errors, other: there.server }
  }

  test('requests share one copy and one writer, in turns and at once', async () => {
    const { server } = await start()
    const copies = new Set<unknown>()
    const run = (item: number) => request(server, room => copies.add(contextOf(room)) && add(`${item}`)(room))
    await Promise.all(Array.from({ length: 100 }, (_, i) => run(i)))
    for (const i of [100, 101]) await run(i)
    expect(await request(server, room => [copies.size, writers(room), items(room).length])).toEqual([1, 1, 102])
  })

  test('a request sees the changes that the room has not sent yet', async () => {
    const onOpen = vi.fn()
    const { server } = await start({ onOpen })
    const own: Client = onOpen.mock.lastCall?.[0].store
    for (let i = 1; i <= 3; i++) {
      add(`${i}`)(own)
      own.note.change(note => note.insert(0, 'x'))
      expect(await request(server, room => [items(room).length, room.note.value.length])).toEqual([i, i])
    }
  })

  test('concurrent requests sell each item once, and close waits for a running call', async () => {
    const actions = actionsOf(schema)({ put: action(z.string(), ({ edit }, item) => void edit.cart.add(item)) })
    const { server } = await start({ actions })
    const sell = (room: Client) => room.stock.update(sellOne, deadline).then(({ kind }) => kind, String)
    const sales = await Promise.all(Array.from({ length: 12 }, () => request(server, sell)))
    expect(sales.filter(kind => kind === 'ok')).toHaveLength(10)
    const done = vi.fn()
    await request(server, room => void callsOf<typeof actions>(room).put('milk').then(done))
    expect(done).toHaveBeenCalledWith(expect.objectContaining({ kind: 'ok' }))
  })

  test('close waits for the engine, but not for the changes of earlier requests', async () => {
    const { server, owner } = await start()
    const room = await server.open('a')
    const saving = gate()
    owner.faults.saving = saving.opened
    const receipt = add('milk')(room)
    const closed = vi.fn()
    const closing = room.close().then(closed)
    expect(await request(server, items)).toEqual(['milk'])
    await pause(30)
    expect(closed).not.toHaveBeenCalled()
    saving.open()
    await closing
    expect(receipt.state().by).toEqual(['server'])
  })

  test('a closed store refuses changes and withdraws its presence, while another one still works', async () => {
    const { server, owner } = await start()
    const [first, second, ann] = await Promise.all([server.open('a'), server.open('a'), owner.join('a')])
    first.here.change(here => here.set('Bot'))
    await until(() => ann.here.value.size === 1)
    await Promise.all([first.close(), first.close()])
    expect(() => add('late')(first)).toThrow('This store is closed')
    await expect(first.stock.update(sellOne)).rejects.toThrow('This store is closed')
    add('milk')(second)
    await until(() => ann.here.value.size === 0 && items(ann).join() === 'milk')
  })

  test('an open store keeps the room open, and an unused copy closes with it', async () => {
    const onClose = vi.fn()
    const { server, other } = await start({ idle: 40, onClose })
    await request(server, items)
    const room = await server.open('a')
    onClose.mockClear()
    await pause(120)
    expect(onClose).not.toHaveBeenCalled()
    await room.close()
    await until(() => contextOf(room).isClosed && server.status().memoryBytes + other.status().memoryBytes === 0)
    await until(() => onClose.mock.calls.length === 1)
  })

  test('an unused copy returns nothing to a restored or deleted room', async () => {
    const { server, other } = await start()
    await request(server, add('old'))
    const backup = await server.backup('a')
    await request(server, room => add('new')(room) && room.stock.update(sellOne, deadline))
    await other.restore('a', backup)
    expect(await request(server, items)).toEqual(['old'])
    expect(await request(server, room => room.stock.read(deadline))).toMatchObject({ value: 10 })
    await other.delete('a')
    expect(await request(server, items)).toEqual([])
  })

  test('a store that is open during a deletion does not affect later requests', async () => {
    const { server, other } = await start()
    await request(server, add('old'))
    const old = await server.open('a')
    await other.delete('a')
    await request(server, add('new'))
    await old.close()
    expect(await request(server, items)).toEqual(['new'])
  })

  test('an open store and new requests follow the room to another process', async () => {
    const { server, second } = await start()
    const room = await server.open('a')
    add('before')(room)
    await request(second.server, ({ members }) => members.acceptLoss())
    add('during')(room)
    await request(server, add('after'))
    await room.close()
    expect(second.server.openRooms()).toEqual(['a'])
    expect(await request(second.server, room => [...items(room), writers(room)])).toEqual([
      'after',
      'before',
      'during',
      1,
    ])
  })
})

test.each([true, false])('requests continue when the owner exits (a store is open: %s)', async isOpen => {
  const [owner, { server }] = await two()
  await request(owner.server, add('first'))
  const room = await server.open('a')
  add('second')(room)
  if (!isOpen) await room.close()
  await Promise.all([owner.server.close(), request(server, add('third'))])
  await room.close()
  expect(await request(server, items)).toEqual(['first', 'second', 'third'])
})

test('copies count in the memory budget, and unused ones close when it is tight', async () => {
  const engine = memoryEngine()
  const owner = await member(engine)
  const { server } = await member(engine, { budget: { memoryBytesMax: 2 ** 20 } })
  await owner.server.open('a')
  add('x'.repeat(2 ** 20))(await owner.server.open('b'))
  await (await owner.server.open('b')).synced()
  const unused = await request(server, contextOf)
  expect(unused.isClosed).toBe(false)
  const used = contextOf(await server.open('b'))
  expect([unused.isClosed, used.isClosed]).toEqual([true, false])
})

test.each([true, false])('close ends the subscriptions of that store only (with an engine: %s)', async hasEngine => {
  const withRows = { ...schema, cards: eventual(lwwMap<number>()) }
  const { server } = await serve(hasEngine ? { engine: memoryEngine().relay() } : {}, withRows)
  const first = (await server.open('a')) as unknown as Store<typeof withRows>
  const second = (await server.open('a')) as unknown as typeof first
  const ended = vi.fn()
  const kept = vi.fn()
  for (const source of [first, first.cards, first.cards.rows({ prefix: 'x' }), first.stock]) source.subscribe(ended)
  first.subscribeStatus(ended)
  second.cards.subscribe(kept)
  await first.close()
  first.cards.subscribe(ended)
  second.cards.change(cards => cards.set('x', 1))
  await second.stock.update(sellOne, deadline)
  expect([ended.mock.calls.length, kept.mock.calls.length]).toEqual([0, 1])
  expect(fieldBehind(second.note)?.context).toBe(contextOf(second))
})
