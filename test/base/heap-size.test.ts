// How much memory values take, about: what is counted once, what is counted anew, and what is left out.

import { expect, test } from 'vitest'
import { heapSize } from '../../src/core/base/heap-size'
import { emptyLog, logPush } from '../../src/core/collections/log'

test('text, lists and records count with all that is in them', () => {
  expect(heapSize('a'.repeat(1000))).toBeGreaterThanOrEqual(2000)
  expect(heapSize({ a: ['x'.repeat(1000), { b: 'x'.repeat(1000) }] })).toBeGreaterThanOrEqual(4000)
  expect(heapSize(new Uint8Array(5000))).toBeGreaterThanOrEqual(5000)
  expect([undefined, null, 1, true].map(heapSize)).toEqual([0, 0, 0, 0])
})

test('fields that users call as a tree calls its links count', () => {
  const letters = 'x'.repeat(1000)
  for (const name of ['run', 'parent', 'jump']) {
    expect(heapSize({ [name]: [letters] })).toBeGreaterThanOrEqual(2000)
    expect(heapSize(Object.assign(Object.create(null), { [name]: [letters] }))).toBeGreaterThanOrEqual(2000)
  }
})

test('a list that grew at its end counts what came', () => {
  let log = emptyLog<string>()
  for (let i = 0; i < 100; i++) log = logPush(log, 'x'.repeat(100))
  const before = heapSize(log)
  for (let i = 0; i < 100; i++) log = logPush(log, 'x'.repeat(100))
  expect(heapSize(log)).toBeGreaterThan(1.9 * before)
})
