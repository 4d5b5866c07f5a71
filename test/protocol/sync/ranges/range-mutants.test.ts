// The laws of range comparison and fragments catch injected bugs.
// @module-tag slow

import {
  type AnyCrdt,
  addWinsSet,
  change,
  type Delta,
  diff,
  emptyContext,
  encode,
  merge,
  replica,
  type State,
} from 'meldkit'
import { expect, test } from 'vitest'
import { hashWriter } from '../../../../src/codec/hash-writer'
import type { AnyChamp } from '../../../../src/core/collections/champ'
import type { Assembly, Fragments } from '../../../../src/protocol/sync/core/transfer-state'
import {
  assembled,
  assemblyOf,
  encodeHead,
  fragmentsOf,
  nextFragment,
  withFragment,
} from '../../../../src/protocol/sync/fragments/fragment'
import { fingerprinterOf, samePrint } from '../../../../src/protocol/sync/ranges/fingerprint'
import { history, typeOf } from '../../../codec/golden'
import { findOut, type RangeSteps, rightSteps } from '../support/ranges'
import { same } from '../support/same'

const names = ['addWinsSet', 'lwwMap', 'orMapOfCounters', 'removeWinsSet', 'openStruct', 'pnCounter']

/** Pairs of versions of one history, of several types. */
function* pairs(): Generator<readonly [type: AnyCrdt, own: Delta<AnyCrdt>, other: Delta<AnyCrdt>]> {
  for (const name of names)
    for (let seed = 1; seed <= 4; seed++) {
      const versions = history(name, 900 + seed, 10 + 5 * seed).slice(0, 3) as readonly Delta<AnyCrdt>[]
      for (const own of versions) for (const other of versions) if (own !== other) yield [typeOf(name), own, other]
    }
  yield largePair() as unknown as readonly [AnyCrdt, Delta<AnyCrdt>, Delta<AnyCrdt>]
}

/** Two versions of a set that needs several queries. */
function largePair() {
  const Tags = addWinsSet<string>()
  const [one] = change(Tags, replica(Tags, 'alice'), tags => {
    for (let i = 0; i < 300; i++) tags.add(`tag ${i}`)
  })
  return [Tags, one, change(Tags, replica(Tags, 'bob', one), tags => tags.remove('tag 7'))[0]] as const
}

/** Returns true if the peer's version is reconstructed, the exact difference is sent, and both replicas converge. */
function holds(type: AnyCrdt, own: Delta<AnyCrdt>, other: Delta<AnyCrdt>, steps: RangeSteps): boolean {
  const { theirs } = findOut(type, own, other, steps)
  if (theirs === undefined) return false
  if (!same(type, theirs, other) || JSON.stringify(theirs.ahead) !== JSON.stringify(other.ahead)) return false
  const both = merge(type, own, other)
  return (
    same(type, merge(type, own, diff(type, theirs, own)), both) &&
    same(type, merge(type, other, diff(type, own, theirs)), both)
  )
}

const mutants: readonly (readonly [name: string, steps: Partial<RangeSteps>])[] = [
  [
    'removals that arrive before their targets are forgotten',
    {
      take(...args) {
        const next = rightSteps.take(...args)
        return { ...next, head: { ...next.head!, ahead: emptyContext() } }
      },
    },
  ],
  [
    'entries that the peer has removed are kept',
    {
      found(asker) {
        const found = rightSteps.found(asker)
        const state =
          found &&
          (asker.type.join(asker.own.state, found.state, emptyContext(), emptyContext(), null) as typeof found.state)
        return found && { ...found, state: state as State<typeof asker.type> }
      },
    },
  ],
  [
    'the peer is assumed to have our causal context',
    {
      found: asker => {
        const found = rightSteps.found(asker)
        return found && { ...found, seen: asker.own.seen, chains: asker.own.chains }
      },
    },
  ],
  [
    'only additions are applied',
    {
      take(asker, answer, head, limits) {
        const next = rightSteps.take(asker, answer, head, limits)
        const state = asker.type.join(asker.state, next.state, emptyContext(), emptyContext(), null)
        return { ...next, state: state as State<typeof asker.type> }
      },
    },
  ],
  [
    'the comparison stops after the first answer',
    { take: (...args) => ({ ...rightSteps.take(...args), pending: [] }) },
  ],
]

test('the real steps keep the law', () => {
  for (const [type, own, other] of pairs()) expect(holds(type, own, other, rightSteps)).toBe(true)
})

test.each(mutants)('%s: is caught', (_, steps) => {
  const seen = [...pairs()].some(([type, own, other]) => !holds(type, own, other, { ...rightSteps, ...steps }))
  expect(seen).toBe(true)
})

test('the last fragment alone does not complete a state', () => {
  const accepting = (assembly: Assembly<AnyCrdt>) => (assembly.count === undefined ? undefined : assembly.version)
  let differ = 0
  for (const [type, version] of pairs()) {
    let assembly = assemblyOf(type, encodeHead(type, version))
    let rest: Fragments<AnyCrdt> | undefined = { ...fragmentsOf(type, version), entries: 1 }
    for (let i = 0; rest !== undefined; i++) {
      const [bytes, next]: readonly [Uint8Array, Fragments<AnyCrdt> | undefined] = nextFragment<AnyCrdt>(rest)
      rest = next && { ...next, entries: 1 }
      if (i !== 1) assembly = withFragment(assembly, i, rest === undefined, bytes)
    }
    const whole = assembled(assembly)
    if (whole !== undefined) expect(encode(type, whole)).toEqual(encode(type, version))
    const wrong = accepting(assembly)
    if (wrong !== undefined && !same(type, wrong, version)) differ++
  }
  expect(differ).toBeGreaterThan(0)
})

test('fingerprints distinguish maps that a sum or XOR of entries would confuse', () => {
  const type = typeOf('growOnlySet')
  const { node, entry } = fingerprinterOf(type)
  const seen = new Map<string, string>()
  for (let seed = 1; seed <= 40; seed++)
    for (const { state } of history('growOnlySet', seed, 12)) {
      const { low, high } = node(state as AnyChamp)
      const writer = hashWriter(9)
      type.write(writer, state)
      const known = seen.get(`${low} ${high}`)
      expect(known === undefined || known === String(writer.hash())).toBe(true)
      seen.set(`${low} ${high}`, String(writer.hash()))
    }
  expect(seen.size).toBeGreaterThan(100)
  // An entry's fingerprint covers both key and value.
  expect(samePrint(entry('a', true), entry('b', true))).toBe(false)
})
