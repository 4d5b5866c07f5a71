// Runs before every test file: one seed for all properties, so that a run can be repeated. `npm test` takes the fixed
// one, `npm test -- --random` a random one that it prints, and MELDKIT_SEED any.

import { appendFileSync } from 'node:fs'
import fc from 'fast-check'
import { afterAll, beforeEach, expect, vi } from 'vitest'
import { turn } from '../scripts/turns.mjs'
import { byDepth } from './support/depth'
import { skipUntilTurn } from './support/turns'

const seed = Number(process.env.MELDKIT_SEED ?? 20260101)
if (!Number.isInteger(seed)) throw new Error(`MELDKIT_SEED must be an integer, got "${process.env.MELDKIT_SEED}".`)

fc.configureGlobal({ seed, numRuns: byDepth(30, 100, 2000) })

if (turn !== undefined) beforeEach(({ task, skip }) => skipUntilTurn(task, skip))

// As for tests: machines are slow at times.
vi.setConfig({ hookTimeout: 60_000 })

// `npm run mutate` turns one mutant on. Without one, the run records which mutants each file reaches.
if (process.env.MELDKIT_MUTANTS !== undefined && process.env.MELDKIT_SWEEP === undefined) {
  const active = Number(process.env.MELDKIT_MUTANT)
  const reached = new Set<number>()
  Object.assign(globalThis, {
    __isMutant: (id: number) => reached.add(id) && id === active,
    // Stands in for parentheses, which would continue the previous line in code without semicolons.
    __same: (value: unknown) => value,
  })
  afterAll(() => {
    const line = JSON.stringify([expect.getState().testPath, [...reached]])
    if (Number.isNaN(active)) appendFileSync(`${process.env.MELDKIT_MUTANTS}/reached.jsonl`, `${line}\n`)
  })
}
