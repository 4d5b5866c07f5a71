/**
 * Writes MathML as one line of text, such as `(a+b)/2`. Its bare text would turn one half into 12.
 */

import { type Content, solidChildren, type Visible } from './html-visible'

const isAtom = (text: string): boolean => text.length < 20 && /^([\d.]*|.|lim|log|sin|cos|tan|\([^()]*\))$/u.test(text)
const grouped = (text = ''): string => (isAtom(text) ? text : `(${text})`)
const script = (sign: string, text: string | undefined): string => (text ? sign + grouped(text) : '')
const tagOf = (node: Content | undefined): string => (typeof node === 'object' ? node.tag : '')

/** A space separates neighbours that could be read as one number, exponent or denominator. */
function rowText(children: readonly Content[], parts: readonly string[]): string {
  return parts.reduce((row, part, i) => {
    const tags = `${tagOf(children[i - 1])} ${tagOf(children[i])}`
    const isDivisor = tagOf(children[i]) === 'mfrac' && /^[/÷:]$/.test(parts[i - 1] ?? '')
    if (isDivisor) return row + grouped(part)
    return row + (!row || !part || /\bmo\b|^m[in] (mi|mfenced)$/.test(tags) ? '' : ' ') + part
  }, '')
}

function multiscriptsText(children: readonly Content[], parts: readonly string[]): string {
  const split = children.findIndex(child => tagOf(child) === 'mprescripts')
  const scripts = (from: number, to?: number): string =>
    parts.slice(from, to).reduce((text, part, i) => text + script(i % 2 ? '^' : '_', part), '')
  return split < 0 ? grouped(parts[0]) + scripts(1) : `${scripts(split + 1)} ${grouped(parts[0])}${scripts(1, split)}`
}

/** Returns the text of a formula. */
export function mathText(element: Visible): string {
  const { tag, attrs } = element
  const children = solidChildren(element)
  const parts = children.map(child => (typeof child === 'string' ? child.replace(/\s+/g, ' ').trim() : mathText(child)))
  const [first = '', second, third] = parts
  switch (tag) {
    case 'semantics':
    case 'maction':
      return first
    case 'mfrac':
      return grouped(first) + (Number.parseFloat(attrs.linethickness ?? '') === 0 ? '¦' : '/') + grouped(second)
    case 'msup':
    case 'mover':
      return grouped(first) + script('^', second)
    case 'msub':
    case 'munder':
    case 'msubsup':
    case 'munderover':
      return grouped(first) + script('_', second) + script('^', third)
    case 'mmultiscripts':
      return multiscriptsText(children, parts)
    case 'msqrt':
      return `√${grouped(rowText(children, parts))}`
    case 'mroot':
      return `${grouped(first)}^(1/${grouped(second)})`
    case 'mfenced':
      return (attrs.open ?? '(') + parts.join((attrs.separators ?? ',').charAt(0)) + (attrs.close ?? ')')
    case 'mtable':
      return parts.join('; ')
    case 'mtr':
      return parts.join(', ')
    case 'mo':
      // These operators are invisible, such as the times in 2x.
      return first.replace(/[\u2061-\u2064]/g, ' ')
    default:
      return rowText(children, parts)
  }
}
