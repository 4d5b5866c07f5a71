// Synchronization under every fault; a long run has several hundred times as many schedules.
// @module-tag slow

import { addReports, assertScenario, type SimulationReport } from 'meldkit/simulate'
import { expect, test } from 'vitest'
import { byDepth } from '../../support/depth'
import { type SyncScenarioOptions, syncScenario } from './support/scenarios'

const seeds = byDepth(24, 24, 8000)

/** Bounds so small that all are reached. */
const small = { outboxMax: 1, windowBytes: 120, heldBytesMax: 60 }
const clusters: readonly (readonly [name: string, options: SyncScenarioOptions])[] = [
  ['causal, all faults', { delivery: 'causal' }],
  ['causal, disks keep what they promise', { delivery: 'causal', faults: 'honest' }],
  ['causal, small bounds', { delivery: 'causal', faults: 'honest', ...small }],
  ['on arrival, all faults', { delivery: 'arrival' }],
  ['on arrival, disks keep what they promise', { delivery: 'arrival', faults: 'honest' }],
  ['on arrival, small bounds', { delivery: 'arrival', faults: 'honest', ...small }],
  ['causal, five nodes', { delivery: 'causal', nodes: 5 }],
]

/** The rare branches that the runs must reach to be meaningful. */
const rare = [
  'changes since',
  'early interval dropped',
  'full-state fallback',
  'gap in delta interval',
  'peer restarted',
  'old session dropped',
  'sent again',
]

let all: SimulationReport | undefined
for (const [name, options] of clusters) {
  test(name, () => {
    const report = assertScenario(syncScenario(name, options), { seeds: options.nodes === 5 ? seeds >> 2 : seeds })
    all = all === undefined ? report : addReports(all, report)
    expect(report.undecided).toBe(0)
  })
}

test('every rare state is reached', () => {
  expect(Object.keys(all?.notes ?? {})).toEqual(expect.arrayContaining(rare))
})
