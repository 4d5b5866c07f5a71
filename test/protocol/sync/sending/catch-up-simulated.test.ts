// Peers that are far behind, in the simulator: large states travel in fragments, or only where they differ, under every
// fault.
// @module-tag slow

import { replica } from 'meldkit'
import { assertScenario, type FaultKind } from 'meldkit/simulate'
import { expect, test } from 'vitest'
import { byDepth } from '../../../support/depth'
import { tampered } from '../mutants/tampering'
import { syncScenario, Tags } from '../support/scenarios'

const seeds = byDepth(6, 6, 20_000)
const faults: readonly FaultKind[] = ['crash', 'loss', 'delay', 'reordering', 'duplication', 'replay', 'partition']

const noLog = replica(Tags, 'nobody').log

/** Replicas that keep no delta log. */
const forgetful = tampered({
  state: after => (after.replica.log === noLog ? after : { ...after, replica: { ...after.replica, log: noLog } }),
})

for (const delivery of ['causal', 'arrival'] as const)
  test(`${delivery}: all replicas converge`, () => {
    const scenario = syncScenario(`far behind, ${delivery}`, {
      delivery,
      largeEntries: 0,
      outboxMax: 1,
      operations: 30,
      tamper: forgetful,
    })
    const report = assertScenario({ ...scenario, faults }, { seeds })
    console.log(report.scenario, report.schedules, report.steps, report.messages, report.notes)
    expect(report.undecided).toBe(0)
  })
