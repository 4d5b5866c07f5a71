// A user's changes and calls reach the server in the order in which they were made.

import { memoryStorage } from 'meldkit/storage/memory'
import { action, actionsOf, callsOf, rulesOf } from 'meldkit/store'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { z } from 'zod'
import { callsCode } from '../../../src/guarantees/runtimes'
import { contextBehind } from '../../../src/runtime/context'
import { slow } from '../../support/depth'
import { A1, callsTo, queue, type Shop, schema, type World, withShop } from './shop'
import { openTab } from './tabs'

beforeEach(() => void vi.spyOn(console, 'warn').mockImplementation(() => {}))
afterEach(() => vi.restoreAllMocks())

const add = (store: Shop, key: string) => store.cart.change(cart => cart.set(key, 1))
const cartOf = (store: Shop) => [...store.cart.value.keys()].sort()
const checkout = (store: Shop) => callsTo(store).checkout(undefined, queue)
const saw = (...value: string[]) => ({ kind: 'ok', value })
const outcomesOf = (store: Shop) =>
  Promise.all(callsTo(store).pending.map(call => callsTo(store).outcome(call.operation)))

describe('a call sees the changes before it, and none after it', () => {
  test.each([
    ['queued online', true, queue],
    ['queued offline', false, queue],
    ['made offline with a deadline', false, { deadline: '30s' }],
  ] as const)(
    'if it is %s',
    slow,
    withShop(async (shop, _, isOnline, options) => {
      const server = await shop.server()
      if (!isOnline) shop.hub.cut('ann', 'server')
      const ann = await shop.client('ann')
      await shop.pass(100)
      const outcomes = ['a', 'b', 'c'].map(key => {
        const outcome = callsTo(ann).checkout(undefined, options)
        add(ann, key)
        return outcome
      })
      shop.hub.heal('ann', 'server')
      expect(await shop.wait(Promise.all(outcomes))).toEqual([saw(), saw('a'), saw('a', 'b')])
      await shop.pass(100)
      expect(cartOf(server)).toEqual(['a', 'b', 'c'])
    }),
  )

  test(
    'after a reload, in the middle of a page with rejected changes',
    withShop(async shop => {
      const first = await shop.client('ann')
      for (const key of ['a', 'b', 'c']) {
        for (let i = 0; i < 30; i++) first.revenue.change(revenue => revenue.increment())
        add(first, key)
        add(first, `bad ${key}`)
        if (key !== 'c') void checkout(first)
      }
      await shop.pass(100)
      await shop.wait(first.close())
      const outcomes = outcomesOf(await shop.client('ann'))
      const rules = rulesOf(schema, { cart: ({ after }) => [...after.keys()].every(key => key.length === 1) || 'No' })
      const server = await shop.server({ rules })
      expect(await shop.wait(outcomes)).toEqual([saw('a'), saw('a', 'b')])
      await shop.pass(500)
      expect([cartOf(server), server.revenue.value]).toEqual([['a', 'b', 'c'], 90])
    }),
  )

  test(
    'if an earlier release has stored it',
    withShop(async shop => {
      const first = await shop.client('ann')
      add(first, 'a')
      void checkout(first)
      await shop.wait(first.close())
      const session = await shop.storageOf('ann').open()
      if (!('write' in session)) throw new Error('The storage is held.')
      const added = [...session.records.keys()].filter(key => key.startsWith('open-calls/'))
      expect(added).toHaveLength(1)
      await session.write(added.map(key => ({ key, value: undefined }))).then(() => session.close())
      const second = await shop.client('ann')
      add(second, 'b')
      await shop.wait(second.close())
      const outcomes = outcomesOf(await shop.client('ann'))
      await shop.server()
      expect(await shop.wait(outcomes)).toEqual([saw('a')])
    }),
  )

  test.each(['loads', 'fails to load'])(
    'while its code %s',
    withShop(async (shop, how) => {
      const server = await shop.server()
      const ann = await shop.client('ann')
      const calls = callsTo(ann)
      await shop.pass(100)
      vi.spyOn(callsCode, 'isLoaded').mockReturnValueOnce(false)
      vi.spyOn(callsCode, 'load').mockImplementationOnce(async () => {
        await new Promise<void>(resolve => shop.clock.after(500, resolve, false))
        if (how !== 'loads') throw new Error('Offline')
      })
      add(ann, 'a')
      const outcome = calls.checkout(undefined, queue)
      add(ann, 'b')
      expect(await shop.wait(outcome)).toEqual(how === 'loads' ? saw('a') : { kind: 'failed', reason: 'Offline' })
      await shop.pass(100)
      expect(cartOf(server)).toEqual(['a', 'b'])
    }),
  )
})

