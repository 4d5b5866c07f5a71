// Which code a store loads when, and what it does while that is slow or fails.

import {
  addWinsSet,
  bounded,
  causal,
  count,
  eventual,
  list,
  lwwMap,
  orMap,
  pnCounter,
  quorum,
  register,
  session,
  strong,
  weak,
} from 'meldkit'
import { open, type StorageSession } from 'meldkit/store'
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { memoryStorage } from '../../src/adapters/storage/memory'
import { inProcessHub } from '../../src/adapters/transport/in-process'
import { runtimes } from '../../src/guarantees/runtimes'
import type { Links } from '../../src/runtime/connections/standalone-links'
import { links } from '../../src/runtime/connections/standalone-links'
import type { Lazy } from '../../src/runtime/lazy'
import { lazy } from '../../src/runtime/lazy'
import type { StoreOptions } from '../../src/runtime/options'
import type { Schema } from '../../src/schema/schema'
import { features } from '../../src/store/features'
import type { Store } from '../../src/store/store'
import { typeCode } from '../../src/store/type-code'
import { slow } from '../support/depth'
import { inVirtualTime } from '../support/virtual-time'
import { ownTime, pause, until } from './support'

// Test files share their modules. A store that an earlier file has left running would load code here too.
vi.hoisted(() => void vi.resetModules())
// Their first loads also load `rejections`.
beforeAll(() => Promise.all([features.deciding.load(), features.sequenceRules.load()]))

/** Forgets all lazy modules, as in a new worker of a page. Each load is listed, and waits for `gate`. */
function unloaded(gate: () => unknown = () => {}): string[] {
  const loads: string[] = []
  vi.stubGlobal('importScripts', () => {})
  onTestFinished(() => void vi.unstubAllGlobals())
  const { eventual: _, causal: __, ...others } = runtimes
  const all = [
    ...Object.entries<Lazy<object>>({ ...features, ...typeCode }),
    ...Object.entries(others).map(([name, { code }]) => [name, code] as const),
  ]
  for (const [name, code] of all) {
    const real = { ...code }
    onTestFinished(() => void Object.assign(code, real))
    Object.assign(
      code,
      lazy(name, async () => {
        loads.push(name)
        await gate()
        await real.load()
        return real.get()
      }),
    )
  }
  return loads
}

const opened = (async (schema: never, options: never) => {
  const store = (await open(schema, options)) as Store<object>
  onTestFinished(store.close)
  return store
}) as typeof open

const cart = () => ({ cart: eventual(addWinsSet<string>()) })
const stock = () => ({ ...cart(), stock: strong(register(10)) })
const offline = () => Promise.reject(new TypeError('Failed to fetch'))

function hubOf(common: StoreOptions = {}) {
  const hub = inProcessHub({ reconnectMs: 1 })
  return Object.assign((replica: string) => ({ ...common, replica, peers: [hub.transport(replica)] }), hub)
}

test('eventual and causal data sync, reconnect, export and reopen, and only the server loads more', async () => {
  const [loads, on, storage] = [unloaded(), hubOf({ members: ['ann'] }), memoryStorage()]
  const schema = { ...cart(), tags: causal(addWinsSet<string>()) }
  const [ann, bob] = [await opened(schema, on('ann')), await opened(schema, { ...on('bob'), storage })]
  await bob.cart.change(cart => cart.add('milk')).reached('majority')
  on.cut('ann', 'bob')
  ann.tags.change(tags => tags.add('new'))
  on.heal('ann', 'bob')
  await until(() => bob.tags.value.has('new'))
  ann.import(bob.export())
  await bob.close()
  expect([...(await opened(schema, { storage })).cart.value]).toEqual(['milk'])
  expect(loads).toEqual(['serving', 'sending', 'deciding', 'rejections'])
})

test.each<[string, Schema, StoreOptions]>([
  ['weak', { a: weak(register(0)) }, {}],
  ['session', { a: session(register(0)) }, {}],
  ['bounded', { a: bounded(register(0), { staleness: '5s' }) }, {}],
  ['quorum', { a: quorum(register(0)) }, {}],
  ['strong', stock(), {}],
  ['engines', cart(), { engine: {} }],
  ['observer', cart(), { observer: {} }],
  ['rules', cart(), { authorize: () => true }],
  ['rules', cart(), { canApply: () => true }],
])('open loads %s once, and nothing else', slow, async (name, schema, options) => {
  const loads = unloaded()
  await Promise.all([opened(schema, options), opened(schema, options)])
  expect(loads).toEqual(name === 'quorum' || name === 'strong' ? [name, 'recovery'] : [name])
})

