// The cost of rows in large rooms, counted in bytes and rule calls. `npm run bench -- rows.bench` measures time and
// memory.
// @module-tag long

import { eventual, lwwMap, pnCounter, strong, text } from 'meldkit'
import { action, actionsOf, type Connection, callsOf, rulesOf, type Transport } from 'meldkit/store'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { slow } from '../../support/depth'
import type { Peer } from '../../support/world/network'
import type { OpenOptions } from '../../support/world/world'
import { type Story, story } from '../outbox/stories'
import { bytesOf } from './stories'

const schema = {
  orders: eventual(lwwMap<{ owner: string; item: string }>()),
  prices: eventual(lwwMap<number>()),
  sold: eventual(pnCounter()),
  note: eventual(text()),
}
const order = (owner: string, item = 'tea') => ({ owner, item })

/** Starts a server on which each user reads only their own orders. */
async function shop(w: Story, options: OpenOptions = {}) {
  const calls = { read: 0 }
  const read = ({ user, row }: { user: string; row: { owner: string } }) =>
    ++calls.read > 0 && [row.owner, 'admin'].includes(user)
  const server = await w.serve(schema, {
    rules: rulesOf<typeof schema, string>(schema, { orders: { read } }),
    authorize: (_, { name }) => ({ user: name.split(':')[0], write: true, actions: options.actions !== undefined }),
    ...options,
  })
  async function client(replica: string, more: OpenOptions = {}) {
    const [line, frames] = [w.at.line(), [] as Uint8Array[]]
    line.onFrame = frame => frames.push(frame)
    return { store: await w.open(schema, { replica, peers: [line], ...more }), line, frames }
  }
  return { server, client, calls }
}

test(
  'a client that asks for 100 of 200,000 rows loads under 8 KB, and the rule sees only those',
  { ...slow, timeout: 120_000 },
  story(true, async w => {
    const { server, client, calls } = await shop(w, { disk: undefined as never })
    server.orders.change(orders => {
      for (let i = 0; i < 200_000; i++) orders.set(`${i % 2000}/${i}`, order(`user${i % 2000}`))
    })
    const keys = Array.from({ length: 100 }, (_, i) => `7/${7 + 2000 * i}`)
    for (const [at, filter] of [{ keys }, { prefix: '7/' }, { where: { owner: 'user7' } }].entries()) {
      const { store, frames } = await client(`admin:${at}`, { onDemand: ['orders'] })
      const rows = store.orders.rows(filter)
      rows.subscribe(() => {})
      calls.read = 0
      await w.until(() => rows.value.isComplete)
      expect([rows.value.value.size, store.orders.value.size, calls.read]).toEqual([100, 100, 100])
      expect(bytesOf(frames)).toBeLessThan(8000)
    }
  }),
)

test(
  'among 500 clients, a change sends bytes only to its readers, and costs two rule calls per client',
  { ...slow, timeout: 120_000 },
  story(true, async w => {
    const { server, client, calls } = await shop(w)
    const clients = await Promise.all(Array.from({ length: 500 }, (_, i) => client(`user${i}`)))
    await w.pass(3000)
    for (const [from, to] of [
      [0, 0],
      [0, 1],
      [1, 1],
      [undefined, 2],
    ] as const) {
      for (const { frames } of clients) frames.length = 0
      calls.read = 0
      const receipt = (from === undefined ? server : clients[from]!.store).orders.change(orders =>
        orders.set('1', order(`user${to}`)),
      )
      expect(await w.reached(receipt, 'majority')).toBe('ok')
      await w.pass(2000)
      const reached = clients.flatMap(({ frames }, at) => (frames.length > 0 ? at : []))
      expect(reached).toEqual([...new Set([from ?? 1, to])])
      expect(Math.max(...clients.map(({ frames }) => bytesOf(frames)))).toBeLessThan(300)
      expect(calls.read).toBeLessThan(2 * 500 + 10)
      expect(clients[to]!.store.orders.value.size).toBe(1)
    }
  }),
)

test(
  'the only client that waits learns of a saved change without a further delay',
  story(true, async w => {
    const disk = w.disk()
    const { client } = await shop(w, { disk })
    const [{ store, line }] = [await client('ann'), await client('bob')]
    await w.pass(3000)
    const outcomes: string[] = []
    void store.orders
      .change(orders => orders.set('1', order('ann')))
      .reached('majority')
      .then(({ kind }) => outcomes.push(kind))
    await w.pass(2 * line.latencyMs + disk.delayMs - 1)
    expect(outcomes).toEqual([])
    await w.pass(4)
    expect(outcomes).toEqual(['ok'])
  }),
)

test(
  'a strong change sends its subscribed author a notice, one mark and two answers, and other clients nothing',
  slow,
  story(true, async w => {
    const schema = { orders: strong(lwwMap<ReturnType<typeof order>>()) }
    await w.serve(schema, {
      rules: rulesOf<typeof schema, string>(schema, { orders: { read: ({ user, row }) => row.owner === user } }),
      authorize: (_, { name }) => ({ user: name, write: true, strong: true }),
    })
    const clients = []
    for (const name of ['ann', 'bob']) {
      const line = w.at.line()
      const client = { name, frames: 0, store: await w.open(schema, { replica: name, peers: [line] }) }
      line.onFrame = () => client.frames++
      client.store.orders.subscribe(() => {})
      clients.push(client)
    }
    await w.pass(1000)
    for (const [at, { name, store }] of [...clients, ...clients].entries()) {
      for (const client of clients) client.frames = 0
      await w.wait(store.orders.change(orders => orders.set(name, order(name, `item ${at}`))))
      await w.pass(200)
      expect(store.orders.value.value?.get(name)?.item).toBe(`item ${at}`)
    }
    expect(clients.map(({ frames }) => frames)).toEqual([0, 4])
  }),
)

