// The exact effect of each action, on runs of a few rounds: paths, restarts, disks, windows of progress and shrinking.

import { type Action, type AnyScenario, runSchedule, type Schedule, shrinkSchedule, simulate } from 'meldkit/simulate'
import { describe, expect, test } from 'vitest'
import { finishWrite, rollBack, settleWrites, write } from '../../../src/lab/simulate/disk'
import { addNode } from '../../../src/lab/simulate/node'
import { type Progress, progressProblem, stallIn, windowsOf } from '../../../src/lab/simulate/progress'
import { emptyWorld, faultsOf } from '../../../src/lab/simulate/world'
import { chatterScenario, quiet } from './fixtures/chatter'

/** Each node sends and writes every 10 ms. A message takes 1 ms, a write 2 ms, and the faults stop after 55 ms. */
const short: Schedule = {
  ...quiet,
  durationUs: 55_000,
  rates: { ...quiet.rates, networkUs: [1000, 1000], diskUs: [2000, 2000] },
}
const ms = (us: number) => Math.floor(us / 1000)
const at = (fromMs: number, forMs = 0) => ({ atUs: fromMs * 1000, forUs: forMs * 1000 })

function played(actions: readonly Action[], more: Partial<Schedule> = {}) {
  const starts: string[] = []
  const always: (typeof chatterScenario)['always'] = (cluster, id, atUs) => {
    const { kind, records, damaged = [] } = cluster.get(id)!.heard.at(-1)!
    if (kind === 'start' && atUs > 1000) starts.push([id, ms(atUs), records, ...damaged].join(' '))
    return undefined
  }
  const run = runSchedule({ ...chatterScenario, always }, { ...short, actions, ...more }, { trace: true })
  const sends = new Map(run.trace.flatMap(each => (each.kind === 'send' ? [[each.message, each] as const] : [])))
  const early = run.trace.filter(({ atUs }) => atUs < short.durationUs)
  const cut = early.flatMap(each => (each.kind === 'drop' ? `${each.from}${sends.get(each.message)!.to}` : []))
  return {
    ...run,
    /** For each restart: the node, the time, the number of rounds on its disk, and its damaged records. */
    starts,
    cut: [...new Set(cut)].sort().join(' ').replaceAll('n', ''),
    arrivals: (from: string, to: string) =>
      early.flatMap(each => (each.kind === 'deliver' && each.from === from && each.node === to ? ms(each.atUs) : [])),
  }
}

describe('paths', () => {
  const once = { atUs: 5000, forUs: 10_000 }
  const order = ['n1', 'n2', 'n3', 'n4', 'n5']

  test.each<[string, Action, number]>([
    ['12 13 21 31', { ...once, kind: 'partition', side: ['n1'] }, 3],
    ['12 13', { ...once, kind: 'one-way', side: ['n1'] }, 3],
    ['13 31', { ...once, kind: 'bridge', side: ['n1'], over: 'n2' }, 3],
    ['13 23 31 32', { ...once, kind: 'isolation', node: 'n3' }, 3],
    ['13 21 32', { ...once, kind: 'ring', order: order.slice(0, 3) }, 4],
    ['13 24 31 42', { ...once, kind: 'ring', order: order.slice(0, 4) }, 4],
    ['13 14 24 25 31 35 41 42 52 53', { ...once, kind: 'ring', order }, 5],
  ])('the paths %s are cut by %j', (cut, action, nodes) => {
    const run = played([action], { nodes })
    expect([run.cut, run.faults]).toEqual([cut, { [action.kind]: 1 }])
  })

  test('a cut ends on time', () => {
    const actions: Action[] = [
      { ...at(5, 10), kind: 'isolation', node: 'n1' },
      { ...at(25, 10), kind: 'partition', side: ['n1'] },
    ]
    expect(played(actions).arrivals('n1', 'n2')).toEqual([1, 21, 41, 51])
  })

  test('a clog holds back the messages of one path', () => {
    const { arrivals } = played([{ ...at(5, 20), kind: 'clog', from: 'n1', to: 'n2' }])
    expect(arrivals('n1', 'n2')).toEqual([1, 25, 25, 31, 41, 51])
    for (const [from, to] of [
      ['n2', 'n1'],
      ['n1', 'n3'],
      ['n3', 'n2'],
    ] as const)
      expect(arrivals(from, to)).toEqual([1, 11, 21, 31, 41, 51])
  })

  test('a swizzle clogs nodes in turn during its first half, and frees them in another order', () => {
    const { arrivals } = played([{ ...at(5, 40), kind: 'swizzle-clog', clog: ['n1', 'n2'], unclog: ['n2', 'n1'] }])
    expect(arrivals('n1', 'n3')).toEqual([1, 35, 35, 35, 41, 51])
    expect(arrivals('n3', 'n2')).toEqual([1, 11, 25, 31, 41, 51])
  })
})

