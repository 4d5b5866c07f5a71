// @vitest-environment dom

import { proseMirror } from 'meldkit/editor/prosemirror'
import { history } from 'prosemirror-history'
import { AllSelection, EditorState, NodeSelection, Plugin, TextSelection, type Transaction } from 'prosemirror-state'
import { CellSelection } from 'prosemirror-tables'
import { EditorView } from 'prosemirror-view'
import { expect, onTestFinished, test } from 'vitest'
import { slow } from '../../support/depth'
import { sharedNote } from './dom-support'
import { kit, listSchema } from './prosemirror-editors'
import { client, exchange, startOf, tick } from './prosemirror-support'

async function pair(content: string) {
  const a = await client('a')
  const [one, two] = [a.tiptap(), a.tiptap()]
  one.commands.setContent(content)
  await tick()
  return { a, one, two }
}

test('remote edits are steps that delete no text', slow, async () => {
  const { one, two } = await pair('<p>abcd</p><ul><li>efgh</li></ul><p>end</p>')
  const lost: string[] = []
  two.on('transaction', ({ transaction: { steps, docs } }) => {
    for (const [i, step] of steps.entries())
      step.getMap().forEach((from, to) => void lost.push(`${docs[i]?.textBetween(from, to)}`))
  })
  const at = (text: string) => one.chain().setTextSelection(startOf(one, text))
  for (const edit of [
    () => at('b').insertContent('X'),
    () => at('c').splitBlock(),
    () => at('c').joinBackward(),
    () => at('c').setHeading({ level: 2 }),
    () => at('g').splitListItem('listItem'),
    () => at('g').sinkListItem('listItem'),
    () => at('g').liftListItem('listItem'),
    () => at('g').toggleOrderedList(),
    () => at('c').toggleBlockquote(),
    () => at('c').toggleBlockquote(),
    () => one.chain().selectAll().setBold(),
  ]) {
    edit().run()
    await tick()
    expect(two.getHTML()).toBe(one.getHTML())
    expect(lost.join(''), `${edit}`).toBe('')
  }
})

test('stored marks, a selected node and its element survive remote edits', async () => {
  const { one, two } = await pair('<p>ab</p><img src="/i">')
  const image = two.view.dom.querySelector('img')
  two.chain().setTextSelection(2).setBold().run()
  one.commands.insertContentAt(1, 'X')
  await tick()
  expect(two.state.storedMarks).toHaveLength(1)
  two.commands.setNodeSelection(5)
  one.chain().setTextSelection(2).splitBlock().run()
  await tick()
  expect(two.state.selection.toJSON()).toEqual({ type: 'node', anchor: 7 })
  expect(two.view.dom.querySelector('img')).toBe(image)
})

test('a caret and a cell selection stay in their empty cell', slow, async () => {
  const { one, two } = await pair('<table><tr><td></td><td></td><td></td></tr></table>')
  two.commands.setTextSelection(8)
  one.chain().setTextSelection(4).addColumnAfter().run()
  await tick()
  expect(two.state.selection.head).toBe(12)
  two.view.dispatch(two.state.tr.setSelection(CellSelection.create(two.state.doc, 10, 14)))
  one.commands.addColumnBefore()
  await tick()
  expect(two.state.selection.toJSON()).toEqual({ type: 'cell', anchor: 14, head: 18 })
})

test('the trailing paragraph is stored once a user types in it', slow, async () => {
  const { a, one, two } = await pair('<h1>a</h1>')
  expect([two.getHTML(), a.store.page.value.text]).toEqual(['<h1>a</h1><p></p>', 'a\n'])
  two.commands.setTextSelection(4)
  one.chain().setTextSelection(1).setHeading({ level: 2 }).run()
  await tick()
  two.commands.insertContent('b')
  await tick()
  expect(one.getHTML()).toBe('<h2>a</h2><p>b</p>')
})

