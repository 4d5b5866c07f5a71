// Timeouts follow the measured round trip: slow links and slow disks delay operations, and fail none.

import { memoryEngine } from 'meldkit/engine/memory'
import type { AskOptions } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { type Slowness, slowCluster } from '../../store/slow-stores'
import { type FullStore, type Stores, withStores } from '../../store/virtual-stores'
import { slow } from '../../support/depth'

const ok = { kind: 'ok' }
const sell = (store: FullStore, options?: AskOptions) => store.stock.update(sold => sold + 1, options)

/** Lets each store sell several times in a row, and checks that each sale got a number of its own. */
async function race(stores: Stores, sellers: readonly FullStore[], times: number): Promise<void> {
  const numbers: unknown[] = []
  async function sellAll(store: FullStore): Promise<void> {
    for (let sold = 0; sold < times; sold++) {
      const sale = await sell(store)
      numbers.push(sale.kind === 'ok' ? sale.value : sale.reason)
    }
  }
  await stores.wait(Promise.all(sellers.map(sellAll)))
  expect(new Set(numbers)).toEqual(new Set(Array.from({ length: sellers.length * times }, (_, at) => at + 1)))
}

/** Lets stores sell without a pause until the returned function is called. */
function keepSelling(sellers: readonly FullStore[]): () => Promise<unknown> {
  let isOver = false
  const done = sellers.map(async store => {
    while (!isOver) expect(await sell(store)).toMatchObject(ok)
  })
  return () => {
    isOver = true
    return Promise.all(done)
  }
}

const slownesses: readonly (readonly [string, Slowness])[] = [
  ['2 s to the server', { members: ['a'], clientMs: 2000 }],
  ['6 s to the server', { members: ['a'], clientMs: 6000 }],
  ['400 ms between members', { membersMs: 400 }],
  ['a save of 4 s', { members: ['a'], saveMs: 4000 }],
  ['3 s between members', { membersMs: 3000 }],
  ['2 s to the server, 400 ms between members and a save of 700 ms', { clientMs: 2000, membersMs: 400, saveMs: 700 }],
]

describe.each(slownesses)('with %s', slow, (_, slowness) => {
  test(
    'a new client changes and reads strong and quorum data without a deadline',
    withStores(async stores => {
      const { client, disk } = await slowCluster(stores, slowness)
      const kim = await client('kim', slowness.members ?? ['b', 'c'])
      expect(await stores.wait(sell(kim))).toMatchObject({ kind: 'ok', value: 1 })
      expect(await stores.wait(kim.seats.change(seats => seats.add('A1')))).toMatchObject(ok)
      expect(await stores.wait(kim.orders.update(count => count + 1))).toMatchObject({ kind: 'ok', value: 1 })
      expect(await stores.wait(kim.votes.change(votes => votes.increment()))).toMatchObject({ kind: 'ok', value: 1 })
      expect(await stores.wait(kim.stock.read())).toMatchObject({ kind: 'ok', value: 1 })
      expect(await stores.wait(kim.members.list())).toMatchObject(ok)
      disk.saveMs = 0
    }),
  )

  test(
    'a live value becomes current, and stays so',
    withStores(async stores => {
      const { client, servers, disk } = await slowCluster(stores, slowness)
      const kim = await client('kim')
      const kinds: string[] = []
      kim.stock.subscribe(({ kind }) => kinds.push(kind))
      expect(await stores.wait(sell(servers[0]))).toMatchObject(ok)
      await stores.pass(60_000)
      kinds.length = 0
      await stores.pass(25_000)
      expect([kim.stock.value, kinds]).toEqual([{ kind: 'current', value: 1 }, []])
      disk.saveMs = 0
    }),
  )
})

test(
  'a first sale takes two round trips, and the next one takes one',
  withStores(async stores => {
    const kim = await (await slowCluster(stores, { members: ['a'], clientMs: 2000 })).client('kim')
    await stores.pass(5000)
    expect(await stores.wait(sell(kim, { deadline: 4100 }))).toMatchObject(ok)
    expect(await stores.wait(sell(kim, { deadline: 2100 }))).toMatchObject(ok)
  }),
)

test.each(['stock', 'motd'] as const)(
  'a disk that stalls beyond the default timeout does not end an operation on %s before its deadline',
  slow,
  withStores(async (stores, field) => {
    const { client, disk } = await slowCluster(stores, { members: ['a'] })
    const kim = await client('kim')
    await stores.pass(100)
    disk.saveMs = 25_000
    const deadline = '3m'
    const outcome = field === 'stock' ? sell(kim, { deadline }) : kim.motd.write(1, { deadline })
    expect(await stores.wait(outcome)).toMatchObject({ kind: 'ok', value: 1 })
    disk.saveMs = 0
  }),
)

test(
  'a link that becomes slow is measured by its late answers',
  slow,
  withStores(async stores => {
    const { client, servers, far, between } = await slowCluster(stores, {})
    const kim = await client('kim')
    expect(await stores.wait(sell(kim))).toMatchObject(ok)
    far.setDelay(2500)
    between.setDelay(1500)
    expect(await stores.wait(sell(servers[1]))).toMatchObject({ kind: 'ok', value: 2 })
    expect(await stores.wait(sell(kim))).toMatchObject({ kind: 'ok', value: 3 })
  }),
)

test(
  'bounded data becomes fresh, since late answers to its polls count',
  withStores(async stores => {
    const kim = await (await slowCluster(stores, { members: ['a'], clientMs: 6000 })).client('kim')
    await stores.pass(30_000)
    expect(kim.price.value).toMatchObject({ kind: 'fresh' })
  }),
)

