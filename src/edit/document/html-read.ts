/**
 * Reads the visible content of HTML as blocks. Unknown elements are left out, and their content is kept.
 */

import { compact, objectUnit, paragraph, readShape, type Shape, type Values } from '../blocks'
import { lineOf, type Span } from '../blocks-lines'
import type { Tree } from '../blocks-tree'
import { type Item, integerOf, listingOf, nestedLists, type OpenList, orEmpty, withTypedBox } from './html-lists'
import { type Formats, formatsIn, type LostFormats, lostFormats } from './html-lost-formats'
import { marksIn } from './html-marks'
import { mathText } from './html-math'
import { collapsed, delimitersOf, headingLevel, isBlock, rawText, softSpace, trimmed } from './html-text'
import {
  type Content,
  checkboxTag,
  type Drop,
  gapTag,
  hasClass,
  solidChildren,
  type Visible,
  visibleContent,
} from './html-visible'
import { wordLists } from './html-word-lists'

/** A visible element, with lazy access to its content. */
export interface SourceElement {
  readonly tag: string
  /** Line feeds in values have become spaces. */
  readonly attrs: Readonly<Record<string, string>>
  /** The marks around it. */
  readonly marks: Values
  /** Returns its text with all whitespace, as in a code block. */
  readonly text: () => string
  /** Returns its content as one or more blocks. Its text gets `shape`, such as that of a heading. */
  readonly blocks: (shape?: Shape) => Tree[]
}

/** Reads an element as blocks or as inline content. Returns undefined to leave it to the rules for plain HTML. */
export type ElementReader = (
  element: SourceElement,
) => { readonly blocks?: Tree[]; readonly spans?: readonly Span[] } | undefined

interface Reader {
  readonly readElement: ElementReader | undefined
  readonly drop: Drop | undefined
  readonly lost: LostFormats | undefined
  readonly wordListing: ReturnType<typeof wordLists>
  /** True for the HTML of a Markdown source. Its tasks are marked already, so other brackets are text. */
  readonly isConverted: boolean
}

/** The surroundings of some content. */
interface Context {
  readonly reader: Reader
  readonly marks: Values
  readonly formats: Formats
  /** Collects the blocks of the nearest container. Wrappers and lists share it with their parent. */
  readonly entries: (Tree | Item)[]
  /** The block of the text, inside a paragraph or heading. */
  readonly shape?: Shape | undefined
  /** The list directly around the content, with the number of entries before it. */
  readonly list?: OpenList & { readonly from: number }
  readonly isInItem?: boolean
}

const leaf = (shape: Shape, spans: readonly Span[] = []): Tree => ({ ...shape, lines: [lineOf(spans, paragraph)] })
const isElement = (node: Content): node is Visible => typeof node !== 'string'
const isList = (node: Content): boolean => isElement(node) && /^([ou]l|menu|dir)$/.test(node.tag)

function inside(element: Visible, context: Context): Context {
  const formats = context.reader.lost ? formatsIn(element, context.formats) : context.formats
  return { ...context, marks: marksIn(element, context.marks), formats }
}

/** Returns the latest item of the list directly around some content. */
function lastItem({ entries, list }: Context): Item | undefined {
  return list && entries.length > list.from ? (entries.at(-1) as Item) : undefined
}

/** Adds a block. Directly inside a list, it belongs to the item before it. */
function add(tree: Tree, context: Context): void {
  const { entries, list } = context
  const item = lastItem(context)
  if (item) item.content.push(tree)
  else entries.push(list ? { level: list.level, number: undefined, owner: list.element, content: [tree] } : tree)
}

/** Reads the content of a container. */
function entriesIn(
  nodes: readonly Content[],
  { reader, marks, formats }: Context,
  own?: Partial<Context>,
): Context['entries'] {
  const context = { reader, marks, formats, entries: [], ...own }
  readLines(nodes, context)
  return context.entries
}

function blocksIn(nodes: readonly Content[], context: Context, shape?: Shape): Tree[] {
  return orEmpty(nestedLists(entriesIn(nodes, context, { shape })))
}

