// Examples of what the formats print, read and keep.

import { causal, orMap, richDocument, richText, struct, text } from 'meldkit'
import { changeBlocks, getBlocks } from 'meldkit/document'
import { getHtml, setHtml } from 'meldkit/document/html'
import { getMarkdown, setMarkdown } from 'meldkit/document/markdown'
import { getProseMirror, setProseMirror } from 'meldkit/document/prosemirror'
import { editing } from 'meldkit/edit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { Schema } from 'prosemirror-model'
import { describe, expect, onTestFinished, test } from 'vitest'
import { slow } from '../../support/depth'
import { type Content, formats, linesAt, pageOf, pageWith, schema } from './support'

const sample = `# Trip

Pack **boots**, *a map* and ~~skis~~. See [the list](/list "All") or \`a_b\`.\\
Leave at 8.

- Food
  1. milk
  2. bread
- Gear

+ [x] Book the hut
+ [ ] Call Ann

> Quote

\`\`\`ts
const a = 1

\`\`\`

| Day | Km |
| :---: | ---: |
| Mon | 40 |
|  | a \\| b |

---

![Map](/map.png)
`

test('common Markdown round-trips, also through the other formats', async () => {
  const page = await pageOf(sample)
  for (const { get, set } of formats) {
    const copy = await pageWith()
    set(copy, get(page))
    expect(getMarkdown(copy)).toBe(sample)
  }
  expect('document' in globalThis).toBe(false)
})

test.each([
  ['Title\n===\n\n* __a__\n\n* b\nc', '# Title\n\n- **a**\n- b c\n'],
  ['    code\n\n[a][1]\n\n[1]: /b', '```\ncode\n```\n\n[a](/b)\n'],
  ['List<string> and <u>a</u><!-- b -->', 'List\\<string> and <u>a</u>\n'],
  ['- a\n- [X] b', '- a\n\n+ [x] b\n'],
  ['', ''],
  ['\ufeff# a\r\n\r\nb\r\n', '# a\n\nb\n'],
  ['List<U>, the <b> tag and </i>\n\n<B>a</B>', 'List\\<U>, the \\<b> tag and \\</i>\n\n**a**\n'],
  ['1. a\n2. [x] b\n3. c', '1. a\n\n+ [x] b\n\n3. c\n'],
  ['```js{1,3}\na\n```', '```js{1,3}\na\n```\n'],
  ['<https://a.b/c%20d>', '[https://a.b/c%20d](https://a.b/c%20d)\n'],
  ['![a\nb](/c "d\ne")', '![a b](/c "d e")\n'],
])('the Markdown %j reads as %j', slow, async (source, expected) => {
  expect(getMarkdown(await pageOf(source))).toBe(expected)
})

test.each(['*a **b** c*', '**a *b* c**', '***a***', '**[a](/b) c**', '[**a** b](/c)', '~~a **b** `c`~~', '*`a` b*'])(
  'nested marks stay Markdown: %s',
  async source => expect(getMarkdown(await pageOf(source))).toBe(`${source}\n`),
)

