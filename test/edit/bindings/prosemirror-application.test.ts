// @vitest-environment dom
// A bound editor among other extensions and node views, and the selections that undo restores.

import { Editor, type Extensions, Node } from '@tiptap/core'
import UniqueID from '@tiptap/extension-unique-id'
import { GapCursor } from '@tiptap/pm/gapcursor'
import StarterKit from '@tiptap/starter-kit'
import { tiptap } from 'meldkit/editor/tiptap'
import { AllSelection, NodeSelection, type Selection } from 'prosemirror-state'
import { CellSelection } from 'prosemirror-tables'
import { expect, onTestFinished, test } from 'vitest'
import { slow } from '../../support/depth'
import { kit, paragraphs } from './prosemirror-editors'
import { client, exchange, tick } from './prosemirror-support'

async function pair(content: string, extensions: Extensions = kit) {
  const [a, b] = [await client('a'), await client('b')]
  const [ann, bob] = [a.tiptap(extensions), b.tiptap(extensions)]
  ann.chain().setMeta('addToHistory', false).setContent(content).run()
  await exchange(a, b)
  return { a, b, ann, bob }
}

const undoEvents = {
  key: () => new KeyboardEvent('keydown', { key: 'z', ctrlKey: true, bubbles: true, cancelable: true }),
  menu: () => new InputEvent('beforeinput', { inputType: 'historyUndo', bubbles: true, cancelable: true }),
}

test.each(
  ['<input>', '<textarea></textarea>', '<div contenteditable="true"></div>'].flatMap(html => [
    [html, true] as const,
    [html, false] as const,
  ]),
)('undo in %s inside a node view belongs to that field (stopEvent: %s)', slow, async (innerHTML, stops) => {
  const Poll = Node.create({
    name: 'poll',
    group: 'block',
    parseHTML: () => [{ tag: 'x-poll' }],
    renderHTML: () => ['x-poll'],
    addNodeView: () => () => ({
      dom: Object.assign(document.createElement('aside'), { innerHTML }),
      stopEvent: () => stops,
    }),
  })
  const { a, ann } = await pair('<p>tea</p><x-poll></x-poll><p>end</p>', [...kit, Poll])
  ann.commands.insertContentAt(4, 'pot')
  const field = ann.view.dom.querySelector('aside > *') as Element
  const received: string[] = []
  for (const type of ['keydown', 'beforeinput']) field.addEventListener(type, () => received.push(type))
  expect(Object.values(undoEvents).map(event => field.dispatchEvent(event()))).toEqual([true, true])
  expect([received, a.store.page.value.text]).toEqual([['keydown', 'beforeinput'], 'teapot\n\nend\n'])
  ann.view.dom.dispatchEvent(undoEvents.key())
  expect(a.store.page.value.text).toBe('tea\n\nend\n')
})

test('no kind of undo works after setEditable(false)', async () => {
  const { ann } = await pair('<p>tea</p>')
  ann.commands.insertContentAt(4, 'pot')
  ann.setEditable(false)
  for (const event of Object.values(undoEvents)) ann.view.dom.dispatchEvent(event())
  expect([ann.can().undo(), ann.commands.undo(), ann.getText()]).toEqual([false, false, 'teapot'])
  ann.setEditable(true)
  expect([ann.commands.undo(), ann.getText()]).toEqual([true, 'tea'])
})

function positionsOf({ state }: Editor, type: string): number[] {
  const found: number[] = []
  state.doc.descendants((node, at) => void (node.type.name === type && found.push(at)))
  return found
}

const node = (type: string) => (editor: Editor) => NodeSelection.create(editor.state.doc, positionsOf(editor, type)[0]!)
const selections: Record<string, (editor: Editor) => Selection> = {
  'a rule': node('horizontalRule'),
  'an image': node('image'),
  'an inline node': node('hardBreak'),
  'a quote': node('blockquote'),
  'a gap': editor => new GapCursor(editor.state.doc.resolve(positionsOf(editor, 'image')[0]!)),
  cells(editor) {
    const cells = positionsOf(editor, 'tableCell')
    return CellSelection.create(editor.state.doc, cells[3]!, cells[1]!)
  },
  everything: editor => new AllSelection(editor.state.doc),
}
const blocks =
  '<p>a<br>b</p><hr><img src="/a.png"><blockquote><p>q</p></blockquote><table><tr><td>1</td><td>2</td></tr><tr>' +
  '<td>3</td><td>4</td></tr></table><p>end</p>'

