/**
 * Reads HTML into a stored document. Unknown elements are left out, and their content is kept.
 */

import { type DefaultTreeAdapterMap, defaultTreeAdapter, parse } from 'parse5'
import { compact, objectUnit, paragraph, readShape, type Shape, type Values } from '../blocks'
import { lineOf, type Span } from '../blocks-lines'
import type { Tree } from '../blocks-tree'
import { checkDepth } from './access'
import { blockTags } from './html-write'
import { markTags } from './markup'

type Node = DefaultTreeAdapterMap['childNode']
type Element = DefaultTreeAdapterMap['element']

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
  readonly drop: (kind: string, node: Node) => void
}

/** Leaves room for wrappers around the 100 containers that a block may have. */
const depthMax = 400

const synonyms = [
  ['bold', 'b'],
  ['italic', 'i'],
  ['strike', 'del'],
  ['strike', 'strike'],
] as const

/** Stands for the whitespace around a line break of the source. It shows as a space, and only between words. */
const softSpace = '\n'

const ignoredTags = /^(head|title|script|style|template|noscript|noembed|noframes|iframe|object|svg|select|textarea)$/
const wrapperTags = /^(div|figure|(fig)?caption|details|summary|d[ldt]|center|dialog|fieldset|form|legend|menu)$/
const sectionTags = /^(section|article|aside|header|footer|main|nav|address|hgroup)$/

const isElement = (node: Node): node is Element => 'tagName' in node
const attrsOf = (element: Element): Record<string, string> =>
  Object.fromEntries(element.attrs.map(({ name, value }) => [name, value.replaceAll('\n', ' ')]))
const leaf = (shape: Shape, spans: readonly Span[] = []): Tree => ({ ...shape, lines: [lineOf(spans, paragraph)] })
const orEmpty = (trees: Tree[]): Tree[] => (trees.length > 0 ? trees : [leaf(paragraph)])

function rawText(node: Node): string {
  if (!isElement(node)) return 'value' in node ? node.value : ''
  if (ignoredTags.test(node.tagName)) return ''
  const isLine = (child: Node | undefined): boolean => child?.nodeName === 'div'
  const parts = node.childNodes.map((child, i, all) => {
    // Code editors copy each line as an element.
    const text = rawText(child)
    return isLine(child)
      ? text.replace(/\n$/, '') + (all[i + 1] && !`${Object(all[i + 1]).value}`.startsWith('\n') ? '\n' : '')
      : text
  })
  return node.tagName === 'br' ? '\n' : parts.join('')
}

/** Returns the first checkbox of an item, outside of its nested lists. */
function checkboxIn({ childNodes }: Element): Element | undefined {
  for (const child of childNodes.filter(isElement)) {
    const found =
      attrsOf(child).type === 'checkbox' ? child : /^[ou]l$/.test(child.tagName) ? undefined : checkboxIn(child)
    if (found) return found
  }
  return undefined
}

/** Turns soft spaces into spaces, or drops them at the ends of a line and next to other whitespace. */
function collapsed(spans: readonly Span[]): Span[] {
  const isBreak = (span: Span | undefined): boolean => !span || readShape(span.marks.embed)?.type === 'hardBreak'
  const kept: Span[] = []
  let soft: Span | undefined
  for (const span of spans) {
    const last = kept.at(-1)
    if (span.text === softSpace) soft ??= span
    else {
      if (soft && !isBreak(last) && !isBreak(span) && !last?.text.endsWith(' ') && !span.text.startsWith(' '))
        kept.push({ ...soft, text: ' ' })
      soft = undefined
      kept.push(span)
    }
  }
  return kept
}

/** Reads the content of an element. `shape` is that of its text, if it is a paragraph or heading. */
function blocksIn(reader: Reader, nodes: readonly Node[], outer: Values, shape?: Shape): Tree[] {
  const trees: Tree[] = []
  let spans: Span[] = []
  const endLine = (): void => {
    const solid = spans.filter(span => /[^ \t\n]/.test(span.text))
    const images = solid.flatMap(({ marks }) => readShape(!marks.link && marks.embed) ?? [])
    if (shape) {
      if (collapsed(spans).length > 0) trees.push(leaf(shape, collapsed(spans)))
    } else if (solid.every((_, i) => images[i]?.type === 'image')) for (const image of images) trees.push(leaf(image))
    else trees.push(leaf(paragraph, collapsed(trimmed(spans))))
    spans = []
  }
  const visit = (node: Node, marks: Values): void => {
    if (!isElement(node)) {
      if (node.nodeName === '#comment') reader.drop('comment', node)
      // Runs without a line break are kept, since editors keep repeated spaces.
      const text = rawText(node).replace(/[ \t\n]+/g, run => (run.includes('\n') ? softSpace : run))
      for (const part of text.match(/\n|[^\n]+/g) ?? []) spans.push({ text: part, marks })
      return
    }
    const { tagName: tag } = node
    const { href, title, src, alt, style = '' } = attrsOf(node)
    if (/^(video|audio|iframe|svg|script)$/.test(tag)) reader.drop(tag, node)
    const own = reader.readElement?.({
      tag,
      attrs: attrsOf(node),
      marks,
      text: () => rawText(node),
      blocks: inner => orEmpty(blocksIn(reader, node.childNodes, marks, inner)),
    })
    const blocks = own ? own.blocks : blocksOf(reader, node, marks, shape)
    if (blocks) {
      endLine()
      for (const block of blocks) trees.push(block)
    } else if (own?.spans) for (const span of own.spans) spans.push(span)
    else if (tag === 'br' || tag === 'img') {
      const embed =
        tag === 'br' ? { type: 'hardBreak' } : { type: 'image', attrs: compact<Values>({ src, alt, title }) }
      spans.push({ text: objectUnit, marks: { ...marks, embed } })
    } else if (!ignoredTags.test(tag)) {
      const [name] = [...markTags, ...synonyms].find(mark => mark[1] === tag) ?? []
      // Google Docs wraps everything in a <b> that is not bold.
      const isMark = name && !(name === 'bold' && /font-weight:\s*(normal|400)/.test(style))
      const inner = isMark ? { ...marks, [name]: name !== 'link' || compact<Values>({ href, title }) } : marks
      for (const child of node.childNodes) visit(child, inner)
    }
  }
  for (const node of nodes) visit(node, outer)
  endLine()
  return shape && trees.length === 0 ? [leaf(shape)] : trees
}

