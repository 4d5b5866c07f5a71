// Compares plain quorum operations with a naive count of the same answers, which catches their mutants.

import { describe, expect, test } from 'vitest'
import { byDepth, slow } from '../../support/depth'
import { countingMutants } from '../mutants/counting'
import { type Change, differenceAt } from '../support/naive-count'

const from = Number(process.env.MELDKIT_SEED ?? 20260101) % 1_000_000_000
const seeds = byDepth(1000, 5000, 200_000)

/** Returns the mean number of runs needed to detect a mutant. */
function runsToFind(change: Change, runs: number): number | undefined {
  let found = 0
  let last = 0
  for (let i = 1; i <= runs && found < 5; i++) {
    if (differenceAt(from + i, change) === undefined) continue
    found++
    last = i
  }
  return found === 0 ? undefined : last / found
}

test('an operation has the outcome of a naive count, as soon as that is certain', slow, () => {
  for (let i = 1; i <= seeds; i++) expect(differenceAt(from + i)).toBeUndefined()
})

describe('a mistake in counting is found', () => {
  test.each(Object.keys(countingMutants))('one that %s, within 1,000 runs', name => {
    const runs = runsToFind(countingMutants[name]!, 1000)
    console.log(`${name}: one in ${runs?.toFixed(1)} runs`)
    expect(runs).toBeDefined()
  })
})
