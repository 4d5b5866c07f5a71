// Open-loop load and the check of progress, with a protocol that collapses in a rush and one that has a gate.

import type { Verdict } from 'meldkit/check'
import {
  type Action,
  type AnyScenario,
  assertScenario,
  runSchedule,
  runText,
  scheduleOf,
  simulate,
  timelineHtml,
} from 'meldkit/simulate'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { relayScenario } from './fixtures/relay'

const gated = relayScenario(10)
const ungated = relayScenario(Infinity)
const steady = [{ perSecond: 95, forMs: 3000 }]
const pause: Action = { kind: 'pause', node: 'n2', atUs: 500_000, forUs: 1_000_000 }

function runOf(scenario: AnyScenario, ...faults: Action[]) {
  const schedule = scheduleOf(scenario, 1)
  return runSchedule(scenario, {
    ...schedule,
    actions: [...schedule.actions, ...faults].sort((a, b) => a.atUs - b.atUs),
  })
}

describe('the load', () => {
  test('keeps its rate while no call is answered, and numbers each request', () => {
    const { progress: _, ...scenario } = relayScenario(
      Infinity,
      [100, 0, 300].map(perSecond => ({ perSecond, forMs: 100 })),
    )
    const { history } = runOf(scenario, { ...pause, atUs: 10 })
    const calls = [0, 1, 2].map(phase => history.filter(({ call }) => Math.floor(call / 100_000) === phase).length)
    expect(calls).toEqual([10, 0, 30])
    expect(new Set(history.map(({ input }) => input)).size).toBe(history.length)
  })

  test('gives each process one open call at a time', slow, () => {
    const ends = new Map<string, number>()
    for (const { process, call, return: end = Infinity } of runOf(ungated).history) {
      expect(call).toBeGreaterThan(ends.get(process) ?? -1)
      ends.set(process, end)
    }
  })
})

describe('the check of progress', () => {
  test('fails in a rush without a gate, and passes with one', slow, () => {
    expect(runOf(ungated).problem).toMatchObject({
      kind: 'check',
      verdict: { guarantee: 'progress', anomaly: 'stall' },
    })
    expect(assertScenario(gated, { seeds: 1 }).notes['progress checked']).toBe(6)
  })

  test('passes without a gate if capacity is infinite', slow, () => {
    expect(runOf({ ...ungated, capacity: {} }).problem).toBeUndefined()
  })

  test('fails for a gate that refuses everything', () => {
    expect(runOf(relayScenario(0)).problem?.text).toMatch(/0 calls succeeded and 4\d\d failed/)
  })

  test('finds a backlog that outlasts a rush or a pause', slow, () => {
    const text = 'From 2,000 to 2,500 ms, 0 calls succeeded'
    expect(runOf({ ...ungated, progress: { fromMs: 2000, windowMs: 500, okMin: 1 } }).problem?.text).toContain(text)
    expect(runOf(relayScenario(Infinity, steady)).problem).toBeUndefined()
    expect(runOf(relayScenario(Infinity, steady), pause).problem?.text).toContain(text)
  })

  test('skips a fault and its recovery, unless it must hold despite that fault', () => {
    const scenario = relayScenario(10, steady)
    const { problem, notes } = runOf(scenario, pause)
    expect([problem, notes['progress checked']]).toEqual([undefined, 3])
    const progress = { windowMs: 500, okMin: 30, despite: ['pause'] } as const
    expect(runOf({ ...scenario, progress }, pause).problem?.text).toContain('From 500 to 1,000 ms')
  })

  test('does not affect a run that passes', () => {
    const { progress: _, ...unchecked } = relayScenario(10, steady)
    expect(runOf(unchecked).history).toEqual(runOf(relayScenario(10, steady)).history)
  })

  test('yields to a violation of safety, but not to an undecided check', slow, () => {
    const about = { guarantee: 'safety', steps: 0, anomaly: '', operations: [], explanation: '', reason: '' }
    const reported = (kind: Verdict['kind']) =>
      runOf({ ...ungated, check: () => ({ kind, ...about }) }).problem?.verdict
    expect([reported('violation')?.guarantee, reported('unknown')?.guarantee]).toEqual(['safety', 'progress'])
  })

  test('passes with a gate under faults', slow, () => {
    const { notes } = assertScenario({ ...gated, faults: ['pause', 'slow', 'clog'] }, { seeds: 30 })
    expect(notes['progress checked']).toBeGreaterThan(60)
  })

  test('shrinks a stall to a schedule that a gate passes, and shows the load in one column', slow, () => {
    const { run } = simulate({ ...relayScenario(Infinity, steady), faults: ['pause', 'jump'] }).failure!
    expect(run.problem?.verdict?.guarantee).toBe('progress')
    expect(run.schedule.actions.filter(({ kind }) => kind !== 'request')).toMatchObject([{ kind: 'pause' }])
    expect(runSchedule(relayScenario(10, steady), run.schedule).problem).toBeUndefined()
    expect(runText(run)).toMatch(/\n +load +n1 +n2\n/)
    expect(timelineHtml(run)).toContain('Violated: stall (progress)')
  })
})
