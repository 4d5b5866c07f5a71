// @vitest-environment dom
// The Lexical binding in a DOM without layout. It includes the tests of test/system/editors/ that need no browser.

import '../../system/editors/lexical-headless.test'
import '../../system/editors/lexical-headless-versions.test'
import { AutoLinkNode } from '@lexical/link'
import { MarkNode } from '@lexical/mark'
import * as lexical from 'lexical'
import type { EditorOptions, TextHandle } from 'meldkit/edit'
import { bindLexical } from 'meldkit/editor/lexical'
import { expect, onTestFinished, test, vi } from 'vitest'
import { $create, $shapeOf, jsonOf } from '../../../src/edit/bindings/lexical-shapes'
import type { Shape } from '../../../src/edit/blocks'
import { endIn, type Spans } from '../../system/editors/support/documents'
import { $select, richEditor } from '../../system/editors/support/lexical-editor'
import { embed, end, manualFrames, mounted, sharedNote, storeWith, tick } from './dom-support'

function bound(handle: TextHandle, options: EditorOptions = {}) {
  const editor = richEditor([AutoLinkNode, MarkNode])
  const binding = bindLexical(handle, editor, options)
  onTestFinished(binding.destroy)
  return { editor, binding, edit: ($edit: () => unknown) => editor.update($edit, { discrete: true }) }
}

const $outline = (node: lexical.LexicalNode): string =>
  lexical.$isElementNode(node) ? `${node.getType()}(${node.getChildren().map($outline)})` : node.getType()

test.each<[string, Spans]>([
  [
    'heading(text),code(text,linebreak,text)',
    [['a'], end('heading'), ['b'], end('codeBlock'), ['c'], end('codeBlock')],
  ],
  ['quote(text),quote(text),paragraph()', [['a'], endIn('blockquote', 0), ['b'], endIn('blockquote', 0), ['\n']]],
  [
    'list(listitem(text),listitem(list(listitem(text))))',
    [['a'], endIn('taskList taskItem'), ['b'], endIn('taskList taskItem orderedList listItem')],
  ],
  [
    'horizontalrule,paragraph(image,linebreak,text,image)',
    [
      end('horizontalRule'),
      embed('image', { src: '/a' }),
      embed('hardBreak'),
      embed('poll'),
      embed('image', { src: '/b' }),
      ['\n'],
    ],
  ],
  [
    'paragraph(text,tab,link(text,text),autolink(text))',
    [
      ['a\t'],
      ['b', { link: '/a' }],
      ['c', { link: '/a', bold: true, textStyle: { fontSize: '9px' } }],
      ['d', { link: { href: '/b', auto: true } }],
      ['\n'],
    ],
  ],
])('content and positions survive a round trip through %s', async (outline, content) => {
  const [source, target] = [await storeWith(content), await storeWith([['\n']])]
  const [{ editor, binding }, copy] = [bound(source.store.page), bound(target.store.page).editor]
  expect(editor.read(() => $outline(lexical.$getRoot()))).toBe(`root(${outline})`)
  copy.setEditorState(copy.parseEditorState(editor.getEditorState().toJSON()))
  expect(target.spans()).toEqual(content)
  const [, toOffset, toPoint] = binding.positions()!
  const offsets = Array.from(source.store.page.value.text, (_, offset) => offset)
  expect(offsets.map(offset => toOffset!(toPoint!(offset)))).toEqual(offsets)
})

test.each<Shape>([
  { type: 'orderedList', attrs: { start: 3 } },
  { type: 'tableCell', attrs: { colspan: 2, rowspan: 3 } },
  { type: 'tableHeader' },
  { type: 'tableHeader', attrs: { headerState: 2 } },
  { type: 'heading', attrs: { level: 6, indent: 1, textAlign: 'right' } },
])('a node keeps the attributes of %j', shape => {
  richEditor().update(() => expect($shapeOf($create(jsonOf(shape))!)).toEqual(shape), { discrete: true })
})

test('list items are numbered from the start value, without the items that hold a nested list', async () => {
  const item = endIn('orderedList listItem')
  const { store } = await storeWith([
    ['a'],
    item,
    ['b'],
    endIn('orderedList listItem orderedList listItem'),
    ['c'],
    item,
  ])
  const { editor } = bound(store.page)
  store.page.change(edit => edit.insert(0, ...item))
  await tick()
  expect(editor.toJSON().editorState.root.children).toMatchObject([
    { children: [1, 2, 3, 3].map(value => ({ value })) },
  ])
})

