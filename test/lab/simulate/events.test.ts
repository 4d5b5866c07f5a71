// Runs of a few events: the fate of each message, the calls of clients, the recovery, and the end of a run.

import { failed, type Outcome, ok, type ProtocolEffect, type ProtocolEvent } from 'meldkit'
import type { Verdict } from 'meldkit/check'
import { type Action, type AnyScenario, type Run, runSchedule, type Schedule } from 'meldkit/simulate'
import { describe, expect, test } from 'vitest'
import { fatesOf } from '../../../src/lab/simulate/run-schedule'
import { errorNaming, naming } from '../../support/naming'
import { quiet } from './fixtures/chatter'

type Event = ProtocolEvent<unknown, unknown, unknown>
type Effect = ProtocolEffect<unknown, unknown, unknown>
type React = (event: Event, id: string) => readonly Effect[] | false

/** A message takes 1 ms, and the faults stop after 100 ms. */
const base: Schedule = { ...quiet, nodes: 2, durationUs: 100_000, rates: { ...quiet.rates, networkUs: [1000, 1000] } }
const ms = (us: number) => Math.floor(us / 1000)
const scenarioOf = (react: React, more: Partial<AnyScenario> = {}): AnyScenario => ({
  name: 'test',
  protocol: ({ id }) => ({ initial: 0, step: (state, event) => ({ state, effects: react(event, id) || [] }) }),
  ...more,
})
const play = (react: React, schedule: Partial<Schedule> = {}, more?: Partial<AnyScenario>) =>
  runSchedule(scenarioOf(react, more), { ...base, ...schedule }, { trace: true })
const timesOf = ({ trace }: Run, of: string) => trace.flatMap(({ kind, atUs }) => (kind === of ? ms(atUs) : []))
const drops = ({ trace }: Run) =>
  trace.flatMap(each => (each.kind === 'drop' ? `${each.from}>${each.node ?? ''} ${each.why}` : []))
const sends = (count: number, to = 'n2'): Effect[] => Array(count).fill({ kind: 'send', to, message: 1 })
const atStart =
  (...effects: Effect[]): React =>
  ({ kind }, id) =>
    kind === 'start' && id === 'n1' && effects
const during = (fromMs: number, forMs: number) => ({ atUs: fromMs * 1000, forUs: forMs * 1000 })
const always = 65_536

describe('a drawn fate', () => {
  const drawn = (rates: Partial<Schedule['rates']>) =>
    Object.values(fatesOf(scenarioOf(atStart(...sends(20))), { ...base, rates: { ...base.rates, ...rates } }))

  test.each<[Partial<Schedule['rates']>, least: number, most: number]>([
    [{ networkUs: [1000, 1500] }, 1000, 1500],
    [{ delay: always }, 3000, 1_026_000],
    [{ reordering: always }, 2000, 17_000],
    [{ duplication: always }, 1000, 21_000],
  ])('under %j takes from %i to %i µs', (rates, least, most) => {
    const delays = drawn(rates).map(({ delaysUs }) => delaysUs.at(-1)!)
    expect(delays.filter(delay => !(delay >= least && delay <= most))).toEqual([])
    expect(new Set(delays).size).toBeGreaterThan(2)
  })

  test('has a flipped bit or a replay only at their rates', () => {
    const parts = [{}, { corruption: always }, { replay: always }, { corruption: always, replay: always }].map(rates =>
      Object.keys(drawn(rates)[0]!).join(),
    )
    expect(parts).toEqual(['delaysUs', 'delaysUs,flip', 'delaysUs,replay', 'delaysUs,flip,replay'])
  })

  test.each(['loss', 'duplication', 'reordering', 'delay'] as const)(
    'of %s is counted, and stops with the faults',
    kind => {
      const react: React = (event, id) =>
        id === 'n1' &&
        (event.kind === 'start'
          ? [...sends(2), { kind: 'timer', timer: 'late', afterMs: 101 }]
          : event.kind === 'timer' && sends(1))
      const schedule = { ...base, rates: { ...base.rates, [kind]: always } }
      const waiting = { coreNodes: 2, settled: () => 'never' }
      expect(play(react, schedule, waiting).faults).toEqual({ [kind]: 2 })
      expect(fatesOf(scenarioOf(react, waiting), schedule)['n1>n2#2']).toEqual({ delaysUs: [1000] })
    },
  )
})

