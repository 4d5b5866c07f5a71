// `planQuorum` against a search by brute force, and against `quorumKv` itself in virtual time.

import {
  drawLatency,
  type Latency,
  type PlanQuorumOptions,
  planQuorum,
  quantileOf,
  quorumKv,
  randomFrom,
} from 'meldkit/quorum'
import { expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { inVirtualTime } from '../../support/virtual-time'
import { inMemory, okValue, routed, seeded, upTo, wait } from '../support/kv'

const fixed = (ms: number): Latency => ({ kind: 'samples', samplesMs: [ms] })

function found(options: PlanQuorumOptions) {
  const plan = planQuorum(options)
  if (plan.kind === 'none') throw new Error(plan.reason)
  return plan
}

test('finds what a search over all subsets and all R and W finds', () => {
  const random = seeded(1)
  const kinds = new Set<string>()
  for (const _ of upTo(40)) {
    const delays = upTo(1 + Math.floor(random() * 6)).map(() => 1 + Math.floor(random() * 30))
    const [survive, p99] = [Math.floor(random() * 3), random() * 80]
    const plans = upTo(2 ** delays.length - 1).flatMap(bits => {
      const sorted = delays.filter((_, at) => bits & (1 << at)).sort((a, b) => a - b)
      const n = sorted.length
      const pairs = upTo(n).flatMap(read => upTo(n).map(write => [read, write] as const))
      return pairs
        .filter(([read, write]) => read + write > n && Math.max(read, write) <= n - survive)
        .map(([read, write]) => {
          const [slowest, r, w] = [Math.max(read, write), read, write].map(nth => sorted[nth - 1] as number)
          return { n, writeP99Ms: slowest! + r! + w! }
        })
    })
    const [best] = plans.filter(plan => plan.writeP99Ms <= p99).sort((a, b) => a.n - b.n || a.writeP99Ms - b.writeP99Ms)
    const plan = planQuorum({ latencies: delays.map(fixed), survive, p99, trials: 100 })
    expect(plan).toMatchObject(best ? { kind: 'found', ...best } : { kind: 'none' })
    kinds.add(plan.kind)
  }
  expect(kinds.size).toBe(2)
})

test(
  'its plan plugs into quorumKv, which then has the predicted latencies',
  slow,
  inVirtualTime(async time => {
    const latency: Latency = { kind: 'uniform', fromMs: 20, toMs: 100 }
    const plan = found({ latencies: latency, survive: 1, p99: '1s' })
    let random = randomFrom(2)
    const backends = routed(inMemory(plan.n), send => {
      const [ms, next] = drawLatency(latency, random)
      random = next
      return wait(ms).then(send)
    })
    const kv = quorumKv(backends, { ...plan, now: time.now })
    const took = { get: [] as number[], delete: [] as number[] }
    for (const _ of upTo(600)) {
      for (const method of ['delete', 'get'] as const) {
        const elapsed = time.stopwatch()
        okValue<unknown>(await time.wait<Awaited<ReturnType<typeof kv.get>>>(kv[method]('k')))
        took[method].push(elapsed())
        await time.pass(300)
      }
    }
    const p99 = (all: number[]) =>
      quantileOf(
        all.sort((a, b) => a - b),
        0.99,
      )
    expect(p99(took.get) / plan.readP99Ms).toBeCloseTo(1, 1)
    expect(p99(took.delete) / plan.writeP99Ms).toBeCloseTo(1, 1)
  }),
)

test('adds servers to cut a long tail', slow, () => {
  const latencies: Latency = { kind: 'samples', samplesMs: [...Array(39).fill(1), 100] }
  expect(found({ latencies, survive: 1, p99: 500, trials: 3000 })).toMatchObject({ n: 3, read: 2, write: 2 })
  expect(found({ latencies, survive: 1, p99: 10, trials: 3000 }).n).toBeGreaterThan(3)
})

test('chooses among named servers, and takes the latencies of `staleness`', () => {
  const slowDisk = { write: fixed(9), ack: fixed(1), request: fixed(1), response: fixed(1) }
  expect(found({ latencies: slowDisk, survive: 1, p99: 50, up: 0.5, trials: 100 })).toMatchObject({
    readP99Ms: 2,
    writeP99Ms: 22,
    survives: 1,
    availability: 0.5,
  })
  const latencies = { far: fixed(90), kind: fixed(2), write: fixed(3) }
  expect(found({ latencies, survive: 0, p99: 50, trials: 100 }).servers).toEqual(['kind'])
})

test('explains why there is no plan, and quorumKv refuses that result', () => {
  const none = planQuorum({ latencies: fixed(10), survive: 1, p99: 5, trials: 100 })
  expect(none).toMatchObject({ kind: 'none', reason: expect.stringContaining('needs 30.0 ms'), closest: { n: 3 } })
  expect(() => quorumKv(inMemory(), none as never)).toThrow('planQuorum found no plan')
  expect(planQuorum({ latencies: [fixed(1), fixed(1)], survive: 1, p99: 5, trials: 100 })).toEqual({
    kind: 'none',
    reason: 'With survive 1, a plan needs 3 servers, but latencies has 2.',
  })
})

test.each<[string, object]>([
  ['survive must be a whole number from 0 to 4', { survive: -1 }],
  ['p99 in milliseconds', { p99: undefined }],
  ['latencies must be an object', { latencies: 3 }],
  ['expected a latency such as', { latencies: [1, 2, 3] }],
  ['the number of servers', { latencies: upTo(10).map(fixed) }],
  ['at least one sample', { latencies: { kind: 'samples', samplesMs: [] } }],
])('refuses bad input: %s', (message, more) => {
  expect(() => planQuorum({ latencies: fixed(1), survive: 1, p99: 9, ...more })).toThrow(message)
})

test('a plan may use up the limit, and a tie goes to the first servers and to more failures survived', () => {
  expect(found({ latencies: fixed(10), survive: 1, p99: '30ms', trials: 100 })).toMatchObject({ n: 3, writeP99Ms: 30 })
  expect(found({ latencies: upTo(2).map(() => fixed(1)), survive: 0, p99: 9, trials: 100 }).servers).toEqual(['0'])
  const none = planQuorum({ latencies: upTo(5).map(() => fixed(10)), survive: 0, p99: 1, trials: 100 })
  expect(none).toMatchObject({ closest: { n: 1 } })
})

test('the p99 of one server includes a tail of one request in forty, once for a write', () => {
  const latency: Latency = { kind: 'samples', samplesMs: [...Array(39).fill(1), 100] }
  const plan = found({ latencies: [latency], survive: 0, p99: 500, trials: 400 })
  expect(plan).toMatchObject({ n: 1, readP99Ms: 100, writeP99Ms: 102 })
})

test.each([{ up: 1.5 }, { trials: 99 }, { survive: 5 }, { latencies: null }])('refuses %j', more => {
  const options = { latencies: fixed(1), survive: 1, p99: 9, ...more } as PlanQuorumOptions
  expect(() => planQuorum(options)).toThrow(`planQuorum: ${Object.keys(more)}`)
})
