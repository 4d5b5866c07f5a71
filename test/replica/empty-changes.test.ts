// A change that edits nothing travels, is stored and is joined as any other, in every type.
// @module-tag slow

import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { change, type Delta, decode, encode, merge, type Replica, replica, toJson, view } from '../../src/index'
import { attest } from '../../src/replica/change'
import { fixtures } from '../support/arbitraries/index'
import { hexOf } from './support'

describe('a change that edits nothing', () => {
  test.each(fixtures.map(fixture => [fixture.name, fixture] as const))('%s', (_, fixture) => {
    const { type, edits, apply } = fixture
    const steps = fc.array(fc.option(edits), { minLength: 1, maxLength: 8 })
    fc.assert(
      fc.property(steps, ops => {
        let alice: Replica<typeof type> = replica(type, 'alice')
        const deltas: Delta<typeof type>[] = []
        for (const op of ops) {
          const [next, delta] = op === null ? attest(type, alice) : change(type, alice, edit => apply(edit, op))
          if (op === null) expect(toJson(type, next).state).toEqual(toJson(type, alice).state)
          alice = next
          deltas.push(decode(type, encode(type, delta)))
        }
        const onward = deltas.reduce((bob, delta) => merge(type, bob, delta), replica(type, 'bob'))
        const backward = deltas.reduceRight((group, delta) => merge(type, group, delta))
        expect(hexOf(type, onward)).toBe(hexOf(type, alice))
        expect(hexOf(type, merge(type, replica(type, 'bob'), backward))).toBe(hexOf(type, alice))
        expect(hexOf(type, decode(type, encode(type, alice)))).toBe(hexOf(type, alice))
        view(type, onward)
      }),
      { numRuns: 40 },
    )
  })
})
