// Tests each kind of fault in isolation: its effect, and that it is counted.

import {
  type Action,
  type AnyScenario,
  allFaults,
  type Cluster,
  type FaultKind,
  type Rates,
  type Run,
  runSchedule,
  type Schedule,
  scheduleOf,
} from 'meldkit/simulate'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { type Chatter, chatter, chatterScenario, quiet, type Received } from './fixtures/chatter'

interface Seen {
  readonly run: Run
  /** The events that each node had received when the faults stopped. */
  readonly received: Readonly<Record<string, readonly Received[]>>
}

/** Runs a schedule, and records the events of each node across restarts. */
function seen(actions: readonly Action[], rates: Partial<Rates> = {}, more: Partial<AnyScenario> = {}): Seen {
  const received: Record<string, Received[]> = {}
  const always = (cluster: Cluster<Chatter>, id: string) => {
    const last = cluster.get(id)?.heard.at(-1)
    const list = received[id] ?? []
    received[id] = list
    if (last !== undefined) list.push(last)
    return undefined
  }
  const schedule: Schedule = { ...quiet, actions, rates: { ...quiet.rates, ...rates } }
  return { run: runSchedule({ ...chatterScenario, always, ...more }, schedule, { trace: true }), received }
}

const from = (received: readonly Received[] = [], id: string) =>
  received.filter(each => each.from === id).map(({ said: numbers }) => numbers as number)
const kinds = (received: readonly Received[] = [], kind: string) => received.filter(each => each.kind === kind)
const long = { atUs: 200_000, forUs: 500_000 }
const gaps = (numbers: readonly number[]) =>
  numbers.filter((each, i) => i > 0 && each !== (numbers[i - 1] as number) + 1)
/** Returns the longest run of messages from `of` that were missed. */
const silence = (received: readonly Received[] = [], of: string) =>
  Math.max(0, ...from(received, of).map((each, i, all) => (i === 0 ? 0 : each - (all[i - 1] as number) - 1)))
const most = 100

describe('messages', () => {
  test('without faults, everything arrives once and in order', slow, () => {
    const { received, run } = seen([])
    expect(gaps(from(received.n2, 'n1'))).toEqual([])
    expect(run.faults).toEqual({})
    expect(run.problem).toBeUndefined()
  })

  test('loss: some never arrive', () => {
    const { received, run } = seen([], { loss: 20_000 })
    expect(from(received.n2, 'n1').length).toBeLessThan(90)
    expect(run.faults.loss).toBe(run.trace.filter(each => each.kind === 'drop' && each.why === 'lost').length)
  })

  test('duplication: some arrive twice, none is missing', () => {
    const { received, run } = seen([], { duplication: 20_000 })
    const numbers = from(received.n2, 'n1')
    expect(numbers.length).toBeGreaterThan(new Set(numbers).size)
    expect(run.faults.duplication).toBeGreaterThan(100)
  })

  test('reordering: some are overtaken, none is missing', () => {
    const { received } = seen([], { reordering: 20_000 })
    const numbers = from(received.n2, 'n1')
    expect(numbers.some((each, i) => each < (numbers[i - 1] ?? 0))).toBe(true)
    expect(new Set(numbers).size).toBe(numbers.length)
  })

  test('delay: a few take many times as long as the slowest usual one', () => {
    const { run } = seen([], { delay: 20_000 })
    const sent = new Map(run.trace.flatMap(each => (each.kind === 'send' ? [[each.message, each.atUs] as const] : [])))
    const delays = run.trace.flatMap(each =>
      each.kind === 'deliver' ? [each.atUs - (sent.get(each.message) ?? 0)] : [],
    )
    expect(Math.max(...delays)).toBeGreaterThan(20_000)
    expect(delays.filter(each => each > 20_000).length).toBeLessThan(delays.length / 4)
  })

  test('corruption: damaged bytes that decode refuses are dropped', () => {
    const wire = {
      encode: (numbers: number) =>
        new Uint8Array([numbers & 255, (numbers >> 8) & 255, (numbers & 255) ^ (numbers >> 8) ^ 0x5a]),
      decode: (bytes: Uint8Array) => {
        const [low = 0, high = 0, sum = 0] = bytes
        if ((low ^ high ^ 0x5a) !== sum) throw new Error('damaged')
        return low + high * 256
      },
    }
    const { run } = seen([], { corruption: 20_000 }, { wire })
    expect(run.problem).toBeUndefined()
    expect(run.faults.corruption).toBeGreaterThan(100)
    expect(run.trace.some(each => each.kind === 'drop' && each.why === 'damaged, and refused')).toBe(true)
  })

  test('corruption: the run fails if decode accepts damaged bytes', () => {
    const wire = { encode: (numbers: number) => new Uint8Array([numbers]), decode: ([numbers]: Uint8Array) => numbers }
    expect(seen([], { corruption: 20_000 }, { wire }).run.problem).toMatchObject({ kind: 'corruption' })
  })

  test('replay: all clocks advance by days, and old messages arrive again', () => {
    const { received, run } = seen([{ atUs: 500_000, kind: 'replay', days: 30 }], { replay: 6000 })
    const days = (each: Received) => Math.floor(each.wallMs / 86_400_000)
    const old =
      received.n2?.filter(
        (each, i, all) =>
          each.from === 'n1' &&
          all.slice(0, i).some(({ from, said: numbers }) => from === 'n1' && numbers === each.said),
      ) ?? []
    expect(old.length).toBeGreaterThan(0)
    expect(old.every(each => days(each) === days(received.n2?.[0] as Received) + 30)).toBe(true)
    expect(run.faults.replay).toBeGreaterThanOrEqual(old.length)
  })
})

