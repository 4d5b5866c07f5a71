/**
 * Reads what the editor bindings of Yjs store as blocks: a `Y.XmlFragment` of ProseMirror or Tiptap, and a `Y.Text` of
 * Quill.
 */

import { AbstractType, XmlElement, type XmlFragment, XmlText, type Text as YText } from 'yjs'
import { isPlainObject, type Json } from '../../codec/value'
import { invariant } from '../../core/base/error'
import { asSet, type Block, compact, objectUnit, type Parent, paragraph, type Shape, type Values } from '../blocks'
import { type Line, lineOf, type Span } from '../blocks-lines'
import { type Tree, treesOf } from '../blocks-tree'
import { withLineFeeds } from '../line-endings'
import { checkDepth } from './access'
import { withoutNulls } from './block-operations'

type Op = { readonly insert: unknown; readonly attributes?: Values }

/** Returns the operations of a text. Lexical and Slate nest shared types in theirs, in layouts of their own. */
function opsOf(name: string, text: YText): Op[] {
  const ops: Op[] = text.toDelta()
  invariant(!ops.some(op => op.insert instanceof AbstractType), 'argument', () => {
    return (
      `${name}: cannot import a Y.Text that embeds shared types, as Lexical and Slate write it. ` +
      'Copy it with the editor.'
    )
  })
  return ops
}

/** Splits spans at their line feeds. */
function linesFor(spans: readonly Span[]): Line[] {
  const lines: Span[][] = [[]]
  for (const { text, marks } of spans)
    for (const [i, part] of withLineFeeds(text).split('\n').entries()) {
      if (i > 0) lines.push([])
      if (part) lines.at(-1)?.push({ text: part, marks })
    }
  return lines.map(own => lineOf(own, paragraph))
}

/** Returns the blocks of a fragment. `names` is the option of the editor binding. */
export function fragmentTrees(
  name: string,
  fragment: XmlFragment,
  names: Readonly<Record<string, string>> = {},
): Tree[] {
  const usual = { strong: 'bold', em: 'italic', strikethrough: 'strike', 'orderedList.order': 'start' }
  const renamed = new Map(Object.entries({ ...usual, ...names }))
  const nameOf = (own: string): string => renamed.get(own) ?? own.replace(/_(.)/g, (_, letter) => letter.toUpperCase())
  const attrsOf = (type: string, attrs: object): Values =>
    withoutNulls(
      Object.fromEntries(Object.entries(attrs).map(([key, value]) => [renamed.get(`${type}.${key}`) ?? key, value])),
    )
  const elementsIn = (parent: XmlFragment): XmlElement[] => parent.toArray().filter(node => node instanceof XmlElement)

  // Without the schema, an element holds inline content if any element of its type holds text.
  const textTypes = new Set(['paragraph', 'heading', 'codeBlock'])
  const findText = (parent: XmlFragment, depth: number): void => {
    checkDepth(name, depth)
    for (const element of elementsIn(parent)) {
      if (element.toArray().some(node => node instanceof XmlText)) textTypes.add(nameOf(element.nodeName))
      findText(element, depth + 1)
    }
  }
  findText(fragment, 0)

  function marksOf(attributes: Values = {}): Values {
    const marks = new Map<string, Json>()
    for (const [key, given] of Object.entries(attributes)) {
      // Marks that may overlap have a hash of their attributes in their name.
      const type = nameOf(key.replace(/--[a-zA-Z0-9+/=]{8}$/, ''))
      const attrs = isPlainObject(given) ? attrsOf(type, given as Values) : undefined
      const keys = Object.keys(attrs ?? {}).join()
      const value = attrs ? (type === 'link' && keys === 'href' && attrs.href) || !keys || attrs : given
      marks.set(type, marks.has(type) ? asSet([marks.get(type) as Json, value].flat()) : value)
    }
    return Object.fromEntries(marks)
  }

  function shapeOf(element: XmlElement, extra?: Values): Shape {
    const type = nameOf(element.nodeName)
    return compact<Shape>({
      type,
      attrs: { ...attrsOf(type, element.getAttributes()), ...compact<Values>({ ...extra }) },
    })
  }

  const spansIn = (parent: XmlFragment): Span[] =>
    parent.toArray().flatMap<Span>(node => {
      if (node instanceof XmlElement)
        return { text: objectUnit, marks: { embed: shapeOf(node, { $content: spansIn(node) as never }) } }
      invariant(node instanceof XmlText, 'argument', () => `${name}: cannot import a Y.XmlHook. Remove it first.`)
      return opsOf(name, node).map(op => ({ text: `${op.insert}`, marks: marksOf(op.attributes) }))
    })

  function treeOf(element: XmlElement): Tree {
    const shape = shapeOf(element)
    return textTypes.has(shape.type) || element.length === 0
      ? { ...shape, lines: linesFor(spansIn(element)) }
      : { ...shape, children: elementsIn(element).map(treeOf) }
  }

  const elements = elementsIn(fragment)
  const hasBlocks = elements.length > 0 && elements.length === fragment.length
  return hasBlocks ? elements.map(treeOf) : [{ ...paragraph, lines: linesFor(spansIn(fragment)) }]
}

