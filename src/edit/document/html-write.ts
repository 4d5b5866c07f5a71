/**
 * Prints the blocks of `markup.ts` as HTML.
 */

import { valuesEqual } from '../../codec/value'
import { compact, readShape, type Values } from '../blocks'
import type { Span } from '../blocks-lines'
import type { Tree } from '../blocks-tree'
import { markTags } from './markup'
import { footnoteKey, labelOf } from './markup-syntax'
import { visible } from './match'

/** The tag of each block that has just one. */
const blockTags = [
  ['paragraph', 'p'],
  ['blockquote', 'blockquote'],
  ['bulletList', 'ul'],
  ['orderedList', 'ol'],
  ['listItem', 'li'],
  ['table', 'table'],
  ['tableRow', 'tr'],
  ['tableCell', 'td'],
  ['tableHeader', 'th'],
] as const

/** Escapes a text, or the value of an attribute in double quotes. */
export function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;').replaceAll('"', '&quot;')
}

function startTag(tag: string, attrs: Values = {}): string {
  const pairs = Object.entries(attrs).map(([name, value]) => ` ${name}="${escaped(`${value}`)}"`)
  return `<${tag}${pairs.join('')}>`
}

/** Returns the element of an image. */
export function imageHtml({ src = '', alt = '', ...title }: Values = {}): string {
  return startTag('img', { src, alt, ...title })
}

/** Returns the element of a code block, around escaped code. */
export function codeHtml({ language, fence, info }: Values, code: string): string {
  const outer = startTag('pre', compact<Values>({ 'data-fence': fence, 'data-info': info }))
  return `${outer}${startTag('code', language ? { class: `language-${language}` } : {})}${code}</code></pre>`
}

/** Returns the element for text with the mark `markdown`. `print` turns its label or formula into content. */
export function syntaxHtml(kind: unknown, source: string, print = escaped): string {
  if (kind === 'math') return `<span data-markdown="math">${print(source)}</span>`
  const label = labelOf(source)
  const tag = kind === 'alert' ? 'strong' : 'sup'
  const text = kind === 'alert' ? label.charAt(0).toUpperCase() + label.slice(1).toLowerCase() : `[${label}]`
  return `${startTag(tag, { 'data-markdown': `${kind}`, 'data-label': label })}${print(text)}</${tag}>`
}

/** Returns the start tag of a footnote's definition. */
export function footnoteStart(label: string, id?: string): string {
  return startTag('div', compact<Values>({ 'data-markdown': 'footnoteDefinition', 'data-label': label, id }))
}

/** Returns the escaped labels of the start tags that `footnoteStart` printed. */
export function footnotesIn(html: string): string[] {
  return html.match(/(?<=<div data-markdown="footnoteDefinition" data-label=")[^"]+/g) ?? []
}

const footnoteId = (label: string): string => `footnote-${footnoteKey(label)}`

/** Returns the attributes of a link. */
export function linkOf({ link }: Values): Values {
  return typeof link === 'string' ? { href: link } : (link as Values)
}

/** Returns the element of a mark, around printed content. */
export function markHtml([name, tag]: (typeof markTags)[number], inner: string, [first]: readonly Span[]): string {
  return `${startTag(tag, name === 'link' ? linkOf(first?.marks ?? {}) : {})}${inner}</${tag}>`
}

/** Prints spans. Neighbours with the same mark share one call of `wrap`, and the longest mark is outermost. */
export function nested(
  spans: readonly Span[],
  print: (spans: readonly Span[]) => string,
  wrap: typeof markHtml,
  marks: readonly (typeof markTags)[number][] = markTags,
): string {
  const isSame = (name: string, i: number): boolean => valuesEqual(spans[i]?.marks[name], spans[i - 1]?.marks[name])
  const hasLinks = marks.some(([name]) => name === 'link')
  const endOf = (name: string, from: number): number => {
    let to = from + 1
    while (to < spans.length && isSame(name, to)) to++
    // A link stays in one piece.
    while (name !== 'link' && hasLinks && to > from && spans[to]?.marks.link && isSame('link', to)) to--
    return to
  }
  const marksAt = (i: number) => marks.filter(([name]) => spans[i]?.marks[name])
  let printed = ''
  for (let from = 0, to = 0; from < spans.length; from = to) {
    // Code holds no other marks in Markdown, so it is innermost.
    const isOuter = (i: number): boolean => marksAt(i).some(([name]) => name !== 'code')
    let mark: (typeof marks)[number] | undefined
    if (isOuter(from))
      for (const other of marksAt(from)) {
        const end = other[0] === 'code' ? from : endOf(other[0], from)
        if (end > to) [mark, to] = [other, end]
      }
    else {
      ;[mark] = marksAt(from)
      do to++
      while (to < spans.length && !isOuter(to) && marksAt(to)[0] === mark)
    }
    const group = spans.slice(from, to)
    const others = marks.filter(other => other !== mark)
    printed += mark ? wrap(mark, nested(group, print, wrap, others), group) : print(group)
  }
  return printed
}

/** Returns the HTML of a line's content. */
export function inlineHtml(spans: readonly Span[], linksFootnotes = false): string {
  const print = ({ text, marks }: Span): string => {
    const isLinked = linksFootnotes && marks.markdown === 'footnoteReference' && !marks.link
    const link = (shown: string) => `${startTag('a', { href: `#${footnoteId(labelOf(text))}` })}${escaped(shown)}</a>`
    if (marks.markdown) return syntaxHtml(marks.markdown, text, isLinked ? link : escaped)
    const embed = readShape(marks.embed)
    return !embed ? escaped(text) : embed.type === 'image' ? imageHtml(embed.attrs) : '<br>'
  }
  return nested(spans, group => group.map(print).join(''), markHtml)
}

/** Returns the HTML of a block. Its only line feeds are those in code. */
export function blockHtml({ type, attrs = {}, children, lines = [] }: Tree): string {
  const inner = children
    ? visible(children).map(blockHtml).join('')
    : lines.map(line => inlineHtml(line.spans, true)).join('\n')
  const element = (tag: string, own?: Values, content = inner): string => `${startTag(tag, own)}${content}</${tag}>`
  switch (type) {
    case 'horizontalRule':
      return '<hr>'
    case 'image':
      return imageHtml(attrs)
    case 'heading':
      return element(`h${attrs.level ?? 1}`)
    case 'codeBlock':
      return codeHtml(attrs, inner)
    case 'footnoteDefinition': {
      const label = `${attrs.label}`
      const shown = element('sup', { 'data-markdown': 'footnoteLabel' }, escaped(`[${label}]`))
      return `${footnoteStart(label, footnoteId(label))}${shown}${inner}</div>`
    }
    case 'details':
      return `<details${attrs.open ? ' open' : ''}>${inner}</details>`
    case 'detailsSummary':
      return inner && element('summary')
    case 'detailsContent':
      return element('div', { 'data-type': type })
    case 'taskList':
      return element('ul', { 'data-type': type })
    case 'taskItem': {
      const box = `<input type="checkbox" disabled${attrs.checked ? ' checked' : ''}>`
      return element('li', { 'data-type': type, 'data-checked': !!attrs.checked }, box + inner)
    }
    default:
      return element(blockTags.find(([name]) => name === type)?.[1] ?? 'p', attrs)
  }
}
