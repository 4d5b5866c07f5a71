// `purge` beside the clients of earlier releases under seeded faults, and the mutants that these checks catch.
// @module-tag slow

import { verdictText } from 'meldkit/check'
import { quorumKv } from 'meldkit/quorum'
import { expect, test } from 'vitest'
import { byDepth } from '../../support/depth'
import { inVirtualTime } from '../../support/virtual-time'
import { purgeMutants } from '../mutants/purge'
import { upTo } from '../support/kv'
import { mutantBuild, releasedBuilds } from '../support/kv-builds'
import { scenarios, stageOf } from '../support/purge-scenarios'
import { noCounts, simulatePurges } from '../support/purge-simulation'

const releases = await releasedBuilds()
const released = [...releases.values()]

test('the releases with a quorumKv take part', () => {
  expect([...releases.keys()]).toEqual(expect.arrayContaining(['7355b2a', 'b8cbf21']))
})

test.each([
  [3, 2, 2],
  [4, 2, 3],
  [5, 3, 3],
  [5, 4, 2],
  [3, 1, 3],
  [1, 1, 1],
])(
  'histories are linearizable and deleted keys disappear, with %i backends, read %i and write %i',
  { tags: ['search'] },
  inVirtualTime(async (time, n, read, write) => {
    const total = noCounts()
    const seeds = upTo(byDepth(6, 60, 1000))
    for (const seed of seeds) {
      const setup = { build: quorumKv, released, sizes: [n, read, write] } as const
      const { verdict, counts, leftovers } = await simulatePurges(time, seed, setup)
      expect(verdictText(verdict), `seed ${seed}`).toBe('linearizability: ok')
      expect(leftovers, `seed ${seed}`).toEqual([])
      for (const name of Object.keys(total) as (keyof typeof total)[]) total[name] += counts[name]
    }
    for (const [name, count] of Object.entries(total)) expect(count, name).toBeGreaterThan(seeds.length / 4)
  }),
)

test.each(
  [...releases.keys()].flatMap(release =>
    (
      [
        'a tombstone that an interrupted run leaves behind does not beat a new value',
        'the promise of a running call is kept',
        'a repair heals a key that was removed during a call',
      ] as const
    ).map(name => [release, name] as const),
  ),
)(
  'with a client of %s, %s',
  inVirtualTime((time, release, name) => scenarios[name](stageOf(time, quorumKv), releases.get(release))),
)

test.each([
  'a call does not count on promises that are removed meanwhile',
  'a promise that an interrupted run leaves behind does not count by itself',
] as const)(
  'with the repair of 7355b2a, %s',
  inVirtualTime((time, name) => scenarios[name](stageOf(time, quorumKv), releases.get('7355b2a'))),
)

test.each(purgeMutants.map(mutant => [mutant.name, mutant] as const))(
  'a scenario catches %s',
  inVirtualTime(async (time, _, { patch, scenario, release = '' }) => {
    const stage = stageOf(time, await mutantBuild(patch))
    await expect(scenarios[scenario](stage, releases.get(release))).rejects.toThrow(/expected|resolved|Expected ok/)
  }),
)

test.each(purgeMutants.filter(({ isCommon }) => isCommon).map(({ name, patch }) => [name, patch] as const))(
  'the simulation catches %s',
  { tags: ['search'] },
  inVirtualTime(async (time, _, patch) => {
    const build = await mutantBuild(patch)
    let isCaught = false
    for (let seed = 1; seed <= 100 && !isCaught; seed++) {
      const { verdict, leftovers } = await simulatePurges(time, seed, { build, released, sizes: [3, 2, 2] })
      isCaught = verdict.kind === 'violation' || leftovers.length > 0
    }
    expect(isCaught).toBe(true)
  }),
)
