// The functions that inspect a sequence's state, on hand-built states.

import { change, replica, replicaId, text } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { addRange, emptyContext, rangeContext, versionOf } from '../../../src/clocks/causal-context'
import type { Writer } from '../../../src/codec/format'
import { deletionOf } from '../../../src/types/sequences/delete-log'
import { isSettled, splitBy } from '../../../src/types/sequences/dots'
import { hasPending, overlapping, piecesOf } from '../../../src/types/sequences/pending'
import { left, right } from '../../../src/types/sequences/run'
import {
  deleteDelta,
  differsInSize,
  emptyState,
  insertDelta,
  makePiece,
  type Pending,
  type Piece,
  type SequenceState,
  stateWith,
  writerLogOf,
} from '../../../src/types/sequences/state'
import { asEdit, builtState, editDelta, isEdit, safeEdit } from '../../../src/types/sequences/text/edit-delta'
import { cutsPair, isLineStart, lineFeedFrom, wholeUnits } from '../../../src/types/sequences/text/pairs'
import { textReplacements } from '../../../src/types/sequences/text/text'

type State = SequenceState<string>

const [a, b] = [replicaId('a'), replicaId('b')]
const none = emptyContext()
const elements = (from: number, to: number) => rangeContext(a, from, to)
/** The insertion of the elements 5 and 6, after element 4. */
const piece = makePiece<string>(a, 5, 2, a, 4, right, 'xy')
const empty = emptyState<string>()
const withPending = (parts: Partial<Pending<string>>, state = empty): State =>
  stateWith(state, [], { ...state.pending, ...parts })
const deleting = (...ranges: [from: number, length: number][]): State =>
  deleteDelta(
    b,
    ranges.map(([from, length], i) => deletionOf(i + 1, a, from, length)),
  )
const typed = (content: string): State => change(text(), replica(text(), a), edit => edit.insert(0, content))[0].state
const twoDeleters: State = {
  ...empty,
  writerLogs: { ids: [a, b], values: [writerLogOf(deleting([1, 2]), b), writerLogOf(deleting([7, 2]), b)] },
}

describe('the encoder is notified of the elements that a state names but lacks', () => {
  test.each<[string, State, string[]]>([
    ['an insertion', insertDelta(piece), []],
    ['a whole text', typed('abc'), []],
    ['one deletion', deleting([2, 3]), ['a 2-4']],
    ['two deletions', deleting([1, 2], [7, 2]), ['a 1-2', 'a 7-8']],
    ['deletions of two writers', twoDeleters, ['a 1-2', 'a 7-8']],
    ['a deletion around a pending insertion', withPending({ pieces: [piece] }, deleting([3, 6])), ['a 3-4', 'a 7-8']],
    ['a deletion whose elements have arrived', withPending({ gone: none }, deleting([2, 3])), []],
    ['a pending deletion', withPending({ gone: elements(8, 9) }, typed('abc')), ['a 8-9']],
    ['cleared elements', withPending({ lost: elements(8, 9) }), ['a 8-9']],
    ['compacted elements', withPending({ dropped: elements(8, 9) }), ['a 8-9']],
    ['deleted and cleared elements', withPending({ lost: elements(8, 9) }, deleting([1, 2])), ['a 1-2', 'a 8-9']],
    ['deleted and compacted elements', withPending({ dropped: elements(8, 9) }, deleting([1, 2])), ['a 1-2', 'a 8-9']],
    [
      'patches',
      withPending({
        gone: none,
        pieces: [piece],
        patches: [4, 5, 6, 7].map(counter => ({ id: a, counter, delta: 1 })),
      }),
      ['a 4-4', 'a 7-7'],
    ],
    ['the delta of one edit', editDelta(b, [deletionOf(1, a, 1, 2), deletionOf(2, a, 7, 2)]), ['a 1-2', 'a 7-8']],
  ])('%s', (_, state, expected) => {
    const reported: string[] = []
    const calls: Pick<Writer, 'gone'> & { isCopy: unknown } = {
      isCopy: undefined,
      gone: (id, from, to) => void reported.push(`${id} ${from}-${to}`),
    }
    text().write(
      new Proxy(calls as Writer, { get: (own, name) => (name in own ? Reflect.get(own, name) : () => {}) }),
      state,
    )
    expect(reported.sort()).toEqual(expected)
  })
})

test.each<[string, boolean, State]>([
  ['an insertion', true, insertDelta(piece)],
  ['a deletion', true, deleting([1, 2])],
  ['a replacement', true, withPending({ pieces: [piece] }, deleteDelta(a, [deletionOf(4, a, 1, 2)]))],
  ['nothing', false, empty],
  ['a tree', false, builtState(typed('a'))],
  ['two deleting writers', false, twoDeleters],
  ['two insertions', false, withPending({ pieces: [piece, { ...piece, counter: 9 }] })],
  ['an insertion without content', false, insertDelta<string>({ ...piece, content: null })],
  ['edits of two writers', false, withPending({ pieces: [piece] }, deleting([1, 2]))],
  ['cleared elements', false, withPending({ pieces: [piece], lost: elements(1, 1) })],
  ['compacted elements', false, withPending({ pieces: [piece], dropped: elements(1, 1) })],
  ['discarded history', false, { ...insertDelta(piece), floor: versionOf(elements(1, 1)) }],
])('a decoded state with %s takes the fast path for one edit: %s', (_, expected, state) => {
  expect(isEdit(asEdit(state))).toBe(expected)
})