test('a remote change keeps the selection on its text, and undo restores it', async () => {
  const { note, receive } = await sharedNote('teapot')
  const { editor, binding, edit } = bound(note)
  const selected = () =>
    editor.read(() => [lexical.$getSelection()?.getTextContent(), lexical.$getSelection()?.isBackward()])
  edit(() => $select(5, 2))
  await receive(0, 'my\nold ')
  expect(selected()).toEqual(['apo', true])
  edit(() => lexical.$getSelection()?.insertText('x'))
  binding.undo()
  expect(selected()).toEqual(['apo', true])
})

test('a root element shows remote carets, publishes the selection, and follows readOnly', async () => {
  const { note, options, published, selectAsBob } = await sharedNote('teapot')
  const [paint, root, renderCaret] = [manualFrames(), mounted('div'), vi.fn()]
  const { editor, binding, edit } = bound(note, { ...options, renderCaret, readOnly: true })
  selectAsBob(1, 1)
  editor.setRootElement(root)
  paint()
  selectAsBob(2, 2)
  paint()
  expect([root.contentEditable, renderCaret.mock.calls.flat()]).toMatchObject(['false', [{ head: 1 }, { head: 2 }]])
  binding.setOptions({ readOnly: false })
  expect([await published(), root.contentEditable]).toEqual([[], 'true'])
  root.focus()
  edit(() => $select(1, 3))
  expect(await published()).toEqual([1, 3])
  editor.setRootElement(null)
  expect([await published(), root.nextSibling]).toEqual([[], null])
})

test('a remote edit of any line of a plain text leaves the other lines', async () => {
  const { note } = await sharedNote('a\nb\nc\nd\ne')
  const { editor } = bound(note)
  for (const text of ['a bx c d e', 'a b x c d e', 'a b xc d e', 'a b  d e', 'a b  d ey', 'd ey']) {
    note.reconcile(text.replaceAll(' ', '\n'))
    await tick()
    expect(editor.read(() => lexical.$getRoot().getTextContent())).toBe(note.value)
  }
})

test('overlapping comments keep their ids', async () => {
  const [x, y] = [{ ids: ['x'] }, { ids: ['y'] }]
  const content: Spans = [['a', { mark: x }], ['b', { mark: [x, y] }], ['\n']]
  const [source, target] = [await storeWith(content), await storeWith([['\n']])]
  const copy = bound(target.store.page).editor
  copy.setEditorState(copy.parseEditorState(bound(source.store.page).editor.getEditorState().toJSON()))
  expect(target.spans()).toEqual(content)
})

test('a remote change neither scrolls nor takes the focus, but an undo does', async () => {
  const { note, receive } = await sharedNote('tea')
  const { editor, binding, edit } = bound(note)
  edit(() => $select(3).insertText('pot'))
  await tick()
  const skips: boolean[][] = []
  editor.registerUpdateListener(({ tags }) => {
    skips.push([lexical.SKIP_SCROLL_INTO_VIEW_TAG, lexical.SKIP_DOM_SELECTION_TAG].map(tag => tags.has(tag)))
  })
  await receive(0, 'my ')
  binding.undo()
  expect([skips[0], skips.at(-1)]).toEqual([
    [true, true],
    [false, false],
  ])
})

test.each([true, false])('unbinding stores a pending edit, and restores editable: %s', async isEditable => {
  const { note } = await sharedNote('tea')
  const { editor, binding } = bound(note)
  editor.update(() => $select(3).insertText('pot'))
  binding.destroy()
  editor.setEditable(isEditable)
  const { destroy } = bindLexical(note, editor, { readOnly: true })
  await tick()
  expect(editor.isEditable()).toBe(false)
  destroy()
  expect([editor.isEditable(), note.value]).toEqual([isEditable, 'teapot'])
})

