// `quorumKv` on servers of finite capacity, in simulated time: rushes, bursts, pauses, and slow or lost requests.
// @module-tag long

import { verdictText } from 'meldkit/check'
import { memoryBackend } from 'meldkit/quorum'
import { describe, expect, test } from 'vitest'
import { byDepth, slow } from '../../support/depth'
import { okValue, upTo, workload } from '../support/kv'
import { finiteServers, goodput, isOverloaded, type PoolOptions } from '../support/kv-load'

const add = (count = 0) => count + 1

async function used(options?: PoolOptions, seed?: number) {
  const world = finiteServers(options, seed)
  okValue(await world.run(world.client().put('first', 0, { deadline: '1m' })))
  await world.run(world.sleep(5000))
  return world
}

describe('in a rush', slow, () => {
  test.each([
    { method: 'put', times: 2, clients: 1, deadline: 3000 },
    { method: 'put', times: 10, clients: 1, deadline: 1000 },
    { method: 'get', times: 10, clients: 1, deadline: 3000 },
    { method: 'put', times: 10, clients: 3, deadline: 3000 },
  ])('nine tenths of the capacity succeed: %j', async ({ method, times, clients, deadline }) => {
    const { client, offer, run } = await used()
    const kvs = upTo(clients).map(() => client({ deadline }))
    const capacity = 100 / (method === 'get' ? 2 : 6)
    const seconds = 10 * clients
    const call = (at: number) =>
      method === 'get' ? kvs[at % clients]!.get(`${at}`) : kvs[at % clients]!.put(`${at}`, at)
    const calls = await run(offer(times * capacity, seconds, call))
    expect(goodput(calls, seconds / 2, seconds)).toBeGreaterThan(0.9 * capacity)
    expect(calls.filter(each => each.kind !== 'ok' && !isOverloaded(each)).length).toBeLessThan(calls.length / 100)
  })

  test('a client that starts during a pause reaches the capacity', async () => {
    const { client, offer, run, now, all } = await used()
    for (const server of all) server.pausedUntilMs = now() + 4000
    const kv = client({ deadline: '3s' })
    expect(goodput(await run(offer(100, 25, at => kv.put(`${at}`, at))), 15, 25)).toBeGreaterThan(15)
  })

  test('on one key, all calls of several clients succeed, in the order of each', async () => {
    const { client, offer, run } = await used()
    const kvs = upTo(3).map(() => client())
    const counts = (await run(offer(250, 4, at => kvs[at % 3]!.update('n', add)))).map(okValue) as number[]
    expect(counts.filter((count, at) => count < counts[at - 3]!)).toEqual([])
    expect(counts.sort((a, b) => a - b)).toEqual(upTo(counts.length))
  })

  test('histories are linearizable', async () => {
    for (const seed of upTo(byDepth(1, 2, 100))) {
      const { client, run, sleep, random, all } = await used({}, seed)
      for (const server of all) server.loses = () => random() < 0.002
      let refused = 0
      const kvs = upTo(2).map(() => client<string>({ deadline: '2s', observer: { overloaded: () => refused++ } }))
      const work = workload(random, upTo(80).map(String), sleep)
      await run(Promise.all(upTo(160).map(at => work.run(kvs[at % 2]!, `${at}`, calls => calls === 8))))
      expect(verdictText(work.verdict()), `seed ${seed}`).toBe('linearizability: ok')
      expect(Math.min(refused, work.counts.ok)).toBeGreaterThan(100)
    }
  })

  test('no failed call takes effect, and the observer counts waiting and refused calls', async () => {
    const { client, offer, run } = await used()
    const seen = { waiting: 0, peak: 0, refused: 0 }
    const kv = client<number[]>({
      deadline: '1s',
      observer: {
        waiting(change, of) {
          if (of === 'kv') seen.waiting += change
          seen.peak = Math.max(seen.peak, seen.waiting)
        },
        overloaded(of) {
          if (of === 'kv') seen.refused++
          throw new Error('A broken observer changes nothing.')
        },
      },
    })
    const calls = await run(offer(200, 5, at => kv.update(`${1 + (at % 60)}`, (list = []) => [...list, at])))
    const lists = await run(Promise.all(upTo(60).map(key => kv.get(`${key}`, { deadline: '1m' }))))
    const stored = lists.flatMap(list => okValue(list) ?? []).filter(at => calls[at]!.kind !== 'unknown')
    expect(stored.sort((a, b) => a - b)).toEqual([...calls.keys()].filter(at => calls[at]!.kind === 'ok'))
    expect(seen).toMatchObject({ waiting: 0, refused: calls.filter(isOverloaded).length })
    expect(Math.min(seen.peak, seen.refused, stored.length)).toBeGreaterThan(100)
  })

  test('a repair succeeds', async () => {
    const { client, offer, run, sleep, a, b } = await used()
    const kv = client({ deadline: '3s' })
    a.data = memoryBackend()
    const repaired = sleep(5000).then(() => kv.repair(['first']))
    await run(offer(100, 9, at => kv.get(`${at}`)))
    expect(okValue(await run(repaired))).toEqual(['a'])
    b.isDown = true
    expect(okValue(await run(kv.get('first')))).toBe(0)
  })
})

