// The checker of transactions agrees with databases that run in every order, and finds what each level allows.

import {
  checkTransactions,
  type History,
  type IsolationLevel,
  isolationLevels,
  isolationReport,
  type Operation,
  type TransactionStep,
} from 'meldkit/check'
import { describe, expect, test } from 'vitest'
import { byDepth, slow } from '../../support/depth'
import { diceFrom, seed } from './support/dice'
import { kindOf } from './support/kind'
import { mustEqual } from './support/register-histories'
import { type Mode, recordedFrom, smallHistory } from './support/transaction-database'
import { hasLevel, inAnyOrder, inProcess, inTime } from './support/transaction-oracles'

const runs = byDepth(300, 1_500, 40_000)

/** Anomalies that histories of a few transactions have often. */
function commonAt(level: IsolationLevel, order: string | undefined): readonly string[] {
  const everywhere = ['G0', 'G1a', 'G1b', 'G1c', 'incompatible order', 'internal inconsistency']
  const values = [
    ...(level === 'read committed' ? [] : ['lost update', 'G-single']),
    ...(level.endsWith('serializable') ? ['G2'] : []),
  ]
  const kept = level === 'strict serializable' ? 'realtime' : order
  const cycles = level === 'read committed' ? [] : ['G-single']
  return [...everywhere, ...values, ...(kept === undefined ? [] : cycles.map(name => `${name}-${kept}`))]
}

describe.each(isolationLevels)('%s', slow, level => {
  test.each([
    ['any', undefined, inAnyOrder],
    ['process', 'process', inProcess],
    ['realtime', 'realtime', inTime],
  ] as const)('agrees with the operational definition, in %s order', (_, order, mustPrecede) => {
    const dice = diceFrom(seed)
    let [legal, compared] = [0, 0]
    const found = new Set<string>()
    const options = order === undefined ? {} : { order }
    for (let run = 0; run < runs; run++) {
      const history = smallHistory(dice)
      const verdict = checkTransactions(history, level, options)
      const has = hasLevel(history, level, mustPrecede)
      if (verdict.kind === 'ok' && !has && level === 'snapshot isolation' && !isAllRead(history)) continue
      mustEqual(kindOf(verdict), has ? 'ok' : 'violation', { verdict, history })
      compared++
      if (has) legal++
      if (verdict.kind === 'violation') {
        found.add(verdict.anomaly)
        const part = alone(verdict.operations, history)
        mustEqual(hasLevel(part, level, mustPrecede), false, { verdict, part, history })
      }
    }
    expect([...found]).toEqual(expect.arrayContaining([...commonAt(level, order)]))
    expect(compared / runs).toBeGreaterThan(0.98)
    expect(legal / runs).toBeGreaterThan(0.3)
    expect(legal / runs).toBeLessThan(0.95)
  })
})

test('an ok verdict includes a valid order', () => {
  const dice = diceFrom(seed + 1)
  let found = 0
  for (let run = 0; run < runs; run++) {
    const history = smallHistory(dice)
    const verdict = checkTransactions(history, 'strict serializable')
    if (verdict.kind !== 'ok') continue
    const order = verdict.order as readonly Operation[]
    // Reschedule the transactions to run one at a time, in that order.
    const inTurn = order.map((operation, i) => ({ ...operation, process: `p${i}`, call: 2 * i, return: 2 * i + 1 }))
    mustEqual(hasLevel(inTurn, 'strict serializable'), true, { order, history })
    mustEqual(
      order.every((one, i) => order.slice(i + 1).every(later => !inTime(later, one))),
      true,
      { order, history },
    )
    found++
  }
  expect(found / runs).toBeGreaterThan(0.3)
})

