// `repair` and expiry, on servers whose clocks the tests move.

import { addWinsSet, eventual, pnCounter, quorum, strong } from 'meldkit'
import { buckets, type RepairCounts } from 'meldkit/buckets'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { never, okValue, upTo } from '../quorum/support/kv'
import { slow } from '../support/depth'
import { naming } from '../support/naming'
import { inVirtualTime } from '../support/virtual-time'
import { type Route, testServers } from './support/test-servers'

const day = 86_400_000
const schema = { eventual: eventual(pnCounter()), quorum: quorum(pnCounter()), strong: strong(pnCounter()) }
const guarantees = ['eventual', 'quorum', 'strong'] as const
const add = (counter: { increment(): void }) => counter.increment()

function setUp(count = 3) {
  const world = testServers(['eu', 'us', 'ap'].slice(0, count))
  const all = Object.values(world.servers)
  const db = (reached?: string[], route?: Route) =>
    buckets(schema, world.backends(reached, route), { expire: { eventual: '30d', quorum: '30d' } })
  function pass(ms: number): void {
    for (const server of all) server.skewMs += ms
  }
  return { ...world, db, pass, stored: () => all.map(server => server.keys().length) }
}

describe.each([1, 3])('on %i servers', count => {
  test.each([1, 2])('%i repairs at once free deleted keys after the grace, and keep the rest', slow, async runs => {
    const { db, pass, stored } = setUp(count)
    for (const name of guarantees) {
      for (const at of upTo(5)) await (await db()[name].change(`key ${at}`, add)).done
      for (const at of upTo(4)) await (await db()[name].delete(`key ${at}`)).done
    }
    const repair = async () => (await Promise.all(upTo(runs).map(() => db().repair()))).map(okValue)[0]!
    expect(await repair()).toMatchObject({ checked: 15, waiting: 12, removed: 0 })
    pass(day - 60_000)
    await repair()
    expect(stored()).toEqual(Array(count).fill(15))
    let removed = 0
    for (const _ of upTo(4)) {
      pass(day + 1)
      removed += (await repair()).removed
    }
    expect(stored()).toEqual(Array(count).fill(3))
    if (runs === 1) expect(removed).toBe(12)
    for (const name of guarantees) expect(okValue(await db()[name].list()).keys).toEqual(['key 5'])
  })

  test.each(['eventual', 'quorum'] as const)('%s keys expire after their last change, and are freed', async name => {
    const { db, pass, stored } = setUp(count)
    for (const key of ['idle', 'used', 'returns']) await (await db()[name].change(key, add)).done
    pass(20 * day)
    await (await db()[name].change('used', add)).done
    expect(okValue(await db()[name].read('idle'))).toBe(1)
    pass(10 * day)
    expect(okValue(await db()[name].read('idle'))).toBeUndefined()
    expect(okValue(await db()[name].list()).keys).toEqual(['used'])
    expect(okValue(await db()[name].change('returns', add, { level: 'all' }))).toBe(1)
    expect(okValue(await db().repair())).toMatchObject({ expired: 1, waiting: 1 })
    pass(day)
    expect([okValue(await db().repair()).removed, stored()]).toEqual([1, Array(count).fill(2)])
  })
})

test('a change at a stale server does not expire a value that other servers have renewed', async () => {
  const { db, pass } = setUp()
  await (await db().eventual.change('k', add)).done
  pass(20 * day)
  await (await db(['us', 'ap']).eventual.change('k', add)).done
  pass(20 * day)
  expect(okValue(await db().eventual.change('k', add))).toBe(3)
})

test('one clock that runs ahead expires nothing', async () => {
  const { db, servers } = setUp()
  await (await db().quorum.change('k', add)).done
  servers.eu!.skewMs = 1000 * day
  expect([okValue(await db().repair()).expired, okValue(await db().quorum.read('k'))]).toEqual([0, 1])
})

test('a repair finds the keys of every server, and fills an emptied one', async () => {
  const { db, servers } = setUp()
  for (const name of guarantees) await (await db()[name].change('k', add)).done
  okValue(await db().repair())
  await db(['ap']).eventual.change('only on ap', add)
  servers.eu!.empty()
  expect(okValue(await db().repair())).toMatchObject({ checked: 4, copied: 3 })
  expect(okValue(await db(['eu']).eventual.list()).keys).toEqual(['k', 'only on ap'])
  for (const name of guarantees) expect(okValue(await db(['eu', 'us'])[name].read('k'))).toBe(1)
})

