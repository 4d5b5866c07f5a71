// The offline switch stops all traffic and loses nothing.

import { eventual, pnCounter, presence, register, strong, weak } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { inspect, isOffline, setOffline, snapshotOf } from 'meldkit/inspect'
import { callsOf, open } from 'meldkit/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { engineSwitch } from '../../src/store/engine-switch'
import { newBrowser } from '../rooms/client/browser'
import { add, eventually, serve } from '../rooms/client/server'
import { slow } from '../support/depth'
import { type actions, schema as shopSchema } from './shop'
import { linesOf, shop } from './support'

test.each(Array.from({ length: 20 }, (_, i) => i + 1))(
  'switching amid changes, reloads and rejections loses nothing, seed %i',
  slow,
  async seed => {
    const faults = vi.spyOn(console, 'error')
    onTestFinished(() => faults.mockRestore())
    let state = seed
    function below(max: number): number {
      state = (state * 48_271) % 2_147_483_647
      return state % max
    }
    let isCut = false
    let leaks = 0
    const observer = {
      transferred() {
        if (isCut) leaks++
      },
    }
    const { app, bob, ann: first } = await shop({ observer, onRejected() {} })
    let ann = first
    let count = 0
    const kept: string[] = []
    const rejected: unknown[] = []
    const inspector = () => inspect(ann, { print() {} })
    const flip = () => void setOffline(ann, !isOffline(ann))
    const steps: ((key: string) => unknown)[] = [
      flip,
      flip,
      () => ann.count.change(edit => edit.increment()) && count++,
      () => bob.count.change(edit => edit.increment()) && count++,
      () => {
        void callsOf<typeof actions>(ann).add(1, { otherwise: 'queue' })
        count++
      },
      key => ann.prices.change(prices => prices.set(key, kept.push(key))),
      key => rejected.push(ann.prices.change(prices => prices.set(key, -1)).operation),
      () => app.advance(below(2000)),
      () => new Promise(setImmediate),
      async () => {
        isCut = false
        if (below(2) === 0) inspector().close()
        if (below(2) === 0) ann = await app.reload(ann)
      },
    ]
    for (let i = 0; i < 120; i++) {
      inspector()
      const waiting = steps[below(steps.length)]?.(`p${i}`)
      if (waiting instanceof Promise) await waiting
      isCut = isOffline(ann)
      for (let turns = below(4); turns > 0; turns--) await undefined
    }
    isCut = false
    inspector().close()
    await app.advance('60s')
    for (const store of [ann, bob])
      expect([store.count.value, [...store.prices.value.keys()].sort()]).toEqual([count, kept.sort()])
    const { rejections, pendingCount } = snapshotOf(ann)
    expect(rejections.map(each => each.operation).sort()).toEqual(rejected.sort())
    expect([pendingCount, leaks, faults.mock.calls]).toEqual([0, 0, []])
  },
)

test('calls and strong updates fail while the switch is off', slow, async () => {
  const { ann } = await shop()
  await setOffline(ann, true)
  expect((await ann.stock.update(stock => stock - 1)).kind).toBe('failed')
  expect((await callsOf<typeof actions>(ann).add(1)).kind).toBe('failed')
  await setOffline(ann, false)
  expect(await ann.stock.read()).toMatchObject({ kind: 'ok', value: 10 })
})

async function twoTabs() {
  const { url, onServer } = await serve()
  const browser = newBrowser(url)
  const tab = browser.tab()
  const other = browser.tab()
  const holder = await tab.client.events.open('jazz')
  const second = await other.client.events.open('jazz')
  await second.synced()
  await setOffline(second, true)
  add(second, 'b')
  return { browser, tab, other, holder, second, onServer }
}

