import { expect, test } from 'vitest'
import {
  bisect,
  countLeading,
  findLast,
  findLastIndex,
  patchedArray,
  sameItems,
  spliced,
} from '../../../src/core/collections/arrays'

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

test('patchedArray accepts insertions in any order', () => {
  const changes = [3, 1, 0].map(to => ({ from: -1, to, item: to }))
  expect(patchedArray([2, 4], changes)).toEqual([0, 1, 2, 3, 4])
})

test('the last matching item is found at any position, without reading beyond the array', () => {
  const items = ['a', 'b', 'b']
  const find = (wanted: string) => {
    const passes = (item: string) => item.includes(wanted)
    return [findLastIndex(items, passes), findLast(items, passes)]
  }
  expect(['a', 'b', 'c'].map(find)).toEqual([
    [0, 'a'],
    [2, 'b'],
    [-1, undefined],
  ])
  expect(countLeading(items, item => item.length > 0)).toBe(3)
})