test.each([
  { roundTripMs: 25, lanes: 10, isFirstUse: true },
  { roundTripMs: 500, lanes: Infinity, isFirstUse: true },
  { roundTripMs: 1000, lanes: Infinity, isFirstUse: false },
])('a burst of a new client that fits its deadline succeeds: %j', slow, async options => {
  const { client, run } = options.isFirstUse ? finiteServers(options) : await used(options)
  const kv = client()
  const numbers = upTo(byDepth(550, 550, options.lanes === Infinity ? 5000 : 550))
  expect((await run(Promise.all(numbers.map(at => kv.put(`${at}`, at))))).map(okValue)).toEqual(numbers)
})

describe('under steady load', slow, () => {
  test.each(['pause', 'lose all requests', 'lose all writes'])(
    'calls succeed again after the servers %s',
    async fault => {
      const { client, offer, run, sleep, now, all, a } = await used()
      const kv = client({ deadline: '3s' })
      const endMs = now() + 15_000
      const calls = offer(10, 30, at => kv.put(`${at}`, at))
      await run(sleep(1000))
      for (const server of all) {
        if (fault === 'pause') server.pausedUntilMs = endMs
        else server.loses = (_, isWrite) => now() < endMs && (isWrite || fault === 'lose all requests')
      }
      await run(sleep(13_900))
      expect(a.unanswered).toBeLessThan(fault === 'lose all writes' ? 700 : 150)
      expect((await run(calls)).slice(-80).filter(({ kind }) => kind !== 'ok')).toEqual([])
    },
  )

  test('a slow third server has a short queue, and takes over', async () => {
    const { client, offer, run, a, c } = await used({ roundTripMs: 2, lanes: 10 })
    c.roundTripMs = 80
    const kv = client()
    await run(offer(100, 5, at => kv.put(`${at % 100}`, at)))
    expect(c.unanswered).toBeLessThan(40)
    a.isDown = true
    expect(okValue(await run(kv.get('1', { deadline: '2s' })))).toBe(401)
  })

  test('keys that hang do not starve other keys', async () => {
    const { client, offer, run, all } = await used({ roundTripMs: 2 })
    for (const server of all) server.loses = key => key.includes('stuck')
    const kv = client()
    for (const at of upTo(200)) void kv.put(`stuck${at}`, at)
    const calls = await run(offer(10, 8, at => kv.put(`${at}`, at, { deadline: '4s' })))
    expect(calls.filter(({ kind }) => kind !== 'ok')).toEqual([])
  })

  test('jitter is not mistaken for overload', async () => {
    const { client, offer, run } = await used({ roundTripMs: 300, jitter: 0.9, lanes: Infinity })
    const kv = client({ deadline: '3s' })
    expect((await run(offer(30, 20, at => kv.put(`${at}`, at)))).filter(isOverloaded)).toEqual([])
  })

  test('the limit opens again after the servers have moved far away', async () => {
    const { client, offer, run, sleep, all } = await used({ lanes: Infinity })
    const kv = client({ deadline: '3s' })
    const calls = offer(20, 25, at => kv.put(`${at}`, at))
    await run(sleep(2000))
    for (const server of all) server.roundTripMs = 400
    expect(goodput(await run(calls), 20, 25)).toBeGreaterThan(18)
  })
})

test('a write that meets a pause is not sent again', slow, async () => {
  const { client, run, sleep, now, all, a } = await used()
  const before = a.writes
  const put = client().put('first', 1)
  await run(sleep(20))
  for (const server of all) server.pausedUntilMs = now() + 4000
  okValue(await run(put))
  expect(a.writes - before).toBe(2)
})

test.each([
  ['runs', 1],
  ['stands still', 0],
  ['runs backwards', -1],
])('a lost write is sent again while the wall clock %s', async (_, speed) => {
  const { client, run, now, all } = await used()
  const endMs = now() + 100
  for (const server of all) server.loses = (_, isWrite) => isWrite && now() < endMs
  okValue(await run(client({ now: () => speed * now() }).put('first', 1, { deadline: '1s' })))
})

test('requests count after their callers have given up', async () => {
  const { client, offer, run, all, a } = await used()
  for (const server of all) server.loses = () => true
  const kv = client({ deadline: 20 })
  await run(offer(50, 4, at => kv.put(`${at}`, at)))
  expect(a.unanswered).toBeLessThan(140)
})
