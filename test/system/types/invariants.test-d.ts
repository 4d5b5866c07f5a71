// `checkInvariant` infers the edits, inputs and values from the schema and the arbitraries.

import fc from 'fast-check'
import { expectTypeOf, test } from 'vitest'
import {
  type AddWinsSetEdit,
  addWinsSet,
  bounded,
  eventual,
  pnCounter,
  presence,
  register,
  strong,
  weak,
} from '../../../src/index'
import { checkInvariant } from '../../../src/lab/laws/index'

const schema = {
  guests: eventual(addWinsSet<string>()),
  stock: strong(register(10)),
  likes: bounded(pnCounter(), { staleness: '1s' }),
  cursors: weak(presence<number>()),
}

test('each operation has its own input', () => {
  const report = checkInvariant(schema, {
    operations: {
      book: {
        input: fc.string(),
        run: ({ guests }, name, values) => {
          expectTypeOf(guests).toEqualTypeOf<AddWinsSetEdit<string>>()
          expectTypeOf(name).toEqualTypeOf<string>()
          expectTypeOf(values.stock).toEqualTypeOf<number>()
        },
      },
      move: {
        input: fc.record({ x: fc.nat() }),
        run({ cursors }, to) {
          expectTypeOf(to).toEqualTypeOf<{ x: number }>()
          expectTypeOf(cursors.set).parameter(0).toEqualTypeOf<number>()
        },
      },
      like: { run: ({ likes }) => likes.increment() },
    },
    invariant: ({ guests, likes, cursors }) => {
      expectTypeOf(guests).toEqualTypeOf<ReadonlySet<string>>()
      expectTypeOf(cursors).toEqualTypeOf<ReadonlyMap<string, number>>()
      return likes >= 0
    },
  })
  expectTypeOf(report.needs.guests).toEqualTypeOf<'eventual' | 'causal' | 'strong' | undefined>()
  expectTypeOf(report.needs).not.toHaveProperty('gests')
})

test('operations without any input are typed too', () => {
  checkInvariant(schema, {
    operations: {
      sell: {
        run: ({ stock }, input, values, { newId }) => {
          expectTypeOf(input).toBeUnknown()
          expectTypeOf(newId()).toBeString()
          stock.set(values.stock - 1)
        },
      },
    },
    // @ts-expect-error The invariant is synchronous.
    invariant: async ({ stock }) => stock >= 0,
  })
})
