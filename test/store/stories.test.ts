// Stories of several stores over in-process transports: what an application sees of sync, receipts, strong data and
// status.

import { addWinsSet, causal, eventual, InvariantError, lwwRegister, pnCounter } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type Rejection } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../support/depth'
import { quick, settled, shopGroup, until } from './support'

describe('two stores', () => {
  test('converge, and notify their listeners', async () => {
    const { open } = shopGroup()
    const [a, b] = [await open('a'), await open('b')]
    const received: number[] = []
    b.likes.subscribe(value => received.push(value))
    a.likes.change(likes => likes.increment())
    a.cart.change(cart => cart.add('milk'))
    b.notes.change(notes => notes.insert(0, 'hi'))
    await until(() => b.likes.value === 1 && b.cart.value.has('milk') && a.notes.value === 'hi')
    expect(received).toEqual([1])
    expect(a.export()).toEqual(b.export())
  })

  test('without changes still exchange a first message', slow, async () => {
    const { hub, open } = shopGroup()
    hub.setDelay(30)
    const [a, b] = [await open('a'), await open('b')]
    for (const store of [a, b]) store.subscribeStatus(() => store.status())
    await until(() => a.status().peers.b?.heardMs !== undefined && b.status().peers.a?.heardMs !== undefined)
  })

  test('work offline, and reconnect', async () => {
    const { hub, open } = shopGroup('a', 'b')
    const [a, b] = [await open('a'), await open('b')]
    await until(() => a.status().peers.b?.isConnected === true)
    hub.cut('a', 'b')
    await until(() => a.status().peers.b?.isConnected === false)
    a.cart.change(cart => cart.add('milk'))
    b.cart.change(cart => cart.add('tea'))
    const receipt = a.likes.change(likes => likes.increment())
    expect((await receipt.reached('saved', { deadline: '30s' })).kind).toBe('ok')
    const early = await receipt.reached('all', { deadline: 20 })
    expect(early).toMatchObject({ kind: 'unknown', operation: receipt.operation, by: ['a'] })
    expect(a.status()).toMatchObject({
      peers: { b: { isConnected: false, behind: 2 } },
      data: { cart: { isSynced: false }, likes: { isSynced: false } },
    })
    hub.heal('a', 'b')
    expect((await receipt.reached('all', { deadline: '30s' })).kind).toBe('ok')
    await until(() => a.cart.value.size === 2 && b.cart.value.size === 2)
    await until(() => a.status().data.cart?.isSynced === true && a.status().peers.b?.behind === 0)
  })

  test('sync changes that were made just before closing', async () => {
    const { open } = shopGroup()
    const [a, b] = [await open('a', { storage: memoryStorage() }), await open('b')]
    await a.synced()
    await until(() => b.status().peers.a?.isConnected === true && b.status().firstSync.isDone)
    for (let i = 0; i < 10; i++) {
      a.cart.change(cart => cart.add(`item ${i}`))
      // The first change is sent immediately, and the rest is batched while it is in flight.
      await settled()
    }
    await a.close()
    await until(() => b.cart.value.size === 10)
  })

  test('nobody sees an effect of causal data before its cause', async () => {
    const { open } = shopGroup()
    const [a, b, c] = [await open('a'), await open('b'), await open('c')]
    c.subscribe(({ tags, notes }) => {
      if (tags.has('answer')) expect(notes).toBe('question')
    })
    b.subscribe(({ notes, tags }) => {
      if (notes === 'question' && !tags.has('answer')) b.tags.change(edit => edit.add('answer'))
    })
    a.notes.change(notes => notes.insert(0, 'question'))
    await until(() => c.tags.value.has('answer'))
  })

  test('a wait for a receipt ends with its signal', async () => {
    const { open } = shopGroup('a', 'b')
    const a = await open('a')
    const stop = new AbortController()
    const waiting = a.likes.change(likes => likes.increment()).reached('all', { signal: stop.signal })
    stop.abort()
    expect(await waiting).toMatchObject({ kind: 'unknown', by: expect.any(Array) })
    const late = a.likes.change(likes => likes.increment()).reached('all', { signal: stop.signal })
    expect((await late).kind).toBe('unknown')
  })

  test('bad levels and deadlines are refused before anything is awaited', async () => {
    const { open } = shopGroup('a')
    const a = await open('a')
    const receipt = a.likes.change(likes => likes.increment())
    await expect(receipt.reached(0)).rejects.toMatchObject({ code: 'argument' })
    await expect(receipt.reached('all', { deadline: 'soon' as '1s' })).rejects.toMatchObject({ code: 'duration' })
    await expect(a.stock.update(n => n, { deadline: -1 })).rejects.toMatchObject({ code: 'duration' })
    expect(() => a.receipt('a:5/1' as never)).toThrow(/For strong data, retry with/)
  })
})

