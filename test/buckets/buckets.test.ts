// `buckets` without random faults: calls, levels, requests and refusals.

import {
  addWinsSet,
  bounded,
  boundedCounter,
  causal,
  eventual,
  growOnlySet,
  lwwMap,
  lwwRegister,
  mvRegister,
  orMap,
  parseOperationId,
  pnCounter,
  presence,
  quorum,
  register,
  session,
  strong,
  struct,
  text,
  weak,
  withInitial,
} from 'meldkit'
import { buckets } from 'meldkit/buckets'
import { memoryBackend, quorumKv } from 'meldkit/quorum'
import { describe, expect, test } from 'vitest'
import { allKeys, never, okValue, upTo } from '../quorum/support/kv'
import { slow } from '../support/depth'
import { errorNaming, naming } from '../support/naming'
import { inVirtualTime } from '../support/virtual-time'
import { type Route, testServers } from './support/test-servers'

const schema = { eventual: eventual(pnCounter()), quorum: quorum(pnCounter()), strong: strong(pnCounter()) }
const guarantees = ['eventual', 'quorum', 'strong'] as const
const setups = guarantees.flatMap(name => [[name, 1] as const, [name, 3] as const])
const serversOf = (count: number) => testServers(['eu', 'us', 'ap'].slice(0, count))
const add = (counter: { increment(): void }) => counter.increment()

