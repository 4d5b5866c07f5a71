// Transactions stay whole, and their reports stay right, while users and tabs compete for the same rows.
//
// `MELDKIT_CONTENTION_SEED=7` prints the story of one seed.
// @module-tag slow
// @module-tag search

import { expect, onTestFinished, test } from 'vitest'
import * as settleStep from '../../../src/protocol/outbox/rejections/rebase-entry'
import { byDepth } from '../../support/depth'
import { runContention } from './contention'
import { replacing } from './mutants'
import { seedsFrom } from './search'

const only = process.env.MELDKIT_CONTENTION_SEED
/** Each has found a fault between tabs. */
const hardSeeds = [121, 733, 959, 1126, 1267, 2197, 2609, 2704, 4062]

test('all seeded runs keep transactions whole and report them correctly', {
  timeout: byDepth(60_000, 600_000, 3_600_000),
}, async () => {
  const findings: string[] = []
  for (const seed of only ? [Number(only)] : [...seedsFrom(1, byDepth(11, 110, 5000)), ...hardSeeds])
    findings.push(...(await runContention(seed, only ? console.log : undefined)))
  expect(findings).toEqual([])
})

test('the search catches a client that treats a failed rebase as a final rejection', async () => {
  onTestFinished(replacing(settleStep, 'rebasedOrVetoed', () => settleStep.rebased)())
  for (const seed of seedsFrom(22, 200)) if ((await runContention(seed)).length > 0) return
  expect.fail('No seed shows the mistake.')
})
