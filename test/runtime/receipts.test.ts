// Receipts and retries, on a scripted node.

import { describe, expect, test, vi } from 'vitest'
import { emptyContext, rangeContext } from '../../src/clocks/causal-context'
import type { ReplicaId } from '../../src/clocks/replica-id'
import { operationId } from '../../src/core/base/outcome'
import { emptyLedger } from '../../src/protocol/base/ledger'
import type { StoreContext } from '../../src/runtime/context'
import { receiptFor, receiptOfOperation } from '../../src/runtime/receipts'
import { Retries } from '../../src/runtime/retries'
import { Waiters } from '../../src/runtime/waiters'
import { errorNaming } from '../support/naming'
import { fakeClock } from './fake-clock'
import { microtasks } from './microtasks'

const [none, own] = [emptyContext(), rangeContext('ann#2' as ReplicaId, 1, 1)]
const operation = operationId('ann#2', 1)

/** By default, Ann has saved her change, and the server `a` has confirmed it. */
function node({ follower = {}, outbox = {}, ledger = {}, seen = own, members = 'a', store = {} } = {}) {
  const [clock, ask] = [fakeClock(), vi.fn()]
  const dots = { doubtful: none, unverified: none, provisional: none, durable: none, shown: { seen: own } }
  const eventual = {
    follower: { ...dots, outbox: { dots: none, voids: none }, savedBy: [], ...follower },
    ledger: { ...emptyLedger, ...ledger },
    unsavedVoids: none,
    reasons: [{ dots: own, reason: 'Too many.' }],
    disk: {},
  }
  const state = {
    members: { epoch: 1, members: [...members] },
    outbox: { role: 'follower', expectsServer: true, upstream: 'a', timers: {}, eventual, ...outbox },
    eventual: { sync: { matrix: {}, replica: { seen } }, disk: { saved: own } },
  }
  const context = {
    options: {},
    isWaitedFor: true,
    waiters: new Waiters(clock),
    assertOpen() {},
    state: () => state,
    currentNode: () => ({ shell: { state, ask } }),
    ...store,
  } as unknown as StoreContext
  async function reached(level: Parameters<ReturnType<typeof receiptFor>['reached']>[0]) {
    const outcome = receiptFor(context, operation).reached(level, { deadline: 5 })
    clock.forward(5)
    return outcome
  }
  return { context, reached, ask }
}
type Setup = Parameters<typeof node>[0]
const savedBy = (name: string, dots = own) => ({ name, dots })

test.each<[string, Setup, string, string, string]>([
  ['confirmed', {}, 'ok', 'ok', 'unknown'],
  ['durable', { follower: { durable: own } }, 'ok', 'ok', 'ok'],
  ['pending', { seen: none }, 'ok', 'unknown', 'unknown'],
  ['provisional', { seen: none, follower: { provisional: own, durable: own } }, 'ok', 'ok', 'unknown'],
  ['doubtful', { ledger: { missingElsewhere: own } }, 'ok', 'unknown', 'unknown'],
  ['dropped', { follower: { shown: { seen: none } } }, 'unknown', 'unknown', 'unknown'],
  ['rejected', { ledger: { voids: own }, follower: { durable: own } }, 'failed', 'failed', 'failed'],
])('a change that is %s reaches the levels saved, accepted and all accordingly', async (fate, setup, ...kinds) => {
  const { reached, context } = node(setup)
  const outcomes = [await reached('saved'), await reached('accepted'), await reached('all')]
  expect(outcomes.map(({ kind }) => kind)).toEqual(kinds)
  expect(receiptFor(context, operation).state().isSaved).toBe(kinds[0] === 'ok')
  if (fate === 'doubtful') expect(outcomes[1]).toMatchObject({ reason: expect.stringContaining('lost') })
  if (fate === 'dropped') expect(outcomes[0]).toMatchObject({ reason: expect.stringContaining('Too many') })
  if (fate === 'rejected')
    expect(outcomes).toMatchObject([{ reason: expect.stringContaining('undone') }, { reason: 'Too many.' }, {}])
})

