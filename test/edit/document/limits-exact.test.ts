// The limits of an import at their bounds, and the layout of tables. limits.test.ts imports whole oversized documents.

import markdownIt from 'markdown-it'
import { describe, expect, test } from 'vitest'
import { paragraph, type Values } from '../../../src/edit/blocks'
import { type Line, lineOf } from '../../../src/edit/blocks-lines'
import { linesIn, type Tree } from '../../../src/edit/blocks-tree'
import {
  checkContent,
  checkDepth,
  checkLimit,
  checkSource,
  counterOf,
  repeatCounter,
  sizeOf,
} from '../../../src/edit/document/limits'
import { limitMarkdown } from '../../../src/edit/document/markdown-limits'
import { fittedTables } from '../../../src/edit/document/table-layout'
import { errorNaming } from '../../support/naming'

const beyond = (fact: string) => errorNaming('argument', 'page', fact)
const textLine = (text: string, marks: Values = {}) => lineOf([{ text, marks }], paragraph)
const block = (lines: Line[], attrs?: Values): Tree => ({ type: 'codeBlock', lines, ...(attrs && { attrs }) })
const quoted = (depth: number, inner: Tree): Tree =>
  depth === 0 ? inner : { type: 'blockquote', children: [quoted(depth - 1, inner)] }
const lines = (count: number) => Array<Line>(count).fill(textLine('a'))
const long = (length: number) => ({ a: 'a'.repeat(length) })

test.each<[string, number, (count: number) => void]>([
  ['1,005 gaps', 1005, count => checkLimit('page', 'gaps', count, 5)],
  ['1,000 gaps', 1000, count => [600, count - 600].forEach(counterOf('page', 'gaps'))],
  ['100 levels', 100, depth => checkDepth('page', depth)],
  ['100 levels', 100, depth => checkContent('page', [quoted(depth, block([]))], 0)],
  ['4,000,016 characters', 4_000_116, size => [50, size].forEach(repeatCounter('page', 1))],
  ['250,100 levels', 2501, count => checkContent('page', [quoted(100, block(lines(count)))], 25)],
])('the limit of %s allows %i, and no more', (limit, most, check) => {
  check(most)
  expect(() => check(most + 1)).toThrow(beyond(limit))
})

test('the size of a value counts its strings, its keys and one for each part', () => {
  expect([1, 'ab', ['a', null], { key: ['a'] }].map(sizeOf)).toEqual([1, 3, 4, 7])
})

test.each<[string, Tree]>([
  ['500,000 lines', block(Array(500_001))],
  ['16,000,000 characters', block(lines(1), long(16_000_200))],
  ['repeated', block(lines(5), long(1_000_000))],
  ['repeated', { type: 'callout', attrs: long(1_000_000), children: [block(lines(5))] }],
  ['repeated', block(Array(5).fill(textLine('a', long(1_000_000))))],
])('content is refused for: %s', (limit, tree) => expect(() => checkContent('page', [tree], 0)).toThrow(beyond(limit)))

test('a source is refused by its length or its lines, before it is parsed', () => {
  expect(() => checkSource('page', 'a'.repeat(64_000_001), false)).toThrow(beyond('64,000,000 characters'))
  const pipes = '|'.repeat(500_002)
  expect(() => checkSource('page', pipes, true)).toThrow(beyond('500,000 lines'))
  checkSource('page', pipes, false)
  checkSource('page', `~~~\n${pipes}\n~~~`, true)
})

test.each([
  ['a|b|c\n-|-|-\nd\n|e|f|\ng\\|h|i\n||j|\n|\nk|l|m|n', [3, 1, 2, 2, 2, 1, 3]],
  ['> a|b\n> -|-\n> c|\n>   |d||\n\n> e\n> f', [2, 1, 2]],
])('the Markdown parser adds no cells to the short rows of %j', (source, counts) => {
  const rows = limitMarkdown(markdownIt(), 'page').render(source).split('<tr>').slice(1)
  expect(rows.map(row => row.match(/<t[dh]>/g)?.length)).toEqual(counts)
})