test.each([
  ['<p># a</p><p>1. b</p><p>_c_d &amp;amp;</p>', '\\# a\n\n1\\. b\n\n\\_c_d \\&amp;'],
  ['<h6>a #</h6>', '###### a \\#'],
  ['<p><code>`a</code></p><p><code> </code>b</p>', '`` `a ``\n\n` `b'],
  ['<pre>```</pre>', '````\n```\n````'],
  ['<p><b>a </b><i>b</i></p>', '<strong>a </strong>*b*'],
  ['<p>a<b>(b)</b>c<br>d</p>', 'a<strong>(b)</strong>c<br>d'],
  ['<p><a href="/a b">c</a></p>', '[c](</a b>)'],
  ['<p><a href="/a"><img src="/b"></a></p>', '[![](/b)](/a)'],
  ['<p><img src="/b"></p>', '<p><img src="/b" alt=""></p>'],
  ['<h1>a<br>b</h1>', '# a<br>b'],
  ['<ol start="0"><li>a</ol><ol><li>b</ol><ol><li>c</ol>', '0. a\n\n1) b\n\n1. c'],
  ['<ul><li><hr><li></ul>', '- ___\n-'],
  ['<ul><li><ul><li></ul></ul>', '-\n  -'],
  ['<ul><li>a<ol start="2"><li>b</ol></ul>', '- a\n\n  2. b'],
  ['<ul><li data-checked="true"><p></p><h1>a</h1><li data-checked="false"></ul>', '- [x]\n\n  # a\n- [ ]'],
  ['<table><tr><th>a<br>b</table>', '| a<br>b |\n| --- |'],
])('the HTML %j is the Markdown %j, in both directions', async (html, markdown) => {
  const page = await pageWith()
  setHtml(page, html)
  expect(getMarkdown(page)).toBe(`${markdown}\n`)
  expect(getHtml(await pageOf(markdown))).toBe(getHtml(page))
})

test.each([
  ['no header', '<td>a'],
  ['a header in the body', '<th>a<tr><th>b'],
  ['two blocks in a cell', '<th><p>a<p>b'],
  ['a heading in a cell', '<th><h1>a</h1>'],
  ['merged columns', '<th colspan=2>a<tr><td>b<td>c'],
  ['merged rows', '<th rowspan=2>a<th>b<tr><td>c'],
  ['a space at the end of a cell', '<th><p>a </p>'],
])('a table with %s stays HTML in Markdown', slow, async (_, cells) => {
  const page = await pageWith()
  setHtml(page, `<table><tr>${cells}</table>`)
  expect(getMarkdown(page)).toBe(`${getHtml(page)}\n`)
})

test.each([
  ['heading', { level: 7 }, '<h1>a</h1>'],
  ['heading', { level: 2.5 }, '<h1>a</h1>'],
  ['codeBlock', { language: 'a"b' }, '<pre><code>a</code></pre>'],
  ['paragraph', { level: 2, language: 'ts', checked: true, start: 2, align: 'left', src: '/a' }, '<p>a</p>'],
  ['image', { src: 'javascript:a' }, '<p>a</p>'],
  ['image', { src: '/b', alt: 5 }, '<p>a</p><img src="/b" alt="">'],
])('a stored %s with the invalid attributes %j reads as %s', async (type, attrs, html) => {
  expect(getHtml(await pageWith([['a'], ['\n', { block: { type, attrs } as never }]]))).toBe(html)
})

test('a link stays in one piece when another mark ends inside it', async () => {
  const page = await pageWith([
    ['a', { bold: true }],
    ['b', { bold: true, link: '/l' }],
    ['c', { link: '/l' }],
  ])
  expect(getHtml(page)).toBe('<p><strong>a</strong><a href="/l"><strong>b</strong>c</a></p>')
})