describe('paths', () => {
  test('clog: one direction delays its messages, and the other is unaffected', () => {
    const { received, run } = seen([{ ...long, kind: 'clog', from: 'n1', to: 'n2' }])
    expect([...from(received.n2, 'n1')].sort((a, b) => a - b)).toHaveLength(new Set(from(received.n2, 'n1')).size)
    expect(from(received.n2, 'n1').length).toBeGreaterThanOrEqual(most - 2)
    const times = kinds(received.n2, 'message')
      .filter(each => each.from === 'n1')
      .map(({ monotonicMs }) => monotonicMs)
    expect(Math.max(...times.map((each, i) => each - (times[i - 1] ?? each)))).toBeGreaterThan(480)
    expect(silence(received.n1, 'n2')).toBe(0)
    expect(run.faults).toEqual({ clog: 1 })
  })

  test('swizzle-clog: one node after another is clogged, nothing is lost', () => {
    const { received, run } = seen([
      { ...long, kind: 'swizzle-clog', clog: ['n1', 'n2', 'n3'], unclog: ['n3', 'n1', 'n2'] },
    ])
    expect(new Set(from(received.n2, 'n1')).size).toBeGreaterThanOrEqual(most - 2)
    expect(run.faults).toEqual({ 'swizzle-clog': 3 })
  })

  test.each([
    [
      'partition',
      { side: ['n1'] },
      [
        ['n1', 'n2'],
        ['n2', 'n1'],
        ['n1', 'n3'],
      ],
      [
        ['n2', 'n3'],
        ['n3', 'n2'],
      ],
    ],
    [
      'one-way',
      { side: ['n1'] },
      [
        ['n1', 'n2'],
        ['n1', 'n3'],
      ],
      [
        ['n2', 'n1'],
        ['n3', 'n1'],
        ['n2', 'n3'],
      ],
    ],
    [
      'ring',
      { order: ['n1', 'n2', 'n3'] },
      [
        ['n2', 'n1'],
        ['n3', 'n2'],
        ['n1', 'n3'],
      ],
      [
        ['n1', 'n2'],
        ['n2', 'n3'],
        ['n3', 'n1'],
      ],
    ],
    [
      'bridge',
      { side: ['n1'], over: 'n2' },
      [
        ['n1', 'n3'],
        ['n3', 'n1'],
      ],
      [
        ['n1', 'n2'],
        ['n2', 'n1'],
        ['n2', 'n3'],
        ['n3', 'n2'],
      ],
    ],
    [
      'isolation',
      { node: 'n3' },
      [
        ['n1', 'n3'],
        ['n3', 'n1'],
        ['n3', 'n2'],
      ],
      [
        ['n1', 'n2'],
        ['n2', 'n1'],
      ],
    ],
  ] as const)('%s: cuts just the paths that it names', slow, (kind, rest, cut, open) => {
    const { received, run } = seen([{ ...long, kind, ...rest } as unknown as Action])
    for (const [sender, receiver] of cut)
      expect([sender, receiver, silence(received[receiver], sender) >= 45]).toEqual([sender, receiver, true])
    for (const [sender, receiver] of open)
      expect([sender, receiver, silence(received[receiver], sender)]).toEqual([sender, receiver, 0])
    expect(run.faults).toEqual({ [kind]: 1 })
  })

  test('a ring of five: each reaches a majority, no two the same', slow, () => {
    const order = ['n1', 'n2', 'n3', 'n4', 'n5']
    const run = runSchedule(
      { ...chatterScenario, nodes: 5 },
      { ...quiet, nodes: 5, actions: [{ ...long, kind: 'ring', order }] },
      { trace: true },
    )
    const reached = order.map(id => {
      const during = run.trace.filter(
        each => each.kind === 'deliver' && each.node === id && each.atUs > 250_000 && each.atUs < 690_000,
      )
      return [...new Set(during.map(each => (each as { from: string }).from))].sort()
    })
    expect(reached.map(each => each.length)).toEqual([3, 3, 3, 3, 3])
    expect(new Set(reached.map(String)).size).toBe(5)
  })

  test('paths that two faults cut are open when both have ended', () => {
    const { received } = seen([
      { atUs: 200_000, kind: 'isolation', node: 'n1', forUs: 300_000 },
      { atUs: 300_000, kind: 'partition', side: ['n1'], forUs: 500_000 },
    ])
    expect(silence(received.n2, 'n1')).toBeGreaterThanOrEqual(57)
    expect(silence(received.n2, 'n1')).toBeLessThanOrEqual(62)
  })
})

