import { beforeAll, describe, expect, test } from 'vitest'
import { seed as firstSeed } from '../../lab/check/support/dice'
import { byDepth, slow } from '../../support/depth'
import { loadMutants, rangeOf, type WithMutant } from '../../support/source-mutants'
import { mistakes } from './mistakes'
import { type Counts, followSchedule, noCounts } from './traces'

/** A run of named files allows a test only a minute, which a busy machine can exceed. */
const patient = { ...slow, timeout: byDepth(600_000, 600_000, 3_600_000) }

const seedsFrom = (first: number, length: number) => Array.from({ length }, (_, at) => first + at)

function followAll(seeds: readonly number[], follow = followSchedule): Counts {
  const total = { ...noCounts }
  for (const seed of seeds)
    try {
      for (const [name, count] of Object.entries(follow(seed))) total[name as keyof Counts] += count
    } catch (cause) {
      throw new Error(`The schedule with the seed ${seed} fails.`, { cause })
    }
  return total
}

test('real nodes follow the specification on a few schedules', () => {
  expect(followAll([1, 2, 3]).repairs).toBeGreaterThan(0)
})

/** Less than half of what 300 schedules reach on average. */
const minimum: Counts = {
  repairs: 250,
  drops: 100,
  restores: 150,
  finishedResets: 100,
  resetsWithPendingChanges: 90,
  resetsThatLoseChanges: 70,
  resetsThatRegainChanges: 20,
  resetsThatOverturnChanges: 2,
  resetsCutByBreaks: 25,
  resetsCutByCrashes: 35,
}

test('real nodes follow the specification on random schedules, which reach every kind of reset', patient, () => {
  const counts = followAll(seedsFrom(firstSeed, byDepth(300, 2000, 30_000)))
  for (const name of Object.keys(minimum) as (keyof Counts)[])
    expect.soft(counts[name], name).toBeGreaterThanOrEqual(minimum[name])
})

test('every mistake still applies to the source', () => {
  for (const mistake of mistakes) rangeOf(mistake)
})

describe('a schedule fails', slow, () => {
  let withMistake: WithMutant<{ followSchedule: typeof followSchedule }>
  beforeAll(async () => {
    withMistake = await loadMutants('test/system/specification/traces.ts', mistakes)
  })

  // The test above shows that the same schedules pass without a mistake.
  test.each(mistakes.map(({ name }) => name))('if %s', async name => {
    const result = withMistake(name, bundle => followAll(seedsFrom(firstSeed, 300), bundle.followSchedule))
    await expect(result).rejects.toThrow('fails')
  })
})
