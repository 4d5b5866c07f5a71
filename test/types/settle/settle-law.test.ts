// For one writer, settling gives the same view as running only the allowed changes.
// @module-tag search

import fc from 'fast-check'
import type { AnyCrdt } from 'meldkit'
import { checkLaws, rejections } from 'meldkit/laws'
import { describe, expect, test } from 'vitest'
import { emptyChange } from '../../../src/replica/settle'
import { fixtures } from '../../support/arbitraries'
import { byDepth, slow } from '../../support/depth'
import { blankDelta, type rebaseDelta } from './all-rules'
import { checkSettling, histories, type Settled, settling } from './settle-histories'
import { labelled } from './settle-subjects'

const has = (tags: RegExp, type: AnyCrdt): boolean =>
  tags.test(type.tag) || type.children.some(([, child]) => has(tags, child))

const cancels = /^(orMap|mvMap|addWinsSet|\w+WinsFlag|presence|boundedCounter)$/

const plain = fixtures.map(
  ({ name, type, edits, apply, plain }): Settled => ({
    name,
    type,
    edits,
    resolve: op => op,
    apply: (edit, op) => void apply(edit, op),
    ...(plain && { plain }),
    isPositional: has(/^(text|list|movableList|tree|rich)/, type),
    // A `clear` removes the keys that it sees. Edits that cancel each other leave no trace in their delta.
    dependsOnView: ops => /"(clear|evict)"/.test(JSON.stringify(ops)) || (ops.length > 1 && has(cancels, type)),
    mayVeto: has(/^boundedCounter$/, type),
  }),
)
const subjects = [...plain, ...labelled] as Settled[]
const numRuns = byDepth(5, 50, 1000)

describe('settling', () => {
  test.each(subjects)('runs only the allowed changes: $name', slow, subject => {
    const law = fc.property(histories(subject.edits), history => checkSettling(subject, history))
    fc.assert(law, { numRuns: subject.isPositional ? numRuns : 2 * numRuns })
  })

  test.each(subjects)('converges with undos and late edits: $name', slow, subject => {
    const law = fc.property(histories(subject.edits, true), history => checkSettling(subject, history))
    fc.assert(law, { numRuns })
  })
})

describe('the law `rejections`', () => {
  test.each(fixtures.filter((_, i) => i % 3 === 0))('holds for $name', fixture => {
    const { isPositional, dependsOnView } = plain[fixtures.indexOf(fixture)]!
    const subject = { ...fixture, dependsOnView: (op: unknown) => isPositional || dependsOnView!([op]) }
    expect(checkLaws(subject, { laws: [rejections], histories: byDepth(2, 20, 200) }).issues).toEqual([])
  })
})

describe('the law finds', slow, () => {
  const unchanged: typeof rebaseDelta = (_, delta) => delta
  const mutants: [string, string, Partial<typeof settling>][] = [
    ['a sum that includes rejected amounts', 'pnCounter', { rebaseDelta: unchanged }],
    ['a write that leaves the value before a rejected one', 'mvRegister', { rebaseDelta: unchanged }],
    ['an accepted edit of a rejected item', 'list of record with text', { rebaseDelta: unchanged }],
    [
      'an unnecessary rejection',
      'lwwRegister',
      { rebaseDelta: (_, delta, was, now) => (was === now ? delta : undefined) },
    ],
    ['a blank with content', 'text', { blankDelta: (_, delta) => delta }],
    ['text whose parents are missing', 'text', { blankDelta: emptyChange, rebaseDelta: unchanged }],
    [
      'a blank that claims to list its keys',
      'addWinsSet',
      { blankDelta: (t, d) => ({ ...blankDelta(t, d), names: true }) },
    ],
    [
      'a blank with a wrong `ahead`',
      'lwwRegister',
      { blankDelta: (t, d) => ({ ...blankDelta(t, d), ahead: d.ahead }) },
    ],
  ]

  test.each(mutants)('%s', (_, name, mutant) => {
    const subject = subjects.findLast(each => each.name === name)!
    const verbs = { ...settling, ...mutant }
    const law = fc.property(histories(subject.edits), history => checkSettling(subject, history, verbs))
    expect(fc.check(law, { numRuns: 300, seed: 1, endOnFailure: true }).failed).toBe(true)
  })
})
