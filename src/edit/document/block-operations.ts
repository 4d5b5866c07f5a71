/**
 * The operations on a tree of blocks. They keep lists and tables valid.
 */

import { isPlainObject, type Json } from '../../codec/value'
import { invariant, show } from '../../core/base/error'
import { checkFunction } from '../../runtime/context'
import { isIndex } from '../../types/sequences/arrays'
import { compact, objectUnit, paragraph, type Shape, type Values } from '../blocks'
import { type Line, lineOf, type Span, sliced } from '../blocks-lines'
import { commonText } from '../blocks-match'
import { isCell, squared } from '../blocks-tables'
import type { Tree } from '../blocks-tree'
import { withLineFeeds } from '../line-endings'
import { checkUrls } from './access'
import { checkDepth } from './limits'
import { itemTypeOf } from './markup'
import { type FormatLine, matchLines } from './match'

/** A block of a document. docs/editors/format.md lists the usual types and attributes. */
export interface DocumentBlock {
  readonly type: string
  readonly attrs: Readonly<Record<string, Json>>
  /** The text, with a line feed between lines. An inline object is the character U+FFFC. */
  readonly text: string
  /** The blocks inside a container, such as the items of a list. Other blocks have none. */
  readonly children: readonly DocumentBlock[]
}

/**
 * A block to insert. A string is its text, and gets the type that fits: a paragraph, an item or a cell. An array is a
 * table row.
 *
 * An object has `type` and `attrs`, with either `text` or `children`. Pass an existing block to copy it with its marks.
 */
export type NewBlock =
  | string
  | readonly NewBlock[]
  | {
      /** Default: the type that fits. */
      readonly type?: string
      readonly attrs?: Readonly<Record<string, Json>>
      readonly text?: string
      readonly children?: readonly NewBlock[]
    }

/** The operations that `changeBlocks` passes to its callback. Each one sees the result of those before it. */
export interface BlocksEdit {
  /** The top-level blocks. */
  readonly blocks: readonly DocumentBlock[]
  /** Returns the first block at any depth that passes a test, outermost first. Throws if there is none. */
  readonly find: (test: (block: DocumentBlock) => boolean) => DocumentBlock
  /** Inserts a block before another one, in the same container. Returns the new block. */
  readonly insertBefore: (block: DocumentBlock, content: NewBlock) => DocumentBlock
  /** Inserts a block after another one, in the same container. Returns the new block. */
  readonly insertAfter: (block: DocumentBlock, content: NewBlock) => DocumentBlock
  /** Adds a block at the end of a container, or of the document. Returns the new block. */
  readonly append: (content: NewBlock, container?: DocumentBlock) => DocumentBlock
  /** Splits a block, such as a paragraph or a list item, at an offset in its text. Returns the second part. */
  readonly split: (block: DocumentBlock, offset: number) => DocumentBlock
  /**
   * Changes the type, attributes or text of a block. Other attributes stay, unless the type changes; null removes one.
   */
  readonly update: (block: DocumentBlock, change: Partial<Pick<DocumentBlock, 'type' | 'attrs' | 'text'>>) => void
  /** Puts a block into a new container, such as `blockquote` or `bulletList`. Returns the container. */
  readonly wrap: (block: DocumentBlock, type: string) => DocumentBlock
  /** Replaces a quote, a list or another container with its content. */
  readonly unwrap: (container: DocumentBlock) => void
  /** Removes a block, and the containers that become empty. A cell is emptied instead. */
  readonly remove: (block: DocumentBlock) => void
}

/** A block that can be edited. */
interface Node extends DocumentBlock {
  type: string
  attrs: Values
  children: Node[]
}

const isText = (type: string): boolean => /^(paragraph|heading|codeBlock)$/.test(type)
const isAtom = (type: string): boolean => /^(horizontalRule|image|video)$/.test(type)
const isPart = (type: string): boolean => /^(listItem|taskItem|tableRow|tableCell|tableHeader)$/.test(type)
const isContainer = (type: string): boolean => isPart(type) || /^(blockquote|table)$/.test(type) || !!itemTypeOf(type)

/** Returns the type that the children of a container must have, if there is one. */
function partOf(type: string): string | undefined {
  return type === 'table' ? 'tableRow' : type === 'tableRow' ? 'tableCell' : itemTypeOf(type)
}

