import { expect, test } from 'vitest'
import { imported } from './html-support'

const padding = `<span style='font:7.0pt "Times New Roman"'>&nbsp;&nbsp;\n</span>`

/** The forms in which Word's markers arrive, by the programs that they passed through. */
const wordForms: readonly ((marker: string, level: number) => string)[] = [
  (marker, level) =>
    `<p style='mso-list:\nl0 level${level} lfo1'><![if !supportLists]><span>` +
    `<span style='mso-list:Ignore'>${marker}${padding}</span></span><![endif]>`,
  (marker, level) => `<p style="mso-list:l0 level${level} lfo1"><!--[if !supportLists]-->${marker} <!--[endif]-->`,
  (marker, level) => `<p style="mso-list:l0 level${level} lfo1"><span style="mso-list: Ignore">${marker}</span>`,
  (marker, level) => `<p class=MsoListParagraph style="margin-left:${level / 2}in">${padding}${marker}${padding}`,
]

// Each > is one level.
test.each([
  ['· >o >>§ Ø', '<ul><li>x<ul><li>x<ul><li>x</ul></ul><li>x</ul>', ''],
  ['3. >· 4. 1)', '<ol start="3"><li>x<ul><li>x</ul><li>x</ol><ol><li>x</ol>', ''],
  ['>>· · >>·', '<ul><li>x<li>x<ul><li>x</ul></ul>', ''],
  ['h. i. >i. >ii.', '<ol start="8"><li>x<li>x<ol><li>x<li>x</ol></ol>', 'numbering numbering'],
  ['(IV) (V)', '<ol start="4"><li>x<li>x</ol>', 'numbering'],
  ['A B', '<ol><li>x<li>x</ol>', 'numbering'],
  ['z. aa.', '<ol start="26"><li>x<li>x</ol>', 'numbering'],
  ['一、 二、', '<ol><li>x<li>x</ol>', 'numbering'],
  ['2 >2.3', '<ol start="2"><li>x<ol start="3"><li>x</ol></ol>', 'numbering'],
  ['Article&nbsp;3', '<p>Article 3 x</p>', ''],
])("Word's markers %s become %s", async (markers, html, kinds) => {
  for (const form of wordForms) {
    const items = markers.split(' ').map(marker => form(marker.replaceAll('>', ''), marker.split('>').length))
    expect(await imported(items.map(start => `${start}x<o:p></o:p></p>\n`).join(''))).toMatchObject({ html, kinds })
  }
})

const word = (level: number) => `style="mso-list:l0 level${level} lfo1"`
const marker = (text: string) => `<span style="mso-list:Ignore">${text}${padding}</span>`
const online = (start: number, level: number) =>
  `<div class="ListContainerWrapper"><ol start="${start}"><li data-aria-level="${level}">` +
  '<p>x<span class="EOP">&nbsp;</span></p></li></ol></div>'
const quill = (type: string, indent = 0, text = 'x') =>
  `<li data-list="${type}" class="${indent ? `ql-indent-${indent}` : ''}"><span class="ql-ui"></span>${text}</li>`

