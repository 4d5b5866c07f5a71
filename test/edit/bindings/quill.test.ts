// @vitest-environment dom
// The Quill binding in a DOM without layout. test/system/editors/ has the tests in a browser.

import type { Changes, EditorOptions, TextHandle } from 'meldkit/edit'
import { bindQuill } from 'meldkit/editor/quill'
import Quill, { type Op, type QuillOptions } from 'quill'
import { expect, onTestFinished, test, vi } from 'vitest'
import { quillDocument } from '../../../src/edit/bindings/quill-document'
import { quillFormats } from '../../../src/edit/bindings/quill-formats'
import { type Block, paragraph, type Values } from '../../../src/edit/blocks'
import { lineOf } from '../../../src/edit/blocks-lines'
import { applied } from '../../../src/edit/changes'
import { slow } from '../../support/depth'
import { endIn, foreign, type Spans } from '../../system/editors/support/documents'
import { embed, end, manualFrames, mounted, sharedNote, storeWith, tick } from './dom-support'

function bound(handle: TextHandle, options: EditorOptions = {}, own: QuillOptions = {}) {
  const quill = new Quill(mounted('div'), own)
  const scroll = vi.spyOn(quill, 'scrollSelectionIntoView').mockImplementation(() => {})
  quill.setText('to be replaced')
  const binding = bindQuill(handle, quill, options)
  onTestFinished(binding.destroy)
  return { quill, binding, scroll }
}

const line = (attributes: NonNullable<Op['attributes']>): Op[] => [{ insert: 'a' }, { insert: '\n', attributes }]
const src = 'data:image/gif,'
const checked = end('paragraph', undefined, {
  parents: [{ type: 'taskList' }, { type: 'taskItem', attrs: { checked: true } }],
  opens: 1,
})

test.each<[string, Op[], Spans]>([
  [
    'headings',
    [{ header: 1 }, { header: 2, align: 'center' }].flatMap(line),
    [['a'], end('heading'), ['a'], end('heading', { level: 2, textAlign: 'center' })],
  ],
  [
    'nested lists',
    [{ list: 'ordered' }, { list: 'bullet', indent: 1 }].flatMap(line),
    [['a'], endIn('orderedList listItem'), ['a'], endIn('orderedList listItem bulletList listItem')],
  ],
  [
    'tasks',
    [{ list: 'checked' }, { list: 'unchecked' }].flatMap(line),
    [['a'], checked, ['a'], endIn('taskList taskItem')],
  ],
  [
    'quotes, code and indents',
    [{ blockquote: true }, { 'code-block': 'plain' }, { indent: 2 }].flatMap(line),
    [['a'], endIn('blockquote', 0), ['a'], end('codeBlock'), ['a'], end('paragraph', { indent: 2 })],
  ],
  [
    'images and marks',
    [
      { insert: { image: src }, attributes: { alt: 'I' } },
      { insert: 'b', attributes: { bold: true, link: '/a', size: 'large' } },
      { insert: '\n' },
    ],
    [embed('image', { src, alt: 'I' }), ['b', { bold: true, link: '/a', size: 'large' }], ['\n']],
  ],
  [
    'videos',
    [{ insert: { video: 'about:blank' }, attributes: { width: '30' } }, { insert: 'a\n' }],
    [end('video', { src: 'about:blank', width: '30' }), ['a\n']],
  ],
])('%s are stored in the shared format, and reach another editor', async (_, ops, stored) => {
  const { store, spans } = await storeWith([['\n']])
  const [a, b] = [bound(store.page), bound(store.page)]
  // In the page, a video would try to load.
  for (const { quill } of [a, b]) quill.container.remove()
  a.quill.setContents(ops)
  await tick()
  expect([spans(), b.quill.getContents().ops]).toEqual([stored, ops])
})

