/**
 * Builds Lexical nodes for stored lines, and patches them into the editor. Every line and character is shown, whichever
 * node types the editor has.
 */

import {
  $createLineBreakNode,
  $createParagraphNode,
  $isDecoratorNode,
  $isElementNode,
  $isLineBreakNode,
  $isTextNode,
  type ElementNode,
  type LexicalNode,
} from 'lexical'
import { valuesEqual } from '../../codec/value'
import { objectUnit, readShape, type Values } from '../blocks'
import type { Line, Span } from '../blocks-lines'
import { commonItems, differingRange } from '../blocks-match'
import { squared } from '../blocks-tables'
import { linesIn, type Tree, treesOf } from '../blocks-tree'
import {
  $create,
  $hasType,
  $propertiesOf,
  $typeOf,
  jsonOf,
  listTypes,
  type NodeJson,
  textJson,
  wrapperJson,
} from './lexical-shapes'

type Described = { readonly node: LexicalNode; readonly kind: string; readonly text: string }

function $describe(node: LexicalNode): Described {
  return { node, kind: node.getType() + JSON.stringify($propertiesOf(node)), text: node.getTextContent() }
}

/**
 * Makes the children `older`, which follow the child `after` or come first, equal to `newer`. Matching nodes stay, with
 * their keys, DOM and components.
 */
export function $patch(
  parent: ElementNode,
  after: LexicalNode | null,
  older: LexicalNode[],
  newer: LexicalNode[],
): void {
  const [a, b] = [older.map($describe), newer.map($describe)]
  const result = [...newer]
  const $keep = (from: number, to: number): void => {
    const [{ node, text }, wanted] = [a[from], b[to]] as [Described, Described]
    if ($isElementNode(node)) $patch(node, null, node.getChildren(), (wanted.node as ElementNode).getChildren())
    else if ($isTextNode(node) && text !== wanted.text) node.setTextContent(wanted.text)
    result[to] = node
  }
  let [i, j] = [0, 0]
  for (const [from, to] of [
    ...commonItems(a, b, (x, y) => x.kind === y.kind && x.text === y.text),
    [a.length, b.length] as const,
  ]) {
    for (const [x, y] of commonItems(a.slice(i, from), b.slice(j, to), (x, y) => x.kind === y.kind)) $keep(i + x, j + y)
    if (from < a.length) $keep(from, to)
    i = from + 1
    j = to + 1
  }
  const grown = result.length - older.length
  const [start, end] = differingRange(older.length, grown, (i, j) => older[i] === result[j])
  if (start < end || grown > 0)
    parent.splice((after?.getIndexWithinParent() ?? -1) + 1 + start, end - start, result.slice(start, end + grown))
  $number(parent)
}

/** Numbers the items of a list, which a transform does for local edits. */
export function $number(list: ElementNode): ElementNode {
  if ($typeOf(list) !== 'list') return list
  let value = Number($propertiesOf(list).start)
  for (const item of list.getChildren() as (ElementNode & { getValue(): number; setValue(value: number): void })[]) {
    if (item.getValue() !== value) item.setValue(value)
    if (item.getFirstChild()?.getType() !== list.getType()) value++
  }
  return list
}

/** Returns the element with children. */
export function $filled(element: ElementNode, children: LexicalNode[]): ElementNode {
  return children.length > 0 ? $number(element.splice(0, 0, children)) : element
}

function $leaf(text: string, marks: Values, isCode: boolean): LexicalNode {
  const json = { detail: 0, mode: 'normal', ...textJson(marks), text, type: 'text' }
  const embed = text === objectUnit && readShape(marks.embed)
  if (embed) {
    const node = $create(jsonOf(embed))
    if ($isDecoratorNode(node) || ($isLineBreakNode(node) && !isCode)) return node
    // The shape is node state, so it survives cut and paste.
    return $create({ ...json, mode: 'token', $: { meldkit: embed } }) as LexicalNode
  }
  const { type = text === '\t' ? 'tab' : 'text', attrs } = readShape(marks.textNode) ?? {}
  // Older versions reject a tab without its flag for "unmergeable".
  const detail = type === 'tab' ? 2 : 0
  const node = type !== 'root' && $create({ ...json, detail, ...attrs, ...textJson(marks), text, type })
  return node && $isTextNode(node) && node.getTextContent() === text ? node : ($create(json) as LexicalNode)
}