test.each([
  [
    'Word: numbers from the style sheet',
    '<style>@list l0:level1 {mso-level-start-at:5} @list l0:level2 {mso-level-number-format:bullet}</style>' +
      `<p ${word(1)}>a<p ${word(2)}>b<p>c<p ${word(1)}>d`,
    '<ol start="5"><li>a<ul><li>b</ul></ol><p>c</p><ol start="6"><li>d</ol>',
  ],
  [
    'Word: a Roman numeral that is also a letter',
    `<style>@list l0:level1 {mso-level-number-format:roman-upper}</style><p ${word(1)}>${marker('X.')}a`,
    '<ol start="10"><li>a</ol>',
  ],
  [
    'Word: pictures and symbols as bullets',
    `<p ${word(1)}>${marker('<img src=a>')}a<p ${word(1)}><span style="font-family:Wingdings">${marker('F')}</span>b`,
    '<ul><li>a<li>b</ul>',
  ],
  ['Word: a numbered heading', `<h2 ${word(2)}>${marker('1.2')}a</h2>`, '<h2>1.2 a</h2>'],
  ['Word: code as an item', `<pre ${word(1)}>${marker('·')}a</pre>`, '<ul><li><pre><code>a</code></pre></ul>'],
  ['Word: a paragraph without a marker', '<p class=MsoListParagraph>1. a', '<p>1. a</p>'],
  [
    'Word: elements and paragraphs in one list',
    `<ol><li ${word(1)}>a</ol><p ${word(2)}>${marker('1.')}b</p>` +
      `<ol start=1><ol start=2><li ${word(2)}>c</ol><li ${word(1)}>d</ol>`,
    '<ol><li>a<ol><li>b<li>c</ol><li>d</ol>',
  ],
  ['Word online: levels', online(1, 1) + online(1, 2) + online(2, 1), '<ol><li>x<ol><li>x</ol><li>x</ol>'],
  ['Word online: a heading', '<p role="heading" aria-level="3">a', '<h3>a</h3>'],
  [
    'Google Docs: levels in a copy',
    '<ol><li aria-level=1>a</li><ul><li aria-level=2>b</ul></ol><ul><li aria-level=2>c</ul>',
    '<ol><li>a<ul><li>b<li>c</ul></ol>',
  ],
  [
    'Google Docs: levels in a download',
    '<ol class="lst-kix_a-0"><li>a</ol><ul class="c1 lst-kix_a-1"><li>b</ul><ol class="lst-kix_a-0" start=2><li>c</ol>',
    '<ol><li>a<ul><li>b</ul><li>c</ol>',
  ],
  [
    'Google Docs: a checklist',
    '<ul><li aria-checked=true><img src=a aria-roledescription=checkbox><p>a<li aria-checked=false><p>b</ul>',
    '<ul><li>[x] a<li>[ ] b</ul>',
  ],
  [
    'Quill 2: all types in one element',
    `<ol>${quill('bullet')}${quill('ordered')}${quill('ordered', 1)}${quill('ordered')}${quill('ordered', 1)}` +
      `${quill('checked')}${quill('unchecked', 0, '<br>')}</ol>`,
    '<ul><li>x</ul><ol><li>x<ol><li>x</ol><li>x<ol><li>x</ol></ol><ul><li>[x] x<li>[ ] </ul>',
  ],
  [
    'Quill 1: a checklist with an indented item',
    '<ul data-checked=true><li>a</ul><ol><li class=ql-indent-1>b</ol><ul data-checked=false><li>c</ul>',
    '<ul><li>[x] a<ol><li>b</ol><li>[ ] c</ul>',
  ],
  [
    'Quill 2: code',
    '<div class=ql-code-block-container><select class=ql-ui><option>Plain</select>' +
      `${['a', '<br>', '  b'].map(line => `<div class=ql-code-block data-language=js>${line}</div>`).join('')}</div>`,
    '<pre><code class="language-js">a\n\n  b</code></pre>',
  ],
  ['Quill 2: exported code', '<pre data-language="plain">\na\n</pre>', '<pre><code>a</code></pre>'],
  ['Quill 1: code', '<pre class=ql-syntax>a\n</pre>', '<pre><code>a</code></pre>'],
  ['Lexical: levels', '<ol><li value=1>a<li value=2><ul><li>b</ul><li value=2>c', '<ol><li>a<ul><li>b</ul><li>c</ol>'],
  ['an item with a value', '<ol><li>a<li value=7>b<li>c', '<ol><li>a</ol><ol start="7"><li>b<li>c</ol>'],
  ['a reversed list', '<ol reversed><li>a<li hidden>b<li>c', '<ol start="2"><li>a</ol><ol><li>c</ol>'],
  ['bullets from a style', '<ol style="list-style: inside square"><li>a', '<ul><li>a</ul>'],
  ['a paragraph between items', '<ol><li>a</li><p>b</p><li>c', '<ol><li>a<p>b</p><li>c</ol>'],
  ['two lists', '<ul><li>a</ul><ul><li>b</ul>', '<ul><li>a</ul><ul><li>b</ul>'],
])('the structure is kept for %s', async (_, source, html) => expect((await imported(source)).html).toBe(html))

