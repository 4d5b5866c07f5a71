// The laws of immutability and of meaning on one short history: a correct type passes, and each mistake is named.

import fc from 'fast-check'
import {
  type AnyCrdt,
  addWinsSet,
  boundedCounter,
  facetsOf,
  InvariantError,
  type Json,
  latticeRegister,
  lwwRegister,
  maxLattice,
  mvRegister,
  pnCounter,
  struct,
} from 'meldkit'
import {
  type AnyDelta,
  type AnySubject,
  brokenLaws,
  type History,
  immutability,
  interpret,
  laws,
  rejections,
  standardVerbs,
  trialOf,
  type Verbs,
} from 'meldkit/laws'
import { describe, expect, test, vi } from 'vitest'
import { flipBytes, recordingArguments, whileTampered } from '../../../src/lab/laws/tamper'
import { immutabilityMutants } from '../../support/mutants/immutability'
import { naming } from '../../support/naming'

type Steps = History<unknown>['steps']
const edit = (at: number, ...ops: unknown[]) => ({ kind: 'edit', at, ops }) as const
const lawOf = (name: string) => [...laws, ...immutability, rejections].find(law => law.name === name)!
const worldOf = (subject: AnySubject, steps: Steps) => interpret(subject, { steps, delivery: 'any', seed: 0 })
const problem = (name: string, subject: AnySubject, steps: Steps) =>
  brokenLaws(worldOf(subject, steps), [lawOf(name)])[0]?.detail
const isSkipped = (name: string, subject: AnySubject, steps: Steps) =>
  lawOf(name).skips?.(trialOf(worldOf(subject, steps))) !== undefined

const subjectOf = (type: AnyCrdt, method: string): AnySubject => ({
  name: type.tag,
  type,
  edits: fc.constant(0),
  apply: (mutators, op) => mutators[method](op),
})
const withFacets = (subject: AnySubject, facets: object): AnySubject => ({
  ...subject,
  type: { ...subject.type, facets: { ...facetsOf(subject.type), ...facets } },
})
const throwing = (error: Error) => (): never => {
  throw error
}
const register = subjectOf(lwwRegister<Json>(0), 'set')
const counter = subjectOf(pnCounter(), 'increment')
const tags = subjectOf(addWinsSet(), 'add')

describe('tampering', () => {
  const sample = () => ({
    bytes: Uint8Array.of(1, 2),
    date: new Date(5),
    map: new Map([['a', [1]]]),
    set: new Set([{ a: 1 }]),
    list: [{ b: 2 }],
  })

  test('mutates every object at any depth, and restores it', () => {
    const value = sample()
    const parts = [...Object.values(value), value.map.get('a'), ...value.set, value.list[0], value]
    const before = structuredClone(parts)
    const during = whileTampered(value, () => structuredClone(parts))
    during.forEach((part, at) => expect(part).not.toEqual(before[at]))
    expect([value, parts]).toStrictEqual([sample(), before])
    expect(whileTampered(value, () => [value.list.length, [...value.bytes]])).toEqual([2, [254, 2]])
  })

  test('passes over read-only objects, and restores the rest even if the observer throws', () => {
    const value = Object.freeze([Object.freeze([1]), Object.assign(new Set(), { add: throwing(new Error()) }), [2]])
    expect(() => whileTampered(value, throwing(new RangeError()))).toThrow(RangeError)
    expect([value[0], value[2]]).toEqual([[1], [2]])
  })

  test('flips the first byte of each array once, and returns false if there is none', () => {
    const bytes = Uint8Array.of(1, 2)
    expect([flipBytes({ a: bytes, b: new Map([[1, bytes]]) }), [...bytes]]).toEqual([true, [254, 2]])
    expect([flipBytes([new Uint8Array(), [1], 'a', null]), flipBytes(1)]).toEqual([false, false])
  })

  test('passes copies of data to nested mutators, and everything else unchanged', () => {
    const set = vi.fn((...args: unknown[]) => args.length)
    const mutators = { size: 1, list: [1], row: { at: (_: unknown) => ({ set }) }, [Symbol.toStringTag]: { set } }
    const given: unknown[] = []
    const wrapped = recordingArguments(mutators, given) as typeof mutators
    const data = [{ a: { b: 1 } }, [1], new Date(5)]
    const others = [1, () => {}, { run() {} }, { deep: { run() {} } }, new Error()]
    expect(wrapped.row.at('key').set(...data, ...others)).toBe(8)
    expect(given).toEqual([[], data])
    const isOriginal = set.mock.calls[0]!.map((each, at) => each === [...data, ...others][at])
    expect(isOriginal).toEqual([false, false, false, true, true, true, true, true])
    expect(wrapped.size).toBe(1)
    expect(wrapped.list).toBe(mutators.list)
    expect(wrapped[Symbol.toStringTag]).toBe(mutators[Symbol.toStringTag])
  })
})