describe.each(setups)('%s on %i servers', (name, count) => {
  test('a key is missing, changed, read, deleted and created again', async () => {
    const { backends } = serversOf(count)
    const bucket = () => buckets(schema, backends())[name]
    expect(okValue(await bucket().read('k'))).toBeUndefined()
    const first = await bucket().change('k', (counter, value) => [counter.increment(5), value])
    expect(first).toMatchObject({ kind: 'ok', value: 5, result: [undefined, undefined] })
    expect(await bucket().change('k', (_, value) => value)).toMatchObject({ value: 5, result: 5 })
    expect(await bucket().delete('k')).toMatchObject({ kind: 'ok', value: undefined, result: 5 })
    expect(okValue(await bucket().read('k'))).toBeUndefined()
    expect(okValue(await bucket().change('k', add))).toBe(1)
  })

  test('simultaneous changes all count, from one instance and from many', slow, async () => {
    const { backends } = serversOf(count)
    const shared = buckets(schema, backends())[name]
    const changes = upTo(40).map(at => (at % 4 === 0 ? buckets(schema, backends())[name] : shared).change('k', add))
    for (const outcome of await Promise.all(changes)) okValue(outcome)
    expect(okValue(await shared.read('k'))).toBe(40)
  })

  test('a recipe that throws or is asynchronous fails, and changes nothing', async () => {
    const bucket = buckets(schema, serversOf(count).backends())[name]
    await bucket.change('k', add)
    const thrown = await bucket.change('k', counter => {
      counter.increment()
      throw new Error('Sold\u001b out')
    })
    expect(thrown).toMatchObject({ kind: 'failed', reason: expect.stringMatching(/Sold[^\p{Cc}]+ out/u) })
    const awaited = await bucket.change('k', async counter => counter.increment())
    expect(awaited).toMatchObject({ kind: 'failed', reason: expect.stringContaining('synchronous') })
    expect(okValue(await bucket.read('k'))).toBe(1)
  })

  test('list returns the keys that have a value, in sorted pages', async () => {
    const { backends } = serversOf(count)
    const bucket = buckets(schema, backends())[name]
    const keys = ['', '~a', 'a/1', 'a/2', 'a/3', 'b', '\0', '😀', '__proto__']
    for (const key of [...keys, 'a/gone']) await (await bucket.change(key, add)).done
    await (await bucket.delete('a/gone')).done
    await buckets({ [`${name}2`]: schema[name] }, backends())[`${name}2`]!.change('other', add)
    const cold = { list: (options?: object) => buckets(schema, backends())[name].list(options) }
    expect(okValue(await allKeys(bucket, { limit: 2 }))).toEqual(keys.toSorted())
    expect(okValue(await allKeys(cold, { limit: 2, prefix: 'a/' }))).toEqual(['a/1', 'a/2', 'a/3'])
  })

  describe('after a lost answer', () => {
    /** Stores or drops the first request that has a record, and from then on answers nothing. */
    async function interrupted(isStored: boolean) {
      const world = serversOf(count)
      await (await buckets(schema, world.backends())[name].change('k', add)).done
      const control = new AbortController()
      let isCut = true
      const route: Route = async (send, _, method, key) => {
        const texts = () => JSON.stringify(world.snapshot().map(each => each.get(key)?.split('meldkit-bucket-1')[1]))
        if (!isCut) return send()
        if (control.signal.aborted) return never()
        const [before, restore] = [texts(), Object.values(world.servers).map(server => server.backUp())]
        const answer = await send()
        if (method === 'inspect' || texts() === before) return answer
        if (!isStored) for (const each of restore) each({ keepsGeneration: true })
        control.abort()
        return never()
      }
      const bucket = buckets(schema, world.backends(undefined, route))[name]
      const recipe = (counter: { increment(): void }, value = 0) => {
        counter.increment()
        return `was ${value}`
      }
      const outcome = await bucket.change('k', recipe, { signal: control.signal })
      if (outcome.kind !== 'unknown') throw new Error(`The outcome was ${outcome.kind}.`)
      isCut = false
      const cold = () => buckets(schema, world.backends())[name]
      return { bucket, cold, recipe, operation: parseOperationId(outcome.operation) }
    }

    test.each([true, false])('any instance can resume the change, again and again (stored: %s)', async isStored => {
      const { cold, recipe, operation } = await interrupted(isStored)
      const outcomes = await Promise.all(upTo(3).map(() => cold().change('k', recipe, { operation })))
      expect([...outcomes, await cold().change('k', recipe, { operation })].map(okValue)).toEqual([2, 2, 2, 2])
    })

    test("the same instance also returns the recipe's result", async () => {
      const { bucket, cold, recipe, operation } = await interrupted(true)
      await (await cold().change('k', add)).done
      const outcome = await bucket.change('k', recipe, { operation })
      expect([okValue(outcome), okValue(await cold().read('k'))]).toContain(3)
      expect(outcome).toHaveProperty('result', `was ${okValue(outcome)! - 1}`)
    })

    test('the change stays unknown, and is not repeated, once the key has forgotten it', slow, async () => {
      const { cold, recipe, operation } = await interrupted(true)
      for (const _ of upTo(65)) await cold().change('k', add)
      const before = okValue(await cold().read('k'))
      expect((await cold().change('k', recipe, { operation })).kind).toBe('unknown')
      expect(okValue(await cold().read('k'))).toBe(before)
    })

    test('its operation resumes no other call', async () => {
      const { bucket, recipe, operation } = await interrupted(true)
      const refusal = errorNaming('argument', 'cannot resume')
      await expect(bucket.change('other', recipe, { operation })).rejects.toEqual(refusal)
      await expect(bucket.delete('k', { operation })).rejects.toEqual(refusal)
      await expect(bucket.change('k', recipe, { operation: parseOperationId('ann/1') })).rejects.toEqual(refusal)
    })
  })

  test(
    'a call ends at its deadline if the servers hang, and leaves no timer',
    inVirtualTime(async time => {
      const db = buckets(schema, serversOf(count).backends(undefined, never), { now: time.clock.wallMs })
      const outcomes = await time.wait(Promise.all([db[name].read('k'), db[name].change('k', add, { deadline: '1s' })]))
      for (const outcome of outcomes)
        expect(outcome).toMatchObject({ kind: 'failed', reason: expect.stringMatching(naming('eu', 'in time')) })
      expect([time.now(), time.pending()]).toEqual([5000, []])
    }),
  )
})

describe('requests', () => {
  test.each(['a new key', 'a stored key'])('a new instance changes %s with 6, and reads it with 1', async what => {
    const { backends, requests } = testServers()
    await (await buckets(schema, backends()).eventual.change('a stored key', add)).done
    requests.length = 0
    await buckets(schema, backends()).eventual.read(what)
    expect(requests.splice(0)).toEqual(['eu inspect'])
    await (await buckets(schema, backends()).eventual.change(what, add)).done
    expect(requests).toHaveLength(6)
  })

  test.each(guarantees)('%s: a change on one server takes 2', async name => {
    const { backends, requests } = serversOf(1)
    await buckets(schema, backends())[name].change('other', add)
    requests.length = 0
    await buckets(schema, backends())[name].change('k', add)
    expect(requests).toEqual(['eu inspect', 'eu replace'])
  })

  test.each(guarantees)('%s: a counter has at most 1.5 KB after 10,000 new instances', slow, async name => {
    const { backends, servers } = testServers()
    const orders = ['eu us ap', 'us ap eu', 'ap eu us'].map(order => backends(order.split(' ')))
    for (const at of upTo(10_000)) await (await buckets(schema, orders[at % 3]!)[name].change('k', add)).done
    expect(okValue(await buckets(schema, backends())[name].read('k'))).toBe(10_000)
    for (const server of Object.values(servers)) {
      const bytes = server.keys().map(key => key.length + server.texts.get(key)!.length)
      expect(bytes.reduce((a, b) => a + b)).toBeLessThanOrEqual(1500)
    }
  })
})

