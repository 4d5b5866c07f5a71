// Staleness as predicted from latencies against plain quorums in the simulator: without repair the two agree within
// three standard errors.
// @module-tag slow

import { freshProbability, staleness } from 'meldkit'
import { expect, test } from 'vitest'
import { byDepth } from '../../support/depth'
import { freshReads, networkMs } from '../support/pbs'

const runs = byDepth(400, 2000, 40_000)
const way = { kind: 'uniform', fromMs: networkMs[0], toMs: networkMs[1] } as const
const latencies = { write: way, ack: way, request: way, response: way }

test.each([
  [1, 1],
  [1, 2],
  [2, 1],
  [2, 2],
])('R = %i and W = %i of 3: as predicted from the latencies, at 0, 4 and 10 ms', (r, w) => {
  const estimate = staleness({ n: 3, r, w, latencies, trials: 20_000, seed: 5 })
  for (const afterMs of [0, 4, 10]) {
    const fresh = freshReads(r, w, afterMs, runs)
    const predicted = freshProbability(estimate, { afterMs })
    const spread = predicted * (1 - predicted)
    const error = Math.sqrt(spread / runs + spread / 20_000)
    expect(
      Math.abs(fresh / runs - predicted),
      `at ${afterMs} ms: ${fresh / runs}, predicted ${predicted}`,
    ).toBeLessThanOrEqual(3 * error)
  }
})