describe('strong data', () => {
  test('is agreed on by all members, per group', slow, async () => {
    const { open } = shopGroup('a', 'b', 'c')
    const [a, b, d] = [await open('a'), await open('b'), await open('d')]
    expect(await a.stock.update(n => n - 1, { deadline: '30s' })).toMatchObject({ kind: 'ok', value: 9 })
    const both = await d.update(['stock', 'sold'], ({ stock, sold }) => ({ stock: stock - 2, sold: sold + 2 }), {
      deadline: '30s',
    })
    expect(both).toMatchObject({ kind: 'ok', value: { stock: 7, sold: 2 } })
    const size = await b.queue.change(
      (queue, value) => {
        queue.add('ann')
        return value.size
      },
      { deadline: '30s' },
    )
    expect(size).toMatchObject({ kind: 'ok', value: 0 })
    expect(await a.queue.read({ deadline: '30s' })).toMatchObject({ kind: 'ok' })
    expect(await d.sold.read({ deadline: '30s' })).toMatchObject({ kind: 'ok', value: 2 })
    expect(await d.members.list({ deadline: '30s' })).toMatchObject({ kind: 'ok', value: { members: ['a', 'b', 'c'] } })
  })

  test('without a majority there is no wrong answer, and an unknown update is resumed once', slow, async () => {
    const { hub, open } = shopGroup('a', 'b', 'c')
    const [a, b] = [await open('a'), await open('b')]
    expect((await a.stock.update(n => n - 1, { deadline: '30s' })).kind).toBe('ok')
    hub.cut('a', 'b')
    // The member already holds a Paxos promise, so it sends the accept request immediately.
    const first = await a.stock.update(n => n - 1, { deadline: 60 })
    expect(first.kind).toBe('unknown')
    if (first.kind !== 'unknown') return
    expect((await a.stock.read({ deadline: 60 })).kind).toBe('failed')
    hub.heal('a', 'b')
    const resumed = await a.stock.update(n => n - 1, { operation: first.operation, deadline: '30s' })
    expect(resumed).toMatchObject({ kind: 'ok', value: 8 })
    expect(await b.stock.read({ deadline: '30s' })).toMatchObject({ kind: 'ok', value: 8 })
  })

  test('an unknown update can be retried after later updates of the same store', slow, async () => {
    const { hub, open } = shopGroup('a', 'b', 'c')
    const [a] = [await open('a'), await open('b')]
    expect((await a.stock.update(n => n - 1, { deadline: '30s' })).kind).toBe('ok')
    hub.cut('a', 'b')
    const first = await a.stock.update(n => n - 1, { deadline: 60 })
    if (first.kind !== 'unknown') throw new Error(`expected unknown, got ${first.kind}`)
    hub.heal('a', 'b')
    for (let i = 0; i < 3; i++) expect((await a.stock.update(n => n, { deadline: '30s' })).kind).toBe('ok')
    const resumed = await a.stock.update(n => n - 1, { operation: first.operation, deadline: '30s' })
    expect(resumed).toMatchObject({ kind: 'ok', value: 8 })
    expect(await a.stock.read({ deadline: '30s' })).toMatchObject({ kind: 'ok', value: 8 })
  })

  test('an abandoned update is no longer retried, and is failed if no write was sent', async () => {
    const { hub, open } = shopGroup('a', 'b')
    const [a, b] = [await open('a'), await open('b')]
    await until(() => a.status().peers.b?.isConnected === true)
    hub.cut('a', 'b')
    await until(() => a.status().peers.b?.isConnected === false)
    const given = await Promise.all([1, 2].map(() => a.stock.update(n => n - 1, { deadline: 30 })))
    expect(given.map(({ kind }) => kind)).toEqual(['failed', 'failed'])
    hub.heal('a', 'b')
    expect(await a.stock.update(n => n - 1, { deadline: '30s' })).toMatchObject({ kind: 'ok', value: 9 })
    expect(await b.stock.read({ deadline: '30s' })).toMatchObject({ kind: 'ok', value: 9 })
  })

  test('a function that throws or returns an invalid value changes nothing', async () => {
    const { open } = shopGroup('a')
    const a = await open('a')
    const error = new Error('no')
    const throws = a.stock.update(() => {
      throw error
    })
    await expect(throws).rejects.toBe(error)
    await expect(a.stock.update(() => Number.NaN)).rejects.toMatchObject({ code: 'value' })
    expect(await a.stock.read()).toMatchObject({ kind: 'ok', value: 10 })
    await expect(a.update(['stock', 'queue' as 'sold'], () => ({}))).rejects.toMatchObject({ code: 'argument' })
  })

  test('concurrent updates all take effect', slow, async () => {
    const { open } = shopGroup('a', 'b', 'c')
    const [a, b] = [await open('a'), await open('b'), await open('c')]
    const all = await Promise.all([a, b, a, b, a, b].map(store => store.stock.update(n => n - 1, { deadline: '30s' })))
    expect(all.map(({ kind }) => kind)).toEqual(Array(6).fill('ok'))
    expect(await a.stock.read({ deadline: '30s' })).toMatchObject({ kind: 'ok', value: 4 })
  })

  test('members that cannot agree are refused, and none is asked', async () => {
    const { open } = shopGroup('a')
    await expect(open('b', { members: ['a', 'a'] })).rejects.toThrow('"a" is listed twice')
    const many = Array.from({ length: 65 }, (_, i) => `tab-${i}`)
    await expect(open('b', { members: many })).rejects.toThrow('at most 64 members')
    const a = await open('a')
    for (const name of ['', 'b#1', 'b'.repeat(101)]) await expect(a.members.add([name])).rejects.toThrow(/replica/i)
    expect(await a.members.add(many, { deadline: 50 })).toMatchObject({ kind: 'failed' })
    expect(await a.members.list()).toMatchObject({ kind: 'ok', value: { members: ['a'] } })
  })

  test('members are added and removed', slow, async () => {
    const { open } = shopGroup('a')
    const [a, b] = [await open('a'), await open('b', { members: [] })]
    await a.stock.update(n => n - 1)
    await until(() => b.status().members.length === 1)
    expect(await a.members.add(['b'], { deadline: '30s' })).toMatchObject({
      kind: 'ok',
      value: { members: ['a', 'b'] },
    })
    await until(() => b.status().members.length === 2)
    expect((await b.likes.change(likes => likes.increment()).reached('all', { deadline: '30s' })).kind).toBe('ok')
    expect(await b.members.remove(['a'], { deadline: '30s' })).toMatchObject({ kind: 'ok', value: { members: ['b'] } })
    expect(await b.stock.read({ deadline: '30s' })).toMatchObject({ kind: 'ok', value: 9 })
    await until(() => a.status().isRemoved)
  })

  test('an invalid member name is refused without waiting', async () => {
    const { open } = shopGroup('a')
    const a = await open('a')
    for (const names of [['b#1'], [''], ['b', 'b']])
      await expect(a.members.add(names, { deadline: 500 })).rejects.toThrow(InvariantError)
    await expect(open('c', { members: ['c', 'c'] })).rejects.toThrow('"c" is listed twice in members')
    expect(await a.stock.update(n => n - 1, { deadline: '30s' })).toMatchObject({ kind: 'ok', value: 9 })
    expect(await a.members.list()).toMatchObject({ kind: 'ok', value: { epoch: 1, members: ['a'] } })
  })
})

