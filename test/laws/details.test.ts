// Several laws make more than one check. A mutant only proves that one of them works, so these cases target the rest.

import fc from 'fast-check'
import { addWinsSet } from 'meldkit'
import {
  type AnySubject,
  brokenLaws,
  checkLaws,
  type History,
  interpret,
  laws,
  standardVerbs,
  type Verbs,
} from 'meldkit/laws'
import { expect, test } from 'vitest'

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
  ['compaction', 'second compaction', { compact: (type, from, stable) => compact(type, { ...from }, stable) }],
])('%s reports "%s"', (name, detail, verbs) => {
  expect(detailOf(name, subject)).toBeUndefined()
  expect(detailOf(name, { ...subject, verbs })).toContain(detail)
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
