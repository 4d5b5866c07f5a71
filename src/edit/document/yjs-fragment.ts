/** Converts a `Y.XmlFragment` of ProseMirror or Tiptap to blocks, without their schema. */

import { XmlElement, type XmlFragment, XmlText } from 'yjs'
import { isPlainObject, type Json } from '../../codec/value'
import { asSet, compact, filtered, objectUnit, paragraph, type Shape, type Values } from '../blocks'
import type { Span } from '../blocks-lines'
import { isCell } from '../blocks-tables'
import type { Tree } from '../blocks-tree'
import { checkDepth } from './limits'
import { dropOrThrow, inside, nameAt, type YjsPosition } from './yjs-dropped'
import { fitted } from './yjs-tables'
import { keepsMark, linesFor, opsOf, type TextOp } from './yjs-text'
import { attributesOf, dropAttributes, jsonOf } from './yjs-values'

const usualNames = { strong: 'bold', em: 'italic', strikethrough: 'strike', 'orderedList.order': 'start' }
const usualTextTypes: readonly string[] = ['paragraph', 'heading', 'codeBlock']
const usualContainers = /^(blockquote|(bullet|ordered|task)List|table)$/

/** Returns a test for the parts of a fragment that hold inline content. It looks at all elements of the same type. */
function inlineTest(name: string, root: XmlFragment, nameOf: (own: string) => string): (part: XmlFragment) => boolean {
  const typeOf = (part: XmlFragment): string => (part === root ? '' : nameOf((part as XmlElement).nodeName))
  const childTypes = new Map<string, Set<string>>()
  const withText = new Set(usualTextTypes)
  const visit = (parent: XmlFragment, depth: number): void => {
    const type = typeOf(parent)
    const children = childTypes.get(type) ?? new Set()
    childTypes.set(type, children)
    for (const node of parent.toArray()) {
      if (node instanceof XmlText) withText.add(type)
      if (!(node instanceof XmlElement)) continue
      checkDepth(name, depth)
      children.add(typeOf(node))
      visit(node, depth + 1)
    }
  }
  visit(root, 0)
  const childrenOf = (type: string): string[] => [...(childTypes.get(type) ?? [])]
  const isBlock = (type: string): boolean => usualTextTypes.includes(type) || usualContainers.test(type)
  const candidates = [...childTypes.keys()].filter(type => !childrenOf(type).some(isBlock))
  const inlineTypes = new Set(['hardBreak', ...candidates.filter(type => withText.has(type)).flatMap(childrenOf)])
  // The root and the usual containers may hold an image as a block, even if another one is inline.
  const hasInlineNodes = (type: string): boolean =>
    type !== '' && !isBlock(type) && childrenOf(type).some(child => inlineTypes.has(child))
  const found = new Set([...usualTextTypes, ...candidates.filter(type => withText.has(type) || hasInlineNodes(type))])
  return part => part.length === 0 || found.has(typeOf(part))
}

/** Returns the blocks of a fragment. `names` is the option of the editor binding. */
export function fragmentTrees(root: XmlFragment, start: YjsPosition, names?: Readonly<Record<string, string>>): Tree[] {
  const renamed = new Map(Object.entries({ ...usualNames, ...names }))
  const nameOf = (own: string): string => renamed.get(own) ?? own.replace(/_(.)/g, (_, letter) => letter.toUpperCase())
  const isInline = inlineTest(nameAt(start), root, nameOf)
  const tables: YjsPosition[] = []
  // A null attribute stays, because the schema may have another default.
  const attrsOf = (type: string, attrs: Values): Values =>
    Object.fromEntries(Object.entries(attrs).map(([key, value]) => [renamed.get(`${type}.${key}`) ?? key, value]))

  function marksOf({ attributes, at }: TextOp): Values {
    const marks = new Map<string, Json[]>()
    for (const [key, given] of Object.entries(attributes)) {
      // Marks that may overlap have a hash of their attributes in their name.
      const type = nameOf(key.replace(/--[a-zA-Z0-9+/=]{8}$/, ''))
      if (!keepsMark(type, at, key)) continue
      const attrs = isPlainObject(given) ? attrsOf(type, given as Values) : undefined
      const keys = Object.keys(attrs ?? {}).join()
      const values = marks.get(type) ?? []
      values.push(attrs ? (type === 'link' && keys === 'href' && attrs.href) || !keys || attrs : given)
      marks.set(type, values)
    }
    return Object.fromEntries([...marks].map(([type, all]) => [type, all.length > 1 ? asSet(all) : (all[0] as Json)]))
  }

  function shapeOf(element: XmlElement, at: YjsPosition, content: Span[] = []): Shape {
    const type = nameOf(element.nodeName)
    const all = attrsOf(type, jsonOf(attributesOf(element), at) as Values)
    // A cell with a stored span counts as merged, and then concurrent edits cannot rely on its column.
    const attrs = filtered(all, (key, value) => !(isCell(type) && /^(col|row)span$/.test(key) && value === 1))
    return compact<Shape>({ type, attrs: { ...attrs, ...compact<Values>({ $content: content as never }) } })
  }

  function spansOf(node: unknown, at: YjsPosition): Span[] {
    if (node instanceof XmlElement)
      return [{ text: objectUnit, marks: { embed: shapeOf(node, at, spansIn(node, at)) } }]
    if (!(node instanceof XmlText)) return dropOrThrow(at, 'node', 'a Y.XmlHook or another unknown node') ?? []
    dropAttributes(node, at)
    return opsOf(node, at).flatMap(op =>
      typeof op.insert === 'string'
        ? { text: op.insert, marks: marksOf(op) }
        : (dropOrThrow(op.at, 'embed', 'an embed in a Y.XmlText') ?? []),
    )
  }

  function spansIn(parent: XmlFragment, at: YjsPosition): Span[] {
    return parent.toArray().flatMap((node, i) => spansOf(node, inside(at, i)))
  }

  function contentOf(parent: XmlFragment, at: YjsPosition): Pick<Tree, 'lines' | 'children'> {
    if (isInline(parent)) return { lines: linesFor(spansIn(parent, at)) }
    const children = parent.toArray().flatMap<Tree>((node, i) => {
      const own = inside(at, i)
      if (node instanceof XmlElement) return treeOf(node, own)
      const spans = spansOf(node, own)
      return spans.length > 0 ? { ...paragraph, lines: linesFor(spans) } : []
    })
    return children.length > 0 ? { children } : { lines: linesFor([]) }
  }

  function treeOf(element: XmlElement, at: YjsPosition): Tree {
    const shape = shapeOf(element, at)
    if (shape.type === 'table') tables.push(at)
    return { ...shape, ...contentOf(element, at) }
  }

  const content = contentOf(root, start)
  return fitted(content.children ?? [{ ...paragraph, ...content }], start, tables)
}
