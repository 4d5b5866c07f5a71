// The same commands for every rich editor, each through that editor's own API. A word names the text or line to act on.

import { $toggleLink } from '@lexical/link'
import { $insertList, ListItemNode } from '@lexical/list'
import { $isMarkNode, $unwrapMarkNode, $wrapSelectionInMarkNode, MarkNode } from '@lexical/mark'
import { $createHeadingNode, $createQuoteNode } from '@lexical/rich-text'
import * as tables from '@lexical/table'
import { Editor, Mark, Node } from '@tiptap/core'
import { TaskItem, TaskList } from '@tiptap/extension-list'
import TextAlign from '@tiptap/extension-text-align'
import { TextStyleKit } from '@tiptap/extension-text-style'
import StarterKit from '@tiptap/starter-kit'
import * as lexical from 'lexical'
import type { TextHandle } from 'meldkit/edit'
import { bindLexical } from 'meldkit/editor/lexical'
import { proseMirror } from 'meldkit/editor/prosemirror'
import { bindQuill } from 'meldkit/editor/quill'
import { tiptap } from 'meldkit/editor/tiptap'
import { joinBackward, setBlockType, splitBlock, wrapIn } from 'prosemirror-commands'
import { type NodeType, Schema } from 'prosemirror-model'
import { splitListItem } from 'prosemirror-schema-list'
import { type Command, EditorState, TextSelection } from 'prosemirror-state'
import { EditorView } from 'prosemirror-view'
import Quill from 'quill'
import { richEditor } from '../../system/editors/support/lexical-editor'
import { kit, listSchema } from './prosemirror-editors'
import { startOf } from './prosemirror-support'

/** Commands that an editor lacks are left out. Offsets count from the start of the word. */
export interface Commands {
  type(word: string, offset: number, text: string): unknown
  /** Presses Enter, and types a text in the new line. */
  enter(word: string, offset: number, text?: string): unknown
  /** Presses Backspace at the start of the word's line. */
  join(word: string): unknown
  deleteLine(word: string): unknown
  /** Deletes from the second letter of one word up to the second letter of another. */
  deleteBetween(from: string, to: string): unknown
  heading(word: string): unknown
  quote(word: string): unknown
  align?(word: string): unknown
  tick?(word: string): unknown
  number?(word: string): unknown
  color?(word: string): unknown
  size?(word: string): unknown
  link?(word: string, attrs: { href: string; title?: string }): unknown
  /** Sets an attribute of the first node of a type. */
  attribute?(type: string, name: string, value: string): unknown
  comment?(word: string, id: string): unknown
  uncomment?(word: string, id: string): unknown
  addRow?(above: string): unknown
  addColumn?(after: string): unknown
  deleteRow?(word: string): unknown
  deleteColumn?(word: string): unknown
  mergeCells?(from: string, to: string): unknown
  undo(): unknown
}

export interface Driver extends Commands {
  /** The lines that have text, as this editor shows them. */
  lines(): string[]
  destroy(): void
}

const comment = Mark.create({
  name: 'mark',
  excludes: '',
  inclusive: false,
  addAttributes: () => ({ ids: { default: null, parseHTML: element => [element.getAttribute('ids')] } }),
  parseHTML: () => [{ tag: 'mark' }],
  renderHTML: () => ['mark', 0],
})

const callout = Node.create({
  name: 'callout',
  group: 'block',
  content: 'block+',
  addAttributes: () => ({ tone: { default: 'info' } }),
  parseHTML: () => [{ tag: 'aside' }],
  renderHTML: () => ['aside', 0],
})

export function tiptapOn(handle: TextHandle, starter = StarterKit): Editor {
  const align = TextAlign.configure({ types: ['heading', 'paragraph'] })
  return new Editor({
    extensions: [starter, ...kit.slice(1), TaskList, TaskItem, align, TextStyleKit, comment, callout, tiptap(handle)],
  })
}