test('a table keeps its rows and cells in another editor', async () => {
  const { store } = await storeWith()
  const [a, b] = [bound(store.page), bound(store.page)]
  a.quill.setContents([...'xxyy'].flatMap(table => line({ table })))
  await tick()
  a.quill.insertText(7, 'b')
  await tick()
  // In this DOM, Quill gives each cell its own row element, so compare the row ids.
  const cells = [...b.quill.root.querySelectorAll('td')]
  const rows = cells.map(cell => cell.dataset.row)
  expect(cells.map(cell => cell.textContent)).toEqual(['a', 'a', 'a', 'ab'])
  expect(rows.map(row => rows.indexOf(row))).toEqual([0, 0, 2, 2])
})

test('content without a format has placeholders, which survive cut and paste', async () => {
  const content: Spans = [
    end('horizontalRule'),
    end('image', { src }),
    embed('hardBreak'),
    embed('image', { src: 'javascript:void 0' }),
    ['\n'],
  ]
  const { store, spans } = await storeWith(content)
  const { quill } = bound(store.page)
  const shown = [...quill.root.querySelectorAll('[contenteditable=false]')]
  expect(shown.map(node => node.innerHTML)).toEqual(['<hr>', `<img src="${src}">`, '\n', '\ufffc'])
  const cut = quill.getContents()
  quill.setText('')
  quill.setContents(cut)
  expect(spans()).toEqual(content)
})

test('an editor with few formats keeps those that it lacks', async () => {
  const { store, spans } = await storeWith(foreign)
  bound(store.page, {}, { formats: ['italic'] }).quill.insertText(1, 'x')
  expect(spans()).toEqual([['axb', { comment: 7 }], ...foreign.slice(1)])
})

test('listeners receive each remote change once, as a small delta', slow, async () => {
  const { note, receive } = await sharedNote('a\nb\nc\nd')
  const { quill } = bound(note)
  const events: unknown[] = []
  quill.on('text-change', ({ ops }, _, source) => events.push([source, ...ops]))
  quill.on('editor-change', name => events.push(name))
  await receive(5, 'x')
  await receive(5, '\n')
  expect(events).toEqual(['x', '\n'].flatMap(insert => ['text-change', ['api', { retain: 5 }, { insert }]]))
})

test('a repeated character is stored where it was typed', async () => {
  const { note } = await sharedNote('b\naaaa')
  const { version } = note
  bound(note).quill.insertText(4, 'a')
  expect(note.changesSince(version)).toEqual([{ retain: 4 }, { insert: 'a' }])
})

test('with userOnly, undo skips the edits of programs, and scrolls to its selection', async () => {
  const { note, receive } = await sharedNote('tea')
  const { quill, scroll } = bound(note, {}, { modules: { history: { userOnly: true } } })
  quill.insertText(3, 'pot', 'user')
  quill.insertText(0, ' ', 'api')
  await receive(0, 'my')
  expect([scroll.mock.calls.length, quill.history.stack.undo]).toEqual([0, []])
  quill.history.undo()
  expect([note.value, quill.hasFocus(), scroll.mock.calls.length]).toEqual(['my tea', true, 1])
})

test('a composed word is stored before Quill reads it', async () => {
  const { store, spans } = await storeWith([['a\n'], ['tea', { bold: true }], ['\n']])
  const { quill } = bound(store.page)
  const text = quill.root.querySelector('strong')!.firstChild!
  quill.root.dispatchEvent(new Event('compositionstart'))
  text.nodeValue = 'te漢a'
  getSelection()?.collapse(text, 3)
  quill.root.dispatchEvent(new Event('input'))
  expect(spans()).toEqual([['a\n'], ['te漢a', { bold: true }], ['\n']])
})

test('the selection is published, and follows its text', async () => {
  const { note, options, published, receive } = await sharedNote('teapot')
  const { quill } = bound(note, options)
  expect(await published()).toEqual([])
  quill.setSelection(1, 2)
  expect(await published()).toEqual([1, 3])
  await receive(0, 'my\n')
  expect([quill.getSelection(), await published()]).toEqual([{ index: 4, length: 2 }, [4, 6]])
})

