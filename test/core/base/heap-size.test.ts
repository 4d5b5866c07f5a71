// Memory estimates, and the cache behind them.

import { expect, test } from 'vitest'
import { heapPart, heapSize } from '../../../src/core/base/heap-size'
import { emptyLog, logPush } from '../../../src/core/collections/log'

test('counts strings, arrays and objects with all their content', () => {
  expect(heapSize('a'.repeat(1000))).toBeGreaterThanOrEqual(2000)
  expect(heapSize({ a: ['x'.repeat(1000), { b: 'x'.repeat(1000) }] })).toBeGreaterThanOrEqual(4000)
  expect(heapSize(new Uint8Array(5000))).toBeGreaterThanOrEqual(5000)
  expect([undefined, null, 1, true].map(heapSize)).toEqual([0, 0, 0, 0])
})

test('counts user fields that have the same names as tree links', () => {
  const letters = 'x'.repeat(1000)
  for (const name of ['run', 'parent', 'jump']) {
    expect(heapSize({ [name]: [letters] })).toBeGreaterThanOrEqual(2000)
    expect(heapSize(Object.assign(Object.create(null), { [name]: [letters] }))).toBeGreaterThanOrEqual(2000)
  }
})

test('counts items that were appended to a cached array', () => {
  let log = emptyLog<string>()
  for (let i = 0; i < 100; i++) log = logPush(log, 'x'.repeat(100))
  const before = heapSize(log)
  for (let i = 0; i < 100; i++) log = logPush(log, 'x'.repeat(100))
  expect(heapSize(log)).toBeGreaterThan(1.9 * before)
})

test.each([
  ['64 characters', 80, 'x'.repeat(64)],
  ['65 characters', 152, 'x'.repeat(65)],
  ['bytes', 290, new Uint8Array(10)],
  ['an array', 88, [1, 'ab']],
  ['an object', 80, { a: 1, b: 'ab' }],
])('the estimate for %s is %i bytes', (_, bytes, value) => expect(heapSize(value)).toBe(bytes))

class TreeNode {}

test.each(['run', 'parent', 'jump'])('does not follow the link `%s` of a class instance', name => {
  expect(heapSize(Object.assign(new TreeNode(), { [name]: 'far', own: 'ab' }))).toBe(
    heapSize(Object.assign(new TreeNode(), { link: 0, own: 'ab' })),
  )
})

test('measures only the declared part of a class instance', () => {
  expect(heapSize(Object.assign(new TreeNode(), { [heapPart]: 'ab', derived: 'abc' }))).toBe(heapSize('ab'))
})

test.each([
  ['a large instance', 1, new TreeNode(), 300],
  ['a small instance', 2, new TreeNode(), 3],
  ['a plain object', 2, {}, 300],
  ['a large array of 8 items', 1, new Array(8), 300],
  ['a large array of 7 items', 2, new Array(7), 300],
])('measuring %s twice visits it %i times', (_, expected, holder, length) => {
  let visits = 0
  const get = () => {
    visits++
    return 'x'.repeat(length)
  }
  Object.defineProperty(holder, 0, { enumerable: true, get })
  expect(heapSize(holder)).toBe(heapSize(holder))
  expect(visits).toBe(expected)
})

const withFields = (names: string[]) => Object.fromEntries(names.map(name => [name, 0]))
/** Returns names of two letters. */
const fieldNames = (length: number) =>
  Array.from({ length }, (_, i) => String.fromCharCode(97 + (i % 26), 97 + Math.floor(i / 26)))

// An object has a header of 24 bytes and four slots of 8. A hidden class takes 160 bytes, and a short key 24.
test.each([
  ['a fraction', 16, 0.5],
  ['wide characters', 16 + 16, '日本語日本語日本'],
  ['a date', 280, new Date(0)],
  ['four fields', 56, withFields(fieldNames(4))],
  ['five fields', 24 + 32 + 5 * 8, withFields(fieldNames(5))],
  ['32 fields', 24 + 32 + 32 * 8, withFields(fieldNames(32))],
  ['a dictionary of 33 keys', 24 + 32 + 33 * 8 + 32 * (160 + 16 + 2) + (160 + 24) + 160, withFields(fieldNames(33))],
  ['two numeric keys', 56 + 144 + 2 * (8 + 64), withFields(['0', '7'])],
  ['a field name of 24 letters from A to z', 56, withFields([`A${'z'.repeat(23)}`])],
  ['a key of 25 letters', 56 + (160 + 48) + 160, withFields(['z'.repeat(25)])],
  ['a key with a digit, and a field after it', 56 + 2 * (160 + 24) + 160, withFields(['a', 'a1', 'b'])],
  ['a key with a brace', 56 + (160 + 24) + 160, withFields(['{'])],
  ['an instance', 24 + 8 + 24, Object.assign(new TreeNode(), { own: 'ab' })],
])('the estimate for %s is %i bytes', (_, bytes, value) => expect(heapSize(value)).toBe(bytes))