test('only the author writes a transaction that a plugin appends, with its own addToHistory', async () => {
  const stamp = new Plugin({
    appendTransaction: (all, _, { tr }) =>
      all.some(each => each.docChanged) ? tr.insertText('!', 1).setMeta('addToHistory', false) : null,
  })
  const [a, b] = [await client('a'), await client('b')]
  const [one, two] = [await a.proseMirror(listSchema, [stamp]), await b.proseMirror(listSchema, [stamp])]
  one.dispatch(one.state.tr.insertText('a'))
  for (let i = 0; i < 2; i++) await exchange(a, b)
  expect([one, two].map(view => view.state.doc.textContent)).toEqual(['!a', '!a'])
  expect([one.binding.undo(one.state), one.state.doc.textContent]).toEqual([true, '!a'])
  expect([one.binding.undo(), one.state.doc.textContent]).toEqual([true, '!'])
})

test('autolink ignores remote text', slow, async () => {
  const { a, one } = await pair('')
  a.append(['example.com '])
  await tick()
  expect(one.getHTML()).toBe('<p>example.com </p>')
})

test('only states that reach the view are written, also across a reconfiguration', async () => {
  const a = await client('a')
  const view = await a.proseMirror()
  const typed = (state: EditorState, text: string) => state.apply(state.tr.insertText(text))
  const next = typed(typed(view.state, 'a'), 'b')
  typed(view.state, 'never')
  expect(a.store.page.value.text).toBe('')
  view.updateState(next.reconfigure({ plugins: [new Plugin({}), view.binding] }))
  view.updateState(typed(view.state, 'c'))
  view.updateState(EditorState.create({ schema: listSchema, plugins: [view.binding] }))
  await tick()
  expect([view.state.doc.textContent, a.store.page.value.text]).toEqual(['abc', 'abc'])
})

test('a filter blocks local edits, but not remote ones', async () => {
  const a = await client('a')
  const view = await a.proseMirror(listSchema, [new Plugin({ filterTransaction: tr => !tr.docChanged })])
  view.dispatch(view.state.tr.insertText('no'))
  a.append(['yes'])
  await tick()
  expect([view.state.doc.textContent, a.store.page.value.text]).toEqual(['yes', 'yes'])
})

test('an edit from a listener of a remote update is written', slow, async () => {
  const { a, one, two } = await pair('')
  two.once('update', () => two.commands.insertContentAt(1, 'b'))
  a.append(['a'])
  await tick()
  expect(one.getText()).toBe('ba')
})

test("the undo commands of Tiptap use the store's history", slow, async () => {
  const a = await client('a')
  a.append(['tea'])
  const editor = a.tiptap()
  const status = () => [editor.getText(), editor.can().undo(), editor.can().redo()]
  expect(status()).toEqual(['tea', false, false])
  editor.commands.insertContentAt(4, 'm')
  expect(status()).toEqual(['team', true, false])
  editor.chain().focus().undo().run()
  expect(status()).toEqual(['tea', false, true])
  editor.unmount()
  editor.mount(document.createElement('div'))
  editor.commands.redo()
  expect(status()).toEqual(['team', true, false])
})

test("commands cannot edit a read-only editor, and the application's own setting is kept", async () => {
  const a = await client('a')
  const [locked, own] = [a.tiptap(kit, { readOnly: true }), a.tiptap()]
  own.setEditable(false)
  locked.commands.insertContent('no')
  a.append(['yes'])
  await tick()
  expect([locked.isEditable, own.isEditable, locked.getText()]).toEqual([false, false, 'yes'])
})

test('a second history and a wrong handle are errors', async () => {
  await expect((await client('a')).proseMirror(listSchema, [history()])).rejects.toThrow('remove the history() plugin')
  expect(() => proseMirror({} as never)).toThrow('expected an eventual or causal field')
})

test.each([
  ['a node', (state: EditorState) => NodeSelection.create(state.doc, 3), { type: 'node', anchor: 4 }],
  ['everything', (state: EditorState) => new AllSelection(state.doc), { type: 'all' }],
  ['text', (state: EditorState) => TextSelection.create(state.doc, 6, 5), { type: 'text', anchor: 7, head: 6 }],
])('undo selects %s again and scrolls, and other changes of the store do neither', async (_, select, expected) => {
  const [a, b] = [await client('a'), await client('b')]
  b.append(['a\n'], ['\n', { block: { type: 'horizontalRule' } }], ['b\n'])
  const seen: Transaction[] = []
  const watcher = new Plugin({ appendTransaction: all => void seen.push(...all.filter(tr => tr.docChanged)) })
  const view = await a.proseMirror(listSchema, [watcher])
  await exchange(a, b)
  view.dispatch(view.state.tr.setSelection(select(view.state)))
  view.dispatch(view.state.tr.insertText('!', 6))
  view.dispatch(view.state.tr.setSelection(TextSelection.create(view.state.doc, 2)))
  seen.length = 0
  if (expected.type !== 'all') b.store.page.change(page => page.insert(1, 'x'))
  else b.store.page.change(page => page.mark(0, 1, 'bold', true))
  await exchange(a, b)
  expect(view.state.selection.head).toBe(2)
  view.binding.undo()
  expect(view.state.selection.toJSON()).toEqual(expected)
  expect(seen.map(tr => [tr.scrolledIntoView, tr.getMeta('addToHistory'), tr.getMeta('y-sync$')])).toEqual(
    [false, true].map(scrolls => [scrolls, false, { isChangeOrigin: true }]),
  )
})