/** Adds the blocks of some nodes. Each run of inline content becomes a line. */
function readLines(nodes: readonly Content[], context: Context): void {
  const { reader, shape } = context
  let spans: Span[] = []
  let isEmpty = true
  /** The content of the task that a checkbox has begun. It gets the next line or block. */
  let task: Item['content'] | undefined
  /** The last span with text among the first `searched`. So many checkboxes in one line take linear time. */
  let last = -1
  let searched = 0

  /** Returns the context for the next line or block. */
  function next(around: Context): Context {
    const { marks, formats } = around
    const entries = task
    task = undefined
    return entries ? { reader, marks, formats, shape, entries, isInItem: true } : around
  }

  /** A checkbox at the start of a line makes it a task. Returns false for any other one. */
  function beginTask({ checked }: Visible): boolean {
    for (; searched < spans.length; searched++) if (/\S/.test(spans[searched]?.text ?? '')) last = searched
    const isAfterBreak = readShape(spans[last]?.marks.embed)?.type === 'hardBreak'
    if ((last >= 0 && !isAfterBreak) || (shape && !/^(paragraph|heading)$/.test(shape.type))) return false
    spans.length = Math.max(0, last)
    endLine()
    isEmpty = false
    task = []
    context.entries.push({ level: context.list?.level ?? 0, number: undefined, checked, content: task })
    return true
  }

  function endLine(): void {
    const line = task ? trimmed(collapsed(spans)) : collapsed(spans)
    spans = []
    last = -1
    searched = 0
    if (line.length === 0) return
    isEmpty = false
    const target = next(context)
    const solid = line.filter(span => /[^ \t]/.test(span.text))
    const images = solid.flatMap(({ marks }) => readShape(!marks.link && marks.embed) ?? [])
    if (shape) add(leaf(shape, line), target)
    else if (solid.every((_, i) => images[i]?.type === 'image')) for (const image of images) add(leaf(image), target)
    else add(leaf(paragraph, trimmed(line)), target)
  }

  function addText(written: string, { marks, formats }: Context): void {
    reader.lost?.add(written, formats, marks, shape?.type === 'heading')
    // Runs without a line break are kept, since editors keep repeated spaces.
    const text = written.replace(/[ \t\n]+/g, run => (run.includes('\n') ? softSpace : run))
    for (const part of text.match(/\n|[^\n]+/g) ?? []) spans.push({ text: part, marks })
  }

  function addInline(element: Visible, around: Context): void {
    const { tag, attrs, style, offset } = element
    const { marks } = around
    // Outside a paragraph, a line break ends a task.
    if (tag === 'br' && task && !shape) {
      endLine()
      task = undefined
      return
    }
    if (tag === checkboxTag) {
      if (beginTask(element)) return
      reader.drop?.('input', offset)
      return void addText(softSpace, around)
    }
    if (tag === 'br' || tag === 'img') {
      // OneNote can put a checkbox on an image.
      for (const child of element.children) visit(child, around)
      const { src, alt, title } = attrs
      const embed =
        tag === 'br' ? { type: 'hardBreak' } : { type: 'image', attrs: compact<Values>({ src, alt, title }) }
      if (tag === 'img' && !src) reader.drop?.('image', offset)
      spans.push({ text: objectUnit, marks: { ...marks, embed } })
      return
    }
    const script = tag === 'sup' ? 'superscript' : 'subscript'
    const isRaised = !!marks[script] && !!spans.at(-1)?.marks[script]
    const isApart = tag === gapTag || tag === 'button' || attrs.display === 'block' || style.display === 'table-cell'
    const gap = isApart ? softSpace : ''
    const [before, after] = delimitersOf(element, isRaised) ?? [gap, gap]
    const inner = inside(element, around)
    if (before) addText(before, inner)
    for (const child of childrenOf(element)) visit(child, inner)
    if (after) addText(after, inner)
  }

  function visit(node: Content, around: Context): void {
    if (!isElement(node)) return void addText(node, around)
    const { tag, attrs } = node
    const own = reader.readElement?.({
      tag,
      attrs,
      marks: around.marks,
      text: () => rawText(node, reader.drop),
      blocks: inner => blocksIn(node.children, inside(node, around), inner),
    })
    // These elements keep only their text.
    if (!own && (/^(math|button)$/.test(tag) || (tag === 'abbr' && attrs.title))) reader.drop?.(tag, node.offset)
    if (own?.spans) for (const span of own.spans) spans.push(span)
    else if (own?.blocks || isBlock(node)) {
      endLine()
      isEmpty = false
      const target = next(around)
      if (own?.blocks) for (const block of own.blocks) add(block, target)
      else readBlock(node, inWordItem(node, inside(node, target)))
    } else addInline(node, around)
  }

  for (const node of nodes) visit(node, context)
  endLine()
  if (shape && isEmpty) add(leaf(shape), context)
}

