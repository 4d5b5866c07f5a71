// The edges of Markdown's extensions, and of the stored content that Markdown and HTML show.

import { getHtml } from 'meldkit/document/html'
import { getMarkdown, setMarkdown } from 'meldkit/document/markdown'
import { expect, test } from 'vitest'
import { type Block, paragraph, type Values } from '../../../src/edit/blocks'
import { lineOf, type Span } from '../../../src/edit/blocks-lines'
import { blockHtml, inlineHtml } from '../../../src/edit/document/html-write'
import { markupTrees } from '../../../src/edit/document/markup'
import { frontMatterOf, markdownFence, withSyntax } from '../../../src/edit/document/markup-syntax'
import { visible } from '../../../src/edit/document/match'
import { type Content, pageOf, pageWith } from './support'

test.each([
  ['---\na: b\n---', ['a: b']],
  ['---\n\na: b\n\n---', ['', 'a: b', '']],
  ['---\n\nNote: b\n\n---', undefined],
  ['---\nNote: b\n\n---', ['Note: b', '']],
  ['---\n\nNote: b\n---', ['', 'Note: b']],
  ['---\na: b', undefined],
  ['+++\na = 1\nb', undefined],
  ['+++\n+++', []],
  ['+++\na\n+++', undefined],
])('the front matter of %j has the lines %j', (source, lines) => expect(frontMatterOf(source)?.lines).toEqual(lines))

test.each<[string, string[], boolean, boolean]>([
  ['$$', ['a', ''], false, true],
  ['$$', ['', 'a'], false, false],
  ['$$', ['a', '```'], true, false],
  ['---', ['a: b'], true, true],
  ['---', ['a: b'], false, false],
  ['---', ['a: b', '---', 'c'], true, false],
])('the fence %s around %j, as the first block: %s, is kept: %s', (fence, lines, isFirst, isKept) => {
  expect(markdownFence({ fence }, lines, isFirst)).toEqual(isKept ? { fence } : {})
})

const marked = (markdown: string, text: string, more?: Values): Span => ({ text, marks: { markdown, ...more } })
const plain = (text: string, marks: Values = {}): Span => ({ text, marks })
const bold = { bold: true }

test.each<[Span[], Span[]]>([
  [
    [marked('math', 'a$b', bold), marked('math', '$c'), marked('math', 'd$e$')],
    [plain('a', bold), marked('math', '$b$', bold), plain('c'), plain('d'), marked('math', '$e$')],
  ],
  [[marked('footnoteReference', '[^A][^b]')], [marked('footnoteReference', '[^A]'), plain('[^b]')]],
  [[marked('alert', '[!TIP]', bold)], [marked('alert', '[!TIP]')]],
  [
    [plain('a'), marked('alert', '[!TIP]')],
    [plain('a'), plain('[!TIP]')],
  ],
])('only valid syntax keeps its mark in %j', (spans, expected) => {
  expect(withSyntax(spans, new Set(['a']), true)).toEqual(expected)
})

const line = (text: string | Span, type = 'paragraph', attrs?: Values, ...parents: NonNullable<Block['parents']>) =>
  lineOf(typeof text !== 'string' ? [text] : text ? [plain(text)] : [], {
    type,
    ...(attrs && { attrs }),
    ...(parents.length > 0 && { parents }),
  })
const within = (text: string | Span, ...parents: NonNullable<Block['parents']>) =>
  line(text, paragraph.type, undefined, ...parents)
const footnote = (label: string) => ({ type: 'footnoteDefinition', attrs: { label } })
const [quote, details, item] = [{ type: 'blockquote' }, { type: 'details' }, { type: 'listItem' }]
const tip = marked('alert', '[!TIP]')

