// A storage belongs to one room, on clients, in tabs and on the server.

import { forgetRoom, withoutRoom } from 'meldkit/rooms'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { open, type StoreOptions, type Transport } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { describe, expect, onTestFinished, test } from 'vitest'
import { fakePage } from '../store/support'
import { slow } from '../support/depth'
import { naming } from '../support/naming'
import {
  type Client,
  connect,
  deadline,
  items,
  join,
  type Options,
  refusalOf,
  schema,
  serve,
  socketTo,
  table,
  until,
} from './support'

type Server = Awaited<ReturnType<typeof serve>>['server']

async function fill(server: Server, name: string, item: string): Promise<void> {
  const room = await server.open(name)
  room.cart.change(cart => cart.add(item))
  await room.close()
}

async function contentOf(server: Server, name: string): Promise<string[]> {
  const room = await server.open(name)
  const content = items(room)
  await room.close()
  return content
}

/** A server whose rooms `x` and `y` have one item each, and a storage that has synced with `x`. */
async function twoRooms(options?: Options) {
  const served = await serve(options)
  await fill(served.server, 'x', 'of x')
  await fill(served.server, 'y', 'of y')
  const storage = memoryStorage('page')
  await (await served.join('x', { storage })).close()
  return { ...served, storage }
}

async function start(peers: readonly Transport[], options: StoreOptions = {}): Promise<Client> {
  const store = await open(schema, { peers, onRefused() {}, ...options })
  onTestFinished(() => store.close())
  return store
}

/** A transport that connects only when the test triggers it. */
function delayed(transport: Transport) {
  let begin = async (): Promise<void> => {}
  let stop = async (): Promise<void> => {}
  const start: Transport['start'] = async host => {
    begin = async () => {
      stop = await transport.start(host)
    }
    return () => stop()
  }
  return { ...transport, start, begin: () => begin() }
}

const roomOf = (storage: MemoryStorage): string => new TextDecoder().decode(storage.records().get('room'))
const isMixUp = (store: Client): boolean => /room "[xy]" cannot sync with the room "[xy]"/.test(refusalOf(store) ?? '')
const xNotY = naming('room "x"', 'cannot sync', 'room "y"')

describe('the storage of a client', () => {
  test('is refused by another room, and keeps its unsent changes for its own', slow, async () => {
    const [atServer, atClient]: [string[], string[]] = [[], []]
    const { server, url, join, storage } = await twoRooms({ onRefused: ({ reason }) => atServer.push(reason) })
    const lost = await connect(`${url}/y`, { storage, onRefused: (_, reason) => atClient.push(reason) })
    lost.cart.change(cart => cart.add('unsent'))
    expect(await lost.synced()).toMatchObject({ kind: 'failed', reason: expect.stringMatching(xNotY) })
    await until(() => atServer.length > 0)
    expect([atClient, atServer]).toEqual([[expect.stringMatching(xNotY)], [expect.stringMatching(xNotY)]])
    expect(lost.status().isRefusedForGood).toBe(true)
    expect([items(lost), await contentOf(server, 'y')]).toEqual([['of x', 'unsent'], ['of y']])
    await lost.close()
    await join('x', { storage })
    const other = await join('x')
    await until(() => other.cart.value.has('unsent'))
  })

  test('without a record, as from an earlier release, adopts the next room', slow, async () => {
    const { server, join, storage } = await twoRooms()
    await forgetRoom(storage)
    const page = await join('y', { storage })
    await page.cart.change(cart => cart.add('new')).reached('accepted', deadline)
    await page.close()
    expect([roomOf(storage), await contentOf(server, 'y')]).toEqual(['y', ['new', 'of x', 'of y']])
  })

  test('replaces a damaged record', async () => {
    const { join, storage } = await twoRooms()
    storage.damage('room')
    await (await join('x', { storage })).close()
    expect(roomOf(storage)).toBe('x')
  })

  test('does not open under the store name of another room', async () => {
    const { join, storage } = await twoRooms()
    const before = storage.records()
    await expect(open(schema, { storage, store: 'y' })).rejects.toThrow('page belongs to the room "x", not to "y"')
    expect(storage.records()).toEqual(before)
    expect(items(await join('x', { storage, store: 'x' }))).toEqual(['of x'])
  })

  test('may change its store name while it has no room', async () => {
    const storage = memoryStorage()
    const first = await start([], { storage, store: 'version-1' })
    first.cart.change(cart => cart.add('milk'))
    await first.close()
    expect(items(await start([], { storage, store: 'version-2' }))).toEqual(['milk'])
  })

  test('fills its room on a server at another address that has lost its disk', slow, async () => {
    const { storage } = await twoRooms()
    const moved = await serve({ path: '/new' })
    await join(`${moved.url}/new/x`, { storage })
    const other = await join(`${moved.url}/new/x`)
    await until(() => other.cart.value.has('of x'))
  })

  test('has the record in the last write of a page that is closing', async () => {
    const { join } = await twoRooms()
    const [disk, { page, say }] = [memoryStorage(), fakePage()]
    let last: readonly string[] = []
    const open = async () => ({
      ...(await disk.open()),
      closeNow(changes: readonly { readonly key: string }[]) {
        last = changes.map(({ key }) => key)
      },
    })
    disk.hold()
    await join('x', { page, storage: { label: 'page', open } })
    say('hide')
    disk.release()
    expect(last).toContain('room')
  })

  test('syncs with only one of two rooms that it connects to at once', slow, async () => {
    const { server, url } = await twoRooms()
    const refused: string[] = []
    const both = await start([socketTo(`${url}/x`), socketTo(`${url}/y`)], { onRefused: (_, why) => refused.push(why) })
    await until(() => refused.length > 0 && both.cart.value.size > 0)
    expect(items(both)).toHaveLength(1)
    expect([await contentOf(server, 'x'), await contentOf(server, 'y')]).toEqual([['of x'], ['of y']])
  })
})

