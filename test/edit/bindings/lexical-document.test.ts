// How stored lines become Lexical nodes, and which nodes a change leaves alone. No store or DOM is involved.

import * as lexical from 'lexical'
import { expect, test } from 'vitest'
import { $blocks, lexicalDocument } from '../../../src/edit/bindings/lexical-document'
import type { Block, Values } from '../../../src/edit/blocks'
import { lineOf } from '../../../src/edit/blocks-lines'
import { applied, type Changes } from '../../../src/edit/changes'
import { $select, bareEditor, richEditor } from '../../system/editors/support/lexical-editor'

const $outline = (node: lexical.LexicalNode): string => {
  if (lexical.$isElementNode(node)) return `${node.getType()}(${node.getChildren().map($outline)})`
  return node.getType() === 'text' ? node.getTextContent() : node.getType()
}
const inside = (types: string, type = 'paragraph'): Block => ({
  type,
  parents: types.split(' ').map(type => ({ type })),
})
const line = (text: string, block: Block, marks: Values = {}) => lineOf(text ? [{ text, marks }] : [], block)
const [plain, cell] = [{ type: 'paragraph' }, inside('table tableRow tableCell')]
const code = (parents: string) => [line('a', inside(parents, 'codeBlock')), line('b', inside(parents, 'codeBlock'))]

test.each<[string, ReturnType<typeof line>[], string, string]>([
  ['a list', [line('a', inside('bulletList listItem'))], 'list(listitem(a))', 'paragraph(a)'],
  ['a table', [line('a', cell)], 'table(tablerow(tablecell(paragraph(a))))', 'paragraph(a)'],
  ['a quoted heading', [line('a', inside('blockquote', 'heading'))], 'heading(a)', 'paragraph(a)'],
  ['an unknown container in a quote', [line('a', inside('blockquote box'))], 'quote(a)', 'paragraph(a)'],
  ['code in an item', code('bulletList listItem'), 'list(listitem(a),listitem(b))', 'paragraph(a),paragraph(b)'],
  ['a rule', [line('', { type: 'horizontalRule' })], 'horizontalrule', 'paragraph()'],
  ['a link', [line('a\tb', plain, { link: '/a' })], 'paragraph(link(a,tab,b))', 'paragraph(a,tab,b)'],
  ['an object in a character', [line('a', plain, { embed: { type: 'hardBreak' } })], 'paragraph(a)', 'paragraph(a)'],
  ['text that claims to be a tab', [line('a', plain, { textNode: { type: 'tab' } })], 'paragraph(a)', 'paragraph(a)'],
  [
    'text that claims to be the root',
    [line('a', plain, { textNode: { type: 'root' } })],
    'paragraph(a)',
    'paragraph(a)',
  ],
])('%s is shown with and without its node types', (_, lines, ...outlines) => {
  for (const [i, editor] of [richEditor(), bareEditor()].entries())
    editor.update(
      () => {
        const [nodes, placed] = $blocks(lines)
        expect([nodes.map($outline).join(), placed]).toEqual([outlines[i], lines])
      },
      { discrete: true },
    )
})

function editorWith(tag: string, content: Changes) {
  const [editor, doc] = [richEditor(), lexicalDocument(tag)]
  const update = ($run: () => unknown, skipTransforms?: true) =>
    editor.update($run, { discrete: true, ...(skipTransforms && { skipTransforms }) })
  /** Returns the result of a function that reads the payload of an update. */
  function observed<T>(run: () => void, $read: (payload: lexical.UpdateListenerPayload) => T): T | undefined {
    let result: T | undefined
    const stop = editor.registerUpdateListener(payload => {
      result = payload.editorState.read(() => $read(payload), { editor })
    })
    run()
    stop()
    return result
  }
  const show = (changes: Changes) => update(() => doc.$show(changes), true)
  show(content)
  return {
    doc,
    editor,
    outline: () => editor.read(() => lexical.$getRoot().getChildren().map($outline).join()),
    /** Returns the texts that the change has written. */
    show: (changes: Changes) =>
      observed(
        () => show(changes),
        ({ dirtyLeaves }) => [...dirtyLeaves].map(key => lexical.$getNodeByKey(key)?.getTextContent()),
      ),
    edit: ($run: () => unknown) => observed(() => update($run), doc.$edits) ?? [],
    repair() {
      const $repair = doc.takeRepair()
      if ($repair) update($repair, true)
      return !!$repair
    },
  }
}