test.each<[string, ReturnType<typeof line>[], string | RegExp]>([
  ['the first number', [within('a', { type: 'orderedList', attrs: { start: 1 } }, item)], '<ol><li><p>a</p></li></ol>'],
  ['a number of ten digits', [within('a', { type: 'orderedList', attrs: { start: 1e9 } }, item)], /^<ol>/],
  ['a number of bullets', [within('a', { type: 'bulletList', attrs: { start: 2 } }, item)], /^<ul>/],
  ['a list without items', [within('a', { type: 'bulletList' })], '<ul><li><p>a</p></li></ul>'],
  ['a quote in place of an item', [within('a', { type: 'bulletList' }, quote)], /^<ul><li><blockquote>/],
  ['attributes of other types', [line('a', 'paragraph', { open: true, label: 'b' })], '<p>a</p>'],
  ['a label with a space', [within('a', footnote('b c'))], '<p>a</p>'],
  ['two footnotes in one', [within('a', footnote('1')), within('b', footnote('2'))], /"1".*a<\/p><\/div>.*"2".*>b</],
  ['one footnote', [within('a', footnote('1')), within('b', footnote('1'))], /<p>a<\/p><p>b<\/p>/],
  ['a section without a summary', [within('a', details), within('b', details)], '<p>a</p><p>b</p>'],
  ['a section without content', [line('a', 'detailsSummary', undefined, details)], '<p>a</p>'],
  ['a summary in a quote', [line('a', 'detailsSummary', undefined, quote), within('b', quote)], /^<blockquote><p>a/],
  ['only an unknown block', [line('', 'widget', undefined, quote)], '<blockquote><p></p></blockquote>'],
  ['an alert outside of a quote', [line(tip)], '<p>[!TIP]</p>'],
  ['an alert in a later line', [within('a', quote), within(tip, quote)], /<p>\[!TIP\]/],
  ['an alert in a heading', [line(tip, 'heading', undefined, quote)], /<h1>\[!TIP\]/],
  ['math in code', [line(marked('math', '$a$', { code: true }))], '<p><code>$a$</code></p>'],
  ['unknown syntax', [line(marked('other', 'undefined'))], '<p>undefined</p>'],
  ['the subscript of Quill', [line(plain('a', { script: 'sub' }))], '<p><sub>a</sub></p>'],
  ['an unknown script', [line(plain('a', { script: 'other' }))], '<p>a</p>'],
  ['two scripts', [line(plain('a', { script: 'sub', superscript: true }))], '<p><sup>a</sup></p>'],
  ['two other scripts', [line(plain('a', { script: 'super', subscript: true }))], '<p><sub>a</sub></p>'],
  ['marks in code', [line(plain('a', bold), 'codeBlock')], '<pre><code>a</code></pre>'],
  [
    'a break in code',
    [line(plain('\ufffc', { embed: { type: 'hardBreak' } }), 'codeBlock')],
    '<pre><code></code></pre>',
  ],
  ['a fence', [line('a', 'codeBlock', { fence: '$$' })], /^<pre data-fence="\$\$"><code class="language-math">/],
  ['a fence of another language', [line('a', 'codeBlock', { fence: '$$', language: 'js' })], /^<pre><code/],
  ['an unknown fence', [line('a', 'codeBlock', { fence: '!' })], '<pre><code>a</code></pre>'],
])('stored lines with %s become valid HTML', (_, lines, expected) => {
  expect(visible(markupTrees(lines, false)).map(blockHtml).join('')).toEqual(
    typeof expected === 'string' ? expected : expect.stringMatching(expected),
  )
})

test.each([
  [{ language: 'js', info: 'js a' }, 'js a'],
  [{ language: 'js', info: 'js' }, undefined],
  [{ language: 'ts', info: 'js a' }, undefined],
])('code with %j keeps the info %s', (attrs, info) => {
  expect(markupTrees([line('a', 'codeBlock', attrs)], true)[0]?.attrs).toEqual({ language: attrs.language, info })
})

test('a footnote is linked only on request, and not inside another link', () => {
  const reference = (more?: Values) => [marked('footnoteReference', '[^1]', more)]
  const all = [inlineHtml(reference(), true), inlineHtml(reference()), inlineHtml(reference({ link: '/a' }), true)]
  expect(all.map(html => html.includes('#footnote-1'))).toEqual([true, false, false])
})

const math = (page: Awaited<ReturnType<typeof pageWith>>) =>
  page.value.spans.flatMap(({ text, marks }) => (marks.markdown || Object(marks.block).attrs?.fence ? text : []))

test('formulas are distinguished from prices, variables and markup', async () => {
  const formulas = ['$a$', '$$1 and$$2', '$`a`$2', '1$^a$', '$a$th', '$-$a', '$a-$ ', '$1 a$', '$1 ab^2$']
  const others = ['$a$1', '$1 and$', '1$a$', '$a/$b', '$a$$', '$$a$', '$a</b>$', '$)a$', '$a($', '[$a](/b$)']
  const found = math(await pageOf([...formulas, ...others].join('\n\n')))
  expect(found).toEqual(['$a$', '$$1 and$$', '$`a`$', '$^a$', '$a$', '$-$', '$a-$', '$1 a$', '$1 ab^2$'])
})

