// Strong and quorum fields under more calls than they can serve.
// @module-tag long

import { lwwMap, pnCounter, quorum, register, strong } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import type { AskOptions, Store, StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { describe, expect, test } from 'vitest'
import { slowStorage } from '../store/slow-stores'
import { type Stores, withStores } from '../store/virtual-stores'
import { slow } from '../support/depth'

const schema = {
  stock: strong(register(0)),
  note: strong(register('')),
  orders: strong(register(0), { otherwise: 'queue' }),
  seats: strong(lwwMap<number | string>()),
  votes: quorum(pnCounter()),
}
type Shop = Store<typeof schema>
type Result = { kind: string; value?: unknown; reason?: string; operation?: AskOptions['operation'] }

const times = <T>(length: number, make: (at: number) => T) => Array.from({ length }, (_, at) => make(at))
const valuesOf = (outcomes: readonly Result[]) => outcomes.map(each => each.reason ?? each.value)
const count = (outcomes: readonly Result[], kind: string) => outcomes.filter(each => each.kind === kind).length
const sleep = (ms: number) => new Promise(done => setTimeout(done, ms))

/** Each adds one, and resolves to the new total. `onRun` is called within the function. */
const adders = {
  stock: (shop: Shop, options?: AskOptions, onRun = () => {}) =>
    shop.stock.update(sold => {
      onRun()
      return sold + 1
    }, options),
  seats: (shop: Shop, options?: AskOptions, onRun = () => {}) =>
    shop.seats.change((edit, seats) => {
      onRun()
      const sold = Number(seats.get('sold') ?? 0) + 1
      edit.set('sold', sold)
      edit.set(`seat ${sold}`, 1)
      return sold
    }, options),
  votes: (shop: Shop, options?: AskOptions, onRun = () => {}) =>
    shop.votes.change(votes => {
      onRun()
      votes.increment()
    }, options),
}

/** Members and clients that are 20 ms of round trip apart. */
async function cluster(stores: Stores, { names = 'abc', delayMs = 10 } = {}, options: StoreOptions = {}) {
  const [hub, outside] = [inProcessHub({ delayMs }), inProcessHub({ delayMs })]
  const members = [...names]
  const servers: Shop[] = []
  for (const replica of members) {
    const peers = [hub.transport(replica), outside.server(replica)]
    servers.push(await stores.openStore(schema, { replica, members, peers, ...options }))
  }
  async function clients(length: number, prefix = 'client') {
    const open = (replica: string) =>
      stores.openStore(schema, { replica, peers: members.map(home => outside.client(replica, home)) })
    const all = await Promise.all(times(length, at => open(prefix + at)))
    await stores.pass(20 * delayMs)
    return all
  }
  await stores.pass(20 * delayMs)
  return { hub, outside, servers, clients }
}

/** Each returns two stores, and a switch that makes the requests of the first vanish. */
const setups = {
  async members(stores: Stores) {
    const { servers, hub } = await cluster(stores)
    const mute = (isOn: boolean) => ['b', 'c'].map(name => hub[isOn ? 'cut' : 'heal']('a', name))
    return { shops: servers, mute }
  },
  async clients(stores: Stores) {
    const { clients, outside } = await cluster(stores, { names: 'a' })
    return { shops: await clients(2), mute: (isOn: boolean) => outside[isOn ? 'cut' : 'heal']('client0', 'a') }
  },
  async engine(stores: Stores) {
    const database = memoryEngine()
    let isMuted = false
    function open() {
      const { update: _, ...inner } = database.strong()
      const compareAndSet: typeof inner.compareAndSet = async (...given) => {
        await sleep(20)
        return isMuted ? new Promise(() => {}) : inner.compareAndSet(...given)
      }
      return stores.wait(stores.openStore(schema, { engine: { strong: { ...inner, compareAndSet } } }))
    }
    return { shops: [await open(), await open()], mute: (isOn: boolean) => (isMuted = isOn) }
  },
}

describe.each([
  ['members', 'stock'],
  ['members', 'seats'],
  ['members', 'votes'],
  ['clients', 'stock'],
  ['clients', 'seats'],
  ['clients', 'votes'],
  ['engine', 'stock'],
] as const)('with %s, calls of %s', slow, (setup, field) => {
  const add = adders[field]

  test(
    'share rounds in their order, and one that throws affects no other',
    withStores(async stores => {
      const shop = (await setups[setup](stores)).shops[0]!
      function refuse() {
        throw new Error('No.')
      }
      const call = (at: number): Promise<Result> =>
        add(shop, { deadline: 600 }, at === 20 ? refuse : undefined).catch(error => ({
          kind: '',
          reason: error.message,
        }))
      const outcomes = await stores.wait(Promise.all(times(60, call)))
      expect(valuesOf(outcomes)).toEqual(times(60, at => (at === 20 ? 'No.' : at < 20 ? at + 1 : at)))
    }),
  )

  test.each([false, true])(
    'that leave a shared round apply once when they are retried (round lost: %s)',
    withStores(async (stores, isLost) => {
      const { shops, mute } = await setups[setup](stores)
      const shop = shops[0]!
      await stores.wait(Promise.all(times(3, () => add(shop))))
      const control = new AbortController()
      function interrupt() {
        if (isLost) mute(true)
        setTimeout(() => control.abort(), 1)
      }
      const calls = [add(shop), ...times(5, () => add(shop, { signal: control.signal, deadline: '9s' }, interrupt))]
      const [, ...left]: Result[] = await stores.wait(Promise.all(calls))
      expect(left.map(each => each.kind)).toEqual(times(5, () => 'unknown'))
      await stores.pass(100)
      mute(false)
      await stores.pass(2000)

      // Only the store that made a quorum write can repeat it.
      const retriers = field === 'votes' ? [shop, shop] : [shops[1]!, shop]
      for (const { operation } of left.reverse()) {
        const both = await stores.wait(Promise.all(retriers.map(each => add(each, { operation: operation! }))))
        expect(both).toMatchObject([{ kind: 'ok' }, { kind: 'ok', value: valuesOf(both)[0] }])
      }
      expect(await stores.wait(add(shop))).toMatchObject({ value: 10 })
    }),
  )

  test(
    'beyond the capacity fail as overloaded, and have no effect',
    withStores(async stores => {
      const shop = (await setups[setup](stores)).shops[0]!
      const calls: Promise<Result>[] = []
      for (let step = 0; step < 40; step++) {
        calls.push(...times(150, () => add(shop, { deadline: 300 })))
        await stores.pass(20)
      }
      const outcomes = await stores.wait(Promise.all(calls))
      const sold = count(outcomes, 'ok')
      expect(count(outcomes.slice(3000), 'ok')).toBeGreaterThan(150)
      expect(outcomes.filter(each => each.kind === 'failed' && !/overloaded/.test(each.reason!))).toEqual([])
      // The last round has no margin, so a conflict makes it late.
      const open = outcomes.flatMap(each => each.operation ?? [])
      expect(open.length).toBeLessThanOrEqual(32)
      await stores.wait(Promise.all(open.map(operation => add(shop, { operation }))))
      expect(await stores.wait(add(shop))).toMatchObject({ value: sold + open.length + 1 })
    }),
  )
})

test.each(['stock', 'votes'] as const)(
  'a read of %s between waiting changes sees exactly those before it',
  withStores(async (stores, field) => {
    const shop = (await cluster(stores)).servers[0]!
    const options = { deadline: 400 }
    const calls = times(40, at => (at % 2 === 0 ? adders[field](shop, options) : shop[field].read(options)))
    expect(valuesOf(await stores.wait(Promise.all(calls)))).toEqual(times(40, at => (at >> 1) + 1))
  }),
)

test(
  'rules see each call of a client by itself',
  withStores(async stores => {
    const canApply: StoreOptions['canApply'] = ({ value }) => value.stock !== 13
    const [shop] = await (await cluster(stores, { names: 'a' }, { canApply })).clients(1)
    const outcomes = await stores.wait(Promise.all([1, 13, 2, 13, 3].map(next => shop!.stock.update(() => next))))
    expect(outcomes.map(each => each.kind)).toEqual(['ok', 'failed', 'ok', 'failed', 'ok'])
  }),
)

test(
  'a large result of a shared round reaches its caller, also through a retry',
  withStores(async stores => {
    const [shop, other] = (await cluster(stores)).servers
    const control = new AbortController()
    const [x, y] = ['x'.repeat(1500), 'y'.repeat(1500)]
    function leave() {
      control.abort()
      return x
    }
    const calls = [
      shop!.note.update(() => ''),
      shop!.note.update(leave, { signal: control.signal }),
      shop!.note.update(() => y),
    ]
    const [, left, stayed]: Result[] = await stores.wait(Promise.all(calls))
    const retry = (store: Shop) => stores.wait(store.note.update(() => 'again', { operation: left!.operation! }))
    expect(valuesOf([stayed!, await retry(shop!), await retry(other!)])).toEqual([
      y,
      x,
      expect.stringMatching(/was applied/),
    ])
  }),
)

test(
  'any store recovers the last large result of a shared round from the value',
  withStores(async stores => {
    const [shop, other] = (await cluster(stores)).servers
    const control = new AbortController()
    const value = 'x'.repeat(1500)
    function leave() {
      control.abort()
      return value
    }
    const calls = [...times(2, () => shop!.note.update(() => '')), shop!.note.update(leave, { signal: control.signal })]
    const [, , left]: Result[] = await stores.wait(Promise.all(calls))
    expect(await stores.wait(other!.note.update(() => 'again', { operation: left!.operation! }))).toMatchObject({
      value,
    })
  }),
)

test(
  'only calls without a deadline or a queue are limited to 1,000, and the observer counts them',
  slow,
  withStores(async stores => {
    const seen = { waiting: 0, refused: 0 }
    const observer = { waiting: (change: number) => (seen.waiting += change), overloaded: () => seen.refused++ }
    const shop = (await cluster(stores, {}, { observer })).servers[0]!
    const plain = times(1001, () => adders.stock(shop))
    const timed = times(1100, () => adders.stock(shop, { deadline: '3s' }))
    const queued = times(1100, () => shop.orders.update(n => n + 1))
    await stores.pass(1)
    expect(seen).toEqual({ waiting: 3198, refused: 1 })
    expect(await plain.pop()).toMatchObject({
      kind: 'failed',
      reason: expect.stringMatching(/overloaded: 1000 operations/),
    })
    expect(count(await stores.wait(Promise.all([...plain, ...timed, ...queued])), 'ok')).toBe(3200)
    expect([(await stores.wait(adders.stock(shop))).kind, seen.waiting]).toEqual(['ok', 0])
  }),
)

test(
  'a long wait for a connection does not make the calls behind it overloaded',
  slow,
  withStores(async stores => {
    const { shops, mute } = await setups.members(stores)
    mute(true)
    await stores.pass(100)
    const calls = times(9, at => shops[0]!.orders.update(n => n + 1, { deadline: at === 0 ? '15s' : '28s' }))
    await stores.pass(25_000)
    mute(false)
    expect(count(await stores.wait(Promise.all(calls)), 'ok')).toBe(8)
  }),
)

test(
  'calls without a deadline end together when their queue is stuck',
  withStores(async stores => {
    let saveMs = 0
    const [shop] = (await cluster(stores, { names: 'a' }, { storage: slowStorage(() => saveMs) })).servers
    saveMs = 50_000
    const elapsed = stores.stopwatch()
    expect(count(await stores.wait(Promise.all(times(50, () => adders.stock(shop!)))), 'failed')).toBe(50)
    expect(elapsed()).toBeLessThan(15_000)
    saveMs = 0
  }),
)

test.each(['stock', 'seats'] as const)(
  'a member serves a crowd on %s at its capacity, and refuses the rest in time',
  slow,
  withStores(async (stores, field) => {
    const crowd = await (await cluster(stores, { names: 'a' })).clients(60)
    const calls: Promise<Result>[] = []
    for (let at = 0; at < 300; at++) {
      calls.push(adders[field](crowd[at % 60]!, { deadline: 500 }))
      await stores.pass(9)
    }
    const late = (await stores.wait(Promise.all(calls))).slice(150)
    expect(count(late, 'ok')).toBeGreaterThan(field === 'stock' ? 60 : 25)
    expect(late.filter(each => each.kind !== 'ok' && !/overloaded/.test(each.reason!)).length).toBeLessThan(8)
  }),
)

test.each(['abc', 'abcde'])(
  'the distant members %s book different seats without a duel',
  slow,
  withStores(async (stores, names) => {
    const { servers } = await cluster(stores, { names, delayMs: 100 })
    async function book(shop: Shop, member: number) {
      for (let at = 0; at < 12; at++) {
        const seat = `${member} ${at}`
        const outcome = await shop.seats.change(edit => edit.set(seat, seat.repeat(50)), { deadline: '3s' })
        expect(outcome).toMatchObject({ kind: 'ok' })
      }
    }
    await stores.wait(Promise.all(servers.map(book)))
  }),
)

test.each(['stock', 'votes'] as const)(
  'a member that has fallen behind on %s gets few requests, and still replaces another',
  slow,
  withStores(async (stores, field) => {
    const [near, far] = [inProcessHub({ delayMs: 1 }), inProcessHub({ delayMs: 1 })]
    let answers = 0
    const open = (replica: string, hubs: (typeof near)[], options?: StoreOptions) =>
      stores.openStore(schema, {
        replica,
        members: [...'abc'],
        peers: hubs.map(hub => hub.transport(replica)),
        ...options,
      })
    const shop = await open('a', [near, far])
    await open('b', [near])
    await open('c', [far], { observer: { transferred: direction => (answers += Number(direction === 'sent')) } })
    await stores.pass(1000)
    far.setDelay(2000)
    for (let at = 0; at < 300; at++) await stores.wait(adders[field](shop))
    far.setDelay(1)
    near.cut('a', 'b')
    expect(await stores.wait(adders[field](shop, { deadline: '9s' }))).toMatchObject({ value: 301 })
    expect(answers).toBeLessThan(150)
  }),
)
