// The small functions that several types share: lattices, layouts, counter rows and view comparison.

import { expect, test } from 'vitest'
import { checkValue } from '../../src/codec/check-value'
import { jsonReader } from '../../src/codec/json'
import {
  type AnyCrdt,
  boundedCounter,
  change,
  childScope,
  counterMax,
  dotEntry,
  emptyContext,
  growOnlySet,
  hasFacets,
  InvariantError,
  type Lattice,
  latticeRegister,
  lexicographicLattice,
  list,
  lwwMap,
  lwwRegister,
  maxLattice,
  minLattice,
  orMap,
  partScope,
  pnCounter,
  productLattice,
  rangeContext,
  reconcile,
  recordLattice,
  register,
  replica,
  replicaId,
  type Scope,
  struct,
  text,
  unionLattice,
  upcast,
  view,
} from '../../src/index'
import { type CounterRow, makeRow } from '../../src/types/counter-rows'
import { looksSame } from '../../src/types/looks-same'
import { attempt } from '../../src/types/record-fields'
import { isLayout, recordDepthMax } from '../../src/types/shape'
import { showsSame } from '../../src/types/shows-same'
import { errorNaming } from '../support/naming'

const a = replicaId('a')

test.each([
  { lattice: minLattice, valid: [null, 0], invalid: ['1', Infinity] },
  { lattice: unionLattice(), valid: [[], [null, true, 1, 'a']], invalid: ['a', [1, 1], [2, 1], [{}]] },
  {
    lattice: productLattice(maxLattice, minLattice),
    valid: [[1, null]],
    invalid: [null, [1, 2, 3], ['a', 1], [1, 'a']],
  },
  { lattice: recordLattice(maxLattice), valid: [{}, { a: 1 }], invalid: [null, [], { a: 1, b: 'x' }] },
])('the lattice $lattice.name accepts only its own values', ({ lattice, valid, invalid }) => {
  expect([...valid, ...invalid].filter(lattice.accepts)).toEqual(valid)
})

test.each<[Lattice<never>, value: unknown, covered: unknown, other: unknown, joined: unknown]>([
  [unionLattice(), [1, 3], [3], [2, 3], [1, 2, 3]],
  [productLattice(maxLattice, minLattice), [2, 2], [1, 3], [3, 3], [3, 2]],
  [productLattice(maxLattice, minLattice), [2, 2], [null, 2], [1, 1], [2, 1]],
  [recordLattice(unionLattice()), { b: [1], c: [1] }, { b: [1] }, { a: [], b: [2] }, { a: [], b: [1, 2], c: [1] }],
] as never)('the lattice $name returns its first value itself unless the second adds to it', (lattice, ...values) => {
  const [value, covered, other, joined] = values as never as never[]
  expect(lattice.join(value!, covered!)).toBe(value)
  expect(JSON.stringify(lattice.join(value!, other!))).toBe(JSON.stringify(joined))
})

test('a lattice register only grows, and reads only values of its lattice', () => {
  const type = latticeRegister(unionLattice<number>())
  const [version] = reconcile(type, replica(type, 'a'), [1, 2])
  expect(() => reconcile(type, version, [2, 3])).toThrow(errorNaming('value', '[1,2]'))
  expect(view(type, reconcile(type, version, [1, 2, 3])[0])).toEqual([1, 2, 3])
  expect(type.since(version.state, [1, 2, 3], undefined as never)).toBe(type.bottom)
  expect(type.read(jsonReader([[]]))).toBe(type.bottom)
  expect(type.read(jsonReader([[1]]))).toEqual([1])
  expect(() => type.read(jsonReader([[2, 1]]))).toThrow(/union/)
})

test('a lattice register freezes and sorts what a custom join returns, and copies nothing that already is', () => {
  const stored = <T>(result: T, first: unknown = null) => {
    const type: AnyCrdt = latticeRegister({
      name: 'fixed',
      bottom: null,
      join: () => result as never,
      accepts: () => true,
    })
    return type.join(first, null, emptyContext(), emptyContext(), null) as T
  }
  const { freeze } = Object
  const [bytes, date] = [Uint8Array.of(1), new Date(5)]
  for (const value of [{ a: 1, b: 2 }, [1], { a: [{}] }, bytes, [bytes], date, { a: date }].map(value =>
    checkValue(value),
  ))
    expect(stored(value)).toBe(value)
  expect(Object.keys(stored(freeze({ b: 1, a: 2 })))).toEqual(['a', 'b'])
  expect([stored({ a: 1 }), stored(freeze({ a: [1] })).a].map(Object.isFrozen)).toEqual([true, true])
  for (const value of [bytes, date]) {
    expect(stored(value)).not.toBe(value)
    expect(+stored(value)).toBe(+value)
  }
  const first = checkValue([1])
  expect(stored([1], first)).toBe(first)
})

