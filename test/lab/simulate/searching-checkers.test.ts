// Broken protocols under faults are flagged by each searching checker, and right ones are not.

import {
  checkLinearizable,
  checkSequential,
  type History,
  registerModel,
  type Verdict,
  versionStaleness,
} from 'meldkit/check'
import { runSchedule, scheduleOf, simulate } from 'meldkit/simulate'
import { describe, expect, test } from 'vitest'
import { byDepth, slow } from '../../support/depth'
import { naiveObjects, register } from '../check/support/naive-objects'
import { abdScenario } from './fixtures/abd'
import { leaderBugs, leaderScenario } from './fixtures/leader'

const seeds = byDepth(40, 200, 6000)

const checkers: Readonly<Record<string, (history: History) => Verdict>> = {
  linearizable: history => checkLinearizable(registerModel(), history),
  sequential: history => checkSequential(registerModel(), history),
  staleness: history => versionStaleness(registerModel(), history, { kMax: 1 }),
}

describe.each(Object.keys(checkers))('a register on a majority of nodes: %s', slow, name => {
  const check = checkers[name]!

  test('holds', () => {
    const report = simulate({ ...abdScenario(), check }, { seeds })
    expect(report.failure?.problem.text).toBeUndefined()
    expect(report).toMatchObject({ schedules: seeds, undecided: 0 })
  })

  test.each(['a quorum of one too few', 'stores without comparing tags'] as const)('is violated with %s', bug => {
    const { failure } = simulate({ ...abdScenario(bug), check }, { seeds: 2000 })
    expect(failure?.problem.kind).toBe('check')
    const verdict = failure?.run.problem?.verdict
    // The smallest part of a shrunk run is a handful of operations, and the same checker finds them illegal.
    if (verdict?.kind !== 'violation') throw new Error(verdict?.kind)
    expect(verdict.operations.length).toBeLessThanOrEqual(4)
    expect(check(verdict.operations).kind).toBe('violation')
  })
})

describe.each(naiveObjects)('a $name on a single leader', slow, object => {
  const check = (history: History) => checkLinearizable(object.model, history)

  test('passes', () => {
    const report = simulate({ ...leaderScenario(object), check }, { seeds: byDepth(12, 60, 2000) })
    expect(report.failure?.problem.text).toBeUndefined()
    expect(report.undecided).toBe(0)
  })

  // A queue has no reads that followers could serve.
  const bugs = leaderBugs.filter(bug => object.name !== 'queue' || bug !== 'lets others answer reads from memory')
  test.each(bugs)('fails when it %s', bug => {
    const { failure } = simulate({ ...leaderScenario(object, bug), check }, { seeds: 3000, triesMax: 100 })
    expect(failure?.problem.kind).toBe('check')
  })
})

describe('followers that serve reads from memory', () => {
  const scenario = leaderScenario(register, 'lets others answer reads from memory')
  const model = registerModel(0)
  const seeds = Array.from({ length: 60 }, (_, i) => runSchedule(scenario, scheduleOf(scenario, i + 1)).history)

  test('lag by several versions, but by a finite number', () => {
    const lags = seeds.map(history => versionStaleness(model, history))
    expect(lags.every(({ kind }) => kind === 'ok')).toBe(true)
    expect(Math.max(...lags.map(lag => (lag.kind === 'ok' ? lag.k : 0)))).toBeGreaterThan(2)
  })

  test('violate sequential consistency for a client that switches nodes', slow, () => {
    const kinds = seeds.map(history => checkSequential(model, history).kind)
    expect(kinds.filter(kind => kind === 'violation').length).toBeGreaterThan(0)
    expect(kinds.filter(kind => kind === 'ok').length).toBeGreaterThan(0)
  })
})