describe('a message', () => {
  test('follows its listed fate, and takes a millisecond without one', () => {
    const run = play(atStart(...sends(3)), {
      fates: { 'n1>n2#0': { delaysUs: [] }, 'n1>n2#1': { delaysUs: [5000, 7000] } },
    })
    expect([timesOf(run, 'deliver'), drops(run), run.faults]).toEqual([
      [1, 5, 7],
      ['n1> lost'],
      { loss: 1, duplication: 1 },
    ])
  })

  test.each<[string, Action[], to?: string]>([
    ['n1> no node is named n9', [], 'n9'],
    ['n1>n2 the node is down', [{ ...during(0.5, 9), kind: 'crash', node: 'n2' }]],
    ['n1>n2 the path was cut in transit', [{ ...during(0.5, 9), kind: 'isolation', node: 'n2' }]],
    ['n1> the path is cut', [{ ...during(0, 0.5), kind: 'isolation', node: 'n2' }]],
  ])('is dropped: %s', (why, actions, to) => {
    const run = play(atStart(...sends(1, to)), { actions })
    expect([drops(run), timesOf(run, 'deliver')]).toEqual([[why], []])
  })

  test.each<[string, Action, number, object]>([
    ['in transit', { ...during(0.5, 9), kind: 'clog', from: 'n1', to: 'n2' }, 9, { clog: 1 }],
    ['that ends before the arrival', { ...during(0, 0.5), kind: 'clog', from: 'n1', to: 'n2' }, 1, {}],
  ])('meets a clog %s', (_, clog, arrival, faults) => {
    const other: Action = { ...during(0, 9), kind: 'one-way', side: ['n2'] }
    const run = play(atStart(...sends(1)), { actions: [other, clog].sort((a, b) => a.atUs - b.atUs) })
    expect([timesOf(run, 'deliver'), run.faults]).toEqual([[arrival], faults])
  })

  test.each([
    [0, [1, 0]],
    [9, [0, 2]],
    [17, [2, 0]],
  ])('with bit %i flipped reads %j, and only its first copy is damaged', (flip, bytes) => {
    const decoded: number[][] = []
    const decode = (given: Uint8Array) => {
      decoded.push([...given])
      throw new Error('damaged')
    }
    const run = play(
      atStart(...sends(1)),
      { fates: { 'n1>n2#0': { delaysUs: [1000, 2000], flip } } },
      { wire: { encode: () => new Uint8Array(2), decode } },
    )
    expect([decoded, timesOf(run, 'deliver'), drops(run).length, run.faults.corruption]).toEqual([[bytes], [2], 1, 1])
  })

  test('that is kept arrives once more at the first replay', () => {
    const actions = [5000, 9000].map((atUs): Action => ({ kind: 'replay', atUs, days: 1 }))
    const run = play(atStart(...sends(2)), { actions, fates: { 'n1>n2#0': { delaysUs: [3000], replay: true } } })
    expect([timesOf(run, 'deliver'), run.faults]).toEqual([[1, 3, 6], { replay: 1 }])
  })
})

const ask = (atMs: number, more: Partial<Extract<Action, { kind: 'request' }>> = {}): Action => ({
  kind: 'request',
  atUs: atMs * 1000,
  client: 0,
  to: 'n1',
  request: 'q',
  retries: 0,
  patienceUs: 10_000,
  ...more,
})
const replying =
  (outcome: (event: Event & { kind: 'request' }) => Outcome<unknown> | false): React =>
  event => {
    const reply = event.kind === 'request' && outcome(event)
    return reply && event.kind === 'request' && [{ kind: 'reply', operation: event.operation, outcome: reply }]
  }
const yes = replying(() => ok('yes'))
const unsure = replying(({ operation }) => ({ kind: 'unknown', reason: 'unsure', operation }))
const silent: React = () => false
const spans = ({ history }: Run) =>
  history.map(
    each => `${each.process} ${each.outcome} ${ms(each.call)}-${each.return === undefined ? '' : ms(each.return)}`,
  )

