// Compares the predictions of `explain` with simulated quorums and nodes.
// @module-tag slow
// @module-tag search

import {
  bounded,
  drawLatency,
  eventual,
  explain,
  pnCounter,
  quorum,
  randomFrom,
  register,
  type Staleness,
  strong,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { freshReads, networkMs } from '../../quorum/support/pbs'
import { byDepth, isDeep } from '../../support/depth'
import { calmRun, type TimedRequest } from './support'

describe('quorum data: reads see a write as often as predicted, within three standard errors', () => {
  const runs = byDepth(1000, 1000, 40_000)
  const trials = isDeep ? 100_000 : 50_000
  const [fromMs, toMs] = networkMs
  const topology = {
    members: ['n1', 'n2', 'n3'],
    latency: { kind: 'uniform', fromMs, toMs },
    ...{ disk: 0, writers: ['n4'], readers: ['n4'] },
  } as const
  /** Returns the distance between observation and prediction, in standard errors. */
  function errors(read: number, write: number, { afterMs, probability }: Staleness['fresh'][number]): number {
    const seen = freshReads(read, write, afterMs, runs) / runs
    const both = (seen * runs + probability * trials) / (runs + trials)
    const error = Math.sqrt(both * (1 - both) * (1 / runs + 1 / trials))
    return seen === probability ? 0 : Math.abs(seen - probability) / error
  }

  test.each<readonly [number, number]>([
    [1, 1],
    // A probability near 1 needs many trials.
    ...(isDeep ? [[2, 1] as const] : []),
    [2, 2],
  ])('R = %i and W = %i of 3', (read, write) => {
    const field = quorum(register(0), { read, write })
    const { staleness } = explain(field, topology, { trials, afterMs: [0, 4, 10] })
    for (const at of staleness.fresh) expect(errors(read, write, at), JSON.stringify(at)).toBeLessThanOrEqual(3)
  })

  test('a prediction for a different network fails the comparison', () => {
    const slower = { ...topology, latency: { kind: 'uniform', fromMs, toMs: 2 * toMs } } as const
    const field = quorum(register(0), { read: 1, write: 1 })
    const { staleness } = explain(field, slower, { trials, afterMs: [10] })
    expect(errors(1, 1, staleness.fresh[0] as Staleness['fresh'][number])).toBeGreaterThan(5)
  })
})

// This also catches a node that holds a Paxos promise but sends its request twice, because a timer fires at once.
describe('strong fields: messages, round trips and latency match real nodes', () => {
  /** With n users, one operation in n follows one of the same user, as in the model. */
  const inTurn = (users: readonly string[], count: number): readonly TimedRequest[] => {
    let user = 0
    return Array.from({ length: count }, (_, at) => {
      if (at % users.length !== 1) user = (user + 1) % users.length
      return { atMs: 1000 + 300 * at, to: users[user] as string, request: { strong: 'r', write: at } }
    })
  }

  test.each([
    ['one user of three members', 3, ['n1']],
    ['two users of three members', 3, ['n1', 'n2']],
    ['three users of five members', 5, ['n1', 'n2', 'n4']],
    ['one user of four members', 4, ['n3']],
  ])('%s', (_, nodes, users) => {
    const members = Array.from({ length: nodes }, (_, at) => `n${at + 1}`)
    const topology = { members, latency: 20, disk: 1, writers: users, readers: users }
    const { write } = explain(strong(register(0)), topology)

    // Skip the warm-up operations.
    const first = users.length * users.length
    const count = 6 * first
    const requests = inTurn(users, first + count)
    const run = calmRun(requests, { nodes, networkMs: 20, diskMs: 1 })
    const operations = run.trace.flatMap(entry => (entry.kind === 'asked' ? [entry] : [])).slice(first)
    const ids = new Set(operations.map(({ operation }) => operation))
    const messages = run.trace.filter(
      entry => entry.kind === 'send' && [...ids].some(id => entry.text.includes(`"operation":"${id}"`)),
    )
    expect(operations).toHaveLength(count)
    expect(messages.length / count).toBeCloseTo(write.messages, 9)

    const took = operations.map(({ operation, atUs }) => {
      const answer = run.trace.find(entry => entry.kind === 'answer' && entry.operation === operation)
      return ((answer?.atUs ?? Number.NaN) - atUs) / 1000
    })
    const median = took.toSorted((a, b) => a - b)[Math.ceil(count / 2) - 1] as number
    // The backoff after a rejection is random, up to 10 ms.
    const slackMs = users.length === 1 ? 0.01 : 5
    expect(Math.abs(median - write.latencyMs.p50), `${median} ms, predicted ${write.latencyMs.p50}`).toBeLessThan(
      slackMs,
    )
    expect(Math.max(...took)).toBeLessThanOrEqual(write.latencyMs.p999 + 0.01)
  })
})

describe('eventual fields: changes arrive as soon as predicted', () => {
  /** The times between events that come at random. */
  function gaps(meanMs: number, count: number): readonly number[] {
    let random = randomFrom(3)
    return Array.from({ length: count }, () => {
      const [gap, next] = drawLatency({ kind: 'exponential', meanMs }, random)
      random = next
      return gap
    })
  }

  test.each<readonly [string, number, number]>([
    ['seldom', 1, 200],
    ['while earlier changes are in flight', 50, byDepth(300, 800, 800)],
    ...(isDeep ? ([['all the time', 500, 1500]] as const) : []),
  ])('%s', (_, writesPerSecond, count) => {
    let atMs = 3000
    const requests = gaps(1000 / writesPerSecond, count).map((gap, number): TimedRequest => {
      atMs += gap
      return { atMs, to: 'n1', request: { of: 'eventual', add: number + 1, level: 'saved' } }
    })
    const run = calmRun(requests, { nodes: 2, networkMs: 20, diskMs: 0 })
    const took: number[] = []
    const made = new Map<string, number>()
    for (const entry of run.trace) {
      if (entry.kind !== 'note' || !entry.note.startsWith('sees ')) continue
      const before = made.get(entry.note)
      if (before === undefined) made.set(entry.note, entry.atUs)
      else took.push((entry.atUs - before) / 1000)
    }
    expect(took).toHaveLength(count)

    const topology = { members: ['n1', 'n2'], latency: 20, disk: 0, writers: ['n1'], readers: ['n2'], writesPerSecond }
    const times = [20.01, 22, 24, 25.1]
    const { fresh } = explain(eventual(pnCounter()), topology, { afterMs: times }).staleness
    for (const { afterMs, probability } of fresh) {
      const seen = took.filter(ms => ms <= afterMs).length / count
      // Changes in one batch are correlated, so the tolerance is wider.
      expect(Math.abs(seen - probability), `after ${afterMs} ms: ${seen}, predicted ${probability}`).toBeLessThan(0.05)
    }
  })
})

test('bounded fields: the proven age is as predicted', () => {
  const [boundMs, count] = [1500, 300]
  const requests = Array.from({ length: count }, (_, at): TimedRequest => {
    // Spread the reads over the polling interval.
    return { atMs: 5000 + 173.3 * at, to: 'n2', request: { strong: 'r', read: true } }
  })
  const run = calmRun(requests, { nodes: 3, networkMs: 20, diskMs: 0, boundMs })
  const ages = run.trace.flatMap(entry =>
    entry.kind === 'note' && entry.note.startsWith('age ') ? [Number(entry.note.slice(4))] : [],
  )
  expect(ages).toHaveLength(count)
  const topology = { members: ['n1', 'n2', 'n3'], latency: 20 }
  const { provenMs } = explain(bounded(pnCounter(), { staleness: boundMs }), topology).staleness
  const at = (part: number) => ages.toSorted((a, b) => a - b)[Math.ceil(part * count) - 1] as number
  expect(Math.abs(at(0.5) - (provenMs?.p50 ?? 0)), `${at(0.5)} ms, predicted ${provenMs?.p50}`).toBeLessThan(40)
  expect(Math.abs(at(0.99) - (provenMs?.p99 ?? 0)), `${at(0.99)} ms, predicted ${provenMs?.p99}`).toBeLessThan(40)
})