test('an empty last paragraph that a plugin appends is shown, and stored only with its text', async () => {
  const trailing = new Plugin({
    appendTransaction: (_, __, { doc, tr }) =>
      doc.lastChild?.type.name === 'paragraph' ? null : tr.insert(doc.content.size, listSchema.node('paragraph')),
  })
  const a = await client('a')
  a.append(['a'], ['\n', { block: { type: 'heading' } }])
  const view = await a.proseMirror(listSchema, [trailing])
  expect([view.state.doc.childCount, a.store.page.value.text]).toEqual([2, 'a\n'])
  view.dispatch(view.state.tr.insertText('b', 4))
  view.dispatch(view.state.tr.split(5))
  expect(a.store.page.value.text).toBe('a\nb\n\n')
})

test('steps that a plugin appends to an edit outside of the history stay outside', async () => {
  const stamp = new Plugin({
    appendTransaction: (all, _, { tr }) => (all.some(each => each.getMeta('stamp')) ? tr.insertText('!', 1) : null),
  })
  const view = await (await client('a')).proseMirror(listSchema, [stamp])
  view.dispatch(view.state.tr.insertText('a').setMeta('stamp', true).setMeta('addToHistory', false))
  expect([view.binding.undo(), view.state.doc.textContent]).toEqual([false, '!a'])
})

test('a view without the plugin neither writes nor shows changes, and leaves undo keys alone', async () => {
  const a = await client('a')
  const view = await a.proseMirror()
  view.updateState(view.state.reconfigure({ plugins: [] }))
  view.dispatch(view.state.tr.insertText('own'))
  a.append(['stored'])
  await tick()
  const isIgnored = view.dom.dispatchEvent(new KeyboardEvent('keydown', { key: 'z', ctrlKey: true, cancelable: true }))
  expect([view.state.doc.textContent, a.store.page.value.text, view.binding.positions(), isIgnored]).toEqual([
    'own',
    'stored',
    undefined,
    true,
  ])
})

test('a state of unknown origin gets the stored text and the permission, and keeps its caret', async () => {
  const a = await client('a')
  a.append(['teapot'])
  const view = await a.proseMirror()
  view.binding.setOptions({ readOnly: true })
  const doc = listSchema.node('doc', null, listSchema.node('paragraph', null, listSchema.text('xyz')))
  view.updateState(EditorState.create({ doc, selection: TextSelection.create(doc, 3), plugins: [view.binding] }))
  expect([view.editable, view.binding.positions()]).toEqual([false, undefined])
  await tick()
  expect([view.state.doc.textContent, view.state.selection.head, view.editable]).toEqual(['teapot', 3, false])
})

test("another user's selection follows local typing, and outlasts a new state with the same document", async () => {
  const { note, options, selectAsBob } = await sharedNote('teapot')
  const plugins = [proseMirror(note, options)]
  const view = new EditorView(null, { state: EditorState.create({ schema: listSchema, plugins }) })
  onTestFinished(() => view.destroy())
  const selected = () => view.dom.querySelector('.meldkit-selection')?.textContent
  selectAsBob(5, 2)
  await tick()
  view.dispatch(view.state.tr.insertText('my ', 1))
  expect(selected()).toBe('apo')
  await tick()
  view.updateState(EditorState.create({ doc: view.state.doc, plugins }))
  plugins[0]?.setOptions({})
  await tick()
  expect([selected(), view.dom.querySelectorAll('.meldkit-caret').length]).toEqual(['apo', 1])
})
