import fc from 'fast-check'
import { getHtml, setHtml } from 'meldkit/document/html'
import { expect, test } from 'vitest'
import { linesIn } from '../../../src/edit/blocks-tree'
import { readHtml } from '../../../src/edit/document/html-read'
import { naming } from '../../support/naming'
import { imported } from './html-support'
import { pageOf } from './support'

const hiding = [
  'hidden',
  'popover',
  'class=gone',
  ...[
    'DISPLAY : None !important; display: block',
    'display: none; display: nonsense',
    'd\\69splay:/**/none',
    'visibility: hidden',
    'visibility: collapse',
    'mso-hide: all',
    'opacity: 0',
    'font-size: 0px',
    'color: transparent',
  ].map(style => `style="${style}"`),
]
const hosts = [
  '<p>shown<b @>secret</b>',
  '<pre>shown<span @>secret</span></pre>',
  '<ul><li>shown<li @>secret</ul>',
  '<table><caption @>secret<tr @><td>secret<tr><td @>secret<td>shown</table>',
  '<details><summary @>secret</summary>shown</details>',
  '<math><mtext>shown</mtext><mi @>secret</mi></math>',
  '<div @><h1>secret</h1><pre data-info=a>secret</pre></div>shown',
]

function leaks(attribute: string, host: string): boolean {
  const kinds: string[] = []
  const source = `<style>.gone{display:none}</style>${host.replaceAll('@', attribute)}`
  const stored = JSON.stringify(readHtml('page', source, undefined, kind => kinds.push(kind)))
  expect(stored).toContain('shown')
  return stored.includes('secret') || !kinds.includes('hidden')
}

test.each(hiding)('content with %s is left out and reported everywhere', attribute => {
  expect(hosts.filter(host => leaks(attribute, host))).toEqual([])
})

test('the check for leaks fails for an attribute that hides nothing', () => {
  expect(hosts.filter(host => leaks('aria-hidden=true', host))).toEqual(hosts)
})

test.each([
  ['<dialog>a</dialog><dialog open>b</dialog><datalist><option>c</datalist>', '<p>b</p>', 'hidden hidden'],
  [
    '<p style="max-height:0;overflow:hidden">a<p style="position:absolute;left:-9999px">b<p>c',
    '<p>c</p>',
    'hidden hidden',
  ],
  ['<p style="position:absolute;clip:rect(0, 0, 0, 0)">a<p style="height:0">b', '<p>b</p>', 'hidden'],
  ['<p style="visibility:hidden">a<img src=a><span style="visibility:visible">b', '<p>b</p>', 'hidden'],
  ['<div style="font-size:0"> <p style="font-size:13px">a</p> </div>', '<p>a</p>', ''],
  ['<p style="color:transparent;background-clip:text">a', '<p>a</p>', ''],
  ['<style>body{display:none}</style>a', '<p>a</p>', ''],
  ['<table><td style="visibility:hidden">a<td>b', '<table><tr><td><td>b</table>', 'hidden'],
  ['<ul><li><span hidden><input type=checkbox checked></span>a', '<ul><li>a</ul>', 'hidden'],
  ['<ul><li><input type=CHECKBOX>a<input type=checkbox checked>', '<ul><li>[ ] a</ul>', 'input'],
  ['1<video><source src=a>b</video>2<audio>c</audio><canvas>d</canvas>', '<p>1 2</p>', 'video audio canvas'],
  ['<iframe>a</iframe><svg><text>b</text></svg><object>c</object><embed>', '<p></p>', 'iframe svg object embed'],
  ['<select><option>a</select><textarea>b</textarea>1<button>2</button>', '<p>1 2</p>', 'select textarea button'],
  ['<script>a</script>b<!-- c --><img alt=d>', '<p>b</p>', 'script comment image'],
  ['a<a class=msocomanchor>[A1]</a><div style="mso-element:comment">b</div>', '<p>a</p>', 'comment'],
  ['<link rel=stylesheet><style>p:lang(b){display:none}</style>a', '<p>a</p>', 'stylesheet stylesheet'],
  ['<p align=center dir=rtl><font color=red>a<span style="color:red">b', '<p>ab</p>', 'align direction color'],
  ['abc<span style="background:#ff0;font:20pt Arial">d', '<p>abcd</p>', 'background font size'],
  ['<p class=ql-align-right><abbr title=a>b', '<p>b</p>', 'align abbr'],
  ['<xml><w:View>Normal</w:View></xml><xml>a</xml> <annotation>b</annotation>', '<p>a b</p>', ''],
  ['<ol type=a><li>a<li>b', '<ol><li>a<li>b</ol>', 'numbering'],
  ['<pre><a href=a>10</a><sup>6</sup><img src=a><p>7</pre>', '<pre><code>10^(6)\n7</code></pre>', 'link image'],
  ['2<sup>3<sup>4</sup></sup>', '<p>2<sup>3^(4)</sup></p>', ''],
  ['<ruby>漢<rp>[</rp><rt>kan</rt><rp>]</rp></ruby> <q>a</q>', '<p>漢(kan) “a”</p>', ''],
  ['1<span style="display:block">2</span><p style="display:flex"><span>3</span>4', '<p>1</p><p>2</p><p>3 4</p>', ''],
  ['<!--StartFragment--><tr><td>1</td><td>2</td></tr>', '<table><tr><td>1<td>2</table>', ''],
  [
    '<table><tfoot><td colspan=2px>a<tbody><td rowspan=0>b<td>c<tr><td rowspan=5>d</table>',
    '<table><tr><td rowspan="2">b<td>c<tr><td>d<tr><td colspan="2">a</table>',
    '',
  ],
  ['<span class=katex-mathml><math><mi>x</mi></math></span><span class=katex-html>x</span>', '<p>x</p>', 'math'],
])('%s becomes %s, and reports %j', async (source, html, kinds) => {
  expect(await imported(source)).toMatchObject({ html, kinds })
})

