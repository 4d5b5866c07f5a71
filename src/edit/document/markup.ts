/**
 * The part of a document that HTML and Markdown express. Everything in it is validated, since any client can store any
 * value.
 */

import { compact, isScriptUrl, objectUnit, readShape, type Shape, type Values } from '../blocks'
import { filler, type Line, lineOf, type Span } from '../blocks-lines'
import { isCell, squared } from '../blocks-tables'
import { linesIn, type Tree, treesOf } from '../blocks-tree'
import { fenceLanguages, footnoteKey, languageOf, markdownFence, syntaxes, withSyntax } from './markup-syntax'
import { type FormatLine, isHidden, visible } from './match'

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
  return /^(block|embed|markdown|script)$/.test(name) || markTags.some(([mark]) => mark === name)
}

/** Returns the type of a list's items, or undefined for another container. */
export function itemTypeOf(list: string | undefined): string | undefined {
  return list === 'taskList' ? 'taskItem' : list === 'bulletList' || list === 'orderedList' ? 'listItem' : undefined
}

/** Markdown allows nine digits in the number of an item. */
export const itemNumberMax = 999_999_999

/** Parsers change or drop control characters. The replacement has the same length, so positions stay. */
const printable = (text: string): string => text.replace(/(?![\t\x80-\x9f])\p{Cc}/gu, '\ufffd')
const textOf = (value: unknown): string => (typeof value === 'string' ? printable(value) : '')
const urlOf = (value: unknown): string => (typeof value === 'string' && !isScriptUrl(value) ? printable(value) : '')
const isWithin = (value: unknown, min: number, max: number): value is number =>
  Number.isInteger(value) && (value as number) >= min && (value as number) <= max

function shapeOf({ type, attrs = {} }: Shape): Shape {
  const { level, language, start, checked, colspan, rowspan, align, src, alt, title, open, label } = attrs
  if (type === 'orderedList' && start !== 1 && isWithin(start, 0, itemNumberMax)) return { type, attrs: { start } }
  const known = compact<Values>({
    level: type === 'heading' && isWithin(level, 2, 6) && level,
    language: type === 'codeBlock' && /^[\w#+.-]+$/.test(textOf(language)) && language,
    checked: type === 'taskItem' && !!checked,
    open: type === 'details' && !!open,
    label: type === 'footnoteDefinition' && /^[^ \]]+$/.test(textOf(label)) && textOf(label),
    ...(isCell(type) && { colspan, rowspan, align: /^(left|center|right)$/.test(textOf(align)) && align }),
    ...(type === 'image' && { src: urlOf(src), alt: textOf(alt), title: textOf(title) }),
  })
  return compact<Shape>({ type, attrs: known })
}

/** Returns the attributes of a code block. A line that an editor added lacks those that the editor does not know. */
function codeAttrs(tree: Tree): Values {
  const { language = '' } = shapeOf(tree).attrs ?? {}
  const stored = (name: string): string =>
    textOf(tree.lines?.find(line => line.block.attrs?.[name])?.block.attrs?.[name])
  const fence = stored('fence')
  const info = stored('info').trim()
  return compact<Values>({
    language: language || fenceLanguages.get(fence),
    fence: fenceLanguages.has(fence) && (!language || fenceLanguages.get(fence) === language) && fence,
    info: !fence && info !== language && languageOf(info) === language && info,
  })
}

function marksOf({ link, markdown, script, ...flags }: Values): Values {
  const href = urlOf(Object(link).href ?? link)
  const title = textOf(Object(link).title)
  const set = markTags.filter(([name]) => flags[name]).map(([name]) => [name, true])
  // Quill has one mark for both.
  if ((script === 'super' || script === 'sub') && !flags.superscript && !flags.subscript)
    set.push([`${script}script`, true])
  return compact<Values>({
    ...Object.fromEntries(set),
    link: href && (title ? { href, title } : href),
    markdown: !flags.code && Object.hasOwn(syntaxes, textOf(markdown)) && markdown,
  })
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

/** Deleting the text between two footnotes joins their containers, but each line still has its label. */
function splitFootnotes(tree: Tree): Tree[] {
  if (tree.type !== 'footnoteDefinition' || !tree.children) return [tree]
  const parts: Tree[] = []
  for (const child of tree.children) {
    const { attrs = {} } = linesIn(child)[0]?.block.parents?.[0] ?? {}
    if (parts.length === 0 || parts.at(-1)?.attrs?.label !== attrs.label) parts.push({ ...tree, attrs, children: [] })
    parts.at(-1)?.children?.push(child)
  }
  return parts
}

/**
 * Returns the blocks of stored lines. Unknown containers are left out, and unknown blocks become paragraphs or are
 * hidden.
 */
export function markupTrees(stored: readonly Line[], isMarkdown: boolean): Tree[] {
  const footnotes = new Set<string>()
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
    const shape = shapeOf(tree)
    const item = itemTypeOf(type)
    const [line] = lines as [Line]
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
    if (children && type === 'details') {
      const [first, ...others] = children as [Tree, ...Tree[]]
      const title = first.type === 'detailsSummary' && first.lines?.[0]
      if (title && others.length > 0) {
        const summary = { type: first.type, lines: [shownLine(title)] }
        return [{ ...shape, children: [summary, holding({ type: 'detailsContent' }, others)] }]
      }
    }
    if (children && shape.attrs?.label) footnotes.add(footnoteKey(shape.attrs.label))
    if (children)
      return type === 'blockquote' || shape.attrs?.label ? [holding(tree, children)] : children.flatMap(blockOf)
    if (type === 'codeBlock') return [{ type, attrs: codeAttrs(tree), lines: lines.map(line => shownLine(line, true)) }]
    if (type === 'horizontalRule' || shape.attrs?.src) {
      // Text typed into a block that was deleted meanwhile ends up before the next line feed.
      const before = line.text ? [{ type: 'paragraph', lines: [shownLine(filler(line.spans))] }] : []
      return [...before, { ...shape, lines: [shownLine(lineOf([], line.block))] }]
    }
    if (type === 'heading' || type === 'paragraph') return [{ ...shape, lines: [shownLine(line)] }]
    return [line.text ? { type: 'paragraph', lines: [shownLine(line)] } : hide({ ...tree, lines: [shownLine(line)] })]
  }

  /** Checks the syntax that depends on the position of its block, or on other blocks. It changes the trees. */
  function checkSyntax(trees: readonly Tree[], parent?: string): void {
    visible(trees).forEach((tree, i) => {
      const { type, attrs = {}, children, lines = [] } = tree
      if (children) checkSyntax(children, type)
      else if (type === 'codeBlock') {
        const { info: _, ...others } = attrs
        const texts = lines.map(line => line.text)
        Object.assign(tree, { attrs: isMarkdown ? markdownFence(attrs, texts, !parent && i === 0) : others })
      } else {
        const startsQuote = parent === 'blockquote' && i === 0 && isParagraph(tree)
        for (const line of lines) Object.assign(line, { spans: withSyntax(line.spans, footnotes, startsQuote) })
      }
    })
  }

  const trees = blocksOf(treesOf(stored).flatMap(splitFootnotes))
  checkSyntax(trees)
  return trees
}
