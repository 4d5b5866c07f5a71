// The Lexical binding without a DOM.

import { $toggleLink } from '@lexical/link'
import { $insertList } from '@lexical/list'
import { $createHeadingNode } from '@lexical/rich-text'
import {
  $createTableNodeWithDimensions,
  $insertTableColumnAtSelection,
  $insertTableRowAtSelection,
} from '@lexical/table'
import * as lexical from 'lexical'
import { bindLexical } from 'meldkit/editor/lexical'
import { open } from 'meldkit/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { byDepth } from '../../support/depth'
import { seededDice } from './support/dice'
import { endIn, foreign, holding, nonsense, type Spans } from './support/documents'
import { $randomCommand, $select, bareEditor, contentOf, ImageNode, richEditor } from './support/lexical-editor'
import { type Field, schema } from './support/schema'

const { $getRoot, $createTextNode, $createParagraphNode } = lexical
const tick = () => new Promise(setImmediate)

async function user(spans: Spans = [], { editor = richEditor(), field = 'page' as Field, replica = 'a' } = {}) {
  const store = await open(schema, { replica })
  onTestFinished(() => store.close())
  store.page.change(holding(spans))
  return {
    store,
    editor,
    binding: bindLexical(store[field], editor),
    text: () => editor.read(() => $getRoot().getTextContent()),
    spans: () => store.page.value.spans.map(({ text, marks }) => (Object.keys(marks).length ? [text, marks] : [text])),
    edit($edit: () => unknown) {
      editor.update($edit, { discrete: true })
      return tick()
    },
    /** Returns what a new editor shows. */
    fresh(other = richEditor()) {
      bindLexical(store[field], other).destroy()
      return contentOf(other)
    },
  }
}

type User = Awaited<ReturnType<typeof user>>

function sync(a: User, b: User) {
  a.store.import(b.store.export())
  b.store.import(a.store.export())
  return tick()
}

test('stores nodes under the shared names', async () => {
  const a = await user([['T\na\nb\n']])
  await a.edit(() => {
    $getRoot().getFirstChildOrThrow().replace($createHeadingNode('h2').setFormat('center'), true)
    $select(0, 1).formatText('strikethrough')
    $select(2, 5)
    $insertList('bullet')
    $select(5).insertNodes([lexical.$createLineBreakNode(), new ImageNode('/i', 'I')])
    a.editor.dispatchCommand(lexical.INDENT_CONTENT_COMMAND, undefined)
    $select(2, 3)
    $toggleLink('/a')
  })
  expect(a.spans()).toEqual([
    ['T', { strike: true }],
    ['\n', { block: { type: 'heading', attrs: { level: 2, textAlign: 'center' } } }],
    ['a', { link: '/a' }],
    endIn('bulletList listItem'),
    ['b'],
    ['\ufffc', { embed: { type: 'hardBreak' } }],
    ['\ufffc', { embed: { type: 'image', attrs: { src: '/i', alt: 'I' } } }],
    endIn('bulletList listItem bulletList listItem'),
  ])
})

test('custom text nodes, inline elements and containers arrive as they are', async () => {
  class Tag extends lexical.TextNode {
    override $config() {
      return this.config('tag', { extends: lexical.TextNode })
    }
  }
  class Box extends lexical.ElementNode {
    override $config() {
      return this.config('box', { extends: lexical.ElementNode })
    }
  }
  class Note extends lexical.ElementNode {
    override $config() {
      return this.config('note', { extends: lexical.ElementNode })
    }
    override isInline = () => true
  }
  const a = await user([], { editor: bareEditor([Tag, Box, Note]) })
  const done = a.edit(() => {
    const note = lexical.$setState(new Note(), lexical.createState('by', { parse: String }), 'Al')
    const inline = [
      new Tag('#a').setMode('token'),
      lexical.$createTabNode(),
      note.append($createTextNode('b').setStyle('color: red;')),
    ]
    $getRoot().append(new Box().append($createParagraphNode().append(...inline)))
  })
  const typed = contentOf(a.editor)
  await done
  expect(a.fresh(bareEditor([Tag, Box, Note]))).toEqual(typed)
})

test('keeps unknown content, and the second paragraph of an item', async () => {
  const list: Spans = [['c'], endIn('bulletList listItem'), ['d'], endIn('bulletList listItem', 0)]
  const a = await user([...foreign, ...list])
  await a.edit(() => $select(5).insertParagraph())
  await a.edit(() => $select(1).insertText('x'))
  expect(a.spans()).toEqual([
    ['axb', { comment: 7 }],
    ...foreign.slice(1),
    ['c'],
    ['\n\n', list[1]?.[1]],
    ...list.slice(2),
  ])
})

