// Limits and edge cases in the building blocks of guarantees, which whole stores rarely reach.

import { describe, expect, test } from 'vitest'
import { emptyContext, joinContexts, rangeContext } from '../../src/clocks/causal-context'
import type { ReplicaId } from '../../src/clocks/replica-id'
import { operationId } from '../../src/core/base/outcome'
import { callerOf, rememberedMs } from '../../src/guarantees/actions/messages'
import { findResult, forgetExpired, keepResult, noResults } from '../../src/guarantees/actions/results'
import { emptyAge, withAnswer, withGrowth, withPoll } from '../../src/guarantees/bounded/age'
import { assembly, chunkOverhead, cut, decodeChunk, encodeChunk } from '../../src/guarantees/eventual/engine-chunks'
import { pauseAfter, snapshotDuty } from '../../src/guarantees/eventual/engine-stream'
import { isTokenLong, missingIn, tokenIn } from '../../src/guarantees/session/frontier'
import { latestOf } from '../../src/guarantees/weak/state'
import { slow } from '../support/depth'

describe('the results of calls', slow, () => {
  const kept = { result: { kind: 'ok', value: 1 }, action: 'buy', owner: '', read: undefined } as const
  const call = (number: number) => operationId(callerOf('ann', 0), number)

  test('are limited for a caller that never acknowledges, and dropped calls do not run again', () => {
    const results = noResults()
    for (let number = 1; number <= 2049; number++) keepResult(results, call(number), kept)
    expect(findResult(results, call(1), 0)).toMatchObject({ kind: 'unknown' })
    expect(findResult(results, call(1026), 0)).toMatchObject(kept)
    expect(findResult(results, call(2050), 0)).toBeUndefined()
    forgetExpired(results, rememberedMs)
    expect(results.bytes).toBe(0)
  })
})

test('a member keeps its oldest and its newest pending answers, and a late answer does not weaken a proof', () => {
  const upTo = (counter: number) => rangeContext('b#1' as ReplicaId, 1, counter)
  let age = emptyAge()
  for (let number = 1; number <= 10; number++) {
    age = withPoll(age, { wallMs: number, monotonicMs: number, random: 0 })
    age = withAnswer(age, 'b', { number, has: upTo(number) }, emptyContext())
  }
  const provenAt = (counter: number) => withGrowth(age, upTo(counter)).members.get('b')?.proven?.number
  expect([1, 7, 9, 10].map(provenAt)).toEqual([1, 7, 7, 10])
  const proven = withGrowth(age, upTo(10))
  expect(withAnswer(proven, 'b', { number: 9, has: upTo(9) }, upTo(10))).toBe(proven)
})

describe('a relay stream', () => {
  test('pauses longer after large messages, up to tenfold', () => {
    expect([1, 100, 300, 5000].map(changes => pauseAfter(changes, {}))).toEqual([5, 5, 15, 50])
  })

  test('needs a snapshot after the interval, then every quarter, and less often after a large one', () => {
    const duty = snapshotDuty({ snapshotBytes: 8 })
    const dueAt = (length: number) => Array.from({ length }, (_, i) => i + 1).filter(() => duty.read(1))
    expect(dueAt(12)).toEqual([8, 10, 12])
    duty.saved(10)
    expect(dueAt(20)).toEqual([20])
  })

  test('ignores duplicate and early chunks, and refuses a chunk beyond the count', () => {
    const chunks = cut('ann', 1, Uint8Array.of(1, 2, 3), chunkOverhead + 1).map(decodeChunk)
    const { take } = assembly()
    for (const at of [1, 0, 0, 2, 1]) expect(take(chunks[at]!)).toBeUndefined()
    expect(take(chunks[2]!)).toEqual(Uint8Array.of(1, 2, 3))
    expect(() => decodeChunk(encodeChunk({ ...chunks[0]!, at: 3 }))).toThrow(/a part before 3/)
  })
})

test('a weak register breaks a tie of timestamps by the writer name', () => {
  const slots = Object.entries({ a: 2, b: 2, c: 1 }).map(([writer, stamp]) => ({ writer, stamp, content: writer }))
  expect(latestOf(slots, 'none')).toBe('b')
})

describe('a session token', () => {
  const writers = (length: number) =>
    Array.from({ length }, (_, i) => rangeContext(`w${i}#1` as ReplicaId, 1, 1)).reduce(
      (all, dots) => joinContexts(all, dots),
      emptyContext(),
    )
  const node = (seen: number, past = 0, self = 'a') =>
    ({
      self,
      members: { members: ['a'] },
      past: writers(past),
      outbox: { causal: {} },
      causal: { sync: { replica: { id: 'w0#1', seen: writers(seen) } } },
    }) as never

  test('names only the last own change and the writers since then', () => {
    expect(missingIn(node(0), tokenIn(node(9, 7)))).toBe(3)
  })

  test('is shortened only by members, above ten writers plus the members', () => {
    expect([node(11), node(12), node(12, 0, 'client')].map(state => isTokenLong(state))).toEqual([false, true, false])
  })
})