test.each([
  ['$$\na\n\nb\n$$', 'a\n\nb'],
  ['x\n   $$a\nb $$', 'a\nb'],
  ['- $$\n  a\n  $$', 'a'],
  ['> x\n    $$\n    a\n    $$', undefined],
  ['$$a$\nb\n$$', undefined],
  ['$$a\n\nb$$', undefined],
  ['- $$\na\n$$', undefined],
  ['$$\na $$ b', undefined],
  ['$$\n$$', undefined],
  ['> $$\n> a\n\n$$', undefined],
  ['x\n\n---\na: b\n---', undefined],
])('%j has the fenced lines %j', async (source, code) => {
  const found = /<pre data-fence[^>]*><code[^>]*>([^<]*)/.exec(getHtml(await pageOf(source)))
  expect(found?.[1]).toBe(code)
})

test.each([
  ['---\na: b\n---\n\nc\n\n> d'],
  ['> [!TIP] a\n> b\n\n> x\n>\n> \\[!TIP\\]\n\n> # \\[!TIP\\]\n\n> [!TIP](/a)'],
  ['> [!TIP]\n> - a\n\n> [!TIP]\n> # b\n\n> [!TIP]\n>\n> ---\n\n> [!TIP]\n>\n> =\n\n> a\n>\n> b'],
  ['[a[^1] $b$](/c)[^1]\\(d) $e$(f)\n\n[^1]\\: g\n\n[^1]: h\n\n[^2]:\n    - i\n\n[^3]:'],
  ['www.a.b/_c_/*d*/e *www.a.b/_c_/d* **www.a.b/~c** [www.a.b/\\_c\\_/d](/e) _f@g.h'],
  ['a\\\nb\n\n:::a<br>b\n\n\\$a\\$\n\n\\$\\$ a\n\n![a](/b)(c) d<br>(e)'],
  ['<details open>\n<summary>a</summary>\n\nb\n\n</details>\n\n<details>\n\nc\n\n</details>'],
  ['- [ ]\n\n  <p><img src="/a" alt=""></p>\n- [ ] a\n\nb\n\n- c\n\n  d\n- <p><br></p>\n\n  - e\n- # f\n\n  - g'],
  ['---\n\na\n\n---\n\n```js a\\\\b\nc\n```\n\n999999999. a\n999999999. b'],
])('%j is written as it was read', async source => expect(getMarkdown(await pageOf(source))).toBe(`${source}\n`))

test.each([
  '<td>a',
  '<th>a<tr><th>b',
  '<th><p>a<p>b',
  '<th><h1>a</h1>',
  '<th colspan=2>a<tr><td>b<td>c',
  '<th rowspan=2>a<th>b<tr><td>c',
  '<th><p>a </p>',
])('the table %s has no Markdown, so it stays HTML', async cells => {
  const page = await pageOf(`<table><tr>${cells}</table>`)
  expect(getMarkdown(page)).toBe(`${getHtml(page)}\n`)
})

test.each<[Content, string]>([
  [[['www.a.b/c'], ['d', bold], ['e']], 'www.a.b/c**d**e'],
  [[['a'], ['(b)', bold], ['c $d$']], 'a<strong>(b)</strong>c \\$d\\$'],
  [[['$5$', { markdown: 'math' }], ['6']], '<span data-markdown="math">\\$5\\$</span>6'],
  [[['a'], ['\ufffc', { code: true, embed: { type: 'hardBreak' } }]], 'a<code><br></code>'],
  [
    [
      ['a', { strike: true }],
      ['b', { underline: true }],
    ],
    '~~a~~<u>b</u>',
  ],
])('the stored text %j is written as %j', async (content, expected) => {
  expect(getMarkdown(await pageWith(content))).toBe(`${expected}\n`)
})

test.each([
  ['a [b][c] <video></video> [![d]()](/e)\n\n[c]: /f', ['video 1:10', 'image 1:27']],
  ['a\n\n<div>\n\n<!-- b -->\n\n<div> <video></video>', ['comment 5:1', 'video 7:7']],
  ['| a |\n|-|\n| b | <!-- c -->\n\n<!-- d -->', ['cell 3:7', 'comment 5:1']],
])('%j reports %j', async (source, expected) => {
  const found: string[] = []
  setMarkdown(await pageWith(), source, {
    onDropped: ({ kind, line, column }) => found.push(`${kind} ${line}:${column}`),
  })
  expect(found).toEqual(expected)
})
