// Shows that the checks of `rounds.test.ts` can fail.
// @module-tag search

import { expect, test } from 'vitest'
import { seed } from '../../lab/check/support/dice'
import { program } from './support/bundle'
import { runEra } from './support/era'

test('a disk that acknowledges writes too early is detected', { timeout: 300_000 }, async () => {
  const file = await program('worker')
  const result = await runEra({ file, seed, rounds: 5, isLying: true, isPowerCut: true })
  console.log(`found in round ${result.rounds}: ${result.problems[0]}`)
  expect(result.problems.join('\n')).toMatch(/is lost at|is not linearizable|violat/)
})
