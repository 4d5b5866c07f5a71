import fc from 'fast-check'
import { getBlocks } from 'meldkit/document'
import { getHtml, setHtml } from 'meldkit/document/html'
import { getMarkdown, setMarkdown } from 'meldkit/document/markdown'
import { setProseMirror } from 'meldkit/document/prosemirror'
import { editing } from 'meldkit/edit'
import { describe, expect, test } from 'vitest'
import type { TextHandle } from '../../../src/edit/adapter'
import { paragraph } from '../../../src/edit/blocks'
import { lineOf } from '../../../src/edit/blocks-lines'
import { squared } from '../../../src/edit/blocks-tables'
import { linesIn, type Tree } from '../../../src/edit/blocks-tree'
import { fittedTables } from '../../../src/edit/document/table-layout'
import { slow } from '../../support/depth'
import { linesAt, pageOf, pageWith, schema } from './support'

const html = (source: () => string) => (page: TextHandle) => setHtml(page, source())
const markdown = (source: () => string) => (page: TextHandle) => setMarkdown(page, source())
const json = (block: () => object) => (page: TextHandle) =>
  setProseMirror(page, schema, { type: 'doc', content: [block()] })
const each = (count: number, part: (i: number) => string) => Array.from({ length: count }, (_, i) => part(i)).join('')
const sparse = (width: number, height: number) =>
  `${'|a'.repeat(width)}\n${'|-'.repeat(width)}\n${'|b\n'.repeat(height)}\n`
const url = `/${'u'.repeat(50_000)}`
const codeOf = (text: string, language = '') => ({
  type: 'codeBlock',
  attrs: { language },
  content: [{ type: 'text', text }],
})

function cyclic(): object {
  const quote = { type: 'blockquote', content: [] as object[] }
  quote.content.push(quote)
  return quote
}

test.each([
  ['a long source', '64,000,000 characters', html(() => 'a'.repeat(64_000_001))],
  ['long JSON', '64,000,000 characters', json(() => codeOf('a'.repeat(64_000_001)))],
  ['many lines of Markdown', '1,000,000 lines of input', markdown(() => 'a\n\n'.repeat(500_001))],
  ['many lines of JSON', '500,000 lines', json(() => codeOf('\n'.repeat(500_001)))],
  ['many paragraphs', '500,000 lines', html(() => '<p>a'.repeat(500_001))],
  ['many items', '500,000 lines', markdown(() => '- a\n'.repeat(500_001))],
  ['many cells', '500,000 lines', markdown(() => `a|b\n-|-\n${'|a|b|\n'.repeat(250_001)}`)],
  ['many tags', '1,000,000 elements', html(() => '<br>'.repeat(1_000_001))],
  ['many emphases', '1,000,000 elements', markdown(() => '*a* '.repeat(1_000_001))],
  ['a huge image', '16,000,000 characters', json(() => ({ type: 'image', attrs: { src: 'a'.repeat(16_001_000) } }))],
  ['a long link around many lines', 'repeated links', html(() => `<a href="${url}">${'<p>a'.repeat(200)}`)],
  ['a long link that is not closed', 'repeated links', html(() => `<p><a href="${url}">${'<p> '.repeat(200)}`)],
  ['a long reference used many times', 'repeated links', markdown(() => `[a]: ${url}\n\n${'[a] '.repeat(20_000)}`)],
  ['a long attribute of many lines', 'repeated links', json(() => codeOf('\n'.repeat(200), url))],
  ['many unclosed tags', 'unclosed', html(() => `<p>${each(300, i => `<b id=${i}>`)}${'<p>a'.repeat(100)}`)],
  ['many deep lines', 'levels of nesting', html(() => `${'<blockquote>'.repeat(100)}<pre>${'a\n'.repeat(4000)}`)],
  ['JSON that contains itself', '100 levels', json(cyclic)],
  ['a huge grid', 'table positions', html(() => `<table>${'<td>'.repeat(2300)}${'<tr><td>'.repeat(2300)}`)],
  ['many gaps', 'gaps', html(() => `<table>${'<td><td rowspan=999>'.repeat(100)}${'<tr><td>'.repeat(100)}`)],
  ['a table that the Markdown parser would cut', '65,000 omitted cells', markdown(() => sparse(400, 400))],
])('%s: the error names the limit, and nothing changes', slow, async (_, limit, set) => {
  const page = await pageOf('Kept')
  const { version } = editing(page)
  expect(() => set(page)).toThrow(
    expect.objectContaining({ code: 'argument', message: expect.stringContaining(limit) }),
  )
  expect(editing(page).version).toBe(version)
})

test('every use of a long reference is an image', slow, async () => {
  const page = await pageOf(`${'![a]\n\n'.repeat(5)}[a]: ${url}`)
  expect(getBlocks(page).map(block => block.attrs.src === url)).toEqual(Array(5).fill(true))
})

test('pipes in fenced code do not count as cells', slow, async () => {
  expect(linesAt(await pageOf(`~~~\n${'|'.repeat(600_000)}\n~~~`))).toHaveLength(1)
})