test('binds once, and leaves the editor as the application set it', async () => {
  const { note } = await sharedNote('tea')
  const { quill, binding } = bound(note)
  for (const editor of [quill, {}]) expect(() => bindQuill(note, editor as never)).toThrow('bindQuill')
  binding.destroy()
  for (const isEnabled of [false, true]) {
    quill.enable(isEnabled)
    const { destroy } = bindQuill(note, quill, { readOnly: true })
    expect(quill.isEnabled()).toBe(false)
    destroy()
    expect(quill.isEnabled()).toBe(isEnabled)
  }
  quill.insertText(0, 'x')
  quill.history.undo()
  expect([note.value, quill.getText()]).toEqual(['tea', 'tea\n'])
})

const formats = () => quillFormats(new Quill(mounted('div')))

test.each<[string, Block, Values]>([
  ['an unknown level', { type: 'heading', attrs: { level: 7 } }, { header: 1 }],
  ['a language', { type: 'codeBlock', attrs: { language: 'js' } }, { 'code-block': 'js' }],
  ['a malformed language', { type: 'codeBlock', attrs: { language: 1 } }, { 'code-block': 'plain' }],
  ['malformed attributes', { ...paragraph, attrs: { indent: '2', textAlign: 'up', color: 'red' } }, {}],
  ['a type that Quill reserves', { type: 'header' }, {}],
  ['text in a rule', { type: 'horizontalRule' }, {}],
  [
    'ten levels of lists',
    { ...paragraph, parents: Array(10).fill({ type: 'bulletList' }) },
    { list: 'bullet', indent: 8 },
  ],
])('a line with %s gets only valid formats', (_, block, attributes) => {
  expect(
    formats()
      .opsOf(lineOf([{ text: 'a', marks: {} }], block), '')
      .at(-1),
  ).toEqual({ insert: '\n', attributes })
})

test.each<[Values, Values]>([
  [{ link: { href: '/a' } }, { link: '/a' }],
  [{ link: { href: 1 }, bold: false, size: 'odd', header: 1, inline: true }, {}],
  [{ embed: { type: 'poll' }, bold: true }, { bold: true }],
])('text with the marks %j has the formats %j', (marks, attributes) => {
  expect(formats().opsOf(lineOf([{ text: 'a', marks }], paragraph), '')[0]).toEqual({ insert: 'a', attributes })
})

test.each<[Values, unknown]>([
  [{ 'code-block': true }, { type: 'codeBlock' }],
  [{ 'code-block': 'js' }, { type: 'codeBlock', attrs: { language: 'js' } }],
  [{ list: 'bullet', indent: 1 }, endIn('bulletList listItem bulletList listItem', 3)[1].block],
])('a first line with the formats %j is read as a block', (attributes, block) => {
  expect(formats().read(line(attributes)).block).toEqual(block)
})

test('an imported exponent shows as one, and can be changed or removed', async () => {
  const { store, spans } = await storeWith([['10'], ['678', { superscript: true }], ['\n']])
  const { quill } = bound(store.page)
  expect(quill.root.innerHTML).toBe('<p>10<sup>678</sup></p>')
  quill.formatText(3, 1, 'script', 'sub', 'user')
  quill.formatText(4, 1, 'script', false, 'user')
  await tick()
  expect(spans()).toEqual([['10'], ['6', { superscript: true }], ['7', { script: 'sub' }], ['8\n']])
})

/** Returns an editor with a text, and a function that shows changes in it and checks the delta that it returns. */
function showing(text: string) {
  const quill = new Quill(document.createElement('div'))
  const content = quillDocument(quill, quillFormats(quill))
  function show(...changes: Changes) {
    const before = quill.getContents()
    const delta = content.show(changes)!
    expect([before.compose(delta), content.edited()]).toEqual([quill.getContents(), undefined])
    return delta.ops
  }
  show({ insert: text })
  return { quill, content, show }
}