describe('nodes and disks', () => {
  test('crash: a node forgets all but its records, those that were being written included', () => {
    const { received, run } = seen([{ ...long, kind: 'crash', node: 'n1' }])
    const [first, second] = kinds(received.n1, 'start')
    expect(first).toMatchObject({ records: 0, damaged: [] })
    expect(second?.records).toBeGreaterThanOrEqual(19)
    // It continues where it stopped.
    expect(gaps(from(received.n2, 'n1'))).toEqual([])
    expect(run.faults).toEqual({ crash: 1 })
  })

  test('lost-write: a crash loses the write in progress', () => {
    const { received, run } = seen([{ ...long, kind: 'lost-write', node: 'n1' }])
    const [, second] = kinds(received.n1, 'start')
    // It had sent one more number than it persisted.
    expect(from(received.n2, 'n1').filter(each => each === (second?.records as number) + 1).length).toBeGreaterThan(1)
    expect(second?.damaged).toEqual([])
    expect(run.faults).toEqual({ 'lost-write': 1 })
  })

  test('torn-write: the node also learns which record was damaged', () => {
    const { received, run } = seen([{ ...long, kind: 'torn-write', node: 'n1' }])
    expect(kinds(received.n1, 'start')[1]).toMatchObject({ damaged: ['said'] })
    expect(run.faults).toEqual({ 'torn-write': 1 })
  })

  test('rollback: a node restarts with older records', () => {
    const { received, run } = seen([{ ...long, kind: 'rollback', node: 'n1', backUs: 100_000 }])
    const remembered = kinds(received.n1, 'start')[1]?.records as number
    expect(remembered).toBeGreaterThanOrEqual(8)
    expect(remembered).toBeLessThanOrEqual(12)
    expect(run.faults).toEqual({ rollback: 1 })
  })

  test('a second rollback does not restore undone writes', () => {
    const { received } = seen([
      { atUs: 300_000, kind: 'rollback', node: 'n1', forUs: 1000, backUs: 200_000 },
      { atUs: 400_000, kind: 'rollback', node: 'n1', forUs: 1000, backUs: 50_000 },
    ])
    const [, second, third] = kinds(received.n1, 'start')
    expect((third?.records as number) - (second?.records as number)).toBeGreaterThanOrEqual(3)
    expect((third?.records as number) - (second?.records as number)).toBeLessThanOrEqual(6)
  })

  test('amnesia-same-id: a node starts again without records', () => {
    const { received, run } = seen([{ ...long, kind: 'amnesia-same-id', node: 'n1' }])
    expect(kinds(received.n1, 'start').map(({ records }) => records)).toEqual([0, 0])
    expect(run.faults).toEqual({ 'amnesia-same-id': 1 })
  })

  test('amnesia-new-id: a node is permanently replaced', () => {
    const { received, run } = seen([{ ...long, kind: 'amnesia-new-id', node: 'n1' }])
    expect(kinds(received.n1, 'start')).toHaveLength(1)
    expect(kinds(received.n4, 'start')).toMatchObject([{ records: 0, members: ['n2', 'n3', 'n4'] }])
    expect(kinds(received.n2, 'members')).toMatchObject([{ members: ['n2', 'n3', 'n4'] }])
    expect(run.faults).toEqual({ 'amnesia-new-id': 1 })
  })

  test('pause: a node stops, then handles all queued events', () => {
    const { received, run } = seen([{ ...long, kind: 'pause', node: 'n1' }])
    expect(silence(received.n1, 'n2')).toBe(0)
    const times = kinds(received.n1, 'message').map(({ monotonicMs }) => monotonicMs)
    expect(Math.max(...times.map((each, i) => each - (times[i - 1] ?? each)))).toBeGreaterThan(480)
    expect(run.faults).toEqual({ pause: 1 })
  })

  test('slow: a node handles each event late, and loses none', () => {
    const { received, run } = seen([{ ...long, kind: 'slow', node: 'n1' }])
    expect(new Set(from(received.n1, 'n2')).size).toBeGreaterThanOrEqual(most - 8)
    expect(Math.max(...from(received.n2, 'n1'))).toBeLessThan(most - 20)
    expect(run.faults).toEqual({ slow: 1 })
  })

  test('the timers of a stopped node do not fire', () => {
    const { received } = seen([{ atUs: 200_000, kind: 'crash', node: 'n1', forUs: 1 }])
    const turns = kinds(received.n1, 'timer').length + kinds(received.n1, 'start').length
    expect(turns).toBeLessThanOrEqual(most + 2)
  })
})