test('an upcast leaves frozen values and instances of classes as they are, and freezes a copy of the rest', () => {
  const parts = { frozen: Object.freeze([1]), instance: new (class Point {})(), plain: [1], none: null }
  const type = upcast(pnCounter(), () => parts)
  const shown = view(type, replica(type, 'a'))
  expect(shown).toEqual(parts)
  expect(Object.entries(parts).flatMap(([name, part]) => (Reflect.get(shown, name) === part ? [] : name))).toEqual([
    'plain',
  ])
  expect([shown, shown.plain].map(Object.isFrozen)).toEqual([true, true])
})

test('reconcile writes through an upcast only if the converted value differs', () => {
  const type = upcast(lwwRegister<string | readonly string[]>('a,b'), tags =>
    typeof tags === 'string' ? tags.split(',') : tags,
  )
  const empty = replica(type, 'a')
  expect(reconcile(type, empty, ['a', 'b'])[0]).toBe(empty)
  expect(view(type, reconcile(type, empty, ['c'])[0])).toEqual(['c'])
})

test('a lexicographic lattice merges the second parts only on a tie', () => {
  const { join } = lexicographicLattice(maxLattice, maxLattice)
  const pair = [2, 5] as const
  expect(join(pair, [1, 9])).toBe(pair)
  expect(join(pair, [2, 4])).toBe(pair)
  expect(join(pair, [2, 6])).toEqual([2, 6])
  expect(join(pair, [3, 0])).toEqual([3, 0])
})

test('a lattice register sorts the keys that a custom join returns', () => {
  const type = latticeRegister<readonly Record<string, number>[]>({
    name: 'spread',
    bottom: [{}],
    join: ([x], [y]) => [{ ...x, ...y }],
    accepts: Array.isArray,
  })
  const joined = type.join([{ b: 1 }], [{ a: 1 }], emptyContext(), emptyContext(), null)
  expect(JSON.stringify(joined)).toBe('[{"a":1,"b":1}]')
})

test('a layout needs sorted, valid field names and a bounded depth', () => {
  const fields = (...names: unknown[]) => ['s', names.map(name => [name, ['t']])]
  const nested = (depth: number): unknown => (depth === 0 ? ['t'] : ['s', [['a', nested(depth - 1)]]])
  const valid = [['t'], fields('a', 'b'), nested(recordDepthMax)]
  const badNames = [fields('a', 'a'), fields('b', 'a'), fields(1), fields('__proto__'), fields('\ud800')]
  const badShapes = ['t', [1], ['s', 1], ['s', [null]], nested(recordDepthMax + 1)]
  expect([...valid, ...badNames, ...badShapes].filter(value => isLayout(value))).toEqual(valid)
})

test.each([
  ['the later sum and the later baseline', makeRow(3, 1, 0, 0), makeRow(2, 9, 1, 4), makeRow(3, 1, 1, 4)],
  ['the larger sum of one dot', makeRow(3, 1, 0, 0), makeRow(3, 2, 0, 0), makeRow(3, 2, 0, 0)],
  ['the larger baseline of one dot', makeRow(3, 9, 2, 1), makeRow(3, 9, 2, 2), makeRow(3, 9, 2, 2)],
])('counters merge to %s, in either order', (_, one, other, expected) => {
  const join = (x: CounterRow, y: CounterRow) =>
    pnCounter().join({ ids: [a], values: [x] }, { ids: [a], values: [y] }, emptyContext(), emptyContext(), null)
      .values[0]
  expect([join(one, other), join(other, one)]).toEqual([expected, expected])
})

test.each([
  ['a dot of 0', [0, 1, 0, []], /dot counter/],
  ['a dot above the maximum', [counterMax + 1, 1, 0, []], /dot counter/],
  ['no content', [counterMax, 0, 0, []], /non-empty/],
  ['a transfer of 0', [1, 1, 0, [['b', 0]]], /another replica/],
  ['a transfer to its own writer', [1, 1, 0, [['a', 1]]], /another replica/],
])('a bounded counter refuses a row with %s', (_, row, cause) => {
  expect(() => boundedCounter().read(jsonReader([[['a', ...row]]]))).toThrow(cause)
})

test('a bounded counter of many writers adds up their rights, and lists them by name', () => {
  const names = Array.from({ length: 300 }, (_, i) => `w${1000 + i}`)
  const type = boundedCounter(-7)
  const rows = names.map((name, i) => [name, 1, 5, 2, i === 0 ? [['z', 1]] : i === 1 ? [['a', 3]] : []])
  const { value, rights } = type.view(type.read(jsonReader([rows])))
  expect(value).toBe(-7 + 3 * names.length)
  expect(Object.keys(rights)).toEqual(['a', ...names.filter((_, i) => i !== 1), 'z'])
})