describe('in a partition', () => {
  test('only eventual keys work with one server, and merge afterwards', async () => {
    const { backends } = testServers()
    const [alone, others] = [buckets(schema, backends(['ap'])), buckets(schema, backends(['eu', 'us']))]
    for (const name of guarantees) okValue(await others[name].change('k', add))
    const outcomes = await Promise.all(guarantees.map(name => alone[name].change('k', add)))
    expect(outcomes.map(({ kind }) => kind)).toEqual(['ok', 'failed', 'failed'])
    expect(outcomes[1]).toMatchObject({ reason: expect.stringMatching(naming('2 of 3', 'eu', 'unreachable')) })
    expect(okValue(await alone.quorum.read('k', { level: 'one' }))).toBeUndefined()
    expect((await others.eventual.change('k', add, { level: 'all' })).kind).toBe('failed')
    expect(okValue(await buckets(schema, backends()).eventual.read('k', { level: 'all' }))).toBe(2)
  })

  test('concurrent values of an mvRegister become siblings', async () => {
    const { backends } = testServers()
    const at = (...reached: string[]) => buckets({ names: eventual(mvRegister<string>()) }, backends(reached)).names
    await at('eu').change('k', name => name.set('Ann'))
    await at('us').change('k', name => name.set('Anna'))
    expect(okValue(await at('eu', 'us').read('k', { level: 2 }))?.toSorted()).toEqual(['Ann', 'Anna'])
  })

  test(
    'a nearest server that hangs delays only the first calls',
    inVirtualTime(async time => {
      const { backends } = testServers()
      await (await buckets(schema, backends()).eventual.change('k', add)).done
      const route: Route = (send, server) => (server === 'eu' ? never() : send())
      const db = buckets(schema, backends(undefined, route), { now: time.clock.wallMs })
      expect([okValue(await time.wait(db.eventual.change('k', add))), time.now()]).toEqual([2, 100])
      await time.pass(1000)
      const took = time.stopwatch()
      expect([okValue(await time.wait(db.eventual.change('k', add))), took()]).toEqual([3, 0])
      expect(okValue(await time.wait(db.eventual.list())).keys).toEqual(['k'])
    }),
  )

  test(
    'a nearest server that refuses writes is avoided',
    inVirtualTime(async time => {
      const { backends } = testServers()
      await (await buckets(schema, backends()).eventual.change('k', add)).done
      const route: Route = (send, server, method) =>
        server === 'eu' && method === 'replace' ? Promise.reject(new Error('OOM')) : send()
      const db = buckets(schema, backends(undefined, route), { now: time.clock.wallMs })
      expect(await time.wait(db.eventual.change('k', add))).toMatchObject({ reason: expect.stringContaining('OOM') })
      expect(await time.wait(db.eventual.change('k', add))).toMatchObject({ value: 2, by: ['us'] })
    }),
  )
})

describe('strong keys', () => {
  test.each([1, 3])('on %i servers, they keep quotas and initial content through restarts', async count => {
    const { backends, servers } = serversOf(count)
    const own = { stock: strong(boundedCounter()), notes: strong(withInitial(text(), 'Hello')) }
    const db = () => buckets(own, backends())
    await db().stock.change('k', stock => stock.increment(1))
    for (const server of Object.values(servers)) server.generation++
    const sales = await Promise.all(upTo(2).map(() => db().stock.change('k', stock => stock.decrement(1).kind)))
    expect(sales.filter(sale => sale.kind === 'ok' && sale.result === 'ok')).toHaveLength(1)
    expect(okValue(await db().notes.change('k', note => note.insert(5, '!')))).toBe('Hello!')
  })

  test('they keep nothing of deleted entries', slow, async () => {
    const { backends, servers } = serversOf(1)
    const { locks } = buckets({ locks: strong(lwwMap<number>()) }, backends())
    const size = () => servers.eu!.texts.get('~b/locks/k')!.length
    const sizes = []
    for (const at of upTo(300)) {
      await locks.change('k', map => [map.set(`lock ${at}`, at), map.delete(`lock ${at - 1}`)])
      if (at % 150 === 0) sizes.push(size())
    }
    expect(sizes[1]).toBeLessThan(1.1 * sizes[0]!)
  })
})

