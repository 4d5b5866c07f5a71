// Checklists and code blocks, as note-taking programs export and copy them.

import { getHtml, setHtml } from 'meldkit/document/html'
import { getMarkdown, setMarkdown } from 'meldkit/document/markdown'
import { expect, test } from 'vitest'
import { imported } from './html-support'
import { pageWith } from './support'

const notion = (state: string, text: string, inner = '') =>
  `<ul class="to-do-list"><li><div class="checkbox checkbox-${state}"></div> ` +
  `<span class="to-do-children-${state === 'on' ? '' : 'un'}checked">${text}</span>` +
  `<div class="indented">${inner}</div></li></ul>`
const notionStyle = '<style>.checkbox{display:inline-flex}.to-do-children-checked{text-decoration:line-through}</style>'
const evernoteItem = (attrs: string, text: string) =>
  `<li ${attrs}><div><input type="checkbox" class="list-bullet-todo"/></div><div><div>${text}</div></div></li>`

test.each([
  ['Notion: an export', notionStyle + notion('on', 'a') + notion('off', 'b')],
  ['Notion: a copy', '<ul>\n<li>[x]  a</li>\n<li>[ ]  b</li>\n</ul>'],
  ['Notion: a copy with paragraphs', '<ul>\n<li>\n<p>[x]  a</p>\n</li>\n<li>\n<p>[ ]  b</p>\n</li>\n</ul>'],
  ['Evernote: a list', '<ul style="--en-todo:true;"><li style="--en-checked:true;"><div>a</div><li><div>b</div></ul>'],
  ['Evernote: a copy', '<ul data-todo="true"><li data-checked="true"><div>a</div><li><div>b</div></ul>'],
  ['Evernote: an export', `<ul class=en-todolist>${evernoteItem('data-checked=true', 'a')}${evernoteItem('', 'b')}`],
  ['Evernote: its markup', '<en-note><div><en-todo checked="true"/>a</div><div><en-todo checked="false"/>b</div>'],
  ['Evernote: line breaks', '<div><en-todo checked="true"/>a<br/><en-todo/>b<br/></div>'],
  ['Evernote: closed tags', '<p><span><en-todo checked="true"></en-todo></span> a</p><p><en-todo></en-todo>b</p>'],
  ['Evernote: inputs', '<div><input type=checkbox checked=true>a</div><div><input type=checkbox checked=false>b</div>'],
  ['OneNote: paragraphs', '<p data-tag="important, to-do:completed">a</p><p data-tag="to-do">b</p>'],
  ['OneNote: items', '<ul><li><span data-tag="call-back:completed">a</span><li data-tag="to-do-priority-1">b</ul>'],
  ['OneNote: a tag on a list', '<ul data-tag="to-do"><li data-tag="to-do:completed">a<li>b</ul>'],
  [
    'OneNote: images of checkboxes',
    '<p data-tag="to-do:completed"><img role=checkbox aria-checked=true src=x>a' +
      '<p><img role=checkbox aria-checked=false>b',
  ],
  ['GitHub', '<ul><li class="task-list-item"><input type=checkbox disabled checked> a<li><input type=checkbox> b</ul>'],
  ['a checkbox before a block', '<input type=checkbox checked><p>a</p><input type=checkbox><div>b</div>'],
])('%s keeps its ticks', async (_, source) => {
  const { page, kinds } = await imported(source)
  expect([getMarkdown(page), kinds]).toEqual(['- [x] a\n- [ ] b\n', ''])
})

test.each([
  [notion('off', 'a', notion('on', 'b') + notion('off', 'c')), '- [ ] a\n  - [x] b\n  - [ ] c\n', ''],
  [
    '<ul style="--en-todo:true"><li>a</li><ul style="--en-todo:true"><li style="--en-checked:true">b</ul>' +
      '<ul><li style="--en-checked:true">c</ul></ul>',
    '- [ ] a\n  - [x] b\n\n  + c\n',
    '',
  ],
  [`<ul>${evernoteItem('', 'a')}</ul>`, '- a\n', ''],
  ['<div>a<br><en-todo checked="true"/><b>b</b><br>c</div>', 'a\n\n- [x] **b**\n\nc\n', ''],
  ['<div><en-todo checked="true"/><br></div><div>a</div>', '- [x]\n\na\n', ''],
  ['<p data-tag="to-do">a<br>b</p><p><en-todo/>c<br><en-todo/>d', '- [ ] a\\\n  b\n- [ ] c\n- [ ] d\n', ''],
  ['<p data-tag="important">a</p><p data-tag="to-dot">b</p>', 'a\n\nb\n', ''],
  ['<img data-tag="to-do:completed" src="/a">', '- [x]\n\n  ![](/a)\n', ''],
  ['<div>a<en-todo checked="true"/>b</div>', 'a b\n', 'input'],
  ['<pre><en-todo/>a</pre>', '```\na\n```\n', 'input'],
  ['<p data-tag="to-do" hidden>a</p><p>b</p>', 'b\n', 'hidden'],
])('%s is %j', async (source, markdown, reported) => {
  const { page, kinds } = await imported(source)
  expect([getMarkdown(page), kinds]).toEqual([markdown, reported])
})

test('a task in a table cell keeps its tick', async () => {
  const { html } = await imported('<table><td><span data-tag="to-do:completed">a</span><td>b')
  expect(html).toContain('<ul><li>[x] a</ul><td>b')
})

test('brackets that are the text of an item stay text', async () => {
  const page = await pageWith()
  setMarkdown(page, '- \\[x]  a\n\n- b')
  const html = getHtml(page)
  expect(html).toContain('<li><p>[x]  a')
  setHtml(page, html)
  expect(getHtml(page)).toBe(html)
})

const lines = '<div>if a:</div>\n<div>    b</div><div><br/></div><div>&nbsp; &nbsp; <span>c</span></div>'

test.each([
  [`<div style="padding: 8px; --en-codeblock:true; --en-syntaxLanguage:python;">${lines}</div>`, 'python'],
  [`<div style="-en-codeblock: true"><div>\n${lines}\n</div></div>`, ''],
  ['<div style="-en-codeblock:true">if a:<br>    <b>b</b><br><br>    c</div>', ''],
  [`<en-codeblock>${lines}</en-codeblock>`, ''],
  [`<div data-codeblock="true">${lines.replaceAll('<div', '<div data-plaintext="true"')}</div>`, ''],
])('the code of %s keeps its whitespace', async (source, language) => {
  const { page, kinds } = await imported(`${source}<div>d</div>`)
  expect([getMarkdown(page), kinds]).toEqual([`\`\`\`${language}\nif a:\n    b\n\n    c\n\`\`\`\n\nd\n`, ''])
})
