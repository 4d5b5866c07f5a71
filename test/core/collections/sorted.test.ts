// @module-tag slow

import { expect, test } from 'vitest'
import {
  firstOf,
  isInner,
  itemsOf,
  replaceItems,
  type Sorted,
  unsharedItems,
} from '../../../src/core/collections/sorted'
import { seeded } from '../../types/sequences/shuffled'

const between = (from: number, to: number) => (item: number) => (item < from ? -1 : Number(item > to))

/** Returns the height, after checking that all leaves have it and that no node is empty or too large. */
function heightOf(node: Sorted<number>): number {
  if (node.length === 0 || node.length > 64) throw new Error(`A node has ${node.length} slots.`)
  const heights = new Set(isInner(node) ? node.map(heightOf) : [-1])
  if (heights.size > 1) throw new Error('Leaves have different depths.')
  return [...heights][0]! + 1
}

test('a sorted list agrees with an array through random edits, and leaves older versions as they were', () => {
  const random = seeded(1)
  let plain = Array.from({ length: 6000 }, (_, i) => 10 * i)
  let list: Sorted<number> = plain
  for (let i = 0; i < 120; i++) {
    const from = random(60_000)
    const to = from + random(i % 20 === 0 ? 20_000 : 150)
    const added = Array.from({ length: random(Math.min(100, to - from)) }, (_, k) => from + k)
    const [older, olderPlain]: [Sorted<number>, number[]] = [list, plain]
    const removed = plain.filter(item => item >= from && item <= to)
    list = replaceItems(list, between(from, to), added)
    plain = [...plain.filter(item => item < from), ...added, ...plain.filter(item => item > to)]
    expect(itemsOf(older, between(from, to)).join()).toBe(removed.join())
    expect(itemsOf(list).every((item, k) => item === plain[k]) && itemsOf(list).length).toBe(plain.length)
    expect(firstOf(list)).toBe(plain[0])
    expect(heightOf(list)).toBeLessThan(3)
    const unshared = new Set(unsharedItems(older, list))
    expect(added.filter(item => !unshared.has(item) && !olderPlain.includes(item))).toEqual([])
  }
  expect(replaceItems(list, () => 0, [])).toEqual([])
  expect(replaceItems(list, between(plain[1]!, Infinity), [])).toEqual([plain[0]])
})

test.each([
  ['ascending', (i: number) => i],
  ['descending', (i: number) => -i],
  ['descending behind a full node', (i: number) => (i < 64 ? i : 1e6 - i)],
])('a list that grows %s stays low, and shares all but one path with the version before', (_, itemAt) => {
  let list: Sorted<number> = []
  for (let i = 0; i < 4000; i++) {
    const older = list
    list = replaceItems(list, item => item - itemAt(i), [itemAt(i)])
    if (i % 37 === 0) expect(unsharedItems(older, list)).toEqual([itemAt(i)])
  }
  expect(heightOf(list)).toBe(2)
})
