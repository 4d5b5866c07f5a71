// The fields of a record that only another schema version declares, and other parts that composite types are made of.

import { describe, expect, test, vi } from 'vitest'
import { emptyContext, rangeContext } from '../../src/clocks/causal-context'
import type { Reader } from '../../src/codec/format'
import {
  type AnyCrdt,
  addWinsSet,
  growOnlySet,
  lwwRegister,
  pnCounter,
  reconcile,
  replica,
  replicaId,
  struct,
  text,
} from '../../src/index'
import {
  admitCarried,
  type CarriedField,
  carriedIn,
  carryingParts,
  combineCarried,
  compareFields,
  hiddenIn,
  isCarriedField,
  mayCarry,
  withCarried,
  withSource,
} from '../../src/types/carried'
import { carriedField } from '../../src/types/carried-field'
import { type ProductState, productParts } from '../../src/types/product'

const stateOf = (type: AnyCrdt, value: unknown): unknown => reconcile(type, replica(type, 'ann'), value)[0].state
const field = (name: string, type: AnyCrdt, value: unknown) => carriedField({ name, type }, stateOf(type, value))
const Count = pnCounter()
const [a, b, c] = ['a', 'b', 'c'].map(name => field(name, Count, 1)) as [CarriedField, CarriedField, CarriedField]
const none = emptyContext()

test('fields are ordered by name, and then by type', () => {
  const note = field('a', text(), 'x')
  expect([compareFields(a, b), compareFields(b, note), compareFields(a, field('a', pnCounter(), 2))]).toEqual([
    -1, 1, 0,
  ])
  expect([compareFields(a, note), compareFields(note, a)].sort()).toEqual([-1, 1])
})

test('two lists of fields are combined by name, without the fields that become empty', () => {
  const calls: unknown[] = []
  const other = field('b', Count, 2)
  const combined = combineCarried([a, b], [other, c], ({ name }, ours, theirs) => {
    calls.push([name, Count.view(ours as never), Count.view(theirs as never)])
    return theirs
  })
  expect(calls.map(String)).toEqual(['a,1,0', 'b,1,2', 'c,0,1'])
  expect(combined).toEqual([other, c])
  const ours = [b, c]
  expect(combineCarried(ours, [a], (_, state) => state)).toBe(ours)
})

test('a carried field counts as memory, and its name has at most 1024 characters', () => {
  const [refuse, take] = [vi.fn(), vi.fn()]
  for (const length of [1024, 1025]) admitCarried({ refuse, memory: { take } } as unknown as Reader, 'x'.repeat(length))
  expect(refuse.mock.calls).toEqual([[expect.any(String), 1025, 'limit']])
  expect(take).toHaveBeenCalled()
  expect([a, { ...a, extendParts: a.extendParts }].map(isCarriedField)).toEqual([true, false])
})

test('a type may carry fields once one of its records has', () => {
  const Inner = struct({ onlyHere: pnCounter() })
  const types: AnyCrdt[] = [Inner, struct({ inner: Inner })]
  expect(types.map(mayCarry)).toEqual([false, false])
  const state = withCarried(Inner, Inner.bottom, [a])
  expect(types.map(mayCarry)).toEqual([true, true])
  expect(withCarried(Inner, state, [])).toBe(Inner.bottom)
})

test('carried fields are found behind records in arrays, maps and objects', () => {
  const record = (hidden: CarriedField) => withSource({}, { bottom: {}, carried: [hidden] })
  expect(hiddenIn({ list: [record(a)], map: new Map([['key', record(b)]]), none: null })).toEqual([a, b])
})

describe('a product with carried fields', () => {
  const Title: AnyCrdt = lwwRegister('')
  const parts = carryingParts(productParts([Title]))
  const titled = [stateOf(Title, 'tea')]
  const holding = (...fields: CarriedField[]) => withCarried(parts, parts.bottom, fields)
  const join = (x: ProductState, y: ProductState) => parts.join(x, y, none, none, null)

  test('keeps them in a join from either side, and keeps its identity if nothing is new', () => {
    const both = [...titled, [a]]
    expect([join(titled, holding(a)), join(holding(a), titled)]).toEqual([both, both])
    expect(carriedIn(parts, join(holding(b), holding(a)))).toEqual([a, b])
    expect(join(both, holding(a))).toBe(both)
  })

  test('is present through a carried field only if that can be cleared', () => {
    const states = [holding(field('a', addWinsSet(), [1])), holding(field('a', growOnlySet(), [1])), titled]
    expect(states.map(state => parts.alive(state))).toEqual([true, false, true])
    expect(parts.alive(withCarried(parts, titled, [field('a', growOnlySet(), [1])]))).toBe(true)
  })

  test('has a past only for the carried fields that keep one', () => {
    const parts = carryingParts(productParts([text()]))
    const state = withCarried(parts, parts.bottom, [field('a', text(), 'xy'), field('b', growOnlySet(), [1])])
    const seen = rangeContext(replicaId('ann'), 1, 1)
    const past = carriedIn(parts, parts.at!(state, seen, false))
    expect(past.map(({ type, state }) => type.view(state))).toEqual(['x'])
    expect(() => parts.at!(state, seen, true)).toThrow(expect.objectContaining({ code: 'history' }))
    expect(parts.remembersAll!(state)).toBe(false)
  })
})

test('a product reuses its operands and its empty state', () => {
  const parts = productParts([Count, Count])
  const [one, two] = [
    [a.state, Count.bottom],
    [a.state, b.state],
  ]
  expect(parts.join(one, two, none, none, null)).toBe(two)
  expect(parts.join(two, one, none, none, null)).toBe(two)
  expect(parts.compact(two, none)).toBe(two)
  expect(parts.withoutHistory).toBeUndefined()
})