describe('nodes', () => {
  const n1 = { ...at(25, 10), node: 'n1' }

  test.each<[Action, string[]]>([
    [{ ...n1, kind: 'crash' }, ['n1 35 3']],
    [{ ...n1, ...at(21, 10), kind: 'crash' }, ['n1 31 3']],
    [{ ...n1, kind: 'rollback', backUs: 10_000 }, ['n1 35 2']],
    [{ ...n1, kind: 'truncated-log', backUs: 10_000 }, [expect.stringMatching(/^n1 35 2 \S+$/)]],
    [{ ...n1, forUs: 5000, kind: 'clone', backUs: 20_000 }, ['n1 25 1', 'n1 30 3']],
    [{ ...n1, kind: 'amnesia-same-id' }, ['n1 35 0']],
    [{ ...n1, kind: 'amnesia-new-id' }, ['n4 35 0']],
    [{ ...n1, kind: 'replace' }, ['n4 25 0']],
    [{ ...n1, kind: 'lost-write' }, [expect.stringMatching(/^n1 4[01] 3$/)]],
    [{ ...n1, kind: 'torn-write' }, [expect.stringMatching(/^n1 4[01] 3 said$/)]],
  ])('%j restarts with %j', (action, starts) => {
    expect(played([action])).toMatchObject({ starts, faults: { [action.kind]: 1 } })
  })

  test.each<[string, Action]>([
    ['a missing node', { ...n1, kind: 'crash', node: 'n9' }],
    ['a fault after the end of faults', { ...n1, atUs: 55_001, kind: 'crash' }],
    ['a lost write without a write', { ...n1, forUs: 2000, kind: 'lost-write' }],
    ['a rollback without a later write', { ...n1, kind: 'rollback', backUs: 1000 }],
    ['amnesia without records', { ...n1, atUs: 1, kind: 'amnesia-same-id', node: 'n3' }],
    ['a pause without events', { ...n1, forUs: 2000, kind: 'pause' }],
    ['a swizzle of a missing node', { ...at(5, 20), kind: 'swizzle-clog', clog: ['n9'], unclog: ['n9'] }],
  ])('%s counts as no fault', (_, action) => {
    expect(played([action]).faults).toEqual({})
  })

  test('a node that is down or has left is not affected, and the last member does not leave', () => {
    const later = { ...at(28, 1), node: 'n1' }
    const down = played([
      { ...n1, kind: 'crash' },
      { ...later, kind: 'amnesia-same-id' },
    ])
    expect([down.starts, down.faults]).toEqual([['n1 35 3'], { crash: 1 }])
    expect(
      played([
        { ...n1, kind: 'leave' },
        { ...later, kind: 'replace' },
      ]).faults,
    ).toEqual({ leave: 1 })
    expect(played([{ ...n1, kind: 'leave' }], { nodes: 1 }).faults).toEqual({})
    expect(played([{ ...n1, kind: 'replace' }], { nodes: 1 }).starts).toEqual(['n2 25 0'])
  })

  test('a node that has left stops, and each change of members is traced', () => {
    const { arrivals, trace } = played([
      { ...n1, kind: 'leave' },
      { atUs: 30_000, kind: 'join' },
    ])
    expect(arrivals('n1', 'n2')).toEqual([1, 11, 21])
    expect(trace.flatMap(each => (each.kind === 'members' ? each.members.join() : []))).toEqual(['n2,n3', 'n2,n3,n4'])
  })

  test('the original of a clone does not return after it has left, or after the faults have stopped', () => {
    const clone: Action = { ...n1, kind: 'clone', backUs: 20_000 }
    expect(played([clone, { atUs: 28_000, kind: 'leave', node: 'n1' }]).starts).toEqual(['n1 25 1'])
    expect(played([{ ...clone, forUs: 30_500 }]).starts).toEqual(['n1 25 1'])
  })

  test('a paused node handles its events when the pause ends', () => {
    expect(played([{ ...at(5, 20), kind: 'pause', node: 'n1' }]).arrivals('n2', 'n1')).toEqual([1, 25, 25, 31, 41, 51])
  })

  test('a node is slow until the last of its faults ends', () => {
    const slow = (forMs: number) => ({ ...at(5, forMs), kind: 'slow', node: 'n1' }) as const
    const onTime = played([slow(10), slow(20)]).arrivals('n2', 'n1')
    expect([11, 21, 31, 41].filter(time => onTime.includes(time))).toEqual([31, 41])
  })

  test('the trace has the nodes, the end and the details of each fault', () => {
    const { trace } = played([
      { ...at(5, 1), kind: 'clog', from: 'n1', to: 'n2' },
      { ...at(6, 2), kind: 'partition', side: ['n3'] },
      { atUs: 7000, kind: 'skew', node: 'n2', byMs: 4 },
      { atUs: 8500, kind: 'replay', days: 1 },
    ])
    const faults = trace.flatMap(each => (each.kind === 'fault' ? each : []))
    expect(faults.map(({ fault, nodes, untilUs }) => [fault, nodes.join(), untilUs && ms(untilUs)])).toEqual([
      ['clog', 'n1,n2', 6],
      ['partition', 'n3', 8],
      ['skew', 'n2', undefined],
      ['replay', '', undefined],
    ])
    expect(JSON.parse(faults[2]!.text)).toEqual({ node: 'n2', byMs: 4 })
  })
})