/** Text outside of a paragraph has no spaces at its ends, as in `<li><input> milk</li>`. */
function trimmed(spans: readonly Span[]): Span[] {
  return spans.flatMap((span, i) => {
    const start = i === 0 ? span.text.trimStart() : span.text
    const text = i === spans.length - 1 ? start.trimEnd() : start
    return text ? { ...span, text } : []
  })
}

/** Returns the blocks of an element, or undefined if it is inline. */
function blocksOf(reader: Reader, element: Element, marks: Values, outer?: Shape): Tree[] | undefined {
  const { tagName: tag, childNodes } = element
  const attrs = attrsOf(element)
  const content = (shape?: Shape): Tree[] => blocksIn(reader, childNodes, marks, shape)
  if (tag === 'p') return content(outer ?? paragraph)
  if (/^h[1-6]$/.test(tag)) return content({ type: 'heading', attrs: { level: Number(tag[1]) } })
  if (tag === 'hr') return [leaf({ type: 'horizontalRule' })]
  if (tag === 'pre') {
    const code = childNodes.find(isElement)
    const language = /(?:^| )language-(\S+)/.exec((code && attrsOf(code).class) ?? '')?.[1]
    const lines = rawText(element).split('\n')
    const lineFor = (text: string) => lineOf(text ? [{ text, marks: {} }] : [], paragraph)
    return [{ type: 'codeBlock', attrs: compact<Values>({ language }), lines: lines.map(lineFor) }]
  }
  if (tag === 'li') {
    const box = checkboxIn(element)
    const checked = attrs['data-checked'] ?? (box && `${'checked' in attrsOf(box)}`)
    const shape =
      checked === undefined ? { type: 'listItem' } : { type: 'taskItem', attrs: { checked: checked !== 'false' } }
    return [{ ...shape, children: orEmpty(content()) }]
  }
  const [type] = blockTags.find(block => block[1] === tag) ?? []
  if (!type) return wrapperTags.test(tag) || sectionTags.test(tag) ? content(outer) : undefined
  if (tag === 'table') {
    const part = (isCaption: boolean): Tree[] =>
      blocksIn(
        reader,
        childNodes.filter(node => (node.nodeName === 'caption') === isCaption),
        marks,
      )
    const rows = part(false)
    return [...part(true), ...(rows.length > 0 ? [{ type, children: rows }] : [])]
  }
  const numbers = Object.fromEntries(['start', 'colspan', 'rowspan'].map(name => [name, Number(attrs[name] || 1)]))
  const children = content()
  if (tag === 'ul' || tag === 'ol') return listsOf({ type, attrs: numbers }, children)
  if (tag === 'tr' && children.length === 0) return [leaf({ type })]
  const align = /text-align:\s*(\w+)/.exec(attrs.style ?? '')?.[1] ?? attrs.align ?? ''
  return [{ type, attrs: { ...numbers, align: align.toLowerCase() }, children: orEmpty(children) }]
}

/** Tasks and other items cannot share a list. A list directly inside a list belongs to the item before it. */
function listsOf(shape: Shape, items: readonly Tree[]): Tree[] {
  const lists: Tree[] = []
  let start = Number(shape.attrs?.start)
  for (const item of items) {
    const type = item.type === 'taskItem' ? 'taskList' : shape.type
    const siblings = lists.at(-1)?.children
    if (item.type.endsWith('List') && siblings?.at(-1)?.children) siblings.at(-1)?.children?.push(item)
    else if (lists.at(-1)?.type === type) siblings?.push(item)
    else lists.push({ type, attrs: { start }, children: [item] })
    if (!item.type.endsWith('List')) start++
  }
  return lists
}

/** Returns the blocks of HTML. `name` names the field in errors. */
export function readHtml(
  name: string,
  html: string,
  readElement?: ElementReader,
  onDropped?: (kind: string, offset: number) => void,
): Tree[] {
  let depth = 0
  // The parser takes quadratic time for deep nesting, so it is stopped early.
  const treeAdapter = {
    ...defaultTreeAdapter,
    onItemPush: () => checkDepth(name, ++depth, depthMax),
    onItemPop: () => void depth--,
  }
  const { childNodes } = parse(html, { treeAdapter, sourceCodeLocationInfo: !!onDropped })
  const drop = (kind: string, node: Node): void => onDropped?.(kind, node.sourceCodeLocation?.startOffset ?? 0)
  return orEmpty(blocksIn({ readElement, drop }, childNodes, {}))
}
