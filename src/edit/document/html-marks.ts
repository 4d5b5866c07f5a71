/**
 * Finds the marks that the tag and the style of an element give to its text.
 */

import { compact, filtered, type Values } from '../blocks'
import { pixels } from './css-syntax'
import { headingLevel, isBlock } from './html-text'
import { hasClass, solidChildren, type Visible } from './html-visible'
import { markTags } from './markup'

const synonyms = [
  ['bold', 'b'],
  ['italic', 'i'],
  ['italic', 'cite'],
  ['italic', 'dfn'],
  ['italic', 'var'],
  ['strike', 'del'],
  ['strike', 'strike'],
  ['code', 'samp'],
  ['code', 'tt'],
] as const

/** Tiptap reads this weight as bold too. */
const boldMin = 500

/** A smaller shift, in pixels, only aligns text with an icon. */
const shiftMin = 3

/** Returns true for a link, or for a wrapper around just a link. */
function isLink(element: Visible): boolean {
  const children = solidChildren(element)
  return [element, children.length === 1 && children[0]].some(
    node => typeof node === 'object' && node.tag === 'a' && node.attrs.href,
  )
}

/** Returns the mark of text that its style raises or lowers. */
function scriptOf(element: Visible): string | undefined {
  const { 'vertical-align': align, 'mso-text-raise': raise, 'font-size': size, position, top } = element.style
  const shift = pixels(align) || pixels(raise) || (position === 'relative' && size ? -pixels(top) : 0)
  if (align === 'super' || shift >= shiftMin || hasClass(element, 'Superscript')) return 'superscript'
  return align === 'sub' || shift <= -shiftMin || hasClass(element, 'Subscript') ? 'subscript' : undefined
}

/** Returns the marks inside an element, given those around it. */
export function marksIn(element: Visible, outer: Values): Values {
  const { tag, attrs, style } = element
  const [name] = markTags.find(mark => mark[1] === tag) ?? synonyms.find(mark => mark[1] === tag) ?? []
  const { 'font-weight': weight = '', 'font-style': slant = '', 'text-decoration-line': lines } = style
  const own: Record<string, Values[string]> = {}
  if (name === 'link' && attrs.href) own.link = compact<Values>({ href: attrs.href, title: attrs.title })
  else if (name && name !== 'link') own[name] = true

  if (/^(normal|lighter|initial)$/.test(weight) || Number.parseFloat(weight) < boldMin) own.bold = false
  // Headings and header cells are bold by themselves.
  else if (/^(bold|bolder|[\d.]+)$/.test(weight) && tag !== 'th' && !headingLevel(element)) own.bold = true
  if (/^(italic|oblique|normal|initial)/.test(slant)) own.italic = /^(italic|oblique)/.test(slant)

  // Google Docs gives an item the style of its bullet.
  if (lines && lines !== 'inherit' && !(tag === 'li' && attrs['aria-level'])) {
    // As in a browser, a style replaces the line of its own tag, but not the lines of outer elements.
    const isUnderlined = lines.includes('underline') && (tag === 'u' || !(outer.link || own.ins || isLink(element)))
    own.underline = !!outer.underline || isUnderlined
    own.strike = !!outer.strike || lines.includes('line-through') || tag === 'del'
  }
  // Word has its own properties for ending an outer line.
  if (style['text-underline'] === 'none') own.underline = false
  if (style['text-line-through'] === 'none') own.strike = false

  // Style sheets often reset <sup> to the baseline and raise it with other properties, so the tag always counts.
  const script = tag !== 'sup' && tag !== 'sub' && !isBlock(element) && scriptOf(element)
  if (script) own[script] = true
  return Object.keys(own).length === 0 ? outer : filtered({ ...outer, ...own }, (_, value) => value)
}