test('a column has the alignment of its header in Markdown, and a cell keeps its own until that changes', async () => {
  const page = await pageWith()
  setHtml(page, '<table><tr><th style="text-align: right">a<tr><td align="center">b<tr><td>c</table>')
  const aligns = () => getHtml(page).match(/(?<=align=")\w+/g)
  expect(getMarkdown(page)).toBe('| a |\n| ---: |\n| b |\n| c |\n')
  setMarkdown(page, getMarkdown(page).replace('b', 'b!'))
  expect(aligns()).toEqual(['right', 'center'])
  setMarkdown(page, getMarkdown(page).replace('---:', ':---'))
  expect(aligns()).toEqual(['left', 'left', 'left'])
})

test.each([
  ['\ufeff<!doctype html><title>t</title><p>a', '<p>a</p>'],
  ['<table><caption>a</caption><tr><td>b</table><table></table>', '<p>a</p><table><tr><td><p>b</p></td></tr></table>'],
  ['<address>a</address><center>b</center>c', '<p>a</p><p>b</p><p>c</p>'],
  ['<h2><div>a</div></h2>', '<h2>a</h2>'],
  ['<b style="font-weight:normal"><p>a <b>b</b></p></b>', '<p>a <strong>b</strong></p>'],
  ['<pre><div>a</div><div><br></div><div>b<style>c</style></div></pre>', '<pre><code>a\n\nb</code></pre>'],
  ['<div>\n  <p>\n a\n <b>b</b>\n</p>\n  c\n</div>', '<p>a <strong>b</strong></p><p>c</p>'],
  ['<title>t</title><p onclick="a()">a<script>b()</script><style>c</style></p>', '<p>a</p>'],
  ['<ul><li>a</li><ul><li>b</ul></ul>', '<ul><li><p>a</p><ul><li><p>b</p></li></ul></li></ul>'],
  [
    '<table><tr><td>a<td>b<tr><td colspan=2>c</table>',
    '<table><tr><td><p>a</p></td><td><p>b</p></td></tr><tr><td colspan="2"><p>c</p></td></tr></table>',
  ],
  [
    '<ul><li><label><input type=checkbox checked></label> a</ul>',
    '<ul data-type="taskList"><li data-type="taskItem" data-checked="true">' +
      '<input type="checkbox" disabled checked><p>a</p></li></ul>',
  ],
])('the HTML %j reads as %j', async (source, expected) => {
  const page = await pageWith()
  setHtml(page, source)
  expect(getHtml(page)).toBe(expected)
})

const grid = (texts: readonly string[]): string =>
  `| A | B |\n| --- | --- |\n| ${texts[0]} | ${texts[1]} |\n| ${texts[2]} | ${texts[3]} |\n`

describe.each(formats)('$name', ({ get, set }) => {
  const sourceOf = async (markdown: string) => get(await pageOf(markdown))

  test.each([
    ['one two three', 'one 2 three', '2', 3],
    ['a b c\n\nd e f', 'a x c\n\nnew\n\nd e y', 'xnew\ny', 2],
    ['one two three four', 'one two three \n\nfour', '\n', 1],
    ['- one two three four', '- one two three \n- four', '\n', 1],
    ['one\n\ntwo', '- one\n- two', '', 0],
    ['- one\n- two\n- three', '1. one\n   - two\n2. three', '', 0],
    ['- [ ] one\n- [ ] two', '- [ ] one\n- [x] **two**', '', 0],
    ['- Item 1\n- Item 2\n- Item 3', '- Item 1\n- Item 3', '', 7],
    ['```\na\nb\nc\n```', '```\na\nx\nb\nc\n```', 'x\n', 0],
    [grid(['', 'x', '40', '50']), grid(['x', '', '41', '51']), 'x11', 3],
  ])('%j becomes %j by inserting %j and deleting %i', slow, async (older, newer, inserted, deleted) => {
    const page = await pageOf(`${older}\n\nEnd`)
    const { version } = editing(page)
    set(page, await sourceOf(`${newer}\n\nEnd`))
    const changes = editing(page).changesSince(version)
    expect(get(page)).toBe(await sourceOf(`${newer}\n\nEnd`))
    expect(changes.map(step => ('insert' in step ? step.insert : '')).join('')).toBe(inserted)
    expect(changes.reduce((sum, step) => sum + ('delete' in step ? step.delete : 0), 0)).toBe(deleted)
  })

  test('cells keep their ids', slow, async () => {
    const page = await pageOf(grid(['', '', '', '']))
    const blocks = () => linesAt(page).map(line => line.block)
    const before = blocks()
    set(page, await sourceOf(grid(['a', '', '', 'b'])))
    expect(blocks()).toEqual(before)
  })

  test('an edit keeps what the format cannot express', async () => {
    const content = (word: string): Content => [
      ['Pack ', { color: 'red' }],
      ['\ufffc', { embed: { type: 'mention', attrs: { id: 1 } } }],
      [` ${word} boots`, { comment: 'Why?' }],
      ['\n', { block: { type: 'paragraph', attrs: { textAlign: 'right', id: 'a' } } }],
      ['\n'],
      ['\n', { block: { type: 'widget', attrs: { id: 2 } } }],
      [`Mind ${word} gap`],
      ['\n', { block: { type: 'note', parents: [{ type: 'callout', attrs: { tone: 'warn' } }] } }],
      ['\n', { block: { type: 'image', attrs: { src: '/a', alt: word, zoom: 2 } } }],
      ['site', { link: { href: `/${word}`, tracked: true } }],
      ['\n'],
    ]
    const page = await pageWith(content('the'))
    set(page, get(page).replace(/\bthe\b/g, 'my'))
    expect(linesAt(page)).toEqual(linesAt(await pageWith(content('my'))))
  })

  test.each([
    ['- a', '- a\n- b'],
    [grid(['a', 'b', 'c', 'd']), `${grid(['a', 'b', 'c', 'd'])}| e | f |`],
  ])('content appended to %j stays in its unknown container', async (older, newer) => {
    const lines = linesAt(await pageOf(older)).map(({ text, block }, i) => {
      const parents = [{ type: 'callout' }, ...(block.parents ?? [])]
      return [[text], ['\n', { block: { ...block, parents, ...(i === 0 && { opens: parents.length }) } }]] as const
    })
    const first = { type: 'paragraph', parents: [{ type: 'callout' }] }
    const page = await pageWith([['First'], ['\n', { block: first }], ...lines.flat()])
    const source = await sourceOf(`First\n\n${newer}\n\nEnd`)
    set(page, source)
    expect(get(page)).toBe(source)
    expect(getBlocks(page).map(block => block.type)).toEqual(['callout', 'callout', 'paragraph'])
  })

  test('with a version, changes that arrived since are kept', slow, async () => {
    const page = await pageOf('Old intro\n\n- [ ] milk\n- [ ] eggs\n\nBye')
    const { version } = editing(page)
    setMarkdown(page, 'Old intro by Ann\n\n- [x] milk\n- [ ] eggs\n- [ ] rice\n\nSo Bye')
    expect(get(page, { version })).toBe(await sourceOf('Old intro\n\n- [ ] milk\n- [ ] eggs\n\nBye'))
    set(page, await sourceOf('New intro\n\n- [ ] milk\n- [ ] **eggs**\n\nMore\n\nBye'), { version })
    expect(getMarkdown(page)).toBe('New intro by Ann\n\n- [x] milk\n- [ ] **eggs**\n- [ ] rice\n\nMore\n\nSo Bye\n')
  })

  test('a path selects a document, and creates its row', async () => {
    const store = await open({ pages: causal(orMap(struct({ body: richDocument() }))) })
    onTestFinished(() => store.close())
    const [path, source] = [['a', 'body'], await sourceOf('# Hi')]
    expect(await set(store.pages, source, { path }).reached('saved')).toMatchObject({ kind: 'ok' })
    expect(get(store.pages, { path })).toBe(source)
    expect(() => get(store.pages)).toThrow('pages: expected a richDocument, got orMap')
  })
})

test('a tick that arrived since stays when its block is changed', async () => {
  const page = await pageOf('- [ ] milk\n- [x] eggs')
  const { version } = editing(page)
  setMarkdown(page, '- [x] milk\n- [ ] eggs')
  setHtml(page, getHtml(page, { version }).replace(/(<\/?)p>/g, '$1h2>'), { version })
  expect(getHtml(page)).toMatch(/"true".*<h2>milk.*"false".*<h2>eggs/)
})

test('hidden content stays when its line is split or its container goes, and goes with its line', async () => {
  const mention = ['\ufffc', { embed: { type: 'mention' } }] as const
  const parents = [{ type: 'blockquote' }]
  const page = await pageWith([
    ['one two '],
    mention,
    [' three\ngone '],
    mention,
    ['\nend\nquote'],
    ['\n', { block: { type: 'paragraph', parents } }],
    ['\n', { block: { type: 'widget', parents } }],
  ])
  setMarkdown(page, getMarkdown(page).replace('gone&#32;\n\n', ''))
  setMarkdown(page, getMarkdown(page).replace('one ', 'one\n\n').replace('> ', ''))
  expect(linesAt(page).map(line => line.text || line.block.type)).toEqual([
    'one',
    'two \ufffc three',
    'end',
    'quote',
    'widget',
  ])
})

test('a schema whose top node holds text has one line', async () => {
  const [page, flat] = [await pageWith([['a']]), new Schema({ nodes: { doc: { content: 'text*' }, text: {} } })]
  const json = { type: 'doc', content: [{ type: 'text', text: 'ab' }] }
  setProseMirror(page, flat, json)
  expect([getProseMirror(page, flat), page.value.text]).toEqual([json, 'ab'])
})

test('code with Windows line endings stays one block', async () => {
  const page = await pageWith()
  const json = { type: 'doc', content: [{ type: 'codeBlock', content: [{ type: 'text', text: 'a\r\nb' }] }] }
  setProseMirror(page, schema, json)
  expect([getMarkdown(page), setProseMirror(page, schema, json).operation]).toEqual(['```\na\nb\n```\n', undefined])
})

test('bad input throws and changes nothing', async () => {
  const page = await pageOf('a')
  const { version } = editing(page)
  const store = await open({ note: causal(text()), rich: causal(richText()) })
  onTestFinished(() => store.close())
  const image = { type: 'image', attrs: { src: 'javascript:a' } }
  const cases: [() => unknown, string][] = [
    [() => setMarkdown(page, 'b [c](javascript:d)'), 'page: cannot store the script URL "javascript:d"'],
    [() => setHtml(page, '<img src="jav&#9;ascript:a">'), 'script URL'],
    [() => setProseMirror(page, schema, { type: 'doc', content: [image] }), 'script URL'],
    [() => setProseMirror(page, schema, { type: 'doc', content: [{ type: 'nope' }] }), 'does not fit the schema'],
    [() => setProseMirror(page, schema, { type: 'doc', content: [] }), 'does not fit the schema'],
    [() => setProseMirror(page, schema, { type: 'paragraph' }), 'The top node must be doc'],
    [() => getProseMirror(page, {} as never), 'expected a ProseMirror schema'],
    [() => setMarkdown(page, undefined as never), 'setMarkdown: expected a string'],
    [() => setMarkdown(page, 'b', version as never), 'expected options'],
    [() => setMarkdown(page, 'b', { version: editing(store.note).version }), 'expected a version of this field'],
    [() => setMarkdown(page, `${'>'.repeat(101)} b`), 'nested too deeply'],
    [() => setMarkdown(page, `${'> - '.repeat(5000)}b`), 'nested too deeply'],
    [() => setHtml(page, '<div>'.repeat(100_000)), 'nested too deeply'],
    [() => setHtml(page, 'b\ud800'), 'cannot store this content'],
    [() => getHtml(store as never), 'getHtml: expected an eventual or causal field'],
    [() => setHtml(store.note, 'b'), 'expected a richDocument, got text'],
    [() => setHtml(store.rich, '<h1>b</h1>'), 'cannot store this content'],
  ]
  for (const [call, message] of cases) expect(call).toThrow(message)
  expect([editing(page).version === version, store.rich.value.text]).toEqual([true, ''])
})

test('a client without write permission can read, but not set', async () => {
  const [fields, hub] = [{ page: causal(richDocument()) }, inProcessHub()]
  const server = await open(fields, {
    replica: 'server',
    peers: [hub.transport('server')],
    authorize: () => ({ write: [] }),
  })
  const client = await open(fields, { replica: 'client', peers: [hub.transport('client')] })
  onTestFinished(async () => void (await Promise.all([client.close(), server.close()])))
  setMarkdown(server.page, 'a')
  await expect.poll(() => getMarkdown(client.page)).toBe('a\n')
  for (const call of [() => setMarkdown(client.page, 'a'), () => changeBlocks(client.page, page => page.append('b'))])
    expect(call).toThrow(expect.objectContaining({ code: 'permission' }))
})
