// Views in tools that inspect objects: cloning, deepEqual, the console and JSON.

import { deepEqual, deepStrictEqual, throws } from 'node:assert'
import { inspect } from 'node:util'
import {
  addWinsSet,
  change,
  list,
  lwwMap,
  lwwRegister,
  mapValues,
  movableList,
  orMap,
  presence,
  replica,
  richText,
  sortBy,
  struct,
  text,
  tree,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'

/** The view of a new replica after an edit. */
function shown<T extends Parameters<typeof change>[0]>(type: T, recipe: (edit: never) => unknown) {
  return view(type, change(type, replica(type, 'alice'), recipe as never)[0]) as unknown
}

type Putting = { set(key: string, value: unknown): void }
const bag = (...elements: string[]) => shown(addWinsSet(), (edit: Set<string>) => elements.map(e => edit.add(e)))
const map = (value: unknown) =>
  shown(lwwMap(), (edit: Putting) => edit.set('tea', value)) as ReadonlyMap<string, number>
const items = (...values: unknown[]) => shown(list(), (edit: unknown[]) => void edit.push(...values))

const cases: readonly [what: string, make: () => unknown, other: unknown, inspected: string, json: string][] = [
  ['a set', () => bag('tea', 'jam'), bag('tea'), "Set(2) { 'jam', 'tea' }", '["jam","tea"]'],
  ['a map', () => map({ a: 1 }), map({ a: 2 }), "Map(1) { 'tea' => { a: 1 } }", '{"tea":{"a":1}}'],
  ['a derived map', () => mapValues((n: number) => n * 2)(map(2)), map(5), "Map(1) { 'tea' => 4 }", '{"tea":4}'],
  ['a sorted map', () => sortBy((n: number) => n)(map(2)), items(), "[ [ 'tea', 2 ] ]", '[["tea",2]]'],
  ['a list', () => items(1, 2), items(1, 3), '[ 1, 2 ]', '[1,2]'],
  [
    'presence',
    () => shown(presence(), (edit: { set(v: number): void }) => edit.set(1)),
    new Map(),
    "Map(1) { 'alice' => 1 }",
    '{"alice":1}',
  ],
  [
    'a struct of maps',
    () =>
      shown(struct({ tags: addWinsSet(), rows: orMap(list()) }), (edit: never) => {
        const { tags, rows } = edit as { tags: Set<string>; rows: { at(key: string): unknown[] } }
        tags.add('tea')
        rows.at('a').push(1)
      }),
    { tags: bag('tea'), rows: map(1) },
    "{ rows: Map(1) { 'a' => [ 1 ] }, tags: Set(1) { 'tea' } }",
    '{"rows":{"a":[1]},"tags":["tea"]}',
  ],
]

test.each(cases)('%s shows its content in the console, in JSON and to deepEqual', (_, make, other, inspected, json) => {
  const one = make()
  expect(inspect(one)).toBe(inspected)
  expect(JSON.stringify(one)).toBe(json)
  deepEqual(make(), one)
  deepStrictEqual(make(), one)
  expect(make()).toEqual(one)
  throws(() => deepEqual(one, other))
  throws(() => deepStrictEqual(one, other))
})

test('equal content is equal, whichever edits led to it', () => {
  deepStrictEqual(
    bag('tea'),
    shown(addWinsSet(), (edit: Set<string> & { remove(e: string): void }) => {
      edit.add('jam')
      edit.remove('jam')
      edit.add('tea')
      edit.add('tea')
    }),
  )
})

describe('cloning', () => {
  test.each(cases.filter(([what]) => what !== 'presence' && what !== 'a list'))(
    '%s is refused with a hint',
    (_, make) => {
      const clone = () => structuredClone({ state: make() })
      expect(clone).toThrow(expect.objectContaining({ name: 'DataCloneError' }))
    },
  )

  test('works after following the hint', () => {
    expect(() => structuredClone(bag('tea'))).toThrow(/JSON\.parse\(JSON\.stringify\(view\)\)/)
    expect(structuredClone(JSON.parse(JSON.stringify(bag('tea'))))).toEqual(['tea'])
    expect(() => structuredClone(items(1))).toThrow(expect.objectContaining({ name: 'DataCloneError' }))
  })

  test('keeps plain values', () => {
    const Outline = tree(lwwRegister('tea'))
    const plain = [
      shown(text(), (edit: { insert(at: number, text: string): void }) => edit.insert(0, 'tea')),
      shown(richText({ bold: {} }), (edit: { insert(at: number, text: string): void }) => edit.insert(0, 'tea')),
      shown(movableList(), (edit: unknown[]) => void edit.push(1, { a: 2 })),
      shown(presence(), (edit: { set(v: number): void }) => edit.set(1)),
      { roots: (shown(Outline, (edit: { create(at: null): void }) => edit.create(null)) as { roots: unknown }).roots },
    ]
    expect(structuredClone(plain)).toEqual(plain)
  })
})

test('a list behaves like an array, before and after it is read', () => {
  const one = items(1, 2) as number[]
  expect([Array.isArray(one), Object.getPrototypeOf(one) === Array.prototype]).toEqual([true, true])
  expect([...one]).toEqual([1, 2])
  expect([Object.getPrototypeOf(one) === Array.prototype, Object.isFrozen(one), inspect(one)]).toEqual([
    true,
    true,
    '[ 1, 2 ]',
  ])
})
