// The meaning of the operators and orders of a filter, their ids, and their errors.

import fc from 'fast-check'
import { expect, test } from 'vitest'
import { DecodeError } from '../../../src/codec/format'
import { filtersOf } from '../../../src/protocol/partial-sync/state'
import { filterOf, isCovered, matches, parseFilter, queryOf } from '../../../src/protocol/selection/filter'
import { folded } from '../../../src/protocol/selection/folding'
import { byDepth } from '../../support/depth'
import { errorNaming } from '../../support/naming'

const filter = (given: object) => filterOf('cards', given)
const on = (x: unknown) => filter({ where: { x } })

const rows = {
  missing: {},
  null: { x: null },
  zero: { x: 0 },
  two: { x: 2 },
  empty: { x: '' },
  word: { x: 'bug' },
  array: { x: ['bug', 2] },
  set: { x: new Set(['ui', null]) },
  object: { x: { bug: 'bug' } },
}
type Name = keyof typeof rows
const allBut = (...names: Name[]) => (Object.keys(rows) as Name[]).filter(name => !names.includes(name))

test.each<[unknown, Name[]]>([
  [{ $has: 'bug' }, ['array']],
  [{ $has: [2, 'ui'] }, ['array', 'set']],
  [{ $has: null }, ['set']],
  [{ $has: ['2', 'b'] }, []],
  [{ $has: [] }, []],
  [{ $search: 'U' }, ['word']],
  [{ $search: '2' }, []],
  [{ $search: ' ' }, allBut()],
  [{ $isNull: true }, ['missing', 'null']],
  [{ $isNull: false }, allBut('missing', 'null')],
  [{ $not: 'bug' }, allBut('word')],
  [{ $not: [] }, allBut()],
  [{ $not: null }, allBut('missing', 'null')],
  [{ $not: [0, null] }, allBut('missing', 'null', 'zero')],
  [{ $not: { $gte: 0, $lt: 2 } }, allBut('zero')],
  [{ $not: { $has: 'bug' } }, allBut('array')],
  [{ $not: { $search: 'bug' } }, allBut('word')],
  [{ $not: { $isNull: false } }, ['missing', 'null']],
  [{ $gte: 0, $not: 2 }, ['zero']],
  [{ $has: ['bug', 'ui'], $not: { $has: 2 } }, ['set']],
  [{ bug: { $isNull: false } }, ['object']],
  [{ constructor: { $isNull: true } }, allBut()],
  // Read rules use these too, so a wider match would reveal rows.
  ['bug', ['word']],
  [null, ['null']],
])('the condition %j selects %j', (x, expected) => {
  expect(allBut().filter(name => matches(on(x), name, rows[name]))).toEqual(expected)
})

test.each([
  ['creme BRULEE', 'Crème brûlée', true],
  ['brûlée\n crème', 'CREME BRULEE', true],
  ['e\u0301t\u00e9', '\u00e9te\u0301', true],
  ['STRASSE', 'Hauptstraße', true],
  ['straẞe', 'Strasse', true],
  ['ΟΔΟΣ', 'οδόστρωμα', true],
  ['οδοσ', 'Οδός', true],
  ['istanbul', 'İSTANBUL', true],
  ['ISPARTA', 'ısparta', true],
  ['fine', 'ﬁne', true],
  ['東京', '東京都', true],
  ['crème tart', 'Crème brûlée', false],
  ['a.c', 'abc', false],
  ['oresund', 'Øresund', false],
])('a search for %j finds %j: %s', ($search, x, expected) => {
  expect(matches(on({ $search }), 'key', { x })).toBe(expected)
})

test('a search ignores the words after the first 16 different ones', () => {
  const finds = ($search: string) => matches(on({ $search }), 'key', { x: 'abcdefghijklmnop' })
  const words = [...'abcdefghijklmnop']
  expect(
    [
      [...words, 'z'],
      [...words.slice(1), 'b', 'z'],
    ].map(each => finds(each.join(' '))),
  ).toEqual([true, false])
})

test('a letter is folded alike in each case and at each position of a word', () => {
  const letters = Array.from({ length: 0x500 }, (_, code) => String.fromCharCode(code)).filter(c => /\p{L}/u.test(c))
  const differs = (c: string) =>
    folded(c.toUpperCase()) !== folded(c) || folded(`a${c}`) !== `a${folded(c)}` || folded(folded(c)) !== folded(c)
  expect(letters.filter(differs)).toEqual([])
})

test.each<[object, ...[string, ...string[]]]>([
  [{ where: { x: { $has: undefined } } }, 'where.x.$has', 'undefined'],
  [{ where: { x: { $has: [{}] } } }, 'each value of where.x.$has'],
  [{ where: { x: { $search: 5 } } }, 'where.x.$search', 'string', '5'],
  [{ where: { x: { $search: '\ud800' } } }, 'where.x.$search'],
  [{ where: { x: { $isNull: 'yes' } } }, 'where.x.$isNull', 'true or false', 'yes'],
  [{ where: { x: { $not: undefined } } }, 'where.x.$not', 'undefined'],
  [{ where: { x: { $not: {} } } }, 'where.x.$not'],
  [{ where: { x: { $not: { y: 1 } } } }, 'where.x.$not', 'operator'],
  [{ where: { x: { $not: { $not: 1 } } } }, 'where.x.$not', 'operator'],
  [{ where: { x: { $not: new Date(0) } } }, 'where.x.$not', 'Date'],
  [{ where: { x: { $not: { $search: 1 } } } }, 'where.x.$not.$search'],
  [{ where: { x: { $like: 'a' } } }, 'where.x', '$search', '$like'],
  [{ where: { x: { $isNull: false, y: 1 } } }, 'where.x', '"y"'],
  [{ sortBy: [] }, 'sortBy', '1 to 4'],
  [{ sortBy: [...'abcde'] }, 'sortBy', '1 to 4'],
  [{ sortBy: ['a', 1] }, 'sortBy'],
  [{ sortBy: ['a', 'b'], descending: [true] }, 'descending', 'each property'],
  [{ sortBy: ['a', 'b'], descending: [true, 'desc'] }, 'descending'],
  [{ sortBy: 'a', ignoreCase: 1 }, 'ignoreCase', 'true or false'],
])('an invalid filter is refused with the path of its mistake (%#)', (given, ...facts) => {
  expect(() => filter(given)).toThrow(errorNaming('argument', 'cards.rows', ...facts))
})