const formatted = (format: string) => `<style>@list l0:level1 {mso-level-number-format:${format}}</style>`

test.each([
  ['', 'c.', '<ol start="3"><li>x</ol>', 'numbering'],
  ['', 'iv. v.', '<ol start="4"><li>x<li>x</ol>', 'numbering'],
  ['', 'xx.', '<ol start="20"><li>x</ol>', 'numbering'],
  ['', 'bb.', '<ol start="28"><li>x</ol>', 'numbering'],
  ['', 'k l', '<ol start="11"><li>x<li>x</ol>', 'numbering'],
  ['', 'l', '<ul><li>x</ul>', ''],
  ['', 'a. c.', '<ol><li>x</ol><ol start="3"><li>x</ol>', 'numbering numbering'],
  ['', '第一', '<p>第一 x</p>', ''],
  ['chinese-counting', '十一', '<ol><li>x</ol>', 'numbering'],
  ['alpha-lower', 'i.', '<ol start="9"><li>x</ol>', 'numbering'],
  ['alpha-lower', 'o', '<ol start="15"><li>x</ol>', 'numbering'],
  ['bullet', 'a', '<ul><li>x</ul>', ''],
  ['none', '1.', '<p>1. x</p>', ''],
  ['decimal', '', '<ol><li>x</ol>', ''],
  ['alpha-lower', '', '<ol><li>x</ol>', 'numbering'],
])('in the format %j, the markers %j become %s', async (format, markers, html, kinds) => {
  const items = markers.split(' ').map(text => `<p ${word(1)}>${marker(text)}x`)
  expect(await imported((format && formatted(format)) + items.join(''))).toMatchObject({ html, kinds })
})

test.each([
  ['a hanging indent', `<p style="text-indent:-18pt">1.${padding}a`, '<ol><li>a</ol>'],
  [
    'a digit in a symbol font',
    `<p ${word(1)}><span style="font-family:Symbol">${marker('2')}</span>a`,
    '<ol start="2"><li>a</ol>',
  ],
  ['a heading with a bullet', `<h2 ${word(1)}>${marker('·')}a`, '<ul><li><h2>a</h2></ul>'],
  ['a marker in parts', `<h2 ${word(1)}>${marker('1<span>.2</span>')}a`, '<h2>1.2 a</h2>'],
  ['small text', '<p class=MsoListParagraph>1.<span style="font-size:7pt">b</span>a', '<p>1.ba</p>'],
  ['an ordinary space', '<p class=MsoListParagraph>1.<span> </span>a', '<p>1. a</p>'],
  ['a marker outside of a list', '<p><span style="mso-list:Ignore">1.</span>a', '<p>1.a</p>'],
  ['the longest marker', `<p ${word(1)}>${marker('-'.repeat(40))}a`, '<ul><li>a</ul>'],
  [
    'text that is too long for a marker',
    `<p class=MsoList><span style="mso-list:Ignore">${'-'.repeat(41)}</span>a`,
    `<p>${'-'.repeat(41)}a</p>`,
  ],
  [
    'a level that starts again',
    formatted('decimal').replace('}', '} @list l0:level2 {mso-level-number-format:decimal}') +
      [1, 2, 1, 2].map(level => `<p ${word(level)}>a`).join(''),
    '<ol><li>a<ol><li>a</ol><li>a<ol><li>a</ol></ol>',
  ],
])('a paragraph of Word is read with %s', async (_, source, html) => expect((await imported(source)).html).toBe(html))
