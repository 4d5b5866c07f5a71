// Every injected bug is found within its budget of schedules.
// @module-tag slow
// @module-tag search

import { runSchedule, scheduleOf } from 'meldkit/simulate'
import { afterAll, expect, test } from 'vitest'
import { byDepth } from '../../support/depth'
import { syncMutants } from './mutants/mutants'
import { syncScenario } from './support/scenarios'

/** The report shows the mean over this many finds. */
const times = byDepth(1, 1, 20)
const lines: string[] = []

for (const { name, within, options, known } of syncMutants) {
  test(`${name}: is seen within ${within} schedules`, () => {
    const scenario = syncScenario(name, options)
    let schedules = 0
    let found = 0
    const kinds = new Set<string>()
    while (found < times && schedules < within * times) {
      const { problem } = runSchedule(scenario, scheduleOf(scenario, ++schedules))
      if (problem === undefined) continue
      found++
      kinds.add(problem.kind)
    }
    const mean = (schedules / Math.max(1, found)).toFixed(1)
    const elsewhere = known === undefined ? '' : `; ${(4000 / Math.max(...known)).toFixed(1)} elsewhere`
    lines.push(`  ${mean.padStart(6)}: ${name} (${[...kinds].join(', ')}${elsewhere})`)
    expect(found).toBe(times)
  })
}

afterAll(() => console.log(`Mean schedules until a mistake shows:\n${lines.join('\n')}`))
