/**
 * Translates single Lexical nodes to the marks and shapes (node types with attributes) that all editors store, and
 * back.
 *
 * Nodes are made from JSON, so the binding needs none of the packages that define them.
 */

import { $getEditor, $parseSerializedNode, type LexicalNode, TEXT_TYPE_TO_FORMAT } from 'lexical'
import type { Json } from '../../codec/value'
import { asSet, compact, isScriptUrl, type Shape, type Values } from '../blocks'

/** The serialized form of a node. */
export type NodeJson = { readonly type: string; readonly [name: string]: Json | undefined }

/** Lexical's list types, by their stored names. */
export const listTypes: ReadonlyMap<string, string> = /* @__PURE__ */ new Map([
  ['bulletList', 'bullet'],
  ['orderedList', 'number'],
  ['taskList', 'check'],
])

/** These nodes have a fixed role, so stored content cannot ask for them by name. */
const reserved = /^(root|artificial|text|tab|linebreak|list|listitem|quote|code|table(row|cell)|autolink)$/

/** Other properties would let a user cover the page, or load from a server. */
const safeStyle = /^(color|background-color|(font|text|letter|line)-[a-z-]+): [^;\\]+;$/

/** Returns true if the editor has registered a node type. */
export const $hasType = (type: string): boolean => $getEditor()._nodes.has(type)

/** Returns the type of a node, or that of the node which the application replaces with it. */
export function $typeOf(node: LexicalNode): string {
  for (const [type, { replaceWithKlass }] of $getEditor()._nodes) if (replaceWithKlass === node.constructor) return type
  return node.getType()
}

/** Returns the JSON of a node without its content, and without what Lexical derives or keeps for the local caret. */
export function $propertiesOf(node: LexicalNode): Values {
  const { type: _, ...json } = JSON.parse(JSON.stringify(node.exportJSON()))
  const derived = json.children
    ? ['children', 'direction', 'textFormat', 'textStyle']
    : json.mode && 'detail' in json
      ? ['text']
      : []
  if ($typeOf(node) === 'listitem') derived.push('value', 'indent')
  if (json.version === 1) derived.push('version')
  for (const name of derived) delete json[name]
  return json
}

/** Returns undefined if the editor lacks the type, or the node rejects the JSON. */
export function $create(json: NodeJson | undefined): LexicalNode | undefined {
  if (!json || !$hasType(json.type)) return undefined
  const safe = Object.entries(json).map(([name, value]) => {
    return [name, /src|url|href/i.test(name) && typeof value === 'string' && isScriptUrl(value) ? 'about:blank' : value]
  })
  try {
    return $parseSerializedNode({ version: 1, ...Object.fromEntries(safe), children: [], $slots: undefined })
  } catch {
    return undefined
  }
}

/** Returns the shape of an element or a decorator. */
export function $shapeOf(node: LexicalNode): Shape {
  const type = $typeOf(node)
  const { format, indent, ...own } = $propertiesOf(node)
  const layout = compact<Values>({ textAlign: format, indent })
  const shape = (name: string, attrs: Partial<Values> = {}): Shape =>
    compact<Shape>({ type: name, attrs: compact<Values>({ ...own, ...layout, ...attrs }) })
  switch (type) {
    case 'paragraph':
    case 'quote':
    case 'listitem':
      return shape('paragraph', { checked: null })
    case 'heading':
      return shape(type, { tag: null, level: own.tag !== 'h1' && Number(`${own.tag}`[1]) })
    case 'code':
      return shape('codeBlock')
    case 'linebreak':
      return shape('hardBreak')
    case 'horizontalrule':
      return shape('horizontalRule')
    case 'list': {
      const [name = 'bulletList'] = [...listTypes].find(([, listType]) => listType === own.listType) ?? []
      return shape(name, { listType: null, tag: null, start: own.start !== 1 && own.start })
    }
    case 'tablerow':
      return shape('tableRow')
    case 'tablecell':
      return shape(own.headerState ? 'tableHeader' : 'tableCell', {
        headerState: own.headerState !== 1 && own.headerState,
        colSpan: null,
        rowSpan: null,
        colspan: own.colSpan !== 1 && own.colSpan,
        rowspan: own.rowSpan !== 1 && own.rowSpan,
      })
    case 'image': {
      const { altText, ...others } = own
      return { type, attrs: { ...others, ...layout, ...compact<Values>({ alt: altText }) } }
    }
    default:
      return compact<Shape>({ type, attrs: { ...own, ...layout } })
  }
}

