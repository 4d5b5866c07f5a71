// The laws pass a correct type that cannot do everything, report what they skip, and still catch broken types.

import fc from 'fast-check'
import {
  type AnyCrdt,
  addWinsSet,
  facetsOf,
  type Json,
  type Lattice,
  latticeRegister,
  maxLattice,
  struct,
} from 'meldkit'
import { type AnySubject, brokenLaws, checkLaws, interpret, laws, lawTests, twoVersions } from 'meldkit/laws'
import { describe, expect, test } from 'vitest'
import { fixtures } from '../../support/arbitraries'
import { byDepth, slow } from '../../support/depth'
import { mutants } from '../../support/mutants'

const histories = byDepth(10, 100, 500)
const optional = laws.filter(({ name }) => name === 'reconcile' || name === 'inverse')
const withoutHints = ({ reconciles: _, undoes: __, ...subject }: AnySubject): AnySubject => subject
const broken = (subject: AnySubject, among = laws) =>
  checkLaws(subject, { histories: 300, shrink: false, laws: among }).issues.map(({ law }) => law)

function subjectOf<S extends Json>(bottom: S, join: Lattice<S>['join'], ...values: S[]): AnySubject {
  const type = latticeRegister({ name: 'own', bottom, join, accepts: value => typeof value === typeof bottom })
  return { name: 'own', type, edits: fc.constantFrom(...values), apply: (edit, value) => edit.join(value) }
}

type Scores = Readonly<Record<string, number>>
const stages = ['draft', 'review', 'published']
const stage = subjectOf('draft', (a, b) => (stages.indexOf(b) > stages.indexOf(a) ? b : a), ...stages)
const union = (a: string[], b: string[]) => [...new Set([...a, ...b])].sort()
const best = (a: Scores, b: Scores): Scores => ({
  ...a,
  ...Object.fromEntries(Object.entries(b).filter(([key, score]) => score > (a[key] ?? -1))),
})

describe.each([
  ['strings', stage],
  ['numbers', subjectOf<number>(0, Math.max, 0, 1, 2, 3)],
  ['bits', subjectOf<number>(0, (a, b) => a | b, 1, 2, 4)],
  ['booleans', subjectOf<boolean>(false, (a, b) => a || b, true, false)],
  ['sets', subjectOf<string[]>([], union, [], ['a'], ['b'], ['a', 'c'])],
  ['objects', subjectOf<Scores>({}, best, {}, { b: 1 }, { a: 2 }, { a: 1, b: 3 })],
])('a lattice of %s', (_, subject) => {
  test('breaks no law, and skips those that do not apply', slow, () => {
    const { issues, skipped } = checkLaws(subject, { histories, shrink: false })
    expect(issues.map(({ law, detail }) => [law, detail])).toEqual([])
    expect(skipped.map(({ law }) => law)).toEqual(['oracle', 'observed remove', 'inverse'])
  })

  test('can be added to a schema', slow, () => {
    expect(checkLaws(subject, { histories: byDepth(3, 20, 100), laws: [twoVersions] }).issues).toEqual([])
  })
})

test('lawTests pass for a type without facets, and report the skipped laws', slow, () => {
  const { facets: _, ...type } = stage.type
  const tests = lawTests({ ...stage, type }, { histories })
  for (const { run } of tests) run()
  const skipped = tests.filter(({ skipped }) => skipped() === 'The type has no facets.')
  expect(skipped.map(({ name }) => name)).toEqual(['reconcile', 'inverse', 'reasons'])
})

test.each(fixtures.filter(({ name }) => byDepth(!name.includes(' '), true, true)).map(one => [one.name, one] as const))(
  '%s needs neither reconciles nor undoes',
  slow,
  (_, fixture) => {
    const { issues } = checkLaws(withoutHints(fixture), {
      histories: byDepth(6, 100, 500),
      laws: optional,
      shrink: false,
    })
    expect(issues.map(({ detail }) => detail)).toEqual([])
  },
)

test('an inverse finds the dots that it has restored, as in a real undo', () => {
  const create = (parent: number, count: number) => ({ kind: 'create', parent, at: 0, count })
  const ops = [create(0, 1), create(0, 2), create(1, 1), { kind: 'clear' }]
  const steps = ops.map(op => ({ kind: 'edit' as const, at: 0, ops: [op] }))
  const tree = fixtures.find(({ name }) => name === 'tree of lwwRegister')!
  expect(brokenLaws(interpret(tree, { steps, delivery: 'causal', seed: 0 }), optional)).toEqual([])
})

describe('without reconciles and undoes, the laws catch', () => {
  const withFacets = (type: AnyCrdt, facets: object) => ({ ...type, facets: { ...facetsOf(type), ...facets } })
  const among = (name: string) => laws.filter(law => law.name === name)

  test.each(mutants.filter(({ caughtBy }) => optional.some(({ name }) => name === caughtBy)))('$name', slow, mutant => {
    expect(broken(withoutHints(mutant.subject), among(mutant.caughtBy))).toEqual([mutant.caughtBy])
  })

  test.each<readonly [string, string, AnySubject]>([
    ['a join that takes the last value', 'commutative', subjectOf<number>(0, (a, b) => b || a, 1, 2)],
    [
      'a union that keeps the order of arrival',
      'commutative',
      subjectOf<string[]>([], (a, b) => [...new Set([...a, ...b])], ['a'], ['b']),
    ],
    ['a join that adds', 'idempotent', subjectOf<number>(0, (a, b) => a + b, 1, 2)],
    ['a reconcile that does nothing', 'reconcile', { ...stage, type: withFacets(stage.type, { reconcile() {} }) }],
    ['a reconcile that crashes', 'reconcile', { ...stage, type: withFacets(stage.type, { reconcile: null }) }],
  ])('%s', (_, law, subject) => {
    expect(broken(subject, among(law))).toEqual([law])
  })

  test('an undo that makes a lattice grow', () => {
    const inverse = (scope: never) => stage.type.edit(scope).join('published')
    expect(broken({ ...stage, type: withFacets(stage.type, { inverse }) }, among('inverse'))).toEqual(['inverse'])
  })

  test('a broken undo beside a field that only grows', slow, () => {
    const subject = (tags: AnyCrdt): AnySubject => ({
      name: 'row',
      type: struct({ most: latticeRegister(maxLattice), tags }),
      edits: fc.nat(9),
      apply(edit, n) {
        edit.most.join(n)
        edit.tags.add(n)
      },
    })
    expect(checkLaws(subject(addWinsSet()), { histories, laws: optional }).issues).toEqual([])
    expect(broken(subject(withFacets(addWinsSet(), { inverse() {} })), among('inverse'))).toEqual(['inverse'])
  })
})