describe('later changes pass a queued call', () => {
  async function expectPassing(shop: World, ann: Shop, server: Shop): Promise<void> {
    void checkout(ann)
    add(ann, 'a')
    await shop.pass(2000)
    expect([cartOf(server), callsTo(ann).pending.length]).toEqual([['a'], 1])
  }

  test(
    'until the server accepts its loss',
    slow,
    withShop(async shop => {
      const before = await shop.server()
      const ann = await shop.client('ann')
      await shop.wait(callsTo(ann).buy(A1))
      await shop.wait(before.close())
      const server = await shop.server({ storage: memoryStorage() })
      await expectPassing(shop, ann, server)
      await server.members.acceptLoss()
      await shop.wait(outcomesOf(ann))
      add(ann, 'b')
      const next = checkout(ann)
      add(ann, 'c')
      expect(await shop.wait(next)).toEqual(saw('a', 'b'))
    }),
  )

  test(
    'while the server runs without its actions',
    slow,
    withShop(async shop => {
      const before = await shop.server()
      const ann = await shop.client('ann')
      await shop.wait(callsTo(ann).buy(A1))
      await shop.wait(before.close())
      await expectPassing(shop, ann, await shop.server({ actions: undefined as never }))
    }),
  )

  test(
    'if an earlier server answers only a later request',
    withShop(async shop => {
      const before = await shop.server()
      const ann = await shop.client('ann')
      await shop.wait(callsTo(ann).buy(A1))
      await shop.wait(before.close())
      const server = await shop.server({ storage: memoryStorage() })
      await shop.pass(2000)
      for (const store of [ann, server])
        for (const [, { event }] of contextBehind(store)!.state().outbox.contacts) Object.assign(event, { level: 3 })
      void checkout(ann)
      add(ann, 'a')
      await shop.pass(3000)
      expect(cartOf(server)).toEqual([])
      await shop.pass(2000)
      expect(cartOf(server)).toEqual(['a'])
    }),
  )

  test(
    'through an edge server',
    withShop(async shop => {
      shop.authorize = () => ({ write: true, forward: true })
      const server = await shop.server()
      await shop.client('edge', { peers: [shop.hub.client('edge', 'server'), shop.hub.server('edge')] })
      await expectPassing(shop, await shop.client('ann', { peers: [shop.hub.client('ann', 'edge')] }), server)
    }),
  )
})

