// `buckets` on servers of finite capacity, in simulated time: rushes, bursts, and slow or hanging servers.

import { eventual, pnCounter, quorum, strong } from 'meldkit'
import { type BucketsOptions, buckets } from 'meldkit/buckets'
import { describe, expect, test } from 'vitest'
import { okValue, upTo } from '../quorum/support/kv'
import { finiteServers, goodput, isOverloaded, type PoolOptions } from '../quorum/support/kv-load'
import { slow } from '../support/depth'

const schema = { eventual: eventual(pnCounter()), quorum: quorum(pnCounter()), strong: strong(pnCounter()) }
const add = (counter: { increment(): void }) => counter.increment()

async function used(count: number, pool?: PoolOptions) {
  const world = finiteServers(pool)
  const { now, sleep, random, run } = world
  const backends = Object.fromEntries(world.all.slice(0, count).map((server, at) => [`server ${at}`, server]))
  const open = (options: BucketsOptions<typeof schema> = {}) =>
    buckets(schema, backends, { now, sleep, random, ...options })
  for (const name of ['eventual', 'quorum', 'strong'] as const)
    okValue(await run(open({ deadline: '1m' })[name].change('first', add)))
  await run(sleep(5000))
  return { ...world, open }
}

test('calls that cannot finish in time are refused, and the observer counts them', async () => {
  const { open, run } = await used(1)
  const seen = { waiting: 0, most: 0, overloaded: 0 }
  function waiting(change: number): void {
    seen.waiting += change
    seen.most = Math.max(seen.most, seen.waiting)
  }
  const db = open({ deadline: '1s', observer: { waiting, overloaded: () => seen.overloaded++ } })
  const outcomes = await run(Promise.all(upTo(40).map(() => db.strong.change('k', add))))
  const refused = outcomes.filter(isOverloaded).length
  expect(seen).toEqual({ waiting: 0, most: 39, overloaded: refused })
  expect(refused).toBeGreaterThan(20)
  expect(okValue(await run(db.strong.read('k')))).toBe(outcomes.filter(({ kind }) => kind === 'ok').length)
})

describe('in a rush', slow, () => {
  test.each([
    { name: 'eventual', count: 1, times: 10, requests: 2 },
    { name: 'eventual', count: 3, times: 2, requests: 2 },
    { name: 'eventual', count: 3, times: 10, requests: 2 },
    { name: 'quorum', count: 3, times: 2, requests: 2 },
    { name: 'quorum', count: 3, times: 10, requests: 2 },
    { name: 'strong', count: 1, times: 10, requests: 2 },
    { name: 'strong', count: 3, times: 10, requests: 6 },
  ] as const)('nine tenths of the capacity succeed: %j', async ({ name, count, times, requests }) => {
    const { open, offer, run } = await used(count)
    const db = open({ deadline: '3s' })
    const capacity = 100 / requests
    const calls = await run(offer(times * capacity, 12, at => db[name].change(`${at}`, add)))
    expect(goodput(calls, 6, 12)).toBeGreaterThan(0.9 * capacity)
    expect(calls.filter(each => each.kind !== 'ok' && !isOverloaded(each)).length).toBeLessThan(calls.length / 100)
  })

  test('reads at level one reach the capacity of the nearest server', async () => {
    const { open, offer, run } = await used(3)
    const db = open({ deadline: '3s' })
    expect(goodput(await run(offer(1000, 10, at => db.eventual.read(`${at}`))), 5, 10)).toBeGreaterThan(90)
  })

  test.each(['eventual', 'quorum'] as const)('%s changes reach all servers although calls are refused', async name => {
    const { open, offer, run, sleep, all } = await used(3)
    const db = open({ deadline: '3s' })
    const calls = await run(offer(500, 10, at => db[name].change(`${at}`, add)))
    await run(sleep(6000))
    const successes = calls.filter(({ kind }) => kind === 'ok').length
    for (const { data } of all)
      expect((await data.scanKeys(`~b/${name}/`)).keys.length).toBeGreaterThan(0.95 * successes)
  })

  test('changes of one key reach one for each two round trips', async () => {
    const { open, offer, run } = await used(1)
    const db = open({ deadline: '2s' })
    const calls = await run(offer(100, 10, () => db.strong.change('k', add)))
    expect(goodput(calls, 5, 10)).toBeGreaterThan((0.9 * 1000) / 80)
    expect(calls.filter(({ kind }) => kind === 'unknown').length).toBeLessThan(calls.length / 100)
  })

  test('a burst that fits its deadline succeeds, and is copied', async () => {
    const { open, run, all } = await used(3, { lanes: 32 })
    const db = open({ deadline: '10s' })
    const outcomes = await run(Promise.all(upTo(2000).map(at => db.eventual.change(`${at}`, add))))
    await run(Promise.all(outcomes.map(({ done }) => done)))
    expect(outcomes.filter(({ kind }) => kind !== 'ok')).toEqual([])
    for (const { data } of all) expect((await data.scanKeys('~b/eventual/')).keys).toHaveLength(2001)
  })

  test.each(['a', 'c'] as const)('the server %s hangs: it gets few requests, and calls go on', async name => {
    const world = await used(3, { lanes: 64 })
    const db = world.open()
    world[name].loses = () => true
    const change = (at: number) => db[at % 2 ? 'eventual' : 'quorum'].change(`${at}`, add)
    const calls = await world.run(world.offer(200, 20, change))
    expect(calls.filter(({ kind }) => kind !== 'ok')).toEqual([])
    expect(world[name].unanswered).toBeLessThan(200)
    world[name].loses = () => false
    await world.run(world.offer(20, 5, change))
    expect(await world.run(db.eventual.change('k', add, { level: 'all' }))).toMatchObject({ kind: 'ok' })
  })
})
