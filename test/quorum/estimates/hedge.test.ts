// Hedged reads: the policy's decision for one read, and its effect on a workload, including a general slowdown.

import fc from 'fast-check'
import {
  countAnswer,
  countRead,
  type Hedge,
  type HedgePolicy,
  type Hedging,
  hedge,
  hedgePolicy,
  startHedging,
  type WaitingRead,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { byDepth, isLong, slow } from '../../support/depth'
import { type HedgeRules, hedgeMutants, mutatedHedge } from '../mutants/hedge'
import { slowed, usual, type Workload, workload } from '../support/workload'

const seed = Number(process.env.MELDKIT_SEED ?? 20260101)
const policy = hedgePolicy()

/** A coordinator with some budget, which has seen 49 of 50 answers take at most 10. */
function experienced(reads = 400): Hedging {
  let hedging = startHedging
  for (let i = 0; i < 100; i++) hedging = countAnswer(hedging, i % 50 === 0 ? 50 : 10)
  for (let i = 0; i < reads; i++) hedging = countRead(policy, hedging)
  return hedging
}

const waiting = (read: Partial<WaitingRead>): WaitingRead => {
  return { now: 0, sentAt: new Map([['alice', 0]]), got: new Set(), needed: 1, spares: ['bob', 'carol'], ...read }
}

describe('a read that waits', () => {
  const ask = (read: Partial<WaitingRead>, hedging = experienced(), by = policy) => hedge(by, hedging, waiting(read))

  test('sets a timer for when its answer becomes late', () => {
    expect(ask({})).toMatchObject({ targets: [], wakeAt: 10, note: undefined })
    expect(ask({ now: 9 })).toMatchObject({ targets: [], wakeAt: 10 })
  })

  test('is sent to the best spare when its answer is late, once', () => {
    const first = ask({ now: 10 })
    expect(first).toMatchObject({ targets: ['bob'], wakeAt: undefined, note: 'hedged' })
    const sentAt = new Map([
      ['alice', 0],
      ['bob', 10],
    ])
    expect(ask({ now: 30, sentAt }, first.hedging)).toMatchObject({ targets: [], wakeAt: undefined })
  })

  test('is hedged again if the extra request is late too, and the limit allows', () => {
    const more = hedgePolicy({ extrasMax: 2 })
    expect(ask({ now: 10 }, experienced(), more)).toMatchObject({ targets: ['bob'], wakeAt: 20 })
    const sentAt = new Map([
      ['alice', 0],
      ['bob', 10],
    ])
    expect(ask({ now: 19, sentAt }, experienced(), more)).toMatchObject({ targets: [], wakeAt: 20 })
    expect(ask({ now: 20, sentAt }, experienced(), more)).toMatchObject({ targets: ['carol'], wakeAt: undefined })
  })

  test('is not hedged if it has enough answers, or they are not late yet', () => {
    expect(ask({ now: 99, got: new Set(['alice']) })).toMatchObject({ targets: [], wakeAt: undefined })
    const sentAt = new Map([
      ['alice', 0],
      ['bob', 8],
    ])
    const more = hedgePolicy({ extrasMax: 2 })
    expect(ask({ sentAt, now: 12 }, experienced(), more)).toMatchObject({ targets: [], wakeAt: 18 })
    expect(ask({ sentAt, now: 18 }, experienced(), more)).toMatchObject({ targets: ['carol'] })
  })

  test('sends two extra requests for two late replicas, if the limit allows', () => {
    const sentAt = new Map([
      ['alice', 0],
      ['bob', 0],
    ])
    const read = { sentAt, needed: 2, spares: ['bob', 'carol', 'dave'], now: 10 }
    expect(ask(read, experienced(), hedgePolicy({ extrasMax: 2 }))).toMatchObject({ targets: ['carol', 'dave'] })
    expect(ask(read)).toMatchObject({ targets: ['carol'] })
  })

  test('does nothing without a spare replica', () => {
    expect(ask({ now: 99, spares: [] })).toMatchObject({ targets: [], wakeAt: undefined, note: undefined })
    expect(ask({ now: 99, spares: ['alice'] })).toMatchObject({ targets: [] })
  })

  test('is not hedged without a budget', () => {
    const poor = ask({ now: 10 }, experienced(19))
    expect(poor).toMatchObject({ targets: [], wakeAt: undefined, note: 'hedge out of budget' })
    expect(ask({ now: 10 }, experienced(20)).targets).toEqual(['bob'])
  })

  test('is not hedged before latencies are known', () => {
    expect(ask({ now: 1000 }, startHedging)).toMatchObject({ targets: [], wakeAt: undefined, note: undefined })
  })

  test('is not hedged at once if a coarse clock measures latencies of 0', () => {
    let hedging = experienced()
    for (let i = 0; i < 6000; i++) hedging = countAnswer(hedging, 0)
    expect(ask({}, hedging)).toMatchObject({ targets: [], wakeAt: 1 })
    expect(ask({ now: 1 }, hedging, hedgePolicy({ extrasMax: 2 }))).toMatchObject({ targets: ['bob'], wakeAt: 2 })
  })

  test('is sent to a spare once, though it is named twice', () => {
    const read = { now: 10, needed: 2, sentAt: new Map([['alice', 0]]), spares: ['bob', 'bob'] }
    expect(ask(read).targets).toEqual(['bob'])
  })

  test('is not hedged during a general slowdown, but is afterwards', () => {
    let hedging = experienced()
    for (let i = 0; i < 60; i++) hedging = countAnswer(hedging, 40)
    expect(ask({ now: 60 }, hedging)).toMatchObject({ targets: [], note: 'hedge held by slow day' })
    for (let i = 0; i < 60; i++) hedging = countAnswer(hedging, 10)
    expect(ask({ now: 60 }, hedging).targets).toEqual(['bob'])
  })

  test('does not mutate the hedging state', () => {
    const before = experienced()
    const copy = structuredClone(before)
    ask({ now: 10 }, before)
    countAnswer(before, 3)
    countRead(policy, before)
    expect(before).toEqual(copy)
    expect(ask({ now: 9 }, before).hedging).toBe(before)
  })
})

test('extra requests always stay within the budget and the limit per read, and go to new replicas', () => {
  const replicas = ['alice', 'bob', 'carol', 'dave', 'erin']
  const steps = fc.array(
    fc.record({
      needed: fc.integer({ min: 1, max: 3 }),
      sent: fc.array(fc.nat({ max: 40 }), { minLength: 1, maxLength: 4 }),
      got: fc.nat({ max: 3 }),
      latencies: fc.array(fc.nat({ max: 60 }), { maxLength: 20 }),
    }),
    { maxLength: 40 },
  )
  fc.assert(
    fc.property(
      steps,
      fc.constantFrom(0, 1, 50, 333, 1000),
      fc.integer({ min: 1, max: 3 }),
      (reads, share, extrasMax) => {
        const by = hedgePolicy({ extraPerThousand: share, extrasMax, quantile: 0.5 })
        let hedging = experienced(0)
        let extras = 0
        for (const [at, { needed, sent, got, latencies }] of reads.entries()) {
          hedging = latencies.reduce(countAnswer, countRead(by, hedging))
          const sentAt = new Map(sent.map((time, i) => [replicas[i] as string, time]))
          const answered = new Set([...sentAt.keys()].slice(0, got))
          const decision = hedge(by, hedging, { now: 40, sentAt, got: answered, needed, spares: replicas })
          hedging = decision.hedging
          extras += decision.targets.length
          expect(decision.targets.some(id => sentAt.has(id))).toBe(false)
          const room = Math.min(needed - answered.size, needed + extrasMax - sentAt.size)
          expect(decision.targets.length).toBeLessThanOrEqual(Math.max(0, room))
          expect(extras * 1000).toBeLessThanOrEqual(share * (at + 1))
          if (decision.wakeAt !== undefined) expect(decision.wakeAt).toBeGreaterThan(40)
        }
      },
    ),
  )
})

test('the budget is capped at the burst', () => {
  expect(experienced(10_000).budget).toBe(10_000)
})

test.each<Partial<HedgePolicy>>([
  { quantile: 0.4 },
  { quantile: 1 },
  { extraPerThousand: -1 },
  { extraPerThousand: 0.5 },
  { burst: 0 },
  { extrasMax: 0 },
  { riseFactor: NaN },
])('the policy %j is refused', wrong => {
  expect(() => hedgePolicy(wrong)).toThrow(expect.objectContaining({ code: 'argument' }))
})

const count = byDepth(2000, 10_000, 200_000)

/** A policy that never hedges. */
const alone = (): Hedge => ({ hedging: startHedging, targets: [], wakeAt: undefined, note: undefined })
const run = (ask: (hedging: Hedging, read: WaitingRead) => Hedge) =>
  workload({ latencies: usual, count, policy, ask, seed })

test('with 1 % slow answers, 5 % more requests cut the 99.9th percentile at least fivefold', slow, () => {
  const before = run(alone)
  const after = run((hedging, read) => hedge(policy, hedging, read))
  if (isLong) console.log('p99.9 in µs', before.p999, after.p999, 'extra', after.extras / count, after.notes)
  expect(before.extras).toBe(0)
  expect(before.p999).toBeGreaterThan(500_000)
  expect(after.p999).toBeLessThan(before.p999 / 5)
  expect(after.extras).toBeLessThanOrEqual(0.05 * count)
})

/** A practically unlimited budget. */
const generous = hedgePolicy({ extraPerThousand: 1000, burst: 1000 })

test('hedging stops within a hundred answers of a tenfold slowdown, even with an unlimited budget', slow, () => {
  const ask = (hedging: Hedging, read: WaitingRead) => hedge(generous, hedging, read)
  const { firstExtras, notes } = workload({ latencies: slowed, count: 8000, policy: generous, ask, seed })
  if (isLong) console.log('of the first 500 reads of the slow day, asked twice', firstExtras, notes)
  expect(notes.get('hedge held by slow day')).toBeGreaterThan(100)
  expect(firstExtras).toBeLessThan(150)
})

/** Returns the guarantees that a policy violates. */
function brokenPromises(rules: HedgeRules): string[] {
  const by = mutatedHedge(rules)
  const broken: string[] = []
  const runBy = (latencies: Workload, how: HedgePolicy) => {
    const ask = (hedging: Hedging, read: WaitingRead) => by.hedge(how, hedging, read)
    return workload({ count: 6000, policy: how, ask, seed, answered: by.answered, latencies })
  }
  const one = runBy(usual, policy)
  const rich = runBy(slowed, generous)
  if (one.extras > 0.05 * 6000 || runBy(slowed, policy).extras > 0.05 * 6000) broken.push('budget')
  if (one.p999 > 100_000) broken.push('tail')
  if (rich.firstExtras > 150) broken.push('slow day')
  if (one.asks.some(asks => new Set(asks).size < asks.length)) broken.push('one ask for each')
  return broken
}

test('the policy keeps its promises', slow, () => {
  expect(brokenPromises({})).toEqual([])
})

test.each(hedgeMutants.map(mutant => [mutant.name, mutant] as const))(
  'catches the mutant: %s',
  slow,
  (_, { rules, breaks }) => {
    expect(brokenPromises(rules)).toContain(breaks)
  },
)
