import { expect, test } from 'vitest'
import { bisect, countLeading, patchedArray, sameItems, spliced } from '../../../src/core/collections/arrays'

test('both binary searches find every boundary', () => {
  const items = [0, 1, 2, 3, 4]
  for (let boundary = 0; boundary <= items.length; boundary++) {
    expect(bisect(items.length, index => index >= boundary)).toBe(boundary)
    expect(countLeading(items, item => item < boundary)).toBe(boundary)
  }
})

test.each([1, 100])('spliced replaces a range with %i items', count => {
  const inserted = new Array<number>(count).fill(9)
  expect(spliced([0, 1, 2, 3], 1, 3, inserted)).toEqual([0, ...inserted, 3])
})

test('sameItems compares the length and every item', () => {
  expect(sameItems([1, 2], [1, 2])).toBe(true)
  for (const other of [[1], [1, 2, 3], [0, 2], [1, 0]]) expect(sameItems([1, 2], other)).toBe(false)
})

test('patchedArray replaces, removes, moves and inserts, and reuses an unchanged array', () => {
  const items = Object.freeze(['a', 'b', 'c'])
  expect(patchedArray(items, [{ from: 1, to: 1, item: 'b' }])).toBe(items)
  expect(patchedArray(items, [{ from: 0, to: 0, item: 'x' }])).toEqual(['x', 'b', 'c'])
  const changes = [
    { from: 0, to: 2, item: 'a' },
    { from: 1, to: -1, item: 'b' },
    { from: -1, to: 0, item: 'x' },
  ]
  expect(patchedArray(items, changes)).toEqual(['x', 'c', 'a'])
})
