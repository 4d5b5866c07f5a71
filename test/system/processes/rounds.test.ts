// Three processes with stores over WebSocket are killed and partitioned at random. Their histories must pass the
// simulator's checks. `test/system/processes/support/soak.ts` runs the same for longer.
// @module-tag search

import { beforeAll, expect, test } from 'vitest'
import { seed } from '../../lab/check/support/dice'
import { program } from './support/bundle'
import { runEra } from './support/era'

let file = ''
beforeAll(async () => {
  file = await program('worker')
})

test.each([0, 1])(
  'five rounds of kills and cuts, era %i',
  async number => {
    const result = await runEra({ file, seed: seed + number, rounds: 5, isReplacing: number === 1 })
    console.log(JSON.stringify(result))
    expect(result.problems).toEqual([])
    expect(result.majority).toBeGreaterThan(20)
  },
  600_000,
)