/** The inverse of {@link $shapeOf}. */
export function jsonOf({ type, attrs = {} }: Shape): NodeJson | undefined {
  const { textAlign = '', ...own } = attrs
  const json = { format: textAlign, indent: 0, ...own, type }
  if (listTypes.has(type)) return { ...json, type: 'list', listType: listTypes.get(type) }
  switch (type) {
    case 'heading':
      return { ...json, tag: `h${[2, 3, 4, 5, 6].find(level => level === own.level) ?? 1}` }
    case 'codeBlock':
      return { ...json, type: 'code' }
    case 'hardBreak':
      return { type: 'linebreak' }
    case 'horizontalRule':
    case 'tableRow':
      return { ...json, type: type.toLowerCase() }
    case 'tableCell':
    case 'tableHeader': {
      const headerState = type === 'tableCell' ? 0 : (own.headerState ?? 1)
      return { ...json, type: 'tablecell', headerState, colSpan: own.colspan, rowSpan: own.rowspan }
    }
    case 'image':
      return { ...json, altText: own.alt ?? '' }
    default:
      return reserved.test(type) ? undefined : json
  }
}

/**
 * Returns the mark that an inline element gives to its content. A `MarkNode` adds one item for each of its ids to those
 * of `outer`.
 */
export function $wrapperMarks(node: LexicalNode, outer: Values): Values {
  const { type, attrs = {} } = $shapeOf(node)
  const { url = '', rel, ...others } = attrs
  if (type === 'mark' && idsOf(attrs)[0])
    return { mark: asSet([...idsOf(outer.mark), ...idsOf(attrs)].map(id => ({ ...attrs, ids: [id] }))) }
  if (type !== 'link' && type !== 'autolink') return { [type]: attrs }
  const details = compact<Values>({ ...others, rel: rel !== 'noreferrer' && rel, auto: type !== 'link' })
  return { link: Object.keys(details).length > 0 ? { ...details, href: url } : url }
}

function idsOf(mark: Json | undefined): Json[] {
  return [mark].flat().flatMap(item => Object(item).ids ?? [])
}

/** Returns the marks of a text node. */
export function $marksOf(node: LexicalNode): Values {
  const type = $typeOf(node)
  const { format, style, mode, detail, ...own } = $propertiesOf(node)
  const formats = Object.entries(TEXT_TYPE_TO_FORMAT).map(([name, bit]) => [
    markName(name),
    !!((format as number) & bit),
  ])
  const styles = [...`${style}`.matchAll(/([a-z-]+)\s*:\s*([^;]+)/g)].map(([, name = '', value]) => {
    return [name.replace(/-(.)/g, (_, letter) => letter.toUpperCase()), value]
  })
  const marks = compact<Values>({ ...Object.fromEntries(formats), textStyle: Object.fromEntries(styles) })
  const embed = Object(own.$).meldkit
  if (embed) return { ...marks, embed }
  const attrs = { ...own, ...compact<Values>({ mode: mode !== 'normal' && mode, detail }) }
  if (type === 'tab' || (type === 'text' && Object.keys(attrs).length === 0)) return marks
  return { ...marks, textNode: compact<Shape>({ type, attrs }) }
}

/** Returns the format and style of a text node with marks. */
export function textJson(marks: Values): Values {
  const formats = Object.entries(TEXT_TYPE_TO_FORMAT).filter(([name]) => marks[markName(name)])
  const styles = Object.entries(marks.textStyle ?? {}).map(([name, value]) => {
    return typeof value === 'string' ? `${name.replace(/[A-Z]/g, '-$&').toLowerCase()}: ${value};` : ''
  })
  return {
    format: formats.reduce((all, [, bit]) => all | bit, 0),
    style: styles
      .filter(style => safeStyle.test(style))
      .sort()
      .join(''),
  }
}

/** Returns the inline element for a mark, if there could be one. */
export function wrapperJson(name: string, value: Json): NodeJson | undefined {
  const attrs = Object([value].flat()[0])
  if (name !== 'link')
    return jsonOf({ type: name, attrs: name === 'mark' && attrs.ids ? { ...attrs, ids: idsOf(value) } : attrs })
  const { href, auto, ...others } = typeof value === 'string' ? { href: value } : Object(value)
  const type = auto && $hasType('autolink') ? 'autolink' : name
  return typeof href === 'string' ? { rel: 'noreferrer', ...others, type, url: href } : undefined
}

/** Returns true for the marks that need no registered node. */
export function isBuiltInMark(name: string): boolean {
  return /^(block|embed|strike|textStyle|textNode)$/.test(name) || Object.hasOwn(TEXT_TYPE_TO_FORMAT, name)
}

function markName(format: string): string {
  return format === 'strikethrough' ? 'strike' : format
}
