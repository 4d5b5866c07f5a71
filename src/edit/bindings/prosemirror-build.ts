/**
 * Makes valid ProseMirror nodes from any stored lines.
 *
 * A block that does not fit gets the siblings or parents that the schema demands. Failing that, a container is left out
 * and a line becomes plain text. Lines that a full container cannot take move on to its parent.
 */

import { type ContentMatch, Fragment, type Node, type NodeType } from 'prosemirror-model'
import { paragraph } from '../blocks'
import { filler, type Line, lineOf } from '../blocks-lines'
import { squared } from '../blocks-tables'
import { linesIn, type Tree, treesOf } from '../blocks-tree'
import { shownLines } from './prosemirror-lines'
import type { Translator } from './prosemirror-schema'

/** Top-level nodes for some lines. */
export interface Built {
  readonly nodes: Node[]
  /**
   * One entry for each line of `nodes`, including lines that the schema requires but that are not stored. The stored
   * lines that did not fit into the document follow.
   */
  readonly lines: Line[]
  /** The content that may follow; undefined if lines were left over. */
  readonly match: ContentMatch | undefined
}

/** Builds the content of `top` from the point `start`, and completes it if `isLast`. */
export function built(
  schema: Translator,
  stored: readonly Line[],
  top: NodeType,
  start: ContentMatch,
  isLast: boolean,
): Built {
  const lines: Line[] = []

  /** Takes trees from the end of `stack` for as long as they fit. */
  function fill(stack: Tree[], parent: NodeType, from: ContentMatch, isClosed: boolean): [Node[], ContentMatch] {
    const nodes: Node[] = []
    let match = from
    const add = (node: Node): void => {
      nodes.push(node)
      match = match.matchType(node.type) as ContentMatch
    }
    const makeRoom = (node?: Node): boolean => {
      if (node && match.matchType(node.type)) return true
      const missing = match.fillBefore(Fragment.from(node), !node)?.content
      missing?.forEach(add)
      for (const _ of shownLines(schema, missing ?? [], 0)) lines.push(filler())
      return !!missing
    }
    const putBack = (trees: readonly Tree[]): void => {
      for (const tree of [...trees].reverse()) stack.push(tree)
    }
    const wrap = (node: Node, tree: Tree, canWrap: boolean): boolean => {
      const wrapper = canWrap && match.findWrapping(node.type)?.[0]
      if (wrapper) enter(wrapper.create(), [tree])
      return !!wrapper
    }
    const enter = (node: Node, children: readonly Tree[]): void => {
      const inner = [...(schema.shapeOf(node).type === 'table' ? squared(children) : children)].reverse()
      add(node.copy(Fragment.from(fill(inner, node.type, node.type.contentMatch, true)[0])))
      putBack(inner.reverse())
    }
    const addLines = (node: Node | undefined, tree: Tree, canWrap: boolean): boolean => {
      if (!node?.isBlock) return false
      const own = tree.lines as Line[]
      const spans =
        own.length === 1
          ? (own[0] as Line).spans
          : own.flatMap((line, i) => (i > 0 ? [{ text: '\n', marks: {} }, ...line.spans] : line.spans))
      const content = schema.inlineOf(spans, node.type)
      if (!node.type.validContent(content)) return false
      if (!makeRoom(node)) return wrap(node, tree, canWrap)
      add(node.copy(content))
      for (const line of own) lines.push(line)
      return true
    }
    const addPlain = (tree: Tree): boolean =>
      [false, true].some(canWrap =>
        [paragraph.type, ...schema.nodes.keys()].some(type => {
          const node = schema.nodeOf({ type }, parent)
          return node?.isTextblock && addLines(node, { ...tree, type, attrs: {} }, canWrap)
        }),
      )

    for (let tree = stack.pop(); tree; tree = stack.pop()) {
      const node = schema.nodeOf(tree, parent)
      const { children, lines: [line, next] = [] } = tree
      if (children) {
        const holdsBlocks = node?.isBlock && !node.isLeaf && !node.isTextblock
        if (holdsBlocks && makeRoom(node)) enter(node, children)
        else if (!holdsBlocks || !wrap(node, tree, true)) {
          schema.report('block', tree.type)
          putBack(children)
        }
      } else if (line?.text && node?.isBlock && node.isLeaf) {
        // Text typed into a block that was deleted meanwhile ends up before the next line feed.
        putBack([
          { ...paragraph, lines: [filler(line.spans)] },
          { ...tree, lines: [lineOf([], line.block)] },
        ])
      } else if (!addLines(node, tree, !!node && (node.isTextblock || node.isLeaf))) {
        if (tree.type !== paragraph.type) schema.report('block', tree.type)
        if (next) putBack(linesIn(tree).map(line => ({ ...paragraph, lines: [line] })))
        else if (!addPlain(tree)) {
          stack.push(tree)
          break
        }
      }
    }
    if (isClosed) makeRoom()
    if (nodes.length === 0 && parent !== top) lines.push(filler())
    return [nodes, match]
  }

  const stack = treesOf(stored, schema.isCode).reverse()
  const [nodes, match] = fill(stack, top, start, isLast)
  if (stack.length > 0) schema.report('block', paragraph.type)
  return { nodes, lines: lines.concat(stack.reverse().flatMap(linesIn)), match: stack.length > 0 ? undefined : match }
}
