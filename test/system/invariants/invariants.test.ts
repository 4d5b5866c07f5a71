// Each invariant is stated in the source, and fails for a mistake there. The models check that it holds.
// Some functions have a comment with `Invariant:` too. Those span many steps or nodes, so the oracles check them.

import { readFileSync } from 'node:fs'
import { beforeAll, describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { filesIn, root } from '../../support/source'
import { loadMutants, rangeOf, type WithMutant } from '../../support/source-mutants'
import { areas } from './checker'
import { mutants } from './mutants'
import type { Run } from './mutants/mutant'

/** Returns the first sentence of each paragraph that starts with `Invariant:`, in a file or folder of src/. */
function sentencesIn(path: string): string[] {
  if (path.endsWith('/')) return filesIn(`src/${path}`, '.ts').flatMap(file => sentencesIn(path + file))
  const text = readFileSync(`${root}src/${path}`, 'utf8').replace(/\s*\n\s*\*(?!\/) ?/g, ' ')
  return [...text.matchAll(/Invariant: (.*?\.)\s/g)].map(([, sentence]) => sentence!)
}

test.each(areas)('the invariants that $statedIn state are those that the models check', ({ statedIn, invariants }) => {
  expect(statedIn.flatMap(sentencesIn).sort()).toEqual(Object.keys(invariants).sort())
})

test('each invariant has a mutant that applies to the source', () => {
  expect(Object.keys(mutants).sort()).toEqual(areas.flatMap(({ invariants }) => Object.keys(invariants)).sort())
  for (const mutant of Object.values(mutants)) rangeOf(mutant)
})

describe('the checker reports it if', slow, () => {
  let withMutant: WithMutant<{ readonly mutants: typeof mutants }>
  /** The runs that have passed without a mistake. */
  const passed = new Set<Run>()
  beforeAll(async () => {
    withMutant = await loadMutants('test/system/invariants/mutants/index.ts', Object.values(mutants))
  }, 600_000)

  for (const [sentence, { name, run }] of Object.entries(mutants))
    test(name, async () => {
      const findingsWith = (mutant?: string) => withMutant(mutant, bundle => bundle.mutants[sentence]!.run())
      if (!passed.has(run)) expect(await findingsWith(), 'without the mistake').toEqual([])
      passed.add(run)
      expect(await findingsWith(name)).toContainEqual(expect.stringContaining(sentence))
    })
})
