// Plain quorum reads and writes under faults: what they guarantee, what they do not, and the mistakes that are found.

import type { QuorumPolicy } from 'meldkit'
import { addReports, runSchedule, type SimulationReport, scheduleOf, simulate } from 'meldkit/simulate'
import { describe, expect, test } from 'vitest'
import { byDepth, isLong, slow } from '../../support/depth'
import { plainMutants } from '../mutants/plain-quorums'
import { hinting } from '../support/moving-plain'
import { isLinearizable, isMonotonic } from '../support/plain-checks'
import { type PlainOptions, plainScenario } from '../support/plain-register'

const seeds = byDepth(30, 150, 20_000)
const from = 1

const awaited: Partial<QuorumPolicy> = { repair: 'awaited' }
const withStandIns: PlainOptions = { guesses: true, standIns: 2 }

/** Returns the mean number of schedules needed to detect a mutant. */
function schedulesToFind(options: PlainOptions, most: number, finds = byDepth(1, 1, 10)): number | undefined {
  const scenario = plainScenario(options)
  let [found, run] = [0, 0]
  while (run < most && found < finds) {
    const report = simulate(scenario, { from: from + run, seeds: most - run, shrink: false })
    run += report.schedules
    if (report.failure !== undefined && report.failure.problem.kind !== 'check')
      throw new Error(report.failure.problem.text)
    if (report.failure !== undefined) found++
  }
  return found === 0 ? undefined : run / found
}

describe('guarantees', () => {
  const reports: SimulationReport[] = []
  const cases: Readonly<Record<string, PlainOptions>> = {
    'a majority for reads and writes is regular without any repair': {},
    'also when repair goes on in the background': { policy: { repair: 'background' } },
    'also when a read asks two at first': { policy: { atOnce: 2 } },
    'also for R = 1 and W = 3': { r: 1, w: 3 },
    'also when clients think that some are down, rightly or not': { guesses: true },
    'also with stand-ins that keep hints, which do not count': withStandIns,
    'also while its members change to others': { moves: true },
    'also with stand-ins that keep hints for members that are replaced': { moves: true, guesses: true, standIns: 1 },
    'it is linearizable when repair is awaited': { policy: awaited, check: isLinearizable },
    'also with stand-ins': { ...withStandIns, policy: { ...awaited, atOnce: 2 }, check: isLinearizable },
    'also while its members change': { moves: true, policy: awaited, check: isLinearizable },
    'reads are monotonic with unordered client timestamps, and a retry keeps its version': {
      stamps: true,
      policy: awaited,
      check: isMonotonic,
    },
  }

  test.each(Object.keys(cases))('%s', slow, name => {
    const report = simulate(plainScenario(cases[name]!), { from, seeds })
    expect(report.failure?.problem.text).toBeUndefined()
    expect(report.undecided).toBe(0)
    reports.push(report)
  })

  test('a stand-in whose replay is refused adopts the later epoch, and drops the hint: seed 2742', () => {
    const scenario = plainScenario({ moves: true, guesses: true, standIns: 1 })
    expect(runSchedule(scenario, hinting(scheduleOf(scenario, 2742))).problem).toBeUndefined()
  })

  // Reads the reports of the cases above, so it needs the same tags.
  test('all rare states were reached', slow, () => {
    const { notes } = reports.reduce(addReports)
    console.log(`rare states: ${JSON.stringify(notes)}`)
    const rare = ['quorum refused', 'repair sent', 'hint sent', 'hint stored', 'hint replayed', 'hint expired']
    for (const note of [...rare, 'late answer', 'one more asked']) expect(notes, note).toHaveProperty([note])
  })
})

describe('expected anomalies', slow, () => {
  test('R = 1 and W = 2 of three read stale: seed 13', () => {
    const { failure } = simulate(plainScenario({ r: 1, w: 2 }), { from: 13, seeds: 1 })
    expect(failure?.problem.verdict).toMatchObject({ kind: 'violation', anomaly: 'stale read' })
    // Shrunk to a write, a newer one, and the read that misses it.
    expect(failure?.run.history.length).toBeLessThanOrEqual(4)
  })

  test('sloppy counting reads stale although R + W is more than N: seed 2', () => {
    const sloppy: PlainOptions = { ...withStandIns, policy: { counting: 'sloppy' } }
    const { failure } = simulate(plainScenario(sloppy), { from: 2, seeds: 1 })
    expect(failure?.problem.verdict).toMatchObject({ kind: 'violation', anomaly: 'stale read' })
  })
})

describe('mistakes', () => {
  test.each(plainMutants.filter(({ isRare }) => isLong || isRare !== true))(
    '$name is found within $within schedules',
    { ...slow, timeout: byDepth(60_000, 60_000, 900_000) },
    ({ name, within, known, options }) => {
      const schedules = schedulesToFind(options, isLong ? within * 10 : within)
      console.log(`${name}: one in ${schedules?.toFixed(0)} schedules (listed: ${known ?? '-'})`)
      expect(schedules).toBeDefined()
    },
  )
})
