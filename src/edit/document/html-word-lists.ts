/**
 * Reads the lists of Word and Outlook. Their items are paragraphs that start with the bullet or number as text.
 */

import { pixels } from './css-syntax'
import { integerOf, type Listing } from './html-lists'
import { headingLevel } from './html-text'
import { type Content, type Drop, markerEndTag, type Visible } from './html-visible'

/** The bullet or number of a paragraph. */
interface Marker {
  readonly text: string
  readonly hasSymbolFont: boolean
  /** Replaces it in the paragraph, together with its padding. */
  readonly replace: (text: string) => void
}

/** Only the start of a paragraph is searched for a marker. */
const nodesMax = 200
const markerLengthMax = 40

/** Word indents each level by half an inch. */
const levelWidth = 48

/** Word pads a marker with tiny spaces. In its filtered HTML, nothing else sets the marker apart. */
function isPadding({ style, children }: Visible): boolean {
  return (
    /^7(\.0)?pt$/.test(style['font-size'] ?? '') && children.every(child => typeof child === 'string' && !child.trim())
  )
}

function markerIn(paragraph: Visible): Marker | undefined {
  const leaves: (readonly [siblings: Content[], index: number])[] = []
  let text = ''
  let nodes = 0
  let hasSymbolFont = false
  const findsEnd = ({ style, children }: Visible): boolean => {
    hasSymbolFont ||= /symbol|dings/.test(style['font-family'] ?? '')
    for (const [i, child] of children.entries()) {
      if (++nodes > nodesMax) return false
      if (typeof child === 'string' || child.tag === 'img') {
        leaves.push([children, i])
        text += typeof child === 'string' ? child : '•'
      } else if (findsEnd(child) || child.tag === markerEndTag || child.style['mso-list'] === 'ignore') return true
      else if (isPadding(child) && text.trim()) return true
    }
    return false
  }
  if (!findsEnd(paragraph) || text.trim().length > markerLengthMax) return undefined
  return {
    text: text.trim().replace(/\s+/g, ' '),
    hasSymbolFont,
    replace(replacement) {
      for (const [n, [siblings, i]] of leaves.entries()) siblings[i] = n === 0 ? replacement : ''
    },
  }
}

function romanValue(letters: string): number {
  const values = Array.from(letters, letter => [1, 5, 10, 50, 100, 500, 1000]['ivxlcdm'.indexOf(letter)] ?? Number.NaN)
  return values.reduce((sum, value, i) => sum + (value < (values[i + 1] ?? 0) ? -value : value), 0)
}

/** Returns the number of a marker such as `3.`, `(c)` or `1.3`. Returns NaN if it has words, such as `Article 3`. */
function numberOf(marker: string, format: string, next: number): number {
  const label = /^[([（]?(?:\w{1,4}\.)*([\p{L}\p{N}]+)[.)\]）、．:-]{0,2}$/u.exec(marker.toLowerCase())?.[1] ?? ''
  if (/^\d{0,8}$/.test(label)) return Number.parseInt(label, 10)
  if (!/\w/.test(label)) return label.length === 1 || !/^(decimal|none)?$/.test(format) ? next : Number.NaN
  // After z, Word counts aa, bb and so on.
  const alpha = /^([a-z])\1*$/.test(label) ? label.charCodeAt(0) - 96 + 26 * (label.length - 1) : Number.NaN
  const roman = romanValue(label)
  if (format.startsWith('roman')) return roman
  if (format.startsWith('alpha') || alpha === next) return alpha
  return roman === next || label === 'i' || label.length > 1 ? roman || alpha : alpha
}

/** In a symbol font, any letter can be a bullet. The usual ones are recognized without their font too. */
function isBulletMarker({ text, hasSymbolFont }: Marker, format: string, next: number): boolean {
  if (!/[\p{L}\p{N}]/u.test(text)) return true
  if (text.length > 1 || /^(alpha|roman)/.test(format)) return false
  if (format === 'bullet' || (hasSymbolFont && /\D/.test(text))) return true
  return /[À-ÿ]/.test(text) || (/[lnopquvw]/.test(text) && numberOf(text, format, next) !== next)
}

/** Returns a function that removes the marker of each item in turn, and returns the item's position. */
export function wordLists(drop?: Drop): (paragraph: Visible, isInItem: boolean) => Listing | undefined {
  const counters = new Map<string, number[]>()
  return (paragraph, isInItem) => {
    const { tag, attrs, style, offset } = paragraph
    const [, id = '', stated] = /\b(l\d+) level([1-9])/.exec(style['mso-list'] ?? '') ?? []
    const isLikely = tag === 'p' && (/MsoList/i.test(attrs.class ?? '') || style['text-indent']?.startsWith('-'))
    const marker = id || isLikely ? markerIn(paragraph) : undefined
    if (!marker && (!id || isInItem)) return undefined

    const indent = Math.round(pixels(style['margin-left']) / levelWidth) || 1
    const level = Math.min(Math.max(Number(stated ?? indent), 1), 9) - 1
    const { 'mso-level-number-format': format = '', 'mso-level-start-at': start } = style
    const numbers = counters.get(id) ?? []
    counters.set(id, numbers)
    numbers.length = level + 1
    const last = numbers[level]
    const next = last === undefined ? (integerOf(start) ?? 1) : last + 1
    const text = marker?.text ?? ''
    const isBullet = marker && text ? isBulletMarker(marker, format, next) : /^(bullet|image)?$/.test(format)
    const number = isBullet ? undefined : text ? numberOf(text, format, next) : next
    if ((headingLevel(paragraph) && !isBullet) || Number.isNaN(number) || format === 'none') {
      marker?.replace(text && `${text} `)
      return undefined
    }
    marker?.replace('')
    if (number !== undefined) numbers[level] = number
    const isPlain = isBullet || (text ? /^\(?\d+\D*$/.test(text) : format === 'decimal')
    if (!isPlain && (last === undefined || number !== next)) drop?.('numbering', offset)
    return { level, number }
  }
}
