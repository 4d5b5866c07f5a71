/**
 * Reduces HTML to the elements that a reader sees, each with its style. Later steps never get hidden content.
 */

import type { DefaultTreeAdapterMap } from 'parse5'
import { cascadeOf } from './css-cascade'
import type { Style } from './css-properties'
import type { Subject } from './css-selectors'
import { checkboxOf, isDecoration, noteTagOf, withoutDoneStyle } from './html-checkboxes'
import { hiddenCells } from './html-columns'
import {
  type Invisibility,
  invisibilityOf,
  isBoilerplate,
  isBoilerplateComment,
  isRemoved,
  mediaTags,
} from './html-hidden'
import { parseHtml } from './html-parse'
import { checkDepth, counterOf } from './limits'

type Node = DefaultTreeAdapterMap['childNode']
type Element = DefaultTreeAdapterMap['element']

/** Reports content that is left out, with its offset in the HTML. */
export type Drop = (kind: string, offset: number) => void

/** A visible element. */
export interface Visible {
  readonly tag: string
  readonly attrs: Readonly<Record<string, string>>
  readonly style: Style
  readonly offset: number
  readonly children: Content[]
  /** The state of a checkbox, or of the first one in a list item. */
  checked?: boolean | undefined
}

/** An element or a text. */
export type Content = Visible | string

/** The tag for room that dropped content took up. It keeps the words on both sides apart. */
export const gapTag = '#gap'

/** The tag for the end of a bullet or number that Word writes as text. */
export const markerEndTag = '#marker-end'

/** The tag for a checkbox that does not belong to a list item. */
export const checkboxTag = '#checkbox'

/** An element of the page, visible or not. */
interface Source extends Subject {
  readonly node: Element
  children: readonly Source[]
}

interface Surroundings {
  readonly invisibility: Invisibility
  readonly item?: Visible | undefined
  /** The offset of the outermost element that makes this content invisible. */
  readonly hiddenAt?: number | undefined
}

/** Misplaced end tags can nest elements more deeply than the parser notices, so the depth is checked again. */
const depthMax = 400

const isElement = (node: Node): node is Element => 'tagName' in node
const textOf = (node: Node): string => ('value' in node ? node.value : '')
const empty = (tag: string): Visible => ({ tag, attrs: {}, style: {}, offset: 0, children: [] })
const isCell = ({ tag }: Visible): boolean => tag === 'td' || tag === 'th'
const isBlank = (node: Content): boolean =>
  typeof node !== 'string' && (node.tag === gapTag || (isCell(node) && node.children.length === 0))
const attrsOf = (element: Element): Record<string, string> =>
  Object.fromEntries(element.attrs.map(({ name, value }) => [name, value.replaceAll('\n', ' ')]))

/** Returns true if an element has a class, which must be in its exact case. */
export function hasClass({ attrs }: Visible, name: string): boolean {
  return !!attrs.class && ` ${attrs.class} `.includes(` ${name} `)
}

/** Returns the children other than whitespace. */
export function solidChildren({ children }: Visible): Content[] {
  return children.filter(child => typeof child !== 'string' || /\S/.test(child))
}

function hasContent(node: Node): boolean {
  if (!isElement(node)) return /\S/.test(textOf(node))
  return /^(img|template)$/.test(node.tagName) || mediaTags.test(node.tagName) || node.childNodes.some(hasContent)
}

/** Spreadsheets copy rows without their table. The parser would ignore their tags, and join the cells. */
function isTablePart(html: string): boolean {
  const bare = (text: string): string => text.replace(/<(meta|!--)[^>]*>/gi, '').trim()
  const starts = /^<(t[rdh]|thead|tbody|col|colgroup)[\s>]/i.test(bare(html.slice(0, 200)))
  return starts && /<\/t([rdh]|head|body|foot)>$/i.test(bare(html.slice(-200)))
}

