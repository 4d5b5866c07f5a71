// Whole nodes under faults, where every message takes about 200 ms and every write up to 300 ms.
// @module-tag slow

import { runSchedule, scheduleOf } from 'meldkit/simulate'
import { expect, test } from 'vitest'
import { byDepth } from '../../support/depth'
import { nodeCluster } from './support/node-cluster'
import { contendedStrong, guardedStrong, memberScenario } from './support/scenarios'

const slow = { durationMs: 20_000, timeoutMs: 120_000, operations: 6 }

test.each([
  ['many clients change one register', contendedStrong],
  ['some clients may only read', guardedStrong],
  ['members change', memberScenario],
])('strong data stays linearizable and answers while %s', (name, options) => {
  const scenario = nodeCluster(name, { ...options, ...slow })
  for (let seed = 1; seed <= byDepth(2, 20, 200); seed++) {
    const schedule = scheduleOf(scenario, seed)
    const rates = { ...schedule.rates, networkUs: [150_000, 250_000], diskUs: [1000, 300_000] } as const
    const { problem } = runSchedule(scenario, { ...schedule, rates })
    // A member that was removed may never answer.
    if (options !== memberScenario || problem?.kind !== 'settle') expect(problem?.text, `seed ${seed}`).toBeUndefined()
  }
})
