// A page loads the code of a server or a member only when it gets that role, and loses nothing while that fails.
// @module-tag slow

import * as types from 'meldkit'
import { open, rulesOf, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import type { Lazy } from '../../src/runtime/lazy'
import { preload } from '../support/lazy-code'
import { until } from './support'

const schemaOf = ({ addWinsSet, eventual, lwwMap, register, strong }: typeof types) => ({
  cart: eventual(addWinsSet<string>()),
  cards: eventual(lwwMap<number>()),
  stock: strong(register(10)),
  seats: strong(lwwMap<string>()),
})
const withText = (given: typeof types) => ({ ...schemaOf(given), note: given.eventual(given.text()) })
const onDemand = ['cards', 'seats']

// The server must not load a module of the page's copy.
beforeAll(() => preload())

/** Returns a new copy of Meldkit that runs as in a browser. It lists its `loads`, and fails those in `blocked`. */
async function newPage() {
  vi.resetModules()
  vi.stubGlobal('importScripts', () => {})
  onTestFinished(() => void vi.unstubAllGlobals().resetModules())
  const { features } = await import('../../src/store/features')
  const { senderCode } = await import('../../src/runtime/row-handles')
  const { memberCode } = await import('../../src/guarantees/strong/handles/lazy-code')
  const { rowsMemberCode } = await import('../../src/guarantees/strong/handles/row-handles')
  const own = await import('../../src/runtime/lazy')
  const [loads, blocked, errors] = [[] as string[], new Set<string>(), [] as string[]]
  const watched = {
    sender: senderCode,
    member: memberCode,
    rowsMember: rowsMemberCode,
    sequences: features.sequenceRules,
  }
  for (const [name, code] of Object.entries<Lazy<object>>(watched)) {
    const real = { ...code }
    const fetch = async () => {
      if (blocked.has(name)) throw new TypeError('Failed to fetch')
      await real.load()
      loads.push(name)
      return real.get()
    }
    Object.assign(code, own.lazy(name, fetch))
  }
  const store = await import('meldkit/store')
  const { memoryStorage } = await import('meldkit/storage/memory')
  const { broadcastChannel } = await import('meldkit/transport/broadcast-channel')
  const ownTypes = await import('meldkit')
  async function openWith<S>(schema: (given: typeof types) => S, options: StoreOptions) {
    const onError = (error: unknown) => void errors.push(String(error))
    const opened = await store.open<S>(schema(ownTypes) as never, { onError, ...options } as never)
    onTestFinished(opened.close)
    return opened
  }
  const name = crypto.randomUUID()
  return { loads, blocked, errors, open: openWith, storage: memoryStorage(), tabs: () => broadcastChannel(name) }
}

async function newServer(options: StoreOptions = {}) {
  const hub = inProcessHub({ reconnectMs: 1 })
  const peers = [hub.server('shop')]
  const server = await open(withText(types), { replica: 'shop', members: ['shop'], peers, ...options } as never)
  onTestFinished(server.close)
  server.cards.change(cards => void ['a1', 'a2', 'b1'].map((key, at) => cards.set(key, at)))
  await server.seats.change(seats => void ['A1', 'B1'].map(key => seats.set(key, 'ann')))
  return { server, hub, line: (name: string) => hub.client(name, 'shop') }
}

/** Subscribes to rows, and resolves to their keys once they are complete. */
async function keysOf(rows: {
  readonly value: { readonly isComplete: boolean; readonly value: ReadonlyMap<string, unknown> }
  subscribe(listener: () => void): unknown
}): Promise<string[]> {
  rows.subscribe(() => {})
  await until(() => rows.value.isComplete, 'complete rows')
  return [...rows.value.value.keys()].sort()
}

test('a client shows rows, updates strong data and reopens without the code of a server', async () => {
  const [{ line }, page] = [await newServer(), await newPage()]
  const options = { storage: page.storage, onDemand }
  const ann = await page.open(withText, { ...options, peers: [page.tabs(), line('ann')] })
  expect(await keysOf(ann.cards.rows({ prefix: 'a', limit: 1 }))).toEqual(['a1'])
  expect(await keysOf(ann.cards.rows({ keys: ['b1'] }))).toEqual(['b1'])
  expect(await keysOf(ann.seats.rows({ prefix: 'A' }))).toEqual(['A1'])
  expect(await ann.stock.update(left => left - 1)).toMatchObject({ kind: 'ok', value: 9 })
  expect(await ann.seats.change(seats => void seats.set('A2', 'bob'))).toMatchObject({ kind: 'ok' })
  ann.cards.change(cards => cards.set('a3', 3))
  expect(await ann.synced()).toMatchObject({ kind: 'ok' })
  await ann.close()
  const again = await page.open(withText, { ...options, peers: [line('again')] })
  expect(await keysOf(again.cards.rows({ prefix: 'a' }))).toEqual(['a1', 'a2', 'a3'])
  expect([page.loads, page.errors]).toEqual([[], []])
})

test('a client whose rows a rule hides loads no code of a server', async () => {
  const rules = { cards: { readRows: () => ({ prefix: 'a' }) }, seats: { readRows: () => ({ prefix: 'B' }) } }
  const { line } = await newServer({ authorize: () => ({ user: 'ann' }), rules: rulesOf(withText(types), rules) })
  const page = await newPage()
  const ann = await page.open(withText, { peers: [line('ann')] })
  await ann.synced()
  expect([await keysOf(ann.cards.rows({})), await keysOf(ann.seats.rows({}))]).toEqual([['a1', 'a2'], ['B1']])
  expect([page.loads, page.errors]).toEqual([[], []])
})

test.each(['before', 'after'])(
  'two offline tabs lose nothing if the code to send rows loads %s a takeover',
  async when => {
    const [{ server, hub, line }, page] = [await newServer(), await newPage()]
    const tab = (name: string) =>
      page.open(withText, { storage: page.storage, onDemand, peers: [page.tabs(), line(name)] })
    const first = await tab('first')
    await keysOf(first.cards.rows({ prefix: 'a' }))
    for (const name of ['first', 'second']) hub.cut(name, 'shop')
    page.blocked.add('sender')
    const second = await tab('second')
    await until(() => page.errors.length > 0, 'a failed load')
    await first.cards.change(cards => cards.set('a1', 10)).reached('saved')
    second.cards.change(cards => cards.set('c1', 20))
    if (when === 'before') {
      page.blocked.clear()
      expect(await keysOf(second.cards.rows({ prefix: 'a' }))).toEqual(['a1', 'a2'])
    }
    await first.close()
    await until(() => second.status().storage.kind === 'open', 'the takeover')
    await second.cards.change(cards => cards.set('a2', 30)).reached('saved')
    page.blocked.clear()
    hub.heal('second', 'shop')
    await until(() => server.cards.value.get('a2') === 30, 'the last change')
    expect(Object.fromEntries(server.cards.value)).toEqual({ a1: 10, a2: 30, b1: 2, c1: 20 })
    expect(page.errors.filter(error => !error.includes('cannot load the code for sender'))).toEqual([])
  },
)

test('a page without a server opens with both roles, so its tabs go on offline', async () => {
  const page = await newPage()
  const tab = () => page.open(schemaOf, { replica: 'me', members: ['me'], storage: page.storage, peers: [page.tabs()] })
  const first = await tab()
  expect(page.loads).toEqual(['member'])
  await keysOf(first.seats.rows({}))
  expect(page.loads).toEqual(['member', 'rowsMember'])
  const second = await tab()
  expect(await second.seats.change(seats => void seats.set('A1', 'ann'))).toMatchObject({ kind: 'ok' })
  await first.close()
  await until(() => second.status().storage.kind === 'open', 'the takeover')
  expect(await second.seats.read()).toMatchObject({ kind: 'ok', value: { size: 1 } })
})

test('a client becomes a member after a failed download, and saves its changes meanwhile', async () => {
  const [{ server, line }, page] = [await newServer(), await newPage()]
  const ann = await page.open(withText, { replica: 'ann', storage: page.storage, peers: [line('ann')] })
  await ann.stock.update(left => left - 1)
  page.blocked.add('member')
  const added = server.members.add(['ann'], { deadline: 60_000 })
  await until(() => page.errors.length > 0, 'a failed load')
  await ann.cart.change(cart => cart.add('milk')).reached('saved')
  page.blocked.clear()
  expect(await added).toMatchObject({ kind: 'ok', value: { members: ['shop', 'ann'] } })
  expect(await server.stock.update(left => left - 1)).toMatchObject({ kind: 'ok', value: 8 })
  await until(() => server.cart.value.has('milk'))
})

test("a tab retries the takeover of a member's storage after a failed download", async () => {
  const page = await newPage()
  const member = await open(schemaOf(types), { replica: 'ann', members: ['ann'], storage: page.storage })
  await member.stock.update(left => left - 1)
  const peers = [inProcessHub().client('tab', 'nobody')]
  const tab = await page.open(schemaOf, { members: ['ann'], storage: page.storage, peers })
  tab.cart.change(cart => cart.add('milk'))
  page.blocked.add('member')
  await member.close()
  await until(() => tab.status().storage.kind === 'failing', 'a failed takeover')
  tab.cart.change(cart => cart.add('tea'))
  page.blocked.clear()
  await until(() => tab.status().storage.kind === 'open', 'the takeover')
  expect(await tab.stock.read()).toMatchObject({ kind: 'ok', value: 9 })
  await tab.close()
  expect([...(await page.open(schemaOf, { storage: page.storage })).cart.value].sort()).toEqual(['milk', 'tea'])
  expect(page.errors).toEqual([expect.stringContaining('cannot load the code for member')])
})

test.each([
  ['without', schemaOf, []],
  ['with', withText, ['sequences']],
])('the first rejection in a schema %s a text', async (_, schema, expected) => {
  const rules = rulesOf(withText(types), { cart: ({ after }) => !after.has('bad') || 'Not that one' })
  const { server, line } = await newServer({ authorize: () => ({ user: 'ann', write: ['cart'] }), rules })
  const [page, reasons] = [await newPage(), [] as string[]]
  const ann = await page.open(schema, { peers: [line('ann')], onRejected: ({ reason }) => void reasons.push(reason) })
  await ann.synced()
  for (const item of ['bad', 'milk']) ann.cart.change(cart => cart.add(item))
  await until(() => reasons.length > 0 && server.cart.value.has('milk'))
  expect([[...ann.cart.value], page.loads, page.errors]).toEqual([['milk'], expected, []])
})
