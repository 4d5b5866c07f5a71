// Parts and differences of the trees behind sorted views, and the version from which a view continues.

import { describe, expect, test } from 'vitest'
import { bTreeItems } from '../../src/core/collections/b-tree-search'
import { type AnyChamp, champOf, champSet, emptyChamp } from '../../src/core/collections/champ'
import { incremental, nearEnough, updateResults } from '../../src/views/incremental'
import { emptyTree, type Item, itemChanges, moved, piecesOf, someDifference } from '../../src/views/item-tree'
import { orderOf } from '../../src/views/rank'
import { spanName } from '../../src/views/span'
import { newSeries, withRows } from '../../src/views/table'

const upTo = (length: number) => Array.from({ length }, (_, i) => i)

describe('a tree of items', () => {
  const order = orderOf({})
  const itemOf = (key: number, rank = key): Item => ({ key, rank, row: key, entry: undefined })
  const byKey = (all: Item[]) => champOf(all.map(item => [item.key, item] as const))
  const items = upTo(100).map(key => itemOf(key))
  const tree = moved(emptyTree(), order, byKey(items), [], items)

  test.each([
    [0, 100],
    [0, 1],
    [99, 100],
    [24, 76],
    [25, 75],
    [33, 66],
    [50, 50],
  ])('has the part from %i to %i', (start, end) => {
    const [first, second]: [unknown[], unknown[]] = [[], []]
    someDifference(order, piecesOf(tree.root, start, end), [], a => !first.push(a?.key))
    someDifference(order, [], piecesOf(tree.root, start, end), (_, b) => !second.push(b?.key))
    expect([first, second].map(String)).toEqual(new Array(2).fill(String(upTo(end).slice(start))))
  })

  test('stops at the first difference that passes the test', () => {
    const differs = (key: number) =>
      someDifference(order, piecesOf(tree.root, 0, 60), piecesOf(tree.root, 1, 61), (a, b) => (a ?? b)?.key === key)
    expect([0, 1, 59, 60].map(differs)).toEqual([true, false, false, true])
  })

  test('lists the removed, added, moved and replaced items, in both directions', () => {
    const removed = [0, 10, 50, 90].map(key => items[key]!)
    const added = [itemOf(10, 70.5), itemOf(50), itemOf(90, 1.5), itemOf(100)]
    const left = [...items.filter(item => !removed.includes(item)), ...added]
    const next = moved(tree, order, byKey(left), removed, added)
    expect([...bTreeItems(next, 0, 100)]).toEqual(left.sort((a, b) => Number(a.rank) - Number(b.rank)))
    const changes = [0, 10, 50, 90, 100].map(key => [key, [items[key], added.find(item => item.key === key)]] as const)
    expect(itemChanges(order, tree, next)).toEqual(new Map(changes))
    expect(itemChanges(order, next, tree)).toEqual(new Map(changes.map(([key, [a, b]]) => [key, [b, a]])))
  })
})

describe('an incremental view', () => {
  const series = newSeries(false)
  const filled = (size: number, value: number): AnyChamp => champOf(upTo(size).map(key => [key, value] as const))
  const [ones, twos] = [filled(1200, 1), filled(1200, 2)]
  const withKey = (map: AnyChamp, key: number) => champSet(map, key, 0)

  /** Calls a view with each map, and returns the index of the one that the last call continued from. */
  function baseOfLast(...maps: AnyChamp[]): number {
    const look = incremental(
      () => -1,
      before => maps.indexOf(before.map),
    )
    return maps.map(map => look(withRows(series, map))).at(-1)!
  }

  test('continues from the closer of its two newest inputs', () => {
    for (const far of [twos, filled(1000, 1), filled(3, 1)])
      for (const near of [withKey(ones, 5), withKey(ones, -1)]) {
        expect(baseOfLast(ones, far, near)).toBe(0)
        expect(baseOfLast(far, ones, near)).toBe(1)
      }
  })

  test('prefers the newest input if it is near enough, or if the maps are small', () => {
    expect(baseOfLast(ones, withKey(withKey(ones, 1), 2), withKey(ones, 3))).toBe(1)
    const small = filled(nearEnough - 1, 1)
    expect(baseOfLast(small, twos, withKey(small, 1))).toBe(1)
  })

  test('computes a pair of inputs once', () => {
    const [a, b, c] = [1, 2, 3].map(size => withRows(series, filled(size, 1)))
    const look = incremental<object>(Object, () => ({}))
    const [first, second] = [look(a!, b), look(a!, c)]
    expect([look(a!, b) === first, look(a!, c) === second, first === second]).toEqual([true, true, false])
  })

  test.each([1, 2, 7, 101])('gives a first result with every %ith key the shape of any equal map', step => {
    const keeps = (key: unknown) => Number(key) % step === 1 % step
    const results = updateResults(emptyChamp(), series.show, emptyChamp(), filled(100, 1), (_, key) =>
      keeps(key) ? 1 : undefined,
    )
    const shapeOf = (map: AnyChamp) => JSON.stringify(map, ['dataMap', 'nodeMap', 'size', 'slots'])
    expect(shapeOf(results)).toBe(shapeOf(champOf(upTo(100).flatMap(key => (keeps(key) ? [[key, 1] as const] : [])))))
  })
})

test('different bounds have different cache keys', () => {
  const bounds = [1, '1', [1], ['1'], [1, 2], [[1], 2], null, 'null', undefined, new Date(1), new Date(2)]
  expect(new Set(bounds.map(spanName)).size).toBe(bounds.length)
})
