/**
 * Decides which elements of a page are not content: hidden ones, media, controls, and the boilerplate of editors.
 */

import type { Style } from './css-properties'
import type { Subject } from './css-selectors'
import { pixels } from './css-syntax'

/** The reasons why an element is invisible, although it takes up room. Its content inherits them. */
export interface Invisibility {
  /** Its content cannot make itself visible again. */
  readonly isClipped?: boolean | undefined
  readonly isHidden?: boolean | undefined
  /** Like `hasNoColor`, this hides only text. */
  readonly hasNoSize?: boolean | undefined
  readonly hasNoColor?: boolean | undefined
}

/** Matches the elements that a document cannot hold. Their children are options or fallback content. */
export const mediaTags =
  /^(video|audio|i?frame|object|embed|applet|canvas|svg|map|input|select|textarea|meter|progress)$/

const boilerplateClasses: readonly RegExp[] = [
  /(^| )(ql-ui|ql-cursor|ProseMirror-(trailingBreak|separator)|Apple-interchange-newline)( |$)/,
  /(^| )msocom(anchor|off)( |$)/,
]

/** Returns true for an element that nobody misses. */
export function isBoilerplate(
  { tag, attrs, classes, parent, children, siblings, index }: Subject,
  style: Style,
): boolean {
  return (
    /^(title|style|meta|link|base|rp|source|track|param|col|colgroup)$/.test(tag) ||
    (tag.startsWith('annotation') && /^(math|semantics|mrow)$/.test(parent?.tag ?? '')) ||
    // Word stores its settings in elements such as <w:WordDocument>.
    (tag === 'xml' && /^[owx]:/.test(children[0]?.tag ?? '')) ||
    boilerplateClasses.some(pattern => pattern.test(attrs.class ?? '')) ||
    style['mso-special-character'] === 'comment' ||
    // KaTeX draws a formula after its MathML.
    (classes.has('katex-html') && !!siblings[index - 1]?.classes.has('katex-mathml'))
  )
}

/** Returns true for the comments that programs write for each other. */
export function isBoilerplateComment(text: string): boolean {
  return /^(\[if\s|(<!)?\[endif\]|\?xml|(Start|End)(Fragment|Selection)$|[$/?![\]]*$)/i.test(text.trim())
}

/** Returns true for an element that is not laid out at all. */
export function isRemoved({ tag, attrs }: Subject, style: Style): boolean {
  return (
    'hidden' in attrs ||
    ((tag === 'dialog' || 'popover' in attrs) && !('open' in attrs)) ||
    (tag === 'input' && attrs.type?.toLowerCase() === 'hidden') ||
    /^(template|datalist|noscript|noembed|noframes)$/.test(tag) ||
    style.display === 'none' ||
    /^(all|screen)$/.test(style['mso-hide'] ?? '')
  )
}

/** Mail hides its preview text like this, and pages their text for screen readers. */
export function isClipped(style: Style): boolean {
  const isFlat = (side: string, overflow = ''): boolean =>
    /hidden|clip/.test(overflow) && [style[side], style[`max-${side}`]].some(size => /^(0[a-z]*|1px)$/.test(size ?? ''))
  const isFar = (length: string | undefined): boolean => pixels(length) <= -999
  const isPlaced = style.position === 'absolute' || style.position === 'fixed'
  return (
    Number.parseFloat(style.opacity ?? '') === 0 ||
    style['content-visibility'] === 'hidden' ||
    /scale[xy]?\(0[,)]/.test(style.transform ?? '') ||
    isFlat('height', style['overflow-y']) ||
    isFlat('width', style['overflow-x']) ||
    isFar(style['text-indent']) ||
    /^inset\((50|100)%\)/.test(style['clip-path'] ?? '') ||
    (isPlaced && (isFar(style.left) || isFar(style.top) || /^rect\(( ?[01](px)?,?){4} ?\)/.test(style.clip ?? '')))
  )
}

/** Matches the colours whose alpha is 0, such as `#0000`, `rgba(1, 2, 3, 0)` and `hsl(0 0% 0% / 0%)`. */
const transparent = /^(transparent|#(\w{3}0|\w{6}00)|\w+\((([^,(]+,){3}|[^/(]+\/) ?[0.]+%? ?\))$/

/** Returns the invisibility of an element, given that of its parent. */
export function invisibilityOf({ tag }: Subject, style: Style, outer: Invisibility): Invisibility {
  if (tag !== 'mphantom' && Object.keys(style).length === 0) return outer
  const { visibility = '', color = 'inherit', 'font-size': size = 'inherit' } = style
  const showsBackground = (style['background-clip'] ?? style['-webkit-background-clip']) === 'text'
  const isTransparent = transparent.test(color) && !showsBackground
  // Spreadsheets give their cells sizes that tables ignore.
  const box = /^t[rdh]$/.test(tag) ? { opacity: style.opacity ?? '' } : style
  return {
    isClipped: outer.isClipped || tag === 'mphantom' || isClipped(box),
    isHidden: /hidden|collapse/.test(visibility) || (outer.isHidden && !/visible|initial/.test(visibility)),
    hasNoColor: isTransparent || (outer.hasNoColor && /inherit|unset|currentcolor/.test(color)),
    hasNoSize: Number.parseFloat(size) === 0 || (outer.hasNoSize && /(\de[mx]|%|er|inherit|unset)$/.test(size)),
  }
}
