// After an undo, rows are as if the change had never been made; a row is always whole or gone.

import fc from 'fast-check'
import { type AnyCrdt, type Facets, facetsOf } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { byDepth } from '../support/depth'
import { containers, type Rows, rowLaw } from './row-histories'

const seed = Number(process.env.MELDKIT_SEED ?? 20260101)
const numRuns = byDepth(15, 60, 5000)

describe.each(Object.entries(containers))('%s', (name, make) => {
  const stamps = name === 'tree'

  test.each(['keep', 'delete', undefined] as const)('follows the model with onConflict %s', onConflict => {
    fc.assert(rowLaw(make({ onConflict }), onConflict, { stamps, clears: !onConflict && !stamps }), { numRuns, seed })
  })

  const good = make({ onConflict: 'keep' })
  const facets = facetsOf(good.type)
  const undoing = (inverse: Facets<AnyCrdt['bottom']>['inverse']): Rows => ({
    ...good,
    type: { ...good.type, facets: { ...facets, inverse } },
  })

  test.each<[string, Rows]>([
    ['ignores the option', make()],
    ['has the other rule', make({ onConflict: 'delete' })],
    [
      'undoes to the old value',
      undoing((scope, before) => facets.reconcile(scope, good.type.view(before), () => undefined)),
    ],
    [
      'undoes only counts of the current writer',
      undoing((scope, before, after, restored) =>
        facets.inverse(scope, before, after, { ...restored, author: scope.writer }),
      ),
    ],
  ])('a mutant that %s is caught', (_, mutant) => {
    const { errorInstance } = fc.check(rowLaw(mutant, 'keep', { stamps }), { numRuns: 1000, seed, endOnFailure: true })
    expect(String(errorInstance)).toMatch(/^Error: got /)
  })
})
