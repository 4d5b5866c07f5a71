/**
 * Reads Lexical nodes as lines, and translates between points and offsets in those lines.
 */

import {
  $getNodeByKey,
  $isDecoratorNode,
  $isElementNode,
  $isLineBreakNode,
  $isRootOrShadowRoot,
  $isTextNode,
  type ElementNode,
  type LexicalNode,
} from 'lexical'
import { objectUnit, paragraph, type Values } from '../blocks'
import { type Line, lineOf, type Span } from '../blocks-lines'
import { linesOf, type Tree } from '../blocks-tree'
import { $marksOf, $propertiesOf, $shapeOf, $typeOf, $wrapperMarks } from './lexical-shapes'

/**
 * Where a line is: in the node `parent` after its child `after`, within the top-level node `top`. `key` joins the first
 * two.
 */
interface LineLocation {
  readonly key: string
  readonly parent: string
  readonly after: string
  readonly top: string
}

/** A line of the editor. */
export type Shown = Line & LineLocation

type Content = LineLocation & { readonly spans: Span[] }

/** A node, and an offset among its characters or children. */
export type Point = readonly [node: LexicalNode, offset: number]

/** All functions need an active editor state. */
export interface LexicalReader {
  /** Reads top-level nodes. */
  readonly $lines: (nodes: readonly LexicalNode[]) => Shown[]
  /** Reads `count` lines of one block again. */
  readonly $again: (first: Shown, count?: number) => Shown[]
  /** Returns the inline nodes of `count` lines of one block, and the line breaks between them. */
  readonly $nodesOf: (first: LineLocation, count?: number) => LexicalNode[]
  /** Returns the key of a point's line, and the offset in it. */
  readonly $locate: (...point: Point) => readonly [key: string, offset: number]
  readonly $pointAt: (line: LineLocation, offset: number) => Point
}

/** A decorator's parent outweighs its own `isInline`, since editors disagree on whether images are inline. */
function $isBlock(node: LexicalNode | null | undefined): boolean {
  if (!$isDecoratorNode(node)) return $isElementNode(node) && !node.isInline()
  const parent = node.getParentOrThrow()
  const holdsText = parent.isInline() || /^(paragraph|heading|quote|listitem|code)$/.test($typeOf(parent))
  return $isRootOrShadowRoot(parent) || !(holdsText || node.isInline())
}

function $size(node: LexicalNode): number {
  if ($isElementNode(node)) return node.getChildren().reduce((sum, child) => sum + $size(child), 0)
  return $isTextNode(node) ? node.getTextContentSize() : 1
}

