/**
 * Prints the blocks of `markup.ts` as HTML.
 */

import { valuesEqual } from '../../codec/value'
import { readShape, type Values } from '../blocks'
import type { Span } from '../blocks-lines'
import type { Tree } from '../blocks-tree'
import { markTags } from './markup'
import { visible } from './match'

/** The tag of each block that has just one. */
export const blockTags = [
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
export function inlineHtml(spans: readonly Span[]): string {
  const print = ({ text, marks }: Span): string => {
    const embed = readShape(marks.embed)
    return !embed ? escaped(text) : embed.type === 'image' ? imageHtml(embed.attrs) : '<br>'
  }
  return nested(spans, group => group.map(print).join(''), markHtml)
}

/** Returns the HTML of a block. Its only line feeds are those in code. */
export function blockHtml({ type, attrs = {}, children, lines = [] }: Tree): string {
  const inner = children
    ? visible(children).map(blockHtml).join('')
    : lines.map(line => inlineHtml(line.spans)).join('\n')
  const element = (tag: string, own?: Values, content = inner): string => `${startTag(tag, own)}${content}</${tag}>`
  switch (type) {
    case 'horizontalRule':
      return '<hr>'
    case 'image':
      return imageHtml(attrs)
    case 'heading':
      return element(`h${attrs.level ?? 1}`)
    case 'codeBlock':
      return element('pre', {}, element('code', attrs.language ? { class: `language-${attrs.language}` } : {}))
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
