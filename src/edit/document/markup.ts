/**
 * The part of a document that HTML and Markdown express. Everything in it is validated, since any client can store any
 * value.
 */

import { compact, isScriptUrl, objectUnit, readShape, type Shape, type Values } from '../blocks'
import { filler, type Line, lineOf, type Span } from '../blocks-lines'
import { isCell, squared } from '../blocks-tables'
import { type Tree, treesOf } from '../blocks-tree'
import { type FormatLine, isHidden } from './match'

/** The marks with their HTML tags. On the same text, they nest in this order, as Markdown reads `***a***`. */
export const markTags = [
  ['link', 'a'],
  ['italic', 'em'],
  ['bold', 'strong'],
  ['underline', 'u'],
  ['strike', 's'],
  ['superscript', 'sup'],
  ['subscript', 'sub'],
  ['highlight', 'mark'],
  ['ins', 'ins'],
  ['small', 'small'],
  ['kbd', 'kbd'],
  ['code', 'code'],
] as const

/** Returns true for the marks that HTML and Markdown express. */
export function isMarkupMark(name: string): boolean {
  return name === 'block' || name === 'embed' || markTags.some(([mark]) => mark === name)
}

/** Returns the type of a list's items, or undefined for another container. */
export function itemTypeOf(list: string | undefined): string | undefined {
  return list === 'taskList' ? 'taskItem' : list === 'bulletList' || list === 'orderedList' ? 'listItem' : undefined
}

/** Parsers change or drop control characters. The replacement has the same length, so positions stay. */
const printable = (text: string): string => text.replace(/(?![\t\x80-\x9f])\p{Cc}/gu, '\ufffd')
const textOf = (value: unknown): string => (typeof value === 'string' ? printable(value) : '')
const urlOf = (value: unknown): string => (typeof value === 'string' && !isScriptUrl(value) ? printable(value) : '')
const isWithin = (value: unknown, min: number, max: number): value is number =>
  Number.isInteger(value) && (value as number) >= min && (value as number) <= max

function shapeOf({ type, attrs = {} }: Shape): Shape {
  const { level, language, start, checked, colspan, rowspan, align, src, alt, title } = attrs
  if (type === 'orderedList' && start !== 1 && isWithin(start, 0, 1e8)) return { type, attrs: { start } }
  const known = compact<Values>({
    level: type === 'heading' && isWithin(level, 2, 6) && level,
    language: type === 'codeBlock' && /^[\w#+.-]+$/.test(textOf(language)) && language,
    checked: type === 'taskItem' && !!checked,
    ...(isCell(type) && { colspan, rowspan, align: /^(left|center|right)$/.test(textOf(align)) && align }),
    ...(type === 'image' && { src: urlOf(src), alt: textOf(alt), title: textOf(title) }),
  })
  return compact<Shape>({ type, attrs: known })
}

function marksOf({ link, embed: _, block: __, ...flags }: Values): Values {
  const [href, title] = [urlOf(Object(link).href ?? link), textOf(Object(link).title)]
  const set = markTags.filter(([name]) => flags[name]).map(([name]) => [name, true])
  return compact<Values>({ ...Object.fromEntries(set), link: href && (title ? { href, title } : href) })
}

function shownLine(line: Line, isCode = false): FormatLine {
  const spans: Span[] = []
  const hidden: [number, Span][] = []
  let length = 0
  for (const span of line.spans) {
    const marks = isCode ? {} : marksOf(span.marks)
    const embed = shapeOf((!isCode && readShape(span.marks.embed)) || { type: '' })
    for (const text of span.text.match(/\ufffc|[^\ufffc]+/g) ?? []) {
      if (text !== objectUnit) spans.push({ text: printable(text), marks })
      else if (embed.type === 'hardBreak' || embed.attrs?.src) spans.push({ text, marks: { ...marks, embed } })
      else {
        hidden.push([length, { text, marks: span.marks }])
        length--
      }
      length += text.length
    }
  }
  return { ...lineOf(spans, line.block), key: line, hidden }
}

/** Markdown aligns whole columns, so each cell under a plain header row shows the alignment of its header. */
function alignedByColumn(rows: Tree[]): Tree[] {
  const headers = rows[0]?.children ?? []
  const hasSpans = rows.some(row => row.children?.some(({ attrs }) => attrs?.colspan || attrs?.rowspan))
  if (hasSpans || headers.some(cell => cell.type !== 'tableHeader')) return rows
  const aligned = (cell: Tree, x: number): Tree => compact<Tree>({ ...cell, attrs: headers[x]?.attrs })
  return rows.map(row => (row.children ? { ...row, children: row.children.map(aligned) } : row))
}

/**
 * Returns the blocks of stored lines. Unknown containers are left out, and unknown blocks become paragraphs or are
 * hidden.
 */
export function markupTrees(stored: readonly Line[], isMarkdown: boolean): Tree[] {
  const isParagraph = (tree: Tree): boolean => tree.type === 'paragraph'
  const hide = (tree: Tree): Tree => ({ ...tree, lines: (tree.lines ?? []).map(line => ({ ...line, isHidden: true })) })

  function blocksOf(trees: readonly Tree[]): Tree[] {
    const all = trees.flatMap(blockOf)
    const isLeftOut = (tree: Tree): boolean =>
      isHidden(tree) || (isMarkdown && isParagraph(tree) && !tree.lines?.[0]?.text)
    // A container needs content, so one of its blocks shows as an empty paragraph.
    const shown = all.every(isLeftOut) ? Math.max(all.findIndex(isParagraph), 0) : -1
    return all.map((tree, i) => {
      if (i !== shown) return isLeftOut(tree) ? hide(tree) : tree
      return { type: 'paragraph', lines: [shownLine(tree.lines?.[0]?.key as Line)] }
    })
  }

  const holding = (shape: Shape, children: readonly Tree[]): Tree => ({
    ...shapeOf(shape),
    children: blocksOf(children),
  })

  function blockOf(tree: Tree): Tree[] {
    const { type, children, lines = [] } = tree
    const [shape, item, [line]] = [shapeOf(tree), itemTypeOf(type), lines as [Line]]
    if (children && item) {
      const itemOf = (child: Tree): Tree =>
        holding({ ...child, type: item }, (child.type.endsWith('Item') && child.children) || [child])
      return [{ ...shape, children: children.map(itemOf) }]
    }
    if (children && type === 'table') {
      const rowOf = ({ children: cells, lines: own = [] }: Tree): Tree =>
        cells
          ? { type: 'tableRow', children: cells.map(cell => holding(cell, cell.children ?? [])) }
          : { type: 'tableRow', lines: own.map(line => shownLine(line)) }
      const rows = squared(children).map(rowOf)
      return [{ type, children: isMarkdown ? alignedByColumn(rows) : rows }]
    }
    if (children) return type === 'blockquote' ? [holding(tree, children)] : children.flatMap(blockOf)
    if (type === 'codeBlock') return [{ ...shape, lines: lines.map(line => shownLine(line, true)) }]
    if (type === 'horizontalRule' || shape.attrs?.src) {
      // Text typed into a block that was deleted meanwhile ends up before the next line feed.
      const before = line.text ? [{ type: 'paragraph', lines: [shownLine(filler(line.spans))] }] : []
      return [...before, { ...shape, lines: [shownLine(lineOf([], line.block))] }]
    }
    if (type === 'heading' || type === 'paragraph') return [{ ...shape, lines: [shownLine(line)] }]
    return [line.text ? { type: 'paragraph', lines: [shownLine(line)] } : hide({ ...tree, lines: [shownLine(line)] })]
  }

  return blocksOf(treesOf(stored))
}
