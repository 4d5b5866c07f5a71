// Shows that the stories and the traces would notice mistakes in the protocol.

import { beforeAll, describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { loadMutants, rangeOf, type WithMutant } from '../../support/source-mutants'
import { faults } from './faults'
import { readStory, storyNames } from './files'
import type * as players from './players'

test('every fault still applies to the source, and names a story', () => {
  for (const fault of faults) {
    rangeOf(fault)
    expect(storyNames).toContain(fault.story)
  }
})

describe('in a bundle with the faults', slow, () => {
  const seeds = Array.from({ length: 300 }, (_, at) => at + 1)
  let withFault: WithMutant<typeof players>
  beforeAll(async () => {
    withFault = await loadMutants('test/system/stories/players.ts', faults)
  })

  test('all stories play as recorded while no fault is on', async () => {
    for (const text of storyNames.map(readStory))
      expect(await withFault(undefined, ({ play }) => play(text))).toEqual({ text, failures: [], strayComments: [] })
  })

  test.for(faults.map(({ name, story }) => [story, name] as const))(
    'story %s fails if %s',
    async ([story, name], { annotate }) => {
      const { failures } = await withFault(name, ({ play }) => play(readStory(story)))
      expect(failures).not.toEqual([])
      await annotate(failures[0]!)
    },
  )

  test.for(faults.flatMap(({ name, breaksTraces }) => (breaksTraces ? name : [])))(
    'a trace leaves the specification if %s',
    async (name, { annotate }) => {
      const seed = await withFault(name, ({ followSchedule }) => seeds.find(each => throws(() => followSchedule(each))))
      expect(seed).toBeDefined()
      // The same schedule passes without the fault.
      await withFault(undefined, ({ followSchedule }) => followSchedule(seed!))
      await annotate(`seed ${seed}`)
    },
  )
})

function throws(run: () => unknown): boolean {
  try {
    run()
    return false
  } catch {
    return true
  }
}