/** Returns the content of an element. The boxes of a flex or grid layout stand apart even without whitespace. */
function childrenOf(element: Visible): readonly Content[] {
  const { tag, style, children } = element
  if (tag === 'math') return [mathText(element)]
  return /flex|grid/.test(style.display ?? '')
    ? children.flatMap((child, i) => (i ? [softSpace, child] : child))
    : children
}

/** Adds an item if a block is one of Word's. Returns the context for that block. */
function inWordItem(element: Visible, context: Context): Context {
  const { reader, marks, formats } = context
  const listing = /^(p|h\d|div|pre)$/.test(element.tag) && reader.wordListing(element, !!context.isInItem)
  if (!listing) return context
  const item = { ...listing, content: [] }
  context.entries.push(item)
  return { reader, marks, formats, entries: item.content, isInItem: true }
}

function readBlock(element: Visible, context: Context): void {
  const { tag } = element
  const { reader, entries, list } = context
  const level = headingLevel(element)
  if (tag === 'hr') add(leaf({ type: 'horizontalRule' }), context)
  else if (isCode(element)) add(codeOf(element, reader.drop), context)
  else if (tag === 'blockquote') add({ type: tag, children: blocksIn(childrenOf(element), context) }, context)
  else if (tag === 'table') readTable(element, context)
  else if (tag === 'li') readItem(reader.isConverted ? element : withTypedBox(element), context)
  else if (isList(element)) {
    const inner = { element, level: list ? list.level + 1 : 0, numbers: [], from: entries.length }
    readLines(element.children, { ...context, shape: undefined, list: inner })
  } else {
    const shape = level
      ? { type: 'heading', attrs: { level } }
      : (context.shape ?? (tag === 'p' ? paragraph : undefined))
    readLines(childrenOf(element), { ...context, shape })
  }
}

function readItem(element: Visible, context: Context): void {
  const { attrs } = element
  const solid = solidChildren(element)
  const only = solid.length === 1 ? solid.find(isElement) : undefined
  // Quill fills an empty item with a line break.
  const nodes = attrs['data-list'] && only?.tag === 'br' ? [] : childrenOf(element)
  const content = entriesIn(nodes, context, { isInItem: true })
  // Lexical and TinyMCE wrap a nested list in an item without a marker.
  const isWrapper = only && isList(only) && (attrs.value || element.style['list-style-type'] === 'none')
  const before = isWrapper && lastItem(context)
  if (before) for (const entry of content) before.content.push(entry)
  else context.entries.push({ ...listingOf(element, context.list, context.reader.drop), content })
}

/** Recognizes the code blocks of Evernote's exports, of its own markup and of its clipboard. */
const isEvernoteCode = ({ tag, attrs, style, children }: Visible): boolean =>
  tag === 'en-codeblock' ||
  style['-en-codeblock'] === 'true' ||
  (attrs['data-codeblock'] === 'true' && !!children.find(isElement)?.attrs['data-plaintext'])

const isCode = (element: Visible): boolean =>
  /^(pre|xmp|listing|plaintext)$/.test(element.tag) ||
  hasClass(element, 'ql-code-block-container') ||
  isEvernoteCode(element)

