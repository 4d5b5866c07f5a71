/**
 * Translates between the lines of the shared document format and Quill's operations.
 */

import type Quill from 'quill'
import type { Op, Parchment } from 'quill'
import type { Json } from '../../codec/value'
import { findLast } from '../../core/collections/arrays'
import {
  type Block,
  compact,
  filtered,
  isScriptUrl,
  objectUnit,
  type Parent,
  readShape,
  type Shape,
  type Values,
} from '../blocks'
import { type Line, lineOf, type Span } from '../blocks-lines'
import { blockPlaceholder, inlinePlaceholder } from './quill-placeholders'

/** The translation for the formats that one editor supports. */
export interface QuillFormats {
  readonly isMark: (name: string) => boolean
  /** `row` names the table row, if the line is in one. */
  readonly opsOf: (line: Line, row: string) => Op[]
  /** Reads the operations of one line. Quill has no nesting, so that follows from the line before. */
  readonly read: (ops: readonly Op[], before?: Line & { readonly ops: readonly Op[] }) => Line
}

const indentMax = 8
const isList = ({ type }: Shape): boolean => /^(bullet|ordered|task)List$/.test(type)

/** The attribute that holds the value of a blot. */
const valueName = (type: string): string => (type === 'image' || type === 'video' ? 'src' : 'value')

/** Returns the formats of a line. */
export function lineFormats(ops: readonly Op[] = []): Values {
  return (ops.at(-1)?.attributes ?? {}) as Values
}

