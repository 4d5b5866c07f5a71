// Several laws make more than one check. A mutant only proves that one of them works, so these cases target the rest.

import fc from 'fast-check'
import { type AnyCrdt, addWinsSet } from 'meldkit'
import {
  type AnySubject,
  assertLaws,
  brokenLaws,
  checkLaws,
  type History,
  interpret,
  laws,
  lawTests,
  standardVerbs,
  twoVersions,
  type Verbs,
} from 'meldkit/laws'
import { expect, test } from 'vitest'
import { differing } from '../../../src/lab/laws/law'
import { slow } from '../../support/depth'

const subject: AnySubject = {
  name: 'tags',
  type: addWinsSet<string>(),
  edits: fc.constant('a'),
  apply: (edit, tag) => edit.add(tag),
}
const history: History<string> = {
  steps: [
    { kind: 'edit', at: 0, ops: ['a'] },
    { kind: 'edit', at: 1, ops: ['b'] },
    { kind: 'merge', from: 0, to: 1 },
  ],
  delivery: 'causal',
  seed: 0,
}
const { change, compact, decode, diff, merge, replica, changesSince } = standardVerbs
const copying: Partial<Verbs> = { merge: (...args) => ({ ...merge(...args) }) }
const droppingDeltas: Partial<Verbs> = { merge: (type, to, from) => ('id' in from ? merge(type, to, from) : to) }
const crash = (): never => {
  throw new Error('crash')
}

/** Replaces a context of each delta with one that includes a later write. */
const claiming = (context: 'seen' | 'ahead'): Partial<Verbs> => ({
  change(...args) {
    const [next, delta] = change(...args)
    const [later] = change(args[0], next, edit => subject.apply(edit, 'c'))
    return [next, { ...delta, [context]: later.seen }]
  },
})

function detailOf(name: string, tested: AnySubject): string | undefined {
  const only = laws.filter(law => law.name === name)
  return brokenLaws(interpret(tested, history), only)[0]?.detail
}

const swallowing: Verbs['change'] = (type, from, recipe) => {
  try {
    return change(type, from, recipe)
  } catch {
    return change(type, from, () => {})
  }
}

const replacingErrors: Verbs['change'] = (...args) => {
  try {
    return change(...args)
  } catch {
    return crash()
  }
}

/** A merge into the result of a merge loses that result. */
const mergeResults = new WeakSet<object>()
const forgetting: Partial<Verbs> = {
  merge(type, to, from) {
    if (mergeResults.has(to)) return from as typeof to
    const merged = { ...merge(type, to, from) }
    mergeResults.add(merged)
    return merged
  },
}

const clamping: Verbs['decode'] = (...args) => {
  const value = decode(...args)
  return { ...value, stamp: Math.min(value.stamp, 1) as never }
}

const cloningState: Verbs['merge'] = (type, to, from) => {
  const merged = merge(type, to, from)
  return merged === to ? to : { ...merged, state: structuredClone(to.state) }
}

