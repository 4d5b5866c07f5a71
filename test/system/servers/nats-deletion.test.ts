// Deleted rooms free their NATS streams.

import { once } from 'node:events'
import { createServer } from 'node:http'
import { readRoom, rooms } from 'meldkit/rooms'
import { memoryStorage } from 'meldkit/storage/memory'
import type { RelayEngine, Storage } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { haveServers } from '../../../scripts/servers/programs'
import { valueIfOk } from '../../../src/adapters/engine/requests'
import { claimRoom } from '../../../src/rooms/log-storage'
import { readLog } from '../../../src/rooms/room-log'
import type { RoomSession } from '../../../src/rooms/saved-storage'
import { systemClock } from '../../../src/runtime/platform'
import {
  connect,
  deadline,
  gate,
  hurried,
  items,
  join,
  pause,
  refusalOf,
  schema,
  serve,
  urlOf,
} from '../../rooms/support'
import { natsAccount, releasedServer } from './support/nats-account'

const slowly = { timeout: 60_000, interval: 20 }
const limit = { deadlineMs: 30_000 }
const onError = () => {}
const never = new Promise<never>(() => {})

/** Adds an item to a room. Resolves to the storage of its client. */
async function fill(url: string, room: string, item = room): Promise<Storage> {
  const storage = memoryStorage()
  const client = await join(`${url}/${room}`, { storage })
  expect(await client.cart.change(cart => cart.add(item)).reached('majority', deadline)).toMatchObject({ kind: 'ok' })
  await client.close()
  return storage
}

async function expectRefusal(url: string, room: string, storage: Storage): Promise<void> {
  const client = await connect(`${url}/${room}`, { storage })
  await expect.poll(() => refusalOf(client), slowly).toBe('the room was deleted')
  await client.close()
}

async function saved(engine: RelayEngine, room: string): Promise<string[]> {
  return [...(await readRoom(schema, room, { engine }).finally(engine.close)).value.cart].sort()
}

/** Claims the room `a` as a process does that takes every owner for dead. */
async function claim(engine: RelayEngine, process: string, lost: (why: Error) => void = onError) {
  onTestFinished(engine.close)
  let claims = 0
  const session = (await claimRoom({
    ...{ engine, stream: 'rooms/a', clock: systemClock, replaces: '', revision: 0 },
    ...{ lost, onError, won() {}, closed() {} },
    next: () => ({ key: `${process}.${++claims}`, address: '' }),
    mayReplace: async () => true,
  })) as RoomSession
  const put = (key: string, size = 1) => session.write([{ key, value: new Uint8Array(size) }])
  const keys = () => [...session.records.keys()].filter(key => key !== 'revision')
  async function remove(): Promise<void> {
    await put('last')
    await session.write(keys().map(key => ({ key, value: undefined })))
    await session.purge?.()
    await session.close()
  }
  return { put, keys, remove, close: session.close }
}

async function savedKeys(engine: RelayEngine): Promise<string[]> {
  const records = await readLog({ engine, stream: 'rooms/a', clock: systemClock }).finally(engine.close)
  return [...records.keys()].filter(key => key !== 'revision')
}