/** Returns the translation for the formats that an editor has. */
export function quillFormats(quill: Quill): QuillFormats {
  const { scroll } = quill
  const library = quill.constructor as typeof Quill
  const { Scope, InlineBlot, BlockBlot, EmbedBlot } = library.import('parchment')
  const definition = (name: string, scope?: number) =>
    scroll.query(name, scope) as (Parchment.Attributor & Parchment.BlotConstructor) | null
  const isBlot = (name: string, base: Parchment.BlotConstructor, scope?: number): boolean =>
    !/^(inline|block|break|cursor|code-token|meldkit-.*)$/.test(name) &&
    definition(name, scope)?.prototype instanceof base
  const isAttribute = (name: string, scope: number): boolean => definition(name, scope)?.attrName === name
  const isMark = (name: string): boolean => isBlot(name, InlineBlot) || isAttribute(name, Scope.INLINE_ATTRIBUTE)

  /** Tries a value outside of the editor, since an exception would leave that half updated. */
  function accepts(name: string, value: Json | undefined): boolean {
    const format = definition(name)
    if (!value || !format) return false
    try {
      if (name !== 'link' && typeof value === 'string' && isScriptUrl(value)) return false
      return format.attrName ? format.add(document.createElement('p'), value) : !!format.create(value)
    } catch {
      return false
    }
  }

  function embedOp({ type, attrs = {} }: Shape, scope: number): Op | undefined {
    const { [valueName(type)]: value = true, ...others } = attrs
    if (!isBlot(type, EmbedBlot, scope) || !accepts(type, value)) return undefined
    if (valueName(type) === 'src' && typeof value !== 'string') return undefined
    const attributes = filtered(others, (name, part) => !definition(name) && typeof part !== 'object')
    return { insert: { [type]: value }, attributes }
  }

  /** Imports and other editors store the marks `superscript` and `subscript`, which Quill shows as its `script`. */
  const isScript = (name: string): boolean => /^su(per|b)script$/.test(name) && isMark('script') && !isMark(name)
  const scriptOf = (marks: Values): Json =>
    ['super', 'sub'].find(value => marks[`${value}script`] && isScript(`${value}script`)) ?? false

  function spanOps({ text, marks }: Span): Op[] {
    const href = Object(marks.link).href ?? marks.link
    const attributes = filtered(
      { script: scriptOf(marks), ...marks, link: typeof href === 'string' && href },
      (name, value) => isMark(name) && accepts(name, value),
    )
    const shape = readShape(marks.embed)
    if (!shape) return [{ insert: text, attributes }]
    const embed: Op = embedOp(shape, Scope.INLINE) ?? { insert: { [inlinePlaceholder]: shape } }
    return [...text].map(unit =>
      unit === objectUnit
        ? { ...embed, attributes: { ...embed.attributes, ...attributes } }
        : { insert: unit, attributes },
    )
  }

  function opsOf({ text, spans, block: { type, attrs = {}, parents = [] } }: Line, row: string): Op[] {
    const lists = parents.filter(isList)
    const list = lists.at(-1)
    const isIn = (container: string): boolean => parents.some(parent => parent.type === container)
    const check = findLast(parents, parent => parent.type === 'taskItem')?.attrs?.checked ? 'checked' : 'unchecked'
    // A line has one kind in Quill: the first that applies.
    const kinds: [string, Json | undefined][] = [
      ['table', isIn('tableRow') && row],
      ['list', list && (list.type === 'taskList' ? check : list.type.slice(0, -4))],
      ['code-block', type === 'codeBlock' && (typeof attrs.language === 'string' ? attrs.language : 'plain')],
      ['header', type === 'heading' && ([2, 3, 4, 5, 6].find(level => level === attrs.level) ?? 1)],
      ['blockquote', isIn('blockquote')],
      [type, !/^(table|list|header|code-block)$/.test(type) && (attrs.value ?? true)],
    ]
    const [kind, value] = kinds.find(([name, value]) => isBlot(name, BlockBlot) && accepts(name, value)) ?? []
    const indent = kind === 'list' ? Math.min(lists.length - 1, indentMax) : attrs.indent
    const attributes = filtered(
      { ...attrs, align: attrs.textAlign, indent: typeof indent === 'number' && indent },
      (name, value) => isAttribute(name, Scope.BLOCK_ATTRIBUTE) && accepts(name, value),
    )
    if (!text && kind !== 'table') {
      const embed = embedOp({ type, attrs }, Scope.BLOCK)
      if (embed) return [{ ...embed, attributes: { ...embed.attributes, ...attributes } }]
      if (type === 'horizontalRule' || (type === 'image' && definition(type)))
        return [{ insert: { [blockPlaceholder]: { type, attrs } } }]
    }
    return [
      ...(kind === 'code-block' ? [{ insert: text }] : spans.flatMap(spanOps)),
      { insert: '\n', attributes: kind ? { [kind]: value, ...attributes } : attributes },
    ]
  }

  function shapeOf(embed: object, attrs: Values): Shape {
    const [type, value] = Object.entries(embed)[0] as [string, Json]
    if (type === inlinePlaceholder || type === blockPlaceholder) return readShape(value) ?? { type }
    return compact<Shape>({ type, attrs: value === true ? attrs : { ...attrs, [valueName(type)]: value } })
  }

  const read: QuillFormats['read'] = (given, before) => {
    // Custom blots return things like a `dataset`.
    const ops: Op[] = given.map(op =>
      typeof op.insert === 'string' && !op.attributes ? op : JSON.parse(JSON.stringify(op)),
    )
    const { header, blockquote, list, table, align, indent, 'code-block': code, ...others } = lineFormats(ops)
    const custom = Object.keys(others).find(name => isBlot(name, BlockBlot))
    const attrs = compact<Values>({
      ...filtered(others, name => name !== custom),
      textAlign: align,
      indent: !list && indent,
      level: header !== 1 && header,
      language: code !== true && code !== 'plain' && code,
    })
    const last = ops.at(-1)?.insert
    if (typeof last === 'object') return lineOf([], shapeOf(last, attrs))
    const spans = ops.flatMap<Span>(({ insert = '', attributes }, i) => {
      const marks = filtered(attributes, isMark)
      if (typeof insert === 'object')
        return {
          text: objectUnit,
          marks: {
            ...marks,
            embed: shapeOf(
              insert,
              filtered(attributes, name => !isMark(name)),
            ),
          },
        }
      const text = i < ops.length - 1 ? insert : insert.slice(0, -1)
      return text ? { text, marks } : []
    })
    const shape = custom
      ? shapeOf({ [custom]: others[custom] }, attrs)
      : { type: header ? 'heading' : code ? 'codeBlock' : 'paragraph', attrs }
    const rowBefore = lineFormats(before?.ops).table
    const [parents, opens] = list
      ? listParents(list, Number(indent ?? 0), before?.block.parents)
      : table
        ? [['table', 'tableRow', 'tableCell'].map(type => ({ type })), rowBefore === table ? 1 : 2]
        : [blockquote ? [{ type: 'blockquote' }] : [], 0]
    return lineOf(spans, compact<Block>({ ...shape, parents, opens }))
  }

  return { isMark: name => isMark(name) || isScript(name), opsOf, read }
}

/** An indented item is inside the items of the line before. */
function listParents(list: Json, indent: number, before: readonly Parent[] = []): [Parent[], opens: number] {
  const isTask = list === 'checked' || list === 'unchecked'
  const parents = before.some(isList) ? before.slice(0, 2 * indent) : []
  const shared = parents.length
  while (parents.length <= 2 * Math.min(indent, indentMax))
    parents.push(
      { type: isTask ? 'taskList' : list === 'ordered' ? 'orderedList' : 'bulletList' },
      { type: isTask ? 'taskItem' : 'listItem', ...(list === 'checked' && { attrs: { checked: true } }) },
    )
  return [parents, parents.length - shared - 1]
}
