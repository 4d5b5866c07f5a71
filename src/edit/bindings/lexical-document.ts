/**
 * Keeps the nodes of a Lexical editor equal to the lines of a text.
 *
 * A change within one line touches only that line. Any other reads or builds the top-level blocks around it.
 */

import {
  $createLineBreakNode,
  $createParagraphNode,
  $getNodeByKey,
  $getRoot,
  $getSelection,
  $isDecoratorNode,
  $isElementNode,
  $isLineBreakNode,
  $isRangeSelection,
  $isTextNode,
  type ElementNode,
  type LexicalNode,
  type UpdateListenerPayload,
} from 'lexical'
import { valuesEqual } from '../../codec/value'
import { objectUnit, paragraph, readShape, type Values } from '../blocks'
import { changedLines, type Line, lineAt, lineOf, lineStart, type Span, withoutFillers } from '../blocks-lines'
import { commonItems, differingRange } from '../blocks-match'
import { isInlineChange, type LineRange, mirror } from '../blocks-mirror'
import { squared } from '../blocks-tables'
import { linesIn, type Tree, treesOf } from '../blocks-tree'
import type { Changes } from '../changes'
import { lexicalReader, type Point, type Shown } from './lexical-read'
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

// Builds Lexical nodes for stored lines, and patches them into the editor. Every line and character is shown, whichever
// node types the editor has.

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
  const a = older.map($describe)
  const b = newer.map($describe)
  const result = [...newer]
  const $keep = (from: number, to: number): void => {
    const [{ node, text }, wanted] = [a[from], b[to]] as [Described, Described]
    if ($isElementNode(node)) $patch(node, null, node.getChildren(), (wanted.node as ElementNode).getChildren())
    else if ($isTextNode(node) && text !== wanted.text) node.setTextContent(wanted.text)
    result[to] = node
  }
  let i = 0
  let j = 0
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

/** Inserts children into an element, and returns the element. */
export function $filled(element: ElementNode, children: LexicalNode[]): ElementNode {
  return children.length > 0 ? $number(element.splice(0, 0, children)) : element
}

