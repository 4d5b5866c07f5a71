// `quorumKv` on backends in memory: values, outcomes, errors, resuming, and what it refuses.

import { type Outcome, operationId } from 'meldkit'
import { type KvBackend, memoryBackend, postgresBackend, quorumKv, redisBackend } from 'meldkit/quorum'
import { describe, expect, test, vi } from 'vitest'
import { checkedBackend, checkedScan } from '../../../src/quorum/kv/backend'
import { agree, type Batch, type BatchCall, propose } from '../../../src/quorum/kv/batch'
import { decodeRecord, encodeRecord } from '../../../src/quorum/kv/record'
import { emptyCasState } from '../../../src/quorum/protocols/cas-state'
import { slow } from '../../support/depth'
import { naming } from '../../support/naming'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { delayed, emptiable, inMemory, never, okValue, routed, seeded, upTo, without } from '../support/kv'
import { keepsKeysAndValues } from '../support/kv-contract'

const add = (count = 0) => count + 1

function operationOf(outcome: Outcome<unknown>) {
  if (outcome.kind !== 'unknown') throw new Error(`Expected unknown, got ${outcome.kind}.`)
  return outcome.operation
}

test('keeps any key and any value', slow, () => keepsKeysAndValues(inMemory()))

test('put, update and delete report their results', async () => {
  const kv = quorumKv<number>(inMemory())
  expect(await kv.get('n')).toEqual({ kind: 'ok', value: undefined, got: 3, by: ['a', 'b', 'c'] })
  expect(okValue(await kv.put('n', 4))).toBe(4)
  expect(okValue(await kv.update('n', add))).toBe(5)
  expect([await kv.delete('n'), await kv.delete('n')].map(okValue)).toEqual([true, false])
  expect(okValue(await kv.update('n', add))).toBe(1)
  await kv.update('n', () => undefined)
  expect(okValue(await kv.get('n'))).toBeUndefined()
})

test('a stored value shares no object with a caller', async () => {
  const kv = quorumKv<Uint8Array>(inMemory())
  const bytes = Uint8Array.of(1)
  const put = kv.put('k', bytes)
  bytes[0] = 2
  const read = kv.get('k')
  okValue(await put)[0] = 3
  expect(okValue(await read)).toEqual(Uint8Array.of(1))
})

test('a get writes no record, and concurrent calls of one client share a round, in order', async () => {
  let writes = 0
  const kv = quorumKv<number>(
    routed(inMemory(), (send, _, stores) => {
      if (stores?.startsWith('meldkit-kv')) writes++
      return send()
    }),
  )
  await kv.get('n')
  expect((await Promise.all(upTo(500).map(() => kv.update('n', add)))).map(okValue)).toEqual(upTo(500))
  expect(okValue(await kv.get('n'))).toBe(500)
  expect(writes).toBe(6)
})

test.each([
  ['throws', () => JSON.parse('{'), 'JSON'],
  ['returns a promise', async () => 2, 'Await it first'],
  ['returns NaN', () => NaN, 'Cannot save NaN'],
])('an update that %s fails and changes nothing, while its neighbors succeed', async (_, change, reason) => {
  const kv = quorumKv<number>(inMemory())
  expect(await Promise.all([kv.update('n', add), kv.update('n', change), kv.update('n', add)])).toMatchObject([
    { value: 1 },
    { kind: 'failed', reason: expect.stringContaining(reason) },
    { value: 2 },
  ])
})

test('an aborted call fails without an effect, even if its own function aborts it', async () => {
  const kv = quorumKv<number>(inMemory())
  const control = new AbortController()
  const { signal } = control
  const aborting = () => {
    control.abort()
    return 1
  }
  expect(await kv.update('n', aborting, { signal })).toMatchObject({ kind: 'failed' })
  expect(await kv.put('n', 2, { signal })).toMatchObject({ kind: 'failed', reason: 'The call was aborted.' })
  expect(okValue(await kv.get('n'))).toBeUndefined()
})

