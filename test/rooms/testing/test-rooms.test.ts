// `testRooms` runs the real server: permissions, limits, hooks and feeds, and its errors fail a test.

import { randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { callsOf, open, rulesOf, type Storage, type Store } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { describe, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { slow } from '../../support/depth'
import { actions, fakeTimers, schema, silence } from './support'

type Client = Store<typeof schema>
const like = (store: Client) => store.likes.change(likes => likes.increment())
const refusalOf = (store: Client) => Object.values(store.status().refused)[0]
/** Takes real time, as a database does. */
const slowly = async () => void (await readFile(import.meta.filename))

describe('the server', () => {
  test('authorizes clients by credentials and headers, and again on reauthorize', async () => {
    const banned = new Set<string>()
    await using app = await testRooms(schema, {
      port: 8080,
      exists: room => room === 'jazz',
      async authorize({ credentials, headers }) {
        await slowly()
        const id = headers.cookie ?? credentials
        return banned.has(id) ? { refuse: 'Banned', retry: false } : { user: { id }, write: true }
      },
    })
    const ann = await app.client('jazz', { headers: { Cookie: 'ann' }, onRefused() {} })
    expectTypeOf(ann).toEqualTypeOf<Client>()
    expect([ann.status().user, app.server.address()]).toEqual([{ id: 'ann' }, undefined])
    expect(refusalOf(await app.client('opera', { onRefused() {} }))).toContain('no such room')
    banned.add('ann')
    await app.server.reauthorize({ user: { id: 'ann' } })
    await app.settle()
    expect(refusalOf(ann)).toContain('Banned')
    banned.clear()
    like(ann)
    const bob = await app.client('jazz', { credentials: 'bob' })
    await app.advance('1m')
    expect(bob.likes.value).toBe(0)
    await app.reload(ann)
    expect(bob.likes.value).toBe(1)
  })

  test('keeps a client connected until its credentials expire, also after more than a day', async () => {
    const until = Date.now() + 25 * 3_600_000
    const authorize = vi.fn(() => ({ write: true, until }))
    await using app = await testRooms(schema, { authorize })
    const ann = await app.client('jazz', { onRefused() {} })
    await app.advance(24.5 * 3_600_000)
    expect(authorize).toHaveBeenCalledTimes(1)
    await app.advance(31 * 60_000)
    expect(refusalOf(ann)).toContain('expired')
  })

  test('lets a refused client retry as time passes', async () => {
    let isOpen = false
    await using app = await testRooms(schema, { authorize: () => isOpen })
    const ann = await app.client('jazz', { onRefused() {} })
    isOpen = true
    await app.advance('1s')
    expect(await ann.stock.read()).toMatchObject({ value: 10 })
  })

  test('rejects changes that break a rule', async () => {
    const reasons: string[] = []
    await using app = await testRooms(schema, {
      rules: rulesOf(schema, { likes: ({ after }) => after < 2 || 'Enough' }),
    })
    const ann = await app.client('jazz', { onRejected: ({ reason }) => reasons.push(reason) })
    for (const _ of [1, 2]) await like(ann).reached('accepted')
    await app.settle()
    expect([ann.likes.value, reasons]).toEqual([1, [expect.stringContaining('Enough')]])
  })

  test('limits connections and rates', slow, async () => {
    fakeTimers()
    await using app = await testRooms(schema, { connectionsMax: 2, rateLimits: { room: { messages: 5 } } })
    const [ann, bob, cat] = [await app.client('jazz'), await app.client('jazz'), await app.client('jazz')]
    for (let i = 0; i < 20; i++) {
      like(ann)
      await app.settle()
    }
    expect(bob.likes.value).toBeLessThan(20)
    await app.advance('1m')
    expect([bob.likes.value, cat.likes.value]).toEqual([20, 0])
  })

  test('runs hooks and feeds, and closes idle rooms', async () => {
    const events: string[] = []
    const log = (event: string) => slowly().then(() => events.push(event))
    await using app = await testRooms(schema, {
      onOpen: () => log('open'),
      onChange: ({ fields }) => log(`change ${fields}`),
      onClose: () => log('close'),
      feeds: {
        sql: { fields: ['likes'], position: () => undefined, apply: ({ rows }) => log(`feed ${rows[0]?.value}`) },
      },
    })
    const ann = await app.client('jazz')
    like(ann)
    await app.settle()
    expect(events).toEqual(expect.arrayContaining(['open', 'change likes', 'feed 1']))
    await ann.close()
    await app.advance('20s')
    expect(app.server.openRooms()).toEqual(['jazz'])
    await app.advance('20s')
    expect([app.server.openRooms(), events.at(-1), await app.server.list()]).toEqual([[], 'close', ['jazz']])
  })

  test('runs a follow-up that became due while it was down', slow, async () => {
    await using app = await testRooms(schema, { actions })
    const ann = await app.client('jazz')
    await callsOf<typeof actions>(ann).hold('A1')
    await app.server.close()
    await app.advance('1h')
    expect(ann.released.value.size).toBe(0)
    await app.restart()
    expect(ann.released.value.size).toBe(1)
  })

  test('and its clients can use storages that take real time', slow, async () => {
    const disks = new Map<string, MemoryStorage>()
    const storage = (name: string): Storage => ({
      label: name,
      async open() {
        await slowly()
        const session = await disks
          .set(name, disks.get(name) ?? memoryStorage())
          .get(name)!
          .open()
        return 'write' in session ? { ...session, write: all => slowly().then(() => session.write(all)) } : session
      },
    })
    await using app = await testRooms(schema, { storage })
    like(await app.client('jazz', { storage: storage('ann') }))
    await app.settle()
    await app.restart()
    expect((await app.client('jazz')).likes.value).toBe(1)
  })
})

describe('the network', () => {
  test('is cut for all clients, also for later ones, and restored for one', async () => {
    await using app = await testRooms(schema)
    const ann = await app.client('jazz')
    await app.offline()
    const bob = await app.client('jazz')
    like(ann)
    like(bob)
    await app.online(ann)
    expect([ann.likes.value, bob.likes.value]).toEqual([1, 1])
    await app.online()
    expect([ann.likes.value, bob.likes.value]).toEqual([2, 2])
  })

  test('delivers over a megabyte within one settle', slow, async () => {
    await using app = await testRooms(schema)
    const [ann, bob] = [await app.client('jazz'), await app.client('jazz')]
    ann.note.change(note => note.insert(0, randomBytes(900_000).toString('base64')))
    await app.settle()
    expect(bob.note.value.length).toBe(1_200_000)
  })

  test('reaches a store that the application opens', async () => {
    await using app = await testRooms(schema)
    const [ann, transport] = [await app.client('jazz'), app.transport('jazz')]
    const page = await open(schema, { peers: [transport], clock: app.clock })
    await app.offline(transport)
    like(ann)
    await app.settle()
    expect(page.likes.value).toBe(0)
    await app.online(transport)
    expect(page.likes.value).toBe(1)
    await page.close()
  })
})

describe('advance', () => {
  test('ends deadlines and the presence of an offline client', slow, async () => {
    await using app = await testRooms(schema)
    const [ann, bob] = [await app.client('jazz'), await app.client('jazz')]
    ann.here.change(here => here.set('ann'))
    await app.advance('5m')
    expect(bob.here.value.size).toBe(1)
    await app.offline(ann)
    const done = vi.fn()
    void ann.stock.read({ deadline: '5m' }).then(done)
    await app.advance('2m')
    expect([bob.here.value.size, done.mock.calls]).toEqual([0, []])
    await app.advance('3m')
    expect(done).toHaveBeenCalledWith(expect.objectContaining({ kind: 'failed' }))
  })

  test('passes a day with a few timers a minute', slow, async () => {
    await using app = await testRooms(schema, { actions })
    const ann = await app.client('jazz')
    const { after } = app.clock
    let count = 0
    Object.assign(app.clock, { after: (...args: Parameters<typeof after>) => ++count && after(...args) })
    await app.advance('1d')
    expect(count).toBeLessThan(10 * 24 * 60)
    expect(await callsOf<typeof actions>(ann).hold('A1')).toMatchObject({ kind: 'ok' })
  })
})

describe('errors', () => {
  test('of a follow-up reject advance, once', async () => {
    const logged = silence()
    await using app = await testRooms(schema, { actions })
    await callsOf<typeof actions>(await app.client('jazz')).hold('broken')
    await expect(app.advance('3m')).rejects.toThrow('Cannot release')
    expect(logged).toHaveBeenCalledOnce()
  })

  test('of listeners reject close, unless the client has onError', slow, async () => {
    silence()
    const app = await testRooms(schema)
    const onError = vi.fn()
    const clients = [await app.client('a'), await app.client('b'), await app.client('c', { onError })]
    for (const [i, client] of clients.entries()) {
      client.likes.subscribe(() => {
        throw new Error(`Listener ${i}`)
      })
      like(client)
    }
    await expect(app.close()).rejects.toThrow(/^Error: Listener 0\nError: Listener 1$/)
    expect(onError).toHaveBeenCalledOnce()
    await app.close()
    await expect(app.settle()).rejects.toThrow('this app is closed')
  })

  test('of a credentials function reject client, and the client backs off', async () => {
    fakeTimers()
    silence()
    await using app = await testRooms(schema)
    const credentials = () => Promise.reject(new Error('No token'))
    const onError = vi.fn()
    await app.client('jazz', { credentials, onError, onRefused() {} })
    expect(onError.mock.calls.length).toBeLessThan(5)
    await expect(app.client('jazz', { credentials, onRefused() {} })).rejects.toThrow('No token')
  })

  test('name a hook that never ends', async () => {
    await using app = await testRooms(schema, { authorize: () => new Promise<boolean>(() => {}) })
    let seconds = process.uptime()
    const uptime = vi.spyOn(process, 'uptime').mockImplementation(() => (seconds += 0.01))
    onTestFinished(() => uptime.mockRestore())
    await expect(app.client('jazz')).rejects.toThrow('authorize did not finish within 4 s')
  })

  test('name bad input', async () => {
    await expect(testRooms(schema, { authorise: true } as never)).rejects.toThrow('no option "authorise"')
    await expect(testRooms(schema, { engine: { capability: 'relay' } } as never)).rejects.toThrow('real sockets')
    await expect(testRooms(schema, { clock: {} } as never)).rejects.toThrow('app.advance')
    await expect(testRooms({ likes: 1 } as never)).rejects.toThrow('likes')
    await using app = await testRooms(schema)
    await expect(app.client('a/b')).rejects.toThrow('A room name')
    await expect(app.client('jazz', 'ann' as never)).rejects.toThrow('expected options')
    await expect(app.advance('2 minutes' as never)).rejects.toThrow('Duration')
    const ann = await app.client('jazz')
    await app.reload(ann)
    for (const wrong of [ann, 'ann']) await expect(app.offline(wrong as never)).rejects.toThrow('the latest store')
  })
})
