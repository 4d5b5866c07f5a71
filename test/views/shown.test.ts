// Views in tools that inspect objects: cloning, deepEqual, the console and JSON.

import { deepEqual, deepStrictEqual, throws } from 'node:assert'
import { inspect } from 'node:util'
import { isDraftable, produce } from 'immer'
import {
  addWinsSet,
  change,
  draft,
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
  strong,
  struct,
  text,
  toPlain,
  tree,
  view,
} from 'meldkit'
import { open } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { clone, cloneDeep, isEqual, merge } from '../support/lodash'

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

test.each(cases)('lodash copies and compares %s', (_, make, other) => {
  const copies = [cloneDeep(make()), clone(make()), cloneDeep({ at: make() }).at, merge({}, { at: make() }).at]
  for (const copy of copies) deepStrictEqual(toPlain(copy), toPlain(make()))
  expect([isEqual(make(), make()), isEqual(make(), cloneDeep(make())), isEqual(make(), other)]).toEqual([
    true,
    true,
    false,
  ])
  expect(make()).not.toEqual(other)
})

test('lodash copies a draft, and the value in a strong change', async () => {
  const Prices = lwwMap<number>()
  draft(Prices, replica(Prices, 'alice'), prices => {
    deepStrictEqual(cloneDeep(prices.set('tea', 3)), new Map([['tea', 3]]))
    expect(() => structuredClone(prices)).toThrow('toPlain(value)')
  })
  const store = await open({ prices: strong(Prices) })
  await store.prices.change(prices => prices.set('tea', 3))
  const read = await store.prices.change((_, now) => [cloneDeep(now), toPlain(now)].map(copy => copy.get('tea') ?? 0))
  expect(read).toMatchObject({ value: [3, 3] })
  await store.close()
})

test('the copy of a sorted map has its methods', () => {
  const copy = cloneDeep(sortBy((n: number) => n)(map(2)))
  expect([copy.length, copy.at(-1), copy.slice(1), copy.indexOf('tea')]).toEqual([1, ['tea', 2], [], 0])
})

test.each([map(1), bag('tea')] as Set<unknown>[])('%o shows no properties, and works behind a proxy', one => {
  const names: PropertyKey[] = Reflect.ownKeys({ ...one })
  for (const name in one) names.push(name)
  expect(names).toEqual([])
  const proxy = new Proxy(one, {})
  expect([proxy.size, proxy.has('tea'), [...proxy]]).toEqual([1, true, [...one]])
})

test.each([map(1), bag('tea')])('Immer keeps %o as it is, so a reducer needs no plugin to read it', one => {
  expect(isDraftable(one)).toBe(false)
  produce({ one }, state => void expect(state.one).toBe(one))
})

test('a copy that took only the prototype names the remedy', () => {
  expect(() => Object.create(Object.getPrototypeOf(map(1))).get('tea')).toThrow('toPlain(value)')
})

test('iterators inherit the helpers of the engine', () => {
  const helpers = Object.getPrototypeOf(Object.getPrototypeOf([].values()))
  for (const one of [map(1), bag('tea'), items(...Array(40).keys())] as Set<unknown>[])
    for (const iterator of [one.keys(), one.values(), one.entries(), one[Symbol.iterator]()])
      expect(Object.prototype.isPrototypeOf.call(helpers, iterator)).toBe(true)
})

test('views and drafts of sets have the set methods', () => {
  const Tags = addWinsSet<string>()
  const samples = ['', 'a', 'c', 'ab', 'bc', 'abc'].map(letters => [...letters])
  const check = (one: object, a: string[], b: string[]) => {
    const both = a.filter(letter => b.includes(letter))
    const results = {
      union: new Set([...a, ...b]),
      intersection: new Set(both),
      difference: new Set(a.filter(letter => !both.includes(letter))),
      symmetricDifference: new Set([...a, ...b].filter(letter => !both.includes(letter))),
      isSubsetOf: both.length === a.length,
      isSupersetOf: both.length === b.length,
      isDisjointFrom: both.length === 0,
    }
    const others = [bag(...b), new Set(b), new Map(b.map(letter => [letter, 0]))]
    for (const [name, result] of Object.entries(results)) {
      for (const other of others) deepStrictEqual(Reflect.get(one, name).call(one, other), result)
      throws(() => Reflect.get(one, name).call(one, b), TypeError)
    }
  }
  for (const a of samples)
    draft(Tags, replica(Tags, 'alice'), tags => {
      for (const letter of a) tags.add(letter)
      for (const b of samples) for (const one of [tags, bag(...a) as object]) check(one, a, b)
    })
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
    expect(() => structuredClone(bag('tea'))).toThrow('toPlain(value)')
    expect(structuredClone(toPlain(bag('tea')))).toEqual(new Set(['tea']))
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