describe('with failing backends', () => {
  test('an ok outcome has the error of a backend that is down', async () => {
    const error = new Error('down')
    const outcome = await quorumKv(without(inMemory(), 'a', error)).put('k', 1)
    expect(outcome).toMatchObject({ kind: 'ok', by: ['b', 'c'] })
    expect(outcome.errors).toEqual({ a: error })
  })

  test(
    'without a quorum, a call fails long before its deadline with every error',
    inVirtualTime(async time => {
      const servers = inMemory()
      const outcome = await time.wait(quorumKv(without(servers, 'ab', new Error('NOAUTH\n\u001b'))).put('k', 1))
      expect(outcome).toMatchObject({
        kind: 'failed',
        reason: 'Fewer than 2 of 3 backends can be used. a: NOAUTH\\n\\u001b; b: NOAUTH\\n\\u001b',
      })
      expect(Object.keys(outcome.errors ?? {})).toEqual(['a', 'b'])
      expect([time.now() < 500, time.pending(), await servers.c?.get('k')]).toEqual([true, [], undefined])
    }),
  )

  test(
    'backends that hang are named at the deadline, and no timer remains',
    inVirtualTime(async time => {
      const kv = quorumKv(routed(inMemory(), (send, server) => (server === 'a' ? send() : never())))
      const outcome = await time.wait(kv.put('k', 1, { deadline: 300 }))
      expect([outcome.kind, Object.keys(outcome.errors ?? {})]).toEqual(['failed', ['b', 'c']])
      expect([time.now(), time.pending()]).toEqual([300, []])
    }),
  )

  test(
    'one backend that hangs delays only the first use, collects a bounded number of requests, and is used again later',
    slow,
    inVirtualTime(async time => {
      let [hung, isBack] = [0, false]
      const backends = routed(inMemory(), (send, server) => {
        if (server !== 'a' || isBack) return send()
        hung++
        return never()
      })
      const kv = quorumKv(backends, { now: time.now })
      okValue(await time.wait(kv.put('k', 1)))
      await time.pass(3000)
      for (const _ of upTo(1500)) okValue(await kv.get('k'))
      // The limit, and the probes while the first use waited.
      expect(hung).toBe(128 + 7)
      isBack = true
      await time.pass(3000)
      await kv.put('k', 2)
      expect((await kv.put('k', 3)).errors).toBeUndefined()
    }),
  )

  test(
    'backends that take a second to answer still work',
    inVirtualTime(async time => {
      const kv = quorumKv(
        routed(
          inMemory(),
          delayed(() => 600),
        ),
        { now: time.now },
      )
      okValue(await time.wait(kv.put('first use', 1, { deadline: '30s' })))
      for (const value of [1, 2]) expect(await time.wait(kv.put('k', value))).toMatchObject({ kind: 'ok' })
    }),
  )

  test(
    'a backend with the wrong return type is named',
    inVirtualTime(async time => {
      const a = { get: async () => null, compareAndSet: async () => 'OK' } as unknown as KvBackend
      const outcome = await time.wait(quorumKv({ a }).put('k', 1))
      expect(outcome).toMatchObject({ kind: 'failed', reason: expect.stringContaining('true or false, got "OK"') })
    }),
  )

  test(
    'foreign data is reported and never overwritten',
    inVirtualTime(async time => {
      const servers = inMemory()
      for (const server of Object.values(servers)) await server.compareAndSet('k', undefined, 'theirs')
      const outcome = await time.wait(quorumKv(servers).delete('k'))
      expect(outcome).toMatchObject({ kind: 'failed', reason: expect.stringContaining('quorumKv did not write') })
      for (const server of Object.values(servers)) expect(await server.get('k')).toBe('theirs')
    }),
  )
})

