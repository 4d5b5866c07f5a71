// The seeded simulation of `buckets` under faults. docs/internals/testing.md describes it.

import { describe, expect, test } from 'vitest'
import { byDepth, slow } from '../support/depth'
import type { Scenario } from './support/scenario'
import { scenarios } from './support/scenarios'
import { seedsOf, simulate } from './support/simulate'
import type { Tally } from './support/world'

const all = Object.entries<Scenario>(scenarios)

async function check([name, scenario]: (typeof all)[number], seed: number, tally?: Tally): Promise<void> {
  expect(await simulate(scenario, seed, tally), `${name}, seed ${seed}`).toEqual({})
}

test.each(['eventual with expiry and lost data', 'quorum with two versions', 'strong with emptied servers'] as const)(
  'a short run keeps all promises: %s',
  name => check([name, { ...scenarios[name], rounds: 2 }], 1),
)

test('a seed repeats its run', slow, async () => {
  const tallies: Tally[] = [new Map(), new Map()]
  for (const tally of tallies) await simulate({ ...scenarios['quorum with lost data'], rounds: 1 }, 2, tally)
  expect(tallies[0]).toEqual(tallies[1])
})

const combined = (firsts: readonly string[], seconds: readonly string[]): string[] =>
  firsts.flatMap(first => seconds.map(second => `${first} ${second}`))

const everywhere = [
  ...combined(['lost', 'muted', 'resent', 'late'], ['read', 'scan', 'write', 'remove']),
  ...combined(['add', 'delete'], ['ok', 'failed', 'unknown']),
  ...combined(['resumed add', 'resumed delete'], ['ok', 'unknown']),
  ...combined(['read', 'repair', 'look'], ['ok', 'failed']),
  ...combined(['list of'], ['0 keys', '1 keys', '2 keys']),
  ...combined(['resume'], ['in the same instance', 'in another instance', 'with a stale operation', 'after ok']),
  ...combined(['cold', 'shared'], ['instance']),
  ...combined(['two'], ['resumes at once', 'repairs at once']),
  'request across a partition',
  'restart',
  'emptied server',
  'change right after a crash',
  'call during a removal',
  'key created again after its removal',
  'instance of the older program',
]
const merging = [
  ...everywhere,
  ...combined(['change', 'deletion', 'expiry'], ['that had to be visible']),
  ...combined(['key'], ['copied by a repair', 'expired by a repair']),
  'rollback',
]
/** The events that the runs of each guarantee must reach. */
const required = {
  eventual: merging,
  quorum: [...merging, 'clock far ahead', 'clock far behind'],
  strong: everywhere,
}

describe('many runs', slow, () => {
  test.each(Object.entries(required))('%s buckets keep their promises under every fault', async (guarantee, events) => {
    const tally: Tally = new Map()
    const seeds = seedsOf(guarantee === 'strong' ? byDepth(15, 150, 2000) : byDepth(25, 250, 4000))
    for (const named of all.filter(([, scenario]) => scenario.guarantee === guarantee))
      for (const seed of seeds) await check(named, seed, tally)
    expect(events.filter(event => (tally.get(event) ?? 0) < 3)).toEqual([])
  })
})