test('open names the code that it cannot load, leaves the storage free, and can be called again', async () => {
  const storage = memoryStorage()
  const loads = unloaded(() => loads.length === 1 && offline())
  await expect(open(stock(), { storage })).rejects.toThrow(
    'cannot load the code for strong (TypeError: Failed to fetch)',
  )
  expect((await opened(stock(), { storage })).status().storage.kind).toBe('open')
})

test('a member votes on a field that its schema lacks, and keeps its vote over a restart', slow, async () => {
  const [on, storage] = [hubOf({ members: ['ann', 'bob'] }), memoryStorage()]
  const ann = await opened(stock(), on('ann'))
  const loads = unloaded()
  const bob = await opened(cart(), { ...on('bob'), storage })
  expect(await ann.stock.update(left => left - 1)).toMatchObject({ kind: 'ok', value: 9 })
  expect(loads).toEqual(['serving', 'sending', 'deciding', 'rejections', 'recovery', 'strong'])
  await Promise.all([ann.close(), bob.close()])
  const later = unloaded()
  await opened(cart(), { ...on('bob'), storage })
  expect(later.sort()).toEqual(['recovery', 'strong'])
  // Ann has no storage, so only Bob knows the value.
  expect(await (await opened(stock(), on('ann'))).stock.read()).toMatchObject({ kind: 'ok', value: 9 })
})

test('the storage of a member without a saved name loads the code that finds the name', async () => {
  const storage = memoryStorage()
  const ann = await opened(stock(), { replica: 'ann', members: ['ann'], storage })
  await ann.stock.update(left => left - 1)
  await ann.close()
  const session = (await storage.open()) as StorageSession
  await session.write([{ key: 'replica', value: undefined }])
  await session.close()
  const loads = unloaded()
  expect((await opened(stock(), { storage, members: ['ann'] })).status().replica).toBe('ann')
  expect(loads).toEqual(['strong', 'recovery', 'members'])
})

test('members can be changed without strong fields', async () => {
  const [loads, on] = [unloaded(), hubOf({ members: ['ann'] })]
  const [ann, bob] = [await opened(cart(), on('ann')), await opened(cart(), on('bob'))]
  await bob.synced()
  const forSync = loads.length
  expect(await ann.members.add(['bob'])).toMatchObject({ kind: 'ok', value: { members: ['ann', 'bob'] } })
  expect(loads.slice(0, forSync)).toEqual(['serving', 'sending'])
  expect(loads.slice(forSync)).toEqual(['strong', 'members', 'epochs', 'deciding', 'rejections'])
})

test('a deadline also holds while code loads', async () => {
  const { clock, pass } = ownTime()
  unloaded(() => new Promise(() => {}))
  const store = await opened(cart(), { replica: 'ann', members: ['ann'], clock })
  const outcome = store.members.list({ deadline: 100 })
  await pass(100)
  expect(await outcome).toMatchObject({ kind: 'failed' })
})

test('a backup has the data of its call, though the store closes while the code loads', async () => {
  unloaded(pause)
  const [store, storage] = [await opened(cart()), memoryStorage()]
  store.cart.change(cart => cart.add('milk'))
  const written = store.backup(storage)
  store.cart.change(cart => cart.add('eggs'))
  await Promise.all([store.close(), written])
  expect([...(await opened(cart(), { storage })).cart.value]).toEqual(['milk'])
})

test('a large first sync loads the code for fragments', slow, async () => {
  const [loads, on] = [unloaded(pause), hubOf({ sync: { largeEntries: 20, outboxMax: 4 } })]
  const schema = { rows: eventual(lwwMap<number>()) }
  const ann = await opened(schema, on('ann'))
  for (let i = 0; i < 1500; i++) ann.rows.change(rows => rows.set(`row ${i}`, i))
  const bob = await opened(schema, on('bob'))
  await until(() => bob.rows.value.size === 1500)
  expect(loads.sort()).toEqual(['serving', 'sending', 'fragments', 'peers', 'transfers'].sort())
})

test.each(['recovers', 'closes'])(
  'without the code for hidden fields a store saves, sends nothing, reports once, and %s',
  async ending => {
    const { clock, pass, count } = ownTime()
    const errors: unknown[] = []
    const on = hubOf({ clock, onError: error => errors.push(String(error)) })
    const schema = { ...cart(), secret: eventual(addWinsSet<string>()) }
    const server = await opened(schema, {
      ...on('server'),
      storage: memoryStorage(),
      authorize: () => ({ read: ['cart'] }),
    })
    await features.peers.load()
    let isOnline = false
    const loads = unloaded(() => isOnline || loads.at(-1) !== 'peers' || offline())
    const guest = await opened(schema, { ...on('guest'), onError() {} })
    await pass(100)
    server.cart.change(cart => cart.add('milk'))
    const receipt = server.secret.change(secret => secret.add('key'))
    await pass(8000)
    expect([receipt.state().isSaved, guest.cart.value.size]).toEqual([true, 0])
    expect(errors).toEqual([expect.stringContaining('cannot load the code for peers')])
    // Two stores, after 0, 0.5, 1.5, 3.5 and 7.5 seconds.
    expect(loads.length).toBeLessThanOrEqual(10)
    if (ending === 'recovers') {
      isOnline = true
      await pass(10_000)
      expect([[...guest.cart.value], [...guest.secret.value]]).toEqual([['milk'], []])
    }
    await Promise.all([server.close(), guest.close()])
    expect(count()).toBe(0)
  },
)