describe('an unknown update', () => {
  /** Increments `n`. Only the servers in `storedAt` receive the second phase, and none answers it. */
  async function interrupted(time: VirtualTime, storedAt: string) {
    const servers = inMemory()
    let isCut = true
    const backends = routed(servers, async (send, server, stores) => {
      if (!isCut || !stores?.includes('\n')) return send()
      if (storedAt.includes(server)) await send()
      return never()
    })
    const kv = quorumKv<number>(backends)
    const operation = operationOf(await time.wait(kv.update('n', add, { deadline: 100 })))
    isCut = false
    return { servers, kv, operation }
  }

  test.each([
    ['abc', 1],
    ['a', 1],
    ['', 3],
  ])(
    'that reached "%s" is applied once, however often it is resumed',
    inVirtualTime(async (time, storedAt, result) => {
      const { servers, kv, operation } = await interrupted(time, storedAt)
      await quorumKv<number>(servers).update('n', add)
      await kv.update('n', add)
      const resume = () => kv.update('n', add, { operation })
      expect([...(await Promise.all([resume(), resume()])), await resume()].map(okValue)).toEqual(Array(3).fill(result))
      expect(okValue(await kv.get('n'))).toBe(3)
    }),
  )

  test(
    'stays unknown, and is not applied again, after the key has forgotten its client',
    slow,
    inVirtualTime(async time => {
      const { servers, kv, operation } = await interrupted(time, 'abc')
      for (const _ of upTo(128)) await quorumKv<number>(servers).update('n', add)
      expect(await kv.update('n', add, { operation })).toMatchObject({ kind: 'unknown', operation })
      expect(okValue(await kv.update('n', add))).toBe(130)
    }),
  )

  test(
    'cannot be resumed by another client, method or key',
    inVirtualTime(async time => {
      const { servers, kv, operation } = await interrupted(time, 'abc')
      await expect(quorumKv<number>(servers).update('n', add, { operation })).rejects.toThrow('only its own')
      await expect(kv.update('m', add, { operation })).rejects.toThrow('belongs to update of "n"')
      await expect(kv.delete('n', { operation })).rejects.toThrow('belongs to update of "n"')
    }),
  )
})

describe('bad input', () => {
  const one = memoryBackend()
  test.each<[string, () => unknown]>([
    ['read + write must exceed the 3 backends', () => quorumKv(inMemory(), { read: 1, write: 2 })],
    ['read must be a whole number from 1 to 3, got 4', () => quorumKv(inMemory(), { read: 4, write: 2 })],
    ['read must be a whole number from 1 to 3, got 0', () => quorumKv(inMemory(), { read: 0, write: 3 })],
    ['write must be a whole number from 1 to 3, got 2.5', () => quorumKv(inMemory(), { write: 2.5 })],
    ['the number of backends', () => quorumKv({})],
    ['"a" and "b" are the same backend', () => quorumKv({ a: one, b: one })],
    ['Wrap a client in redisBackend', () => quorumKv({ a: { get: one.get } as KvBackend })],
    ['the deadline', () => quorumKv(inMemory(), { deadline: 0 })],
    ['observer must be an object', () => quorumKv(inMemory(), { observer: never as never })],
    ['formerNames must be an array', () => quorumKv(inMemory(), { formerNames: 'a' as never })],
    ['the plan needs 5 backends, got 3', () => quorumKv(inMemory(), { n: 5, read: 3, write: 3 })],
    ['a well-formed string', () => quorumKv(inMemory()).get('\ud800')],
    ['a well-formed string', () => quorumKv(inMemory()).get(1 as never)],
    ['Cannot save a Map in `at`', () => quorumKv<unknown>(inMemory()).put('k', { at: new Map() })],
    ['update needs a function', () => quorumKv(inMemory()).update('k', 1 as never)],
    ['repair needs an array or iterator', () => quorumKv(inMemory()).repair('key')],
    ['the options must be an object', () => quorumKv(inMemory(), null as never)],
    ['or only its options', () => quorumKv(inMemory()).repair(null as never)],
    ['cannot resume', () => quorumKv(inMemory()).put('k', 1, { operation: operationId('app', 1) })],
    ['expected an ioredis or node-redis client, got a string', () => redisBackend('redis://' as never)],
    ['expected a pg Pool', () => postgresBackend(undefined as never)],
    ['1 to 63 bytes', () => postgresBackend({ query: never }, { table: 'é'.repeat(32) })],
  ])('is refused: %s', async (message, act) => {
    await expect(async () => act()).rejects.toThrow(message)
  })
})

describe('a stored record', () => {
  const text = 'meldkit-kv-1 [7,"ann/4",7,"ann/4",2,3,0,[["ann",4,2,3]]]\n{"b":{"$bytes":"AQ"}}'

  test('keeps its format', async () => {
    const a = memoryBackend()
    await a.compareAndSet('k', undefined, text)
    expect(okValue(await quorumKv({ a }).get('k'))).toEqual({ b: Uint8Array.of(1) })
    expect(encodeRecord(decodeRecord('k', text))).toBe(text)
  })

  test('with random damage is either valid or refused as foreign', slow, () => {
    const random = seeded(1)
    const below = (bound: number) => Math.floor(random() * bound)
    let refused = 0
    for (const _ of upTo(1000)) {
      const at = below(text.length)
      const damaged = text.slice(0, at) + '[]",-.e9\n{'.charAt(below(12)) + text.slice(at + below(4))
      let record: ReturnType<typeof decodeRecord>
      try {
        record = decodeRecord('k', damaged)
      } catch (error) {
        expect(String(error)).toContain('did not write')
        refused++
        continue
      }
      expect(decodeRecord('k', encodeRecord(record))).toEqual(record)
    }
    expect(refused).toBeGreaterThan(500)
  })
})

