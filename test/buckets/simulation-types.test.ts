// Runs every built-in data type through the simulation of `buckets`.

import * as main from 'meldkit'
import { buckets } from 'meldkit/buckets'
import { memoryBackend } from 'meldkit/quorum'
import type { AnyCausalCrdt } from 'meldkit/types'
import { describe, expect, test } from 'vitest'
import { fixtures } from '../support/arbitraries'
import type { Fixture } from '../support/arbitraries/model'
import { byDepth, slow } from '../support/depth'
import { fieldOf, type Scenario } from './support/scenario'
import { editInSequence } from './support/sequential'
import { seedsOf, simulate } from './support/simulate'
import { needsStrong, subjects, withRandomEdits } from './support/subjects'
import type { Tally } from './support/world'

const guarantees = ['eventual', 'quorum', 'strong'] as const

function accepts(guarantee: Scenario['guarantee'], type: main.AnyCrdt): boolean {
  try {
    buckets({ data: fieldOf({ guarantee }, type) }, { main: memoryBackend() })
    return true
  } catch (error) {
    if (error instanceof main.InvariantError && error.code === 'schema') return false
    throw error
  }
}

/** The names of the exported functions that return a data type. */
type TypeName = {
  [Name in keyof typeof main]: (typeof main)[Name] extends (...given: never[]) => infer Made
    ? 0 extends 1 & Made
      ? never
      : [Made] extends [main.AnyCrdt]
        ? Name
        : never
    : never
}[keyof typeof main]

/** A new type is a type error here, even if `makesType` cannot guess its arguments. */
const roles = {
  ...{ pnCounter: 'run', gCounter: 'run', resettableCounter: 'run', boundedCounter: 'run' },
  ...{ enableWinsFlag: 'run', disableWinsFlag: 'run' },
  ...{ register: 'run', lwwRegister: 'run', mvRegister: 'run', maxRegister: 'run', minRegister: 'run' },
  ...{ addWinsSet: 'run', removeWinsSet: 'run', growOnlySet: 'run', causalLengthSet: 'run' },
  ...{ lwwMap: 'run', mvMap: 'run', orMap: 'run', struct: 'run', openStruct: 'run' },
  ...{ list: 'run', movableList: 'run', tree: 'run', text: 'run', richText: 'run', richDocument: 'run' },
  ...{ latticeRegister: 'run', upcast: 'run', withInitial: 'run' },
  presence: 'refused',
  dotFunType: 'a building block of custom types',
} satisfies Record<TypeName, string>

function makesType(make: unknown): boolean {
  const guesses = [[], [0], [main.text()], [{ a: main.text() }], [main.maxLattice]]
  return guesses.some(given => {
    try {
      const made = Object((make as (...given: unknown[]) => unknown)(...given))
      // A function that waits rejects wrong arguments instead of throwing.
      if (made instanceof Promise) made.catch(() => {})
      return !given.includes(made) && typeof made.join === 'function' && typeof made.edit === 'function'
    } catch {
      return false
    }
  })
}

test('every exported data type is simulated or refused', () => {
  // `toPlain` returns a copy of whatever it receives.
  const exported = Object.entries(main).flatMap(([name, make]) =>
    make !== main.toPlain && makesType(make) ? [name] : [],
  )
  expect(exported).toContain('orMap')
  expect(exported.filter(name => !(name in roles))).toEqual([])
  const simulated = new Set(subjects.map(({ name }) => name.split(' ')[0]))
  expect(Object.entries(roles).filter(([name, role]) => role === 'run' && !simulated.has(name))).toEqual([])
  expect(guarantees.filter(guarantee => accepts(guarantee, main.presence()))).toEqual([])
})

test('each type is simulated under all guarantees that accept it', () => {
  for (const subject of subjects) {
    const accepting = guarantees.filter(guarantee => accepts(guarantee, subject.type))
    expect(accepting, subject.name).toEqual(needsStrong(subject) ? ['strong'] : guarantees)
  }
})

test('edits of a tree in sequence give the value of the naive model', async () => {
  const tree = fixtures.find(({ type }) => type.tag === 'tree')!
  await editInSequence(tree, { guarantee: 'quorum', size: 3 }, 1)
})

const settings = [
  { guarantee: 'eventual', size: 3, losesData: true },
  { guarantee: 'quorum', size: 3, losesData: true, expires: true },
  { guarantee: 'eventual', size: 1, losesData: true, expires: true },
  { guarantee: 'strong', size: 3, losesData: true, rounds: 1 },
  { guarantee: 'strong', size: 1 },
] as const
const settingsFor = (type: main.AnyCrdt) => settings.filter(({ guarantee }) => accepts(guarantee, type))

async function check(scenario: Scenario, seed: number): Promise<void> {
  const name = `${scenario.subject.name}, ${scenario.guarantee} on ${scenario.size}, seed ${seed}`
  expect(await simulate({ rounds: 2, ...scenario }, seed), name).toEqual({})
}

describe('under faults', slow, () => {
  test.each(subjects.map((subject, at) => [subject.name, subject, at] as const))(
    'no change of %s is lost, doubled or restored after its deletion',
    async (_, subject, at) => {
      for (const setting of settingsFor(subject.type))
        for (const seed of seedsOf(byDepth(2, 15, 200), at)) await check({ ...setting, subject }, seed)
    },
  )

  test('servers agree after concurrent random edits of every removable fixture', async () => {
    const removable = fixtures.filter(({ type }) => accepts('eventual', type)) as Fixture<AnyCausalCrdt, unknown>[]
    for (const [at, fixture] of removable.entries())
      for (const seed of seedsOf(byDepth(1, 10, 200), at))
        await check({ ...settings[0], subject: withRandomEdits(fixture, seed) }, seed)
  })

  test('random edits in sequence give the value of the naive model, for every fixture', async () => {
    const tally: Tally = new Map()
    for (const [at, fixture] of fixtures.entries())
      for (const setting of settingsFor(fixture.type))
        for (const seed of seedsOf(byDepth(1, 5, 100), at)) await editInSequence(fixture, setting, seed, tally)
    expect(tally.get('resumed edit')).toBeGreaterThan(fixtures.length)
  })
})