describe('tabs', () => {
  test('of two rooms refuse each other, and keep syncing with their own', slow, async () => {
    const { url, storage, server } = await twoRooms()
    const hub = inProcessHub()
    const channel = delayed(hub.transport('second'))
    const first = await start([hub.transport('first')], { storage })
    const second = await start([channel, socketTo(`${url}/y`)])
    await second.synced(deadline)
    await channel.begin()
    await until(() => isMixUp(first) && isMixUp(second))
    await second.cart.change(cart => cart.add('later')).reached('accepted', deadline)
    expect([items(first), await contentOf(server, 'y')]).toEqual([['of x'], ['later', 'of y']])
    expect(first.status().isRefusedForGood).toBe(false)
  })

  test('do not carry a room from a neighbour to another room', slow, async () => {
    const { url, storage, server } = await twoRooms()
    const [hub, socket, own] = [inProcessHub(), delayed(socketTo(`${url}/y`)), memoryStorage()]
    await start([hub.transport('first')], { storage })
    const second = await start([hub.transport('second'), socket], { storage: own })
    await until(() => second.cart.value.has('of x'))
    await socket.begin()
    await until(() => isMixUp(second))
    expect([roomOf(own), items(second), await contentOf(server, 'y')]).toEqual(['x', ['of x'], ['of y']])
  })

  test('that were connected before they had rooms mix nothing', slow, async () => {
    const { url, server } = await twoRooms()
    // Both rooms answer before either tab receives a message from the other.
    const hub = inProcessHub()
    const [toX, toY] = [delayed(socketTo(`${url}/x`)), delayed(socketTo(`${url}/y`))]
    const first = await start([hub.transport('first'), toX], { replica: 'first' })
    const second = await start([hub.transport('second'), toY], { replica: 'second' })
    await until(() => [first.status().peers.second, second.status().peers.first].every(peer => peer?.isConnected))
    hub.setDelay(300)
    await Promise.all([toX.begin(), toY.begin()])
    await until(() => isMixUp(first) || isMixUp(second))
    expect([first, second].filter(tab => tab.cart.value.size > 1)).toEqual([])
    expect([await contentOf(server, 'x'), await contentOf(server, 'y')]).toEqual([['of x'], ['of y']])
  })

  test('learn the room of a neighbour without reconnecting', slow, async () => {
    const { url } = await twoRooms()
    const [hub, socket, storage] = [
      inProcessHub({ reconnectMs: 60_000 }),
      delayed(socketTo(`${url}/x`)),
      memoryStorage(),
    ]
    await start([hub.transport('first'), socket], { replica: 'first' })
    const second = await start([hub.transport('second')], { storage })
    await until(() => second.status().peers.first?.isConnected === true)
    await socket.begin()
    await until(() => second.cart.value.has('of x'))
    await second.close()
    expect(roomOf(storage)).toBe('x')
  })

  test('do not take over the storage of another room', slow, async () => {
    const { join, storage, server } = await twoRooms()
    const errors: unknown[] = []
    const holder = await join('x', { storage })
    const waiting = await join('y', { storage, onError: error => errors.push(error) })
    await holder.close()
    await until(() => errors.length > 0)
    const [before, reason] = [storage.records(), expect.stringContaining('belongs to the room "x", not to "y"')]
    expect(errors).toMatchObject([{ name: 'StorageError', message: reason }])
    expect(waiting.status().storage).toMatchObject({ kind: 'failing', reason })
    await waiting.cart.change(cart => cart.add('later')).reached('accepted', deadline)
    await waiting.close()
    expect([await contentOf(server, 'y'), storage.records()]).toEqual([['later', 'of y'], before])
    expect(items(await join('x', { storage }))).toEqual(['of x'])
  })

  test('report at their close the changes that such a storage has not saved', slow, async () => {
    const { join, storage, server } = await twoRooms()
    const errors: unknown[] = []
    const holder = await join('x', { storage })
    const waiting = await join('y', { storage, onError: error => errors.push(error) })
    await holder.close()
    await until(() => errors.length > 0)
    await server.close()
    waiting.cart.change(cart => cart.add('later'))
    await waiting.close()
    expect(String(errors.at(-1))).toContain('was closed before a change was saved')
  })

  test('that take over a storage without a room give it theirs', async () => {
    const { join } = await twoRooms()
    const storage = memoryStorage()
    const holder = await start([], { storage })
    await join('y', { storage })
    await holder.close()
    await until(() => roomOf(storage) === 'y')
  })

  test('that take over a storage before they have a room adopt its room', async () => {
    const { url, storage, server } = await twoRooms()
    let address = 'not an address'
    const holder = await start([], { storage })
    const waiting = await connect(() => address, { storage })
    await holder.close()
    await until(() => waiting.cart.value.has('of x'))
    address = `${url}/y`
    await until(() => isMixUp(waiting))
    expect(await contentOf(server, 'y')).toEqual(['of y'])
  })
})

