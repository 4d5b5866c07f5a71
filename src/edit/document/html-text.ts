/**
 * Lays out the text of HTML: the elements that end a line, and the whitespace that shows.
 */

import { readShape } from '../blocks'
import type { Span } from '../blocks-lines'
import { mathText } from './html-math'
import { type Content, checkboxTag, type Drop, gapTag, type Visible } from './html-visible'

/** Stands for the whitespace around a line break of the source. It shows as a space, and only between words. */
export const softSpace = '\n'

const blockTags: readonly RegExp[] = [
  /^(p|h[1-6]|hr|pre|xmp|listing|plaintext|blockquote|[ou]l|menu|dir|li|table|t[rdh]|t(head|body|foot))$/,
  /^(div|figure|(fig)?caption|details|summary|d[ldt]|center|dialog|fieldset|form|legend|option)$/,
  /^(body|section|article|aside|header|footer|main|nav|address|hgroup|search)$/,
]

/** Returns true for an element that has lines of its own. */
export function isBlock({ tag, style, children }: Visible): boolean {
  if (tag === 'en-codeblock' || blockTags.some(pattern => pattern.test(tag))) return true
  return children.length > 0 && /^(block|flex|grid|flow-root|list-item|table|table-row)$/.test(style.display ?? '')
}

/** Returns the level of a heading, or 0 for another element. Word online writes headings as paragraphs with a role. */
export function headingLevel({ tag, attrs }: Visible): number {
  if (/^h[1-6]$/.test(tag)) return Number(tag[1])
  return attrs.role === 'heading' ? Math.min(Number.parseInt(attrs['aria-level'] ?? '', 10) || 2, 6) : 0
}

/** Returns the characters that set an element's text apart. `isRaised` is true where a script cannot get a mark. */
export function delimitersOf({ tag, children }: Visible, isRaised: boolean): readonly [string, string] | undefined {
  if (children.length === 0) return undefined
  if (tag === 'rt') return ['(', ')']
  if (tag === 'q') return ['“', '”']
  return isRaised && (tag === 'sup' || tag === 'sub') ? [tag === 'sup' ? '^(' : '_(', ')'] : undefined
}

/** Returns the text of an element with all whitespace. */
export function rawText(element: Visible, drop?: Drop): string {
  const parts: string[] = []
  let separator = ''
  const add = (text = ''): void => {
    if (!text) return
    if (separator && !text.startsWith(separator)) parts.push(separator)
    parts.push(text)
    separator = ''
  }
  const visit = (node: Content): void => {
    if (typeof node === 'string') return void add(node)
    const { tag, attrs, offset } = node
    if (tag === 'img' || tag === 'math') drop?.(tag === 'img' ? 'image' : tag, offset)
    if (tag === checkboxTag) drop?.('input', offset)
    if (tag === 'a' && attrs.href && node.children.length > 0) drop?.('link', offset)
    const last = parts.at(-1)?.at(-1) ?? '\n'
    const isApart = tag === gapTag || tag === checkboxTag || tag === 'td' || tag === 'th'
    // Code editors copy each line as an element.
    const isLine = !isApart && isBlock(node)
    if (isApart && /\S/.test(last)) separator ||= ' '
    if (separator === '\n' ? isLine || tag === 'br' : isLine && last !== '\n') {
      parts.push('\n')
      separator = ''
    }
    if (tag === 'br' || tag === 'math') return void add(tag === 'br' ? '\n' : mathText(node))
    const count = parts.length
    const [before, after] = delimitersOf(node, true) ?? []
    add(before)
    node.children.forEach(visit)
    add(after)
    if (!isLine) return
    if (parts.length > count && separator !== '\n') parts.push((parts.pop() as string).replace(/\n$/, ''))
    separator = '\n'
  }
  element.children.forEach(visit)
  return parts.join('')
}

/** Turns soft spaces into spaces, or drops them at the ends of a line and next to other whitespace. */
export function collapsed(spans: readonly Span[]): Span[] {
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

/** Text outside of a paragraph has no spaces at its ends, as in `<li><input> milk</li>`. */
export function trimmed(spans: readonly Span[]): Span[] {
  return spans.flatMap((span, i) => {
    const start = i === 0 ? span.text.trimStart() : span.text
    const text = i === spans.length - 1 ? start.trimEnd() : start
    return text ? { ...span, text } : []
  })
}
