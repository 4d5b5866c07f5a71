// The pure functions behind the rich editors: comparing texts, reading blocks, and repairing tables.

import { expect, test } from 'vitest'
import { paragraph, readBlock, type Values } from '../../src/edit/blocks'
import { editOf } from '../../src/edit/blocks-edit'
import { changedLines, filler, lineOf, withoutFillers } from '../../src/edit/blocks-lines'
import { commonText, differingRange } from '../../src/edit/blocks-match'
import { mirror } from '../../src/edit/blocks-mirror'
import { squared } from '../../src/edit/blocks-tables'
import { linesIn, type Tree } from '../../src/edit/blocks-tree'

const line = (text: string, block = paragraph, marks: Values = {}) => lineOf(text ? [{ text, marks }] : [], block)

test.each([
  ['aaaa', 'aaaaa', 2, ['a', 'aaa']],
  ['x😀', 'x😁', 3, ['x', '']],
  ['😀x', '🈀x', 2, ['', 'x']],
  ['a tea b', 'c tea d', 7, ['', ' ', 'tea', ' ', '']],
  ['a b', 'c d', 3, ['', '']],
])('from %s to %s with the caret at %i, an edit keeps %j', (older, newer, caret, kept) => {
  const runs = commonText(older, newer, caret)
  expect(runs.map(([from, , length]) => older.slice(from, from + length))).toEqual(kept)
  expect(runs.map(([, to, length]) => newer.slice(to, to + length))).toEqual(kept)
})

test.each([
  ['abc', 'abc', 3, 3],
  ['abc', 'axyc', 1, 2],
  ['aaa', 'aa', 2, 3],
  ['aa', 'aaa', 2, 2],
])('%s and %s differ from %i to %i', (a, b, ...range) => {
  expect(differingRange(a.length, b.length - a.length, (i, j) => a[i] === b[j])).toEqual(range)
})

test('malformed parts of a block are left out', () => {
  const parents = [{ type: 'a', id: 1, attrs: [1] }, { type: 2 }, null]
  expect(readBlock({ parents, opens: 5, separate: 1 })).toEqual({ ...paragraph, parents: [{ type: 'a' }], opens: 1 })
  for (const opens of [-1, 0.5]) expect(readBlock({ parents, opens }).opens).toBeUndefined()
})

test('text without a stored line feed joins the next line, or becomes a last paragraph', () => {
  expect(withoutFillers([filler(line('a').spans), line('b'), line('c'), filler()]).map(({ text }) => text)).toEqual([
    'ab',
    'c',
  ])
  expect(changedLines([], [{ insert: 'a\nb' }])).toEqual([0, 0, [line('a'), line('b')]])
})

test.each<[Values, Values, Values, Values]>([
  [{ link: { href: '/a', title: 'T' } }, { link: '/a' }, { link: '/b' }, { link: { href: '/b', title: 'T' } }],
  [
    { embed: { type: 'a', attrs: { x: 1 } } },
    { embed: { type: 'a' } },
    { embed: { type: 'b' } },
    { embed: { type: 'b' } },
  ],
  [{ link: { href: '/a' } }, { link: '/a' }, {}, { link: null }],
])('%j, shown as %j and edited to %j, is stored as %j', (stored, shown, edited, marks) => {
  const marked = (values: Values) => [line('a', paragraph, values)]
  expect(editOf(marked(stored), marked(shown), marked(edited))[0]).toEqual([{ retain: 1, marks }])
})

test('a line that only the editor has is stored once another line is added after it', () => {
  const [stored, shown] = [
    [line('a'), filler()],
    [line('a'), line('')],
  ]
  expect(editOf(stored, shown, [line('ax'), line('')])[1]).toEqual([line('ax'), filler()])
  expect(editOf(stored, shown, [...shown, line('b')])[1]).toEqual([...shown, line('b')])
})

test('a redraw covers one more line on each side, and whole containers', () => {
  const all = [...'ppqqqpp'].map(kind =>
    line(kind, kind === 'q' ? { ...paragraph, parents: [{ type: 'quote' }] } : paragraph),
  )
  const lines = mirror()
  lines.replace([0, 0], all, all)
  expect([0, 1, 3, 5, 6].map(at => lines.around(at, at + 1).join('-'))).toEqual(['0-2', '0-5', '2-5', '2-7', '5-7'])
  lines.invalidate([1, 2])
  lines.invalidate([4, 5])
  expect([lines.takeInvalid(), lines.takeInvalid()]).toEqual([[1, 5], undefined])
})

/** A letter is a cell's column id and text, in upper case for a header. Each `>` or `v` after it extends its span. */
function rowOf(cells: string): Tree {
  const children = cells.split(' ').map(cell => ({
    type: /[A-Z]/.test(cell) ? 'tableHeader' : 'tableCell',
    id: cell.charAt(0).toLowerCase(),
    attrs: {
      ...(cell.includes('>') && { colspan: cell.split('>').length }),
      ...(cell.includes('v') && { rowspan: cell.split('v').length }),
    },
    children: [{ ...paragraph, lines: [line(cell.charAt(0))] }],
  }))
  return { type: 'tableRow', children }
}

/** The inverse of `rowOf`. An added cell is `_`, and an added header `#`. */
const textOf = ({ children = [] }: Tree) =>
  children
    .map(cell => {
      const { colspan = 1, rowspan = 1 } = cell.attrs ?? {}
      const text = linesIn(cell)[0]?.text || (cell.type === 'tableCell' ? '_' : '#')
      return text + '>'.repeat(Number(colspan) - 1) + 'v'.repeat(Number(rowspan) - 1)
    })
    .join(' ')

test.each([
  ['a b c/a c', 'a b c/a _ c'],
  ['A C/a b c', 'A # C/a b c'],
  ['A/a b', 'A _/a b'],
  ['a> c/a b c', 'a> c/a b c'],
  ['a> b c/a b c', 'a b c/a b c'],
  ['a>> c/a b c', 'a> c/a b c'],
  ['avv b/b', 'av b/b'],
  ['av b/a b', 'a b/a b'],
  ['a bv/a>', 'a bv/a'],
  ['av b c/c', 'av b c/c _'],
])('the table %s is shown as %s', (stored, shown) => {
  expect(squared(stored.split('/').map(rowOf)).map(textOf).join('/')).toBe(shown)
})

test('text outside of a cell gets a row and a cell, and only numeric column widths are kept', () => {
  expect(
    squared([
      { ...paragraph, lines: [line('a')] },
      { type: 'tableRow', lines: [line('b')] },
      { type: 'tableRow', lines: [line('')] },
    ]).map(textOf),
  ).toEqual(['a', 'b', '_'])
  const children = [[9], ['9'], 9].map(colwidth => ({ type: 'tableCell', attrs: { colwidth }, children: [] }))
  expect(squared([{ type: 'tableRow', children }])[0]?.children?.map(cell => cell.attrs)).toEqual([
    { colwidth: [9] },
    {},
    {},
  ])
})