describe('clocks', () => {
  const wallOf = (received: readonly Received[] = []) => received.map(({ wallMs, monotonicMs }) => wallMs - monotonicMs)

  test('skew: the wall clock is off, the monotonic one is not', () => {
    const { received, run } = seen([{ atUs: 0, kind: 'skew', node: 'n1', byMs: -5000 }])
    const [offset, ...others] = [...new Set(wallOf(received.n1))]
    expect(others).toEqual([])
    expect(offset).toBe((wallOf(seen([]).received.n1)[0] as number) - 5000)
    expect(run.faults).toEqual({ skew: 1 })
  })

  test('jump: the wall clock goes back once, the monotonic one does not', () => {
    const { received, run } = seen([{ atUs: 500_000, kind: 'jump', node: 'n1', byMs: -1000 }])
    expect(new Set(wallOf(received.n1)).size).toBe(2)
    const times = (received.n1 ?? []).map(({ monotonicMs }) => monotonicMs)
    expect([...times].sort((a, b) => a - b)).toEqual(times)
    expect(run.faults).toEqual({ jump: 1 })
  })

  test('freeze: the wall clock stands still, then shows the right time', () => {
    const { received, run } = seen([{ ...long, kind: 'freeze', node: 'n1' }])
    const counts = new Map<number, number>()
    for (const { wallMs } of received.n1 ?? []) counts.set(wallMs, (counts.get(wallMs) ?? 0) + 1)
    expect(Math.max(...counts.values())).toBeGreaterThan(100)
    expect(wallOf(received.n1).at(-1)).toBe(wallOf(received.n1)[0])
    expect(run.faults).toEqual({ freeze: 1 })
  })

  test('drift: both clocks and the timers run at another rate', () => {
    const { received, run } = seen([{ atUs: 0, kind: 'drift', node: 'n1', ppm: 200_000 }])
    expect(kinds(received.n1, 'timer').length).toBeGreaterThan(115)
    const times = (received.n1 ?? []).map(({ monotonicMs }) => monotonicMs)
    expect(Math.max(...times) - Math.min(...times)).toBeGreaterThan(1150)
    expect(run.faults).toEqual({ drift: 1 })
  })
})