describe('a database of each kind, with ten clients', slow, () => {
  const names = (mode: Mode): { readonly holds: readonly string[]; readonly anomalies: readonly string[] } => {
    const held = new Map<string, number>()
    const anomalies = new Set<string>()
    for (let run = 0; run < 60; run++) {
      const workload = { transactions: 150, clients: 10, keys: 3, stepsMax: 4, length: 20 }
      const report = isolationReport(recordedFrom(mode, diceFrom(seed + run), workload))
      for (const level of report.holds) held.set(level, (held.get(level) ?? 0) + 1)
      for (const anomaly of report.anomalies) anomalies.add(anomaly)
    }
    return { holds: isolationLevels.filter(level => held.get(level) === 60), anomalies: [...anomalies].sort() }
  }

  test('strict locking satisfies every level', () => {
    expect(names('strict')).toEqual({ holds: isolationLevels, anomalies: [] })
  })

  test('serializable with stale reads violates only real time', () => {
    const { holds, anomalies } = names('serializable')
    expect(holds).toEqual(isolationLevels.slice(0, 3))
    expect(anomalies).toEqual(['G-single-realtime'])
  })

  test('snapshots have write skew', () => {
    const { holds, anomalies } = names('snapshot')
    expect(holds).toEqual(isolationLevels.slice(0, 2))
    expect(anomalies).toContain('G2')
    // Some cycles need real-time order.
    expect(['G2', 'G2-realtime']).toEqual(expect.arrayContaining([...anomalies]))
  })

  test('read committed loses updates and reads half of transactions', () => {
    const { holds, anomalies } = names('committed')
    expect(holds).toEqual(isolationLevels.slice(0, 1))
    expect(anomalies).toContain('lost update')
    expect(['internal inconsistency', 'lost update', 'G-single', 'G-nonadjacent', 'G2']).toEqual(
      expect.arrayContaining([...anomalies]),
    )
  })

  test('no isolation violates every level', () => {
    const { holds, anomalies } = names('uncommitted')
    expect(holds).toEqual([])
    expect(anomalies).toEqual(expect.arrayContaining(['G1a', 'G1b', 'dirty update']))
    expect(names('overwriting').anomalies).toEqual(expect.arrayContaining(['incompatible order']))
  })
})

describe('changes that keep the verdict', () => {
  const verdictOf = (history: History) =>
    isolationLevels.map(level => {
      const verdict = checkTransactions(history, level)
      return verdict.kind === 'violation' ? verdict.anomaly : verdict.kind
    })
  const renamed = (step: TransactionStep): TransactionStep =>
    step[0] === 'append'
      ? ['append', `key ${step[1]}`, { is: step[2] }]
      : ['r', `key ${step[1]}`, step[2]?.map(is => ({ is })) ?? null]
  const each = (steps: unknown) => (steps as readonly TransactionStep[]).map(renamed)

  test.each<readonly [string, (history: History) => History]>([
    ['names of processes', history => history.map(one => ({ ...one, process: `z${one.process}` }))],
    [
      'failed transactions that nobody read',
      history => (verdictOf(history).includes('ok') ? history.filter(({ outcome }) => outcome !== 'failed') : history),
    ],
    ['the order in which they are listed', history => history.toReversed()],
    [
      'the zero and the unit of time',
      history =>
        history.map(one =>
          one.return === undefined
            ? { ...one, call: 3 * one.call - 9 }
            : { ...one, call: 3 * one.call - 9, return: 3 * one.return - 9 },
        ),
    ],
    [
      'names of keys and values',
      history =>
        history.map(({ input, output, ...one }) => ({
          ...one,
          input: each(input),
          ...(output !== undefined && { output: each(output) }),
        })),
    ],
  ])('%s', slow, (_, change) => {
    const dice = diceFrom(seed + 2)
    for (let run = 0; run < runs / 4; run++) {
      const history = smallHistory(dice)
      mustEqual(verdictOf(change(history)).join(), verdictOf(history).join(), history)
    }
  })

  test('a stronger level includes the weaker ones', () => {
    const dice = diceFrom(seed + 3)
    for (let run = 0; run < runs; run++) {
      const history = smallHistory(dice)
      const { holds } = isolationReport(history)
      mustEqual(holds.join(), isolationLevels.slice(0, holds.length).join(), history)
    }
  })
})

function isAllRead(history: History): boolean {
  const read = new Set(history.flatMap(({ output }) => valuesOf(output, 'r')))
  return history.every(
    ({ outcome, input }) => outcome !== 'ok' || valuesOf(input, 'append').every(one => read.has(one)),
  )
}

function valuesOf(steps: unknown, wanted: string): readonly string[] {
  return ((steps ?? []) as readonly TransactionStep[]).flatMap(([name, key, value]) =>
    name === wanted ? [value ?? []].flat().map(one => `${key} ${one}`) : [],
  )
}

/** Removes the values of all other transactions from the reads of `part`. */
function alone(part: readonly Operation[], history: History): History {
  const others = history.filter(operation => !part.includes(operation))
  const gone = new Set(others.flatMap(({ input }) => valuesOf(input, 'append')))
  const left = (step: TransactionStep): TransactionStep =>
    step[0] === 'append' ? step : ['r', step[1], (step[2] ?? []).filter(value => !gone.has(`${step[1]} ${value}`))]
  return part.map(operation =>
    operation.outcome === 'ok'
      ? { ...operation, output: (operation.output as readonly TransactionStep[]).map(left) }
      : operation,
  )
}