/** The lines of each block that is not a container. */
const ownLines = /* @__PURE__ */ new WeakMap<Node, Line[]>()

function nodeOf({ type, attrs = {} }: Shape, children: Node[], lines?: Line[]): Node {
  const node: Node = {
    type,
    attrs,
    get text() {
      return (ownLines.get(node) ?? node.children).map(part => part.text).join('\n')
    },
    children,
  }
  if (lines) ownLines.set(node, lines)
  return node
}

/** Returns the block for a stored tree. Each line has itself as its key. */
export function storedNode(tree: Tree): Node {
  const children = tree.type === 'table' && tree.children ? squared(tree.children) : tree.children
  return nodeOf(
    tree,
    children?.map(storedNode) ?? [],
    tree.lines?.map(line => ({ ...line, key: line })),
  )
}

/** Returns the current content of a block. */
export function treeOf(node: Node): Tree {
  const shape = compact<Shape>({ type: node.type, attrs: node.attrs })
  const lines = ownLines.get(node)
  return lines ? { ...shape, lines } : { ...shape, children: node.children.map(treeOf) }
}

function plainLines(text: string): Line[] {
  return withLineFeeds(text)
    .split('\n')
    .map(text => lineOf(text ? [{ text, marks: {} }] : [], paragraph))
}

/** Returns attributes without those that are null or undefined. */
function withoutNulls(values: object): Values {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== null && value !== undefined))
}

/** Returns a line with another text. Kept text keeps its marks, and new text gets those that it replaces or follows. */
function withText(line: Line, text: string): Line {
  let from = 0
  let to = 0
  const spans = commonText(line.text, text).flatMap<Span>(([start, at, length]) => {
    const source = start > from ? from : Math.max(from - 1, 0)
    const { embed: _, ...marks } = sliced(line.spans, source, source + 1)[0]?.marks ?? {}
    // Each U+FFFC in the new text stands for the next inline object of the text that it replaces.
    const objects = sliced(line.spans, from, start).flatMap(span =>
      (span.text.match(/\ufffc/g) ?? []).map(text => ({ ...span, text })),
    )
    const parts = text.slice(to, at).match(/\ufffc|[^\ufffc]+/g) ?? []
    const added = parts.map(part => (part === objectUnit && objects.shift()) || { text: part, marks })
    from = start + length
    to = at + length
    return [...added, ...sliced(line.spans, start, from)]
  })
  return { ...line, text, spans }
}

