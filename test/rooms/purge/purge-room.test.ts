// The effects of a purge on stores, versions, feeds and calls, and its errors. `secrets.test.ts` covers the data types.

import { causal, eventual, lwwMap, lwwRegister, orMap, quorum, strong, struct, text } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import type { OperatedRoomServer } from 'meldkit/rooms'
import { evolve, removed } from 'meldkit/schema'
import { levelStorage } from 'meldkit/storage/abstract-level'
import { memoryStorage } from 'meldkit/storage/memory'
import { action, actionsOf, callsOf, type RelayEngine } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { MemoryLevel } from 'memory-level'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { slow } from '../../support/depth'
import { errorNaming } from '../../support/naming'
import { inWorld } from '../../support/world/world'
import { feedTable } from '../feeds/feed-table'
import { member, two } from '../members'
import { serverOf, slicingClock } from '../stored-rooms'
import { deadline, gate, hurried, pause, revisionTable, sellOne, serve, table, until } from '../support'
import { purgeRoom } from './support/purging'
import { secretOf, secretsIn, withoutCompression } from './support/secrets'

const schema = { notes: eventual(lwwMap<string>()), posts: causal(lwwMap<string>()), seats: strong(lwwMap<string>()) }
const bytesIn = (records: ReadonlyMap<string, Uint8Array>): Uint8Array => Buffer.concat([...records.values()])

/** Returns a server on one storage, whose room `a` has a deleted secret. */
async function withSecret(options = {}) {
  const storage = memoryStorage()
  const server = await serverOf(schema, { storage: name => (name === 'a' ? storage : memoryStorage()), ...options })
  const room = await server.open('a')
  await room.notes.change(notes => notes.set('a', secretOf(1))).reached('saved', deadline)
  room.notes.change(notes => notes.set('b', 'x'.repeat(100_000)))
  await room.notes.change(notes => notes.delete('a')).reached('saved', deadline)
  return { server, room, storage }
}

describe('a purge erases deleted content', () => {
  test('in memory', async () => {
    const served = await serve()
    await purgeRoom(served, served)
  })

  test('in LevelDB', slow, async () => {
    const db = new MemoryLevel<string, Uint8Array>({ valueEncoding: 'view' })
    const served = await serve({ storage: room => levelStorage(db.sublevel(room) as never) })
    await purgeRoom(served, served, async () => Buffer.concat(await db.values().all()))
  })

  test('in what save receives', slow, async () => {
    const { rows, hooks } = revisionTable()
    const served = await serve({ ...hooks, saveAfter: 0 })
    await purgeRoom(served, served, () => Buffer.concat(Array.from(rows.values(), ({ bytes }) => bytes)))
  })

  test.each(['owns', 'does not own'])('in an engine, from a process that %s the room', slow, async who => {
    const [one, other] = await two()
    await purgeRoom(one, who === 'owns' ? one : other)
  })

  test('in a closed room, without opening it', async () => {
    const onOpen = vi.fn()
    const { server, room, storage } = await withSecret({ idle: 0, onOpen })
    await room.close()
    await until(() => server.openRooms().length === 0)
    expect(secretsIn(bytesIn(storage.records()))).toEqual([1])
    await server.purge('a')
    expect([secretsIn(bytesIn(storage.records())), onOpen.mock.calls.length]).toEqual([[], 1])
  })
})