describe('a disk', () => {
  const keys = ['a', 'b', 'c', 'd']
  function writing(seed = 1, more: Partial<Schedule> = {}) {
    const world = emptyWorld(chatterScenario, { ...short, seed, ...more })
    const node = addNode(world, true)
    for (const key of keys) write(world, node, 0, key, 1)
    return { world, node, stored: () => [...node.records.keys()].join('') }
  }
  const outcomes = (kind: 'crash' | 'lost-write' | 'torn-write') =>
    Array.from({ length: 40 }, (_, seed) => {
      const { world, node, stored } = writing(seed)
      settleWrites(world, node, kind)
      return { stored: stored(), damaged: node.damaged.join('') }
    })

  test('keeps all pending writes in a crash, and a proper prefix if one is lost', () => {
    expect(new Set(outcomes('crash').map(({ stored }) => stored))).toEqual(new Set(['abcd']))
    expect(new Set(outcomes('lost-write').map(({ stored }) => stored))).toEqual(new Set(['', 'a', 'ab', 'abc']))
  })

  test('tears any one write, and keeps any subset of the rest', () => {
    const all = outcomes('torn-write')
    expect(new Set(all.map(({ damaged }) => damaged))).toEqual(new Set(keys))
    expect(all.filter(({ stored, damaged }) => stored.includes(damaged))).toEqual([])
    expect(new Set(all.map(({ stored }) => stored.length))).toEqual(new Set([0, 1, 2, 3]))
  })

  test('loses nothing without a pending write', () => {
    const { world, node, stored } = writing()
    for (const _ of keys) finishWrite(world, node)
    settleWrites(world, node, 'torn-write')
    expect([stored(), node.damaged, faultsOf(world)]).toEqual(['abcd', [], {}])
  })

  test('deletes a record that is set to undefined, and rolls back to the writes up to a time', () => {
    const { world, node, stored } = writing()
    write(world, node, 0, 'a', undefined)
    for (world.now = 1; world.now <= 5; world.now++) finishWrite(world, node)
    expect([rollBack(node, 5), stored()]).toEqual([false, 'bcd'])
    expect([rollBack(node, 2), stored(), rollBack(node, 2)]).toEqual([true, 'ab', false])
  })

  test('serves one write at a time, and forgets its backlog in a crash', () => {
    const { world, node } = writing(1, { capacity: { writeMs: 10 } })
    world.now = 5000
    settleWrites(world, node, 'crash')
    write(world, node, 0, 'e', 1)
    expect(world.queue.heap.map(entry => ms(entry.at)).sort()).toEqual([12, 17, 22, 32, 42])
  })
})