/** Returns the operations on the children of `root`. `name` is that of the document, for errors. */
export function blocksEdit(name: string, root: Node): BlocksEdit {
  const parents = new Map<Node, Node>()
  const refuseUnless = (fact: unknown, problem: () => string): void =>
    invariant(!!fact, 'argument', () => `${name}: ${problem()}`)

  function adopt(node: Node, parent: Node): Node {
    parents.set(node, parent)
    for (const child of node.children) adopt(child, node)
    return node
  }
  for (const child of root.children) adopt(child, root)

  /** Returns a block and its containers, innermost first. */
  function ancestry(block: DocumentBlock): [node: Node, parent: Node, ...others: Node[]] {
    const all = [block as Node]
    for (let parent = parents.get(block as Node); parent; parent = parents.get(parent)) all.push(parent)
    refuseUnless(all.at(-1) === root, () => `expected a block of this recipe that is not removed, got ${show(block)}.`)
    return all as [Node, Node]
  }

  function checkFits(type: unknown, parent: Node): void {
    const part = partOf(parent.type)
    refuseUnless(type && typeof type === 'string', () => `expected the type of a block, got ${show(type)}.`)
    refuseUnless(part ? type === part || (isCell(part) && isCell(`${type}`)) : !isPart(`${type}`), () => {
      return `a ${type} cannot be directly inside a ${parent.type}. Use ${part ? `a ${part}` : 'a list or table'}.`
    })
  }

  function checkChange(change: unknown): void {
    const { attrs = {}, text = '', children = [] } = Object(change)
    const isValid = isPlainObject(change) && isPlainObject(attrs) && typeof text === 'string' && Array.isArray(children)
    refuseUnless(isValid, () => `expected a block such as { type, attrs, text }, got ${show(change)}.`)
    const unknown = Object.keys(change as object).find(key => !/^(type|attrs|text|children)$/.test(key))
    refuseUnless(!unknown, () => `a block has no property ${show(unknown)}. Use type, attrs, text or children.`)
    checkUrls(name, attrs)
  }

  /** Returns the blocks for new content: several if the text of a paragraph or heading has line feeds. */
  function created(content: NewBlock, parent: Node, depth: number): Node[] {
    const given =
      typeof content === 'string' ? { text: content } : Array.isArray(content) ? { children: content } : content
    checkChange(given)
    checkDepth(name, depth)
    const isHeader = parent.children.length > 0 && parent.children.every(cell => cell.type === 'tableHeader')
    const fitting = isHeader ? 'tableHeader' : (partOf(parent.type) ?? 'paragraph')
    const { type = fitting, attrs = {}, text = '', children = [] } = given as Partial<Node>
    checkFits(type, parent)
    const shape = compact<Shape>({ type, attrs: withoutNulls(attrs) })
    refuseUnless(children.length === 0 || !(isText(type) || isAtom(type)), () => `a ${type} cannot have children.`)
    refuseUnless(!text || !isAtom(type), () => `a ${type} cannot have text.`)
    // A copy of a block has its marks and inline objects.
    const copied = ownLines.get(content as Node)?.map(line => lineOf(line.spans, paragraph))
    if (copied) return [nodeOf(shape, [], copied)]
    if (type === 'codeBlock') return [nodeOf(shape, [], plainLines(text))]
    if (!isContainer(type) && children.length === 0) return plainLines(text).map(line => nodeOf(shape, [], [line]))
    const node = nodeOf(shape, [])
    node.children = (children.length > 0 ? children : [text]).flatMap(child => created(child, node, depth + 1))
    refuseUnless(children.length === 0 || !text || text === node.text, () => {
      return `a ${type} cannot have both text and children. Pass the text as its first child.`
    })
    return [node]
  }

  function replace(parent: Node, index: number, count: number, nodes: Node[]): Node {
    for (const node of parent.children.slice(index, index + count)) parents.delete(node)
    // Makes a new array, because the caller may be looping over the old one.
    parent.children = parent.children.slice(0, index).concat(nodes, parent.children.slice(index + count))
    for (const node of nodes) adopt(node, parent)
    return nodes[0] as Node
  }

  /** Replaces a block with `nodes`, which may include the block itself. */
  function substitute(node: Node, nodes: Node[]): Node {
    const parent = parents.get(node) as Node
    return replace(parent, parent.children.indexOf(node), 1, nodes)
  }

  function insert(block: DocumentBlock, content: NewBlock, step: 0 | 1): Node {
    const [node, parent, ...others] = ancestry(block)
    return replace(parent, parent.children.indexOf(node) + step, 0, created(content, parent, others.length))
  }

  function splitOff(node: Node, offset: number): Node {
    refuseUnless(!/^table/.test(node.type) && !isAtom(node.type), () => `cannot split a ${node.type}.`)
    const lines = ownLines.get(node)
    const parts = lines ?? node.children
    let index = 0
    let left = offset
    while (left > (parts[index] as Line).text.length) left -= (parts[index++] as Line).text.length + 1
    // The second part of a ticked item is a new task.
    const { checked: _, ...attrs } = node.attrs
    if (!lines) {
      const moved = node.children.splice(index + 1)
      return nodeOf({ ...node, attrs }, [splitOff(node.children[index] as Node, left), ...moved])
    }
    const line = lines[index] as Line
    refuseUnless(!/^[\udc00-\udfff]/.test(line.text.slice(left)), () => `the offset ${offset} is inside a character.`)
    const first = left < line.text.length ? lineOf(sliced(line.spans, 0, left), paragraph) : line
    const second = left > 0 || first === line ? lineOf(sliced(line.spans, left, line.text.length), paragraph) : line
    ownLines.set(node, [...lines.slice(0, index), first])
    return nodeOf(node, [], [second, ...lines.slice(index + 1)])
  }

  function setText(block: Node, text: string): void {
    let node = block
    while (node.children.length === 1) node = node.children[0] as Node
    const older = ownLines.get(node) ?? []
    const newer = plainLines(text)
    const canHold = older.length > 0 && !isAtom(node.type) && (newer.length === 1 || node.type === 'codeBlock')
    refuseUnless(canHold, () => `cannot set this text of a ${node.type}. Set one line of one block, or use split.`)
    if (older.length + newer.length > 2) matchLines(older as FormatLine[], newer as FormatLine[])
    ownLines.set(node, older.length + newer.length > 2 ? newer : [withText(older[0] as Line, text)])
  }

  function remove(block: DocumentBlock): void {
    const [node, parent] = ancestry(block)
    const isLast = parent.children.length === 1
    if (isCell(node.type)) replace(node, 0, node.children.length, created('', node, 0))
    else if (isLast && parent !== root) remove(parent)
    else substitute(node, isLast ? created('', root, 0) : [])
  }

  return {
    get blocks() {
      return root.children
    },
    find(test) {
      checkFunction('find', test)
      const found = (node: Node): Node | undefined => {
        for (const child of node.children) {
          const match = test(child) ? child : found(child)
          if (match) return match
        }
        return undefined
      }
      const block = found(root)
      refuseUnless(block, () => 'no block passes the test of find. Check it, or read the blocks again.')
      return block as Node
    },
    insertBefore: (block, content) => insert(block, content, 0),
    insertAfter: (block, content) => insert(block, content, 1),
    append(content, container = root) {
      const last = ancestry(container)[0].children.at(-1)
      refuseUnless(last, () => `cannot append to a ${container.type}. Use insertAfter.`)
      // An empty document has one empty paragraph, which the first block replaces.
      const isEmpty = container === root && root.children.length === 1 && last?.type === 'paragraph' && !last.text
      return isEmpty ? replace(root, 0, 1, created(content, root, 0)) : insert(last as Node, content, 1)
    },
    split(block, offset) {
      const [node, parent] = ancestry(block)
      refuseUnless(isIndex(offset, node.text.length), () => {
        return `expected an offset from 0 to ${node.text.length}, got ${show(offset)}.`
      })
      return replace(parent, parent.children.indexOf(node) + 1, 0, [splitOff(node, offset)])
    },
    update(block, change) {
      const [node, parent] = ancestry(block)
      checkChange(change)
      const { type = node.type, attrs, text } = change
      if (text !== undefined) setText(node, text)
      const kept = type === node.type || isCell(type) ? node.attrs : {}
      if (type !== node.type) {
        checkFits(type, parent)
        const was = partOf(node.type)
        const part = partOf(type)
        const isAlike =
          node.children.length > 0
            ? !isText(type) && !isAtom(type) && (was === part || (itemTypeOf(type) && itemTypeOf(node.type)))
            : !isContainer(type) && !(isAtom(type) && node.text)
        refuseUnless(isAlike, () => `cannot turn a ${node.type} into a ${type}. Use wrap, unwrap or remove.`)
        if (part && part !== was) for (const item of node.children) Object.assign(item, { type: part, attrs: {} })
      }
      Object.assign(node, { type, attrs: withoutNulls({ ...kept, ...attrs }) })
      // Only code has several lines in one block.
      const lines = ownLines.get(node) ?? []
      if (type === 'codeBlock' || lines.length < 2) return
      ownLines.set(node, lines.slice(0, 1))
      substitute(node, [node, ...lines.slice(1).map(line => nodeOf(node, [], [line]))])
    },
    wrap(block, type) {
      const [node, parent, ...others] = ancestry(block)
      refuseUnless(!isText(type) && !isAtom(type), () => `a ${type} cannot have children. Use update.`)
      checkFits(type, parent)
      const around = (type: string, depth: number): Node => {
        const part = partOf(type)
        checkDepth(name, depth)
        return nodeOf({ type }, [part ? around(part, depth + 1) : node])
      }
      refuseUnless(!isPart(node.type), () => `cannot wrap a ${node.type}. Wrap its content or its container.`)
      return substitute(node, [around(type, others.length + 1)])
    },
    unwrap(container) {
      const [node] = ancestry(container)
      refuseUnless(node.children.length > 0 && !isPart(node.type), () => `cannot unwrap a ${node.type}.`)
      const content = (child: Node): Node[] => (isPart(child.type) ? child.children.flatMap(content) : [child])
      substitute(node, node.children.flatMap(content))
    },
    remove,
  }
}