describe('members and clients', () => {
  test.each([
    ['join', {}, ['n1', 'n2', 'n3', 'n4']],
    ['leave', { node: 'n3' }, ['n1', 'n2']],
    ['replace', { node: 'n3' }, ['n1', 'n2', 'n4']],
  ] as const)('%s: all remaining members are notified', (kind, rest, members) => {
    const { received, run } = seen([{ atUs: 400_000, kind, ...rest } as Action])
    expect(kinds(received.n1, 'members').map(each => each.members)).toEqual([members])
    expect(kinds(received.n2, 'members').map(each => each.members)).toEqual([members])
    if (members.includes('n4' as never)) expect(from(received.n1, 'n4').length).toBeGreaterThan(50)
    expect(run.faults).toEqual({ [kind]: 1 })
  })

  const asked = { kind: 'request', client: 0, request: 'well?', to: 'n1', patienceUs: 50_000 } as const

  test('retry: a client retries with the same operation id until it gets a reply', slow, () => {
    const { run } = seen([
      { atUs: 100_000, kind: 'crash', node: 'n1', forUs: 5_000 },
      { atUs: 100_001, ...asked, retries: 3 },
    ])
    const asks = run.trace.filter(each => each.kind === 'request')
    expect(new Set(asks.map(each => (each as { operation: string }).operation)).size).toBe(1)
    expect(run.history).toMatchObject([{ process: 'c1', outcome: 'ok', output: 'yes' }])
    expect(run.faults).toEqual({ crash: 1, retry: asks.length - 1 })
  })

  test('abandon: the outcome is unknown, and the client continues under a new name', () => {
    const { run } = seen([
      { atUs: 100_000, kind: 'crash', node: 'n1', forUs: 500_000 },
      { atUs: 100_001, ...asked, retries: 0 },
      { atUs: 100_002, ...asked, to: 'n2', retries: 0 },
    ])
    expect(run.history).toMatchObject([
      { process: 'c1', outcome: 'unknown' },
      { process: 'c1.2', outcome: 'ok' },
    ])
    expect(run.history[0]).not.toHaveProperty('return')
    expect(run.faults).toEqual({ crash: 1, abandon: 1 })
  })

  test('a client sends one request at a time', () => {
    const { run } = seen([1, 2, 3].map(atUs => ({ atUs, ...asked, retries: 0 })))
    const times = run.history.map(({ call, return: end }) => [call, end as number] as const)
    times.forEach(([call], i) => expect(i === 0 || call >= (times[i - 1]?.[1] as number)).toBe(true))
    expect(times).toHaveLength(3)
  })
})

test('every kind of fault is drawn by some seed, and takes effect', { tags: ['slow'] }, () => {
  const wire = { encode: (numbers: number) => new Uint8Array([numbers, numbers, numbers]), decode: refuseAll }
  const scenario = { ...chatterScenario, durationMs: 300, faults: allFaults, wire, protocol: chatter }
  const counts: Partial<Record<FaultKind, number>> = {}
  for (let seed = 1; seed <= 400; seed++) {
    const { faults } = runSchedule(scenario, scheduleOf(scenario, seed))
    for (const kind of Object.keys(faults) as FaultKind[]) counts[kind] = (counts[kind] ?? 0) + 1
  }
  expect(allFaults.filter(kind => (counts[kind] ?? 0) < 3)).toEqual([])
})

function refuseAll(): never {
  throw new Error('damaged')
}
