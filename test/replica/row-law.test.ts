// After an undo, rows are as if the change had never been made. A row is always complete or absent.
// @module-tag slow

import fc from 'fast-check'
import { type AnyCrdt, branch, type Facets, facetsOf, record, redo, undo } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { fixtures } from '../support/arbitraries'
import { byDepth } from '../support/depth'
import { containers, type Rows, rowLaw } from './row-histories'
import { walks } from './undo-properties'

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

const reloading = fixtures.filter(({ name }) =>
  /^(resettable|orMap of (pn|movable|a row.*keep)|tree of a row)/.test(name),
)

test.each(reloading)('$name: undo and redo walk through the old views, each under a new writer id', fixture => {
  let reloads = 0
  const reloaded =
    (verb: typeof undo): typeof undo =>
    (type, replica, history) => {
      const done = verb(type, branch(type, replica, `${'zam'[reloads % 3]}${reloads++}`), history)
      return done.changed ? done : { ...done, replica }
    }
  fc.assert(walks(fixture, { record, undo: reloaded(undo), redo: reloaded(redo) }), { numRuns: 40, seed: 8 })
})