/** With `hasBreaks`, the field can hold line breaks inside a block. Otherwise they end a line, as they do in code. */
export function lexicalReader(hasBreaks: boolean): LexicalReader {
  const $isLineFeed = (node: LexicalNode): boolean =>
    $isLineBreakNode(node) && (!hasBreaks || $typeOf(node.getParentOrThrow()) === 'code')
  const $endsLine = (node: LexicalNode): boolean => $isLineFeed(node) || $isBlock(node)
  const locationOf = (top: string, parent: string, after = ''): LineLocation => ({
    top,
    parent,
    after,
    key: `${parent} ${after}`,
  })

  function $nodesOf({ parent, after }: LineLocation, count = 1): LexicalNode[] {
    const nodes: LexicalNode[] = []
    const element = $getNodeByKey(parent)
    let node = after ? $getNodeByKey(after)?.getNextSibling() : $isElementNode(element) && element.getFirstChild()
    for (let left = count; node && !($endsLine(node) && --left === 0); node = node.getNextSibling()) nodes.push(node)
    return nodes
  }

  function $contents(start: LineLocation, nodes: readonly LexicalNode[]): Content[] {
    let line: Content = { ...start, spans: [] }
    const lines = [line]
    const begin = (location: LineLocation): void => {
      line = { ...location, spans: [] }
      lines.push(line)
    }
    const $add = (node: LexicalNode, outer: Values): void => {
      if ($isElementNode(node))
        for (const child of node.getChildren()) $add(child, { ...outer, ...$wrapperMarks(node, outer) })
      else if ($isLineFeed(node)) begin(line)
      else if (!$isTextNode(node)) line.spans.push({ text: objectUnit, marks: { ...outer, embed: $shapeOf(node) } })
      else
        for (const [i, text] of node.getTextContent().split('\n').entries()) {
          // The lines that come from one text node share a location until they are redrawn.
          if (i > 0) begin(line)
          if (text) line.spans.push({ text, marks: { ...outer, ...$marksOf(node) } })
        }
    }
    for (const node of nodes) {
      if ($isLineFeed(node)) begin(locationOf(start.top, start.parent, node.getKey()))
      else $add(node, {})
    }
    return lines
  }

  function $addTree(trees: Tree<Content>[], node: LexicalNode, top: string): void {
    const type = $typeOf(node)
    const shape = $shapeOf(node)
    const nodes = $isElementNode(node) ? node.getChildren() : []
    const isContainer = nodes.some($isBlock) || type === 'tablecell'
    const last = trees.at(-1)
    // Lexical nests a list in an item of its own, and has a quote for each paragraph.
    const joins =
      type === 'quote' ? last?.type === 'blockquote' : type === 'listitem' && nodes[0] && $typeOf(nodes[0]) === 'list'
    const children = (joins && last?.children) || []
    let start = 0
    for (let end = 0; end <= nodes.length; end++) {
      const child = nodes[end]
      if (child && !$isBlock(child)) continue
      if (end > start || nodes.length === 0) {
        const lines = $contents(locationOf(top, node.getKey(), nodes[start - 1]?.getKey()), nodes.slice(start, end))
        children.push({ ...(isContainer ? paragraph : shape), lines })
      }
      if (child) $addTree(children, child, top)
      start = end + 1
    }
    if (children === last?.children) return
    if (type === 'quote') trees.push({ type: 'blockquote', children })
    else if (type === 'listitem') {
      const { checked } = $propertiesOf(node)
      trees.push({ type: checked === undefined ? 'listItem' : 'taskItem', attrs: checked ? { checked } : {}, children })
    } else if (isContainer && type !== 'paragraph' && type !== 'heading') trees.push({ ...shape, children })
    else for (const child of children) trees.push(child)
  }

  function $locate(node: LexicalNode, offset: number): readonly [string, number] {
    if (!$isElementNode(node) && $isBlock(node)) return [locationOf('', node.getKey()).key, 0]
    let parent = $isElementNode(node) ? node : node.getParentOrThrow()
    let before = parent === node ? parent.getChildAtIndex(offset - 1) : node.getPreviousSibling()
    let length = parent === node ? 0 : offset
    if (parent === node && (!before || $isBlock(before))) {
      const next = parent.getChildAtIndex(offset)
      if (next && $isBlock(next)) return $locate(next, 0)
      if (before && !next) return $locate(before, $isElementNode(before) ? before.getChildrenSize() : 0)
    }
    for (; ; parent = parent.getParentOrThrow()) {
      const isInline = parent.isInline()
      for (; before && (isInline || !$endsLine(before)); before = before.getPreviousSibling()) length += $size(before)
      if (!isInline) return [locationOf('', parent.getKey(), before?.getKey()).key, length]
      before = parent.getPreviousSibling()
    }
  }

  const $beside = (node: LexicalNode, side: number): Point => [
    node.getParentOrThrow(),
    node.getIndexWithinParent() + side,
  ]

  function $pointIn(nodes: readonly LexicalNode[], offset: number): Point | undefined {
    let left = offset
    for (const [i, node] of nodes.entries()) {
      const size = $size(node)
      if ($isTextNode(node) && left <= size) return [node, left]
      if (left < size || i === nodes.length - 1)
        return ($isElementNode(node) && $pointIn(node.getChildren(), left)) || $beside(node, Math.sign(left))
      left -= size
    }
    return undefined
  }

  return {
    $nodesOf,
    $locate,
    $lines(nodes) {
      const trees: Tree<Content>[] = []
      for (const node of nodes) $addTree(trees, node, node.getKey())
      return linesOf(trees).map(([line, block]) => ({ ...lineOf(line.spans, block), ...line }))
    },
    $again: (first, count) =>
      $contents(first, $nodesOf(first, count)).map(line => ({ ...line, ...lineOf(line.spans, first.block) }) as Shown),
    $pointAt(line, offset) {
      const node = $getNodeByKey(line.after || line.parent) as ElementNode
      return (
        $pointIn($nodesOf(line), offset) ??
        (line.after ? $beside(node, 1) : $isElementNode(node) ? [node, 0] : $beside(node, 0))
      )
    },
  }
}