const end = (block: Block) => ({ insert: '\n', marks: { block } })

test.each(['text', 'richDocument'])('in a %s, remote typing writes one text node', tag => {
  const { show } = editorWith(tag, [{ insert: 'a\nb' }, { insert: 'c', marks: { bold: true } }, { insert: '\nd\n' }])
  expect(show([{ retain: 2 }, { insert: 'x' }])).toEqual(['xb'])
})

test.each<[string, Changes, Changes, string]>([
  ['a rule gets text', [end({ type: 'horizontalRule' })], [{ insert: 'a' }], 'paragraph(a)'],
  ['a rule loses its text', [{ insert: 'a' }, end({ type: 'horizontalRule' })], [{ delete: 1 }], 'horizontalrule'],
  [
    'a later line of code changes',
    [{ insert: 'a' }, end({ type: 'codeBlock' }), { insert: 'b' }, end({ type: 'codeBlock' })],
    [{ retain: 3 }, { insert: 'c' }],
    'code(a,linebreak,bc)',
  ],
])('%s', (_, content, changes, expected) => {
  const { show, outline } = editorWith('richDocument', content)
  show(changes)
  expect(outline()).toBe(expected)
})

const $first = () => lexical.$getRoot().getAllTextNodes()[0]!

test.each<[string, string, () => unknown, string, boolean, string]>([
  ['text', 'typing', () => $select(1).insertText('x'), 'axb\n', false, 'paragraph(axb)'],
  ['text', 'a line break', () => $select(1).insertLineBreak(), 'a\nb\n', false, 'paragraph(a,linebreak,b)'],
  ['text', 'a paragraph', () => $select(1).insertParagraph(), 'a\nb\n', true, 'paragraph(a,linebreak,b)'],
  ['text', 'a line feed', () => $first().setTextContent('a\nb'), 'a\nb\n', true, 'paragraph(a,linebreak,b)'],
  ['text', 'an empty root', () => lexical.$getRoot().clear(), '\n', true, 'paragraph()'],
  ['richDocument', 'typing', () => $select(1).insertText('x'), 'axb\n', false, 'paragraph(axb)'],
  ['richDocument', 'a line feed', () => $first().setTextContent('a\nb'), 'a\nb\n', true, 'paragraph(a),paragraph(b)'],
  ['richDocument', 'a selection', () => $select(1), 'ab\n', false, 'paragraph(ab)'],
])('in a %s, %s is stored, and redrawn only if peers see it differently', (tag, _, $run, ...expected) => {
  const { edit, repair, outline } = editorWith(tag, [{ insert: 'ab\n' }])
  expect([applied('ab\n', edit($run)), repair(), outline()]).toEqual(expected)
})

test('repeated text is stored at the caret, in any line', () => {
  const { edit } = editorWith('richDocument', [{ insert: 'aa\naa\naa\n' }])
  const offsetOf = (changes: Changes) =>
    changes
      .slice(
        0,
        changes.findIndex(step => 'insert' in step),
      )
      .reduce((sum, step) => sum + Object(step).retain, 0)
  expect([edit(() => $select(4).insertText('a')), edit(() => $select(7).insertText('a'))].map(offsetOf)).toEqual([4, 7])
})

test('two text nodes that change in one update are both stored', () => {
  const { edit } = editorWith('richDocument', [{ insert: 'a\nb\nc\nd\ne\n' }])
  const changes = edit(() => [0, 4].map(at => lexical.$getRoot().getAllTextNodes()[at]?.setTextContent('x')))
  expect(applied('a\nb\nc\nd\ne\n', changes)).toBe('x\nb\nc\nd\nx\n')
})

test('an unknown object is a token, and only the items of a task list have a box', () => {
  const embed = { type: 'poll' }
  const task = { type: 'paragraph', parents: [{ type: 'taskList' }, { type: 'taskItem', attrs: { checked: true } }] }
  const { editor } = editorWith('richDocument', [
    { insert: '\ufffc', marks: { embed } },
    end(task),
    end({ ...inside('taskList taskItem'), opens: 1 }),
    end(inside('bulletList listItem')),
  ])
  expect(editor.toJSON().editorState.root.children).toMatchObject([
    { children: [{ checked: true, children: [{ mode: 'token', $: { meldkit: embed } }] }, { checked: false }] },
    { children: [{ checked: undefined }] },
  ])
})