test(
  'skipped changes leave no gaps, so the saved state of other clients does not grow with them',
  slow,
  story(true, async w => {
    const { client } = await shop(w)
    const [ann, bob] = [await client('ann'), await client('bob')]
    const sizes: number[] = []
    for (let i = 1; i <= 200; i++) {
      await w.reached(ann.store.orders.change(orders => orders.set(`${i}`, order('ann'))))
      await w.reached(ann.store.sold.change(sold => sold.increment()))
      if (i % 100 === 0) sizes.push(bob.store.export().length)
    }
    await w.pass(1000)
    expect(bob.store.sold.value).toBe(200)
    expect(sizes[1]! - sizes[0]!).toBeLessThan(50)
  }),
)

test(
  'a client with private rows catches up with a large shared map by comparing ranges',
  { ...slow, timeout: 60_000 },
  story(true, async w => {
    const { server, client } = await shop(w)
    server.prices.change(prices => Array.from({ length: 12_000 }, (_, i) => prices.set(`${i}`, i)))
    const [ann] = [await client('ann'), await client('bob')]
    await w.wait(ann.store.synced())
    await w.reached(
      ann.store.orders.change(orders => orders.set('1', order('ann'))),
      'majority',
    )
    ann.line.cut()
    for (let i = 0; i < 5000; i++) server.prices.change(prices => prices.set('1', -i))
    await w.pass(1000)
    ann.frames.length = 0
    ann.line.heal()
    await w.pass(5000)
    expect([ann.store.prices.value.get('1'), ann.store.orders.value.size]).toEqual([-4999, 1])
    expect(bytesOf(ann.frames)).toBeLessThan(20_000)
  }),
)

/** Makes all connections of a peer seem full while `link.isFull` is set. */
const throttled = (peer: Peer, link: { isFull: boolean }): Peer => ({
  transport(process): Transport {
    const transport = peer.transport(process)
    const full = (connection: Connection) => ({ ...connection, bufferedBytes: () => (link.isFull ? 200_000 : 0) })
    return { ...transport, start: host => transport.start({ ...host, connected: each => host.connected(full(each)) }) }
  },
})

test(
  'rows that need several messages appear together with the rest of their transaction, also after backpressure',
  story(true, async w => {
    const link = { isFull: false }
    const { server, client } = await shop(w, { peers: [throttled(w.at, link)] })
    const [{ store }, bob] = [await client('ann'), await client('bob')]
    await w.pass(100)
    const differences = new Set<number>()
    store.subscribe(({ orders, sold }) => differences.add(orders.size - sold))
    for (const [step, length] of [40_000, 40_000, 1, 1].entries()) {
      link.isFull = step === 1 || step === 2
      server.transaction('eventual', ({ orders, sold }) => {
        for (const key of 'abc') orders.set(key + step, order('ann', key.repeat(length)))
        sold.increment(3)
      })
      await w.pass(100)
    }
    expect([[...differences], store.orders.value.size, bob.store.sold.value]).toEqual([[0], 12, 12])
  }),
)

test(
  'on a slow connection, many rows arrive at once, and never after the rest of their transactions',
  { ...slow, timeout: 60_000 },
  story(true, async w => {
    const link = { isFull: false }
    const { server, client } = await shop(w, { peers: [throttled(w.at, link)] })
    const sell = (from: number, count: number) =>
      server.transaction('eventual', ({ orders, sold }) => {
        for (let i = from; i < from + count; i++) orders.set(`${i}`, order('ann', `${i}`.padEnd(500, '-')))
        sold.increment(count)
      })
    sell(0, 3000)
    const { store, frames } = await client('ann')
    const seen: (readonly [number, number])[] = []
    store.subscribe(({ orders, sold }) => seen.push([orders.size, sold]))
    for (let i = 0; i < 60; i++) {
      link.isFull = i % 20 > 2 && i < 55
      sell(server.sold.value, i === 30 ? 3000 : 1)
      await w.pass(10)
    }
    await w.pass(3000)
    expect(seen.filter(([rows, sold]) => rows !== sold)).toEqual([])
    expect([seen.at(-1)?.[0], seen.length < 30]).toEqual([6059, true])
    expect(Math.max(...frames.map(({ length }) => length))).toBeLessThan(100_000)
  }),
)

test(
  'the result of an action does not wait for edits that its caller may not read',
  story(true, async w => {
    const actions = actionsOf<typeof schema, string>(schema)({
      give: action(z.string(), ({ edit }, owner) => edit.orders.set(owner, order(owner))),
    })
    const { client } = await shop(w, { actions })
    const [{ store }] = [await client('ann'), await client('bob')]
    await w.pass(1000)
    for (const owner of ['bob', 'ann']) {
      const sizes: unknown[] = []
      void callsOf<typeof actions>(store)
        .give(owner)
        .then(({ kind }) => sizes.push(kind, store.orders.value.size))
      // Without the dots of its edits, a result waits for 2 s.
      await w.pass(500)
      expect(sizes).toEqual(['ok', Number(owner === 'ann')])
    }
  }),
)
