// A refused connection shows in the status, and is reported once.

import { addWinsSet, eventual, lwwMap, pnCounter } from 'meldkit'
import { open, type Rejection, type StoreOptions } from 'meldkit/store'
import { type InProcessHub, inProcessHub } from 'meldkit/transport/in-process'
import { beforeEach, describe, expect, test, vi } from 'vitest'
import { Refusals } from '../../../src/runtime/connections/refusals'
import { closedAfterEach, ownTime, quick, until } from '../../store/support'
import { slow } from '../../support/depth'

const schema = { likes: eventual(pnCounter()) }
const opened = closedAfterEach()
const start = async (hub: InProcessHub, place: string, options: StoreOptions = {}, of = schema) => {
  const store = await open(of, { replica: place, peers: [hub.transport(place)], sync: quick, ...options })
  opened.push(store)
  return store
}
const warnings = vi.spyOn(console, 'warn')
beforeEach(() => void warnings.mockReset())
const logged = () => warnings.mock.calls.map(([text]) => String(text))

test('one of two stores with the same name is refused, and reports it', async () => {
  const hub = inProcessHub({ reconnectMs: 1 })
  hub.cut('one', 'two')
  await start(hub, 'server')
  const stores = [await start(hub, 'one', { replica: 'web' }), await start(hub, 'two', { replica: 'web' })]
  const isRefused = (store: (typeof stores)[number]) => /later web/.test(Object.values(store.status().refused).join())
  await until(() => stores.some(isRefused))
  const [refused] = stores.filter(isRefused)
  const [served] = stores.filter(store => !isRefused(store))
  expect(await served?.synced({ deadline: '30s' })).toMatchObject({ kind: 'ok' })
  expect(await refused?.synced({ deadline: 5 })).toMatchObject({
    kind: 'failed',
    reason: expect.stringMatching(/later web/),
  })
  expect(await refused?.synced()).toMatchObject({
    kind: 'failed',
    reason: expect.stringMatching(/two stores must not have one name/),
  })
  // It is accepted again once the other store has closed.
  await served?.close()
  expect(await refused?.synced({ deadline: '30s' })).toMatchObject({ kind: 'ok' })
  expect(refused?.status().refused).toEqual({})
})

test('a store that is disconnected and then refused logs one reason', async () => {
  const hub = inProcessHub({ reconnectMs: 1 })
  hub.cut('one', 'two')
  await start(hub, 'server')
  const first = await start(hub, 'one', { replica: 'web' })
  expect(await first.synced()).toMatchObject({ kind: 'ok' })
  // If two stores start in the same millisecond, either may count as the later one.
  const syncedMs = Date.now()
  await until(() => Date.now() > syncedMs)
  await start(hub, 'two', { replica: 'web' })
  await until(() => Object.keys(first.status().refused).length > 0)
  for (let tries = 0; tries < 3; tries++) expect(await first.synced({ deadline: 20 })).toMatchObject({ kind: 'failed' })
  expect(logged().filter(text => text.includes('"in-process server"'))).toHaveLength(1)
})

test.each(['before', 'after'])(
  'a forbidden change made %s the first sync is reported and undone, and the connection stays open',
  async when => {
    const hub = inProcessHub({ reconnectMs: 1 })
    await start(hub, 'server', { canApply: () => false })
    const reported: Rejection[] = []
    const client = await start(hub, 'client', { onRejected: rejection => reported.push(rejection) })
    if (when === 'after') expect(await client.synced()).toMatchObject({ kind: 'ok' })
    client.likes.change(likes => likes.increment())
    await until(() => reported.length > 0 && client.likes.value === 0)
    expect(reported).toEqual([
      { by: 'server', data: ['likes'], reason: expect.stringContaining('forbidden by canApply') },
    ])
    expect(client.status().refused).toEqual({})
    expect(await client.synced({ deadline: '30s' })).toMatchObject({ kind: 'ok' })
  },
)

test('a peer that does not acknowledge changes, as one of an older schema, is not waited for', async () => {
  const hub = inProcessHub({ reconnectMs: 1 })
  const { clock, pass } = ownTime()
  await start(hub, 'server')
  const client = await start(hub, 'client', { clock })
  while (!client.status().firstSync.isDone) await pass(10)
  hub.stall('server', 'client')
  client.likes.change(likes => likes.increment())
  const synced = client.synced()
  await pass(2000)
  expect(await synced).toMatchObject({ kind: 'ok' })
})

const reasons: [string, StoreOptions, StoreOptions, RegExp][] = [
  ['another store name', { store: 'one' }, { store: 'two' }, /this is the store (one, not two|two, not one)/],
  ['authorize', { authorize: () => 'unknown token' }, {}, /unknown token/],
  [
    'authorize that throws',
    { authorize: () => Promise.reject(new Error('no database')), onError() {} },
    {},
    /^not authorized|: not authorized/,
  ],
]

