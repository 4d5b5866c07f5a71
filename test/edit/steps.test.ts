// The pure functions on changes, lines and carets that all bindings share.

import { expect, test } from 'vitest'
import { type Block, paragraph } from '../../src/edit/blocks'
import { filler, lineAt, lineOf, sliced } from '../../src/edit/blocks-lines'
import { linesOf, treesOf } from '../../src/edit/blocks-tree'
import { caretReader } from '../../src/edit/carets'
import { type Changes, changedRange, checkChanges, moved, transformed } from '../../src/edit/changes'
import { differences } from '../../src/edit/differences'

test('a position stays before an insertion at it, and leaves a deleted range', () => {
  const changes = [{ retain: 1 }, { insert: 'xy' }, { retain: 1 }, { delete: 2 }]
  expect([0, 1, 2, 3, 4, 5].map(at => moved(at, changes))).toEqual([0, 1, 4, 4, 4, 5])
  expect([changes, [{ retain: 2, marks: { bold: true } }], []].map(changedRange)).toEqual([
    [1, 4],
    [0, 2],
    [0, 0],
  ])
})

test.each<[Changes, Changes, Changes]>([
  [[{ insert: 'a' }], [{ insert: 'bc' }], [{ retain: 2 }, { insert: 'a' }]],
  [[{ retain: 1, marks: { a: 1, b: 1 } }], [{ retain: 1, marks: { a: 2 } }], [{ retain: 1, marks: { a: 2, b: 1 } }]],
])('%j yields to %j unless it wins', (changes, other, yielded) => {
  expect([true, false].map(wins => transformed(changes, other, wins))).toEqual([changes, yielded])
})

test.each([null, 'a', { insert: 1 }, { retain: -1 }, { delete: 0.5 }, { retain: 3 }, {}])(
  'the step %j is refused in a text of two units',
  step => {
    expect(() => checkChanges('note', [step as never], 2)).toThrow(expect.objectContaining({ code: 'argument' }))
  },
)

test.each([
  [null, {}],
  [{}, 1],
  [[1], { 0: 1 }],
  [Uint8Array.of(1), Uint8Array.of(2)],
  [new Date(1), new Date(2)],
])('%j and %j differ as a whole', (before, after) => {
  expect(differences(before, after)).toEqual([{ kind: 'set', path: [], before, after }])
  expect(differences(before, structuredClone(before))).toEqual([])
})

test('offsets skip lines that are not stored, and slices have no empty spans', () => {
  const spans = ['ab', 'cd'].map(text => ({ text, marks: {} }))
  const lines = [lineOf(spans, paragraph), filler(), lineOf([], paragraph)]
  expect([4, 5, 6].map(at => lineAt(lines, at))).toEqual([
    [0, 4],
    [2, 0],
    [2, 1],
  ])
  expect([1, 2, 3].map(from => sliced(spans, from, 3).map(span => span.text))).toEqual([['b', 'c'], ['c'], []])
})

test('lines of code form one block with the first language, until one is separate', () => {
  const code = (language: string) => ({ type: 'codeBlock', attrs: { language } })
  const rest: Block[] = [{ ...code('c'), separate: true }, code('c'), paragraph, paragraph, code('d')]
  const trees = treesOf([{ type: 'codeBlock' }, code('a'), code('b'), ...rest].map(block => lineOf([], block)))
  expect(linesOf(trees).map(([, block]) => block)).toEqual([code('a'), code('a'), code('a'), ...rest])
})

test('a caret stays where it was until its text arrives, and is forgotten when it leaves', () => {
  const value = new Map<string, unknown>()
  const read = caretReader({ value } as never, 'note', caret => (caret?.head ? (caret as never) : undefined))
  const heads = [{ head: 1 }, {}, {}, { head: 2 }, { head: 3, text: 'other' }, {}].map(caret => {
    for (const id of ['me', 'bob']) value.set(id, { text: 'note', ...caret })
    return read('me').map(({ head }) => head)
  })
  expect(heads).toEqual([[1], [1], [1], [2], [], []])
})