function $leaf(text: string, marks: Values, isCode: boolean): LexicalNode {
  const json = { detail: 0, mode: 'normal', ...textJson(marks), text, type: 'text' }
  const embed = text === objectUnit && readShape(marks.embed)
  if (embed) {
    const node = $create(jsonOf(embed))
    if ($isDecoratorNode(node) || ($isLineBreakNode(node) && !isCode)) return node
    // The type and attributes of the embedded object go into Lexical's node state, so they survive cut and paste.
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

/**
 * Returns top-level nodes and their lines. Those include fillers: lines for missing table cells, which are not stored.
 */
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

/** The content of one editor. */
export interface LexicalDocument {
  /** The first call replaces what the editor holds. */
  readonly $show: (changes: Changes) => void
  /** Returns an update that redraws edited blocks as other users see them, if one is due. */
  readonly takeRepair: () => (() => void) | undefined
  readonly $edits: (update: UpdateListenerPayload) => Changes
  readonly $positionOf: (...point: Point) => number
  readonly $pointAt: (position: number) => Point
}

/** `tag` names the field's type. A plain text is one paragraph with line breaks, as in Lexical's plain text editor. */
export function lexicalDocument(tag: string): LexicalDocument {
  const isPlain = tag === 'text'
  const reader = lexicalReader(tag === 'richDocument')
  const lines = mirror<Shown>((a, b) => isPlain || a.top === b.top)
  const { stored, shown } = lines
  const $nodeBefore = (from: number): LexicalNode | null => $getNodeByKey(shown[from - 1]?.top ?? '')

  /** Returns the top-level nodes that are now in place of a range. */
  function $tops([from, to]: LineRange): LexicalNode[] {
    const nodes: LexicalNode[] = []
    let node = from > 0 ? $nodeBefore(from)?.getNextSibling() : $getRoot().getFirstChild()
    for (; node && node.getKey() !== shown[to]?.top; node = node.getNextSibling()) nodes.push(node)
    return nodes
  }

  function $rebuild(from: number, to: number, changed: readonly Line[]): void {
    const range = lines.around(from, to)
    const wanted = withoutFillers(stored.slice(range[0], from).concat(changed, stored.slice(to, range[1])))
    const $place = (nodes: LexicalNode[], placed: readonly Line[]): boolean => {
      $patch($getRoot(), $nodeBefore(range[0]), $tops(range), nodes)
      const read = reader.$lines($tops(range))
      const isExact = read.length === placed.length && read.every((line, i) => line.text === placed[i]?.text)
      if (isExact) lines.replace(range, placed, read)
      return isExact
    }
    const $paragraph = (content: readonly Line[]): ElementNode => $filled($createParagraphNode(), $inlines(content))
    if (isPlain) $place([$paragraph(wanted)], wanted)
    // A custom node may drop or alter its content. Each line is then shown as a plain paragraph.
    else if (!$place(...$blocks(wanted)))
      $place(
        wanted.map(line => $paragraph([line])),
        wanted,
      )
  }

  /**
   * Finds a point's line in `among`, and returns its offset from the first line. The lengths of the lines before it are
   * taken from `counted`.
   */
  function $offsetOf(point: Point, among: readonly Shown[], counted: readonly Line[] = among): number | undefined {
    const [key, offset] = reader.$locate(...point)
    const index = among.findIndex(line => line.key === key)
    return index < 0 ? undefined : lineStart(counted, index) + offset
  }

  function $edit(range: LineRange, newer: readonly Shown[]): Changes {
    const selection = $getSelection()
    const focus = $isRangeSelection(selection) ? selection.focus : undefined
    return lines.edit(range, newer, focus && $offsetOf([focus.getNode(), focus.offset], newer))
  }

  /** Returns the index of the line, if the update changed only one text node and left it in place. */
  function $typedLine({ dirtyLeaves, dirtyElements, prevEditorState }: UpdateListenerPayload): number {
    const [key = ''] = dirtyLeaves
    const node = $getNodeByKey(key)
    const isAlone =
      dirtyLeaves.size === 1 && [...dirtyElements].every(([key, isChanged]) => !isChanged || key === 'root')
    if (!isAlone || !$isTextNode(node) || !$getNodeByKey(key, prevEditorState)) return -1
    const [place] = reader.$locate(node, 0)
    const index = shown.findIndex(line => line.key === place)
    return shown[index + 1]?.key === place ? -1 : index
  }

  /** Returns the lines between the unchanged top-level nodes at both ends. */
  function $dirtyRange({ dirtyLeaves, dirtyElements }: UpdateListenerPayload): LineRange {
    let from = 0
    let to = shown.length
    // `setEditorState` marks only the root.
    if (dirtyLeaves.size + dirtyElements.size === 1) return [from, to]
    const keys = $getRoot().getChildrenKeys()
    const isClean = (key: string, index: number): boolean =>
      from < to && shown[index]?.top === key && !dirtyElements.has(key) && !dirtyLeaves.has(key)
    for (const key of keys) {
      if (!isClean(key, from)) break
      while (isClean(key, from)) from++
    }
    for (const key of keys.reverse()) {
      if (!isClean(key, to - 1)) break
      while (isClean(key, to - 1)) to--
    }
    return lines.around(from, to)
  }

  return {
    $show(changes) {
      const [from, to, changed] = changedLines(stored, changes)
      const line = shown[from]
      const parent = line && $getNodeByKey(line.parent)
      // In rich text, a line that is or becomes empty is rebuilt. Only an empty line can be a decorator node, and an
      // empty table cell may be shown in another row.
      const isInline = isPlain
        ? to > from && changed.length > 0
        : isInlineChange(stored, [from, to], changed) && line?.text && changed[0]?.text
      if (!line || !isInline || !$isElementNode(parent) || (isPlain && !valuesEqual(line.block, paragraph)))
        return $rebuild(from, to, changed)
      $patch(parent, $getNodeByKey(line.after), reader.$nodesOf(line, to - from), $inlines(changed))
      lines.replace([from, to], changed, reader.$again(line, changed.length))
    },
    takeRepair() {
      const range = lines.takeInvalid()
      return range && (() => $rebuild(...range, stored.slice(...range)))
    },
    $edits(update) {
      if (update.dirtyElements.size === 0) return []
      const index = $typedLine(update)
      const typed = index < 0 ? [] : reader.$again(shown[index] as Shown)
      if (typed.length === 1) return $edit([index, index + 1], typed)
      const range = $dirtyRange(update)
      const tops = $tops(range)
      const newer = reader.$lines(tops)
      const isRegular =
        isPlain &&
        tops.length === 1 &&
        newer.every((line, i) => line.parent === line.top && line.key !== newer[i + 1]?.key)
      if (!isRegular) lines.invalidate(range)
      // An empty root counts as an empty paragraph.
      if (tops.length === 0) newer.push({ ...lineOf([], paragraph), key: '', parent: 'root', after: '', top: '' })
      return $edit(range, newer)
    },
    $positionOf: (...point) => $offsetOf(point, shown, stored) ?? 0,
    $pointAt(position) {
      const [index, offset] = lineAt(stored, position)
      const line = shown[index] as Shown
      return reader.$pointAt(line, Math.min(offset, line.text.length))
    },
  }
}