test.each<[string, string, Partial<Verbs>]>([
  ['bottom', 'the empty delta is a new object', copying],
  ['inflation', 'after ⊔ before is a new object', copying],
  ['stable references', 'although it adds nothing', copying],
  ['stable references', 'although it adds something', { merge: (_, target) => target }],
  ['no-op', 'not rethrown', { change: swallowing }],
  ['fresh dots', 'has the stamp', { change: (type, from, recipe) => change(type, from, recipe, { now: 5 }) }],
  ['round trip', 'is decoded as 7', { decode: (...args) => ({ ...decode(...args), stamp: 7 as never }) }],
  ['round trip', 'from its JSON', { fromJson: type => replica(type, 'empty') }],
  ['fresh views', 'a decoded copy', { decode: type => replica(type, 'empty') }],
  ['diff is minimal', 'that the receiver has seen', { diff: (_, newer) => newer }],
  [
    'diff is minimal',
    'its source has not seen',
    { diff: type => change(type, replica(type, 'other'), edit => subject.apply(edit, 'c'))[1] },
  ],
  [
    'diff is minimal',
    'changes nothing',
    { diff: (type, newer, older) => ({ ...diff(type, newer, older), state: newer.state }) },
  ],
  [
    'changes since',
    'is not empty',
    { changesSince: (type, from, seen) => ({ ...changesSince(type, from, seen), delta: from }) },
  ],
  ['commutative', 'in reverse order', { merge: (_, target) => target }],
  ['bottom', 'an empty replica', { merge: (_, target) => target }],
  ['inflation', 'before ⊔ after', { merge: (_, target) => target }],
  ['inflation', 'before ⊔ delta', droppingDeltas],
  [
    'inflation',
    'its delta is a new object',
    { merge: (type, to, from) => ('id' in from ? merge(type, to, from) : { ...to }) },
  ],
  ['contexts', 'the two together', { merge: (_, target) => target }],
  ['complete deltas', 'one after another', droppingDeltas],
  ['convergence', 'is not', droppingDeltas],
  ['diff suffices', 'diff(', { diff: type => replica(type, 'empty') }],
  ['changes since', 'changesSince of', { changesSince: (type, from) => changesSince(type, from, from.seen) }],
  ['fresh dots', 'uses no dot', { change: (...args) => [args[1], change(...args)[1]] }],
  ['no-op', 'an empty recipe', { change: (type, from, ...rest) => change(type, { ...from }, ...rest) }],
  ['round trip', 'decoded and original', { decode: (type, bytes) => ({ ...decode(type, bytes), state: type.bottom }) }],
  ['strict reading', 'is read as', { fromJson: type => replica(type, 'empty') }],
  ['fresh views', 'different objects', { view: () => new Set() }],
  ['fresh dots', 'uses the dots 1 to 1 of west', claiming('seen')],
  ['fresh dots', 'removes dots that', claiming('ahead')],
  ['stamps', 'expected 1', { change: (type, from, recipe) => change(type, from, recipe, { now: 5 }) }],
  ['totality', 'step 3 throws Error: crash', { merge: crash }],
  [
    'frozen inputs',
    'step 3 changes a frozen value',
    { merge: (type, to, from) => merge(type, Object.assign(to, { stamp: to.stamp }), from) },
  ],
  ['renaming', 'with other ids 5', { view: (_, value) => ('id' in value ? String(value.id).length : 0) }],
  ['batches', 'in one change, and in 2', { view: (_, value) => value.stamp }],
  ['compaction', 'after and before', { compact: (type, from) => change(type, from, edit => subject.apply(edit, 'c')) }],
  ['observed remove', 'in reverse order', { merge: (_, target) => target }],
  ['compaction', 'second compaction', { compact: (type, from, stable) => compact(type, { ...from }, stable) }],
  ['associative', 'from the left and from the right', forgetting],
  ['delta groups', '), and (change', forgetting],
  ['delta groups', 'one by one', { merge: (type, to, from) => ('id' in to ? merge(type, to, from) : to) }],
  ['revival', 'after decoding', { decode: (...args) => ({ ...decode(...args), stamp: 7 as never }) }],
  ['round trip', 'west after step 1: the stamp', { decode: (...args) => ({ ...decode(...args), stamp: 7 as never }) }],
  ['round trip', 'diff(', { diff: (...args) => ({ ...diff(...args), stamp: 7 as never }), decode: clamping }],
  ['no-op', 'throws Error: crash', { change: replacingErrors }],
  ['stable references', 'an equal state', { merge: cloningState }],
])('%s reports "%s"', (name, detail, verbs) => {
  expect(detailOf(name, subject)).toBeUndefined()
  expect(detailOf(name, { ...subject, verbs })).toContain(detail)
})

