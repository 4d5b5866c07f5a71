// Exact results at boundaries. Random histories miss these mistakes, because replicas still converge despite them.

import {
  type AnyCrdt,
  change,
  compact,
  list,
  lwwRegister,
  merge,
  movableList,
  reconcile,
  replica,
  richText,
  text,
  tree,
  versionOf,
  view,
  why,
} from 'meldkit'
import { expect, test } from 'vitest'
import { addRange, rangeContext } from '../../../src/clocks/causal-context'
import { replicaId } from '../../../src/clocks/replica-id'
import { changeInScope } from '../../../src/replica/change'
import { isIndex, longestIncreasing, mapItems } from '../../../src/types/sequences/arrays'
import { deletionOf } from '../../../src/types/sequences/delete-log'
import { isSettled, splitBy } from '../../../src/types/sequences/dots'
import { opsOf } from '../../../src/types/sequences/rich-text/mark-op'
import { deleteDelta, pathTo } from '../../../src/types/sequences/state'
import { textChanges } from '../../../src/types/sequences/text/text-changes'
import { textBetween } from '../../../src/types/sequences/text/text-value'
import { topFinder } from '../../../src/types/sequences/tree/tree-moves'
import { comparePositions, makeStep } from '../../../src/types/sequences/tree/tree-position'
import { hasTotals } from '../../../src/types/settle/rebase'
import { meetsWaiting, neighborsOf, staysWaiting } from '../../../src/types/settle/waiting'
import { sequences } from '../settle/all-rules'

const id = replicaId('alice')
const Text = text()

test.each([
  [1, 8, '0-2 [2-4] 4-6 [6-7] 7-8'],
  [4, 4, '[0-1] 1-3 [3-4]'],
  [5, 2, '0-2'],
  [3, 1, '[0-1]'],
])('a range from %i of length %i is split without empty parts', (counter, length, expected) => {
  const parts: string[] = []
  splitBy(addRange(rangeContext(id, 3, 4), id, 7, 7), { id, counter }, length, (from, to, isInside) => {
    parts.push(isInside ? `[${from}-${to}]` : `${from}-${to}`)
  })
  expect(parts.join(' ')).toBe(expected)
})

test('a write can be compacted only if it is stable and not after `keepsAfter`', () => {
  const horizon = { ...rangeContext(id, 1, 2), keepsAfter: 10 }
  expect(isSettled(horizon, { id, counter: 2, stamp: 10 })).toBe(true)
  expect(isSettled(horizon, { id, counter: 2, stamp: 11 })).toBe(false)
  expect(isSettled(horizon, { id, counter: 3, stamp: 10 })).toBe(false)
})

test('array helpers handle their edge cases', () => {
  expect([-1, 0, 1.5, 2, 3, '1', NaN].filter(value => isIndex(value, 2))).toEqual([0, 2])
  expect([...longestIncreasing([5, 1, 1, 2, 0, 3])].sort()).toEqual([2, 3, 5])
  const items = [1, 2]
  expect(mapItems(items, item => item)).toBe(items)
})

test('only nodes below a root have null as their top, even with a cycle', () => {
  const parents = { a: null, b: 'a', c: false, d: 'c', e: 'f', f: 'e' } as const
  const topOf = topFinder(node => parents[node as keyof typeof parents])
  expect(['b', 'a', 'd', 'c', 'e', 'f'].map(topOf)).toEqual([null, null, 'c', 'c', 'e', 'e'])
})

test.each([
  ['cXYZd', 2, 5, []],
  ['XYZd', 3, 4, [7]],
  ['YZdef', 4, 5, [7, 8]],
  ['cXYZ', 2, 4, [7, 8, 9]],
])('compaction keeps the ends of the deleted range %s, and their ancestors', (_, index, count, expected) => {
  // XYZ has the counters 7 to 9, and no other character descends from it.
  const [typed] = change(Text, replica(Text, 'alice'), edit => {
    edit.insert(0, 'abcdef')
    edit.insert(3, 'XYZ')
    edit.delete(index, count)
  })
  const [{ state }] = compact(Text, typed, versionOf(typed.seen))
  expect([7, 8, 9].filter(counter => pathTo(state, { id, counter }))).toEqual(expected)
})

test.each([
  ['the same range', 1, 3, 1],
  ['all but its start', 2, 3, 2],
  ['all but its end', 1, 2, 2],
])('compaction drops a mark only if a later one covers it: %s', (_, from, to, left) => {
  const Rich = richText()
  const [marked] = change(Rich, replica(Rich, 'alice'), edit => {
    edit.insert(0, 'abcd')
    edit.mark(1, 3, 'link', '/old')
    edit.mark(from, to, 'link', '/new')
  })
  const [compacted] = compact(Rich, marked, versionOf(marked.seen))
  expect(opsOf(compacted.state[1])).toHaveLength(left)
  expect(view(Rich, compacted).spans).toEqual(view(Rich, marked).spans)
})

