// The pure functions behind the rich editors: comparing texts, reading blocks, and repairing tables.

import { expect, test } from 'vitest'
import { paragraph, readBlock, type Values } from '../../src/edit/blocks'
import { editOf } from '../../src/edit/blocks-edit'
import { changedLines, filler, type Line, lineOf, withoutFillers } from '../../src/edit/blocks-lines'
import { commonText, differingRange } from '../../src/edit/blocks-match'
import { mirror } from '../../src/edit/blocks-mirror'
import { squared, tableIds } from '../../src/edit/blocks-tables'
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

/** A row is `id:cells`. A cell is its column's id, with a `!` if it has text. */
const rowsOf = (table: string): Tree[] =>
  table.split('/').map(row => {
    const [id = '', cells = ''] = row.split(':')
    const children = cells.split(' ').map(cell => ({
      type: 'tableCell',
      id: cell.charAt(0),
      children: [{ ...paragraph, lines: [line(cell.slice(1))] }],
    }))
    return { type: 'tableRow', id, children }
  })

test.each([
  ['a last cell joins the new row before it', '1:a b/2:a b/1:c', '1:a b _/2:a b c'],
  ['a first cell joins the new row after it', '1:c/2:a b/1:a b', '2:c a b/1:_ a b'],
  ['a cell with text keeps a row', '1:a b/2:a b/1:c!', '1:a b/2:a b/1:_ c'],
  ['a cell keeps a row if its column is taken', '1:a b/2:a c/1:c', '1:a b/2:a c/1:_ c'],
  ['two adjacent cells join the rows beyond each other', '1:a b/1:c/2:c/2:a b', '1:a b c/2:c a b'],
  ['rows without ids stay', ':a b/:a b/:c', ':a b/:a b/:_ c'],
])('when a row and a column are added at once, %s', (_, stored, shown) => {
  const rows = squared(rowsOf(stored)).map(
    ({ id = '', children = [] }) => `${id}:${children.map(cell => cell.id ?? '_').join(' ')}`,
  )
  expect(rows.join('/')).toBe(shown)
})

/** A cell's text has the stored ids of its table, row and column. `-` is a new cell, `>` and `v` are spans. */
test.each([
  ['stored ids stay', 'T1a T1b/T2a T2b', 'T1a T1b/T2a T2b'],
  ['a new row takes the columns above', 'T1a T1b/- -', 'T1a T1b/TXa TXb'],
  ['a new first row takes the columns below', '- -/T1a T1b', 'TXa TXb/T1a T1b'],
  ['a new column has one id', 'T1a -/T2a -', 'T1a T1X/T2a T2X'],
  ['a copied cell and a copied row get new ids', 'T1a T1a/T1a -', 'T1a T1X/TYa TYX'],
  ['a row has the id of its middle cell', 'T2a T1b T2c', 'T1a T1b T1c'],
  ['a merged cell covers its columns', 'T1a> -/T2a T2b T2c', 'T1a T1c/T2a T2b T2c'],
  ['a column is not given twice in a row', 'T1a T1b/- T2a', 'T1a T1b/T2X T2a'],
  ['a new cell beside a rowspan has its own id', 'T1av T1b/-', 'T1a T1b/TXY'],
])('in an edited table, %s', (_, edited, expected) => {
  const rows = edited.split('/').map(row => ({
    type: 'tableRow',
    children: row.split(' ').map(cell => ({
      type: 'tableCell',
      attrs: { ...(cell.includes('>') && { colspan: 2 }), ...(cell.includes('v') && { rowspan: 2 }) },
      children: [{ ...paragraph, lines: [line(cell === '-' ? '' : cell)] }],
    })),
  }))
  const quote = { type: 'blockquote', children: [{ ...paragraph, lines: [line('')] }] }
  const ids = tableIds([{ type: 'table', children: rows }, quote], ({ text }, depth) =>
    depth < 3 ? text[depth] : undefined,
  )
  const added = [...new Set([...ids.values()].flat())].filter(id => id.length > 1)
  const idsOf = (line: Line) =>
    ids
      .get(line)
      ?.map(id => 'XYZ'[added.indexOf(id)] ?? id)
      .join('')
  expect(rows.map(row => linesIn(row).map(idsOf).join(' ')).join('/')).toBe(expected)
  expect(ids.has(linesIn(quote)[0]!)).toBe(false)
})
