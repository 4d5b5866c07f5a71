// The laws catch every deliberately broken type or operation, and each law catches at least one.
// @module-tag slow
// @module-tag long

import { checkLaws, laws as defaultLaws, immutability, type Law } from 'meldkit/laws'
import { afterAll, describe, expect, test } from 'vitest'
import { byDepth } from '../../support/depth'
import { mutants } from '../../support/mutants'
import { textOf } from '../../support/mutants/sequences'
import { fugueRules, treeText } from '../../support/mutants/tree-text'

const seed = Number(process.env.MELDKIT_SEED ?? 20260101)
const laws = [...defaultLaws, ...immutability]
const caught = new Map<string, readonly string[]>()
type Subject = (typeof mutants)[number]['subject']

/** Returns the laws that a subject violates within a number of histories. Stops once all are violated. */
const brokenBy = (subject: Subject, among: readonly Law[], histories: number): readonly string[] =>
  checkLaws(subject, { histories, seed, shrink: false, laws: among }).issues.map(issue => issue.law)

describe('every mutant is caught by its expected law', () => {
  test.each(mutants.map(mutant => [mutant.name, mutant] as const))(
    '%s',
    (name, { subject, caughtBy }) => {
      const own = laws.filter(law => law.name === caughtBy)
      // Other laws may catch it too. The deep run lists them.
      const others = byDepth(false, true, true) ? brokenBy(subject, laws, 40) : []
      caught.set(name, [...new Set([...others, ...brokenBy(subject, own, 1000)])])
      expect(caught.get(name)).toContain(caughtBy)
    },
    60_000,
  )
})

test('the naive text behind some mutants satisfies the laws when it has no fault', () => {
  const subject = textOf(treeText(fugueRules)) as unknown as Subject
  expect(checkLaws(subject, { histories: byDepth(20, 40, 400), seed, shrink: false }).issues).toEqual([])
}, 60_000)

test('every law catches a mutant', () => {
  const useful = new Set([...caught.values()].flat())
  const idle = laws.filter(
    law => !useful.has(law.name) && !mutants.some(({ subject }) => brokenBy(subject, [law], 20).length > 0),
  )
  expect(idle.map(law => law.name)).toEqual([])
})

afterAll(() => {
  console.log([...caught].map(([name, names]) => `${name}: ${names.join(', ')}`).join('\n'))
})