test('compaction empties a tree without values once all its nodes are deleted', () => {
  const Tree = tree()
  const [deleted] = change(Tree, replica(Tree, 'alice'), edit => {
    const root = edit.create(null)
    edit.create(root)
    edit.delete(root)
  })
  expect(compact(Tree, deleted, versionOf(deleted.seen))[0].state).toBe(Tree.bottom)
})

test.each<[string, AnyCrdt]>([
  ['list', list(Text)],
  ['movableList', movableList(Text)],
])('an insertion that lacks its neighbour is found inside a %s', (_, type) => {
  const [one] = change(type, replica(type, 'alice'), edit => edit.push().insert(0, 'a'))
  const [two] = change(type, one, edit => edit.at(0).insert(1, 'b'))
  const [three, delta] = change(type, two, edit => edit.at(0).insert(2, 'c'))
  const early = merge(type, merge(type, replica(type, 'bob'), one), delta)
  for (const isPending of [staysWaiting, meetsWaiting])
    expect([early, three].map(({ state }) => isPending(type, delta.state, state, sequences))).toEqual([true, false])
  expect(neighborsOf(type, delta.state, sequences)).toEqual(rangeContext(id, 3, 3))
  expect(hasTotals(type, delta.state)).toBe(false)
})

test('if a faulty peer deletes half of a surrogate pair, the other half reads as U+FFFD', () => {
  const [whole] = reconcile(Text, replica(Text, id), 'a😀bc')
  const [broken] = changeInScope(
    Text,
    whole,
    scope => scope.emit(deleteDelta(id, [deletionOf(scope.take(), id, 3, 1)])),
    {},
  )
  const [{ state }] = change(Text, broken, edit => edit.insert(4, '!'))
  expect(textBetween(state, 1, 3)).toBe('\ufffdb')
  expect(textChanges(whole.state, state)).toEqual([
    { retain: 1 },
    { insert: '\ufffd' },
    { delete: 2 },
    { retain: 2 },
    { insert: '!' },
  ])
})

test.each<[string, AnyCrdt, unknown, string | number, string | number]>([
  ['list', list(lwwRegister('')), ['x'], 0, 1],
  ['movable list', movableList(lwwRegister('')), ['x'], 0, 1],
  ['tree', tree(lwwRegister('')), [{ value: 'x' }], '1@alice', 9],
])('why finds the conflict inside a row of a %s, and rejects an invalid index', (_, type, value, key, missing) => {
  const [start] = reconcile(type, replica(type, id), value)
  const by = (writer: string) => change(type, replica(type, writer, start), edit => edit.at(key).set(writer))[0]
  const both = merge(type, by('b'), by('c'))
  expect(why(type, both, [key])).toMatchObject({ winners: [{ value: 'c' }], losers: [{ value: 'b' }] })
  expect(why(type, both).losers).toMatchObject([{ value: 'b' }])
  expect(() => why(type, both, [missing])).toThrow(expect.objectContaining({ code: 'argument' }))
})

test('reconcile writes one operation for a mark that continues over several spans', () => {
  const Rich = richText({ bold: {}, note: { overlaps: true } })
  const marks = { bold: true, note: { draft: 1 } }
  const [next] = reconcile(Rich, replica(Rich, id), [
    { text: 'a' },
    { text: 'b', marks },
    { text: 'c', marks },
    { text: 'd' },
  ] as never)
  expect(view(Rich, next).spans.map(span => span.text)).toEqual(['a', 'bc', 'd'])
  expect(opsOf(next.state[1])).toHaveLength(2)
})

test('tree positions are ordered by side, writer, chain, and then outwards within the chain', () => {
  const [parent, bob] = [makeStep(id, 1, false, 1), replicaId('bob')]
  const child = (...step: Parameters<typeof makeStep>) => [parent, makeStep(...step)]
  const ascending = [
    child(bob, 2, true, 3),
    child(bob, 2, true, 2),
    [parent],
    child(id, 4, false, 4),
    child(id, 4, false, 9),
    child(id, 5, false, 5),
    child(bob, 1, false, 1),
  ]
  for (const [i, a] of ascending.entries())
    expect(ascending.map(b => Math.sign(comparePositions(a, b)))).toEqual(ascending.map((_, j) => Math.sign(i - j)))
})