test('a few unclosed tags format all later paragraphs', async () => {
  const page = await pageWith()
  setHtml(page, `<p><b><i>${'a<p>'.repeat(20)}z`)
  expect(getMarkdown(page)).toContain('***z***')
})

test('edited lines keep their text among hundreds of new ones', slow, async () => {
  const page = await pageOf(each(20, i => `line n${i} is old\n\n`))
  const { version } = editing(page)
  setMarkdown(
    page,
    each(20, i => `line n${i} is new\n\n${'some more words here\n\n'.repeat(20)}`),
  )
  const steps = editing(page).changesSince(version)
  expect(steps.filter(step => 'delete' in step)).toEqual(Array(20).fill({ delete: 3 }))
})

describe('tables', () => {
  /** Prints each cell as its text or `_`, and its colspan. */
  const layoutOf = (page: TextHandle) =>
    getBlocks(page)[0]
      ?.children.map(row => row.children.map(cell => `${cell.text || '_'}${cell.attrs.colspan ?? ''}`).join(' '))
      .join('/')

  test.each([
    ['<td colspan=1000>t<tr><td>a<td>b', 't2/a b'],
    ['<td>a<td>b<td>c<tr><td>d<td colspan=99999>e', 'a b c/d e2'],
    ['<td colspan=1000>a<td colspan=1000>b', 'a b'],
    ['<td colspan=1000>t<td>u<tr><td>a<td>b', 't2 u/a b _'],
    ['<td rowspan=9999>a<td colspan=50>t<tr><td>b<td>c', 'a t2/b c'],
    ['<td colspan=2>a<tr><td colspan=2>b', 'a2/b2'],
    ['<td>a<td>b<td>c<tr><td>d', 'a b c/d _ _'],
  ])('%s has the layout %s, and setting it again writes nothing', slow, async (rows, layout) => {
    const page = await pageWith()
    setHtml(page, `<table>${rows}`)
    const { version } = editing(page)
    setHtml(page, `<table>${rows}`)
    setHtml(page, getHtml(page))
    expect([layoutOf(page), editing(page).version === version]).toEqual([layout, true])
  })

  test('a wide title in a nested table spans the columns of that table', async () => {
    const page = await pageWith()
    setHtml(page, '<table><td><table><td colspan=1000>t<tr><td>a<td>b')
    expect(linesAt(page).map(line => line.text)).toEqual(['t', 'a', 'b'])
  })

  test('a wide title in JSON spans the columns below it', async () => {
    const page = await pageWith()
    const cell = (colspan: number) => ({ type: 'tableCell', attrs: { colspan }, content: [paragraph] })
    const content = [[1000], [1, 1]].map(row => ({ type: 'tableRow', content: row.map(cell) }))
    json(() => ({ type: 'table', content }))(page)
    expect(layoutOf(page)).toBe('_2/_ _')
  })

  test.each([
    ['HTML', html(() => `<table>${'<td>a'.repeat(50)}${'<tr><td>b'.repeat(50)}`)],
    ['Markdown', markdown(() => sparse(50, 50))],
  ])('%s: one cell fills each row of a sparse table', slow, async (_, set) => {
    const page = await pageWith()
    set(page)
    expect(layoutOf(page)).toBe(`${'a '.repeat(49)}a${'/b _49'.repeat(50)}`)
  })

  test('short rows of Markdown get empty cells with the alignment of their column', async () => {
    const page = await pageOf('> a|b\n> -|-:\n> c\\|d\n> ||e\n> |')
    expect(getHtml(page)).toBe(getHtml(await pageOf('> a|b\n> -|-:\n> |c\\|d||\n> ||e\n> |||')))
  })

  const size = fc.constantFrom(1, 1, 1, 2, 3, 1000)
  const cell = fc.tuple(size, size, fc.nat()).map(([colspan, rowspan, text]): Tree => {
    const lines = [lineOf([{ text: `${text}`, marks: {} }], paragraph)]
    return { type: 'tableCell', attrs: { colspan, rowspan }, children: [{ ...paragraph, lines }] }
  })
  const table = fc
    .array(fc.array(cell, { minLength: 1 }), { minLength: 1 })
    .map((rows): Tree => ({ type: 'table', children: rows.map(children => ({ type: 'tableRow', children })) }))
  const staysSmall = (layOut: typeof fittedTables) =>
    fc.property(table, given => {
      const texts = linesIn(given).map(line => line.text)
      const shown = squared(layOut('page', [given])[0]?.children ?? []).flatMap(linesIn)
      expect(shown.flatMap(line => line.text || [])).toEqual(texts)
      expect(shown.length).toBeLessThanOrEqual(17 * texts.length)
    })

  test('any table keeps its cells, and gains a bounded number for each', () => fc.assert(staysSmall(fittedTables)))

  test('that law fails for a table that is only padded', () => {
    const mutant = staysSmall((_, trees) => [...trees])
    expect(fc.check(mutant, { endOnFailure: true }).failed).toBe(true)
  })
})