describe('a table', () => {
  /** A cell is its text, its colspan and `v` with its rowspan, as in `a2v3`. `/` ends a row. */
  function tableOf(layout: string): Tree {
    const cellOf = (written: string): Tree => {
      const [, text = '', colspan, rowspan] = /(.)(\d*)v?(\d*)/.exec(written) ?? []
      const attrs = { ...(colspan && { colspan: +colspan }), ...(rowspan && { rowspan: +rowspan }) }
      return { type: 'tableCell', attrs, children: [block([textLine(text)])] }
    }
    const rowOf = (row: string): Tree =>
      row ? { type: 'tableRow', children: row.split(' ').map(cellOf) } : { type: 'tableRow', lines: [textLine('')] }
    return { type: 'table', children: layout.split('/').map(rowOf) }
  }
  const rowsOf = (table: Tree) => fittedTables('page', [table])[0]?.children ?? []
  const printed = (cell: Tree) => `${linesIn(cell)[0]?.text || '_'}${cell.attrs?.colspan ?? ''}`
  const layoutOf = (layout: string) =>
    rowsOf(tableOf(layout))
      .map(row => row.children?.map(printed).join(' ') ?? '')
      .join('/')
  const cells = (count: number, cell = 'a') => Array(count).fill(cell).join(' ')

  test.each([
    ['a9/b c', 'a2/b c'],
    ['a b c/d e9', 'a b c/d e2'],
    ['a9 b/c d', 'a2 b/c d'],
    ['av9 b9/c d', 'a b2/c d'],
    ['a bv2 c/d9 e9', 'a b c/d e'],
    ['a9v2//b', 'a//b'],
    ['a101/b101', 'a101/b101'],
    ['a102/b102', 'a/b'],
    ['a2v2 b/c', 'a2 b/c'],
    ['a9 b9/c9', 'a b/c'],
  ])('%s gets the layout %s', (given, expected) => expect(layoutOf(given)).toBe(expected))

  test('gets merged cells for its gaps beyond eight empty positions for each cell and row', () => {
    // At a width of 161, nine rows lack 1,440 cells: eight for each of 170 cells and ten rows.
    const lastRow = (width: number) =>
      layoutOf(cells(width) + '/b'.repeat(9))
        .split('/')
        .at(-1)
    expect([lastRow(161), lastRow(162)]).toEqual(['b', 'b _161'])
  })

  test('has merged cells on both sides of a cell from above, also in an empty row', () => {
    const layout = layoutOf(`${cells(20)} bv99 ${cells(20)}${'/c'.repeat(20)}/`)
    expect(layout.split('/').slice(-2)).toEqual(['c _19 _20', '_20 _20'])
  })

  test.each([
    ['gaps', `${cells(60, 'a bv99')}${'/c'.repeat(60)}`],
    ['table positions', `${cells(2300)}${'/'.repeat(2300)}`],
  ])('with too many %s is refused', (limit, layout) => expect(() => layoutOf(layout)).toThrow(beyond(limit)))

  test('keeps the attributes of its rows, and the widths of the columns that stay', () => {
    const [title, below] = tableOf('a/b c').children as [Tree, Tree]
    const cell = { ...title.children![0]!, attrs: { colspan: 3, colwidth: [10, 20, 30], align: 'left' } }
    const stray = block([textLine('d')])
    const rows = rowsOf({ type: 'table', children: [{ ...title, attrs: { tone: 1 }, children: [cell] }, below, stray] })
    const fitted = { ...cell, attrs: { colspan: 2, colwidth: [10, 20], align: 'left' } }
    expect(rows).toEqual([{ type: 'tableRow', attrs: { tone: 1 }, children: [fitted] }, below, stray])
  })
})