describe('progress', () => {
  const load = [
    { perSecond: 100, forMs: 50 },
    { perSecond: 200, forMs: 50 },
  ]
  const call = { kind: 'request', client: 0, to: 'n1', request: 0, retries: 0, patienceUs: 1, isLoad: true } as const

  test.each<[Progress, string | undefined]>([
    [{ windowMs: 100, okMin: 10 }, undefined],
    [{ windowMs: 100, okMin: 11 }, 'load[0] offers 10 calls'],
    [{ windowMs: 50, okMin: 10, fromMs: 50 }, undefined],
    [{ windowMs: 50, okMin: 10, fromMs: 49 }, 'load[0] offers 5 calls'],
    [{ windowMs: 50, okMin: 11, fromMs: 50 }, 'load[1] offers 10 calls'],
    [{ windowMs: 50, okMin: 1, fromMs: 51 }, 'ends at 101 ms'],
    [{ windowMs: 50, okMin: 1, despite: ['pause', 'rain' as never] }, 'despite'],
    [{ windowMs: 50, okMin: 1, despite: 'pause' as never }, 'despite'],
  ])('%j has the problem %s', (progress, problem) => {
    expect(progressProblem(progress, load)).toEqual(problem && expect.stringContaining(problem))
  })

  test.each<[string, Action[], number, number[]]>([
    ['fill the load', [], 99, [0, 20, 40, 60, 80]],
    ['end with the last call', [], 40, [0, 20, 40]],
    ['skip a fault and its recovery', [{ ...at(20, 10), kind: 'pause', node: 'n1' }], 99, [0, 35, 55, 75]],
    ['skip the wait for a lost write too', [{ ...at(19, 10), kind: 'lost-write', node: 'n1' }], 99, [44, 64]],
    ['skip the wait for a torn write too', [{ ...at(19, 10), kind: 'torn-write', node: 'n1' }], 99, [44, 64]],
    ['skip only the recovery of an instant fault', [{ atUs: 50_000, kind: 'join' }], 99, [0, 20, 55, 75]],
  ])('the windows %s', (_, faults, lastMs, starts) => {
    const actions = [...faults, { ...call, atUs: lastMs * 1000 }]
    const windows = windowsOf({ windowMs: 20, okMin: 1, recoveryMs: 5 }, load, { ...short, actions })
    expect(windows).toEqual(starts.map(from => ({ fromUs: from * 1000, toUs: (from + 20) * 1000 })))
  })

  test('a window includes its start but not its end, and needs `okMin` successes', () => {
    const operation = { process: 'c', key: '', name: 'ask', call: 0 }
    const history = [999, 1000, 1999, 2000].map(end => ({ ...operation, outcome: 'ok' as const, return: end }))
    const all = [...history, { ...operation, outcome: 'failed' as const, return: 1500 }]
    const stall = (okMin: number) => stallIn(all, { fromUs: 1000, toUs: 2000 }, { windowMs: 1, okMin })?.explanation
    expect([stall(2), stall(3)]).toEqual([undefined, expect.stringMatching(/2 calls succeeded and 1 failed/)])
  })
})

describe('shrinking', () => {
  /** Counts messages. Only n1 sends one, at its start. */
  const news: AnyScenario = {
    name: 'news',
    nodes: 2,
    protocol: ({ id }) => ({
      initial: 0,
      step: (count, { kind }) => ({
        state: count + Number(kind === 'message'),
        effects: kind === 'start' && id === 'n1' ? [{ kind: 'send', to: 'n2', message: 1 }] : [],
      }),
    }),
    settled: cluster => (cluster.get('n2') === 0 ? 'no news' : undefined),
  }
  const skew = (atUs: number): Action => ({ atUs, kind: 'skew', node: 'n1', byMs: 1 })
  const base = { ...short, nodes: 2, capacity: { writeMs: 1 } }

  test('keeps only the action that matters, and drops limits and rates', () => {
    const crash: Action = { ...at(4, 1), kind: 'crash', node: 'n2' }
    const actions = [skew(1), skew(2), skew(3), crash, skew(5000), skew(6000), skew(7000)]
    const schedule = { ...base, actions, rates: { ...short.rates, duplication: 9000, reordering: 1 } }
    expect(shrinkSchedule(news, schedule)).toEqual({ ...short, nodes: 2, actions: [crash], fates: {} })
    expect(shrinkSchedule(news, schedule, { triesMax: 0 })).toBe(schedule)
  })

  test('replaces a rate with the fate of the message that matters', () => {
    const shrunk = shrinkSchedule(news, { ...base, actions: [skew(1)], rates: { ...short.rates, loss: 65_536 } })
    expect(shrunk).toEqual({ ...short, nodes: 2, fates: { 'n1>n2#0': { delaysUs: [] } } })
  })

  test('keeps the kind of problem', () => {
    const twice = {
      ...news,
      always: (cluster: ReadonlyMap<string, number>) => (cluster.get('n2') === 2 ? 'twice' : undefined),
      settled: () => 'never',
    }
    const actions: Action[] = [{ ...at(4, 1), kind: 'crash', node: 'n1' }]
    expect(shrinkSchedule(twice, { ...base, actions }).actions).toEqual(actions)
  })

  test('`simulate` stops at the first failing seed, and shrinks it unless that is turned off', () => {
    const broken = { ...news, faults: ['crash', 'pause'] as const, settled: () => 'never' }
    const [shrunk, whole] = [{}, { shrink: false }].map(options => simulate(broken, { from: 4, seeds: 3, ...options }))
    expect(shrunk).toMatchObject({ from: 4, schedules: 1, failure: { seed: 4, run: { schedule: { actions: [] } } } })
    const { steps, messages, faults, schedule, trace } = whole!.failure!.run
    expect(whole).toMatchObject({ steps, messages, faults, operations: 0, undecided: 0 })
    expect(Math.min(steps, schedule.actions.length, trace.length)).toBeGreaterThan(0)
  })
})
