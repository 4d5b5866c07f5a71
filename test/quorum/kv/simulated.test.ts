// `quorumKv` in virtual time with seeded faults: linearizable histories, exact counters, and no starvation.
// @module-tag search

import { verdictText } from 'meldkit/check'
import { type ListableQuorumKv, type QuorumKvOptions, quorumKv } from 'meldkit/quorum'
import { expect, test } from 'vitest'
import { byDepth, slow } from '../../support/depth'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import {
  type Backends,
  delayed,
  emptiable,
  faulty,
  increment,
  inMemory,
  okValue,
  routed,
  seeded,
  upTo,
  wait,
  withPlainSet,
  workload,
} from '../support/kv'

function client<Value>(time: VirtualTime, backends: Backends, random: () => number, options: QuorumKvOptions = {}) {
  return quorumKv<Value>(backends, { now: time.now, random, newId: () => `${random()}`, ...options })
}

/** Three clients with two callers each and different clocks, while one server after another is down. */
async function simulate(
  time: VirtualTime,
  seed: number,
  servers: Backends,
  options: QuorumKvOptions = {},
  keys = ['x'],
  listings = 0,
) {
  const random = seeded(seed)
  const names = Object.keys(servers)
  const virtualMs = time.stopwatch()
  const crashing = routed(servers, (send, server) => {
    const isDown = server === names[Math.floor(virtualMs() / 150) % (2 * names.length)]
    return isDown ? Promise.reject(new Error('The server is down.')) : send()
  })
  const work = workload(random, keys)
  const callers = upTo(3).flatMap(number => {
    const now = () => time.now() + (seed % 2) * number * 700
    const kv = client<string>(time, routed(crashing, faulty(random, 0.015)), random, { ...options, now })
    return ['p', 'q'].map(name => work.run(kv, `${name}${number}`, calls => calls === 10))
  })
  let listed = 0
  async function list() {
    for (const _ of upTo(listings)) {
      await wait(random() * 300)
      const kv = client<string>(time, routed(crashing, faulty(random, 0.005)), random, options)
      if (await work.list(kv, 'lister')) listed++
    }
  }
  await time.wait(Promise.all([...callers, list()]))
  await time.pass(500)
  return { ...work, listed }
}

test.each([
  [3, 2, 2],
  [4, 2, 3],
  [5, 4, 2],
  [3, 1, 3],
])(
  'histories are linearizable with %i backends, read %i and write %i',
  slow,
  inVirtualTime(async (time, n, read, write) => {
    const total = { ok: 0, failed: 0, resumed: 0 }
    // Few calls are `unknown`, so a short search continues until one was resumed.
    for (let seed = 1; seed <= byDepth(total.resumed > 0 ? 6 : 30, 60, 1500); seed++) {
      const work = await simulate(time, seed, inMemory(n), { read, write })
      expect(verdictText(work.verdict()), `seed ${seed}`).toBe('linearizability: ok')
      for (const kind of ['ok', 'failed', 'resumed'] as const) total[kind] += work.counts[kind]
    }
    expect(total.ok).toBeGreaterThan(total.failed)
    expect(total.failed).toBeGreaterThan(0)
    expect(total.resumed).toBeGreaterThan(0)
    expect(time.pending()).toEqual([])
  }),
)

test(
  'the check catches backends on plain GET and SET',
  slow,
  inVirtualTime(async time => {
    const kinds = []
    for (const seed of upTo(3)) {
      const work = await simulate(time, seed, { a: withPlainSet(), b: withPlainSet(), c: withPlainSet() })
      kinds.push(work.verdict().kind)
    }
    expect(kinds).toContain('violation')
  }),
)

/**
 * Empties servers at random moments until `work` ends. Fewer than `write` are emptied at a time, each many times. With
 * even seeds, a repair under faults follows now and then, after which other servers take their turn.
 */
async function whileEmptying<Result>(
  time: VirtualTime,
  seed: number,
  { servers, empty }: ReturnType<typeof emptiable>,
  options: { readonly read: number; readonly write: number },
  work: () => Promise<Result>,
  repair = (kv: ListableQuorumKv<unknown>) => kv.repair(['x', 'y', 'n']),
): Promise<Result> {
  const [random, names] = [seeded(seed + 1e6), Object.keys(servers)]
  okValue(await time.wait(client(time, servers, random, options).get('first use')))
  await time.pass(1)
  let isOver = false
  const emptying = async () => {
    for (let first = seed; !isOver; await wait(random() * 200)) {
      empty(names[(first + Math.floor(random() * (options.write - 1))) % names.length]!)
      if (seed % 2 === 1 || random() < 0.5) continue
      const operator = client(time, routed(servers, faulty(random, 0.005)), random, { ...options, deadline: 600 })
      if ((await repair(operator)).kind === 'ok') first++
    }
  }
  const running = emptying()
  const result = await work()
  isOver = true
  await time.wait(running)
  return result
}

test.each([
  [3, 2, 2],
  [4, 2, 3],
  [5, 3, 3],
  [5, 4, 2],
  [3, 1, 3],
])(
  'histories are linearizable while servers are emptied, with %i backends, read %i and write %i',
  slow,
  inVirtualTime(async (time, n, read, write) => {
    let oks = 0
    const seeds = upTo(byDepth(2, 40, 1000))
    for (const seed of seeds) {
      const cluster = emptiable(n)
      const work = await whileEmptying(time, seed, cluster, { read, write }, () =>
        simulate(time, seed, cluster.servers, { read, write }, seed % 4 < 2 ? ['x'] : ['x', 'y']),
      )
      expect(verdictText(work.verdict()), `seed ${seed}`).toBe('linearizability: ok')
      oks += work.counts.ok
    }
    expect(oks).toBeGreaterThan(10 * seeds.length)
  }),
)

