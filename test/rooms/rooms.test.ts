// Rooms are opened on demand, kept apart, saved and closed.

import { once } from 'node:events'
import { type RoomsOptions, rooms } from 'meldkit/rooms'
import { levelStorage } from 'meldkit/storage/abstract-level'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { MemoryLevel } from 'memory-level'
import { describe, expect, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { savedStorage } from '../../src/rooms/saved-storage'
import { systemClock } from '../../src/runtime/platform'
import { slow } from '../support/depth'
import {
  connect,
  deadline,
  gate,
  hurried,
  items,
  type Options,
  pause,
  refusalOf,
  schema,
  sellOne,
  serve,
  socketTo,
  table,
  until,
} from './support'

describe('a room', () => {
  test('is shared by its clients, and by no other room', slow, async () => {
    const { join, server } = await serve()
    const [ann, bob, eve] = await Promise.all([join('a'), join('a'), join('b')])
    ann.cart.change(cart => cart.add('milk'))
    ann.here.change(here => here.set('Ann'))
    await until(() => bob.cart.value.size + bob.here.value.size === 2)
    expect(await ann.stock.update(sellOne, deadline)).toMatchObject({ value: 9 })
    expect(await ann.motd.write('hello', deadline)).toMatchObject({ kind: 'ok' })
    expect([await bob.stock.read(), await bob.motd.read()]).toMatchObject([{ value: 9 }, { value: 'hello' }])
    expect([items(eve), eve.here.value.size, await eve.stock.read()]).toMatchObject([[], 0, { value: 10 }])
    expect([...server.openRooms()].sort()).toEqual(['a', 'b'])
  })

  test('keeps the first connection while it loads, and is loaded once', async () => {
    const loading = gate()
    const load = vi.fn(() => loading.opened.then(() => undefined))
    const { url } = await serve({ load, save() {}, onOpen: ({ store }) => store.cart.change(cart => cart.add('seed')) })
    const sockets = [socketTo(`${url}/a`), socketTo(`${url}/a`)]
    const clients = await Promise.all(sockets.map(socket => connect(url, { peers: [socket] })))
    await until(() => load.mock.calls.length > 0)
    loading.open()
    for (const client of clients) await client.synced(deadline)
    expect(clients.map(items)).toEqual([['seed'], ['seed']])
    expect([load.mock.calls.length, ...sockets.map(socket => socket.attempts())]).toEqual([1, 1, 1])
  })

  const level = new MemoryLevel()
  test.each<[string, Options]>([
    ['memory', {}],
    ['a storage', { storage: room => levelStorage(level.sublevel(room) as never) }],
    ['load and save', { ...table().hooks, saveAfter: '1h' }],
  ])('is closed when unused, and opens again from %s', slow, async (_, options) => {
    const onClose = vi.fn()
    const { join, server } = await serve({ ...options, idle: 0, onClose })
    const ann = await join('a')
    await ann.stock.update(sellOne, deadline)
    await ann.note.change(note => note.insert(0, 'tea')).reached('accepted', deadline)
    await ann.close()
    await until(() => server.openRooms().length === 0)
    expect(onClose.mock.calls[0]?.[0].store.note.value).toBe('tea')
    const bob = await join('a')
    expect([bob.note.value, await bob.stock.read()]).toMatchObject(['tea', { value: 9 }])
  })

  test('is never open twice, however clients come and go', { tags: ['slow'] }, async () => {
    const storage = memoryStorage()
    const { join, server } = await serve({ idle: 0, storage: () => ({ ...storage, open: () => storage.open() }) })
    const visit = async (name: string) => {
      const client = await join('a')
      await client.cart.change(cart => cart.add(name)).reached('accepted', deadline)
      await client.close()
    }
    await Promise.all(
      [0, 1].map(async lane => {
        for (let i = 0; i < 10; i++) await pause(i % 3).then(() => visit(`${lane}-${i}`))
      }),
    )
    expect((await server.open('a')).cart.value.size).toBe(20)
  })

  test('stays open without clients while its storage fails', { tags: ['slow'] }, async () => {
    const [storage, onClose] = [memoryStorage(), vi.fn()]
    const clock = hurried(100, 1000)
    const after = vi.spyOn(clock, 'after')
    const { join, server } = await serve({ idle: 0, storage: () => storage, onClose, clock })
    const ann = await join('a')
    storage.failWith(new Error('disk full'))
    await ann.cart.change(cart => cart.add('milk')).reached('accepted', deadline)
    await ann.close()
    after.mockClear()
    await until(() => onClose.mock.calls.length > 0 || after.mock.calls.filter(([ms]) => ms === 100).length > 25)
    expect([server.openRooms(), onClose.mock.calls]).toEqual([['a'], []])
    storage.failWith(undefined)
    await until(() => server.openRooms().length === 0)
    expect(items(await join('a'))).toEqual(['milk'])
  })

  test('is released when its client leaves while it loads', async () => {
    const loading = gate()
    const [load, onClose] = [vi.fn(() => loading.opened.then(() => null)), vi.fn()]
    const { url, server } = await serve({ idle: 0, load, save() {}, onClose })
    const ann = await connect(`${url}/a`)
    await until(() => load.mock.calls.length > 0)
    await ann.close()
    loading.open()
    await until(() => onClose.mock.calls.length > 0 && server.openRooms().length === 0)
  })

  test('reports changes of clients and of the server, by field', async () => {
    const seen: unknown[] = []
    const { join, server } = await serve({ onChange: ({ room, fields }) => seen.push([room, ...fields]) })
    const ann = await join('a')
    ann.here.change(here => here.set('Ann'))
    await ann.note.change(note => note.insert(0, 'tea')).reached('accepted', deadline)
    await ann.stock.update(sellOne, deadline)
    await ann.stock.read()
    await ann.motd.write('hello')
    ;(await server.open('a')).cart.change(cart => cart.add('milk'))
    await until(() => ann.cart.value.size === 1)
    expect(seen).toEqual([
      ['a', 'note'],
      ['a', 'stock'],
      ['a', 'motd'],
      ['a', 'cart'],
    ])
  })

  test('opens again when a hook has closed its store', async () => {
    const onChange = vi.fn().mockImplementationOnce(({ store }) => store.close())
    const { join, server } = await serve({ onChange })
    const ann = await join('a')
    for (const item of ['milk', 'tea']) await ann.cart.change(cart => cart.add(item)).reached('majority', deadline)
    expect(items(await server.open('a'))).toEqual(['milk', 'tea'])
  })

  test('does not get the storage of a room whose name differs only in case', async () => {
    const folder = memoryStorage()
    const { server } = await serve({ idle: 0, storage: () => folder })
    await (await server.open('board')).close()
    await until(() => server.openRooms().length === 0)
    await expect(server.open('Board')).rejects.toThrow('belongs to the room "board", not to "Board"')
  })
})

describe('open on the server', () => {
  test('returns a store that holds the room, and saves when it is closed', slow, async () => {
    const { hooks, rows } = table()
    const { server, join } = await serve({ ...hooks, idle: 0, saveAfter: '1h' })
    const [first, second] = [await server.open('a'), await server.open('a')]
    const plain = await open(schema)
    expect(Object.keys(first)).toEqual(Object.keys(plain))
    await plain.close()
    first.cart.change(cart => cart.add('milk'))
    await Promise.all([first.close(), first.close()])
    const copy = await serve({ load: () => rows.get('a'), save() {} })
    expect(items(await copy.server.open('a'))).toEqual(['milk'])
    await pause(20)
    second.cart.change(cart => cart.add('tea'))
    expect(items(await join('a'))).toEqual(['milk', 'tea'])
  })

  test('rejects bad names, and a closed server', async () => {
    const { server } = await serve()
    for (const name of ['', '..', 'a/b', 'a~versions', 'a'.repeat(129), 7])
      await expect(server.open(name as string)).rejects.toThrow('A room name has 1 to 128')
    await server.close()
    await expect(server.open('a')).rejects.toMatchObject({ code: 'closed' })
  })
})

describe('load and save', () => {
  test('a receipt and a strong update wait for save, and a failed save is retried', { tags: ['slow'] }, async () => {
    const { hooks, rows } = table()
    let isDown = true
    const save: RoomsOptions['save'] = (...args) => (isDown ? Promise.reject(new Error('down')) : hooks.save(...args))
    const { join, errors, server } = await serve({ load: hooks.load, save, saveAfter: 0, idle: 0 })
    const ann = await join('a')
    const receipt = ann.cart.change(cart => cart.add('milk'))
    await receipt.reached('accepted', deadline)
    expect((await ann.stock.update(sellOne, { deadline: 100 })).kind).not.toBe('ok')
    expect(receipt.state().by).toEqual([])
    await ann.close()
    await until(() => errors.length > 1)
    expect([server.openRooms(), rows.size]).toEqual([['a'], 0])
    isDown = false
    await until(() => server.openRooms().length === 0)
    expect(items(await join('a'))).toEqual(['milk'])
    errors.length = 0
  })

  test('saves never overlap, so an older one cannot land last', async () => {
    const slow = gate()
    const save = vi.fn().mockReturnValueOnce(slow.opened)
    const session = savedStorage('a', undefined, { save, afterMs: 0, clock: systemClock, onError() {} })
    const write = (byte: number) => session.write([{ key: 'x', value: Uint8Array.of(byte) }])
    const first = write(1)
    await until(() => save.mock.calls.length > 0)
    const second = write(2)
    await pause(20)
    expect(save).toHaveBeenCalledTimes(1)
    slow.open()
    await Promise.all([first, second])
    expect(save.mock.calls.map(([, , revision]) => revision)).toEqual([1, 2])
  })

  test('many changes are one save, and closing the server saves', slow, async () => {
    const save = vi.fn()
    const { join, server } = await serve({ load: () => undefined, save, saveAfter: '1h' })
    const ann = await join('a')
    for (const letter of 'abcdef') await ann.note.change(note => note.insert(0, letter)).reached('accepted', deadline)
    expect(save).not.toHaveBeenCalled()
    await server.close()
    const copy = await serve({ load: () => save.mock.lastCall?.[1], save() {} })
    expect((await copy.server.open('a')).note.value).toBe('fedcba')
  })

  test('reading saves nothing, and a sale is saved once, before it is confirmed', slow, async () => {
    const { hooks, rows } = table()
    await (await (await serve(hooks)).server.open('a')).close()
    const save = vi.fn(hooks.save)
    const { join, server } = await serve({ load: hooks.load, save, saveAfter: '1h' })
    const ann = await join('a')
    ann.stock.subscribe(() => {})
    await until(() => ann.stock.value.kind === 'current')
    expect(save).not.toHaveBeenCalled()
    await ann.stock.update(sellOne, deadline)
    const copy = await serve({ load: () => rows.get('a'), save() {} })
    expect(await (await copy.server.open('a')).stock.update(sellOne)).toMatchObject({ value: 8 })
    await until(() => ann.stock.value.value === 9)
    await ann.close()
    await server.close()
    expect(save).toHaveBeenCalledTimes(1)
  })

  test('a room can start from an export', async () => {
    const old = await open(schema)
    old.note.change(note => note.insert(0, 'imported'))
    await old.close()
    const { hooks, rows } = table()
    rows.set('a', old.export())
    const { server, join } = await serve({ ...hooks, idle: 0 })
    await (await server.open('a')).close()
    await until(() => server.openRooms().length === 0)
    expect((await join('a')).note.value).toBe('imported')
  })

  test('a room that cannot be loaded is not served empty, nor overwritten', { tags: ['slow'] }, async () => {
    const { hooks, rows } = table()
    const first = await serve(hooks)
    const store = await first.server.open('a')
    store.cart.change(cart => cart.add('milk'))
    await store.close()
    const good = rows.get('a') as Uint8Array
    const flipped = Array.from(good, (_, at) => good.map((byte, i) => (i === at ? byte ^ 4 : byte)))
    const cut = Array.from(good, (_, at) => good.subarray(0, at))
    let answer: () => unknown = () => Promise.reject(new Error('database is down'))
    const save = vi.fn()
    const { server, url, errors } = await serve({ load: () => answer() as never, save, saveAfter: 0 })
    for (const bad of ['text', {}, Uint8Array.of(0x4d, 0x58, 1, 2), ...flipped, ...cut]) {
      answer = () => bad
      await expect(server.open('a')).rejects.toMatchObject({ name: expect.stringMatching(/^(Decode|Invariant)Error$/) })
    }
    const ann = await connect(`${url}/a`)
    await until(() => refusalOf(ann) === 'the room cannot be opened')
    expect(save).not.toHaveBeenCalled()
    answer = () => Buffer.from(good)
    await until(() => ann.cart.value.has('milk'))
    expect(errors.splice(0)).not.toEqual([])
  })
})

describe('an unknown room', () => {
  test.each(['missing', '', '..%2Fetc', 'a/b', 'a~versions'])('/%s is refused at once and for good', async room => {
    const [authorize, storage] = [vi.fn(() => true), vi.fn(() => memoryStorage())]
    const { url } = await serve({ exists: async name => name === 'a', authorize, storage })
    const ann = await connect(`${url}/${room}`)
    expect(await ann.synced()).toMatchObject({
      kind: 'failed',
      reason: expect.stringMatching(/no such room|A room name/),
    })
    expect(ann.status().isRefusedForGood).toBe(true)
    expect([authorize.mock.calls, storage.mock.calls]).toEqual([[], []])
  })

  test('is 404 for other programs, and so is another path', async () => {
    const { url } = await serve({ path: '/rooms/' })
    for (const path of ['/rooms', '/rooms/a/b', '/roomsa', '/other/a'])
      expect(String(await once(new WebSocket(url + path), 'error'))).toContain('404')
  })

  test('a client may name its room as its store, but no other', async () => {
    const { join, url } = await serve()
    await join('a', { store: 'a' })
    const lost = await connect(`${url}/a`, { store: 'b' })
    expect(await lost.synced()).toMatchObject({ reason: expect.stringContaining('must be the room name') })
  })
})

test('a connection without a hello opens nothing, and ends', async () => {
  const { url, server } = await serve({ connections: { handshakeMs: 50 } })
  const ends = [[], [Uint8Array.of(1, 2, 3)], [new Uint8Array(30_000)]].map(async frames => {
    const socket = new WebSocket(`${url}/a`, ['meldkit.1']).on('error', () => {})
    await once(socket, 'open')
    for (const frame of frames) socket.send(frame)
    await new Promise(resolve => socket.on('close', resolve))
  })
  await Promise.all(ends)
  expect(server.openRooms()).toEqual([])
})

test.each([
  [{ authorise: () => true }, 'there is no option "authorise"'],
  [{ authorize: true }, 'authorize must be a function'],
  [{ storage: memoryStorage() }, 'storage must be a function'],
  [{ load() {} }, 'load and save belong together'],
  [{ load() {}, save() {}, storage() {} }, 'Pass only one'],
  [{ engine: {} }, 'engine must come from'],
  [{ address: 'http://a/b' }, 'address must look like'],
  [{ address: 'ws://127.0.0.1:port' }, 'address must look like'],
  [{ version: 2 }, 'version must be a string'],
  [{ feeds: [] }, 'feeds must be an object'],
  [{ rateLimits: { users: {} } }, 'rateLimits must be an object'],
  [{ path: 'rooms' }, 'path must look like'],
  [{ idle: 'soon' }, 'soon'],
  [{ remove() {} }, 'remove belongs to load and save'],
  [{ budget: { memory: 1 } }, 'budget must be an object with memoryBytesMax or bufferBytesMax'],
  [{ rateLimits: { user: { messages: 0 } } }, 'rateLimits.user.messages must be a number of at least 5'],
  [{ feeds: { sql: {} } }, 'needs fields, position and apply'],
  [{ feeds: { sql: { fields: ['here'], position() {}, apply() {} } } }, 'cannot copy "here"'],
  [{ storage: 'postgres://ann:secret@db' }, /^(?!.*secret).*storage must be a function/],
  [{ address: 'https://ann:secret@a/b' }, /^(?!.*secret).*address must look like/],
  [{ rules: { cart() {} } }, 'must come from rulesOf'],
  [{ server: {} }, 'rooms needs either port or server'],
])('the option %o is rejected', async (options, message) => {
  await expect(rooms(schema, { port: 0, host: '127.0.0.1', ...options } as never)).rejects.toThrow(message)
})
