/**
 * Turns lines into nested blocks, and back.
 */

import { type Block, compact, type Parent, sharedDepth } from './blocks'
import type { Line } from './blocks-lines'

/** A container has children. Any other block has one line, or several if it is code. */
export type Tree<L = Line> = Parent & { readonly children?: Tree<L>[]; readonly lines?: L[] }

/** Nests lines. A container has the attributes that its first line gives it. */
export function treesOf(lines: readonly Line[], isCode = (type: string): boolean => type === 'codeBlock'): Tree[] {
  const roots: Tree[] = []
  const open: Tree[] = []
  const siblings = (): Tree[] => open.at(-1)?.children ?? roots
  for (const line of lines) {
    const { type, attrs, id, parents = [], separate }: Block & Parent = line.block
    const shape = compact<Parent>({ type, attrs, id })
    open.length = sharedDepth(open, line.block)
    for (const parent of parents.slice(open.length)) {
      const tree = Object.assign({}, parent, { children: [] })
      siblings().push(tree)
      open.push(tree)
    }
    const last = siblings().at(-1)
    if (last?.lines && last.type === shape.type && !separate && isCode(shape.type)) {
      last.lines.push(line)
      // A first line that was added concurrently lacks a new attribute, such as the language.
      if (!last.attrs) Object.assign(last, shape)
    } else siblings().push(Object.assign(shape, { lines: [line] }))
  }
  return roots
}

/**
 * Returns the lines of trees, each with its block.
 *
 * `opens` counts the containers that explicitly start at a line. The count begins only at a list item, or at a
 * container that follows one of the same type. Otherwise two users who split the first item of a list would each start
 * a list.
 */
export function linesOf<L>(
  trees: readonly Tree<L>[],
  isCode = (type: string): boolean => type === 'codeBlock',
): (readonly [L, Block])[] {
  const all: (readonly [L, Block])[] = []
  let opens = 0
  const visit = (siblings: readonly Tree<L>[], parents: readonly Parent[]): void =>
    siblings.forEach(({ children, lines = [], type, attrs, id }, i) => {
      const isRepeated = siblings[i - 1]?.type === type
      if (children?.length) {
        if (opens > 0 || isRepeated || type.endsWith('Item')) opens++
        visit(children, [...parents, compact<Parent>({ type, attrs, id })])
      }
      lines.forEach((line, j) => {
        const separate = !j && isRepeated && isCode(type)
        all.push([line, compact<Block & Parent>({ type, attrs, id, parents, opens, separate })])
        opens = 0
      })
    })
  visit(trees, [])
  return all
}

/** Returns the lines inside a tree. */
export function linesIn(tree: Tree): Line[] {
  const all: Line[] = []
  const visit = ({ children, lines = [] }: Tree): void => {
    if (children) children.forEach(visit)
    else for (const line of lines) all.push(line)
  }
  visit(tree)
  return all
}