describe('status', () => {
  test('shows connections, saving and syncing, and keeps its identity until something changes', async () => {
    const { open, storageOf } = shopGroup('a', 'b')
    const a = await open('a')
    const first = a.status()
    expect(a.status()).toBe(first)
    expect(first).toMatchObject({
      replica: 'a',
      storage: { kind: 'open' },
      firstSync: { isDone: false },
      members: ['a', 'b'],
      data: { cart: { isSaved: true, isSynced: false, needsUpgrade: false } },
    })
    const received: unknown[] = []
    a.subscribeStatus(status => received.push(status.data.likes?.isSaved))
    storageOf('a').hold()
    a.likes.change(likes => likes.increment())
    await until(() => a.status().data.likes?.isSaved === false)
    expect(a.status().data.cart?.isSaved).toBe(true)
    storageOf('a').release()
    await until(() => a.status().data.likes?.isSaved === true)
    expect(received).toContain(false)
    expect(received.at(-1)).toBe(true)
  })

  test('a first sync ends when all that the first peer had is here', async () => {
    const { open } = shopGroup()
    const a = await open('a')
    a.transaction('causal', ({ tags }) => {
      for (let i = 0; i < 100; i++) tags.add(`tag ${i}`)
    })
    const b = await open('b')
    expect(await b.synced({ deadline: '30s' })).toMatchObject({ kind: 'ok', value: { firstSync: { from: 'a' } } })
    expect(b.tags.value.size).toBe(100)
  })

  test('a first sync of a schema without causal data ends, too', async () => {
    const { hub } = shopGroup()
    const schema = { cart: eventual(addWinsSet<string>()) }
    const [a, b] = await Promise.all(
      ['a', 'b'].map(replica => open(schema, { replica, peers: [hub.transport(replica)] })),
    )
    expect(await b?.synced({ deadline: '30s' })).toMatchObject({ kind: 'ok', value: { firstSync: { from: 'a' } } })
    await Promise.all([a?.close(), b?.close()])
  })

  test('synced resolves immediately without peers, and fails at the deadline with silent ones', async () => {
    const made = shopGroup()
    const alone = await made.open('a', { peers: [] })
    expect((await alone.synced()).kind).toBe('ok')
    const lonely = await made.open('b')
    expect(await lonely.synced({ deadline: 20 })).toMatchObject({
      kind: 'failed',
      reason: expect.stringMatching(/No peer/),
    })
  })
})