test('selected images are selected again by undo, and stay selected through a change of the store', async () => {
  const image = (src: string) => embed('image', { src })
  const { store } = await storeWith([['x\n'], image('/a'), image('/b'), image('/c'), image('/d'), ['\n']])
  const { editor, binding, edit } = bound(store.page)
  const selected = () =>
    editor.read(() =>
      lexical
        .$getSelection()
        ?.getNodes()
        .map(node => Object(node).src)
        .sort(),
    )
  edit(() => {
    const selection = lexical.$createNodeSelection()
    const images = (lexical.$getRoot().getLastChildOrThrow() as lexical.ElementNode).getChildrenKeys()
    for (const i of [2, 1]) selection.add(images[i]!)
    lexical.$setSelection(selection)
  })
  edit(() =>
    lexical
      .$getSelection()
      ?.getNodes()
      .forEach(node => void node.remove()),
  )
  binding.undo()
  expect(selected()).toEqual(['/b', '/c'])
  store.page.change(page => page.insert(0, 'y'))
  await tick()
  expect(selected()).toEqual(['/b', '/c'])
})

test('a remote change leaves a caret on its side of a link, and adds no selection', async () => {
  const { store } = await storeWith([['a', { link: '/a' }], ['b\nc\n']])
  const { editor, edit } = bound(store.page)
  async function anchorAfterChange() {
    store.page.change(page => page.insert(4, 'x'))
    await tick()
    return editor.read(() =>
      lexical
        .$getSelection()
        ?.getStartEndPoints()
        ?.map(point => point.getNode().getTextContent()),
    )
  }
  expect(await anchorAfterChange()).toBeUndefined()
  for (const [index, offset, text] of [
    [0, 1, 'a'],
    [1, 0, 'b'],
  ] as const) {
    edit(() => lexical.$getRoot().getAllTextNodes()[index]?.select(offset, offset))
    expect(await anchorAfterChange()).toEqual([text, text])
  }
})

test('a historic update is stored but not undone', async () => {
  const { note } = await sharedNote('tea')
  const { editor, binding } = bound(note)
  editor.update(() => $select(3).insertText('pot'), { discrete: true, tag: lexical.HISTORIC_TAG })
  binding.undo()
  expect(note.value).toBe('teapot')
})

test('a caret that the browser has not reported yet survives a remote change, and a blur withdraws it', async () => {
  const [{ note, options, receive, published }, root] = [await sharedNote('teapot'), mounted('div')]
  const { editor, edit } = bound(note, options)
  root.contentEditable = 'true'
  editor.setRootElement(root)
  onTestFinished(() => editor.setRootElement(null))
  root.focus()
  edit(() => $select(1))
  expect(await published()).toEqual([1, 1])
  const hide = (event: Event) => event.stopImmediatePropagation()
  window.addEventListener('selectionchange', hide, true)
  getSelection()?.collapse(root.querySelector('span')!.firstChild, 4)
  window.removeEventListener('selectionchange', hide, true)
  await receive(0, 'my ')
  expect(await published()).toEqual([7, 7])
  root.blur()
  expect(await published()).toEqual([])
})

test('remote carets are drawn in their text or after a line break, and again after a local edit', async () => {
  const { note, options, selectAsBob } = await sharedNote('tea\n')
  const [paint, root] = [manualFrames(), mounted('div')]
  const { editor, edit } = bound(note, options)
  editor.setRootElement(root)
  onTestFinished(() => editor.setRootElement(null))
  const points: string[] = []
  const layout = vi.spyOn(Range.prototype, 'getClientRects').mockImplementation(function (this: Range) {
    points.push(`${this.startContainer.nodeName} ${this.startOffset}`)
    return [new DOMRect()] as never
  })
  onTestFinished(() => layout.mockRestore())
  for (const at of [4, 2]) {
    selectAsBob(at, at)
    await tick()
    paint()
  }
  edit(() => $select(3).insertText('s'))
  paint()
  expect(points).toEqual(['P 2', '#text 2', '#text 2'])
})

test('removing the root ends a composition', async () => {
  const [{ note, receive }, root] = [await sharedNote('tea'), mounted('div')]
  const { editor } = bound(note)
  const text = () => editor.read(() => lexical.$getRoot().getTextContent())
  editor.setRootElement(root)
  root.dispatchEvent(new Event('compositionstart'))
  await receive(0, 'my ')
  expect(text()).toBe('tea')
  editor.setRootElement(null)
  await tick()
  expect(text()).toBe('my tea')
})
