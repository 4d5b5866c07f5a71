// The server's own stores in a cluster share one copy of each room. The server has no listener, and its time is fake.

import { memoryEngine } from 'meldkit/engine/memory'
import type { RoomServerOptions } from 'meldkit/rooms'
import type { Store } from 'meldkit/store'
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { cluster } from '../../src/rooms/cluster/cluster'
import { serve } from '../../src/rooms/rooms'
import { contextOf } from '../../src/rooms/server-stores'
import type { Lobby } from '../../src/rooms/visit'
import { preload } from '../support/lazy-code'
import { errorNaming } from '../support/naming'
import { fakeClock, finish, pass, tracked } from './fake-time'
import { schema as all } from './schema'

const schema = { cart: all.cart, here: all.here, stock: all.stock }
type Schema = typeof schema

beforeAll(() => preload())

async function start(options: RoomServerOptions = {}) {
  const [clock, engine, onError, stop] = [fakeClock('setImmediate'), memoryEngine(), vi.fn(), vi.fn(async () => {})]
  let lobby!: Lobby
  async function openEntrance(_: unknown, given: Lobby) {
    lobby = given
    return { address: () => undefined, url: () => 'ws://127.0.0.1:1', listenApart: async () => '', stop }
  }
  const given = { clock, onError, engine: engine.relay(), idle: '1s', ...options } as const
  const server = await finish(serve<Schema>(schema, given, { openEntrance, cluster }))
  onTestFinished(async () => {
    engine.heal()
    await finish(server.close())
  })
  const held = () => lobby.registry.all().find(([name]) => name === 'a')![1]
  return {
    ...{ server, engine, onError, lobby, held, stop },
    open: () => finish(server.open('a')),
    own: () => held().room.opened!.store as unknown as Store<Schema>,
  }
}

const add = ({ cart }: Store<Schema>, item: string) => cart.change(edit => edit.add(item))

test('users share a copy, which keeps its room open only while it has users, and ends with the room', async () => {
  const { server, open, held, own, onError, stop } = await start()
  const [first, second] = await finish(Promise.all([server.open('a'), server.open('a')]))
  await finish(first.close())
  await pass(1500)
  expect(held().room.holdings()).toMatchObject([{ connection: { isServer: true } }])
  await finish(second.close())
  add(own(), 'tea')
  const third = await open()
  expect([...third.cart.value]).toEqual(['tea'])
  expect(contextOf(third)).toBe(contextOf(first))
  await pass(1500)
  expect(server.status()).toMatchObject({ rooms: 1, clients: 0, unsavedWrites: 0, isReady: true })
  await finish(third.close())
  await pass(1500)
  expect([server.openRooms(), contextOf(first).isClosed, server.status().memoryBytes]).toEqual([[], true, 0])
  await finish(server.close())
  expect([onError.mock.calls, stop.mock.calls.length, server.status().isReady]).toEqual([[], 1, false])
})

test('a copy in use follows its room when that is opened again, and a new user waits for that', async () => {
  const { server, open, held, own, onError } = await start()
  const first = await open()
  await finish(held().evict())
  add(first, 'tea')
  const second = await open()
  expect(Date.now()).toBeLessThan(1000)
  expect(contextOf(second)).toBe(contextOf(first))
  await pass(1500)
  expect([...own().cart.value]).toEqual(['tea'])
  await finish(Promise.all([first.close(), second.close()]))
  await pass(1500)
  expect([server.openRooms(), onError.mock.calls]).toEqual([[], []])
})

test('a copy whose last user leaves while it is disconnected does not open its room again', async () => {
  const { server, open, held } = await start()
  const store = await open()
  await finish(held().evict())
  await finish(store.close())
  await pass(500)
  expect([server.openRooms(), contextOf(store).isClosed]).toEqual([[], true])
})

test('after a room is deleted, a new user gets an empty copy, which outlasts the old one', async () => {
  const { server, open } = await start()
  const old = await open()
  add(old, 'tea')
  await pass(10)
  await finish(server.delete('a'))
  await pass(500)
  const fresh = await open()
  expect([[...fresh.cart.value], contextOf(old).isClosed]).toEqual([[], false])
  await finish(old.close())
  expect(contextOf(old).isClosed).toBe(true)
  expect(contextOf(await open())).toBe(contextOf(fresh))
})