test.each<[object, object]>([
  [{ where: { x: { $has: 'a' } } }, { where: { x: { $has: ['a', 'a'] } } }],
  [{ where: { x: { $not: [2, 1], $gt: 0, $has: [2, 1] } } }, { where: { x: { $has: [1, 2], $gt: 0, $not: [1, 2] } } }],
  [{ where: { x: { $not: { $lt: new Date(5), $gt: 1 } } } }, { where: { x: { $not: { $gt: 1, $lt: 5 } } } }],
  [
    { sortBy: ['a'], descending: [true], ignoreCase: false },
    { sortBy: 'a', descending: true },
  ],
  [
    { sortBy: ['a', 'b'], descending: true },
    { sortBy: ['a', 'b'], descending: [true, true] },
  ],
  [{ ignoreCase: true }, {}],
])('%j has the id of %j', (one, other) => {
  expect(filter(one).id).toBe(filter(other).id)
})

// Messages and records have these ids.
test.each<[object, string]>([
  [{ where: { x: 'a', y: null } }, '["cards",null,"",[["x","a"],["y",null]]]'],
  [{ keys: ['b', 'a'], where: { x: { y: { $gt: 1 } } } }, '["cards",["a","b"],"",[["x",{"y":{"$gt":1}}]]]'],
  [{ sortBy: 'x.y', descending: true }, '["cards",null,"",[],"x.y",true,null]'],
  [{ prefix: 'a', limit: 0 }, '["cards",null,"a",[],null,false,0]'],
])('%j keeps its released id', (given, id) => {
  expect(filter(given).id).toBe(id)
})

const some = <Shape>(shape: { [Name in keyof Shape]: fc.Arbitrary<Shape[Name]> }) =>
  fc.record(shape, { requiredKeys: [], noNullPrototype: true })
const isFilled = (given: object) => Object.keys(given).length > 0
const scalar = fc.constantFrom(null, true, 0, 2, 'bug', 'ui')
const values = fc.oneof(scalar, fc.array(scalar, { maxLength: 2 }))
const tests = { $gt: fc.nat(1), $has: values, $isNull: fc.boolean(), $search: fc.constantFrom('', 'U', 'b "é') }
const operators = { ...tests, $not: fc.oneof(values, some(tests).filter(isFilled)) }
const single = fc.oneof(...Object.entries(operators).map(([name, all]) => all.map(operand => ({ [name]: operand }))))
const condition = fc.oneof(values, single, some(operators).filter(isFilled))
const order = fc
  .array(fc.tuple(fc.constantFrom('x', 'y.z'), fc.boolean()), { minLength: 1, maxLength: 4 })
  .map(all => ({ sortBy: all.map(([path]) => path), descending: all.map(([, flag]) => flag) }))
const where = some({ x: condition, y: fc.record({ z: condition }) })
const anyFilter = fc
  .tuple(some({ where, ignoreCase: fc.boolean(), limit: fc.nat(2) }), fc.option(order))
  .map(([options, order]) => filter({ ...options, ...order }))
const selected = (by: ReturnType<typeof filter>) => allBut().filter(name => matches(by, name, rows[name]))

test('an id reads back as a filter with the same rows and order', () => {
  const property = fc.property(anyFilter, given => {
    const read = parseFilter(given.id)
    expect([{ ...read, where: selected(read) }, filter(queryOf(given.id)).id]).toEqual([
      { ...given, where: selected(given) },
      given.id,
    ])
  })
  fc.assert(property, { numRuns: byDepth(50, 2000, 100_000) })
})

test('an id with a replaced part is refused, or is exactly that of a valid filter', () => {
  const part = fc.constantFrom('null', 'true', '1', '-1', '""', '"$not"', '"$has"', '"__proto__"', '[]', '{}', '[[]]')
  const property = fc.property(anyFilter, fc.nat(), part, ({ id }, at, other) => {
    const parts = [...id.matchAll(/"(\\.|[^"])*"|\w+/g)]
    const { index, 0: old } = parts[at % parts.length]!
    const changed = id.slice(0, index) + other + id.slice(index + old.length)
    let read: ReturnType<typeof filter>
    try {
      read = parseFilter(changed)
    } catch (error) {
      return error instanceof DecodeError
    }
    selected(read)
    return read.id === changed
  })
  fc.assert(property, { numRuns: byDepth(100, 5000, 1_000_000) })
})

test.each<[unknown, unknown, boolean]>([
  [{ $has: 'a', $not: 1 }, { $has: ['a'] }, true],
  [{ $has: 'a' }, { $has: 'b' }, false],
  [{ $not: 'a' }, 'a', false],
  ['a', { $not: 'a' }, false],
  [{ $not: { $gt: 1 } }, { $gt: 1 }, false],
  [{ $isNull: true }, null, false],
  [{ y: { $isNull: true } }, { $isNull: true }, false],
])('the condition %j is covered by %j: %s', (narrow, wide, expected) => {
  expect(isCovered(on(narrow), filtersOf([on(wide)]))).toBe(expected)
})