test('while a server is down, a repair fails, frees nothing, and still copies between the rest', async () => {
  const { db, pass, stored } = setUp()
  await (await db().eventual.change('gone', add)).done
  await (await db().eventual.delete('gone')).done
  await db().repair()
  await db(['us']).eventual.change('k', add)
  pass(2 * day)
  const progress = vi.fn<(counts: RepairCounts) => void>()
  const outcome = await db(['eu', 'us']).repair({ onProgress: progress })
  expect(outcome).toMatchObject({
    kind: 'failed',
    reason: expect.stringMatching(naming('incomplete', 'ap', 'unreachable')),
  })
  expect(progress).toHaveBeenLastCalledWith(expect.objectContaining({ checked: 2, failed: 2, removed: 0 }))
  expect(stored()).toEqual([2, 2, 1])
})

test(
  'a server that hangs delays a repair only a few deadlines, however many keys there are',
  slow,
  inVirtualTime(async time => {
    const { backends } = testServers()
    const db = (route?: Route) => buckets(schema, backends(undefined, route), { now: time.clock.wallMs })
    for (const at of upTo(200)) await Promise.all(guarantees.map(name => db()[name].change(`${at}`, add)))
    const outcome = await time.wait(db((send, server) => (server === 'us' ? never() : send())).repair())
    expect(outcome.kind).toBe('failed')
    expect(time.now()).toBeLessThanOrEqual(6 * 5000)
  }),
)

test('a repair streams its keys, reports progress, and can be aborted', slow, async () => {
  const { db, requests } = setUp()
  const shared = db()
  for (const at of upTo(2500)) await (await shared.eventual.change(`${at}`, add)).done
  const seen: [checked: number, pages: number][] = []
  const pages = () => requests.filter(request => request.endsWith('scanKeys')).length
  okValue(await shared.repair({ onProgress: ({ checked }) => seen.push([checked, pages()]) }))
  expect(seen.slice(0, 2)).toEqual([
    [1000, 10],
    [2000, 20],
  ])
  expect(seen.at(-1)?.[0]).toBe(2500)
  requests.length = 0
  const control = new AbortController()
  const outcome = await shared.repair({ signal: control.signal, onProgress: () => control.abort() })
  expect([outcome.kind, pages()]).toEqual(['failed', 10])
})

test('a repair leaves the buckets of other programs alone, and goes on after a damaged key', async () => {
  const { db, backends, servers, stored } = setUp()
  await buckets({ theirs: eventual(addWinsSet()) }, backends(['eu'])).theirs.change('k', set => set.add(1))
  for (const key of ['a', 'b']) await db(['eu']).eventual.change(key, add)
  servers.eu!.texts.set('~b/eventual/a', 'damaged')
  const outcome = await db().repair()
  expect(outcome).toMatchObject({
    kind: 'failed',
    reason: expect.stringMatching(naming('"eventual/a"', 'eu', 'did not write')),
  })
  expect(stored()).toEqual([3, 1, 1])
})

test('after a rollback that keeps the generation, all servers keep one history, with a warning', async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  const { db, servers } = setUp()
  await (await db().eventual.change('k', add)).done
  const restore = servers.eu!.backUp()
  await (await db().eventual.change('k', counter => counter.increment(10))).done
  restore({ keepsGeneration: true })
  await db(['eu']).eventual.change('k', counter => counter.increment(100))
  okValue(await db().repair())
  const values = await Promise.all(['eu', 'us', 'ap'].map(name => db([name]).eventual.read('k')))
  expect(new Set(values.map(okValue)).size).toBe(1)
  expect(warn.mock.calls).toEqual([[expect.stringMatching(naming('eventual/k', 'two histories'))]])
})

test.each([1, 3])('on %i servers, a deleted key is freed although a repair saw a clock far ahead', async count => {
  const { db, servers, pass, stored } = setUp(count)
  for (const name of guarantees) {
    await (await db()[name].change('k', add)).done
    await (await db()[name].delete('k')).done
  }
  servers.eu!.skewMs = 1000 * day
  okValue(await db().repair())
  servers.eu!.skewMs = 0
  for (const _ of upTo(5)) {
    okValue(await db().repair())
    pass(day + 1)
  }
  expect(stored()).toEqual(Array(count).fill(0))
})