test.each([
  ['<mn>1</mn><mfrac><mn>1</mn><mn>2</mn></mfrac>', '1 1/2'],
  ['<mn>1</mn><mo>÷</mo><mfrac><mn>1</mn><mn>2</mn></mfrac>', '1÷(1/2)'],
  ['<msup><mn>10</mn><mrow><mi>n</mi><mo>+</mo><mn>1</mn></mrow></msup><mi>x</mi>', '10^(n+1) x'],
  ['<msqrt><mn>2</mn><mi>x</mi></msqrt><mo>=</mo><mroot><mn>8</mn><mn>3</mn></mroot>', '√(2x)=8^(1/3)'],
  ['<msubsup><mi>x</mi><mn>1</mn><mn>2</mn></msubsup>', 'x_1^2'],
  ['<mmultiscripts><mi>C</mi><mprescripts/><mn>6</mn><mn>14</mn></mmultiscripts>', '_6^14 C'],
  ['<mfenced><mtable><mtr><mtd>1</mtd><mtd>2</mtd></mtr><mtr><mtd>3</mtd></mtr></mtable></mfenced>', '(1, 2; 3)'],
  ['<semantics><mi>x</mi><annotation>y</annotation></semantics><mphantom><mi>z</mi></mphantom>', 'x'],
  ['<msub><mi>x</mi><mn>1</mn></msub><mo>&#x2062;</mo><mover><mi>y</mi><mo>~</mo></mover>', 'x_1 y^~'],
  ['<mfrac linethickness="0"><mi>n</mi><mi>k</mi></mfrac>', 'n¦k'],
  ['<mn>1</mn><mo>/</mo><mrow><mi>a</mi><mi>b</mi></mrow><mo>+</mo><mfrac><mn>1</mn><mn>2</mn></mfrac>', '1/ab+1/2'],
  ['<mmultiscripts><mi>R</mi><mi>i</mi><mi>j</mi></mmultiscripts>', 'R_i^j'],
  ['<mmultiscripts><mi>R</mi><mi>i</mi><none/><mprescripts/><none/><mi>j</mi></mmultiscripts>', '^j R_i'],
  ['<mfenced open="[" close="]" separators=";,"><mi>a</mi><mi>b</mi></mfenced>', '[a;b]'],
  ['<maction><mi>a</mi><mi>b</mi></maction>', 'a'],
  ['<msqrt><mrow></mrow><mn>1</mn><mrow></mrow></msqrt>', '√1'],
])('the formula %s becomes %s', async (source, text) => {
  expect((await imported(`<math>${source}</math>`)).html).toBe(`<p>${text}</p>`)
})

test('the boilerplate of editors is not reported', async () => {
  const plain = 'font-size:11pt;font-family:Arial;color:#000000;background-color:transparent'
  const source = `<?xml version="1.0"?><meta charset=utf-8><title>a</title><style>p{margin:0}</style>
    <!--[if gte mso 9]><xml>b</xml><![endif]--><!--StartFragment--><h1><span style="font-size:20pt">c</span></h1>
    <p dir=ltr align=left><span style="${plain}">d</span><a href=e><span style="${plain};color:#15c">f</span></a>
    <span hidden></span><span style="color:red"></span></p><br class=Apple-interchange-newline><!--EndFragment-->`
  expect(await imported(source)).toMatchObject({ html: '<h1>c</h1><p>d<a href="e">f</a></p>', kinds: '' })
})

test.each(['\n', '\r\n', '\r'])('reports have positions, in source order, with the line ending %j', async ending => {
  const { dropped } = await imported(['\ufeff<p align=right>a', '', '😀 <video', '></video><!-- b -->'].join(ending))
  expect(dropped).toEqual([
    { kind: 'align', line: 1, column: 1 },
    { kind: 'video', line: 3, column: 4 },
    { kind: 'comment', line: 4, column: 10 },
  ])
})