test('a quorumKv and buckets can share their servers', async () => {
  const backends = { a: memoryBackend(), b: memoryBackend(), c: memoryBackend() }
  const [kv, db] = [quorumKv(backends), buckets(schema, backends)]
  await kv.put('eventual/k', 'kv')
  for (const name of guarantees) await db[name].change('k', add)
  expect([okValue(await kv.list()).keys, okValue(await kv.repair())]).toEqual([['eventual/k'], []])
  expect([okValue(await kv.purge()).waiting, okValue(await db.repair()).checked]).toEqual([0, 3])
})

describe('refusals', () => {
  const backends = { a: memoryBackend(), b: memoryBackend(), c: memoryBackend() }

  test.each([
    [causal(pnCounter()), 'use eventual()'],
    [session(pnCounter()), 'Use quorum()'],
    [bounded(pnCounter(), { staleness: '1s' }), 'Use quorum()'],
    [weak(lwwRegister(0)), 'expire'],
    [eventual(growOnlySet()), 'pnCounter'],
    [quorum(register(0)), 'lwwRegister'],
    [eventual(struct({ stock: boundedCounter() })), 'strong()'],
    [eventual(orMap(presence())), 'lwwMap'],
    [eventual(withInitial(text(), 'Hello')), 'first change'],
    [strong(register(0), { group: 'bank' }), 'struct'],
    [strong(register(0), { otherwise: 'queue' }), 'deadline'],
    [quorum(pnCounter(), { read: 1 }), '1 + 2'],
    [addWinsSet(), 'expected eventual(…)'],
    [undefined, 'expected eventual(…)'],
  ])('a declaration that needs a store gets advice: %#', (field, advice) => {
    expect(() => buckets({ things: field } as never, backends)).toThrow(errorNaming('schema', 'things', advice))
  })

  test.each<[string, () => unknown]>([
    ['"expires"', () => buckets(schema, backends, { expires: {} } as never)],
    ['Did you mean "quorum"', () => buckets(schema, backends, { expire: { quorums: '1d' } } as never)],
    ['expire.quorum', () => buckets(schema, backends, { expire: { quorum: '1 week' } } as never)],
    ['grace', () => buckets(schema, backends, { grace: 0 })],
    ['sizeMax', () => buckets(schema, backends, { sizeMax: -1 })],
    ['name of a method', () => buckets({ repair: schema.strong }, backends)],
    ['"a/b"', () => buckets({ 'a/b': schema.strong }, backends)],
    ['number of backends', () => buckets(schema, {})],
    ['a name', () => buckets(schema, backends.a as never)],
    ['a name', () => buckets(schema, [backends.a] as never)],
    ['same backend', () => buckets(schema, { a: backends.a, b: backends.a })],
    ['scanKeys, inspect, replace', () => buckets(schema, { a: { get: never, compareAndSet: never } } as never)],
  ])('an invalid argument throws, and names %s', (fact, create) => {
    expect(create).toThrow(errorNaming('argument', fact))
  })

  test('strong keys cannot expire', () => {
    expect(() => buckets(schema, backends, { expire: { strong: '1d' } } as never)).toThrow(
      errorNaming('schema', 'expire'),
    )
  })

  test('an invalid call rejects, and sends nothing', async () => {
    const { backends, requests } = testServers()
    const db = buckets(schema, backends())
    const calls: [string, Promise<unknown>][] = [
      ['a key', db.eventual.read(7 as never)],
      ['a key', db.strong.delete('\ud800')],
      ['a function', db.eventual.change('k', null as never)],
      ['at least 2', db.quorum.change('k', add, { level: 'one' })],
      ['up to 3', db.quorum.read('k', { level: 4 })],
      ['"ttl"', db.eventual.change('k', add, { ttl: 5 } as never)],
      ['deadline', db.eventual.read('k', { deadline: '30d' })],
      ['signal', db.eventual.read('k', { signal: true as never })],
      ['the limit', db.eventual.list({ limit: 0 })],
      ['the cursor', db.eventual.list({ cursor: 'next' })],
      ['onProgress', db.repair({ onProgress: 1 as never })],
    ]
    await Promise.all(calls.map(([fact, call]) => expect(call).rejects.toEqual(errorNaming('argument', fact))))
    expect(requests).toEqual([])
  })
})
