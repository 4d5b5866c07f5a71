// Memory estimates, and the cache behind them.

import { expect, test } from 'vitest'
import { heapSize } from '../../src/core/base/heap-size'
import { emptyLog, logPush } from '../../src/core/collections/log'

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
