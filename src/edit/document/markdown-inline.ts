/**
 * Prints the content of one line as Markdown.
 */

import type { MarkdownIt } from 'markdown-it'
import { objectUnit, readShape, type Values } from '../blocks'
import type { Span } from '../blocks-lines'
import { imageHtml, inlineHtml, linkOf, markHtml, nested, syntaxHtml } from './html-write'
import { type InlineContext, urlStart } from './markdown-extensions'

/** Returns the character reference for a character. */
export const entity = (character: string): string => `&#${character.charCodeAt(0)};`

function escapedText(text: string): string {
  return text.replace(/[\\`*[\]<~]|&(?=[#\w]+;)|(?<![\p{L}\p{N}])_|_(?![\p{L}\p{N}])/gu, '\\$&')
}

/** Returns more backticks than any run in a text has. */
export function fenceFor(text: string, min: number): string {
  return '`'.repeat((text.match(/`+/g) ?? []).reduce((most, run) => Math.max(most, run.length + 1), min))
}

function target({ href, src = href, title }: Values): string {
  const quoted = (text: unknown): string => `${text}`.replace(/[\\<>"]|&(?=[#\w]+;)/g, '\\$&')
  const url = /[\s()]/.test(`${src}`) ? `<${quoted(src)}>` : quoted(src)
  return title ? `(${url} "${quoted(title)}")` : `(${url})`
}

const image = (attrs: Values = {}): string => `![${escapedText(`${attrs.alt ?? ''}`)}]${target(attrs)}`

function delimited(mark: Parameters<typeof markHtml>[0], inner: string, spans: readonly Span[]): string {
  const [name] = mark
  const text = spans.map(span => span.text).join('')
  if (name === 'link') return `[${inner}]${target(linkOf(spans[0]?.marks ?? {}))}`
  if (name === 'code' && !text.includes(objectUnit)) {
    const fence = fenceFor(text, 1)
    const space = /^[` ]|[` ]$/.test(text) && text.trim() ? ' ' : ''
    return fence + space + text + space + fence
  }
  const delimiter = name === 'bold' ? '**' : name === 'italic' ? '*' : name === 'strike' && '~~'
  return delimiter && inner === inner.trim() ? delimiter + inner + delimiter : markHtml(mark, inner, spans)
}

interface Style {
  readonly escapesDollars?: boolean
  readonly escapesUrls?: boolean
  readonly hasHtmlMarks?: boolean
  readonly hasHtmlSyntax?: boolean
}

/** From the most readable to the safest. */
const styles: readonly Style[] = [
  {},
  { escapesDollars: true },
  { escapesDollars: true, hasHtmlMarks: true },
  { escapesDollars: true, escapesUrls: true },
  { escapesDollars: true, escapesUrls: true, hasHtmlMarks: true },
  { escapesDollars: true, escapesUrls: true, hasHtmlMarks: true, hasHtmlSyntax: true },
]

/** Bare URLs and email addresses. GitHub would make a backslash part of their link. */
const addresses = new RegExp(`(${urlStart}[^\\s<\\\\\`\ufffc]*|(?<![\\w.+~*&-])[\\w.+~*&-]+@[a-z\\d][\\w-]*\\.)`, 'i')

function printed(spans: readonly Span[], style: Style, canBreak: boolean): string {
  const literal = (text: string): string =>
    style.escapesDollars ? escapedText(text).replaceAll('$', '\\$') : escapedText(text)
  const print = (group: readonly Span[]): string => {
    const objects = group.filter(({ marks }) => marks.embed || marks.markdown).values()
    // Escaping depends on the neighbours, so spans that differ only in hidden marks are joined first.
    const joined = group.map(span => (span.marks.markdown ? objectUnit : span.text)).join('')
    const parts = style.escapesUrls || group[0]?.marks.link ? [joined] : joined.split(addresses)
    const withObjects = (_: string, next: string, at: number, text: string): string => {
      const { text: source, marks } = objects.next().value as Span
      const { type, attrs } = readShape(marks.embed) ?? {}
      if (marks.markdown && style.hasHtmlSyntax) return syntaxHtml(marks.markdown, source, literal) + next
      // Brackets before a parenthesis would be a link.
      if (marks.markdown) return source + (next && marks.markdown !== 'math' ? '\\(' : next)
      if (type === 'image') return (style.hasHtmlMarks ? imageHtml(attrs) : image(attrs)) + next
      const isPlain =
        canBreak && !style.hasHtmlMarks && /^[^\s\ufffc]\ufffc\p{L}/u.test(text.slice(Math.max(at - 1, 0), at + 2))
      return (isPlain ? '\\\n' : '<br>') + next
    }
    return parts.map((part, i) => (i % 2 ? part : literal(part).replace(/\ufffc(\(?)/g, withObjects))).join('')
  }
  const text = nested(spans, print, style.hasHtmlMarks ? markHtml : delimited)
    .replace(/^\s|\s$/g, entity)
    .replace(/^[#>+-]/, '\\$&')
    .replace(/^(\d+)([.)])(?=\s|$)/, '$1\\$2')
  // Either start would begin a block: a definition, or display math.
  return spans[0]?.marks.markdown ? text.replace(/^(\[[^\]]*\]):/, '$1\\:') : text.replace(/^\$\$/, '\\$\\$')
}

function readsAs(parser: MarkdownIt, markdown: string, html: string): boolean {
  // Other text that looks like a reference or an alert is escaped.
  const context: InlineContext = { hasFootnote: () => true, startsQuote: () => true }
  return parser.renderInline(markdown, context) === html
}

/** Returns the Markdown of an image, or undefined if it needs HTML. */
export function imageMarkdown(parser: MarkdownIt, attrs: Values | undefined): string | undefined {
  return readsAs(parser, image(attrs), imageHtml(attrs)) ? image(attrs) : undefined
}

/** Returns the Markdown of a line. The parser checks it, because the rules for emphasis have many exceptions. */
export function inlineMarkdown(parser: MarkdownIt, spans: readonly Span[], canBreak = false): string {
  const isPlain = spans.every(span => Object.keys(span.marks).length === 0 && !/[$_*~[\]&]/.test(span.text))
  const html = isPlain ? '' : inlineHtml(spans)
  const isTitle = spans[0]?.marks.markdown === 'alert' || spans[0]?.text.startsWith(':')
  let text = ''
  for (const style of styles) {
    text = printed(spans, style, canBreak && !isTitle)
    if (isPlain || readsAs(parser, text, html)) break
  }
  return text
}