describe('a call', () => {
  test('removes its listener from the signal when it ends', async () => {
    const signal = { aborted: false, addEventListener: vi.fn(), removeEventListener: vi.fn() }
    await quorumKv(inMemory(1)).put('k', 1, { signal })
    expect(signal.addEventListener).toHaveBeenCalledTimes(1)
    expect(signal.removeEventListener.mock.calls).toEqual(signal.addEventListener.mock.calls)
  })

  test.each([
    [401, 101],
    [2000, 500],
  ])(
    'with a deadline of %i ms waits %i ms for the last server before it stores the first list',
    inVirtualTime(async (time, deadline, expected) => {
      const storedAt: number[] = []
      const backends = routed(inMemory(), (send, server, stores) => {
        if (stores) storedAt.push(time.now())
        return server === 'c' ? never() : send()
      })
      await time.wait(quorumKv(backends, { now: time.now }).get('k', { deadline }))
      expect(storedAt[0]).toBe(expected)
    }),
  )

  test(
    'that reads a key heals it on an emptied server, each time',
    inVirtualTime(async time => {
      const { servers, empty, held } = emptiable()
      const kv = quorumKv(servers, { now: time.now })
      await time.wait(kv.put('k', 'kept'))
      for (const _ of upTo(2)) {
        await time.pass(1000)
        empty('a')
        await time.wait(kv.get('k'))
        await time.pass(1000)
        expect(held.get('a')?.get('k')).toContain('"kept"')
      }
    }),
  )
})

describe('the answer of a backend', () => {
  const answering = (answer: unknown) => ({ get: async () => answer, scanKeys: async () => answer }) as never

  test('to get must be a string or missing', async () => {
    expect(await checkedBackend(answering(null)).get('k')).toBeUndefined()
    await expect(checkedBackend(answering(7)).get('k')).rejects.toThrow(naming('get', '7'))
  })

  test.each([undefined, { keys: 'k' }, { keys: ['k', 1] }, { keys: [], cursor: 1 }, { keys: [], cursor: 'same' }])(
    'to scanKeys is refused: %j',
    page => expect(checkedScan(answering(page))('', 'same')).rejects.toThrow('scanKeys'),
  )
})

describe('a proposal', () => {
  const callOf = (isRead = false): BatchCall => ({
    isRead,
    change: (json = '') => ({ json: isRead ? json : `${json}1`, result: json }),
    verdicts: new Map(),
    firstPlace: Infinity,
  })
  const batchOf = (...calls: BatchCall[]) => ({ waiting: new Set(calls), inDoubt: new Set<BatchCall>() })
  const empty = emptyCasState<string>()

  test('of reads changes nothing', () => {
    expect(propose(batchOf(callOf(true)), empty, 'ann', 1)).toBe(empty)
  })

  test.each([
    [0, { kind: 'applied', result: '' }],
    [1, { kind: 'forgotten' }],
  ])('that finds no trace of an earlier one after %i dropped writers resolves to %j', (dropped, verdict) => {
    const call = callOf()
    const batch = batchOf(call)
    propose(batch, empty, 'ann', 1)
    const next = propose(batch, { ...empty, places: 1, dropped }, 'ann', 2)
    expect([next.value, [...agree(batch, 2)]]).toEqual([dropped ? undefined : '1', [[call, verdict]]])
    expect([call.verdicts.size, call.firstPlace, batch.inDoubt.size]).toEqual([0, Infinity, 0])
  })

  test('leaves out a call that an earlier update has aborted, and gives no verdict on a later call', () => {
    const aborted = { ...callOf(), change: vi.fn() }
    const batch: Batch<BatchCall> = batchOf(
      { ...callOf(), change: () => ({ json: '1', result: batch.waiting.delete(aborted) }) },
      aborted,
    )
    propose(batch, empty, 'ann', 1)
    batch.waiting.add(callOf())
    expect([aborted.change.mock.calls, agree(batch, 1).size]).toEqual([[], 1])
  })
})
