// Every call that can wait, with every cause that can end the wait. The call ends immediately and leaks nothing.

import { getEventListeners } from 'node:events'
import type { Outcome } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import type { AskOptions } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../support/depth'
import { type FullStore, members, onEngine, type Stores, withStores } from './virtual-stores'

type Call = (store: FullStore, options: AskOptions, other: FullStore) => Promise<Outcome<unknown>>

/** A store that gets no answers until `heal`, and another one that it cannot reach. */
type Outage = (stores: Stores) => Promise<{ store: FullStore; other: FullStore; heal: () => void }>

const cutOff =
  (name: string): Outage =>
  async ({ hub, open, openMembers }) => {
    const others = members.filter(other => other !== name)
    for (const other of others) hub.cut(name, other)
    const [a, b] = await openMembers()
    const heal = () => {
      for (const other of others) hub.heal(name, other)
    }
    return { store: name === 'a' ? a : await open(name), other: b, heal }
  }

const engineAway: Outage = async ({ open }) => {
  const engine = memoryEngine()
  engine.cut()
  return { store: await open('a', onEngine(engine)), other: await open('b', onEngine(engine)), heal: engine.heal }
}

const everywhere: Record<string, Call> = {
  synced: (store, options) => store.synced(options),
  'bounded fresh': (store, options) => store.price.fresh(options),
  'session read': (store, options, other) =>
    store.seen.read({ ...options, token: other.seen.change(seen => seen.add('x')).token }),
  'strong read': (store, options) => store.stock.read(options),
  'strong update': (store, options) => store.stock.update(n => n + 1, options),
  'strong read of a set': (store, options) => store.seats.read(options),
  'strong change': (store, options) => store.seats.change(seats => seats.add('1A'), options),
  'group update': (store, options) => store.update(['stock'], () => ({ stock: 1 }), options),
}

const withMembers: Record<string, Call> = {
  ...everywhere,
  receipt: (store, options) => store.cart.change(cart => cart.add('x')).reached('majority', options),
  'quorum read': (store, options) => store.motd.read(options),
  'quorum write': (store, options) => store.motd.write(1, options),
  'quorum read of a counter': (store, options) => store.votes.read(options),
  'quorum change': (store, options) => store.votes.change(votes => votes.increment(), options),
  'members.list': (store, options) => store.members.list(options),
}

const withEngine: Record<string, Call> = {
  ...everywhere,
  receipt: (store, options) => store.cart.change(cart => cart.add('x')).reached('engine', options),
}

describe.each([
  ['a member that is cut off', cutOff('a'), withMembers],
  ['a client that is cut off', cutOff('client'), withMembers],
  ['a store whose engine is away', engineAway, withEngine],
])('at %s, every call', (_, outage, calls) => {
  /** Starts all calls, and records how and when each ends. */
  async function begin(stores: Stores, options: AskOptions) {
    const { store, other, heal } = await outage(stores)
    const elapsed = stores.stopwatch()
    const ends: Record<string, string> = {}
    for (const [name, call] of Object.entries(calls))
      void call(store, options, other).then(({ kind }) => {
        ends[name] = kind === 'ok' ? kind : `${kind} at ${elapsed()}`
      })
    return { store, heal, ends }
  }
  const each = (end: (name: string) => string) => Object.fromEntries(Object.keys(calls).map(name => [name, end(name)]))
  // The change of a receipt is made. Nothing else was sent.
  const givenUpAt = (ms: number) => each(name => `${name === 'receipt' ? 'unknown' : 'failed'} at ${ms}`)

  test(
    'ends at its deadline, and a failed write never happens later',
    slow,
    withStores(async stores => {
      const { signal } = new AbortController()
      const { store, ends, heal } = await begin(stores, { deadline: 150, signal })
      await stores.pass(150)
      expect(ends).toEqual(givenUpAt(150))
      expect([stores.holding(), getEventListeners(signal, 'abort')]).toEqual([[], []])
      heal()
      await stores.pass(5000)
      for (const field of calls === withEngine ? [store.stock] : [store.stock, store.motd, store.votes])
        expect(await stores.wait(field.read())).toMatchObject({ value: 0 })
    }),
  )

  test(
    'keeps the process alive, and ends when its signal is aborted',
    slow,
    withStores(async stores => {
      const control = new AbortController()
      const { ends } = await begin(stores, { signal: control.signal })
      await stores.pass(70)
      expect(stores.holding()).not.toEqual([])
      control.abort()
      await stores.pass(0)
      expect(ends).toEqual(givenUpAt(70))
      expect([stores.holding(), getEventListeners(control.signal, 'abort')]).toEqual([[], []])
    }),
  )

  test(
    'ends at once with a signal that was aborted before',
    withStores(async stores => {
      const { ends } = await begin(stores, { signal: AbortSignal.abort(), deadline: '1h' })
      await stores.pass(0)
      expect(ends).toEqual(givenUpAt(0))
    }),
  )

  test(
    'ends when the store closes, and is refused afterwards',
    slow,
    withStores(async stores => {
      const { store, ends } = await begin(stores, { deadline: '1h' })
      await stores.pass(70)
      await stores.wait(store.close())
      expect(ends).toEqual(givenUpAt(70))
      const other = await stores.open('other', { peers: [] })
      for (const [name, call] of Object.entries(calls))
        await expect(async () => call(store, { deadline: 1 }, other), name).rejects.toMatchObject({ code: 'closed' })
    }),
  )

  test(
    'succeeds when the outage ends in time',
    slow,
    withStores(async stores => {
      const { signal } = new AbortController()
      const { ends, heal } = await begin(stores, { deadline: '1h', signal })
      await stores.pass(20)
      heal()
      await stores.pass(2900)
      expect(ends).toEqual(each(() => 'ok'))
      expect([stores.holding(), getEventListeners(signal, 'abort')]).toEqual([[], []])
    }),
  )

  test(
    'of a queued field outlasts a long outage, and keeps its order',
    slow,
    withStores(async stores => {
      const { store, heal } = await outage(stores)
      const writes = [1, 2, 3].map(digit => store.orders.update(n => 10 * n + digit))
      if (calls === withMembers) writes.push(store.visits.change(visits => visits.increment(7)))
      await stores.pass(60_000)
      heal()
      const elapsed = stores.stopwatch()
      const outcomes = await stores.wait(Promise.all(writes))
      expect(outcomes).toMatchObject([1, 12, 123, 7].slice(0, writes.length).map(value => ({ value })))
      expect(elapsed()).toBeLessThan(5000)
    }),
  )
})

test.each<[string, number, Outage]>([
  ['a client that knows no members', 5000, cutOff('client')],
  ['a store whose engine is away', 10_000, engineAway],
])(
  'without a deadline, %s gives up after %i ms',
  withStores(async (stores, _, ms, outage) => {
    const { store } = await outage(stores)
    const elapsed = stores.stopwatch()
    expect((await stores.wait(store.stock.read())).kind).toBe('failed')
    expect(elapsed()).toBe(ms)
  }),
)

test(
  'synced waits two seconds at most for a silent peer to acknowledge',
  withStores(async ({ open, hub, wait, stopwatch }) => {
    const [a] = [await open('a'), await open('b')]
    await wait(a.synced())
    hub.stall('a', 'b')
    a.cart.change(cart => cart.add('milk'))
    const elapsed = stopwatch()
    expect([(await wait(a.synced())).kind, elapsed()]).toEqual(['ok', 2000])
  }),
)