describe('a client', () => {
  const request = { process: 'c1', key: '', name: 'request', input: 'q', call: 5000 }

  test.each<[string, React, object]>([
    ['ok', yes, { return: 7000, output: 'yes' }],
    ['failed', replying(() => failed('no')), { return: 7000 }],
    ['unknown', unsure, {}],
    ['unknown', silent, {}],
  ])('records the outcome %s', (outcome, react, rest) => {
    const { history, problem } = play(react, { actions: [ask(5)] })
    expect([history, problem]).toStrictEqual([[{ ...request, outcome, ...rest }], undefined])
  })

  test('records what the workload makes of a request and its reply', () => {
    const workload = {
      request: undefined as never,
      operation: () => ({ name: 'read', key: 'k' }),
      answer: (reply: string) => ({ output: [reply] }),
    }
    expect(play(yes, { actions: [ask(5)] }, { workload }).history).toStrictEqual([
      { process: 'c1', key: 'k', name: 'read', outcome: 'ok', call: 5000, return: 7000, output: ['yes'] },
    ])
  })

  test('sends a queued request when the last has returned, and is renamed only after an unknown outcome', () => {
    const actions = [ask(5), ask(5.5), ask(6.5, { client: 2 })]
    const { history } = play(yes, { actions })
    expect(history.map(({ process, call }) => `${process} ${call}`)).toEqual(['c1 5000', 'c3 6500', 'c1 7001'])
    expect(spans(play(unsure, { actions }))).toEqual(['c1 unknown 5-', 'c3 unknown 6-', 'c1.2 unknown 7-'])
  })

  test('of the load is reused when it is idle', () => {
    const actions = [ask(1), ...[5, 6, 9].map(atMs => ask(atMs, { isLoad: true, client: 5 }))]
    expect(spans(play(yes, { actions }))).toEqual(['c1 ok 1-3', 'load1 ok 5-7', 'load2 ok 6-8', 'load1 ok 9-11'])
  })

  test('marks its retries, and abandons a request after the last one', () => {
    const retries: unknown[] = []
    const run = play(event => event.kind === 'request' && retries.push(event.isRetry) > 0 && [], {
      actions: [ask(5, { retries: 2 })],
    })
    expect([retries, timesOf(run, 'request'), run.faults]).toEqual([
      [false, true, true],
      [5, 15, 25],
      { retry: 2, abandon: 1 },
    ])
  })

  test('ignores a reply to a request that it has abandoned', () => {
    const run = play(yes, { actions: [ask(5, { patienceUs: 1500 }), ask(6, { to: 'n9' })] })
    expect([spans(run), timesOf(run, 'answer'), timesOf(run, 'reply')]).toEqual([
      ['c1 unknown 5-', 'c1.2 unknown 6-'],
      [6],
      [],
    ])
  })

  test('has an unknown outcome if the run ends first', () => {
    const run = play(yes, { actions: [ask(5)] }, { always: (_, __, atUs) => (atUs > 5000 ? 'Broken.' : undefined) })
    expect(spans(run)).toEqual(['c1 unknown 5-'])
  })
})

describe('after the faults have stopped', () => {
  test.each<[string, React, atMs: number, Partial<AnyScenario>, problem: RegExp | undefined]>([
    ['an unknown outcome is a problem', unsure, 101, {}, naming('unknown', 'unsure')],
    ['an unknown outcome may be allowed', unsure, 101, { mayBeUnknown: true }, undefined],
    ['an earlier call may be unknown', unsure, 99.5, {}, undefined],
    ['a timeout is a problem', silent, 101, {}, naming('not answered', '10 ms')],
    ['an earlier call may time out', silent, 99, {}, undefined],
  ])('%s', (_, react, atMs, more, text) => {
    const { problem, faults } = play(react, { actions: [ask(atMs)] }, more)
    expect([problem?.text, faults]).toEqual([text && expect.stringMatching(text), {}])
  })

  test('an open call without a timeout gets one', () => {
    const workload = { request: undefined as never, operation: () => ({ name: 'ask' }), timeoutMs: 3 }
    expect(ms(play(silent, { actions: [ask(5, { patienceUs: 1e12 })] }, { workload }).endUs)).toBe(130)
  })

  test('calls and retries go to the core only', () => {
    const actions = ['n1', 'n2', 'n3'].map((to, client) => ask(101, { to, client, retries: 3 }))
    const { trace } = play(
      replying(({ isRetry }) => isRetry === true && ok(0)),
      { nodes: 3, actions },
      { coreNodes: 1 },
    )
    const targets = trace.flatMap(each => (each.kind === 'request' ? each.to : []))
    expect([targets.length, new Set(targets).size]).toEqual([6, 1])
  })

  test.each<Action>([
    { ...during(50, 999), kind: 'isolation', node: 'n1' },
    { ...during(50, 999), kind: 'clog', from: 'n1', to: 'n2' },
    { ...during(50, 999), kind: 'pause', node: 'n2' },
    { ...during(50, 999), kind: 'crash', node: 'n2' },
    { ...during(50, 55), kind: 'isolation', node: 'n1' },
    { ...during(101, 999), kind: 'isolation', node: 'n1' },
    { ...during(99, 20), kind: 'swizzle-clog', clog: ['n9', 'n1'], unclog: ['n9', 'n1'] },
  ])('the whole cluster is reachable despite %j', action => {
    const react: React = ({ kind }, id) =>
      id === 'n1' && (kind === 'start' ? [{ kind: 'timer', timer: 't', afterMs: 110 }] : kind === 'timer' && sends(1))
    expect(timesOf(play(react, { actions: [action] }, { coreNodes: 1, settled: () => 'never' }), 'deliver')).toEqual([
      111,
    ])
  })

  const ticking: React = ({ kind }, id) =>
    id === 'n1' && (kind === 'start' || kind === 'timer') && [{ kind: 'timer', timer: 't', afterMs: 9 }]

  test('a run has `settleSteps` more steps to answer or to settle', () => {
    const stepsAfterCalm = ({ steps, trace }: Run) => steps - trace.find(({ kind }) => kind === 'calm')!.step
    const open = play(ticking, { actions: [ask(5, { patienceUs: 1e12 })] }, { settleSteps: 5, coreNodes: 2 })
    const unsettled = play(ticking, {}, { settleSteps: 5, settled: () => 'apart' })
    expect([open, unsettled].map(stepsAfterCalm)).toEqual([6, 6])
    expect([open, unsettled].map(({ problem }) => problem?.text)).toEqual(
      [naming('core of n1, n2', '1 operation', '5 steps'), naming('apart', '5 steps')].map(text =>
        expect.stringMatching(text),
      ),
    )
    expect(play(silent, {}, { settled: () => 'apart' }).problem?.text).toMatch(naming('apart', 'no events'))
  })

  test('`settled` is asked every 16 events, until it holds', () => {
    const asked: number[] = []
    let steps = 0
    const counting: React = (event, id) => ++steps > 0 && ticking(event, id)
    const { problem } = play(counting, {}, { settled: () => (asked.push(steps) < 3 ? 'apart' : undefined) })
    expect([problem, asked.map(each => each - asked[0]!)]).toEqual([undefined, [0, 16, 32]])
  })
})