test('a tab of a room client stays offline when it takes over the storage', async () => {
  const { browser, tab, holder, second, onServer } = await twoTabs()
  await add(holder, 'a').reached('accepted')
  await holder.synced()
  expect([[...holder.tags.value], [...second.tags.value]]).toEqual([['a'], ['b']])
  const lines = linesOf(second)
  tab.leave()
  await eventually(() => second.status().data.tags?.isSaved).toBe(true)
  expect([browser.connections.size, (await onServer('jazz')).tags]).toEqual([0, ['a']])
  await setOffline(second, false)
  await eventually(() => onServer('jazz')).toEqual({ count: 2, tags: ['a', 'b'] })
  expect(browser.connections.size).toBe(1)
  expect(lines().filter(line => line.includes('tags'))).toEqual([expect.stringMatching(/^ann:[\w-]+ added tags.a$/)])
})

test('a tab without the storage passes on its changes when it is closed offline', slow, async () => {
  const { other, onServer } = await twoTabs()
  await other.client.close()
  await eventually(() => onServer('jazz')).toEqual({ count: 1, tags: ['b'] })
})

test('the switch does not restart a subscription that failed to start', async () => {
  const watch = vi.fn(() => Promise.reject(new Error('No connection')))
  const switched = engineSwitch({ strong: { ...memoryEngine().strong(), watch } }, () => {})
  await expect(switched.engine.strong?.watch(['stock'], () => {})).rejects.toThrow('No connection')
  switched.setOffline(true)
  switched.setOffline(false)
  expect(watch).toHaveBeenCalledTimes(1)
})

test('engines get no calls and deliver nothing while the switch is off', slow, async () => {
  const server = memoryEngine()
  const schema = {
    likes: eventual(pnCounter()),
    stock: strong(register(10)),
    here: weak(presence<number>(), { expire: '1s' }),
  }
  const engines = () => ({ strong: server.strong(), relay: server.relay(), cache: server.cache() })
  const call = vi.fn((_: unknown, run: () => never) => run())
  const ann = await open(schema, { engine: engines(), observer: { call: call as never } })
  const bob = await open(schema, { engine: engines() })
  onTestFinished(() => bob.close())
  ann.stock.subscribe(() => {})
  await eventually(() => ann.stock.value.kind).toBe('current')
  await setOffline(ann, true)
  call.mockClear()
  for (const store of [ann, bob]) store.likes.change(likes => likes.increment())
  bob.here.change(here => here.set(1))
  await bob.stock.update(stock => stock - 1)
  expect((await ann.stock.update(() => 0, { deadline: 200 })).kind).toBe('failed')
  const seen = () => [
    ann.likes.value,
    bob.likes.value,
    ann.stock.value.value,
    ann.here.value.size,
    ann.status().engines.relay?.isConnected,
  ]
  expect(seen()).toEqual([1, 1, 10, 0, false])
  expect(call).not.toHaveBeenCalled()
  await setOffline(ann, false)
  await eventually(seen).toEqual([2, 2, 9, 1, true])

  await setOffline(ann, true)
  ann.likes.change(likes => likes.increment())
  await ann.close()
  await eventually(() => bob.likes.value).toBe(3)
})

test(
  'a store without a storage passes on a waiting call when it closes, also just after going online',
  slow,
  async () => {
    const { app, bob } = await shop()
    for (const isSwitchedBack of [false, true]) {
      const store = await open(shopSchema, { peers: [app.transport('shop')], clock: app.clock })
      await app.advance('5s')
      await setOffline(store, true)
      await app.advance('5s')
      if (isSwitchedBack) store.count.change(count => count.increment())
      else void callsOf<typeof actions>(store).add(2, { otherwise: 'queue' })
      await app.settle()
      if (isSwitchedBack) void setOffline(store, false)
      await store.close()
      await app.settle()
      expect(bob.count.value).toBe(isSwitchedBack ? 3 : 2)
    }
  },
)

test('a store with a storage stays offline when it closes', async () => {
  const { app, ann, bob } = await shop()
  await setOffline(ann, true)
  ann.count.change(count => count.increment())
  await ann.close()
  await app.settle()
  expect([isOffline(ann), bob.count.value]).toEqual([true, 0])
})
