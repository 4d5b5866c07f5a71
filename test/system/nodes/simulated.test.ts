// Whole nodes under faults: durability, convergence, causal order and linearizable strong data. This file runs a few
// schedules. check-nodes.ts runs 60,000 (a tenth in CI), and searches for all injected bugs.
// @module-tag slow
// @module-tag search

import { runSchedule, scheduleOf } from 'meldkit/simulate'
import { afterAll, describe, expect, test } from 'vitest'
import { byDepth, isLong } from '../../support/depth'
import { allMistakes } from './mutants'
import { nodeGaps } from './support/node-gaps'
import { allScenarios } from './support/scenarios'

describe('correct nodes pass', () => {
  test.each(allScenarios.map(scenario => [scenario.name, scenario] as const))('%s', (_, about) => {
    const { scenario } = about
    const seeds = Math.ceil(isLong ? 600 * about.share : about.share)
    for (let seed = 1; seed <= seeds; seed++) {
      const { problem } = runSchedule(scenario, scheduleOf(scenario, seed))
      if (problem !== undefined && !(about.mayStall === true && problem.kind === 'settle')) {
        expect.fail(`seed ${seed}: ${problem.text}`)
      }
    }
  })
})

describe('an injected bug is found', () => {
  const rows: string[] = []
  afterAll(() => console.info(`schedules to detection:\n${rows.join('\n')}`))
  test.each(allMistakes.filter(({ isRare }) => isLong || isRare !== true))('$name', mutant => {
    const { name, within } = mutant
    const { found, schedules } = nodeGaps(mutant, byDepth(1, 1, 5), isLong ? within * 5 : within)
    rows.push(`${found === 0 ? `none in ${schedules}` : Math.round(schedules / found)} ${name}`)
    expect(found).toBeGreaterThan(0)
  })
})
