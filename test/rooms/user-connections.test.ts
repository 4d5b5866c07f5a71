// The limit on the connections of one user.

import { memoryEngine } from 'meldkit/engine/memory'
import { memoryStorage } from 'meldkit/storage/memory'
import type { Transport } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { expect, test, vi } from 'vitest'
import { userConnections } from '../../src/rooms/user-connections'
import { slow } from '../support/depth'
import { connect, type Options, refusalOf, schema, serve, socketTo, until } from './support'

const tooMany = 'this user has too many connections'
const authorize: Options['authorize'] = ({ credentials, room }) =>
  credentials === '' ? { write: true } : { user: { id: credentials, role: room }, write: true }
const as = (credentials: string) => ({ credentials, onRefused() {} })

test('a user at the limit is refused in every room, keeps its changes, and joins later', async () => {
  const onRefused = vi.fn()
  await using app = await testRooms(schema, { authorize, onRefused, userConnectionsMax: 2 })
  const [first, second, third] = [
    await app.client('a', as('ann')),
    await app.client('b', as('ann')),
    await app.client('c', as('ann')),
  ]
  third.cart.change(cart => cart.add('tea'))
  await app.advance('1m')
  expect([first, second, third].map(refusalOf)).toEqual([undefined, undefined, tooMany])
  expect(onRefused).toHaveBeenCalledWith({ room: 'c', reason: tooMany })
  expect([app.server.openRooms(), app.server.status().refusals.connections]).toEqual([
    ['a', 'b'],
    onRefused.mock.calls.length,
  ])
  const bob = await app.client('c', as('bob'))
  await first.close()
  await app.advance('1m')
  expect([refusalOf(third), [...bob.cart.value]]).toEqual([undefined, ['tea']])
})

test.each([
  ['without the option', {}, 'ann'],
  ['without a user', { userConnectionsMax: 1 }, ''],
])('there is no limit %s', async (_, options, credentials) => {
  await using app = await testRooms(schema, { authorize, ...options })
  for (let i = 0; i < 5; i++) await app.client('a', as(credentials))
  expect(app.server.status().clients).toBe(5)
})

test('a user at the limit gets back in after reauthorize, an expiry, a reload and a failed open', async () => {
  let isBroken = true
  const app = await testRooms(schema, {
    userConnectionsMax: 1,
    authorize: (): { user: string; until: number } => ({ user: 'ann', until: app.clock.wallMs() + 60_000 }),
    onOpen: () => isBroken && Promise.reject(new Error('Not now')),
    onError() {},
  })
  await using _ = app
  const ann = await app.client('a', as('ann'))
  isBroken = false
  await app.advance('5m')
  await app.server.reauthorize()
  await app.reload(ann)
  expect(app.server.status()).toMatchObject({ clients: 1, refusals: { connections: 0 } })
})

/** A transport whose connections the server never sees closing. */
const vanishing = (transport: Transport): Transport => ({
  ...transport,
  async start(host) {
    const stop = await transport.start({ ...host, connected: each => host.connected({ ...each, close() {} }) })
    stops.push(stop)
    return async () => {}
  },
})
const stops: (() => Promise<void>)[] = []

test('a store that reconnects replaces its dead connection', slow, async () => {
  const { server, url, join } = await serve({ authorize, userConnectionsMax: 1 })
  const phone = { credentials: 'ann', storage: memoryStorage() }
  await (await join('a', { ...phone, peers: [vanishing(socketTo(`${url}/a`))] })).close()
  const other = await connect(`${url}/a`, as('ann'))
  await until(() => refusalOf(other) === tooMany)
  await other.close()
  await join('a', phone)
  await Promise.all(stops.splice(0).map(stop => stop()))
  expect(server.status().clients).toBe(1)
})

test('with an engine, only the process that has authorized a client counts it', slow, async () => {
  const engine = memoryEngine()
  const start = () => serve({ authorize, userConnectionsMax: 1, engine: engine.relay() })
  const [owner, other] = [await start(), await start()]
  await owner.join('a', as('ann'))
  await other.join('a', as('ann'))
  const third = await connect(`${other.url}/a`, as('ann'))
  await until(() => refusalOf(third) === tooMany)
  expect(owner.server.status().refusals.connections).toBe(0)
})

test('an entry ends with the last connection of its user, and only a later instance replaces one', () => {
  const counts = userConnections(1)
  const ended: number[] = []
  function add(instance: number, room = 'a') {
    const uncount = counts.add('ann', {
      ...{ room, name: 'phone', life: instance },
      end() {
        ended.push(instance)
        uncount?.()
      },
    })
    return uncount
  }
  const first = add(2)
  expect([add(1), add(2, 'b'), ended]).toEqual([undefined, undefined, []])
  const second = add(3)
  first?.()
  expect([ended, counts.size()]).toEqual([[2], 1])
  second?.()
  expect(counts.size()).toBe(0)
})

test.each([0, -1, 1.5, NaN, '5', null])('userConnectionsMax cannot be %s', async given => {
  await expect(testRooms(schema, { userConnectionsMax: given as never })).rejects.toThrow(
    'userConnectionsMax must be a whole number of at least 1',
  )
})
