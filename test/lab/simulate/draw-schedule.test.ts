// The schedules that seeds generate: the ranges of their faults, their rates and their requests.

import { type Action, type AnyScenario, type FaultKind, type LoadPhase, scheduleOf } from 'meldkit/simulate'
import { describe, expect, test } from 'vitest'
import { errorNaming } from '../../support/naming'

const idle: AnyScenario = { name: 'idle', protocol: () => ({ initial: 0, step: () => ({ state: 0, effects: [] }) }) }
const workload: NonNullable<AnyScenario['workload']> = {
  request: (random, number) => [number, random],
  operation: () => ({ name: 'ask' }),
}
const schedulesOf = (more: Partial<AnyScenario>, length = 30) => {
  const scenario = { ...idle, ...more }
  return Array.from({ length }, (_, seed) => scheduleOf(scenario, seed))
}
const distinct = (values: readonly unknown[]) => [...new Set(values)].sort()

function drawn<Kind extends Action['kind']>(kind: Kind, more: Partial<AnyScenario> = {}) {
  const actions = schedulesOf({ faults: [kind as FaultKind], ...more }).flatMap(({ actions }) => actions)
  return actions.filter((action): action is Action & { kind: Kind } => action.kind === kind)
}

describe('options', () => {
  test('a scenario has up to 16 nodes, of which one to all may forget', () => {
    const nodesOf = (nodes: number, forgetfulNodes: number) => scheduleOf({ ...idle, nodes, forgetfulNodes }, 1).nodes
    expect([nodesOf(16, 16), nodesOf(1, 1)]).toEqual([16, 1])
    for (const count of [0, 4]) expect(() => nodesOf(3, count)).toThrow(errorNaming('argument', 'forgetfulNodes', '3'))
  })

  test.each(['join', 'replace', 'amnesia-new-id'] as const)('capacity may name a later node under %s', fault => {
    const capacity = { nodes: { n4: { messageMs: 1 } } }
    expect(scheduleOf({ ...idle, capacity, faults: [fault] }, 1).capacity).toEqual(capacity)
    expect(() => scheduleOf({ ...idle, capacity, faults: ['leave'] }, 1)).toThrow(errorNaming('argument', 'n4'))
  })

  test('faults last two seconds, or as long as the load and one timeout', () => {
    const load = [{ perSecond: 0, forMs: 70 }]
    const workloads = [workload, { ...workload, load }, { ...workload, load, timeoutMs: 5 }]
    expect(workloads.map(workload => scheduleOf({ ...idle, workload }, 1).durationUs)).toEqual([2e6, 270_000, 75_000])
  })

  test('a load may fill the whole duration', () => {
    const loaded = { ...workload, load: [{ perSecond: 0, forMs: 70 }] }
    expect(scheduleOf({ ...idle, workload: loaded, durationMs: 70 }, 1).durationUs).toBe(70_000)
    expect(() => scheduleOf({ ...idle, workload: loaded, durationMs: 69 }, 1)).toThrow(errorNaming('argument', '69'))
  })

  test.each<[LoadPhase[]]>([[[]], [[{ perSecond: 1, forMs: 1, to: [] }]], [[{ perSecond: 1, forMs: 0 }]]])(
    'the load %j is refused',
    load => {
      expect(() => scheduleOf({ ...idle, workload: { ...workload, load } }, 1)).toThrow(errorNaming('argument', 'load'))
    },
  )
})

describe('rates', () => {
  const ratesInUse = (more: Partial<AnyScenario>) =>
    distinct(
      schedulesOf(more, 12).flatMap(({ rates }) =>
        Object.entries(rates).flatMap(([kind, rate]) => (typeof rate === 'number' && rate > 0 ? kind : [])),
      ),
    )

  test('are drawn only for allowed faults, and corruption needs a codec', () => {
    const faults = ['loss', 'corruption', 'retry', 'abandon'] as const
    const wire = { encode: () => new Uint8Array(), decode: () => 0 }
    expect(ratesInUse({ faults })).toEqual(['loss'])
    expect(ratesInUse({ faults, wire })).toEqual(['corruption', 'loss'])
    expect(ratesInUse({ faults: ['duplication', 'reordering', 'delay'] })).toEqual([
      'delay',
      'duplication',
      'reordering',
    ])
    expect(
      distinct(schedulesOf({ faults, wire, workload }).flatMap(({ actions }) => actions.map(({ kind }) => kind))),
    ).toEqual(['request'])
  })

  test('keep old messages exactly if the schedule replays them', () => {
    const cases = schedulesOf({ faults: ['replay', 'crash'] }).map(
      ({ rates, actions }) => `${rates.replay > 0} ${actions.some(({ kind }) => kind === 'replay')}`,
    )
    expect(distinct(cases)).toEqual(['false false', 'true true'])
  })
})