describe('immutability', () => {
  const steps = () => [edit(0, { list: [1], bytes: Uint8Array.of(1, 2) }), { kind: 'meet' }] as const

  test('a built-in type passes, also if it has no bytes or no edits', () => {
    expect(brokenLaws(worldOf(register, steps()), immutability.slice(0, -1))).toEqual([])
    expect(brokenLaws(worldOf(counter, [edit(0, 1)]), immutability)).toEqual([])
    expect(brokenLaws(worldOf(register, []), immutability)).toEqual([])
  })

  test.each([
    ['read-only views', 'after mutating its view'],
    ['private bytes', 'shares bytes'],
    ['copied arguments', 'a mutator keeps'],
    ['copied content', 'reconcile keeps'],
    ['drafted bytes', 'after a draft of it'],
  ])('the law "%s" reports "%s"', (name, cause) => {
    const { type } = immutabilityMutants.find(({ caughtBy }) => caughtBy === name)!.subject
    const subject = subjectOf(type, 'set')
    const world = interpret(subject, { steps: steps(), delivery: 'any', seed: 0 }, { freeze: false })
    expect(brokenLaws(world, [lawOf(name)])[0]?.detail).toContain(cause)
  })

  test('bytes that a draft edits must arrive in the new version and at a peer', () => {
    expect(problem('drafted bytes', withFacets(register, { reconcile() {} }), steps())).toContain('lost an edit')
    const merge: Verbs['merge'] = (type, to, from) => ('id' in from ? standardVerbs.merge(type, to, from) : to)
    expect(problem('drafted bytes', { ...register, verbs: { merge } }, steps())).toContain('a peer with its delta')
  })

  test.each([
    [new InvariantError('value', 'no'), undefined],
    [new InvariantError('argument', 'no'), undefined],
    [new InvariantError('law', 'bug'), expect.stringContaining('bug')],
    [Object.assign(new Error('bug'), { code: 'value' }), expect.stringContaining('bug')],
  ])('a type may reject content, but not crash on it: %s', (error, expected) => {
    const subject = withFacets(register, { reconcile: throwing(error) })
    expect(problem('copied content', subject, steps())).toEqual(expected)
    expect(problem('drafted bytes', subject, steps())).toEqual(expected)
  })

  test.each([
    ['equal deltas', 1],
    ['large states', 65],
  ])('the law "%s" notices a delta that depends on decoding, from a count of %i', (name, least) => {
    const decoded = new WeakSet<AnyDelta>()
    const { decode, replica, view } = standardVerbs
    const verbs: Partial<Verbs> = {
      decode(...args) {
        const value = decode(...args)
        decoded.add(value)
        return value
      },
      replica: (type, id, from) =>
        replica(type, from && decoded.has(from) && Number(view(type, from)) >= least ? 'other' : id, from),
    }
    expect(problem(name, counter, [edit(0, 1)])).toBeUndefined()
    expect(problem(name, { ...counter, verbs }, [edit(0, 1)])).toContain('the same one decoded')
  })
})

