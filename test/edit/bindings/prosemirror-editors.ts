// The editors under test and their random commands, for tests with and without a browser.

import type { ChainedCommands, Editor } from '@tiptap/core'
import Image from '@tiptap/extension-image'
import { TableKit } from '@tiptap/extension-table'
import StarterKit from '@tiptap/starter-kit'
import { baseKeymap, joinUp, lift, setBlockType, toggleMark, wrapIn } from 'prosemirror-commands'
import { type NodeType, Schema } from 'prosemirror-model'
import { schema as basic } from 'prosemirror-schema-basic'
import { addListNodes, liftListItem, sinkListItem, splitListItem, wrapInList } from 'prosemirror-schema-list'
import { type Command, TextSelection } from 'prosemirror-state'
import { CellSelection, cellAround, inSameTable } from 'prosemirror-tables'
import type { EditorView } from 'prosemirror-view'
import type { Dice, DrivenEditor } from '../../system/editors/support/driver'

export const kit = [StarterKit, Image, TableKit]

export const listSchema = new Schema({
  nodes: addListNodes(basic.spec.nodes, 'paragraph block*', 'block'),
  marks: basic.spec.marks,
})

const src = 'data:image/gif;base64,R0lGODlhAQABAAAAACwAAAAAAQABAAA='

function selectAny(view: EditorView, dice: Dice): void {
  const { doc, tr } = view.state
  const whole = (position: number) => {
    const found = doc.resolve(Math.min(position, doc.content.size))
    return /^[\udc00-\udfff]/.test(found.nodeAfter?.text ?? '') ? doc.resolve(found.pos + 1) : found
  }
  const from = whole(dice.below(doc.content.size + 1))
  const to = whole(from.pos + dice.pick([0, 0, 0, 2, 5, 12]))
  const [a, b] = [cellAround(from), cellAround(to)]
  const isCells = a && b && a.pos !== b.pos && inSameTable(a, b)
  view.dispatch(tr.setSelection(isCells ? new CellSelection(a, b) : TextSelection.between(from, to)))
}

export function fuzzProseMirror(view: EditorView, dice: Dice, history: readonly Command[]): void {
  const node = (name: string) => listSchema.nodes[name] as NodeType
  const insert =
    (name: string): Command =>
    state => {
      view.dispatch(state.tr.replaceSelectionWith(node(name).create({ src })))
      return true
    }
  selectAny(view, dice)
  if (dice.below(3) === 0) return void view.dispatch(view.state.tr.insertText(dice.word()))
  dice.pick([
    ...['Enter', 'Enter', 'Backspace', 'Delete'].map(key => baseKeymap[key] as Command),
    ...Object.values(listSchema.marks).map(mark => toggleMark(mark, { href: `/${dice.below(3)}` })),
    ...['paragraph', 'heading', 'code_block'].map(name => setBlockType(node(name), { level: 1 + dice.below(2) })),
    ...['bullet_list', 'ordered_list'].map(name => wrapInList(node(name), { order: 3 })),
    ...[splitListItem, sinkListItem, liftListItem].map(command => command(node('list_item'))),
    ...['image', 'hard_break', 'horizontal_rule'].map(insert),
    ...[wrapIn(node('blockquote')), lift, joinUp, ...history],
  ])(view.state, view.dispatch)
}

const tableCommands = [
  'addRowBefore',
  'addRowAfter',
  'addColumnBefore',
  'addColumnAfter',
  'deleteRow',
  'deleteColumn',
  'mergeOrSplit',
  'toggleHeaderRow',
] as const
const plainCommands = [
  'toggleBold',
  'toggleItalic',
  'toggleCode',
  'toggleBulletList',
  'toggleOrderedList',
  'toggleBlockquote',
  'toggleCodeBlock',
  'setHardBreak',
  'setHorizontalRule',
  'splitBlock',
  'newlineInCode',
  'joinBackward',
  'joinForward',
  'deleteSelection',
  'undo',
  'redo',
] as const

export function fuzzTiptap(editor: Editor, dice: Dice): void {
  selectAny(editor.view, dice)
  if (dice.below(3) === 0) return void editor.view.dispatch(editor.state.tr.insertText(dice.word()))
  const chain = editor.chain()
  const command = dice.pick<() => ChainedCommands>(
    editor.isActive('table') && dice.below(2) === 0
      ? tableCommands.map(name => chain[name])
      : [
          ...plainCommands.map(name => chain[name]),
          ...[chain.splitListItem, chain.sinkListItem, chain.liftListItem].map(run => () => run('listItem')),
          () => chain.toggleHeading({ level: dice.pick([1, 2]) }),
          () => chain.setLink({ href: `/${dice.below(3)}` }),
          () => chain.setImage({ src }),
          () => chain.insertTable({ rows: 2, cols: 2 }),
        ],
  )
  try {
    command().command(({ tr }) => tr.doc.check() === undefined)
  } catch (error) {
    // Some commands of Tiptap fail for some selections. Only undo and redo reach the binding before `run`.
    if (command === chain.undo || command === chain.redo) throw error
    return
  }
  chain.run()
}

/** The shared part of the browser drivers of both editors. */
export function drivenView(view: EditorView): Omit<DrivenEditor, 'fuzz' | 'destroy' | 'binding' | 'setEditable'> {
  const text = () => view.state.doc.children.map(node => node.textContent).join('\n')
  const position = (offset: number) => offset + text().slice(0, offset).split('\n').length
  const offset = (at: number) => at - 1 - view.state.doc.resolve(at).index(0)
  return {
    text,
    position,
    content: () => view.state.doc.toJSON(),
    selection: () => ({ anchor: offset(view.state.selection.anchor), head: offset(view.state.selection.head) }),
    select(anchor, head) {
      view.focus()
      view.dispatch(view.state.tr.setSelection(TextSelection.create(view.state.doc, position(anchor), position(head))))
    },
    insert: text => view.dispatch(view.state.tr.insertText(text)),
  }
}

/** Returns a document of paragraphs as JSON. */
export const paragraphs = (text: string) => ({
  type: 'doc',
  content: text.split('\n').map(text => ({ type: 'paragraph', content: text ? [{ type: 'text', text }] : [] })),
})