test('typing stays in place while another user splits and wraps its block', async () => {
  const [a, b] = [await user([['green tea\n']]), await user([], { replica: 'b' })]
  await sync(a, b)
  await a.edit(() => [$select(6).insertParagraph(), $insertList('number')])
  await b.edit(() => $select(8).insertText('X'))
  await sync(a, b)
  expect(b.spans()).toEqual([['green \nteXa'], endIn('orderedList listItem')])
})

test('a row and a column added at once make a full table', async () => {
  const [a, b] = [await user(), await user([], { replica: 'b' })]
  await a.edit(() =>
    $getRoot()
      .clear()
      .append($createTableNodeWithDimensions(2, 2, false)),
  )
  await sync(a, b)
  await a.edit(() => [$select(0), $insertTableRowAtSelection()])
  await b.edit(() => [$select(0), $insertTableColumnAtSelection()])
  await sync(a, b)
  for (let cell = 8; cell >= 0; cell--) await a.edit(() => $select(cell).insertText(`${cell}`))
  await sync(a, b)
  expect(b.text().split(/\s+/).join('')).toBe('012345678')
  expect(contentOf(b.editor)).toEqual(contentOf(a.editor))
})

test('a remote change keeps keys, and runs no transform', async () => {
  const a = await user([['one\n'], ['two', { bold: true }], ['three\n']])
  a.editor.registerNodeTransform(lexical.TextNode, node => {
    if (node.getTextContent().includes('!')) node.setTextContent('transformed')
  })
  const keys = () =>
    a.editor.read(() =>
      $getRoot()
        .getAllTextNodes()
        .map(node => node.getKey()),
    )
  const before = keys()
  a.store.page.change(edit => {
    edit.insert(9, '!')
    edit.insert(4, '\n')
  })
  await tick()
  expect(keys()).toEqual(before)
  expect(a.text()).toContain('th!ree')
  expect(a.store.page.value.text).toBe('one\n\ntwoth!ree\n')
})

test.each(['page', 'note'] as const)('a keystroke in a long %s reads only its line', async field => {
  const [a, b] = [await user([], { field }), await user([], { field, replica: 'b' })]
  await a.edit(() => $select(0).insertText('line\n'.repeat(200)))
  await sync(a, b)
  await a.edit(() => $select(502))
  const reads = vi.spyOn(lexical.TextNode.prototype, 'exportJSON')
  onTestFinished(() => reads.mockRestore())
  await a.edit(() => lexical.$getSelection()?.insertText('x'))
  await sync(a, b)
  expect(b.text()).toContain('lixne')
  expect(reads.mock.calls.length).toSatisfy(count => count > 0 && count < 8)
})

test('the commands for undo use the history of the field', async () => {
  const a = await user()
  const can: boolean[] = []
  for (const [i, command] of [lexical.CAN_UNDO_COMMAND, lexical.CAN_REDO_COMMAND].entries())
    a.editor.registerCommand(command, value => !can.splice(i, 1, value), lexical.COMMAND_PRIORITY_LOW)
  await a.edit(() => $select(0).insertText('tea'))
  expect(can[0]).toBe(true)
  await a.edit(() => a.editor.dispatchCommand(lexical.UNDO_COMMAND, undefined))
  expect([a.text(), ...can]).toEqual(['', false, true])
  await a.edit(() => a.editor.dispatchCommand(lexical.REDO_COMMAND, undefined))
  expect([a.text(), ...can]).toEqual(['tea', true, false])
})

test('a change of the store inside an update is merged with it', async () => {
  const a = await user([['tea\n']])
  await a.edit(() => {
    $select(3).insertText('pot')
    a.store.page.change(edit => edit.insert(0, 'my '))
    a.binding.redo()
  })
  expect([a.text(), a.store.page.value.text]).toEqual(['my teapot', 'my teapot\n'])
})

test('clearing the root and setEditorState are edits', async () => {
  const a = await user([['a\nb\nc\nd\n']])
  const state = a.editor.getEditorState()
  for (const next of [state, a.editor.parseEditorState(state.toJSON())]) {
    await a.edit(() => $select(1).insertText('x'))
    a.editor.setEditorState(next)
    expect(a.store.page.value.text).toBe('a\nb\nc\nd\n')
  }
  await a.edit(() => $getRoot().clear())
  await a.edit(() => $select(0).insertText('x'))
  expect(a.store.page.value.text).toBe('x\n')
})

