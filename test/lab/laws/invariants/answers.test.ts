// `checkInvariant` on rules whose answers are known.
// @module-tag slow
// @module-tag search

import { describe, expect, test } from 'vitest'
import { byDepth } from '../../../support/depth'
import { guarantees } from './guarantee-rules'
import { mixedInputs } from './input-rules'
import { limits } from './limit-rules'
import { bailis, hardToFind, type KnownRule, type Limits, operationsIn, seats } from './rules'
import { workflows } from './workflow-rules'

function expectAnswer({ check, needs, together = [], operations }: KnownRule, options: Limits): void {
  const report = check(options)
  const kind = Object.keys(needs).length === 0 ? 'holds' : 'violated'
  const { story } = report
  expect(report, story).toMatchObject({ kind, together, untested: [], seed: options.seed })
  expect(report.needs, story).toEqual(needs)
  if (operations !== undefined) expect(operationsIn(report), story).toBe(operations)
}

const seeds = Array.from({ length: byDepth(1, 5, 200) }, (_, i) => i + 1)
/** At the lowest test depth, a small search must be enough. */
const effort = byDepth<Limits>({ histories: 200, prefixMax: 120 }, {}, {})

/** At the lowest test depth, only `search.test.ts` covers these rules. */
const more = { 'hard to find': hardToFind }

describe.each(
  Object.entries({ 'Bailis et al.': bailis, guarantees, ...byDepth<Partial<typeof more>>({}, more, more) }),
)('%s', (_, rules) => {
  test.each(Object.entries(rules))('%s', (_, rule) => {
    for (const seed of seeds) expectAnswer(rule, { ...effort, seed })
  })
})

describe.each(Object.entries({ limits, workflows, 'mixed inputs': mixedInputs }))('default options: %s', (_, rules) => {
  // At the lowest test depth, the rules take turns with the five seeds.
  const runs = Object.entries(rules).flatMap(([name, rule], at) =>
    byDepth([1 + (at % 5)], seeds, seeds.slice(0, 20)).map(seed => [name, seed, rule] as const),
  )
  test.each(runs)('%s, seed %i', { timeout: 300_000 }, (_, seed, rule) => expectAnswer(rule, { seed }))
})

test('the default search reaches a limit of 100', () => {
  expectAnswer(seats(100), { seed: 1 })
})