test(
  'a member that slept does not take its pause for a round trip',
  slow,
  withStores(async stores => {
    let sleptMs = 0
    const clock = { ...stores.clock, monotonicMs: () => stores.clock.monotonicMs() + sleptMs }
    const [a] = await stores.openMembers(name => (name === 'a' ? { clock } : {}))
    await stores.wait(sell(a))
    const sale = sell(a)
    await stores.pass(0)
    sleptMs = 3_600_000
    expect(await stores.wait(sale)).toMatchObject(ok)
    await stores.pass(10)
    for (const other of ['b', 'c']) stores.hub.stall('a', other)
    const tookMs = stores.stopwatch()
    const reason = 'No majority of the members answered.'
    expect([await stores.wait(a.stock.read()), tookMs()]).toMatchObject([{ reason }, 10_000])
  }),
)

describe('contention', slow, () => {
  test(
    'members in three regions take turns',
    withStores(async stores => {
      const { servers } = await slowCluster(stores, { membersMs: 400 })
      const stop = keepSelling(servers.slice(1))
      for (let sold = 0; sold < 8; sold++)
        expect(await stores.wait(sell(servers[0], { deadline: '4s' }))).toMatchObject(ok)
      await stores.wait(stop())
    }),
  )

  test(
    'far and near clients of all members, and the members themselves, all sell',
    withStores(async stores => {
      const { client, servers, near, disk } = await slowCluster(stores, { clientMs: 2000, membersMs: 400, saveMs: 300 })
      const clients = [
        client('kim', ['a']),
        client('lea', ['b']),
        client('max', ['b', 'c']),
        client('ned', ['c'], near),
      ]
      await race(stores, [...(await Promise.all(clients)), ...servers], 3)
      disk.saveMs = 0
    }),
  )

  test(
    'buyers at all members get their own seats, and one of them gets the seat that all want',
    withStores(async stores => {
      const { client, servers } = await slowCluster(stores, { clientMs: 2000, membersMs: 400 })
      const buyers = [...(await Promise.all(['a', 'b', 'c'].map(home => client(`of-${home}`, [home])))), ...servers]
      const buy = (store: FullStore, seat: string) =>
        store.seats.change((edit, seats) => {
          if (seats.has(seat)) return false
          edit.add(seat)
          return true
        })
      const all = buyers.map(async (store, at) => [await buy(store, 'best'), await buy(store, `seat ${at}`)])
      const outcomes = (await stores.wait(Promise.all(all))).flat()
      const results = outcomes.map(outcome => (outcome.kind === 'ok' ? outcome.value : outcome.reason))
      expect(results.sort()).toEqual([...Array(5).fill(false), ...Array(7).fill(true)])
    }),
  )

  test.each([
    ['other members', [1, 2]],
    ['several callers on its own server', [0, 0, 0]],
  ] as const)(
    'a far client sells although %s never pause',
    withStores(async (stores, _, busy) => {
      const { client, servers } = await slowCluster(stores, { clientMs: 2000, membersMs: 400 })
      const kim = await client('kim')
      const stop = keepSelling(busy.map(at => servers[at]))
      for (let sold = 0; sold < 3; sold++) expect(await stores.wait(sell(kim, { deadline: '20s' }))).toMatchObject(ok)
      await stores.wait(stop())
    }),
  )

  test(
    'a member that has joined the queue of another goes on when that one falls silent',
    withStores(async stores => {
      const { client, servers, between } = await slowCluster(stores, { membersMs: 400 })
      expect(await stores.wait(sell(await client('kim')))).toMatchObject(ok)
      const sale = sell(servers[1])
      // Its change is in flight to the leader.
      await stores.pass(500)
      for (const other of ['b', 'c']) between.stall('a', other)
      expect(await stores.wait(sale)).toMatchObject({ kind: 'ok', value: 2 })
      expect(await stores.wait(servers[2].stock.read())).toMatchObject({ kind: 'ok', value: 2 })
    }),
  )
})

test.each([400, 3000])(
  'members change at a round trip of %i ms',
  slow,
  withStores(async (stores, membersMs) => {
    const { servers, between } = await slowCluster(stores, { membersMs })
    const [a, b] = servers
    await stores.wait(Promise.all([sell(a), a.motd.write(7)]))
    const d = await stores.open('d', { peers: [between.transport('d')] })
    expect(await stores.wait(a.members.add(['d']))).toMatchObject(ok)
    expect(await stores.wait(b.members.remove(['a']))).toMatchObject({ value: { members: ['b', 'c', 'd'] } })
    expect(await stores.wait(Promise.all([sell(d), d.motd.read()]))).toMatchObject([{ value: 2 }, { value: 7 }])
  }),
)

test(
  'a change of members waits for slow disks until its deadline',
  slow,
  withStores(async stores => {
    const { servers, disk } = await slowCluster(stores, {})
    const removal = servers[0].members.remove(['c'], { deadline: '9m' })
    disk.saveMs = 15_000
    expect(await stores.wait(removal)).toMatchObject({ kind: 'ok', value: { members: ['a', 'b'] } })
    disk.saveMs = 0
  }),
)

test.each([2000, 5000])(
  'an engine with a round trip of %i ms serves several stores, their queues and a live value',
  withStores(async (stores, delayMs) => {
    const engine = memoryEngine({ delayMs })
    const open = (name: string) => stores.open(name, { peers: [], engine: { strong: engine.strong() } })
    const [ann, bob] = [await open('ann'), await open('bob')]
    const stop = bob.stock.subscribe(() => {})
    await race(stores, [ann, ann, ann, bob], 2)
    await stores.pass(30_000)
    expect(bob.stock.value).toEqual({ kind: 'current', value: 8 })
    stop()
    await stores.pass(delayMs)
  }),
)
