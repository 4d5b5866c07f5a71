// Bandwidth, buffers and service times in the simulator.

import type { ProtocolEffect } from 'meldkit'
import {
  type Action,
  type AnyScenario,
  type Capacity,
  type Run,
  runSchedule,
  runText,
  scheduleOf,
  simulate,
  timelineHtml,
} from 'meldkit/simulate'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { errorNaming, naming } from '../../support/naming'
import { abdScenario } from './fixtures/abd'
import { quiet } from './fixtures/chatter'
import { relayScenario } from './fixtures/relay'

type Effect = ProtocolEffect<unknown, unknown, unknown>

const sends = (count: number, to = 'n2', message: unknown = 'x'.repeat(8)): Effect[] =>
  Array(count).fill({ kind: 'send', to, message })
const writes = [1, 2, 3].map((token): Effect => ({ kind: 'persist', token, key: 'k', value: token }))

/** n1 emits the effects at each start. Latencies are negligible. */
function burst(effects: Effect[], capacity: Capacity, actions: Action[] = [], more: Partial<AnyScenario> = {}): Run {
  const protocol: AnyScenario['protocol'] = ({ id }) => ({
    initial: null,
    step: (state, { kind }) => ({ state, effects: id === 'n1' && kind === 'start' ? effects : [] }),
  })
  const rates = { ...quiet.rates, networkUs: [10, 10], diskUs: [10, 10] } as const
  return runSchedule({ name: 'burst', protocol, ...more }, { ...quiet, rates, capacity, actions }, { trace: true })
}

const timesMs = ({ trace }: Run, of = 'deliver') =>
  trace.filter(({ kind }) => kind === of).map(({ atUs }) => Math.round(atUs / 1000))

describe('a link', () => {
  const link = { bytesPerSecond: 1000 }

  test('sends one message after another, independently of other links', () => {
    expect(timesMs(burst([...sends(3), ...sends(1, 'n3')], link))).toEqual([10, 10, 20, 30])
  })

  test('measures messages with sizeOf, or else with wire, or else as JSON', () => {
    const wire = { encode: () => new Uint8Array(40), decode: () => null }
    expect(timesMs(burst(sends(1), link, [], { wire, sizeOf: () => 70 }))).toEqual([70])
    expect(timesMs(burst(sends(1), link, [], { wire }))).toEqual([40])
    for (const message of [new Uint8Array(98), Buffer.alloc(98), 'é'.repeat(49), new Set(['x'.repeat(96)])])
      expect(timesMs(burst(sends(1, 'n2', message), link))).toEqual([100])
  })

  test('throws for a message that it cannot measure', () => {
    const cycle: unknown[] = []
    cycle.push(cycle)
    expect(() => burst(sends(1, 'n2', cycle), link)).toThrow('Set sizeOf or wire')
    expect(() => burst(sends(1), link, [], { sizeOf: () => NaN })).toThrow(naming('sizeOf', 'bytes'))
  })

  test('drops what its buffer cannot hold, and has room again later', () => {
    const run = burst(sends(5), { ...link, bufferBytes: 20 }, [
      { kind: 'crash', node: 'n1', atUs: 5000, forUs: 10_000 },
    ])
    expect(timesMs(run)).toEqual([10, 20, 30])
    expect(run.notes['buffer full']).toBe(7)
    expect(timelineHtml(run)).toContain('the buffer is full')
  })

  test('takes a message that is larger than its buffer while it is idle', () => {
    expect(timesMs(burst(sends(2), { ...link, bufferBytes: 1 }))).toEqual([10])
  })

  test('keeps its bandwidth after a clog', () => {
    const run = burst(sends(2), link, [{ kind: 'clog', from: 'n1', to: 'n2', atUs: 0, forUs: 100_000 }])
    expect([timesMs(run), run.faults]).toEqual([[110, 120], { clog: 1 }])
  })
})