test('a listener that throws, is async or is no function leaves the document alone', async () => {
  const page = await pageOf('old')
  const setWith = (onDropped: () => void) => () => setHtml(page, 'new<video>', { onDropped })
  expect(setWith(() => expect.unreachable('refused'))).toThrow('refused')
  expect(setWith(async () => {})).toThrow(naming('setHtml', 'onDropped', 'promise'))
  expect(setWith([] as never)).toThrow(naming('setHtml', 'function', 'onDropped'))
  expect(getHtml(page)).toBe('<p>old</p>')
})

const soup = (pieces: readonly string[]) => fc.array(fc.constantFrom(...pieces), { maxLength: 40, size: 'max' })

test('no style sheet makes the import fail, or reveals a hidden element', () => {
  const words = 'p b .a :not( :is( :nth-child( 2n @media @list @layer /* */ font: display: block !important \\ffffff'
  const pieces = [...'{}{};:,()[]"\'\\&>+~*=# \n', ...words.split(' '), '{display:block!important}', '__proto__']
  fc.assert(
    fc.property(soup(pieces), css => {
      const source = `<style>${css.join('')}</style><p class=a>a<b style="display:none!important">secret`
      expect(JSON.stringify(readHtml('page', source))).not.toContain('secret')
    }),
  )
})

test('no variable or media query makes the import fail, or reveals a hidden element', () => {
  const value = soup([...'(), :<-', 'var(', '--a', '--b', 'var(--a)', 'var(--b,', ' and ', 'not ', 'width', '0'])
  fc.assert(
    fc.property(fc.tuple(value, value, value), parts => {
      const [a, b, media] = parts.map(part => part.join(''))
      const source = `<style media="${media}">p{--b:${b}}</style><body style="--a:${a}">
        <p style="--c:none;color:var(--a);opacity:var(--b)">a<b style="display:var(--c)">secret`
      expect(JSON.stringify(readHtml('page', source, undefined, () => {}))).not.toContain('secret')
    }),
  )
})

test('a long chain of variables hides its element, or is refused', () => {
  const read = (length: number) => {
    const chain = Array.from({ length }, (_, at) => `--v${at}:var(--v${at + 1});`).join('')
    return readHtml('page', `<style>p{${chain}--v${length}:none;display:var(--v0)}</style><p>secret`)
  }
  expect(JSON.stringify(read(99))).not.toContain('secret')
  expect(() => read(100)).toThrow('more than 100 CSS variables')
})

test('any nesting of tags keeps each visible word once, with or without a listener', () => {
  const tags = 'p div ul ol li table tr td caption pre h1 b sup ruby rt blockquote math span'.split(' ')
  const pieces = [
    ...tags.flatMap(tag => [`<${tag}>`, `</${tag}>`, '@']),
    ...['<li aria-level=3>', '<li value=2>', '<ol reversed>', `<p style="mso-list:l0 level2">`, '<br>', '\n'],
    ...['<input type=checkbox checked></input>', '<span hidden>w999;</span>', '<span style="display:flex">'],
    ...['<en-todo/>', '<p data-tag=to-do>', '<span data-tag=to-do:completed>', '<div class="checkbox checkbox-on">'],
    ...['<div style="--en-codeblock:true">', '<ul style="--en-todo:true">', '<li>[x]  ', '<li>\n<p>[ ]  '],
  ]
  fc.assert(
    fc.property(soup(pieces), parts => {
      const source = parts.map((part, i) => (part === '@' ? `w${i};` : part)).join('')
      const trees = readHtml('page', source)
      const wordsOf = (text: string) => (text.match(/w\d+;/g) ?? []).sort()
      const lines = trees.flatMap(linesIn).map(line => line.text)
      expect(wordsOf(lines.join())).toEqual(wordsOf(source.replaceAll('w999;', '')))
      expect(lines.join()).not.toContain('\n')
      expect(readHtml('page', source, undefined, () => {})).toEqual(trees)
    }),
  )
})

test.each([
  '<col><col style="display:none" span=2><col>',
  '<colgroup></colgroup><colgroup span=2 style="visibility:collapse"></colgroup>',
])('the cells under %s stay hidden, unless they reach into a visible column', async columns => {
  const rows = '<tr><td rowspan=2>a<td>x<td>x<td>b<tr><td colspan=2>x<td>c<tr><td colspan=2>d<td>x<td>e'
  const { page, kinds } = await imported(`<table>${columns}${rows}`)
  expect([page.value.text.replaceAll('\n', ''), kinds]).toEqual(['abcde', 'hidden hidden hidden hidden'])
})
