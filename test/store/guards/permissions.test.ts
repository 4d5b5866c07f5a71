// Permissions: the results of authorize, how a client learns them, and how they change on an open connection.

import { eventual, pnCounter, quorum, register, strong } from 'meldkit'
import { open, type Permissions, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { beforeEach, describe, expect, test, vi } from 'vitest'
import { slow } from '../../support/depth'
import { closedAfterEach, localFields, quick, until } from '../support'

const schema = {
  ...localFields,
  stock: strong(register(10), { group: 'goods' }),
  sold: strong(register(0), { group: 'goods' }),
  votes: quorum(pnCounter()),
}
const local = ['cart', 'likes', 'notes', 'seen', 'price', 'cursor']
const agreed = ['stock', 'sold', 'votes']
const opened = closedAfterEach()
const hubs = () => {
  const hub = inProcessHub({ reconnectMs: 1 })
  const start = async (replica: string, options: StoreOptions = {}) => {
    const store = await open(schema, { replica, peers: [hub.transport(replica)], sync: quick, ...options })
    opened.push(store)
    return store
  }
  return { hub, start }
}
const warnings = vi.spyOn(console, 'warn')
beforeEach(() => void warnings.mockReset())
const members = ['server']

describe('authorize', () => {
  const wrong: [string, unknown, RegExp][] = [
    ['undefined', undefined, /authorize returned undefined. Return true/],
    ['null', null, /authorize returned null/],
    ['a number', 1, /authorize returned 1/],
    ['a list', ['cart'], /authorize returned \["cart"\]/],
    ['a function', () => true, /authorize returned/],
    ['an error', new Error('no'), /authorize returned the error Error/],
    ['a boxed boolean', Object(false), /authorize returned false/],
    ['a map', new Map([['write', true]]), /authorize returned \{\}/],
    ['an object of a class', new (class User {})(), /authorize returned \{\}/],
    ['a set of fields', { write: new Set(['cart']) }, /write must be true or an array of fields/],
    ['a misspelt permission', { wirte: true }, /no permission "wirte". The permissions are read, write/],
    ['a user', { name: 'ann', role: 'admin' }, /no permission "name"/],
    ['an unknown field', { write: ['card'] }, /write cannot list "card"/],
    ['a name in place of a list', { write: 'cart' }, /write must be true or an array of fields, got "cart"/],
    ['a strong field under write', { write: ['stock'] }, /write cannot list "stock". It accepts/],
    ['a part of a group', { strong: ['stock'] }, /"stock" without "sold"/],
    ['members as a string', { members: 'yes' }, /members must be true or false, got "yes"/],
    ['forward as a number', { forward: 1 }, /forward must be true or false/],
    ['nothing to read', { read: false }, /read cannot be false/],
    ['more to write than to read', { read: ['cart'], write: ['likes'] }, /Add it to read/],
    ['a promise of undefined', Promise.resolve(), /authorize returned undefined/],
  ]

  test.each(wrong)('refuses and calls onError when it returns %s', slow, async (_, answer, message) => {
    const { start } = hubs()
    const errors: unknown[] = []
    const onError = (error: unknown) => errors.push(error)
    const server = await start('server', { authorize: () => answer as never, onError, onRefused() {} })
    const reported: string[] = []
    await start('client', { onRefused: (_, reason) => reported.push(reason) })
    await until(() => reported.length > 0)
    expect(new Set(reported)).toEqual(new Set(['not authorized']))
    expect(errors[0]).toMatchObject({ code: 'argument', message: expect.stringMatching(message) })
    expect(server.status().peers).toEqual({})
  })

  test.each([
    ['false', () => false, 'not authorized'],
    ['an empty text', () => '', 'not authorized'],
    ['a text', () => 'closed', 'closed'],
    [
      'an error with a password',
      () => {
        throw new Error('postgres://app:hunter2@db')
      },
      'not authorized',
    ],
    ['a rejection', () => Promise.reject(new Error('postgres://app:hunter2@db')), 'not authorized'],
  ])('refuses with %s', async (_, authorize, reason) => {
    const { start } = hubs()
    await start('server', { authorize, onError() {}, onRefused() {} })
    const client = await start('client', { onRefused() {} })
    await until(() => Object.keys(client.status().refused).length > 0)
    expect(Object.values(client.status().refused)).toEqual([reason])
  })

  test('a member needs the permission to connect under its name', async () => {
    const { start } = hubs()
    let answer: Permissions = { write: true, strong: true }
    await start('server', { members: ['server', 'second'], authorize: () => answer, onRefused() {} })
    const second = await start('second', { onRefused() {} })
    await until(() => Object.values(second.status().refused).some(reason => reason.includes('needs the permission')))
    answer = { ...answer, members: true }
    expect(await second.synced({ deadline: '30s' })).toMatchObject({ kind: 'ok' })
  })
})

describe('a client', () => {
  const changes: Record<string, (store: Awaited<ReturnType<ReturnType<typeof hubs>['start']>>) => unknown> = {
    cart: ({ cart }) => cart.change(edit => edit.add('milk')),
    likes: ({ likes }) => likes.change(edit => edit.increment()),
    notes: ({ notes }) => notes.change(edit => edit.insert(0, 'x')),
    seen: ({ seen }) => seen.change(edit => edit.add('x')),
    price: ({ price }) => price.change(edit => edit.set(2)),
    cursor: ({ cursor }) => cursor.change(edit => edit.set(2)),
  }

  test('that can only read knows it, and each change fails at once and changes nothing', slow, async () => {
    const { hub, start } = hubs()
    hub.cut('server', 'reader')
    await start('server', { members, authorize: () => ({}) })
    const reader = await start('reader')
    expect(reader.status().readOnly).toEqual([])
    const received: (readonly string[])[] = []
    reader.subscribeStatus(({ readOnly }) => received.push(readOnly))
    hub.heal('server', 'reader')
    await until(() => received.some(readOnly => readOnly.length > 0))
    const { readOnly } = reader.status()
    expect(new Set(readOnly)).toEqual(new Set([...local, ...agreed]))
    expect(await reader.synced({ deadline: '30s' })).toMatchObject({ kind: 'ok' })
    expect(reader.status().readOnly).toBe(readOnly)

    const before = reader.export()
    const refused = (field: string) =>
      expect.objectContaining({ code: 'permission', message: expect.stringMatching(`^${field}: .*"server"`) })
    for (const [field, change] of Object.entries(changes)) expect(() => change(reader)).toThrow(refused(field))
    expect(() => reader.transaction('eventual', edit => edit.likes.increment())).toThrow(refused('likes'))
    const other = await open(schema)
    other.cart.change(cart => cart.add('imported'))
    expect(() => reader.import(other.export())).toThrow(refused('cart'))
    expect(() => reader.offer(other.export())).toThrow(refused('cart'))
    await other.close()
    expect(reader.export()).toEqual(before)
    expect(await reader.stock.update(() => 0)).toMatchObject({
      kind: 'failed',
      reason: expect.stringMatching(/^stock: /),
    })
    expect(await reader.update(['stock', 'sold'], () => ({ stock: 0 }))).toMatchObject({ kind: 'failed' })
    expect(await reader.votes.change(votes => votes.increment())).toMatchObject({
      kind: 'failed',
      reason: expect.stringMatching(/^votes: /),
    })
    // Reading still works, and the permissions stay in force offline.
    expect(await reader.stock.read({ deadline: '30s' })).toMatchObject({ kind: 'ok', value: 10 })
    hub.cut('server', 'reader')
    await until(() => reader.status().peers.server?.isConnected === false)
    expect(() => changes.cart?.(reader)).toThrow(refused('cart'))
  })

  test('can change what it was allowed to, and nothing else', async () => {
    const { start } = hubs()
    const server = await start('server', { members, authorize: () => ({ write: ['cart'], strong: ['stock', 'sold'] }) })
    const client = await start('client')
    await until(() => client.status().readOnly.length > 0)
    expect(new Set(client.status().readOnly)).toEqual(new Set(['likes', 'notes', 'seen', 'price', 'cursor', 'votes']))
    changes.cart?.(client)
    await until(() => server.cart.value.has('milk'))
    expect(() =>
      client.transaction('eventual', edit => {
        edit.cart.add('bread')
        edit.likes.increment()
      }),
    ).toThrow('likes')
    expect([...client.cart.value]).toEqual(['milk'])
    expect(await client.stock.update(stock => stock - 1, { deadline: '30s' })).toMatchObject({ kind: 'ok', value: 9 })
  })

  test('of two servers can change what one of them allows', async () => {
    const { start } = hubs()
    await start('mirror', { authorize: (_, { name }) => (name === 'client' ? {} : true) })
    const client = await start('client')
    await until(() => client.status().readOnly.length > 0)
    await start('server', { authorize: () => ({ write: ['cart'] }) })
    await until(() => !client.status().readOnly.includes('cart'))
    changes.cart?.(client)
    expect(() => changes.likes?.(client)).toThrow(/"mirror", "server"/)
  })

  test('is not held back by peers that have no rules', async () => {
    const { start } = hubs()
    await start('tab')
    const server = await start('server', { authorize: () => true, canApply: () => true })
    const client = await start('client', { authorize: () => true })
    await client.synced({ deadline: '30s' })
    expect(client.status().readOnly).toEqual([])
    changes.cart?.(client)
    await until(() => server.cart.value.has('milk'))
  })
})

describe('permit', () => {
  test('changes what a connected client may do, at once and in the middle of a burst', slow, async () => {
    const { start } = hubs()
    let allowed: Permissions = { write: true }
    const server = await start('server', { authorize: () => allowed, onRefused() {} })
    const client = await start('client', { onRefused() {}, onRejected() {} })
    let written = 0
    const write = () => {
      client.likes.change(likes => likes.increment())
      written++
    }
    await until(() => {
      write()
      return server.likes.value > 100
    })
    for (let i = 0; i < 50; i++) write()
    allowed = {}
    server.permit('client', allowed)
    const before = server.likes.value
    await until(() => {
      try {
        write()
        return false
      } catch {
        return true
      }
    })
    await new Promise(resolve => setTimeout(resolve, 50))
    expect(server.likes.value).toBe(before)
    expect(written).toBeGreaterThan(before)
    expect(client.status().readOnly).toContain('likes')
  })

  test('copies lists, which the application may mutate later', async () => {
    const { start } = hubs()
    const write = ['cart']
    const server = await start('server', { authorize: () => ({ write }) })
    const client = await start('client')
    await until(() => client.status().readOnly.length > 0)
    write.push('likes')
    expect(() => client.likes.change(likes => likes.increment())).toThrow('likes')
    server.permit('client', { write })
    await until(() => !client.status().readOnly.includes('likes'))
  })

  test('gives permissions, too', async () => {
    const { start } = hubs()
    const server = await start('server', { authorize: () => ({}) })
    const client = await start('client')
    await until(() => client.status().readOnly.length > 0)
    server.permit('client', { write: ['likes'] })
    await until(() => !client.status().readOnly.includes('likes'))
    client.likes.change(likes => likes.increment())
    await until(() => server.likes.value === 1)
    server.permit('client', true)
    await until(() => client.status().readOnly.length === 0)
  })

  test('with false ends the connection, and authorize decides about the next one', async () => {
    const { start } = hubs()
    let isAllowed = true
    const asked: string[] = []
    const server = await start('server', {
      onRefused() {},
      authorize(_, { name }) {
        asked.push(name)
        return isAllowed
      },
    })
    const client = await start('client', { onRefused() {} })
    await client.synced({ deadline: '30s' })
    isAllowed = false
    server.permit('client', false)
    await until(() => asked.length > 2)
    expect(server.status().peers.client?.isConnected).not.toBe(true)
    expect(Object.values(client.status().refused)).toEqual([expect.stringContaining('not authorized')])
    isAllowed = true
    expect(await client.synced({ deadline: '30s' })).toMatchObject({ kind: 'ok' })
  })

  test('refuses unknown peers, invalid permissions, and a store without authorize', async () => {
    const { start } = hubs()
    const server = await start('server', { authorize: () => true })
    const client = await start('client')
    await client.synced({ deadline: '30s' })
    expect(() => server.permit('nobody', {})).toThrow(/no peer "nobody" is connected/)
    for (const wrong of [undefined, null, 'read', { write: ['card'] }, { raed: true }])
      expect(() => server.permit('client', wrong as never)).toThrow(/^Permissions: /)
    expect(() => client.permit('server', {})).toThrow(/no authorize/)
    // Nothing of it had an effect.
    client.likes.change(likes => likes.increment())
    await until(() => server.likes.value === 1)
  })

  test('is shadowed by a field with the same name', async () => {
    const store = await open({ permit: eventual(pnCounter()) })
    opened.push(store)
    store.permit.change(permit => permit.increment())
    expect(store.permit.value).toBe(1)
  })
})