test('independence reports a change that depends on an earlier one from the same version', () => {
  let others = 0
  const apply: AnySubject['apply'] = (edit, tag) => edit.add(tag === 'a' ? `a${others}` : `b${others++}`)
  expect(detailOf('independence', { ...subject, apply })).toContain('before and after another one')
})

test('an asynchronous apply breaks a law', () => {
  expect(detailOf('batches', { ...subject, apply: async (edit, tag) => edit.add(tag) })).toContain('throws')
})

test('a failure that does not repeat is reported without a history', () => {
  const results = ['broken']
  const { issues } = checkLaws(subject, { laws: [{ name: 'flaky', says: '', check: () => results.pop() }] })
  expect(issues).toMatchObject([
    { detail: expect.stringContaining('passed once'), history: { steps: [] }, timeline: '' },
  ])
})

test('a report shows at most 60 characters before a difference', () => {
  const same = 'x'.repeat(60)
  expect(differing(`${same}a`, `${same}b`)).toBe(`${same}a is not ${same}b`)
  expect(differing(`x${same}a`, `x${same}b`)).toBe(`…${same}a is not …${same}b`)
})

test.each<[string, string, Partial<AnyCrdt>]>([
  ['bottom', 'joining bottom returns a new object', { join: () => subject.type.bottom }],
  ['idempotent', 'joined again', { join: () => subject.type.bottom }],
  ['stable references', 'join returns a new object', { join: () => subject.type.bottom }],
  ['observed remove', 'after a clear', { alive: () => true }],
  ['compaction', 'keeps removable data', { compact: () => subject.type.bottom }],
])('%s calls the type directly, and reports "%s"', (name, detail, part) => {
  const { type } = subject
  const verbs: Partial<Verbs> = {
    change: (given, ...rest) => change({ ...type, edit: given.edit }, ...rest),
    merge: (_, ...rest) => merge(type, ...rest),
    compact: (_, ...rest) => compact(type, ...rest),
  }
  expect(detailOf(name, { ...subject, type: { ...type, ...part }, verbs })).toContain(detail)
})

test.each([
  ['old versions', 'encode', 'different bytes than before'],
  ['old versions', 'view', 'before it was'],
  ['no-op', 'encode', 'a recipe that threw changed'],
  ['independence', 'encode', 'altered the result'],
])('%s notices when the result of %s changes', (name, verb, detail) => {
  let calls = 0
  expect(detailOf(name, { ...subject, verbs: { [verb]: () => Uint8Array.of(calls++) } })).toContain(detail)
})

test('a step that throws breaks only totality', () => {
  expect(brokenLaws(interpret({ ...subject, verbs: { merge: crash } }, history))).toHaveLength(1)
})

test('assertLaws names all broken laws, and lawTests fails only their tests', () => {
  const law = (name: string, problem?: string) => ({ name, says: '', check: () => problem })
  const options = { histories: 1, stepsMax: 1, shrink: false, laws: [law('a'), law('b', 'bad b'), law('c', 'bad c')] }
  expect(() => assertLaws(subject, options)).toThrow(/bad b.*It also breaks: c\./s)
  const [a, , c] = lawTests(subject, options)
  expect(a!.run).not.toThrow()
  expect(c!.run).toThrow('bad c')
})

test('twoVersions passes a set through deliveries and a compaction', slow, () => {
  const steps = [
    ...history.steps,
    { kind: 'send', to: 2, deltas: [1], grouped: true },
    { kind: 'compact', at: 0 },
  ] as const
  expect(brokenLaws(interpret(subject, { ...history, steps }), [twoVersions])).toEqual([])
})

test('twoVersions reports a replica that differs from one that always had the field', () => {
  const verbs: Partial<Verbs> = {
    merge: (type, to, from) => (type.children.some(([name]) => name === 'field') ? merge(type, to, from) : to),
  }
  expect(brokenLaws(interpret({ ...subject, verbs }, history), [twoVersions])[0]?.detail).toMatch(
    /has different bytes .* \w+\* receives the/,
  )
})