describe('a client that is refused by', () => {
  test.each(reasons)('%s knows why, and it is logged once', slow, async (_, server, client, reason) => {
    const hub = inProcessHub({ reconnectMs: 1 })
    await start(hub, 'server', server)
    const store = await start(hub, 'client', client)
    store.likes.change(likes => likes.increment())
    await until(() => Object.values(store.status().refused).some(why => reason.test(why)))
    expect(await store.synced()).toMatchObject({ kind: 'failed', reason })
    const before = logged().filter(text => reason.test(text))
    // It is refused again and again meanwhile.
    for (let tries = 0; tries < 3; tries++) expect(await store.synced({ deadline: 20 })).toMatchObject({ reason })
    expect(logged().filter(text => reason.test(text))).toEqual(before)
    expect(before.length).toBeGreaterThan(0)
    expect(before.length).toBeLessThanOrEqual(2)
  })

  test('another schema', async () => {
    const hub = inProcessHub({ reconnectMs: 1 })
    const server = await start(hub, 'server')
    server.likes.change(likes => likes.increment())
    const other = { likes: eventual(addWinsSet<string>()) }
    const store = await start(hub, 'client', {}, other as never)
    await until(() => Object.keys(store.status().refused).length > 0)
    expect(await store.synced({ deadline: 5 })).toMatchObject({ kind: 'failed' })
    expect(logged().join()).toMatch(/Cannot decode/)
  })
})

test('onRefused is called instead of logging', async () => {
  const hub = inProcessHub({ reconnectMs: 1 })
  const reported: string[] = []
  const onRefused = (_: string, reason: string) => void reported.push(reason)
  await start(hub, 'server', { authorize: () => false, onRefused })
  await start(hub, 'client', { onRefused })
  await until(() => reported.length > 2)
  expect(new Set(reported)).toEqual(new Set(['not authorized']))
  expect(logged()).toEqual([])
})

describe('a connection counts as refused for', () => {
  const connection = { label: 'ws', info: {}, send() {}, bufferedBytes: () => 0, close() {} }
  const theirs = { wasOpen: false, isFault: false, isTheirs: true }
  const follow = () => {
    const { clock, pass } = ownTime()
    const log: string[] = []
    warnings.mockImplementation(text => void log.push(text))
    const it = new Refusals({ clock, options: {}, onError() {}, changed() {} })
    return { it, log, pass }
  }

  test.each([
    'the connection was lost',
    'closed',
    'the server closes',
    'nothing was heard for 30000 ms',
    'nothing was received for 30000 ms',
    'restarting',
    'the other side is gone',
    'the peer has stopped',
    'the network changed, and the peer did not answer',
  ])('no ordinary close reason: %s', reason => {
    const { it, log } = follow()
    it.ended(connection, { ...theirs, reason })
    it.ended(connection, { ...theirs, reason, wasOpen: true })
    expect([it.problem(), it.reasons, log]).toEqual([undefined, {}, []])
  })

  test('another protocol version, as either end reports it', () => {
    const reason = 'input was refused: Cannot decode at byte 0: expected protocol 1, got 2.'
    for (const end of [theirs, { ...theirs, isTheirs: false, isFault: true }]) {
      const { it, log } = follow()
      it.ended(connection, { ...end, reason })
      expect([it.problem(), log.length]).toEqual([reason, 1])
    }
  })

  test('a server is not refused because a client is', () => {
    const { it, log } = follow()
    const incoming = { ...connection, isIncoming: true }
    it.ended(incoming, { ...theirs, isTheirs: false, reason: 'not\nauthorized\u001b[31m' })
    expect([it.problem(), log]).toEqual([
      undefined,
      ['Meldkit: the connection "ws" is refused: not\\nauthorized\\u001b[31m. The store will retry.'],
    ])
  })

  test('a connection that is refused after each opening counts as refused until it stays open', async () => {
    const { it, pass } = follow()
    it.opened(connection)
    it.ended(connection, { ...theirs, wasOpen: true, reason: 'another type' })
    it.opened(connection)
    expect(it.problem()).toBe('another type')
    await pass(2000)
    expect(it.problem()).toBeUndefined()
  })
})

test('the changes of a refused store are sent once it is accepted', async () => {
  const hub = inProcessHub({ reconnectMs: 1 })
  let isOpen = false
  const files = { files: eventual(lwwMap<string>()) }
  const server = await open(files, { peers: [hub.transport('server')], sync: quick, authorize: () => isOpen })
  const client = await open(files, { peers: [hub.transport('client')], sync: quick })
  opened.push(server, client)
  client.files.change(edit => edit.set('a', '1'))
  await until(() => Object.keys(client.status().refused).length > 0)
  isOpen = true
  await until(() => server.files.value.get('a') === '1')
  expect(await client.synced({ deadline: '30s' })).toMatchObject({ kind: 'ok' })
})