describe('while a purge runs', () => {
  /** Starts a purge, and stops it before its first slice. The store keeps the history of the deleted text. */
  async function halfPurged() {
    withoutCompression()
    const own = { ...schema, note: causal(text()) }
    const [storage, reached, resumed] = [memoryStorage(), gate(), gate()]
    const clock = slicingClock(() => {
      reached.open()
      return resumed.opened
    })
    const options = { storage: (name: string) => (name === 'a' ? storage : memoryStorage()) }
    const server = await serverOf(own, { ...options, clock })
    const room = await server.open('a')
    room.note.change(note => note.insert(0, secretOf(1)))
    room.note.change(note => note.delete(0, note.length))
    const purging = server.purge('a')
    await reached.opened
    const reopened = async () => (await serverOf(own, options)).open('a')
    return {
      server,
      room,
      purging,
      reopened,
      resume: resumed.open,
      stored: () => secretsIn(bytesIn(storage.records())),
    }
  }

  test('an open store keeps its changes and listeners, and does not save the deleted content again', async () => {
    const { room, purging, resume, stored } = await halfPurged()
    const listener = vi.fn()
    room.note.subscribe(listener)
    const receipt = room.note.change(note => note.insert(0, secretOf(2)))
    expect(await receipt.reached('saved', { deadline: 20 })).toMatchObject({ kind: 'unknown' })
    resume()
    await purging
    expect(await receipt.reached('saved', deadline)).toMatchObject({ kind: 'ok' })
    expect(stored()).toEqual([2])
    room.note.change(note => note.insert(0, '!'))
    await until(() => listener.mock.lastCall?.[0] === `!${secretOf(2)}`)
  })

  test.each(['room', 'server'] as const)('closing the %s waits until the changes are saved', slow, async what => {
    const started = await halfPurged()
    started.room.note.change(note => note.insert(0, secretOf(2)))
    const closing = started[what].close().then(started.stored)
    setTimeout(started.resume, 20)
    expect(await closing).toEqual([2])
    await started.purging.catch(error => expect(error.code).toBe('closed'))
    await started.server.close()
    expect((await started.reopened()).note.value).toBe(secretOf(2))
  })

  test('a strong change is not confirmed, and can be retried', async () => {
    const { room, purging, resume } = await halfPurged()
    const sell = (options = {}) => room.seats.change(seats => seats.set(`${seats.size}`, 'sold'), options)
    const selling = sell()
    resume()
    const [first] = await Promise.all([selling, purging])
    expect(first.kind === 'unknown' ? await sell({ operation: first.operation }) : first).toMatchObject({ kind: 'ok' })
    expect(await room.seats.read()).toMatchObject({ value: { size: 1 } })
  })

  test('server.open waits, so that its strong changes are confirmed', async () => {
    const { server, resume } = await halfPurged()
    const selling = server.open('a').then(({ seats }) => seats.change(map => map.set('a', 'sold')))
    setTimeout(resume, 20)
    expect(await selling).toMatchObject({ kind: 'ok' })
  })

  test('acceptLoss waits, because the next instance would not know of it', async () => {
    const { room, resume } = await halfPurged()
    const order: string[] = []
    const accepting = room.members.acceptLoss().then(() => order.push('accepted'))
    await pause(20)
    order.push('purged')
    resume()
    await accepting
    expect(order).toEqual(['purged', 'accepted'])
  })

  test('other rooms keep working', async () => {
    const { server, resume } = await halfPurged()
    const { notes } = await server.open('b')
    expect(await notes.change(map => map.set('a', 'b')).reached('saved', deadline)).toMatchObject({ kind: 'ok' })
    resume()
  })
})

test('a store closes without an error once its changes are saved, although more purges wait', slow, () =>
  inWorld({}, async world => {
    const [disk, onError] = [world.disk(), vi.fn()]
    const server = (await world.rooms(schema, { at: world.address(), disk, onError })) as OperatedRoomServer<
      typeof schema
    >
    const room = await world.wait(server.open('doc'))
    await world.wait(room.notes.change(notes => notes.set('a', 'old')).reached('saved'))
    disk.delayMs = 600
    const purges = Array.from({ length: 12 }, () => server.purge('doc'))
    await world.wait(purges[0]!)
    room.notes.change(notes => notes.set('b', 'new'))
    await world.wait(room.close())
    expect(onError).not.toHaveBeenCalled()
    const copy = await world.rooms(schema, { at: world.address(), disk: disk.copy() })
    await world.wait(Promise.all(purges))
    expect((await world.wait(copy.open('doc'))).notes.value.get('b')).toBe('new')
  }),
)

test('a server in memory still expects the loss of what its predecessor had sold', slow, async () => {
  const storage = memoryStorage()
  const ann = await (await serve()).join('a', { storage })
  await ann.stock.update(sellOne, deadline)
  await ann.close()
  await pause(5)
  const { server, join } = await serve()
  const room = await server.open('a')
  await room.cart.change(cart => cart.add('milk')).reached('saved', deadline)
  await server.purge('a')
  const back = await join('a', { storage })
  expect(await back.stock.update(sellOne, deadline)).toMatchObject({ kind: 'ok', value: 9 })
})

test('with keepVersions, only the removed versions are erased', async () => {
  const { rows, hooks } = table()
  const { server, room } = await withSecret({ ...hooks, storage: undefined, saveAfter: 0 })
  const versions = server.versions('a')
  const [first] = [await versions.save(secretOf(2)), await versions.save(secretOf(3))]
  await versions.remove(first.id)
  await server.purge('a', { keepVersions: true })
  expect(secretsIn(bytesIn(rows))).toEqual([3])
  expect((await versions.at((await versions.list())[0]!.id)).notes.size).toBe(room.notes.value.size)
})

