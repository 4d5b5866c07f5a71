// A reconnect does not list the writers that both peers have had for long, and a hash that differs loses nothing.

import { beforeAll, describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { loadMutants, rangeOf, type WithMutant } from '../../support/source-mutants'
import { mutants } from './mutants/past-writers'
import { type Scenario, scenarios } from './support/reconnects'

const quick: readonly Scenario[] = [
  'a restarted server finds what a client lacks without listing them',
  'a past writer that continues is not missed',
]

for (const [name, run] of Object.entries(scenarios)) test(name, quick.includes(name as Scenario) ? {} : slow, run)

test('every mutant still applies to the source', () => {
  for (const mutant of mutants) expect(() => rangeOf(mutant)).not.toThrow()
})

describe('in a bundle with the mutants', slow, () => {
  let withMutant: WithMutant<{ readonly scenarios: typeof scenarios }>
  beforeAll(async () => {
    withMutant = await loadMutants('test/protocol/outbox/support/reconnects.ts', mutants)
  })

  test('a scenario passes while no mutant is on', () => withMutant(undefined, all => all.scenarios[quick[0]!]()))

  test.for(mutants.map(({ name, scenario }) => [name, scenario] as const))(
    'a scenario fails if %s',
    ([name, scenario]) =>
      expect(withMutant(name, all => all.scenarios[scenario]())).rejects.toMatchObject({ name: 'AssertionError' }),
  )
})
