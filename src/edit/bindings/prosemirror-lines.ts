/**
 * Reads ProseMirror nodes as lines that know their position.
 */

import { Fragment, type Node } from 'prosemirror-model'
import { countLeading } from '../../core/collections/arrays'
import type { Block } from '../blocks'
import { type Line, lineOf } from '../blocks-lines'
import { linesOf, type Tree } from '../blocks-tree'
import type { Translator } from './prosemirror-schema'

/** A line of the editor. Its text and marks are read only when the user edits it. */
export interface ShownLine {
  readonly block: Block
  /** The position of its content; for a node without text, one past the start of the node. */
  at: number
  readonly content: Fragment
  /** The node that the line is in. Its content may be out of date. */
  readonly node: Node
}

type LineLocation = Pick<ShownLine, 'at' | 'content' | 'node'>

export function shownLine({ at, content, node }: LineLocation, block: Block): ShownLine {
  return { block, at, content, node }
}

/** Reads the text and marks of a line. */
export function readLine(schema: Translator, { content, block }: ShownLine, key?: unknown): Line {
  const { text, spans } = lineOf(schema.spansOf(content), block)
  return { text, spans, block, key }
}

/** Reads blocks that start at a position. */
export function shownLines(schema: Translator, blocks: readonly Node[], start: number): ShownLine[] {
  const trees = (nodes: readonly Node[], from: number): Tree<LineLocation>[] => {
    let next = from + 1
    return nodes.map(node => {
      const at = next
      next += node.nodeSize
      // `node.children` needs prosemirror-model 1.24.
      if (isContainer(node)) return Object.assign(schema.shapeOf(node), { children: trees(node.content.content, at) })
      return Object.assign(schema.shapeOf(node), { lines: linesInside(node, at) })
    })
  }
  return linesOf(trees(blocks, start), schema.isCode).map(([location, block]) => shownLine(location, block))
}

/** Splits the content of a block at its line feeds. */
function linesInside(node: Node, start: number): LineLocation[] {
  if (!node.content.content.some(({ text }) => text?.includes('\n')))
    return [{ at: start, content: node.content, node }]
  const lines: Node[][] = [[]]
  for (const child of node.content.content)
    if (!child.text) lines.at(-1)?.push(child)
    else
      child.text.split('\n').forEach((text, i) => {
        if (i > 0) lines.push([])
        if (text) lines.at(-1)?.push(node.type.schema.text(text, child.marks))
      })
  let next = start
  return lines.map(nodes => {
    const line = { at: next, content: Fragment.from(nodes), node }
    next += line.content.size + 1
    return line
  })
}

/** Returns true for a node that holds blocks. */
export function isContainer(node: Node): boolean {
  return !!node.firstChild?.isBlock
}

/** Returns one character for each position of inline content. */
export function unitsOf({ content }: Fragment): string {
  return content.reduce((text, node) => text + (node.text ?? '\0'.repeat(node.nodeSize)), '')
}

/** Returns the position at which a line ends. */
export function endOf(line: ShownLine): number {
  return line.at + line.content.size
}

/** Returns the position of an offset in a line. An inline node is one character, whatever its size. */
export function positionIn({ at, content }: ShownLine, offset: number): number {
  let position = offset
  content.forEach((node, start) => {
    if (!node.isText && start < position) position += node.nodeSize - 1
  })
  return at + Math.min(position, content.size)
}

/** Returns the index of the line at or after a position. */
export function lineIndex(lines: readonly ShownLine[], position: number): number {
  const before = countLeading(lines, line => endOf(line) < position)
  return Math.min(before, lines.length - 1)
}

/** Returns the line at or after a position, and the offset in it. */
export function lineAround(lines: readonly ShownLine[], position: number): readonly [index: number, offset: number] {
  const index = lineIndex(lines, position)
  const { at, content } = lines[index] as ShownLine
  let offset = 0
  content.forEach((node, start) => {
    offset += Math.max(Math.min(position - at - start, node.text?.length ?? 1), 0)
  })
  return [index, offset]
}