/** The commands that ProseMirror and Tiptap share, built from transactions. */
function onView(view: EditorView) {
  const range = (word: string) => [startOf(view, word), startOf(view, word) + word.length] as const
  const mark = (id: string) => view.state.schema.mark('mark', { ids: [id] })
  return {
    type: (word: string, offset: number, text: string) =>
      view.dispatch(view.state.tr.insertText(text, startOf(view, word) + offset)),
    deleteLine(word: string) {
      const $at = view.state.doc.resolve(startOf(view, word))
      view.dispatch(view.state.tr.deleteRange($at.before(), $at.after()))
    },
    deleteBetween: (from: string, to: string) =>
      view.dispatch(view.state.tr.delete(startOf(view, from) + 1, startOf(view, to) + 1)),
    attribute(type: string, name: string, value: string) {
      const found: number[] = []
      view.state.doc.descendants((node, at) => void (node.type.name === type && found.push(at)))
      view.dispatch(view.state.tr.setNodeAttribute(found[0] as number, name, value))
    },
    comment: (word: string, id: string) => view.dispatch(view.state.tr.addMark(...range(word), mark(id))),
    uncomment: (word: string, id: string) => view.dispatch(view.state.tr.removeMark(...range(word), mark(id))),
    lines: () => view.state.doc.textBetween(0, view.state.doc.content.size, '\n', '').split('\n').filter(Boolean),
  }
}

function tiptapDriver(handle: TextHandle): Driver {
  const editor = tiptapOn(handle)
  const at = (word: string, offset = 0) => editor.chain().setTextSelection(startOf(editor, word) + offset)
  const over = (word: string) =>
    editor.chain().setTextSelection({ from: startOf(editor, word), to: startOf(editor, word) + word.length })
  const cell = (word: string) => editor.state.doc.resolve(startOf(editor, word)).before(-1)
  return {
    ...onView(editor.view),
    enter(word, offset, text) {
      at(word, offset).run()
      if (!['taskItem', 'listItem'].some(item => editor.commands.splitListItem(item))) editor.commands.splitBlock()
      if (text) editor.commands.insertContent(text)
    },
    join: word => at(word).joinBackward().run(),
    heading: word => at(word).setHeading({ level: 2 }).run(),
    quote: word => at(word).setBlockquote().run(),
    align: word => at(word).setTextAlign('center').run(),
    tick: word => at(word).updateAttributes('taskItem', { checked: true }).run(),
    number: word => at(word).toggleOrderedList().run(),
    color: word => over(word).setColor('red').run(),
    size: word => over(word).setFontSize('18px').run(),
    link: (word, attrs) => over(word).setLink(attrs).run(),
    addRow: word => at(word).addRowBefore().run(),
    addColumn: word => at(word).addColumnAfter().run(),
    deleteRow: word => at(word).deleteRow().run(),
    deleteColumn: word => at(word).deleteColumn().run(),
    mergeCells: (from, to) =>
      editor
        .chain()
        .setCellSelection({ anchorCell: cell(from), headCell: cell(to) })
        .mergeCells()
        .run(),
    undo: () => editor.commands.undo(),
    destroy: () => editor.destroy(),
  }
}

const commentSchema = new Schema({
  nodes: listSchema.spec.nodes,
  marks: listSchema.spec.marks.addToEnd('mark', { attrs: { ids: {} }, excludes: '', toDOM: () => ['mark', 0] }),
})

function proseMirrorDriver(handle: TextHandle): Driver {
  const binding = proseMirror(handle)
  const view = new EditorView(null, { state: EditorState.create({ schema: commentSchema, plugins: [binding] }) })
  const node = (name: string) => commentSchema.nodes[name] as NodeType
  const run = (word: string, offset: number, ...commands: Command[]) => {
    view.dispatch(view.state.tr.setSelection(TextSelection.create(view.state.doc, startOf(view, word) + offset)))
    return commands.some(command => command(view.state, view.dispatch))
  }
  const { attribute: _, ...shared } = onView(view)
  return {
    ...shared,
    enter(word, offset, text) {
      run(word, offset, splitListItem(node('list_item')), splitBlock)
      if (text) view.dispatch(view.state.tr.insertText(text))
    },
    join: word => run(word, 0, joinBackward),
    heading: word => run(word, 0, setBlockType(node('heading'), { level: 2 })),
    quote: word => run(word, 0, wrapIn(node('blockquote'))),
    undo: () => binding.undo(),
    destroy: () => view.destroy(),
  }
}

