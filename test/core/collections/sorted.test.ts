import { expect, test } from 'vitest'
import {
  firstOf,
  isInner,
  itemsOf,
  pushItem,
  replaceItems,
  type Sorted,
  unsharedItems,
} from '../../../src/core/collections/sorted'
import { slow } from '../../support/depth'
import { seeded } from '../../types/sequences/shuffled'

const between = (from: number, to: number) => (item: number) => (item < from ? -1 : Number(item > to))

/** Returns the height, after checking that all leaves have it and that no node is empty or too large. */
function heightOf(node: Sorted<number>): number {
  if (node.length === 0 || node.length > 64) throw new Error(`A node has ${node.length} slots.`)
  const heights = new Set(isInner(node) ? node.map(heightOf) : [-1])
  if (heights.size > 1) throw new Error('Leaves have different depths.')
  return [...heights][0]! + 1
}

test('a sorted list agrees with an array through random edits, and leaves older versions as they were', slow, () => {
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
])('a list that grows %s stays low, and shares all but one path with the version before', slow, (_, itemAt) => {
  let list: Sorted<number> = []
  for (let i = 0; i < 4000; i++) {
    const older = list
    list = replaceItems(list, item => item - itemAt(i), [itemAt(i)])
    if (i % 37 === 0) expect(unsharedItems(older, list)).toEqual([itemAt(i)])
  }
  expect(heightOf(list)).toBe(2)
})

const evens = (length: number) => Array.from({ length }, (_, i) => 2 * i)
const listOf = (items: readonly number[]) => replaceItems([], () => 0, items)

test.each([
  [-5, -1, [-3]],
  [0, 0, []],
  [111, 111, [111]],
  [112, 112, [113]],
  [100, 120, [101]],
  [100, 500, []],
  [2, 598, []],
  [0, 598, []],
  [598, 700, [599, 600]],
  [3, 3, Array.from({ length: 80 }, (_, i) => 3 + i / 100)],
])('the items from %i to %i of several leaves are found and replaced', (from, to, added) => {
  const plain = evens(300)
  const older = listOf(plain)
  const list = replaceItems(older, between(from, to), added)
  const expected = [...plain.filter(item => item < from), ...added, ...plain.filter(item => item > to)]
  expect(itemsOf(older, between(from, to))).toEqual(plain.filter(item => item >= from && item <= to))
  expect([itemsOf(list).join(), firstOf(list)]).toEqual([expected.join(), expected[0]])
  if (to - from < 200) expect(unsharedItems(older, list).join()).toBe(added.join())
  if (expected.length <= 1) expect(list).toEqual(expected)
  else expect(heightOf(list)).toBe(1)
})

test.each([
  [64, 0],
  [65, 1],
  [56 * 64, 1],
  [56 * 65, 2],
])('a list of %i items has the height %i, and shares all other items with its next version', (length, height) => {
  const older = listOf(evens(length))
  const list = replaceItems(older, between(6, 6), [7])
  expect([heightOf(older), unsharedItems(older, list), unsharedItems(list, older)]).toEqual([height, [7], [6]])
  expect(unsharedItems(older, older)).toEqual([])
})

test('growth at the end leaves fuller nodes than growth in the middle', () => {
  const firstLeaf = (item: number) => replaceItems(evens(64), between(item, item), [item])[0] as readonly number[]
  expect(firstLeaf(201).length).toBeGreaterThan(48)
  expect(firstLeaf(1).length).toBeLessThan(48)
})

test.each([63, 56 + 63])('an item can be pushed onto %i items, which fills their last leaf', length => {
  const list = length < 64 ? evens(length) : [evens(56), evens(length).slice(56)]
  const full = pushItem<number>(list, 2 * length)!
  expect([itemsOf(full), pushItem(full, 1000)]).toEqual([evens(length + 1), undefined])
})