describe.skipIf(!haveServers('nats'))('a deleted room in NATS', () => {
  test.each([1, 3])('frees only its own streams, and can be created again, on %i servers', async size => {
    const account = await natsAccount({ size })
    const [one, two] = [await serve({ engine: account.engine() }), await serve({ engine: account.engine() })]
    const other = await serve({ engine: account.engine('meldkit-stream') })
    const neighbours = ['A', 'a-b', 'a.b', 'a_b', 'ab']
    for (const room of neighbours) await fill(one.url, room)
    await fill(other.url, 'a', 'other')
    for (const [owner, admin] of [
      [one, one],
      [one, two],
      [two, one],
    ] as const) {
      const old = await fill(owner.url, 'a')
      await owner.server.versions('a').save('Draft')
      expect([await saved(account.engine(), 'a'), await admin.server.versions('a').list()]).toMatchObject([['a'], [{}]])
      await admin.server.delete('a')
      await expectRefusal(owner.url, 'a', old)
      expect([await account.rooms(), await admin.server.list()]).toEqual([neighbours, neighbours])
    }
    for (const room of neighbours) expect(await saved(account.engine(), room)).toEqual([room])
    expect(await saved(account.engine('meldkit-stream'), 'a')).toEqual(['other'])
  })

  test('refuses its old clients after a restart, and neither they nor readers create a stream', async () => {
    const account = await natsAccount()
    const first = await serve({ engine: account.engine() })
    const old = await fill(first.url, 'a')
    await first.server.delete('a')
    await first.server.close()
    const { server, url } = await serve({ engine: account.engine() })
    const created = account.connection.subscribe('$JS.API.STREAM.CREATE.*')
    await account.connection.flush()
    await expectRefusal(url, 'a', old)
    for (const room of ['a', 'none']) {
      await expect(server.backup(room)).rejects.toThrow('there is no room')
      await expect(server.copy(room, 'b')).rejects.toThrow('there is no room')
      const read = [await saved(account.engine(), room), await server.versions(room).list(), await server.list()]
      expect(read).toEqual([[], [], []])
    }
    await account.connection.flush()
    expect(created.getReceived()).toBe(0)
    await fill(url, 'a', 'fresh')
    await expectRefusal(url, 'a', old)
    expect([await server.list(), await saved(account.engine(), 'a')]).toEqual([['a'], ['fresh']])
  })

  test('can be the first deletion of an account that has run out of streams', async () => {
    const account = await natsAccount({ streamsMax: 6 })
    const { server, url } = await serve({ engine: account.engine() })
    for (const room of ['a', 'b']) await fill(url, room)
    await expect(server.open('c')).rejects.toThrow('maximum number of streams')
    await server.delete('a')
    await fill(url, 'c')
    expect(await account.rooms()).toEqual(['b', 'c'])
  })

  test('is either whole or deleted, whichever write a crash interrupts', async () => {
    const account = await natsAccount()
    const clock = hurried(500)
    const { server, url } = await serve({ engine: account.engine(), clock, onError })
    await fill(url, 'kept')
    const outcomes = new Set<string>()
    for (let crashAt = 1, isDone = false; !isDone; crashAt++) {
      const room = `room-${crashAt}`
      const old = await fill(url, room)
      await server.versions(room).save('Draft')
      const crashed = gate()
      let left = Infinity
      const engine = account.delayed(kind => {
        if (kind !== 'read' && --left === 0) void engine.close().then(crashed.open)
        return left > 0 || never
      })
      const listener = createServer().listen(0, '127.0.0.1')
      await once(listener, 'listening')
      const admin = await rooms(schema, { server: listener, engine, clock, onError })
      left = crashAt
      isDone =
        (await Promise.race([
          admin.delete(room).then(
            () => true,
            () => false,
          ),
          crashed.opened,
        ])) === true
      left = 0
      await engine.close()
      listener.close().closeAllConnections()

      const isWhole = (await saved(account.engine(), room)).includes(room)
      outcomes.add(`${isWhole} ${(await account.rooms()).includes(room)}`)
      if (!isWhole) await expectRefusal(url, room, old)
      await fill(url, room, 'later')
      expect(await saved(account.engine(), room)).toEqual(isWhole ? ['later', room] : ['later'])
      if (!isWhole) expect(await server.versions(room).list()).toEqual([])
      await server.delete(room)
      expect(await account.rooms()).toEqual(['kept'])
    }
    expect([...outcomes].sort()).toEqual(['false false', 'false true', 'true true'])
    expect(await saved(account.engine(), 'kept')).toEqual(['kept'])
  }, 300_000)

  test('is created again only after a delayed deletion has arrived', async () => {
    const account = await natsAccount()
    const [reached, released] = [gate(), gate()]
    const engine = account.delayed(kind => kind === 'delete' && Promise.all([reached.open(), released.opened]))
    const removed = (await claim(engine, 'slow')).remove()
    await reached.opened
    const written = claim(account.engine(), 'next').then(next => next.put('new').then(next.close))
    await Promise.race([written, pause(1500)])
    released.open()
    await Promise.all([removed, written])
    expect(await savedKeys(account.engine())).toEqual(['new'])
  })

  test('keeps a stream that another process has used since the last snapshot', async () => {
    const account = await natsAccount()
    const engine = account.engine()
    const remover = engine.remover!
    const remove: typeof remover.remove = async (...all) => {
      const next = await claim(account.engine(), 'next')
      await next.put('new').then(next.close)
      return remover.remove(...all)
    }
    await (await claim({ ...engine, remover: { ...remover, remove } }, 'slow')).remove()
    expect(await savedKeys(account.engine())).toEqual(['new'])
  })

  test.each([0, 1, 2, 6])('acknowledges no write of its old owner, after %i writes in the next room', async writes => {
    const account = await natsAccount()
    let paused: Promise<void> | undefined
    const [resumed, lost] = [gate(), vi.fn()]
    const old = await claim(
      account.delayed(() => paused),
      'old',
      lost,
    )
    for (const key of ['one', 'two']) await old.put(key)
    paused = resumed.opened
    await (await claim(account.engine(), 'admin')).remove()
    const keys = Array.from({ length: writes }, (_, at) => `new ${at}`)
    const next = writes > 0 ? await claim(account.engine(), 'next') : undefined
    for (const key of keys) await next?.put(key)
    const late = old.put('late')
    resumed.open()
    await expect(late).rejects.toMatchObject({ code: 'locked' })
    expect([await savedKeys(account.engine()), lost.mock.calls.length]).toEqual([keys, 1])
    expect(await account.rooms()).toEqual(next ? ['a'] : [])
  })

  test('gets no stream from its old owner, which reconnects and closes it', async () => {
    const account = await natsAccount()
    const engine = account.engine()
    const old = await claim(engine, 'old')
    // An idle owner stops following after 5 s.
    await pause(5500)
    await (await claim(account.engine(), 'admin')).remove()
    // The engine forgets the stream here, as it does after a reconnect.
    await engine.loadSnapshot('rooms/a', limit)
    await old.close()
    await expect.poll(() => account.rooms(), slowly).toEqual([])
  })

  test.each(['claim', 'read'])('does not return through a %s that has loaded an earlier snapshot', async use => {
    const account = await natsAccount()
    const owner = await claim(account.engine(), 'owner')
    // The size of this write makes a snapshot due.
    await owner.put('secret', 300_000)
    const engine = account.engine()
    await expect.poll(async () => valueIfOk(await engine.loadSnapshot('rooms/a', limit)), slowly).toBeDefined()
    let removed: Promise<void> | undefined
    const loadSnapshot: RelayEngine['loadSnapshot'] = (...all) =>
      engine.loadSnapshot(...all).finally(() => (removed ??= owner.remove()))
    const slow = { ...engine, loadSnapshot }
    expect((use === 'claim' ? (await claim(slow, 'slow')).keys() : await savedKeys(slow)).length).toBe(0)
  })

  test('stays deleted for a server of 0.3, and is freed once none runs', async () => {
    const [account, release] = [await natsAccount(), await releasedServer('7355b2a')]
    const engine = release.natsRelay(account.options)
    const before = await release.rooms(release.schema, { port: 0, host: '127.0.0.1', engine, onError })
    onTestFinished(before.close)
    const [a, b] = [await fill(urlOf(before), 'a'), await fill(urlOf(before), 'b')]
    for (const room of ['a', 'b']) await before.versions(room).save('Draft')
    await before.delete('b')
    const { server, url } = await serve({ engine: account.engine() })
    expect(await saved(account.engine(), 'a')).toEqual(['a'])
    // That release would not notice the removal of a stream that it has used.
    await server.delete('a')
    await expectRefusal(urlOf(before), 'a', a)
    expect(await account.rooms()).toEqual(['a', 'a~versions', 'b', 'b~versions'])
    await before.close()
    for (const room of ['a', 'b']) await server.delete(room)
    await expectRefusal(url, 'b', b)
    expect(await account.rooms()).toEqual([])

    const again = { port: 0, host: '127.0.0.1', engine: release.natsRelay(account.options), onError }
    const back = await release.rooms(release.schema, again)
    onTestFinished(back.close)
    await expectRefusal(urlOf(back), 'a', a)
    expect(await back.list()).toEqual([])
    await fill(urlOf(back), 'a', 'by 0.3')
    await fill(url, 'b', 'by 0.4')
    await server.close()
    expect([await saved(account.engine(), 'a'), items(await join(`${urlOf(back)}/b`))]).toEqual([
      ['by 0.3'],
      ['by 0.4'],
    ])
  })

  test('keeps its stream if the user may not delete streams', async () => {
    const account = await natsAccount({ denied: ['$JS.API.STREAM.DELETE.*'] })
    const { server, url } = await serve({ engine: account.engine() })
    const old = await fill(url, 'a')
    await server.delete('a')
    await expectRefusal(url, 'a', old)
    await fill(url, 'a', 'fresh')
    expect(await saved(account.engine(), 'a')).toEqual(['fresh'])
  })
})