/** Returns the visible content of HTML. `name` names the field in errors. */
export function visibleContent(name: string, html: string, drop?: Drop): Content[] {
  const prefix = isTablePart(html) ? '<table>' : ''
  const offsetOf = ({ sourceCodeLocation: location }: Node, otherwise = 0): number =>
    location ? location.startOffset - prefix.length : otherwise
  const page = parseHtml(name, prefix + html, { sourceCodeLocationInfo: !!drop })
  const nameOf = (written: string): string => (page.mode === 'quirks' ? written.toLowerCase() : written)
  const names = new Set<string>()
  const cascade = cascadeOf(name, html.length, { nameOf, names })
  const classSets = new Map<string, Set<string>>()
  const sheets: Source[] = []
  const inHiddenColumns = new Set<Subject>()
  const countPositions = counterOf(name, 'grid')

  function isHiddenColumn(column: Subject): boolean {
    const style = cascade.styleOf(column)
    return style.visibility === 'collapse' || isRemoved(column, style)
  }

  function sourcesOf(nodes: readonly Node[], parent: Source | undefined, depth: number): Source[] {
    checkDepth(name, depth, depthMax)
    const siblings: Source[] = []
    for (const node of nodes) {
      if (!isElement(node)) continue
      const { tagName: tag, childNodes } = node
      const attrs = attrsOf(node)
      const classes = classSets.get(attrs.class ?? '') ?? new Set(nameOf(attrs.class ?? '').match(/\S+/g))
      classSets.set(attrs.class ?? '', classes)
      if (attrs.id) names.add(`#${nameOf(attrs.id)}`)
      const index = siblings.length
      const source: Source = {
        node,
        tag,
        attrs,
        classes,
        parent,
        siblings,
        index,
        isEmpty: !childNodes[0],
        children: [],
      }
      source.children = sourcesOf(childNodes, source, depth + 1)
      siblings.push(source)
      if (tag === 'style' || tag === 'link') sheets.push(source)
    }
    return siblings
  }

  function fill(parent: Visible, nodes: readonly Node[], sources: readonly Source[], around: Surroundings): void {
    let index = 0
    let isInMarker = false
    for (const node of nodes) {
      const offset = offsetOf(node, parent.offset)
      if (isElement(node)) {
        const element = visibleOf(sources[index++] as Source, offset, around)
        if (element) parent.children.push(element)
      } else if ('data' in node) {
        if (!isBoilerplateComment(node.data)) drop?.('comment', offset)
        if (isInMarker) parent.children.push(empty(markerEndTag))
        isInMarker = /^\[if\s+!supportLists\]$/i.test(node.data)
      } else if (around.hiddenAt === undefined) parent.children.push(textOf(node))
      else {
        if (hasContent(node)) drop?.('hidden', around.hiddenAt)
        parent.children.push(empty(gapTag))
      }
    }
  }

  function visibleOf(subject: Source, offset: number, around: Surroundings): Visible | undefined {
    const { node, tag, attrs } = subject
    const style = withoutDoneStyle(subject, cascade.styleOf(subject))
    // Pages hide their body until a script has run, and KaTeX hides the MathML of a visible formula.
    const hiding = tag === 'html' || tag === 'body' || subject.classes.has('katex-mathml') ? {} : style
    if (isBoilerplate(subject, style)) return undefined
    if (tag === 'script') return void drop?.(tag, offset)
    if (style['mso-element'] === 'comment' || subject.classes.has('msocomtxt')) return void drop?.('comment', offset)
    if (isRemoved(subject, hiding)) return void (hasContent(node) && drop?.('hidden', offset))

    if (tag === 'table')
      for (const cell of hiddenCells(subject, isHiddenColumn, countPositions)) inHiddenColumns.add(cell)
    const outer = inHiddenColumns.has(subject) ? { isClipped: true } : around.invisibility
    const invisibility = invisibilityOf(subject, hiding, outer)
    const isInvisible = invisibility.isClipped || invisibility.isHidden
    const hiddenAt = around.hiddenAt ?? offset
    const isMedia = mediaTags.test(tag)
    if (isInvisible && (isMedia || tag === 'img')) {
      drop?.('hidden', hiddenAt)
      return empty(gapTag)
    }
    const { item } = around
    if (isDecoration(subject, item?.attrs)) return undefined
    const checkbox = isInvisible ? undefined : checkboxOf(subject)
    if (isMedia && checkbox === undefined) {
      drop?.(tag, offset)
      return empty(gapTag)
    }

    // A checkbox leaves only its content. The parser does not close <en-todo/>, so that has the text after it.
    const element: Visible =
      checkbox === undefined ? { tag, attrs, style, offset, children: [] } : { ...empty('span'), offset }
    // Word ends a paragraph with a no-break space.
    if ((tag === 'o:p' || hasClass(element, 'EOP')) && node.childNodes.every(child => textOf(child) === '\u00a0'))
      return undefined
    const ownItem = tag === 'li' ? element : /^(ol|ul|table)$/.test(tag) ? undefined : item
    const checked = checkbox ?? (isInvisible || !/^(p|h\d|li|span|img)$/.test(tag) ? undefined : noteTagOf(attrs))
    if (ownItem && ownItem.checked === undefined) ownItem.checked = checked
    else if (checked !== undefined) element.children.push({ ...empty(checkboxTag), offset, checked })
    fill(element, node.childNodes, subject.children, {
      invisibility,
      item: ownItem,
      hiddenAt: isInvisible || invisibility.hasNoSize || invisibility.hasNoColor ? hiddenAt : undefined,
    })
    if (checkbox !== undefined && element.children.length === 0) return undefined
    if (!isInvisible || !element.children.every(isBlank)) return element
    // An invisible cell keeps its neighbours in their columns.
    return isCell(element) ? { ...element, children: [] } : empty(gapTag)
  }

  const sources = sourcesOf(page.childNodes, undefined, 0)
  for (const classes of classSets.values()) for (const each of classes) names.add(`.${each}`)
  for (const { node, attrs } of sheets) {
    const isLinked = /stylesheet/i.test(attrs.rel ?? '')
    if (isLinked || !cascade.add(node.childNodes.map(textOf).join(''), attrs.media))
      drop?.('stylesheet', offsetOf(node))
  }
  const root = empty('')
  fill(root, page.childNodes, sources, { invisibility: {} })
  return root.children
}