test('a bounded counter writes nothing for an increment by 0 or a transfer to its own writer', () => {
  const type = boundedCounter()
  const [version] = change(type, replica(type, 'a'), seats => seats.increment(2))
  expect(change(type, version, seats => [seats.increment(0), seats.transfer('a', 1)])[0]).toBe(version)
})

test('the delta of a bounded counter has the rows of the writers that its quota came from, and no more', () => {
  const type = boundedCounter()
  const row = (id: string, granted: number, to: string) => [id, 1, granted, 0, [[to, 1]]]
  const state = type.read(jsonReader([[row('a', 1, 'b'), row('b', 0, 'c'), row('c', 0, 'd'), row('e', 1, 'a')]]))
  const older = { ids: state.ids.toSpliced(2, 1), values: state.values.toSpliced(2, 1) }
  expect(type.since(state, older, undefined as never).ids).toEqual(['a', 'b', 'c'])
})

test('a register keeps its losing writes while offline clients may compete with them', () => {
  const state = [dotEntry(a, 1, 10, 'lost'), dotEntry(a, 2, 20, 'won')]
  const compacted = (keepsAfter: number) => {
    const horizon = { ...rangeContext(a, 1, 2), isOpen: true, keepsAfter }
    return lwwRegister('').compact(state, horizon)
  }
  expect(compacted(19)).toBe(state)
  expect(compacted(20)).toEqual([state[1]])
})

test('hasFacets requires facets of every child', () => {
  const custom = { ...pnCounter(), tag: 'custom' }
  const types = [custom, orMap(custom), orMap(text()), latticeRegister(maxLattice)]
  expect(types.map(hasFacets)).toEqual([false, false, true, true])
})

test('looksSame compares views by content', () => {
  const views = [
    null,
    0,
    1,
    'a',
    [1],
    [2],
    [1, 2],
    { a: 1 },
    { b: 1 },
    { a: 1, b: 1 },
    new Date(10),
    new Date(20),
    new Set([3]),
  ]
  for (const view of views) expect(views.filter(other => looksSame(structuredClone(view), other))).toEqual([view])
})

test.each<[AnyCrdt, unknown, unknown]>([
  [text(), 'ab', 'ac'],
  [list(pnCounter()), [1, 2], [1, 3]],
  [lwwMap(), { a: 1, b: 1 }, { a: 2, b: 1 }],
  [orMap(pnCounter()), { a: 1, b: 1 }, { a: 1, b: 2 }],
  [orMap(pnCounter()), { a: 1 }, { a: 1, b: 0 }],
  [struct({ a: text(), b: text() }), { a: 'x', b: 'y' }, { a: 'x', b: 'z' }],
  [upcast(lwwMap(), map => map.size), { a: 1 }, { a: 1, b: 1 }],
])('showsSame compares the values of a $tag from two writers: %#', (type, value, other) => {
  const stateOf = (id: string, next: unknown) => reconcile(type, replica(type, id), next)[0].state
  expect(showsSame(type, stateOf('a', value), stateOf('b', value))).toBe(true)
  expect(showsSame(type, stateOf('a', value), stateOf('b', other))).toBe(false)
})

test.each<[AnyCrdt, unknown]>([
  [boundedCounter(), 1],
  [growOnlySet(), [1]],
  [latticeRegister(maxLattice), 1],
  [register(0), 1],
])('a $tag is alive only after a write', (type, value) => {
  const [{ state }] = reconcile(type, replica(type, 'a'), value)
  expect([type.bottom, state].map(type.alive)).toEqual([false, true])
})

test.each(['[["1@a",1,0],["2@a",2,0]]', '[["-3@a"]]'])('a register refuses the state %s', json => {
  const reader = jsonReader([JSON.parse(json)])
  reader.expect(rangeContext(a, 1, 2), false)
  expect(() => register(0).read(reader)).toThrow(/at most one write/)
})

test('attempt swallows only errors about values and arguments', () => {
  const failing = (error: Error) => () =>
    attempt(() => {
      throw error
    })
  for (const code of ['value', 'argument'] as const) expect(failing(new InvariantError(code, 'bad'))()).toBe(false)
  for (const error of [new InvariantError('closed', 'bad'), new Error('bad')]) expect(failing(error)).toThrow(error)
})

test('a scope needs no delta only in a first change, and only if it can replace its part', () => {
  const base = struct({ count: pnCounter() })
  const type: AnyCrdt = { ...base, edit: scope => scope }
  const empty = replica(type, 'a')
  for (const version of [empty, reconcile(type, empty, { count: 1 })[0]])
    change(type, version, (scope: Scope<readonly unknown[]>) => {
      expect(partScope(scope, base.bottom, 0).needsDelta()).toBe(version !== empty)
      expect(
        childScope(
          scope,
          state => state[0],
          delta => [delta],
        ).needsDelta(),
      ).toBe(true)
    })
})
