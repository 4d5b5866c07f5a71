// @vitest-environment dom

import { joinBackward, splitBlock } from 'prosemirror-commands'
import { Schema } from 'prosemirror-model'
import { TextSelection } from 'prosemirror-state'
import { expect, test } from 'vitest'
import { squared } from '../../../src/edit/blocks-tables'
import { kit, listSchema } from './prosemirror-editors'
import { client, startOf, tick } from './prosemirror-support'

const bare = new Schema({
  nodes: { doc: { content: 'line+' }, line: { content: 'text*', toDOM: () => ['p', 0] }, text: {} },
})

test('the stored format has the names of Tiptap, whatever the schema calls them', async () => {
  const a = await client('a')
  const [editor, view] = [a.tiptap(), await a.proseMirror()]
  editor.commands.setContent('<ol start="3"><li><b>a</b><br><a href="/x">b</a></li></ol><pre>c\nd</pre><pre>e</pre>')
  await tick()
  const parents = [{ type: 'orderedList', attrs: { start: 3 } }, { type: 'listItem' }]
  const code = ['\n', { block: { type: 'codeBlock' } }]
  expect(a.store.page.value.spans.map(({ text, marks }) => [text, marks])).toEqual([
    ['a', { bold: true }],
    ['\ufffc', { embed: { type: 'hardBreak' } }],
    ['b', { link: '/x' }],
    ['\n', { block: { type: 'paragraph', parents, opens: 1 } }],
    ...[['c', {}], code, ['d', {}], code, ['e', {}]],
    ['\n', { block: { type: 'codeBlock', separate: true } }],
  ])
  expect(`${view.state.doc}`).toBe(
    'doc(ordered_list(list_item(paragraph(strong("a"), hard_break, link("b")))), code_block("c\\nd"), code_block("e"))',
  )
  expect(view.state.doc.child(0).attrs.order).toBe(3)
})

test('a poorer schema reports what it cannot show, and its edits keep that', async () => {
  const a = await client('a')
  const unknown: string[] = []
  const editor = a.tiptap()
  const view = await a.proseMirror(bare, [], { onUnknown: ({ kind, name }) => unknown.push(`${kind} ${name}`) })
  editor.commands.setContent('<h2><b>ab</b><br>c</h2><p>d</p><hr><table><tr><td>ef</td><td>g</td></tr></table>')
  await tick()
  expect(unknown.sort().join()).toBe(
    'block heading,block horizontalRule,block table,block tableCell,block tableRow,embed hardBreak,mark bold',
  )
  expect(view.dom.querySelector('.meldkit-unknown[data-type=horizontalRule]')).not.toBeNull()
  view.dispatch(view.state.tr.insertText('X', startOf(view, 'b')))
  for (const [text, command] of [
    ['d', joinBackward],
    ['f', splitBlock],
  ] as const) {
    view.dispatch(view.state.tr.setSelection(TextSelection.create(view.state.doc, startOf(view, text))))
    command(view.state, view.dispatch)
  }
  await tick()
  expect(`${editor.state.doc}`).toBe(
    'doc(heading(bold("aXb"), hardBreak, "cd"), horizontalRule, table(tableRow(tableCell(paragraph("e"), ' +
      'paragraph("f")), tableCell(paragraph("g")))), paragraph)',
  )
})

test('a rowspan ends with its table', () => {
  const row = (rowspan: number) => ({
    type: 'tableRow',
    children: [{ type: 'tableCell', attrs: { rowspan }, children: [] }],
  })
  const rows = squared([row(1), row(3), row(2)])
  expect(rows.map(({ children }) => children?.[0]?.attrs?.rowspan)).toEqual([undefined, 2, undefined])
})

test('changing an attribute keeps the unknown ones', async () => {
  const a = await client('a')
  const marks = (url: string, level: number) => [
    { link: { href: url, own: 1 } },
    { embed: { type: 'image', attrs: { src: url, own: 2 } } },
    { block: { type: 'heading', attrs: { level, own: 3 } } },
  ]
  a.append(...marks('/a', 2).map((each, i) => ['a\ufffc\n'.charAt(i), each as never] as const))
  const view = await a.proseMirror()
  const link = listSchema.mark('link', { href: '/b' })
  view.dispatch(view.state.tr.addMark(1, 2, link).setNodeAttribute(2, 'src', '/b').setNodeAttribute(0, 'level', 3))
  expect(a.store.page.value.spans.map(span => span.marks)).toEqual(marks('/b', 3))
})

test('a link that runs a script shows as text', async () => {
  const a = await client('a')
  a.append(
    ['a', { link: ' Java\tScript:1' }],
    ['b', { link: { href: ['javascript:1'] } }],
    ['c', { link: 'data:text/html,' }],
  )
  expect([`${(await a.proseMirror()).state.doc}`, `${a.tiptap(kit).state.doc}`]).toEqual(
    Array(2).fill('doc(paragraph("abc"))'),
  )
})

test('custom nodes: required attributes, inline content, empty containers, repeated and block marks', async () => {
  const toDOM = () => ['div', 0] as const
  const schema = new Schema({
    nodes: {
      doc: { content: '(line | box)+', marks: '_' },
      line: { content: '(text | note)*', toDOM },
      box: { content: 'line*', attrs: { tone: {} }, toDOM },
      note: { inline: true, content: 'text*', toDOM },
      text: {},
    },
    marks: { comment: { attrs: { id: {} }, excludes: '', toDOM } },
  })
  const a = await client('a')
  const open = () => a.proseMirror(schema, [], { names: { box: 'callout' } })
  const [one, two] = [await open(), await open()]
  const comments = [1, 2].map(id => schema.mark('comment', { id }))
  const line = schema.node('line', null, [schema.node('note', null, schema.text('ab')), schema.text('cd', comments)])
  one.dispatch(
    one.state.tr.insert(0, [schema.node('box', { tone: 1 }, line, comments), schema.node('box', { tone: 2 })]),
  )
  for (const text of ['b', 'd']) {
    one.dispatch(one.state.tr.insertText('X', startOf(one, text)))
    const made = one.state.doc.toJSON()
    await tick()
    expect(two.state.doc.toJSON()).toEqual(made)
  }
  expect(a.store.page.value.spans.flatMap(span => span.marks.block ?? [])).toContainEqual({
    type: 'callout',
    attrs: { tone: 2 },
  })
})

test.each(['text*', 'line'])('a document of "%s" shows the first line and keeps the rest', async content => {
  const a = await client('a')
  a.append(['\nmore\n'])
  const view = await a.proseMirror(new Schema({ nodes: bare.spec.nodes.update('doc', { content }) }))
  for (const letter of 'ab') view.dispatch(view.state.tr.insertText(letter))
  a.append(['most\n'])
  await tick()
  expect([view.state.doc.textContent, a.store.page.value.text]).toEqual(['ab', 'ab\nmore\nmost\n'])
})

test.each([
  ['note', '<p>a</p><p>b</p>'],
  ['rich', '<p><strong>a</strong></p><p>b</p>'],
] as const)('the field %s drops the formatting that it cannot hold', async (field, html) => {
  const editor = (await client('a', field)).tiptap()
  editor.commands.setContent('<h1><b>a</b></h1><ul><li>b</li></ul>')
  await tick()
  expect(editor.getHTML()).toBe(html)
})