test.each<[string, object, string[]]>([
  ['abc', { durable: own }, []],
  ['abc', { savedBy: [savedBy('b'), savedBy('c', none)] }, ['b']],
  ['a', { durable: own, savedBy: [savedBy('a', none)] }, []],
])('of the members %s, a client counts those that have reported the change (%#)', (members, follower, by) => {
  expect(receiptFor(node({ members, follower }).context, operation).state().by).toEqual(by)
})

test.each<[Setup, number]>([
  [{}, 0],
  [{ members: 'ab' }, 1],
  [{ members: 'b' }, 1],
  [{ members: 'ab', outbox: { role: 'authority' } }, 0],
])('with %j, members are asked %i times for each lookup and each level that needs them', async (setup, count) => {
  const { context, reached, ask } = node(setup)
  receiptOfOperation(context, operation)
  for (const level of ['saved', 'accepted', 'majority'] as const) await reached(level)
  await microtasks()
  expect(ask.mock.calls).toEqual(
    Array(2 * count).fill([operation, { kind: 'await', of: 'eventual', dots: own }, false]),
  )
})

test.each<[string, object, string]>([
  ['equal', { isWaitedFor: false }, 'ok'],
  ['equal', {}, 'unknown'],
  ['authority', {}, 'ok'],
  ['equal', { options: { authorize() {}, peers: [{ role: 'server' }] } }, 'ok'],
  ['equal', { options: { authorize() {}, peers: [{ role: 'client' }] } }, 'unknown'],
])('a store in the role %s with %j accepts its own change: %s', async (role, store, kind) => {
  expect((await node({ outbox: { role }, store }).reached('accepted')).kind).toBe(kind)
})

test('an empty change has reached every level, and invalid levels and ids are refused', async () => {
  const { context, reached } = node({ members: 'ab' })
  expect(await receiptFor(context, undefined).reached('all')).toMatchObject({
    value: { isSaved: true, by: ['a', 'b'] },
  })
  expect(receiptFor({ ...context, relay: {} as never }, undefined).state().isInEngine).toBe(true)
  await expect(reached('engine')).rejects.toThrow(errorNaming('argument', 'relay'))
  await expect(receiptFor(context, undefined).reached(-1)).rejects.toMatchObject({ code: 'argument' })
  expect(() => receiptOfOperation(context, operationId('ann', 1))).toThrow(errorNaming('operation-id', 'ann/1'))
})

describe('work that has thrown', () => {
  test('is repeated with a pause that doubles up to 30 s, and starts over after a minute without failures', () => {
    const [clock, times] = [fakeClock(), [] as number[]]
    const retries = new Retries(clock)
    function work() {
      if (times.push(clock.monotonicMs()) < 10) retries.add('a', work)
    }
    retries.add('a', work)
    expect([retries.has('a'), retries.isRepeated()]).toEqual([true, false])
    clock.forward(51_100 + 60_000)
    expect(times).toEqual([100, 300, 700, 1500, 3100, 6300, 12_700, 25_500, 51_100, 81_100])
    const areRepeated = [0, 60_001].map(ms => {
      clock.forward(ms)
      retries.add('a', work)
      return retries.isRepeated()
    })
    expect(areRepeated).toEqual([true, false])
  })

  test('runs at most once, and not after it was deleted or stopped', () => {
    const [clock, ran] = [fakeClock(), [] as string[]]
    const retries = new Retries(clock)
    for (const key of 'abc') retries.add(key, () => ran.push(key))
    for (const key of 'aa') retries.run(key)
    retries.delete('b')
    expect([retries.has('b'), retries.has('c')]).toEqual([false, true])
    retries.stop()
    expect([ran, retries.has('c'), clock.counts().waiting]).toEqual([['a'], false, 0])
  })
})