/** Returns the blocks of a text, which may have the formats and embeds of Quill. */
export function textTrees(name: string, text: YText): Tree[] {
  const lines: Line[] = []
  let spans: Span[] = []
  let row: Json | undefined
  const endLine = (formats: Values, embed?: Shape): void => {
    const block = quillBlock(formats, lines.at(-1)?.block.parents ?? [], formats.table === row)
    lines.push(lineOf(spans, embed ? { ...embed, attrs: { ...embed.attrs, ...block.attrs } } : block))
    ;[spans, row] = [[], formats.table]
  }
  for (const { insert, attributes = {} } of opsOf(name, text)) {
    const { header, blockquote, list, table, align, indent, direction, 'code-block': code, ...marks } = attributes
    if (typeof insert === 'string')
      linesFor([{ text: insert, marks }]).forEach((line, i) => {
        if (i > 0) endLine(attributes)
        spans.push(...line.spans)
      })
    else {
      const [type = 'embed', value] = Object.entries(Object(insert) as Values)[0] ?? []
      const { alt, width, height, ...others } = marks
      const own = { [type === 'image' || type === 'video' ? 'src' : 'value']: value === true ? null : value }
      const embed = compact<Shape>({ type, attrs: withoutNulls({ ...own, alt, width, height }) })
      if (type !== 'video') spans.push({ text: objectUnit, marks: { ...others, embed } })
      else {
        if (spans.length > 0) endLine({})
        endLine(attributes, embed)
      }
    }
  }
  if (spans.length > 0 || lines.length === 0) endLine({})
  return treesOf(lines)
}

/** Quill has no nesting, so the containers of a line follow from those `before` it. */
function quillBlock(formats: Values, before: readonly Parent[], isSameRow: boolean): Block {
  const { header, blockquote, list, table, align, indent, direction, 'code-block': code } = formats
  const attrs = compact<Values>({
    textAlign: align,
    direction,
    indent: !list && indent,
    level: header !== 1 && header,
    language: code !== true && code !== 'plain' && code,
  })
  const shape = { type: header ? 'heading' : code ? 'codeBlock' : 'paragraph', attrs }
  if (table) {
    const parents = ['table', 'tableRow', 'tableCell'].map(type => ({ type }))
    return { ...shape, parents, opens: isSameRow ? 1 : 2 }
  }
  if (!list) return compact<Block>({ ...shape, parents: blockquote ? [{ type: 'blockquote' }] : [] })
  const depth = 2 * Math.min(Math.max(Number(indent) || 0, 0), 8)
  const isTask = list === 'checked' || list === 'unchecked'
  const parents = before[0]?.type.endsWith('List') ? before.slice(0, depth) : []
  const shared = parents.length
  while (parents.length <= depth)
    parents.push(
      { type: isTask ? 'taskList' : list === 'ordered' ? 'orderedList' : 'bulletList' },
      { type: isTask ? 'taskItem' : 'listItem', ...(list === 'checked' && { attrs: { checked: true } }) },
    )
  return { ...shape, parents, opens: parents.length - shared - 1 }
}