test.each([
  [3, 2, 2],
  [5, 3, 3],
  [5, 4, 2],
])(
  'listings and repairs without keys miss no write, with %i backends, read %i and write %i',
  slow,
  inVirtualTime(async (time, n, read, write) => {
    const total = { listed: 0, restored: 0 }
    async function repair(kv: ListableQuorumKv<unknown>) {
      const outcome = await kv.repair()
      if (outcome.kind === 'ok') total.restored += outcome.value.length
      return outcome
    }
    for (let seed = 2; seed <= byDepth(total.listed * total.restored > 0 ? 2 : 30, 20, 600); seed += 2) {
      const cluster = emptiable(n)
      const run = () => simulate(time, seed, cluster.servers, { read, write }, [...'stuvwxyz'], 8)
      const work = await whileEmptying(time, seed, cluster, { read, write }, run, repair)
      expect(verdictText(work.verdict()), `seed ${seed}`).toBe('linearizability: ok')
      total.listed += work.listed
    }
    expect(Math.min(total.listed, total.restored)).toBeGreaterThan(0)
  }),
)

test(
  'the check catches scans that omit keys',
  inVirtualTime(async time => {
    const scanKeys = async () => ({ keys: ['~server', 'x'] })
    const entries = Object.entries(inMemory()).map(([name, backend]) => [name, { ...backend, scanKeys }])
    expect((await simulate(time, 1, Object.fromEntries(entries), {}, [...'xyz'], 8)).verdict().kind).toBe('violation')
  }),
)

test(
  'the check catches clients that do not notice an emptied server',
  inVirtualTime(async time => {
    let isCaught = false
    for (let seed = 1; seed <= 40 && !isCaught; seed++) {
      const cluster = emptiable(3, { keepsMarker: true })
      const run = () => simulate(time, seed, cluster.servers)
      isCaught = (await whileEmptying(time, seed, cluster, { read: 2, write: 2 }, run)).verdict().kind === 'violation'
    }
    expect(isCaught).toBe(true)
  }),
)

test(
  'a counter is exact while servers are emptied',
  slow,
  inVirtualTime(async time => {
    for (const seed of upTo(byDepth(2, 20, 400))) {
      const [random, cluster] = [seeded(seed), emptiable()]
      const backends = routed(cluster.servers, faulty(random, 0.02))
      const count = async () => {
        const kv = client<number>(time, backends, random, { deadline: 50 + Math.floor(random() * 300) })
        return [await increment(kv, 'n'), await increment(kv, 'n'), await increment(kv, 'n')]
      }
      const run = () => time.wait(Promise.all(upTo(6).map(count)))
      const counts = await whileEmptying(time, seed, cluster, { read: 2, write: 2 }, run)
      expect(
        counts.flat().sort((a, b) => a - b),
        `seed ${seed}`,
      ).toEqual(upTo(18))
    }
  }),
)

test(
  'twenty clients under faults neither lose nor double an increment',
  slow,
  inVirtualTime(async time => {
    for (const seed of upTo(byDepth(1, 10, 200))) {
      const random = seeded(seed)
      const backends = routed(inMemory(), faulty(random, 0.02))
      const counts = upTo(20).map(async () => {
        const kv = client<number>(time, backends, random, { deadline: 20 + Math.floor(random() * 300) })
        return [await increment(kv, 'n'), await increment(kv, 'n')]
      })
      expect((await time.wait(Promise.all(counts))).flat().sort((a, b) => a - b)).toEqual(upTo(40))
    }
  }),
)

test.each([1, 20])(
  'all of twenty contending clients succeed within the default deadline, %i ms from the servers',
  slow,
  inVirtualTime(async (time, ms) => {
    for (const seed of upTo(byDepth(1, 10, 100))) {
      const random = seeded(seed)
      const backends = routed(
        inMemory(),
        delayed(() => ms * (0.5 + random())),
      )
      const counts = upTo(20).map(async () => {
        const kv = client<number>(time, backends, random)
        const add = async () => okValue(await kv.update('n', (count = 0) => count + 1))
        return [await add(), await add(), await add()]
      })
      expect(Math.max(...(await time.wait(Promise.all(counts))).flat())).toBe(60)
    }
  }),
)

test.each([1, 10])(
  'a distant client gets its turn while %i near ones write without a pause',
  slow,
  inVirtualTime(async (time, nearCount) => {
    const [servers, random] = [inMemory(), seeded(nearCount)]
    const at = (ms: number) =>
      client<number>(
        time,
        routed(
          servers,
          delayed(() => ms),
        ),
        random,
      )
    let isOver = false
    const near = upTo(nearCount).map(async () => {
      for (const kv = at(1); !isOver; ) await increment(kv, 'n')
    })
    const distant = wait(20).then(() => at(30).update('n', (count = 0) => count + 1))
    const outcome = await time.wait(distant)
    isOver = true
    await time.wait(Promise.all(near))
    expect(outcome).toMatchObject({ kind: 'ok' })
  }),
)
