// CASPaxos under faults is linearizable with every kind of quorum, and its mutants are caught.
// @module-tag slow

import { runSchedule, scheduleOf, simulate } from 'meldkit/simulate'
import { afterAll, describe, expect, test } from 'vitest'
import { byDepth, isLong } from '../../support/depth'
import { casMutants, casSafe } from '../mutants/cas-paxos'
import { type CasClusterOptions, casCluster } from '../support/cas-cluster'
import { gapsOf, gapText } from '../support/gaps'
import { movingCluster } from '../support/moving-cluster'

const scenarios: Readonly<Record<string, CasClusterOptions>> = {
  'a register on three nodes': {},
  'a register on five nodes': { nodes: 5 },
  'a counter on three nodes': { isCounter: true },
  'a register whose clients never retry': { isRetried: false },
  'a register with phase 1 on four of five and phase 2 on two': { nodes: 5, sizes: [4, 2] },
  'a register with phase 1 on two of five and phase 2 on four': { nodes: 5, sizes: [2, 4] },
  'a crowded counter': { isCounter: true, clients: 5, operations: 12, durationMs: 500 },
}

describe('is linearizable and answers when faults stop', () => {
  test.each(Object.keys(scenarios))('%s', name => {
    const report = simulate(casCluster(name, scenarios[name]), { seeds: byDepth(20, 100, 4000) })
    expect(report.failure?.run.problem?.text).toBeUndefined()
    expect(report.undecided).toBe(0)
    // The runs must have reached the rare states.
    const usual = ['ballot conflict', 'no answer', 'one round trip', 'promise dropped', 'resume recognised']
    expect(usual.filter(note => report.notes[note] === undefined)).toEqual([])
  })
})

test('another proposer can complete an `unknown` operation, which reads then see', () => {
  const scenario = casCluster('a register of impatient clients', { timeoutMs: 100, isRetried: false, operations: 12 })
  let completed = 0
  for (let seed = 1; seed <= 40; seed++) {
    const { history } = runSchedule(scenario, scheduleOf(scenario, seed))
    const unsure = history.filter(({ name, outcome }) => name === 'write' && outcome === 'unknown')
    completed += unsure.filter(({ input }) =>
      history.some(({ name, output }) => name === 'read' && output === input),
    ).length
  }
  expect(completed).toBeGreaterThan(0)
})

describe('a change of members under load', () => {
  test('preserves the register, and all operations finish', () => {
    const report = simulate(movingCluster(), { seeds: byDepth(20, 100, 3000) })
    expect(report.failure?.run.problem?.text).toBeUndefined()
    expect(report.notes['epoch changed in the first phase']).toBeGreaterThan(0)
  })

  test.each(['settles without a pass', 'has no fence', 'has no joint epoch'] as const)('is caught if it %s', bug => {
    const found = gapsOf(movingCluster(bug), 1, 1000)
    console.info(`${gapText(found)} schedules: ${bug}`)
    expect(found.found).toBe(1)
  })
})

describe('a mutant is caught', () => {
  const rows: string[] = []
  afterAll(() => console.info(`schedules to detection:\n${rows.join('\n')}`))
  test.each(casMutants.filter(({ isRare }) => isLong || isRare !== true))('$name', mutant => {
    const { name, within, known } = mutant
    const gaps = gapsOf(casCluster(name, mutant), isLong && within < 20_000 ? 8 : 1, isLong ? within * 8 : within)
    rows.push(`${gapText(gaps)} (known: ${known ?? '-'}) ${name}`)
    expect(gaps.found).toBeGreaterThan(0)
  })
})

describe('a harmless variant passes', () => {
  test.each(casSafe)('$name', about => {
    expect(gapsOf(casCluster(about.name, about), 1, byDepth(40, 200, 5000)).found).toBe(0)
  })
})