describe('faults', () => {
  test('a schedule has up to four kinds, each once or twice, in the order of time', () => {
    const times = schedulesOf({ faults: ['crash'] }).map(({ actions }) => actions.map(({ atUs }) => atUs))
    const counts = times.map(({ length }) => length)
    expect(counts).toEqual(expect.arrayContaining([0, 1, 5]))
    expect(Math.max(...counts)).toBeLessThanOrEqual(8)
    expect(times).toEqual(times.map(each => each.toSorted((a, b) => a - b)))
  })

  test('start in the first nine tenths of the duration', () => {
    const starts = schedulesOf({ faults: ['crash'], durationMs: 0.01 }, 60).flatMap(({ actions }) => actions)
    expect(distinct(starts.map(({ atUs }) => atUs))).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8])
  })

  test('last from a millisecond to a third of the duration', () => {
    expect(distinct(drawn('pause', { durationMs: 3.007 }).map(({ forUs }) => forUs))).toEqual([1000, 1001, 1002])
  })

  test.each([
    ['partition', 4, [1, 2, 3]],
    ['one-way', 1, [1]],
    ['bridge', 4, [2]],
  ] as const)('a %s of %i nodes has sides of %j', (kind, nodes, sizes) => {
    expect(distinct(drawn(kind, { nodes }).map(({ side }) => side.length))).toEqual(sizes)
  })

  test('name every node, and no other', () => {
    expect(distinct(drawn('clog').flatMap(({ from, to }) => [from, to]))).toEqual(['n1', 'n2', 'n3'])
    expect(distinct(drawn('ring').map(({ order }) => order.toSorted().join()))).toEqual(['n1,n2,n3'])
  })
})

describe('requests', () => {
  test('take turns between the clients, and two new clients ask after the faults have stopped', () => {
    const { actions } = scheduleOf({ ...idle, faults: [], workload: { ...workload, clients: 2, operations: 3 } }, 1)
    const requests = actions.flatMap(each =>
      each.kind === 'request' ? [[each.request, each.client, Math.max(0, each.atUs - 2e6)]] : [],
    )
    expect(requests.sort()).toEqual([
      [0, 0, 0],
      [1, 1, 0],
      [2, 0, 0],
      [3, 2, 1],
      [4, 3, 2],
    ])
    expect(distinct(drawn('request', { faults: [], workload }).map(({ to }) => to))).toEqual(['n1', 'n2', 'n3'])
  })

  test.each<[FaultKind[], retries: number[], patienceUs: number, lastRetries: number, loadRetries: number[]]>([
    [[], [0], 1e12, 0, [0]],
    [['abandon'], [0], 7000, 0, [0]],
    [['retry'], [1000], 7000, 5, [0, 1, 2]],
    [['retry', 'abandon'], [0, 1, 2], 7000, 5, [0, 1, 2]],
  ])('under %j retry %j times, each after %i µs', (faults, retries, patienceUs, lastRetries, loadRetries) => {
    const load = [{ perSecond: 1, forMs: 1000 }]
    const all = drawn('request', { faults, workload: { ...workload, operations: 1, timeoutMs: 7, load } })
    const patterns = (wanted: (action: (typeof all)[number]) => boolean) =>
      distinct(all.filter(wanted).map(each => `${each.retries} ${each.patienceUs}`))
    expect(patterns(({ request }) => request === 0)).toEqual(retries.map(count => `${count} ${patienceUs}`))
    expect(patterns(({ request }) => request === 1)).toEqual([`${lastRetries} 70000`])
    expect(patterns(({ isLoad }) => isLoad === true)).toEqual(loadRetries.map(count => `${count} 7000`))
  })
})
