// A Lexical editor with the usual nodes, and random commands for it. It runs in a page, and also without a DOM.

import { createEmptyHistoryState, registerHistory } from '@lexical/history'
import { $toggleLink, LinkNode } from '@lexical/link'
import { $insertList, $removeList, ListItemNode, ListNode, registerList } from '@lexical/list'
import { $createHeadingNode, $createQuoteNode, HeadingNode, QuoteNode, registerRichText } from '@lexical/rich-text'
import * as tables from '@lexical/table'
import * as lexical from 'lexical'
import type { Dice } from './driver'

export class ImageNode extends lexical.DecoratorNode<null> {
  static override getType = () => 'image'
  static override clone = (node: ImageNode) => new ImageNode(node.src, node.altText, node.__key)
  static override importJSON = (json: object) => new ImageNode(Object(json).src.trim(), Object(json).altText)
  readonly src: string
  readonly altText: string
  constructor(src = 'data:image/gif,', altText = '', key?: string) {
    super(key)
    this.src = src
    this.altText = altText
  }
  override exportJSON() {
    return { type: 'image', version: 1, src: this.src, altText: this.altText }
  }
  override createDOM = () => document.createElement('img')
  override updateDOM = () => false
  override getTextContent = () => '\ufffc'
}

class RuleNode extends lexical.DecoratorNode<null> {
  override $config() {
    return this.config('horizontalrule', { extends: lexical.DecoratorNode })
  }
  override createDOM = () => document.createElement('hr')
  override updateDOM = () => false
  override isInline = () => false
}

class CodeNode extends lexical.ElementNode {
  override $config() {
    return this.config('code', { extends: lexical.ElementNode })
  }
  override createDOM = () => document.createElement('pre')
  override updateDOM = () => false
}

export function bareEditor(nodes: lexical.CreateEditorArgs['nodes'] = []): lexical.LexicalEditor {
  const editor = lexical.createEditor({
    nodes,
    onError(error) {
      throw error
    },
  })
  registerHistory(editor, createEmptyHistoryState(), 0)
  return editor
}

export function richEditor(more: readonly lexical.Klass<lexical.LexicalNode>[] = []): lexical.LexicalEditor {
  const { TableNode, TableRowNode, TableCellNode } = tables
  const blocks = [HeadingNode, QuoteNode, CodeNode, RuleNode, ListNode, ListItemNode]
  const editor = bareEditor([...blocks, LinkNode, ImageNode, TableNode, TableRowNode, TableCellNode, ...more])
  for (const register of [registerRichText, registerList, tables.registerTablePlugin]) register(editor)
  return editor
}

/** Returns the document without what Lexical keeps for the local caret. */
export function contentOf(editor: lexical.LexicalEditor): unknown {
  const shared = (name: string, value: unknown) => (/^(textFormat|textStyle|direction)$/.test(name) ? undefined : value)
  return JSON.parse(JSON.stringify(editor.getEditorState(), shared))
}

type Point = [key: string, offset: number, type: 'text' | 'element']

/** Returns one point for each position of the text. */
export function $points(element: lexical.ElementNode = lexical.$getRoot()): Point[] {
  const children = element.getChildren()
  if (
    lexical.$isRootOrShadowRoot(element) ||
    children.some(child => lexical.$isElementNode(child) && !child.isInline())
  )
    return children.filter(lexical.$isElementNode).flatMap(child => $points(child))
  const points: Point[] = [[element.getKey(), 0, 'element']]
  children.forEach((child, i) => {
    if (lexical.$isElementNode(child)) points.push(...$points(child).slice(1))
    else if (!lexical.$isTextNode(child)) points.push([element.getKey(), i + 1, 'element'])
    else
      for (let at = points.at(-1)?.[2] === 'element' && points.pop() ? 0 : 1; at <= child.getTextContentSize(); at++)
        points.push([child.getKey(), at, 'text'])
  })
  return points
}

export function $select(anchor: number, head = anchor, points = $points()): lexical.RangeSelection {
  const selection = lexical.$createRangeSelection()
  selection.anchor.set(...(points[anchor] as Point))
  selection.focus.set(...(points[head] as Point))
  lexical.$setSelection(selection)
  return selection
}

export function $randomCommand(dice: Dice, isRich = true): void {
  const editor = lexical.$getEditor()
  if ($points().length === 0) lexical.$getRoot().append(lexical.$createParagraphNode())
  const $node = (point: Point | undefined) => lexical.$getNodeByKey(point?.[0] ?? '')
  const $cell = (point: Point | undefined) => tables.$findCellNode($node(point) as lexical.LexicalNode)
  const points = $points().filter(
    point => !/[\udc00-\udfff]/.test((point[2] === 'text' && $node(point)?.getTextContent()[point[1]]) || ''),
  )
  const at = dice.below(points.length)
  const end = Math.min(at + dice.pick([0, 0, 1, 4]), points.length - 1)
  // Users cannot select text across the border of a cell.
  const selection = $select(at, $cell(points[at]) === $cell(points[end]) ? end : at, points)
  const top = selection.anchor.getNode().getTopLevelElementOrThrow()
  const type = () => selection.insertText(dice.word())
  const dispatch = (...commands: lexical.LexicalCommand<void>[]) =>
    editor.dispatchCommand(dice.pick(commands), undefined)
  const plain = [
    type,
    type,
    type,
    () => selection.removeText(),
    () => selection.insertLineBreak(),
    () => dispatch(lexical.INSERT_PARAGRAPH_COMMAND),
    () => dispatch(lexical.UNDO_COMMAND, lexical.UNDO_COMMAND, lexical.REDO_COMMAND),
  ]
  const blocks = [() => $createHeadingNode('h2'), $createQuoteNode, lexical.$createParagraphNode, () => new CodeNode()]
  const rich = [
    () => selection.formatText(dice.pick(['bold', 'strikethrough', 'code'] as const)),
    () => $toggleLink(dice.pick(['/a', '/b', null])),
    () => $insertList(dice.pick(['bullet', 'number', 'check'] as const)),
    () => dispatch(lexical.INDENT_CONTENT_COMMAND, lexical.INDENT_CONTENT_COMMAND, lexical.OUTDENT_CONTENT_COMMAND),
    () => editor.dispatchCommand(lexical.FORMAT_ELEMENT_COMMAND, dice.pick(['center', ''] as const)),
    () => (top instanceof ListNode ? $removeList() : top.replace(dice.pick<() => lexical.ElementNode>(blocks)(), true)),
    () => (dice.below(3) ? selection.insertNodes([new ImageNode()]) : top.insertAfter(new RuleNode())),
    () =>
      $cell(points[at])
        ? dice.pick<() => unknown>([
            tables.$insertTableRowAtSelection,
            tables.$insertTableColumnAtSelection,
            tables.$deleteTableRowAtSelection,
            tables.$deleteTableColumnAtSelection,
          ])()
        : top.insertAfter(tables.$createTableNodeWithDimensions(2, 2)),
  ]
  dice.pick<() => unknown>(isRich ? [...plain, ...rich] : plain)()
}