test.each(['open', 'closed'])(
  'a feed that is behind loses the keys of deleted rows if the room is %s',
  slow,
  async state => {
    const copy = feedTable<typeof schema>(['notes'])
    const errors: unknown[] = []
    const options = { feeds: { copy: copy.feed }, idle: 0, onError: (error: unknown) => errors.push(error) }
    const { server, room, storage } = await withSecret(options)
    room.notes.change(notes => notes.set(secretOf(2), 'row'))
    await until(() => Object.keys(copy.rowsOf('a')).length === 2)
    copy.faults.before = () => Promise.reject(new Error('down'))
    await room.notes.change(notes => notes.delete(secretOf(2))).reached('saved', deadline)
    await until(() => errors.length > 0)
    if (state === 'closed') await room.close()
    await until(() => state === 'open' || server.openRooms().length === 0)
    copy.faults.before = () => {}
    await server.purge('a')
    await until(() => Object.keys(copy.rowsOf('a')).join() === 'notes/b')
    expect([secretsIn(bytesIn(storage.records())), new Set(errors.map(String))]).toEqual([[], new Set(['Error: down'])])
  },
)

test('the results of calls are erased, and a call whose result was erased does not run again', async () => {
  let runs = 0
  const actions = actionsOf(schema)({
    echo: action(z.number(), (_, number) => {
      runs++
      if (number === 2) throw new Error(secretOf(number))
      return secretOf(number)
    }),
  })
  await using app = await testRooms(schema, { actions })
  const ann = await app.client('a')
  await app.throttle(ann, { down: 1 })
  const calls = [1, 2].map(number => callsOf<typeof actions>(ann).echo(number))
  await app.advance(100)
  expect(secretsIn(await app.server.backup('a'))).toEqual([1, 2])
  await app.offline(ann)
  await app.server.purge('a')
  expect(secretsIn(await app.server.backup('a'))).toEqual([])
  await app.throttle(ann, {})
  await app.online(ann)
  expect(await Promise.all(calls)).toMatchObject([{ kind: 'unknown' }, { kind: 'failed' }])
  expect(runs).toBe(2)
})

describe('the report names', () => {
  const Row = { name: lwwRegister('') }
  const first = {
    rows: eventual(orMap(struct({ ...Row, phone: text() }))),
    seats: strong(orMap(struct({ ...Row, phone: text() }))),
    local: causal(text()),
    sold: strong(lwwMap<string>()),
    votes: quorum(lwwMap<string>()),
  }

  async function skippedWith(next: object): Promise<readonly string[]> {
    const { hooks } = table()
    const old = await serverOf(first, hooks)
    const room = await old.open('a')
    for (const { change } of [room.rows, room.seats]) await change(rows => rows.at('a').phone.insert(0, '555'))
    for (const { change } of [room.sold, room.votes]) await change(map => map.set('a', 'b'))
    room.local.change(local => local.insert(0, 'text'))
    await old.close()
    const server = await serverOf(next as never, hooks)
    const { skipped } = await server.purge('a')
    await server.close()
    // Skipped data is unchanged.
    const again = await (await serverOf(first, hooks)).open('a')
    expect([again.local.value, again.rows.value.get('a')?.phone]).toEqual(['text', '555'])
    for (const { read } of [again.seats, again.sold, again.votes])
      expect(await read()).toMatchObject({ value: { size: 1 } })
    return skipped
  }

  test('the fields that the schema lacks', async () => {
    const next = { rows: eventual(orMap(struct(Row))), seats: strong(orMap(struct(Row))) }
    expect(await skippedWith(next)).toEqual(['local', 'rows.phone', 'seats.phone', 'sold', 'votes'])
  })

  test('the fields that a migration has removed', async () => {
    const next = evolve(first, { local: removed(), sold: removed(), votes: removed() })
    expect(await skippedWith(next)).toEqual(['local', 'sold', 'votes'])
  })

  test('a record of a newer release, which stays', async () => {
    const { server, room, storage } = await withSecret({ idle: 0 })
    await room.close()
    await until(() => server.openRooms().length === 0)
    const [, bytes] = [...storage.records()].find(([key]) => /^eventual\/\d/.test(key))!
    const newer = Uint8Array.from(bytes, (byte, i) => (i === 1 ? 99 : byte))
    const session = await storage.open()
    if ('records' in session) await session.write([{ key: 'eventual/99', value: newer }]).then(session.close)
    expect(await server.purge('a')).toEqual({ skipped: ['record eventual/99'] })
    expect(storage.records().get('eventual/99')).toEqual(newer)
  })

  test('the records of kept repairs', slow, async () => {
    const { server, room, storage } = await withSecret({ idle: 0 })
    await room.close()
    await until(() => server.openRooms().length === 0)
    const changes = ['repairs/eventual', 'repairs/eventual/1'].map(key => ({ key, value: Uint8Array.of(1) }))
    const session = await storage.open()
    if ('records' in session) await session.write(changes).then(session.close)
    expect(await server.purge('a')).toEqual({ skipped: changes.map(({ key }) => `record ${key}`) })
  })
})

