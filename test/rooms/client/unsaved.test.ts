// A client keeps its work until the server has saved it. That the server has accepted it is not enough.

import { eventual, pnCounter, quorum, register, strong } from 'meldkit'
import { roomClient } from 'meldkit/rooms/client'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { action, actionsOf, callsOf, open, type Store, savedByServer } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { expect, onTestFinished, test } from 'vitest'
import { z } from 'zod'
import { localLocks } from '../../../src/rooms/client/host'
import { slow } from '../../support/depth'

const schema = { count: eventual(pnCounter()), stock: strong(register(0)), votes: quorum(pnCounter()) }
const actions = actionsOf(schema)({ add: action(z.number(), ({ edit }, by) => edit.count.increment(by)) })
type Room = Store<typeof schema>

function disks(): (name: string) => MemoryStorage {
  const all = new Map<string, MemoryStorage>()
  return name => all.set(name, all.get(name) ?? memoryStorage(name)).get(name)!
}

async function world() {
  const storage = disks()
  const app = await testRooms(schema, { storage, actions, onError() {} })
  onTestFinished(() => app.close())
  const device = disks()
  const locks = { ...localLocks(), query: async () => ({}) }
  function newClient() {
    const client = roomClient({
      url: 'ws://127.0.0.1',
      storage: device,
      paths: { events: { schema } },
      clock: app.clock,
      tabs: { locks },
      transport: (_, { room }) => app.transport(room),
    })
    onTestFinished(() => client.close())
    return client
  }
  /** Advances the clock until `work` has ended. */
  async function finish<T>(work: Promise<T>): Promise<T> {
    let isDone = false
    const done = work.finally(() => (isDone = true))
    while (!isDone) await app.advance(250)
    return done
  }
  const client = newClient()
  const room = await client.events.open('jazz')
  await app.advance('1s')
  return { app, disk: storage('jazz'), client, room, newClient, finish }
}

const change = (room: Room) => room.count.change(count => count.increment())

async function importOne(room: Room): Promise<void> {
  const source = await open(schema)
  change(source)
  room.import(source.export())
  await source.close()
}

const kept: [string, (room: Room) => unknown][] = [
  ['a change', change],
  ['an import', importOne],
  ['a queued call', room => callsOf<typeof actions>(room).add(1, { otherwise: 'queue' })],
]
const running: [string, (room: Room) => Promise<{ kind: string }>][] = [
  ['a call', room => callsOf<typeof actions>(room).add(1, { deadline: '5m' })],
  ['a strong change', room => room.stock.update(stock => stock + 1, { deadline: '5m' })],
  ['a quorum change', room => room.votes.change(votes => votes.increment(), { deadline: '5m' })],
]

test.each([...kept, ...running])('signOut and savedByServer wait until %s is saved', slow, async (_, write) => {
  const { app, disk, client, room, finish } = await world()
  disk.hold()
  void write(room)
  await app.advance(100)
  const early = await finish(Promise.all([client.signOut(), savedByServer(room, { deadline: '1s' })]))
  const saved = savedByServer(room)
  disk.release()
  expect(early).toMatchObject([{ kind: 'failed' }, { kind: 'failed' }])
  expect(await finish(saved)).toMatchObject({ kind: 'ok' })

  disk.hold()
  void write(room)
  await app.advance(100)
  const signingOut = client.signOut()
  await app.advance('2s')
  disk.release()
  expect(client.status().isSignedOut).toBe(false)
  expect(await finish(signingOut)).toMatchObject({ kind: 'ok' })
})

test.each(kept)('%s of a closed room returns to a server that has lost it', slow, async (_, write) => {
  const { app, disk, client, room, newClient, finish } = await world()
  disk.failWith(new Error('no space left'))
  void write(room)
  await app.advance('1s')
  await finish(client.close())
  const next = newClient()
  await app.advance('10s')
  expect(next.status().unsent).toMatchObject([{ room: 'jazz', count: 1 }])
  await finish(app.server.close().catch(() => {}))
  disk.failWith(undefined)
  await app.restart()
  await app.advance('1m')
  expect([(await app.client('jazz')).count.value, next.status().unsent]).toEqual([1, []])
})

test('a room keeps returning a change that a restored server has not saved again', slow, async () => {
  const { app, disk, client, room, newClient, finish } = await world()
  const backup = await app.server.backup('jazz')
  change(room)
  await app.advance('5s')
  await app.offline()
  await finish(app.server.restore('jazz', backup))
  await finish(app.server.open('jazz'))
  await app.advance('1s')
  disk.failWith(new Error('no space left'))
  await app.online()
  await app.advance('2s')
  expect(await finish(client.signOut())).toMatchObject({ kind: 'failed' })

  await finish(client.close())
  await finish(app.server.close().catch(() => {}))
  disk.failWith(undefined)
  await app.restart()
  const next = newClient()
  await app.advance('1m')
  expect([(await app.client('jazz')).count.value, next.status().unsent]).toEqual([1, []])
  expect(await finish(next.signOut())).toMatchObject({ kind: 'ok' })
})

test.each(running)('an unused room stays open while %s runs', slow, async (_, write) => {
  const { app, disk, room, finish } = await world()
  disk.hold()
  const outcome = write(room)
  await room.close()
  await app.advance('40s')
  disk.release()
  expect(await finish(outcome)).toMatchObject({ kind: 'ok' })
  await app.advance('30s')
  expect(() => change(room)).toThrow(/closed/)
})

test('savedByServer refuses a store without a server', async () => {
  const store = await open(schema)
  await expect(savedByServer(store)).rejects.toThrow('this store has no server')
  await expect(savedByServer({} as never)).rejects.toThrow('expected an open store')
  await store.close()
})