test('binds once, and leaves a read-only editor so', async () => {
  const a = await user()
  for (const editor of [a.editor, {}]) expect(() => bindLexical(a.store.page, editor as never)).toThrow('bindLexical')
  a.binding.destroy()
  for (const isEditable of [true, false]) {
    a.editor.setEditable(isEditable)
    const binding = bindLexical(a.store.page, a.editor, { readOnly: true })
    expect(a.editor.isEditable()).toBe(false)
    binding.destroy()
    expect(a.editor.isEditable()).toBe(isEditable)
  }
})

/** test/edit/bindings/lexical.test.ts also runs this file among the quick tests, with one short fuzz run. */
const [seedCount, stepCount] = process.env.MELDKIT_TESTS === 'editors' ? [byDepth(4, 12, 200), 80] : [1, 28]
const seeds = Array.from({ length: seedCount }, (_, i) => i + Number(process.env.MELDKIT_SEED ?? 1))

test.each(seeds)('fuzz %i: concurrent commands end equal', async seed => {
  const dice = seededDice(seed)
  const field = (['page', 'page', 'page', 'note', 'page', 'rich'] as const)[seed % 6]
  const [a, b] = [await user([], { field }), await user([], { field, replica: 'b' })]
  for (let step = 0; step < stepCount; step++) {
    const one = dice.pick([a, b])
    await one.edit(() => $randomCommand(dice))
    if (dice.below(5) === 0) await sync(a, b)
    if (step % 4 === 3) expect(contentOf(one.editor), `step ${step}`).toEqual(one.fresh())
  }
  await sync(a, b)
  expect(contentOf(a.editor)).toEqual(contentOf(b.editor))
})

test.each(seeds)('fuzz %i: any document shows all its characters', async seed => {
  const dice = seededDice(seed)
  const a = await user()
  const letters = (text: string) => text.replace(/[\n\ufffc]/g, '')
  for (let step = 0; step < stepCount / 4; step++) {
    a.store.page.change(holding(nonsense(dice)))
    const { value } = a.store.page
    await tick()
    expect(letters(a.text())).toBe(letters(value.text))
    expect(contentOf(a.editor)).toEqual(a.fresh())
    expect(JSON.stringify(contentOf(a.editor))).not.toContain('"url":"javascript')
    expect(a.store.page.value).toBe(value)
  }
})

test('undo in a nested editor does not reach the document', async () => {
  const a = await user([['tea\n']])
  await a.edit(() => $select(3).insertText('pot'))
  const nested = lexical.createEditor({ parentEditor: a.editor })
  const undo = vi.fn(() => true)
  nested.registerCommand(lexical.UNDO_COMMAND, undo, lexical.COMMAND_PRIORITY_EDITOR)
  nested.dispatchCommand(lexical.UNDO_COMMAND, undefined)
  await tick()
  expect([a.text(), undo.mock.calls.length]).toEqual(['teapot', 1])
})

test('the toolbar learns that a read-only editor cannot undo', async () => {
  const a = await user([['tea\n']])
  const can: boolean[] = []
  a.editor.registerCommand(lexical.CAN_UNDO_COMMAND, next => can.push(next) < 0, lexical.COMMAND_PRIORITY_LOW)
  await a.edit(() => $select(3).insertText('pot'))
  for (const isEditable of [false, true]) {
    a.editor.setEditable(isEditable)
    await tick()
  }
  expect(can).toEqual([true, false, true])
})

const image = ['\ufffc', { embed: { type: 'image', attrs: { src: '/a.png' } } }] as const

test.each<[string, Spans]>([
  ['an image after text', [['a'], image, ['b\n']]],
  ['an image at the start of a line', [['a\n'], image, ['b\n']]],
  ['a rule', [['a\n'], ['\n', { block: { type: 'horizontalRule' } }], ['b\n']]],
])('undo selects %s again, also if nothing is selected by then', async (_, spans) => {
  const a = await user(spans)
  const $decorator = () =>
    $getRoot()
      .getChildren()
      .flatMap(node => (lexical.$isElementNode(node) ? node.getChildren() : node))
      .find(lexical.$isDecoratorNode) as lexical.LexicalNode
  await a.edit(() => {
    const selection = lexical.$createNodeSelection()
    selection.add($decorator().getKey())
    lexical.$setSelection(selection)
  })
  await a.edit(() => $decorator().remove())
  await a.edit(() => lexical.$setSelection(null))
  a.binding.undo()
  a.editor.read(() => {
    expect(lexical.$isNodeSelection(lexical.$getSelection())).toBe(true)
    expect(lexical.$getSelection()?.getNodes()).toEqual([$decorator()])
  })
})
