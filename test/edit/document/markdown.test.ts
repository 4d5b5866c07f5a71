// Markdown as people write it: the extensions, text that only looks like them, and the report of what is dropped.

import { getBlocks } from 'meldkit/document'
import { getHtml, setHtml } from 'meldkit/document/html'
import { getMarkdown, setMarkdown } from 'meldkit/document/markdown'
import { expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { pageOf, pageWith } from './support'

const kept = [
  '10<sup>6</sup> H<sub>2</sub>O <kbd>a</kbd> <mark>b</mark> <ins>c</ins> <small>d</small>',
  '---\n# Note\ntitle: "*a*: <b>"\n\ntags:\n  - a_b\n---\n\n```yaml\nc: d\n```',
  '---\ntitle: Trip\n---',
  '+++\n[page]\ntitle = "a"\n+++\n\nText',
  'a[^1] b[^Long_name][^1] **c[^1]** [d[^1]](/e)\n\n[^1]: One\n\n[^long_name]: Two[^1]\n\n[^unused]: Three',
  'a[^1]\n\n[^1]: b\n\n    ```\n    c\n    ```\n\n    - d\n\nEnd',
  '[^1]\\: a[^1]\\(b)![^1]\n\n[^1]:',
  '# a[^__proto__]\n\n| b[^__proto__] |\n| --- |\n\n[^__proto__]: https://a.b',
  ...['NOTE', 'TIP', 'IMPORTANT', 'WARNING', 'CAUTION', 'note'].map(kind => `> [!${kind}]\n> **a**\n>\n> b`),
  '> [!TIP]\n> - a\n\n> [!NOTE]\n> ```\n> b\n> ```\n\n> [!NOTE]',
  '> [!faq]- A *title*\n> b',
  'See https://a.b/~c/_d_/*e*/__init__.py?f=1&g[]=2, (www.a.b/C_(d)_e) or https://a.b/c_',
  '**https://a.b/~c**, *www.a.b/_c_/d* and ~~https://a.b~~',
  'https://a.b/c<br>d',
  '[https://a.b/\\_c\\_/d](/e)',
  'Write to _a@b.c or d~e_f@g.h.',
  '$$\n\\begin{a}\n  b_1 * c_2 \\\\\n- d\n\n=\n\\end{a}\n$$\n\n```math\ne\n```',
  '- a\n\n  $$\n  b\n  $$\n\n> $$\n> c\n> $$',
  '$a_1 * b_2 * \\{c\\} < d$, $$ \\sum_i $$, $`\\$`$, the $n$th, 10$^6$, **$e^*$** and [$f$](/g)',
  '$$a_1$$',
  '| $\\|a\\|$ |\n| --- |',
  '<details open>\n<summary>a <strong>b</strong></summary>\n\n- c\n\n<details>\n\nd\n\n</details>\n\n</details>',
  '999999998. a\n999999999. b',
]

test.each(kept)('%j is kept, also from a Windows file and through HTML', slow, async text => {
  const source = `${text}\n`
  const page = await pageOf(`\ufeff${source.replaceAll('\n', '\r\n')}`)
  expect(getMarkdown(page)).toBe(source)
  expect(setMarkdown(page, source, { onDropped: ({ kind }) => expect.fail(kind) }).operation).toBeUndefined()
  expect(setHtml(page, getHtml(page)).operation).toBeUndefined()
  const copy = await pageWith()
  setHtml(copy, getHtml(page))
  expect(getMarkdown(copy)).toBe(source)
})

const literal = [
  'It costs $5, *not* $10, $5-$10, US$5 or 5$/6$.',
  '$HOME/$USER, **$a** or **$b**, [$c](/c) [$d](/d), $5 and `$e`',
  'Rated $, $$ or $$$',
  '\\$a\\$ and \\$\\$b\\$\\$',
  '\\$\\$\n\na\n\n\\$\\$',
  '\\[^1\\] and `[^1] $a$`\n\n\\[^1\\]: a',
  '> \\[!NOTE\\] a\n\n\\[!NOTE\\]',
  '---\n\nNote: a\n\n---',
  '***\n\ntitle: a\n\n---',
  '\\+++\n\na = 1\n\n\\+++',
  '![$a$](/b)',
  '```js title="a.js" {1}\na\n```',
]

test.each(literal)('%j stays literal', async source => {
  const page = await pageOf(source)
  expect(getMarkdown(page)).toBe(`${source}\n`)
  expect(getHtml(page)).not.toContain('data-')
})

test('a document changes from each example to the next, and between syntax and literal text', slow, async () => {
  const page = await pageWith()
  const twins = ['$a$', '\\$a\\$', '$a$ b', '---\na: b\n---', '```yaml\na: b\n```', '[^1]: a', '[^2]: a', 'a']
  for (const source of [...kept, ...literal, ...twins]) {
    setMarkdown(page, source)
    expect(getMarkdown(page)).toBe(`${source}\n`)
  }
})

test.each([
  ['--- \na: b\n...\nc', '---\na: b\n---\n\nc'],
  ['[a][^1]\n\n[a]: /b\n[^1]: c\nd\n[^2]: e\n\n[a]', '\\[a\\][^1]\n\n[^1]: c d\n\n[^2]: e\n\n[a](/b)'],
  ['[^a-z] has no definition', '\\[^a-z\\] has no definition'],
  ['>[!NOTE]  \na\n\n> [!TIP]\\\n> b\n\n> [!TIP]\n>\n> c', '> [!NOTE]\n> a\n\n> [!TIP]\n> b\n\n> [!TIP]\n> c'],
  ['a\n$$b \\\\\nc$$\nd', 'a\n\n$$\nb \\\\\nc\n$$\n\nd'],
  ['999999999. a\n1. b', '999999999. a\n999999999. b'],
  ['a $b\nc$', 'a $b c$'],
  ['$$\na\n\n# b', '\\$\\$ a\n\n# b'],
  ['https://a.b/\\~c', 'https://a.b/~c'],
  [':::tip\na\n:::', ':::tip\n\na\n\n:::'],
  [
    '<details><summary> <h3>a</h3> </summary>\n\nb</details>\n\nc',
    '<details>\n<summary>a</summary>\n\nb\n\n</details>\n\nc',
  ],
  ['# <a name="a"/>b\n\nc <picture><source srcset="/d"><img src="/e"></picture>', '# b\n\nc ![](/e)'],
  ['<details>a</details>', '<details>\n\na\n\n</details>'],
  ['<details open><p>b</p><summary>a</summary></details>', '<details open>\n<summary>a</summary>\n\nb\n\n</details>'],
  [
    '<p data-markdown="alert">a <span data-markdown="footnoteReference">b</span> <span data-label="x">c</span>',
    'a b c',
  ],
  ['<div data-markdown="footnoteDefinition">a</div>', 'a'],
  ['<pre data-info="js x">a</pre>', '```js x\na\n```'],
  ['<div data-info="js x">a</div>', 'a'],
])('%j is written as %j', async (source, expected) => {
  expect(getMarkdown(await pageOf(source))).toBe(`${expected}\n`)
})

test.each([
  '[^1]\n\n<table><td>\n\n[^1]: ',
  '> a[^B"<&amp;>\\!]\n\n- <table><td>\n\n  [^b"<&amp;>\\!]: c\n\n  [^2]: d\n\n  </table>\n\n[^3]: e[^2]',
])('the references in %j stay when their footnotes are written as HTML', async source => {
  const page = await pageOf(source)
  const written = getMarkdown(page)
  expect(written).not.toContain('\\[')
  expect(setMarkdown(page, written).operation).toBeUndefined()
  expect(getHtml(await pageOf(written))).toBe(getHtml(page))
})

test('HTML names an alert, and links a footnote', async () => {
  expect(getHtml(await pageOf('> [!TIP]\n> $a$[^B]\n\n[^b]: c'))).toBe(
    '<blockquote><p><strong data-markdown="alert" data-label="TIP">Tip</strong></p>' +
      '<p><span data-markdown="math">$a$</span>' +
      '<sup data-markdown="footnoteReference" data-label="B"><a href="#footnote-b">[B]</a></sup></p></blockquote>' +
      '<div data-markdown="footnoteDefinition" data-label="b" id="footnote-b">' +
      '<sup data-markdown="footnoteLabel">[b]</sup><p>c</p></div>',
  )
})

test("Quill's superscript is read, and stays as it is stored", async () => {
  const page = await pageWith([['10'], ['6', { script: 'super' }], ['\n']])
  expect(getMarkdown(page)).toBe('10<sup>6</sup>\n')
  expect(setMarkdown(page, getMarkdown(page)).operation).toBeUndefined()
})

test.each([
  ['---\na: b\n---\n\n<!-- c -->', ['comment 5:1']],
  ['> - [x] `<!-- a -->`\r\n>   b <!-- a -->', ['comment 2:7']],
  ['> [!TIP]\n> a <video src="/b"></video>\n\n[^1]: <!-- c -->', ['video 2:5', 'comment 4:7']],
  ['- <div>\n  a\n\t<iframe src="/b"></iframe></div>', ['iframe 3:2']],
  ['| a | b |\n|-|-|\n| \\| | <!-- c --> | d |\n| e |', ['comment 3:8', 'cell 3:21']],
  ['[a]\n\n[a]: /a\n[A]: /b\n\n> [//]: # (c)', ['definition 4:1', 'definition 6:3']],
  ['1. | | |\n   |-|-|\n   | a | b |', []],
  ['| a |\n|-|\n| b |c\n\nd', ['cell 3:6']],
  ['a\n\n  [b]: /c', ['definition 3:3']],
  ['a\n\n```\n<\n```\n\n<!-- b -->', ['comment 7:1']],
  ['a\0 ![b]() <!-- c -->\n<!-- d -->', ['image 1:4', 'comment 1:11', 'comment 2:1']],
  ['a\n\n| b |\n|-|\n| c | d |\n| e | f |', ['cell 5:7', 'cell 6:7']],
])('%j reports %j', async (source, expected) => {
  const found: string[] = []
  setMarkdown(await pageWith(), source, {
    onDropped: ({ kind, line, column }) => found.push(`${kind} ${line}:${column}`),
  })
  expect(found).toEqual(expected)
})

test.each([
  '<label hidden>secret</label>',
  '<my-note style="display:none"><my-note>top</my-note> secret</my-note>',
  '<noscript>secret</noscript>',
])('%s stays hidden inside a paragraph', async element => {
  expect((await pageOf(`tea${element} time`)).value.text.trim()).toBe('tea time')
})

test('a hidden element without an end tag hides the rest of its paragraph', async () => {
  expect(getMarkdown(await pageOf('tea<b hidden>secret\n\ntime'))).toBe('tea\n\ntime\n')
})

test.each(['---\na: b\n\nc: d\n---', '> [!TIP]\n> $a$[^b]\n\n[^b]: c'])(
  '%j is read back from its HTML',
  async source => {
    const [page, copy] = [await pageOf(source), await pageWith()]
    setHtml(copy, getHtml(page))
    expect([getMarkdown(copy), copy.value.spans]).toEqual([`${source}\n`, page.value.spans])
  },
)

test('an empty section gets a summary and a paragraph', async () => {
  expect(getBlocks(await pageOf('<details></details>'))).toMatchObject([
    {
      type: 'details',
      children: [{ type: 'detailsSummary' }, { type: 'detailsContent', children: [{ type: 'paragraph' }] }],
    },
  ])
})