/** @param wrappers the marks that may be inline elements, outermost first. */
function $spans(spans: readonly Span[], [name, ...inner]: readonly string[], isCode: boolean): LexicalNode[] {
  if (name === undefined)
    return spans.flatMap(({ text, marks }) =>
      text.split(/([\t\ufffc])/).flatMap(part => (part ? $leaf(part, marks, isCode) : [])),
    )
  let start = 0
  return spans.flatMap(({ marks: { [name]: value } }, i) => {
    if (i + 1 < spans.length && valuesEqual(value, spans[i + 1]?.marks[name])) return []
    const children = $spans(spans.slice(start, i + 1), inner, isCode)
    const wrapper = value === undefined ? value : $create(wrapperJson(name, value))
    start = i + 1
    return $isElementNode(wrapper) && wrapper.isInline() ? $filled(wrapper, children) : children
  })
}

/** Returns the inline nodes of lines, with line breaks between them. */
export function $inlines(lines: readonly Line[]): LexicalNode[] {
  return lines.flatMap(({ spans, block }, i) => {
    const names = [...new Set(spans.flatMap(span => Object.keys(span.marks)))]
    const nodes = $spans(spans, names.filter($hasType).sort(), block.type === 'codeBlock')
    return i > 0 ? [$createLineBreakNode(), ...nodes] : nodes
  })
}

function $element(json: NodeJson | undefined): ElementNode | undefined {
  const node = $create(json)
  return $isElementNode(node) && !node.isInline() ? node : undefined
}

/** Returns top-level nodes, and their lines: the given ones, and fillers in tables. */
export function $blocks(stored: readonly Line[]): [LexicalNode[], Line[]] {
  const placed: Line[] = []

  function $textBlock(element: ElementNode, lines: readonly Line[]): ElementNode {
    for (const line of lines) placed.push(line)
    return $filled(element, $inlines(lines))
  }

  /** Shows each line as a paragraph, a quote or an item. */
  const $simple = (tree: Tree, type: string, own?: Values): ElementNode[] =>
    linesIn(tree).map(line => {
      const json = { ...jsonOf({ ...tree, type: 'paragraph' }), shadowRoot: undefined, ...own, type }
      return $textBlock($element(json) ?? $element({ type }) ?? $createParagraphNode(), [line])
    })

  const $container = (tree: Tree, children: LexicalNode[]): ElementNode =>
    $filled(($element(jsonOf(tree)) ?? $element(jsonOf({ type: tree.type }))) as ElementNode, children)

  const $list = (list: Tree): ElementNode =>
    $container(
      list,
      (list.children ?? []).flatMap(item =>
        $items(item, list.type === 'taskList' ? { checked: !!item.attrs?.checked } : {}),
      ),
    )

  function $items(tree: Tree, own: Values): ElementNode[] {
    if (!tree.children) return $simple(tree, 'listitem', { ...own, indent: 0 })
    if (listTypes.has(tree.type))
      return [$filled($element({ type: 'listitem', indent: 0 }) as ElementNode, [$list(tree)])]
    return tree.children.flatMap(child => $items(child, own))
  }

  /** @param plain the node for paragraphs, and for blocks that the editor lacks. */
  function $block(tree: Tree, plain: string): LexicalNode[] {
    const { type, children, lines = [] } = tree
    const $inside = (parent: Tree, kind = 'paragraph'): LexicalNode[] =>
      (parent.children ?? []).flatMap(child => $block(child, kind))
    const isStructure = listTypes.has(type) || /^(paragraph|table(Row|Cell|Header)?)$/.test(type)
    if (!children) {
      const node = isStructure ? undefined : $create(jsonOf(tree))
      if ($isElementNode(node) && !node.isInline()) return [$textBlock(node, lines)]
      if (!$isDecoratorNode(node) || lines.length > 1 || lines[0]?.text) return $simple(tree, plain)
      placed.push(...lines)
      return [node]
    }
    if (type === 'blockquote') return $inside(tree, 'quote')
    if (listTypes.has(type) && ['list', 'listitem'].every($hasType)) return [$list(tree)]
    if (type === 'table' && [type, 'tablerow', 'tablecell'].every($hasType)) {
      const rows = squared(children).map(row => {
        // Cells from above may cover a whole row.
        placed.push(...(row.lines ?? []))
        return $container(
          row,
          (row.children ?? []).map(cell => $container(cell, $inside(cell))),
        )
      })
      return [$container(tree, rows)]
    }
    const element = isStructure || type === 'heading' || type === 'codeBlock' ? undefined : $element(jsonOf(tree))
    return element ? [$filled(element, $inside(tree))] : $inside(tree, plain)
  }

  return [treesOf(stored).flatMap(tree => $block(tree, 'paragraph')), placed]
}
