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
