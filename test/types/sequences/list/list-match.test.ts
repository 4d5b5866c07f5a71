// Which row of a list each item of a new array continues. Rows count from 1, and 0 is a new row.

import {
  type AnyCrdt,
  change,
  draft,
  type Json,
  list,
  lwwMap,
  lwwRegister,
  movableList,
  pnCounter,
  type Replica,
  reconcile,
  replica,
  struct,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { idsOf } from '../../../../src/types/sequences/list/list-view'

type Of = Replica<AnyCrdt>

const filled = (type: AnyCrdt, items: readonly unknown[]): Of => reconcile(type, replica(type, 'ann'), items)[0]

function continued(type: AnyCrdt, before: Of, after: Of): number[] {
  const ids = idsOf(view(type, before))!
  return idsOf(view(type, after))!.map(id => ids.indexOf(id) + 1)
}

const Row = struct({
  id: lwwRegister(''),
  title: lwwRegister('untitled'),
  size: lwwRegister(0),
  done: lwwRegister(false),
  more: lwwRegister<Json>(null),
})
const row = (fields: object) => ({ id: '', title: 'untitled', size: 0, done: false, more: null, ...fields })
const [a, b, x] = [{ title: 'a' }, { title: 'b' }, { title: 'x' }]
const done = (fields: object) => ({ ...fields, done: true })

describe('a plain record', () => {
  const type: AnyCrdt = movableList(Row)
  const deep = (name: string) => ({ more: { owner: { name } } })
  const tooDeep = (name: string) => ({ more: { owner: { names: { first: name } } } })

  test.each<[string, object[], object[], number[]]>([
    [
      'follows its number if it has no string',
      [{ size: 1 }, { size: 2 }],
      [done({ size: 2 }), done({ size: 1 })],
      [2, 1],
    ],
    ['ignores its number if it has a string', [{ ...a, size: 1 }], [{ ...b, size: 1 }], [0]],
    ['follows a string on the third level', [deep('p'), deep('q')], [done(deep('q')), done(deep('p'))], [2, 1]],
    [
      'ignores a string on the fourth level',
      [tooDeep('p'), tooDeep('q')],
      [done(tooDeep('q')), done(tooDeep('p'))],
      [1, 2],
    ],
    ['ignores its string in another field', [a], [{ ...b, more: 'a' }], [0]],
    [
      'ignores a string that an unchanged row has too',
      [
        { ...a, more: 'p' },
        { ...b, more: 'p' },
      ],
      [
        { ...a, more: 'p' },
        { ...x, more: 'p' },
      ],
      [1, 0],
    ],
    ['survives the loss of one of its strings', [{ ...a, more: 'p' }], [x, { ...b, more: 'p' }], [0, 1]],
    ['does not follow a string that two items have', [a], [done(a), { ...a, size: 1 }], [0, 0]],
    ['with only shared strings is edited in place', [x, x], [x, done(x)], [1, 2]],
    ['with only shared strings is replaced if it loses them', [x, x], [x, a], [1, 0]],
    ['with only shared strings does not follow them', [x, b, x], [x, done(x), b], [1, 0, 2]],
    ['that is empty is edited in place', [{}], [a], [1]],
    ['that is empty is replaced by two items', [{}], [a, b], [0, 0]],
    ['that is empty is edited between its own neighbours', [{}, a, {}, b], [a, x, b, done(x)], [2, 3, 4, 0]],
    ['that is equal keeps its order among equal ones', [x, x, a, b, {}], [a, b, {}, x, x], [3, 4, 5, 1, 2]],
    [
      'follows a numeric id',
      [
        { id: 1, ...a },
        { id: 2, ...b },
      ],
      [
        { id: 2, ...a },
        { id: 3, ...b },
      ],
      [2, 0],
    ],
  ])('%s', (_, old, next, expected) => {
    const before = filled(type, old.map(row))
    expect(continued(type, before, reconcile(type, before, next.map(row))[0])).toEqual(expected)
  })

  test.each<[string, object[], number[]]>([
    ['edits the row at its position', [b], [1]],
    ['is new if it has another id', [{ id: 'two' }], [0]],
    ['edits the first row if it omits the id, even beside a new row', [b, row(x)], [1, 0]],
  ])('that omits fields %s', (_, next, expected) => {
    const before = filled(type, [{ id: 'one', ...a }])
    expect(continued(type, before, reconcile(type, before, next)[0])).toEqual(expected)
  })

  test('with a key matches only rows with that key, and one without a key only rows without one', () => {
    const key = (item: unknown) => (item as { more: unknown }).more ?? undefined
    const before = filled(type, [{ ...a, more: 1 }, b])
    const next = [done(a), { ...b, more: 2 }, done(b)].map(row)
    expect(continued(type, before, reconcile(type, before, next, { key })[0])).toEqual([0, 0, 2])
  })
})

test.each<[string, AnyCrdt, unknown[], unknown[], number[]]>([
  ['a map follows its strings', lwwMap(), [a, b], [done(b), done(a)], [2, 1]],
  ['a map that loses its strings is replaced', lwwMap(), [a], [b], [0]],
  ['a record in a register is edited in place', lwwRegister<Json>(null), [a], [b], [1]],
  ['a record in a register is replaced by two items', lwwRegister<Json>(null), [a], [b, x], [0, 0]],
])('%s', (_, child, old, next, expected) => {
  const type = movableList(child as never) as AnyCrdt
  const before = filled(type, old)
  expect(continued(type, before, reconcile(type, before, next)[0])).toEqual(expected)
})

describe.each<AnyCrdt>([list(Row), movableList(Row)])('a $tag whose equal rows have shifted', type => {
  type Edit = { delete(index: number): void; insert(index: number): { title: { set(title: string): void } } }
  const old = filled(type, [x, x])
  const [now] = change(type, old, (edit: Edit) => {
    edit.delete(0)
    edit.insert(1).title.set('x')
  })

  test('writes nothing for an equal value of another version', () => {
    expect(reconcile(type, now, view(type, old))[0]).toBe(now)
    expect(draft(type, now, () => view(type, old))[0]).toBe(now)
  })

  test('writes nothing for a copy of that value', () => {
    expect(reconcile(type, now, [...view(type, old)])[0]).toBe(now)
  })

  test('follows the ids if the value differs', () => {
    const [longer] = change(type, now, (edit: Edit) => edit.insert(2).title.set('a'))
    expect(continued(type, longer, reconcile(type, longer, view(type, old))[0])).toEqual([0, 1])
  })
})

describe('a draft of a long list', () => {
  const numbers = Array.from({ length: 40 }, (_, i) => i + 1)
  const swap = (all: number[]) => void Object.assign(all, { 1: all[38], 38: all[1] })

  test.each<[string, (all: number[]) => undefined]>([
    ['swaps distant rows', swap],
    ['moves the last row to the start', all => void all.unshift(all.pop()!)],
    ['removes rows at both ends', all => void [all.shift(), all.pop()]],
  ])('that %s keeps the identity of all rows', (_, recipe) => {
    const type: AnyCrdt = movableList(pnCounter())
    const before = filled(type, numbers)
    const expected = [...numbers]
    recipe(expected)
    expect(continued(type, before, draft(type, before, recipe)[0])).toEqual(expected)
  })

  test.each<AnyCrdt>([list(), movableList()])('that shifts equal values in a $tag writes only if one differs', type => {
    const shift = (all: number[]) => void [all.shift(), all.push(0)]
    const zeros = numbers.map(() => 0)
    const before = filled(type, zeros)
    expect(draft(type, before, shift)[0]).toBe(before)
    const [shifted] = draft(type, filled(type, zeros.with(20, 1)), shift)
    expect([...view(type, shifted)]).toEqual(zeros.with(19, 1))
  })
})