test('a malformed message of a part that must be loaded first ends its connection', async () => {
  const [loads, on, refused] = [unloaded(pause), hubOf(), [] as string[]]
  await opened(cart(), { ...on('ann'), onRefused: (_, reason) => refused.push(reason) })
  // The number of a weak message, and nothing after it.
  const connected = () => void bob.send('ann', new Uint8Array([1, 32 + 19]))
  const bob: Links = links({
    self: { protocol: 1, store: 'meldkit', name: 'bob', life: 1, credentials: '' },
    events: { connected, message() {}, disconnected() {} },
    timers: { after: () => () => {}, soon: setImmediate },
  })
  onTestFinished(await on.transport('bob').start({ ...bob, random: () => 0 }))
  await until(() => refused.length > 0)
  expect([loads, refused[0]]).toEqual([['serving', 'weak'], expect.stringContaining('input was refused')])
})

test.each(['peer', 'storage', 'import'])(
  'an unknown field from a %s loads the translator and its type',
  async source => {
    const [loads, on, storage] = [unloaded(), hubOf(), memoryStorage()]
    const now = await opened({ ...cart(), prices: eventual(lwwMap<number>()) }, { ...on('ann'), storage })
    now.transaction('eventual', edit => [edit.cart.add('tea'), edit.prices.set('tea', 3)])
    if (source !== 'peer') await now.close()
    const old = await opened(cart(), source === 'storage' ? { storage } : on('bob'))
    if (source === 'import') old.import(now.export())
    await until(() => old.cart.value.has('tea'))
    expect(loads).toEqual([...(source === 'peer' ? ['serving', 'sending'] : []), 'translator', 'basicTypes'])
  },
)

test('an unknown sequence loads the code of all sequences', async () => {
  const now = await opened({ ...cart(), scores: eventual(orMap(pnCounter())), steps: eventual(list<string>()) })
  now.transaction('eventual', edit => [
    edit.cart.add('tea'),
    edit.scores.at('ann').increment(),
    edit.steps.insert(0, 'go'),
  ])
  const loads = unloaded()
  const old = await opened(cart())
  old.import(now.export())
  await until(() => old.cart.value.has('tea'))
  expect(loads).toEqual(['translator', 'basicTypes', 'sequenceTypes'])
})

test('outside browsers, open loads all types, so an import never waits', async () => {
  const now = await opened({ ...cart(), steps: eventual(list<string>()) })
  now.transaction('eventual', edit => [edit.cart.add('tea'), edit.steps.insert(0, 'go')])
  unloaded()
  vi.unstubAllGlobals()
  const old = await opened(cart())
  old.import(now.export())
  expect([...old.cart.value]).toEqual(['tea'])
})

test.each([
  ['client', ['transfers', 'uploading']],
  ['server', ['rejections', 'serving', 'transfers', 'uploading']],
] as const)('outside browsers, a %s opens with the code for %j', async (role, expected) => {
  const loads = unloaded()
  vi.unstubAllGlobals()
  await opened(cart(), { peers: [{ label: 'line', role, start: async () => async () => {} }] })
  expect(loads.filter(name => /serving|rejections|transfers|uploading/.test(name)).sort()).toEqual(expected)
})