describe('reconcile and undo', () => {
  const most = subjectOf(latticeRegister(maxLattice), 'join')
  const two = [edit(0, 1), edit(1, 2)]
  const never = { reconciles: () => false, undoes: () => false }

  test.each<[string, AnySubject, Steps, reconcile: boolean, inverse: boolean]>([
    ['a set', tags, two, false, false],
    ['a set whose views never change', { ...tags, plain: () => [] }, two, true, true],
    ['a set whose subject excludes them', { ...tags, ...never }, two, true, true],
    ['a lattice, which only grows', most, two, false, true],
  ])('hold for %s, and are skipped only if they never change a view', (_, subject, steps, ...skips) => {
    const names = ['reconcile', 'inverse']
    expect(names.map(name => problem(name, subject, steps))).toEqual([undefined, undefined])
    expect(names.map(name => isSkipped(name, subject, steps))).toEqual(skips)
  })

  test('a subject can demand the views that its type rejects', () => {
    expect(problem('reconcile', { ...most, reconciles: () => true }, two)).toBeDefined()
    expect(problem('inverse', { ...most, undoes: () => true }, two)).toMatch(naming('change 1 undone shows 1'))
  })

  test('a type may reject other views as invalid values, but never its own view', () => {
    const rejecting = (error: Error) => withFacets(tags, { reconcile: throwing(error), inverse() {} })
    expect(problem('reconcile', rejecting(new InvariantError('value', 'no')), two)).toContain('throws')
    expect(problem('inverse', rejecting(new InvariantError('value', 'no')), [edit(0, 1)])).toBeUndefined()
    for (const error of [new InvariantError('law', 'bug'), Object.assign(new Error('bug'), { code: 'value' })])
      expect(problem('inverse', rejecting(error), two)).toContain('bug')
  })

  test('a reconcile or an undo that does nothing is reported with both views', () => {
    const idle = withFacets(tags, { reconcile() {}, inverse() {} })
    expect(problem('reconcile', idle, two)).toMatch(/reconciled with \[.*\] shows \[.*\]/)
    expect(problem('inverse', withFacets(tags, { inverse() {} }), two)).toMatch(naming('change 1', '[1]', '[]'))
  })

  test('a register may reject the concurrent values of several writers', () => {
    expect(problem('reconcile', subjectOf(mvRegister(), 'set'), two)).toBeUndefined()
  })

  test('the quotas of a bounded counter are ignored, and other fields of that name are not', () => {
    const nested = (name: string, type: AnyCrdt): AnySubject => ({
      ...counter,
      type: struct({ [name]: type }),
      apply: (mutators, by) => mutators[name].increment(by),
    })
    expect(problem('reconcile', nested('stock', boundedCounter()), two)).toBeUndefined()
    for (const subject of [nested('stock', boundedCounter()), nested('rights', pnCounter())])
      expect(problem('reconcile', withFacets(subject, { reconcile() {} }), two)).toContain('reconciled with')
  })
})

describe('meaning', () => {
  test('the oracle gets the edits that a replica has seen, unless their causes are missing', () => {
    const steps = [edit(0, 1), edit(0, 2), edit(2, 4), { kind: 'send', to: 1, deltas: [1], grouped: false }] as const
    const seen = new Set<string>()
    const oracle: AnySubject['oracle'] = writes => {
      seen.add(writes.map(({ op }) => op).join())
      return writes.reduce((sum, { op }) => sum + Number(op), 0)
    }
    expect(problem('oracle', { ...counter, oracle }, steps)).toBeUndefined()
    expect([...seen]).toEqual(['', '1', '1,2', '4'])
    expect(problem('oracle', { ...counter, oracle: () => 0 }, steps)).toMatch(naming('west', '1', 'expected 0'))
    expect([{ ...counter, oracle }, counter].map(each => isSkipped('oracle', each, steps))).toEqual([false, true])
  })

  test('`why` must list only writes that were seen, and that a clear has not removed', () => {
    const listing = (dot: string) => withFacets(tags, { why: () => ({ winners: [], losers: [{ dot }] }) })
    const steps = [edit(0, 'a'), { kind: 'meet' }] as const
    expect(problem('reasons', tags, steps)).toBeUndefined()
    expect(problem('reasons', listing('2@west'), steps)).toContain('2@west')
    for (const deletionsWin of [false, true]) {
      expect(problem('observed remove', { ...tags, deletionsWin }, [edit(0, 'a'), edit(1, 'b')])).toBeUndefined()
      const stale = { ...listing('1@west'), deletionsWin }
      expect(problem('observed remove', stale, steps)).toMatch(naming('["1@west"]', '[]'))
    }
  })

  test('a clear must empty the view', () => {
    const subject = { ...tags, type: { ...tags.type, clear: () => tags.type.bottom, alive: () => false } }
    expect(problem('observed remove', subject, [edit(0, 'a'), { kind: 'meet' }])).toContain('["a"] after a clear')
  })

  test('a later change must keep its effect after a rejection, unless it depends on the view', () => {
    const steps = [edit(0, 1), edit(0, 0), edit(0, 2)]
    expect(problem('rejections', counter, steps)).toBeUndefined()
    const numbering: AnySubject = { ...tags, apply: (edit, op) => op && edit.add(`${op} after ${edit.size}`) }
    expect(problem('rejections', numbering, steps)).toMatch(naming('1 (rejected), 0, 2:', '2 after 1', '2 after 0'))
    expect(problem('rejections', { ...numbering, dependsOnView: () => true }, steps)).toBeUndefined()
  })
})