/** Drops the whitespace between the elements that are the lines of a code block. */
function withoutLayout(element: Visible): Visible {
  const isLine = (node: Content | undefined): boolean => typeof node === 'object' && isBlock(node)
  const children = element.children.flatMap((child, i, all): Content[] => {
    if (isElement(child)) return [withoutLayout(child)]
    return /\S/.test(child) || !(isLine(all[i - 1]) || isLine(all[i + 1])) ? [child] : []
  })
  return { ...element, children }
}

function codeOf(element: Visible, drop: Drop | undefined): Tree {
  const { tag, attrs, style, children } = element
  const inner = children.find(isElement)
  const named = attrs['data-language'] ?? inner?.attrs['data-language'] ?? style['-en-syntaxlanguage']
  const language =
    /(?:^| )language-(\S+)/.exec(`${inner?.attrs.class} ${attrs.class}`)?.[1] ?? (named !== 'plain' && named)
  const raw = rawText(tag === 'div' || tag === 'en-codeblock' ? withoutLayout(element) : element, drop)
  // Evernote indents with no-break spaces, which compilers refuse.
  const text = isEvernoteCode(element) ? raw.replaceAll('\u00a0', ' ') : raw
  // Quill ends the last line of a <pre> too.
  const isEnded = hasClass(element, 'ql-syntax') || (named && !inner)
  const lines = (isEnded ? text.replace(/\n$/, '') : text).split('\n')
  return {
    type: 'codeBlock',
    attrs: compact<Values>({ language }),
    lines: lines.map(line => lineOf(line ? [{ text: line, marks: {} }] : [], paragraph)),
  }
}

/** A cell spans at most the rows that are left in its section, and all of them if its `rowspan` is 0. */
function cellOf(cell: Visible, rowsLeft: number, around: Context): Tree {
  const { tag, attrs, style } = cell
  return {
    type: tag === 'th' ? 'tableHeader' : 'tableCell',
    attrs: {
      colspan: integerOf(attrs.colspan) || 1,
      rowspan: Math.min((integerOf(attrs.rowspan) ?? 1) || rowsLeft, rowsLeft),
      align: style['text-align'] ?? attrs.align?.toLowerCase() ?? '',
    },
    children: blocksIn(childrenOf(cell), inside(cell, around)),
  }
}

function readTable(table: Visible, context: Context): void {
  const partsOf = ({ children }: Visible, tags: RegExp): Visible[] =>
    children.filter(isElement).filter(({ tag }) => tags.test(tag))
  for (const caption of partsOf(table, /^caption$/))
    readBlock(caption, { ...inside(caption, context), shape: undefined })
  const sections = [/^thead$/, /^tbody$/, /^tfoot$/].flatMap(tag => partsOf(table, tag))
  const rows = sections.flatMap(section => {
    const inSection = inside(section, context)
    return partsOf(section, /^tr$/).map((row, y, all) => {
      const inRow = inside(row, inSection)
      const children = partsOf(row, /^t[dh]$/).map(cell => cellOf(cell, all.length - y, inRow))
      return children.length > 0 ? { type: 'tableRow', children } : leaf({ type: 'tableRow' })
    })
  })
  if (rows.length > 0) add({ type: 'table', children: rows }, context)
}

/** Reports each kind once for an offset. */
function withoutRepeats(drop: Drop): Drop {
  const seen = new Set<string>()
  return (kind, offset) => {
    const key = `${kind} ${offset}`
    if (!seen.has(key)) drop(kind, offset)
    seen.add(key)
  }
}

/** Returns the blocks of HTML. `name` names the field in errors. */
export function readHtml(
  name: string,
  html: string,
  readElement?: ElementReader,
  onDropped?: Drop,
  isConverted = false,
): Tree[] {
  const drop = onDropped && withoutRepeats(onDropped)
  const reader = { readElement, drop, lost: drop && lostFormats(drop), wordListing: wordLists(drop), isConverted }
  const trees = blocksIn(visibleContent(name, html, drop), { reader, marks: {}, formats: {}, entries: [] })
  reader.lost?.report()
  return trees
}