describe('with tabs', () => {
  async function offlineTabs(shop: World, count: number): Promise<Shop[]> {
    const tabs: Shop[] = []
    for (let i = 0; i < count; i++) {
      shop.hub.cut(`tab${i}`, 'server')
      tabs.push(await openTab(shop, `tab${i}`))
    }
    await shop.pass(200)
    return tabs
  }

  test.each([0, 1])(
    'the other tab sends the work of tab %i in order',
    slow,
    withShop(async (shop, at) => {
      const server = await shop.server()
      const own = (await offlineTabs(shop, 2))[at]!
      add(own, 'a')
      const outcome = checkout(own)
      add(own, 'b')
      await shop.pass(200)
      shop.hub.heal(`tab${1 - at}`, 'server')
      expect(await shop.wait(outcome)).toEqual(saw('a'))
      await shop.pass(200)
      expect(cartOf(server)).toEqual(['a', 'b'])
    }),
  )

  test.each([
    ['stays', undefined, ['ann plain', 'ann queued']],
    ['loses the first tab', 0, ['ann plain', 'ann queued']],
    ['closes', 2, ['ann queued']],
  ])(
    'a queued call waits for the plain call of a tab that %s',
    slow,
    withShop(async (shop, _, closing, orders) => {
      const server = await shop.server()
      const tabs = await offlineTabs(shop, 3)
      void callsTo(tabs[2]!).note('plain', { deadline: '30s' })
      void callsTo(tabs[2]!).note('queued', queue)
      await shop.pass(200)
      if (closing !== undefined) await shop.wait(tabs[closing]!.close())
      shop.hub.heal('tab1', 'server')
      await shop.pass(5000)
      shop.hub.heal('tab2', 'server')
      await shop.pass(1000)
      expect([...server.orders.value]).toEqual(orders)
    }),
  )

  // Tabs with only some rows exchange accepted changes until both know that the server has saved them.
  test(
    'a change waits for its call when another tab returns an earlier change that is already accepted',
    slow,
    withShop(async shop => {
      const server = await shop.server({ rules: rulesOf(schema, { cart: { read: () => true } }) })
      let lagMs = 0
      const [slowTab] = [await openTab(shop, 'slow', {}, () => lagMs), await openTab(shop, 'fast')]
      await shop.pass(200)
      lagMs = 5000
      add(slowTab, 'before')
      await shop.pass(200)
      shop.hub.cut('fast', 'server')
      const outcomes = ['between', 'last'].map(key => {
        const outcome = checkout(slowTab)
        add(slowTab, key)
        return outcome
      })
      await shop.pass(200)
      shop.hub.cut('fast', 'slow')
      await shop.pass(100)
      shop.hub.heal('fast', 'slow')
      await shop.pass(1000)
      shop.hub.heal('fast', 'server')
      expect(await shop.wait(Promise.all(outcomes))).toEqual([saw('before'), saw('before', 'between')])
      await shop.pass(200)
      expect(cartOf(server)).toEqual(['before', 'between', 'last'])
    }),
  )

  const seeing = actionsOf(schema)({
    see: action(z.string(), ({ edit, value }, id) => {
      edit.seats.set(id, { by: [...value.cart.keys(), ...value.orders, ...value.seats.keys()].join(), until: 0 })
      edit.revenue.increment()
    }),
  })

  // In seed 27, a new tab makes a call when it has only the causal changes of the other tabs.
  test.each([0, 1, 27])(
    'each tab keeps its order through reloads, cuts and crashes of the server: seed %i',
    { tags: ['slow'] },
    withShop(async (shop, seed) => {
      for (let i = 0; i < 1000 * seed; i++) shop.random()
      const below = (count: number) => (shop.random() >>> 8) % count
      let server = await shop.server({ actions: seeing })
      const tabs = await offlineTabs(shop, 3)
      const made = new Map<Shop, string[]>()
      for (let step = 0; step < 60; step++) {
        const at = below(3)
        const tab = tabs[at]!
        const kind = below(16)
        const id = `${kind < 4 ? 'call' : 'change'} ${step}`
        if (kind < 10) made.set(tab, [...(made.get(tab) ?? []), id])
        if (kind < 4) void callsOf<typeof seeing>(tab).see(id, queue)
        else if (kind < 7) add(tab, id)
        else if (kind < 10) tab.orders.change(orders => orders.push(id))
        else if (kind < 14) shop.hub[kind < 13 ? 'cut' : 'heal'](`tab${at}`, 'server')
        else if (kind < 15) {
          await shop.pass(300)
          await shop.wait(tab.close())
          tabs[at] = await openTab(shop, `tab${at}`)
        } else {
          shop.crash('server')
          server = await shop.server({ actions: seeing })
        }
        if (below(2) === 0) await shop.pass([1, 5, 30, 300][below(4)]!)
      }
      shop.hub.heal(`tab${below(3)}`, 'server')
      await shop.pass(8000)
      expect(tabs.map(tab => tab.status().server.pending + callsTo(tab).pending.length)).toEqual([0, 0, 0])
      const seats = await shop.wait(server.seats.read())
      if (seats.kind !== 'ok') throw new Error(seats.reason)
      expect(server.revenue.value).toBe(seats.value.size)
      for (const ids of made.values())
        for (const call of ids.filter(id => id.startsWith('call'))) {
          const seen = seats.value.get(call)?.by.split(',')
          expect(seen && ids.filter(id => seen.includes(id)), call).toEqual(ids.slice(0, ids.indexOf(call)))
        }
    }),
  )
})