test.each(['peer', 'import'])(
  'data from a %s waits while its type cannot be loaded, and local changes are saved',
  async source => {
    const { clock, pass, count } = ownTime()
    const [on, storage, errors] = [hubOf({ clock }), memoryStorage(), [] as string[]]
    const schema = { ...cart(), prices: eventual(lwwMap<number>()) }
    const now = await opened(schema, source === 'peer' ? on('ann') : { clock })
    now.transaction('eventual', edit => [edit.cart.add('tea'), edit.prices.set('tea', 3)])
    let isOnline = false
    const loads = unloaded(() => isOnline || loads.at(-1) !== 'basicTypes' || offline())
    const old = await opened(cart(), { ...on('bob'), storage, onError: error => errors.push(String(error)) })
    if (source === 'import') old.import(now.export())
    await pass(1000)
    const receipt = old.cart.change(cart => cart.add('jam'))
    await pass(8000)
    expect([receipt.state().isSaved, [...old.cart.value]]).toEqual([true, ['jam']])
    expect(errors).toEqual([expect.stringContaining('cannot load the code for basicTypes')])
    isOnline = true
    await pass(30_000)
    expect([...old.cart.value].sort()).toEqual(['jam', 'tea'])
    expect(now.cart.value.has('jam')).toBe(source === 'peer')
    await Promise.all([now.close(), old.close()])
    expect(count()).toBe(0)
    expect((await opened(schema, { storage })).prices.value.get('tea')).toBe(3)
  },
)

test.each(['import', 'offer'] as const)('close and synced wait for an %s that waits for code', async how => {
  const schema = { ...cart(), prices: eventual(lwwMap<number>()) }
  const now = await opened(schema)
  now.transaction('eventual', edit => [edit.cart.add('tea'), edit.prices.set('tea', 3)])
  unloaded(pause)
  const storage = memoryStorage()
  const closing = await opened(cart(), { storage })
  closing[how](now.export())
  await closing.close()
  expect([...(await opened(schema, { storage })).cart.value]).toEqual(['tea'])

  const on = hubOf({ members: ['ann'] })
  const [server, client] = [await opened(schema, on('ann')), await opened(schema, on('bob'))]
  await client.synced()
  unloaded(pause)
  // Both stores have loaded this code when they met, and rely on it in every step.
  await Promise.all([features.serving.load(), features.sending.load()])
  client[how](now.export())
  expect((await client.synced()).kind).toBe('ok')
  expect([...server.cart.value]).toEqual(['tea'])
})

test('closing a store reports an import whose code cannot be loaded, and ends its retries', async () => {
  const { clock, pass, count } = ownTime()
  const now = await opened({ prices: eventual(lwwMap<number>()) })
  now.prices.change(prices => prices.set('tea', 3))
  unloaded(offline)
  const errors: unknown[] = []
  const old = await opened(cart(), { clock, onError: error => errors.push(error) })
  old.import(now.export())
  await pass(1000)
  await old.close()
  expect(errors.map(String)).toEqual([
    expect.stringContaining('cannot load'),
    expect.stringContaining('Import the data'),
  ])
  expect(count()).toBe(0)
})

test('a storage with a type that cannot be loaded does not open, and keeps its data', async () => {
  const [storage, schema] = [memoryStorage(), { ...cart(), prices: eventual(lwwMap<number>()) }]
  const now = await opened(schema, { storage })
  now.prices.change(prices => prices.set('tea', 3))
  await now.close()
  const loads = unloaded(() => loads.at(-1) !== 'basicTypes' || offline())
  await expect(open(cart(), { storage })).rejects.toThrow('cannot load the code for basicTypes')
  expect((await opened(schema, { storage })).prices.value.get('tea')).toBe(3)
})

test(
  'a page with peers loads nothing ahead of need',
  inVirtualTime(async ({ clock, pass, wait }) => {
    const loads = unloaded()
    const store = await open(cart(), { ...hubOf()('ann'), clock })
    await pass(600_000)
    expect(loads).toEqual([])
    await wait(store.close())
  }),
)

test('rows of a strong map are pending until their code has loaded, and a wrong filter is reported', async () => {
  unloaded()
  const { rowsCode } = await import('../../src/guarantees/strong/handles/lazy-code')
  const real = { ...rowsCode }
  onTestFinished(() => void Object.assign(rowsCode, real))
  Object.assign(
    rowsCode,
    lazy('rows', () => real.load().then(real.get)),
  )
  const errors: unknown[] = []
  const { seats } = await opened({ seats: strong(lwwMap<string>()) }, { onError: error => errors.push(error) })
  await seats.change(edit => void ['A1', 'B1'].map(id => edit.set(id, 'ann')))
  const [block, kinds] = [seats.rows({ prefix: 'A' }), [] as string[]]
  block.subscribe(() => kinds.push('unsubscribed'))()
  block.subscribe(({ kind }) => kinds.push(kind))
  seats.rows({ prefix: 1 } as never).subscribe(() => {})
  expect([rowsCode.isLoaded(), block.value]).toMatchObject([false, { isComplete: false, kind: 'pending' }])
  expect(count(() => true)(block.value.value)).toBe(0)
  await until(() => block.value.kind === 'current')
  expect([[...block.value.value.keys()], kinds]).toEqual([['A1'], ['pending', 'current']])
  expect(errors).toMatchObject([{ message: expect.stringContaining('prefix must be a string') }])
})
