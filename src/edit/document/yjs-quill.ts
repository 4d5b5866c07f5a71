/** Converts a `Y.Text` with the formats and embeds of Quill to blocks, without Quill's registry of formats. */

import type { Text as YText } from 'yjs'
import { isPlainObject, type Json } from '../../codec/value'
import { type Block, compact, filtered, objectUnit, type Parent, type Shape, type Values } from '../blocks'
import { type Line, lineOf, type Span } from '../blocks-lines'
import { type Tree, treesOf } from '../blocks-tree'
import { drop, dropOrThrow, inside, type YjsPosition } from './yjs-dropped'
import { fitted } from './yjs-tables'
import { keepsMark, linesFor, opsOf, type TextOp } from './yjs-text'
import { jsonOf } from './yjs-values'

const usualMarks = /^(background|bold|code|color|font|italic|link|script|size|strike|underline)$/
const lineKinds = /^(header|blockquote|list|table|code-block)$/
const embedAttributes = /^(alt|width|height)$/
const isLineFormat = (name: string): boolean => lineKinds.test(name) || /^(align|indent|direction)$/.test(name)

/** Returns the blocks of a text. */
export function textTrees(text: YText, start: YjsPosition): Tree[] {
  const ops = opsOf(text, start)
  const withText = ops.filter(({ insert }) => typeof insert === 'string' && /[^\r\n]/.test(insert))
  const onText = new Set(withText.flatMap(op => Object.keys(op.attributes)))
  /** A format that is never on text belongs to its line or its embed. */
  const isCustom = (name: string): boolean => !isLineFormat(name) && !usualMarks.test(name) && !onText.has(name)
  const lines: Line[] = []
  let spans: Span[] = []
  let row: Json | undefined
  const endLine = (formats: Values = {}, own: Partial<Shape> = {}): void => {
    const block = quillBlock(formats, lines.at(-1)?.block.parents ?? [], formats.table === row)
    lines.push(lineOf(spans, compact<Block>({ ...block, ...own, attrs: { ...own.attrs, ...block.attrs } })))
    spans = []
    row = formats.table
  }
  for (const op of ops) {
    const { insert, attributes, at } = op
    const marks = filtered(attributes, name => !isLineFormat(name) && keepsMark(name, at))
    if (typeof insert === 'string') {
      const parts = linesFor([{ text: insert, marks }])
      const formats = parts.length > 1 ? lineFormats(op) : {}
      const attrs = filtered(marks, (name, value) => value && isCustom(name))
      // Quill shows the attribute if the format is an attributor, but not if it is a blot.
      for (const name of Object.keys(attrs)) drop(inside(at, name), 'custom-format')
      parts.forEach((line, i) => {
        if (i > 0) endLine(formats, { attrs })
        spans.push(...line.spans)
      })
      continue
    }
    const attrs = filtered(marks, name => embedAttributes.test(name) || isCustom(name))
    const embed = embedOf(op, attrs)
    if (embed?.type === 'video') {
      if (spans.length > 0) endLine()
      endLine(
        filtered(attributes, name => !lineKinds.test(name)),
        embed,
      )
    } else if (embed) {
      // A custom format may also be a mark, such as a comment on an image. Quill shows the form that it knows.
      spans.push({ text: objectUnit, marks: { ...filtered(marks, name => !embedAttributes.test(name)), embed } })
    }
  }
  if (spans.length > 0 || lines.length === 0) endLine()
  return fitted(treesOf(lines), start)
}

function embedOf({ insert, at }: TextOp, attrs: Values): Shape | undefined {
  const json = jsonOf(insert, at)
  const [first, ...others] = isPlainObject(json) ? Object.entries(json as Values) : []
  if (!first?.[0]) return dropOrThrow(at, 'embed', 'an embed without a type')
  for (const [key] of others) drop(inside(at, key), 'attribute')
  const [type, value] = first
  const name = type === 'image' || type === 'video' ? 'src' : 'value'
  return compact<Shape>({ type, attrs: value === true ? attrs : { ...attrs, [name]: value } })
}

/** Concurrent edits can give a line several kinds, such as a heading and a list item. Quill shows the last one. */
function lineFormats({ attributes, at }: TextOp): Values {
  const overruled = Object.keys(filtered(attributes, (name, value) => value && lineKinds.test(name))).slice(0, -1)
  for (const name of overruled) drop(inside(at, name), 'format')
  return filtered(attributes, name => !overruled.includes(name))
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