describe('a run', () => {
  test('gives a timer its detail, and numbers each event as the step that handles it', () => {
    const fired: Event[] = []
    const timers: Effect[] = [
      { kind: 'timer', timer: 'a', afterMs: 2 },
      { kind: 'timer', timer: 'b', afterMs: 3, detail: 7 },
    ]
    const start = atStart(...timers, ...sends(1))
    const { trace } = play((event, id) => (event.kind === 'timer' ? fired.push(event) > 0 && [] : start(event, id)))
    expect(fired.map(event => 'detail' in event && event.detail)).toEqual([false, 7])
    expect(trace.map(({ kind, step }) => `${kind} ${step}`)).toEqual([
      'start 1',
      'send 1',
      'start 2',
      'deliver 3',
      'timer 4',
      'timer 5',
      'calm 5',
    ])
  })

  test('has a hash only with a trace, and it differs with the trace', () => {
    const hashes = [runSchedule(scenarioOf(silent), base), play(silent), play(atStart(...sends(1)))].map(
      ({ hash }) => hash,
    )
    expect([hashes[0], new Set(hashes).size, hashes.every(hash => Number.isSafeInteger(hash) && hash >= 0)]).toEqual([
      0,
      3,
      true,
    ])
  })

  test('refuses a schedule with invalid limits', () => {
    expect(() => play(silent, { capacity: { inboxMax: 0.5 } })).toThrow(errorNaming('argument', 'inboxMax'))
  })

  test('traces a request that does not fit into the inbox', () => {
    const run = play(yes, { capacity: { requestMs: 5, inboxMax: 1 }, actions: [ask(1), ask(2, { client: 1 })] })
    expect([timesOf(run, 'note'), timesOf(run, 'asked')]).toEqual([[3], [7]])
  })

  const about = { guarantee: 'safety', steps: 0 }
  const violation: Verdict = { ...about, kind: 'violation', anomaly: '', operations: [], explanation: 'Wrong.' }
  const undecided: Verdict = { ...about, kind: 'unknown', reason: 'Too long.' }

  test.each<[Verdict, alone: string | undefined, withStall: string]>([
    [{ ...about, kind: 'ok' }, undefined, 'progress'],
    [violation, 'check', 'safety'],
    [undecided, 'unknown', 'progress'],
    [{ ...undecided, isVacuous: true }, undefined, 'progress'],
  ])('with the verdict %j has the problem %s, and beside a stall it violates %s', (verdict, alone, withStall) => {
    const check = () => verdict
    expect(play(silent, {}, { check }).problem?.kind).toBe(alone)
    const workload = {
      request: undefined as never,
      operation: () => ({ name: 'ask' }),
      load: [{ perSecond: 100, forMs: 60 }],
    }
    const actions = [1, 20, 40, 59].map(atMs => ask(atMs, { isLoad: true, request: atMs }))
    const stalled = play(
      replying(({ request }) => request === 1 && ok(0)),
      { actions },
      { check, workload, progress: { windowMs: 20, okMin: 1 } },
    )
    expect([stalled.problem?.verdict?.guarantee, stalled.notes['progress checked'], stalled.endUs]).toEqual([
      withStall,
      2,
      40_000,
    ])
  })

  test('that has failed is not checked', () => {
    let checks = 0
    play(silent, {}, { always: () => 'Broken.', check: () => ({ ...violation, steps: ++checks }) })
    expect(checks).toBe(0)
  })
})