test('one edit cannot delete its own insertion', () => {
  expect(safeEdit(a, [deletionOf(7, a, 3, 2)], piece)).toBeDefined()
  expect(safeEdit(a, [deletionOf(7, a, 3, 3)], piece)).toBeUndefined()
  expect(safeEdit(a, [deletionOf(7, b, 3, 3)], piece)).toBeDefined()
})

test.each<[Partial<Pending<string>>, boolean]>([
  [{}, false],
  [{ gone: none }, false],
  [{ gone: elements(1, 1) }, true],
  [{ pieces: [piece] }, true],
])('a state with %j waits for elements: %s', (parts, expected) => {
  expect(hasPending(withPending(parts))).toBe(expected)
})

test.each<[Partial<Piece<string>>, string[]]>([
  [{}, ['xyz']],
  [{ id: b, parentId: b }, ['xy', 'z']],
  [{ counter: 8, parentCounter: 7 }, ['xy', 'z']],
  [{ parentId: b }, ['xy', 'z']],
  [{ parentCounter: 5 }, ['xy', 'z']],
  [{ side: left }, ['xy', 'z']],
  [{ content: null }, ['xy', '']],
])('adjacent pending insertions, the second with %j, are stored as %j', (changed, expected) => {
  const { pending } = withPending({ pieces: [piece, { ...makePiece(a, 7, 1, a, 6, right, 'z'), ...changed }] })
  expect(piecesOf(pending).map(({ content }) => content ?? '')).toEqual(expected)
})

test('overlapping includes both ends of its range, and orders other writers by id', () => {
  expect([4, 5, 6, 7].map(counter => overlapping(a, counter, counter)(piece))).toEqual([1, 0, 0, -1])
  expect([overlapping(b, 5, 6)(piece), overlapping(a, 5, 6)({ ...piece, id: b })]).toEqual([-1, 1])
})

test.each([
  [1, 2, '0-2'],
  [1, 3, '0-2 [2-3]'],
  [3, 2, '[0-2]'],
  [4, 2, '[0-1] 1-2'],
  [5, 2, '0-2'],
  [2, 7, '0-1 [1-3] 3-5 [5-6] 6-7'],
])('from counter %i, %i elements are split by the dots 3, 4 and 7 into %s', (counter, length, expected) => {
  const found: string[] = []
  splitBy(addRange(elements(3, 4), a, 7, 7), { id: a, counter }, length, (from, to, isInside) =>
    found.push(isInside ? `[${from}-${to}]` : `${from}-${to}`),
  )
  expect(found.join(' ')).toBe(expected)
})

test.each([
  [2, 10, true],
  [3, 10, false],
  [2, 11, false],
])('at a horizon of 2 dots and time 10, write %i at time %i is settled: %s', (counter, stamp, expected) => {
  expect(isSettled({ ...elements(1, 2), keepsAfter: 10 }, { id: a, counter, stamp })).toBe(expected)
})

test.each<[string, boolean, State, State]>([
  ['the same length', false, typed('a'), typed('b')],
  ['another length', true, typed('ab'), typed('a')],
  ['a new deletion', true, empty, deleting([1, 1])],
  ['the same deletion', false, deleting([1, 1]), deleting([1, 1])],
  ['fewer deletions', false, deleting([1, 1], [5, 1]), deleting([1, 1])],
])('differsInSize for %s is %s', (_, expected, ours, theirs) => {
  expect(differsInSize(ours, theirs)).toBe(expected)
})

test('lines and surrogate pairs are found up to both ends of a text', () => {
  const [lines, faces, indices] = [typed('\na\nb'), typed('😀😀'), [0, 1, 2, 3, 4]]
  expect(indices.filter(i => isLineStart(lines, i))).toEqual([0, 1, 3])
  expect(indices.map(i => lineFeedFrom(lines, i, 1))).toEqual([0, 2, 2, 4, 4])
  expect([lineFeedFrom(lines, 1, -1), lineFeedFrom(faces, 3, -1)]).toEqual([0, -1])
  expect(indices.filter(i => cutsPair(faces, i))).toEqual([1, 3])
  expect(wholeUnits(faces, 1, 3)).toEqual({ from: 0, to: 4 })
})

test.each([
  ['low halves', 'a😀b', 'a😁b', 2],
  ['high halves', 'a\u{1f600}b', 'a\u{1fa00}b', 2],
  ['adjacent pairs', 'a😀😀b', 'a😁😁b', 4],
])('a diff of %s is one replacement of whole pairs', (_, now, wanted, removed) => {
  expect(textReplacements(now, wanted)).toEqual([{ at: 1, removed, from: 1, to: 1 + removed }])
})