describe('a purge changes nothing', () => {
  test.each([null, true, { keepVersion: true }, { keepVersions: 'yes' }])('with the options %j', async options => {
    const { server } = await withSecret({ storage: undefined })
    await server.versions('a').save('Draft')
    await expect(server.purge('a', options as never)).rejects.toThrow(errorNaming('argument', 'keepVersions'))
    expect(await server.versions('a').list()).toHaveLength(1)
  })

  test('without the room', async () => {
    const { server } = await serve()
    await (await server.open('gone')).close()
    await server.delete('gone')
    for (const name of ['none', 'gone']) await expect(server.purge(name)).rejects.toThrow('there is no room')
    await expect(server.purge('a~versions')).rejects.toThrow(errorNaming('argument', 'room name'))
    expect(await server.list()).toEqual([])
  })

  test('if a record is damaged', slow, async () => {
    const { server, room, storage } = await withSecret({ idle: 0 })
    await room.close()
    await until(() => server.openRooms().length === 0)
    storage.damage([...storage.records().keys()].find(key => /^eventual\/\d/.test(key))!)
    const before = new Map(storage.records())
    await expect(server.purge('a')).rejects.toMatchObject({ code: 'damaged' })
    expect(storage.records()).toEqual(before)
  })

  test('if the storage fails, and the room continues once it works again', slow, async () => {
    const [reached, resumed] = [gate(), gate()]
    let isPurging = false
    const clock = slicingClock(() => isPurging && Promise.resolve(reached.open()).then(() => resumed.opened))
    const { server, room, storage } = await withSecret({ clock, onError() {} })
    isPurging = true
    const purging = server.purge('a')
    await reached.opened
    const receipt = room.posts.change(posts => posts.set('a', 'meanwhile'))
    storage.failWith(new Error('full'))
    resumed.open()
    await expect(purging).rejects.toThrow('full')
    await expect(server.purge('a')).rejects.toThrow()
    storage.failWith(undefined)
    expect(await receipt.reached('saved', deadline)).toMatchObject({ kind: 'ok' })
    await server.purge('a')
    expect([secretsIn(bytesIn(storage.records())), room.notes.value.size, room.posts.value.size]).toEqual([[], 1, 1])
  })

  test('for clients, if the room cannot restart', slow, async () => {
    const storage = memoryStorage()
    const onTurn = vi.fn()
    const clock = { ...slicingClock(onTurn), monotonicMs: () => performance.now() }
    const { server, join, errors } = await serve({ storage: () => storage, clock })
    const ann = await join('a')
    await ann.cart.change(cart => cart.add('milk')).reached('majority', deadline)
    onTurn.mockImplementationOnce(() => storage.failWith(new Error('full')))
    await expect(server.purge('a')).rejects.toThrow('full')
    const bob = await join('a')
    const receipt = bob.cart.change(cart => cart.add('tea'))
    await until(() => ann.cart.value.size === 2)
    storage.failWith(undefined)
    expect(await receipt.reached('majority', deadline)).toMatchObject({ kind: 'ok' })
    expect(errors.splice(0).join()).toContain('full')
  })

  test('if an engine has lost data of the room, whose strong fields then stop', slow, async () => {
    onTestFinished(vi.spyOn(console, 'warn').mockImplementation(() => {}).mockRestore)
    const engine = memoryEngine()
    const sent: Parameters<RelayEngine['publish']>[] = []
    const relay = (own = engine.relay()): RelayEngine => ({
      ...own,
      publish: (...args) => own.publish(...args).finally(() => args[0].includes('~') || sent.push(args)),
    })
    const one = await member({ relay }, { idle: 0, clock: hurried(500) })
    const sell = async (stock: number) => {
      const ann = await one.join('a')
      const outcome = await ann.stock.update(() => stock, { deadline: 2000 })
      await ann.close()
      await until(() => one.server.openRooms().length === 0)
      return outcome.kind
    }
    await sell(5)
    const older = [...sent]
    await sell(0)
    // This returns after the notice that the room has closed.
    await one.server.reauthorize({ room: 'none' })
    engine.lose()
    for (const args of older) await engine.relay().publish(...args)
    await expect(one.server.purge('a')).rejects.toMatchObject({ code: 'damaged' })
    expect(await sell(4)).toBe('failed')
    expect(one.errors.splice(0).join()).toContain('has lost data of the closed room "a"')
  })
})