describe('a store with clients', () => {
  test('is not bound to a room by a client', async () => {
    const { storage } = await twoRooms()
    const [hub, own] = [inProcessHub(), memoryStorage()]
    const plain = await start([hub.server('plain')], { storage: own })
    await start([hub.client('page', 'plain')], { storage })
    await until(() => plain.cart.value.has('of x'))
    expect(roomOf(own)).toBe('')
  })

  test('does not pass the room of a client on to another room', async () => {
    const { url, storage, server } = await twoRooms()
    const [hub, socket] = [inProcessHub(), delayed(socketTo(`${url}/y`))]
    const edge = await start([hub.server('edge'), socket])
    await start([hub.client('page', 'edge')], { storage })
    await until(() => edge.cart.value.has('of x'))
    await socket.begin()
    await until(() => isMixUp(edge))
    expect(await contentOf(server, 'y')).toEqual(['of y'])
  })
})

describe('the storage of a server', () => {
  const closed = (server: Server) => until(() => server.openRooms().length === 0)

  test('does not open as another room until it has forgotten its own', async () => {
    const shared = memoryStorage('disk')
    const { server, url, errors } = await serve({ idle: 0, storage: () => shared })
    await fill(server, 'x', 'of x')
    await closed(server)
    const before = shared.records()
    await expect(server.open('y')).rejects.toThrow('disk belongs to the room "x", not to "y"')
    const page = await connect(`${url}/y`)
    await until(() => refusalOf(page) === 'the room cannot be opened')
    await page.close()
    expect(errors.splice(0)[0]).toMatchObject({ message: expect.stringContaining('"x", not to "y"') })
    expect([items(page), shared.records()]).toEqual([[], before])
    expect(await contentOf(server, 'x')).toEqual(['of x'])
    await closed(server)
    await forgetRoom(shared)
    expect(await contentOf(server, 'y')).toEqual(['of x'])
    errors.length = 0
  })

  test('is not merged into a room that waited for it', async () => {
    const shared = memoryStorage()
    const { server } = await serve({ idle: 0, storage: () => shared })
    const x = await server.open('x')
    const y = server.open('y').catch(String)
    x.cart.change(cart => cart.add('of x'))
    await x.close()
    expect([await y, roomOf(shared)]).toEqual([expect.stringContaining('"x", not to "y"'), 'x'])
  })

  test('is not loaded for another room, unless its name is removed', async () => {
    const { hooks, rows } = table()
    const { server } = await serve({ ...hooks, idle: 0 })
    const x = await server.open('x')
    await x.stock.update(() => 3, deadline)
    await x.close()
    await closed(server)
    const bytes = rows.get('x') as Uint8Array
    rows.set('y', bytes)
    await expect(server.open('y')).rejects.toThrow('belongs to the room "x", not to "y"')
    expect(rows.get('y')).toBe(bytes)
    rows.set('y', withoutRoom(bytes))
    expect(await (await server.open('y')).stock.read(deadline)).toMatchObject({ kind: 'ok', value: 3 })
  })

  test('can be a backup or an export of any room', async () => {
    const source = await (await twoRooms()).server.open('x')
    const [restored, copied] = [memoryStorage(), memoryStorage()]
    await Promise.all([source.backup(restored), source.backup(copied)])
    const { server } = await serve({ storage: room => (room === 'x' ? restored : copied) })
    const loading = await serve({ load: () => withoutRoom(source.export()), save() {} })
    const contents = [contentOf(server, 'x'), contentOf(server, 'copy'), contentOf(loading.server, 'copy')]
    expect(await Promise.all(contents)).toEqual([['of x'], ['of x'], ['of x']])
  })

  test('cannot forget its room while it is in use, or if it is something else', async () => {
    const storage = memoryStorage()
    await start([], { storage })
    await expect(forgetRoom(storage)).rejects.toMatchObject({ code: 'locked' })
    await expect(forgetRoom(new Uint8Array() as never)).rejects.toThrow('use withoutRoom')
    expect(() => withoutRoom(undefined as never)).toThrow('expected the bytes that save received')
    expect(() => withoutRoom(Uint8Array.of(1, 2, 3))).toThrow('3 other bytes')
  })
})