test.each<[string, Changes, Op[]]>([
  ['typing', [{ retain: 5 }, { insert: 'x' }], [{ retain: 5 }, { insert: 'x' }]],
  ['a split', [{ retain: 5 }, { insert: '\n' }], [{ retain: 5 }, { insert: '\n' }]],
  ['a join', [{ retain: 6 }, { delete: 1 }], [{ retain: 6 }, { delete: 1 }]],
  ['an emptied line', [{ retain: 4 }, { delete: 2 }], [{ retain: 4 }, { delete: 2 }]],
  [
    'a heading',
    [{ retain: 6 }, { retain: 1, marks: end('heading')[1] }],
    [{ retain: 6 }, { retain: 1, attributes: { header: 1 } }],
  ],
  ['2,000 characters', [{ retain: 5 }, { insert: 'x'.repeat(2000) }], [{ retain: 5 }, { insert: 'x'.repeat(2000) }]],
  ['2,001 characters', [{ insert: 'x'.repeat(2001) }], [{ insert: `${'x'.repeat(2001)}a\nb\ncd\ne\n` }, { delete: 9 }]],
])('%s is patched in, unless it is too large', (_, changes, ops) => {
  expect(showing('a\nb\ncd\ne\n').show(...changes)).toEqual(ops)
})

test('a format of over 200 lines is reported as a format, and an inline one keeps the elements', slow, () => {
  const { quill, show } = showing('ab\n'.repeat(201))
  const each = (...steps: Changes) => Array.from({ length: 201 }, () => steps).flat()
  const last = quill.root.lastChild
  const ops = show(...each({ retain: 1 }, { retain: 1, marks: { bold: true } }, { retain: 1 }))
  expect([ops.filter(op => !op.retain), quill.root.innerHTML]).toEqual([[], '<p>a<strong>b</strong></p>'.repeat(201)])
  expect(quill.root.lastChild).toBe(last)
})

test('edits are fetched once, and a composed word keeps the marks before it, but not an embed', () => {
  const { quill, content, show } = showing('a\nb\nc\n')
  quill.insertText(3, 'b')
  expect([content.edits(3), content.edits(), content.composed(document.body)]).toEqual([
    [{ retain: 2 }, expect.objectContaining({ insert: 'b' })],
    [],
    [],
  ])
  show({ insert: '\ufffc', marks: { bold: true, ...embed('image', { src })[1] } })
  const text = quill.root.firstChild!.lastChild!
  text.nodeValue = '漢\ufeffa'
  const changes = content.composed(text)
  expect([applied('\ufffca', changes), changes.at(-1)]).toEqual(['\ufffc漢a', { insert: '漢', marks: { bold: true } }])
})

test('listeners get a remote change, which composes with the content before it', async () => {
  const { note, receive } = await sharedNote('tea')
  const { quill } = bound(note)
  await tick()
  const events: unknown[] = []
  quill.on('text-change', (delta, before, source) => events.push([source, before.compose(delta).ops]))
  quill.on('editor-change', name => events.push(name))
  await receive(0, 'my ')
  quill.update()
  expect(events).toEqual(['text-change', ['api', [{ insert: 'my tea\n' }]]])
})

test('a backward selection stays so, and is withdrawn at a blur', async () => {
  const { note, options, published, receive } = await sharedNote('teapot')
  const { quill } = bound(note, options)
  quill.setSelection(0, 0)
  const text = quill.root.firstChild!.firstChild!
  getSelection()?.setBaseAndExtent(text, 3, text, 1)
  quill.update()
  await receive(0, 'my ')
  expect([await published(), getSelection()?.anchorOffset]).toEqual([[6, 4], 6])
  quill.root.blur()
  expect(await published()).toEqual([])
})

test('remote carets are drawn, and again after a local edit', async () => {
  const { note, options, selectAsBob } = await sharedNote('teapot')
  const [paint, renderCaret] = [manualFrames(), vi.fn()]
  const { quill, binding } = bound(note, { ...options, renderCaret })
  selectAsBob(6, 6)
  await tick()
  paint()
  expect(renderCaret.mock.calls).toMatchObject([[{ head: 6 }]])
  quill.deleteText(0, 2)
  paint()
  expect(renderCaret).toHaveBeenCalledTimes(2)
  binding.destroy()
  expect(quill.container.querySelector('.meldkit-caret')).toBe(null)
})
