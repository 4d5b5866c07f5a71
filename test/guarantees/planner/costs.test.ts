// Exact results of the planner at its limits, and the formatting of its numbers.

import { bounded, eventual, lwwRegister, quorum, register, session, strong } from 'meldkit'
import { explain, type Topology } from 'meldkit/planner'
import { expect, test } from 'vitest'
import { msText, percentText } from '../../../src/guarantees/planner/number-text'
import { slow } from '../../support/depth'

const type = lwwRegister(0)
const of = (field: Parameters<typeof explain>[0], part: Partial<Topology> = {}, afterMs = [0]) =>
  explain(field, { members: ['a', 'b', 'c'], latency: 20, ...part }, { trials: 1000, afterMs })
const oneLink = { writers: ['a'], readers: ['b'] }

test('durations change their unit and precision at the limits', () => {
  expect([0, 0.004, 0.005, 0.94, 0.95, 9.94, 10.4, 999, 1000, 99_999, 100_000].map(msText).join(', ')).toBe(
    '0 ms, under 0.01 ms, 0.01 ms, 0.94 ms, 1 ms, 9.9 ms, 10 ms, 999 ms, 1 s, 100 s, 1.7 min',
  )
})

test('percentages gain digits near 0 and 100', () => {
  expect([0, 1e-9, 1e-8, 0.0012, 0.094, 0.104, 0.906, 0.9999, 1 - 1e-9, 1].map(percentText).join(', ')).toBe(
    '0 %, nearly 0 %, 0.000001 %, 0.1 %, 9.4 %, 10 %, 90.6 %, 99.99 %, nearly 100 %, 100 %',
  )
})

test('a change on a busy link waits at most 5 ms for its batch', () => {
  const { fresh } = of(eventual(type), { ...oneLink, writesPerSecond: 2000 }, [19.9, 22.5, 25.1]).staleness
  expect(fresh.map(({ probability }) => probability)).toEqual([0, expect.closeTo(0.45, 1), 1])
})

test('a second user of a strong field adds a backoff of up to 10 ms and a prepare round', () => {
  expect(of(strong(register(0)), oneLink).write).toMatchObject({
    roundTrips: 2,
    messages: 8,
    latencyMs: { p999: 10 + 2 * 41 },
  })
})

test('with R = W = 1, a read is fresh once the write arrives, and a lost disk loses writes', slow, () => {
  const { staleness, crash, givesUp } = of(quorum(type, { read: 1, write: 1 }), oneLink, [0, 18, 20])
  expect(staleness.fresh.map(({ probability }) => probability)).toEqual([0, 0, 1])
  expect(staleness.freshAfterMs.p50).toBe(19)
  expect(crash).toMatchObject({ process: { kind: 'nothing' }, disk: { kind: 'newest', withinMs: 20 } })
  expect(givesUp).toContain('100 % of the reads')
})

test('a single member loses a strong field with its disk, and its bounded reads have no age', () => {
  expect(of(strong(register(0)), { members: ['a'] }).crash.disk.kind).toBe('everything')
  expect(of(bounded(type, { staleness: '1s' }), { members: ['a'] }).staleness.provenMs?.p999).toBe(0)
})

test('a session read needs its writer, unless that is the reader', () => {
  expect(
    ['a', 'b'].map(reader => of(session(type), { writers: ['a'], readers: [reader], up: 0.5 }).read.availability),
  ).toEqual([1, 0.5])
})

test('a link applies in both directions', () => {
  const links = [{ between: ['b', 'a'], latency: 3 }] as const
  const { p50, p99 } = of(eventual(type), { members: ['a', 'b'], links, writesPerSecond: 0.001 }).staleness.freshAfterMs
  expect([p50, p99]).toEqual([3, 3])
})

test('a topology has at most 64 members, with non-empty names and no link to themselves', slow, () => {
  const members = Array.from({ length: 65 }, (_, at) => `m${at}`)
  expect(of(quorum(type), { members: members.slice(1), ...oneLink }).split.larger.members).toBe(32)
  expect(() => of(eventual(type), { members })).toThrow('1 to 64 names')
  for (const name of ['', 1])
    expect(() => of(eventual(type), { members: [name as string] })).toThrow('non-empty string')
  expect(() => of(eventual(type), { links: [{ between: ['a', 'a'], latency: 1 }] })).toThrow('must connect two')
})

test.each([{ trials: 99 }, { trials: 1_000_001 }, { afterMs: 1 as never }, { afterMs: [-1] }])(
  'rejects %j',
  options => {
    expect(() => explain(eventual(type), { members: ['a'], latency: 1 }, options)).toThrow(
      new RegExp(`Explain: .*${Object.keys(options)}`),
    )
  },
)