function lexicalDriver(handle: TextHandle): Driver {
  const editor = richEditor([MarkNode])
  const binding = bindLexical(handle, editor)
  const $node = (word: string) =>
    lexical
      .$getRoot()
      .getAllTextNodes()
      .find(node => node.getTextContent().includes(word)) as lexical.TextNode
  const $block = (word: string) =>
    $node(word)
      .getParents()
      .find(parent => !parent.isInline()) as lexical.ElementNode
  const update = (word: string, $run: (selection: lexical.RangeSelection) => unknown, from = 0, to = from) =>
    editor.update(
      () => {
        const start = $node(word).getTextContent().indexOf(word)
        $run($node(word).select(start + from, start + to))
      },
      { discrete: true },
    )
  const style = (word: string, css: string) => update(word, () => $node(word).setStyle($node(word).getStyle() + css))
  return {
    type: (word, offset, text) => update(word, selection => selection.insertText(text), offset),
    enter(word, offset, text) {
      update(word, () => editor.dispatchCommand(lexical.INSERT_PARAGRAPH_COMMAND, undefined), offset)
      if (text) editor.update(() => lexical.$getSelection()?.insertText(text), { discrete: true })
    },
    // `deleteCharacter` needs a browser to extend the selection.
    join: word =>
      update(word, selection => {
        const previous = $block(word).getPreviousSibling() as lexical.ElementNode
        selection.anchor.set(previous.getKey(), previous.getChildrenSize(), 'element')
        selection.removeText()
      }),
    deleteLine: word => update(word, () => $block(word).remove()),
    deleteBetween: (from, to) =>
      update(from, selection => [selection.focus.set($node(to).getKey(), 1, 'text'), selection.removeText()], 1),
    heading: word => update(word, () => $block(word).replace($createHeadingNode('h2'), true)),
    quote: word => update(word, () => $block(word).replace($createQuoteNode(), true)),
    align: word => update(word, () => editor.dispatchCommand(lexical.FORMAT_ELEMENT_COMMAND, 'center')),
    tick: word =>
      update(word, () =>
        $node(word)
          .getParents()
          .find(node => node instanceof ListItemNode)
          ?.setChecked(true),
      ),
    number: word => update(word, () => $insertList('number')),
    color: word => style(word, 'color: red;'),
    size: word => style(word, 'font-size: 18px;'),
    link: (word, { href, ...attrs }) => update(word, () => $toggleLink(href, attrs), 0, word.length),
    comment: (word, id) => update(word, selection => $wrapSelectionInMarkNode(selection, false, id), 0, word.length),
    uncomment: (word, id) =>
      update(word, () => {
        for (const node of $node(word).getParents().filter($isMarkNode))
          if (node.deleteID(id).getIDs().length === 0) $unwrapMarkNode(node)
      }),
    addRow: word => update(word, () => tables.$insertTableRowAtSelection(false)),
    addColumn: word => update(word, () => tables.$insertTableColumnAtSelection()),
    deleteRow: word => update(word, tables.$deleteTableRowAtSelection),
    deleteColumn: word => update(word, tables.$deleteTableColumnAtSelection),
    mergeCells: (from, to) =>
      update(from, () => tables.$mergeCells([from, to].map(word => tables.$findCellNode($node(word)) as never))),
    undo: binding.undo,
    lines: () =>
      editor.read(() =>
        lexical
          .$getRoot()
          .getTextContent()
          .split(/[\n\ufffc]/)
          .filter(Boolean),
      ),
    destroy: binding.destroy,
  }
}

function quillDriver(handle: TextHandle): Driver {
  const quill = new Quill(document.body.appendChild(document.createElement('div')))
  const binding = bindQuill(handle, quill)
  const text = () =>
    quill.getContents().reduce((all, { insert }) => all + (typeof insert === 'string' ? insert : '\n'), '')
  const at = (word: string) => text().indexOf(word)
  const line = (word: string, name: string, value: unknown) => quill.formatLine(at(word), 0, name, value, 'user')
  const press = (key: string, index: number) => {
    quill.setSelection(index, 0)
    quill.root.dispatchEvent(new KeyboardEvent('keydown', { key, cancelable: true }))
  }
  return {
    type: (word, offset, typed) => quill.insertText(at(word) + offset, typed, 'user'),
    enter(word, offset, typed = '') {
      const index = at(word) + offset
      press('Enter', index)
      quill.insertText(index + 1, typed, 'user')
    },
    join: word => press('Backspace', at(word)),
    deleteLine: word => quill.deleteText(at(word), word.length + 1, 'user'),
    deleteBetween: (from, to) => quill.deleteText(at(from) + 1, at(to) - at(from), 'user'),
    heading: word => line(word, 'header', 2),
    quote: word => line(word, 'blockquote', true),
    align: word => line(word, 'align', 'center'),
    tick: word => line(word, 'list', 'checked'),
    undo: binding.undo,
    lines: () => text().split('\n').filter(Boolean),
    destroy() {
      binding.destroy()
      quill.container.remove()
    },
  }
}

export const drivers = {
  tiptap: tiptapDriver,
  proseMirror: proseMirrorDriver,
  lexical: lexicalDriver,
  quill: quillDriver,
}
