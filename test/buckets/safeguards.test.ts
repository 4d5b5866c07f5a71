// Runs `buckets` without each of its safeguards, and expects the simulation or a story to notice.

import { describe, expect, test } from 'vitest'
import { slow } from '../support/depth'
import { loadMutant, patched } from './mutants/load'
import { safeguards } from './mutants/safeguards'
import { scenarios } from './support/scenarios'
import { simulate } from './support/simulate'
import { play, type Story, stories } from './support/stories'

/** Most mutants need fewer than ten seeds. The rest is room for changes that shift the random numbers. */
const seedsMax = 500

const all = Object.entries<Story>(stories)
const checkStory = async (_: string, story: Story) => expect(await play(story)).toBe(story.expected)

test.each(all.filter(([, { isSlow }]) => !isSlow))('%s', checkStory)

test('the patches of all mutants apply', () => {
  for (const { patches } of Object.values(safeguards)) expect(patched(patches).size).toBeGreaterThan(0)
  expect(() => patched([['buckets.ts', 'no such text', '']])).toThrow('no such text')
})

describe('long stories and mutants', slow, () => {
  test.each(all.filter(([, { isSlow }]) => isSlow))('%s', checkStory)

  test('a copy without patches passes', async () => {
    const copy = await loadMutant([])
    for (const [, story] of all) if (!story.isSlow) expect(await play(story, copy)).toBe(story.expected)
    expect(await simulate(scenarios['eventual with lost data'], 1, undefined, copy)).toEqual({})
  })

  test.each(Object.entries(safeguards))('a mutant without %s is caught', async (_, mutant) => {
    const create = await loadMutant(mutant.patches)
    if ('story' in mutant) {
      const story = stories[mutant.story]
      expect(await play(story, create)).not.toBe(story.expected)
      return
    }
    const broken = new Set<string>()
    for (let seed = 1; seed <= seedsMax && !broken.has(mutant.breaks); seed++)
      for (const rule of Object.keys(await simulate(scenarios[mutant.scenario], seed, undefined, create)))
        broken.add(rule)
    expect(broken).toContain(mutant.breaks)
  })
})