test.each(Object.entries(selections))('undo selects %s again', slow, async (_, select) => {
  const { a, b, ann, bob } = await pair(blocks)
  ann.view.dispatch(ann.state.tr.setSelection(select(ann)))
  ann.view.dispatch(ann.state.selection.empty ? ann.state.tr.insertText('x') : ann.state.tr.deleteSelection())
  await exchange(a, b)
  if (select !== selections.everything) bob.commands.insertContentAt(1, 'new ')
  await exchange(a, b)
  ann.commands.setTextSelection(1)
  ann.commands.undo()
  expect(ann.state.selection.toJSON()).toEqual(select(ann).toJSON())
})

test('undo selects no other node in place of one that a peer has deleted', slow, async () => {
  const { a, b, ann, bob } = await pair('<p>a</p><hr><p>b</p><p>end</p>')
  ann.commands.setNodeSelection(3)
  ann.view.dispatch(ann.state.tr.insertText('!', 1))
  bob.commands.deleteRange({ from: 3, to: 4 })
  await exchange(a, b)
  ann.commands.undo()
  expect(ann.state.selection.toJSON().type).toBe('text')
})

const withIds = [...kit, UniqueID.configure({ types: ['paragraph', 'heading'] })]

test.each(['', 'no id\n'])('with UniqueID, opening a page with %j writes nothing', slow, async text => {
  const a = await client('a')
  a.append([text], ...(text ? ([['Title'], ['\n', { block: { type: 'heading' } }]] as const) : []))
  const before = a.value()
  const editor = a.tiptap(withIds)
  await tick()
  editor.commands.focus('start')
  await tick()
  expect(a.value()).toBe(before)
})

test('with UniqueID, the author of a block gives it the id that everyone sees', async () => {
  const { ann, bob } = await pair('<p>a</p><p>b</p>', withIds)
  expect(ann.state.doc.children.map(({ attrs }) => typeof attrs.id)).toEqual(['string', 'string'])
  expect(bob.getJSON()).toEqual(ann.getJSON())
})

test('with UniqueID, the trailing paragraph is stored only once a user edits it', slow, async () => {
  const extensions = [StarterKit, UniqueID.configure({ types: ['paragraph', 'heading'] })]
  const { a, b, ann, bob } = await pair('<p>one</p>', extensions)
  for (const editor of [ann, bob]) editor.chain().setTextSelection(2).setHeading({ level: 2 }).run()
  await exchange(a, b)
  expect(a.store.page.value.text).toBe('one\n')
  ann.chain().setTextSelection(6).insertContent('two').run()
  await exchange(a, b)
  expect(a.store.page.value.text).toBe('one\ntwo\n')
  expect(bob.state.doc.child(1).attrs.id).toEqual(expect.any(String))
  expect(bob.state.doc.child(1).toJSON()).toEqual(ann.state.doc.child(1).toJSON())
})

test('the delete event fires only for the user who deletes', async () => {
  const { a, b, ann, bob } = await pair('<p>a</p><img src="/a.png"><p>end</p>')
  await tick()
  const seen = new Set<Editor>()
  for (const editor of [ann, bob]) editor.on('delete', () => seen.add(editor))
  ann.commands.deleteRange({ from: 3, to: 4 })
  await exchange(a, b)
  await tick()
  expect([seen.has(ann), seen.has(bob)]).toEqual([true, false])
})

test('text from the store triggers no autolink, input rule or paste rule', async () => {
  const { a, b, ann, bob } = await pair('<p>end</p>')
  ann.commands.focus('end')
  b.store.page.change(page => page.insert(3, ' **bold** example.com '))
  await exchange(a, b)
  for (const editor of [ann, bob]) expect(editor.getHTML()).toBe('<p>end **bold** example.com </p>')
})

test('an editor throws for edits while it is not mounted, and syncs while it is', async () => {
  const { store } = await client('a')
  const editor = new Editor({ element: null, content: paragraphs('ignored'), extensions: [...kit, tiptap(store.page)] })
  onTestFinished(() => editor.destroy())
  for (const text of ['a', 'aa']) {
    expect(() => editor.commands.setContent(paragraphs('lost'))).toThrow('mount the editor first')
    editor.commands.setTextSelection(1)
    editor.mount(document.createElement('div'))
    editor.commands.insertContentAt(1, 'a')
    expect([editor.getText(), store.page.value.text]).toEqual([text, text])
    editor.unmount()
  }
})

test('options that change before mounting apply', async () => {
  const { store } = await client('a')
  const options = Object.freeze({ readOnly: false })
  const extension = tiptap(store.page, options)
  extension.setOptions({ readOnly: true })
  const editor = new Editor({ extensions: [...kit, extension] })
  onTestFinished(() => editor.destroy())
  expect(editor.isEditable).toBe(false)
  extension.setOptions({ readOnly: false })
  await tick()
  expect(editor.isEditable).toBe(true)
})