test('a room that does not answer its first user is an error, and is released', async () => {
  const { server, open, lobby } = await start()
  const held = await finish(lobby.registry.hold('a'))
  vi.spyOn(held.room, 'connect').mockResolvedValue({ frame() {}, closed() {} })
  held.release()
  await expect(open()).rejects.toThrow(errorNaming('failed', 'room a'))
  await pass(1500)
  expect(server.openRooms()).toEqual([])
  await open()
})

test.each([true, false])(
  'a later user polls each second, and waits 15 s at most (an answer comes: %s)',
  async isAnswered => {
    const { server, open, held } = await start()
    const first = await open()
    const { connection } = held().room.holdings()[0]!
    const late: Uint8Array[] = []
    const send = vi.spyOn(connection, 'send').mockImplementation(frame => void late.push(frame.slice()))
    vi.spyOn(held().room, 'connect').mockResolvedValue({ frame() {}, closed() {} })
    const take = vi.spyOn(contextOf(first), 'take')
    const second = server.open('a')
    const opening = tracked(second)
    await pass(1500)
    expect([
      opening.state,
      (take.mock.calls as [{ kind: string }][]).filter(([{ kind }]) => kind === 'poll').length,
    ]).toEqual(['pending', 2])
    if (isAnswered) {
      send.mockRestore()
      for (const frame of late) connection.send(frame)
    }
    await pass(isAnswered ? 0 : 13_500)
    expect(opening.state).toEqual(isAnswered ? 'done' : errorNaming('failed', 'room a', 'not answered'))
    await finish(Promise.all([first.close(), isAnswered && (await second).close()]))
    await pass(1500)
    expect(server.openRooms()).toEqual([])
  },
)

test.each([true, false])('close waits for the changes since its open (the engine returns: %s)', async returns => {
  const { server, open, engine, onError } = await start()
  const writer = await open()
  engine.cut()
  add(writer, 'tea')
  const reader = await open()
  const closing = [writer, reader].map(store => tracked(store.close()))
  await pass(100)
  expect(closing.map(({ state }) => state)).toEqual(['pending', 'done'])
  expect(server.status()).toMatchObject({ unsavedWrites: 1 })
  if (returns) engine.heal()
  await pass(returns ? 500 : 15_000)
  expect(closing[0]!.state).toBe('done')
  expect(onError.mock.calls.filter(([{ message }]) => message.includes('was closed before'))).toEqual(
    returns ? [] : [[errorNaming('failed', 'a'), 'a']],
  )
})

test('a closed store refuses changes and loses its listeners and weak values, while other users go on', async () => {
  const { open } = await start()
  const [first, second] = [await open(), await open()]
  const [early, ended, late, other] = [vi.fn(), vi.fn(), vi.fn(), vi.fn()]
  first.cart.subscribe(early)
  second.cart.subscribe(ended)()
  second.cart.subscribe(other)
  second.here.change(here => here.set('second'))
  await finish(first.close())
  first.cart.subscribe(late)
  add(second, 'tea')
  await pass()
  expect([early, ended, late, other].map(({ mock }) => mock.calls.length)).toEqual([0, 0, 0, 1])
  expect(() => add(first, 'milk')).toThrow(errorNaming('closed', 'server.open'))
  for (const request of [first.synced(), first.stock.update(stock => stock - 1)])
    await expect(request).rejects.toMatchObject({ code: 'closed' })
  expect([...first.cart.value]).toEqual(['tea'])
  expect([...second.here.value.values()]).toEqual(['second'])
  await finish(second.close())
  expect([...second.here.value.values()]).toEqual([])
})

test('a server that closes saves and closes its stores, and keeps no timer that holds the process', async () => {
  const { server, open, onError, lobby } = await start()
  const store = await open()
  add(store, 'tea')
  await finish(server.close())
  expect([contextOf(store).isClosed, server.openRooms(), onError.mock.calls]).toEqual([true, [], []])
  expect((lobby.clock as ReturnType<typeof fakeClock>).holding()).toBe(0)
  await expect(open()).rejects.toMatchObject({ code: 'closed' })
})