describe('a node', () => {
  test('handles one message at a time, at its own speed', () => {
    const run = burst([...sends(2), ...sends(2, 'n3')], { messageMs: 5, nodes: { n3: { messageMs: 50 } } })
    expect(timesMs(run)).toEqual([5, 10, 50, 100])
    for (const format of [runText, timelineHtml]) expect(format(run)).toContain('messageMs 5; n3: messageMs 50')
  })

  test('has one bounded inbox for messages and requests', () => {
    const requests = [0, 1].map(
      (client): Action => ({ kind: 'request', atUs: 1000, client, to: 'n2', request: 0, retries: 0, patienceUs: 1e5 }),
    )
    const run = burst(sends(2), { messageMs: 5, requestMs: 20, inboxMax: 3 }, requests)
    expect([timesMs(run, 'asked'), run.notes['inbox full']]).toEqual([[30], 1])
  })

  test('keeps the bound during a pause, and then works through its inbox', () => {
    const run = burst(sends(5), { messageMs: 5, inboxMax: 3 }, [{ kind: 'pause', node: 'n2', atUs: 5, forUs: 1e5 }])
    expect(timesMs(run)).toEqual([100, 105, 110])
    expect(runText(run)).toContain('✗ n1: the inbox is full')
  })

  test('loses its inbox in a crash', () => {
    const crash = (node: string, atUs: number): Action => ({ kind: 'crash', node, atUs, forUs: 1000 })
    expect(timesMs(burst(sends(2), { messageMs: 10 }, [crash('n2', 12_000), crash('n1', 14_000)]))).toEqual([
      10, 25, 35,
    ])
  })

  test('sends to itself without limits', () => {
    expect(timesMs(burst(sends(2, 'n1'), { bytesPerSecond: 1, messageMs: 5, inboxMax: 1 }))).toEqual([0, 0])
  })
})

test('a disk writes one record at a time, and a crash ends its backlog', () => {
  const run = burst(writes, { writeMs: 100 }, [{ kind: 'crash', node: 'n1', atUs: 110_000, forUs: 10_000 }])
  expect(timesMs(run, 'persisted')).toEqual([100, 220, 320, 420])
})

describe('a schedule with capacity', () => {
  const capacity = { bytesPerSecond: 50_000, bufferBytes: 200, messageMs: 2, requestMs: 1, inboxMax: 8, writeMs: 3 }

  test('replays from JSON, with or without tracing', slow, () => {
    const scenario = { ...abdScenario(), capacity }
    for (let seed = 1; seed <= 10; seed++) {
      const run = runSchedule(scenario, scheduleOf(scenario, seed))
      const again = runSchedule(abdScenario(), JSON.parse(JSON.stringify(run.schedule)), { trace: true })
      expect({ ...again, trace: [], hash: 0 }).toEqual(run)
    }
  })

  test('shrinks to one without capacity if the problem does not need it', () => {
    const { failure } = simulate({ ...abdScenario(), capacity, always: () => 'Broken.' })
    expect(failure!.run.schedule).not.toHaveProperty('capacity')
  })
})

const loaded = (load: unknown) => ({ workload: { ...relayScenario(1).workload, load } })

test.each<[options: object, ...facts: string[]]>([
  [{ capacity: null }, 'capacity', 'object', 'null'],
  [{ capacity: { bandwidth: 1 } }, 'capacity', '"bandwidth"', 'bytesPerSecond'],
  [{ capacity: { bytesPerSecond: 0 } }, 'capacity.bytesPerSecond', 'above 0', 'got 0'],
  [{ capacity: { writeMs: Infinity } }, 'capacity.writeMs', 'finite'],
  [{ capacity: { inboxMax: 1.5 } }, 'capacity.inboxMax', 'whole'],
  [{ capacity: { bufferBytes: 9 } }, 'capacity.bufferBytes', 'no effect'],
  [{ capacity: { nodes: { n3: {} } } }, 'capacity.nodes', '"n3"'],
  [{ capacity: { nodes: { n2: { messageMs: '5' } } } }, 'capacity.nodes.n2.messageMs must be'],
  [{ sizeOf: 100 }, 'sizeOf', 'function'],
  [loaded({ perSecond: 5 }), 'workload.load', 'list', 'phases'],
  [loaded([{ perSecond: 5 }]), 'workload.load[0].forMs must be'],
  [loaded([{ perSecond: 5, forMs: 9, to: ['n3'] }]), 'workload.load[0].to', 'n1', 'n2'],
  [loaded([{ perSecond: 1e9, forMs: 1000 }]), 'workload.load', '1,000,000,000'],
  [{ durationMs: 100 }, 'workload.load', '3000', 'durationMs', '100'],
  [loaded(undefined), 'progress', 'under load'],
  [{ progress: { windowMs: 0, okMin: 1 } }, 'progress.windowMs must be'],
  [{ progress: { windowMs: 500, okMin: 1, despite: ['fire'] } }, 'progress.despite', 'fault'],
  [{ progress: { windowMs: 5000, okMin: 1 } }, 'window', 'progress', '5000'],
  [{ progress: { windowMs: 500, okMin: 41 } }, 'progress.okMin', '41', 'workload.load[1]', '40'],
])('invalid options %# throw an error that names them', (options, ...facts) => {
  expect(() => simulate({ ...relayScenario(1), ...options } as AnyScenario)).toThrow(
    errorNaming('argument', '"relay"', ...facts),
  )
})