describe('schemas of two programs', () => {
  test('a field of an unknown custom type waits, and the status shows that an upgrade is needed', async () => {
    const { hub } = shopGroup()
    const older = { title: eventual(lwwRegister('')), tags: causal(addWinsSet<string>()) }
    const newer = { ...older, likes: eventual({ ...pnCounter(), tag: 'custom' }) }
    const optionsOf = (replica: string) => ({ replica, peers: [hub.transport(replica)], sync: quick })
    const old = await open(older, optionsOf('old'))
    const fresh = await open(newer, optionsOf('new'))
    old.title.change(title => title.set('tea'))
    await until(() => fresh.title.value === 'tea')
    fresh.title.change(title => title.set('coffee'))
    await until(() => old.title.value === 'coffee')
    fresh.likes.change(likes => likes.increment())
    await until(() => old.status().peers.new?.needsUpgrade === true)
    expect(old.status().data).toMatchObject({ title: { needsUpgrade: true }, tags: { needsUpgrade: false } })
    old.title.change(title => title.set('milk'))
    await until(() => fresh.title.value === 'milk')
    expect(fresh.likes.value).toBe(1)
    await Promise.all([old.close(), fresh.close()])
  })
})

describe('peers that must not be trusted', () => {
  test('authorize refuses a connection, and only that one', async () => {
    const { open } = shopGroup()
    const refused: string[] = []
    const authorize = (_: unknown, { name, credentials }: { name: string; credentials: string }) =>
      credentials === 'secret' ? true : `${name} has no key`
    const a = await open('a', { authorize, onRefused: (_, reason) => refused.push(reason), credentials: 'secret' })
    const b = await open('b', { credentials: 'secret' })
    await open('c')
    b.likes.change(likes => likes.increment())
    await until(() => a.likes.value === 1 && refused.length > 0)
    expect(refused[0]).toMatch(/c has no key/)
    expect(Object.keys(a.status().peers)).not.toContain('c')
  })

  test('canApply forbids what a writer may not change, and everything else goes on', async () => {
    const { open } = shopGroup()
    const rejected: Rejection[] = []
    const a = await open('a', {
      canApply: ({ writers, data }) => !(writers.includes('guest') && data.includes('cart')),
    })
    const guest = await open('guest', { onRejected: rejection => rejected.push(rejection) })
    guest.likes.change(likes => likes.increment())
    await until(() => a.likes.value === 1)
    guest.cart.change(cart => cart.add('gold'))
    await until(() => rejected.length > 0)
    expect(a.cart.value.size).toBe(0)
    expect(rejected).toEqual([{ by: 'a', data: ['cart'], reason: expect.stringContaining('forbidden') }])
    await until(() => guest.cart.value.size === 0)
    expect(guest.likes.value).toBe(1)
    guest.likes.change(likes => likes.increment())
    await until(() => a.likes.value === 2)
    expect(guest.status().peers.a?.isConnected).toBe(true)
  })

  test('an invalid message ends only its own connection', async () => {
    const { hub, open } = shopGroup()
    const refused: string[] = []
    const [a, b] = [await open('a', { onRefused: (_, reason) => refused.push(reason) }), await open('b')]
    await hub.transport('evil').start({
      frameBytesMax: 1000,
      random: () => 1,
      connected(connection) {
        connection.send(new Uint8Array([1, 2, 3]))
        return { frame: () => undefined, closed: () => undefined }
      },
    })
    await until(() => refused.length > 0)
    b.likes.change(likes => likes.increment())
    await until(() => a.likes.value === 1)
  })

  test('stores of another name do not talk', async () => {
    const made = shopGroup()
    const refused: string[] = []
    const a = await made.open('a', { store: 'one', onRefused: (_, reason) => refused.push(reason) })
    await made.open('b', { store: 'two', storage: memoryStorage() })
    await until(() => refused.length > 0)
    expect(a.status().peers).toEqual({})
    const received = await a.synced({ deadline: 5 })
    expect(received.kind === 'failed' && received.reason).toMatch(
      /^No peer .* refused: this is the store (one, not two|two, not one)\. Timed out after 5 ms/,
    )
    expect(await (await made.open('c', { store: 'one', members: [] })).synced({ deadline: '30s' })).toMatchObject({
      kind: 'ok',
    })
  })
})

test('a store without the option members learns them from its peers before its first operation', async () => {
  const { open } = shopGroup('a')
  await open('a')
  const late = await open('late', { members: [] })
  expect(await late.stock.update(n => n - 1, { deadline: '30s' })).toMatchObject({ kind: 'ok', value: 9 })
  const alone = shopGroup()
  const silent = await alone.open('b')
  expect(await silent.stock.update(n => n - 1, { deadline: 20 })).toMatchObject({ kind: 'failed' })
})
