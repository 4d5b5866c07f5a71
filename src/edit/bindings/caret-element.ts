/**
 * How the caret of another user looks, in every editor. Styles are set as properties, so no style sheet is needed.
 */

import type { ShownCaret } from '../carets'

/** Returns the background of a user's selection. */
export function selectionColor({ color }: ShownCaret): string {
  return `color-mix(in srgb,${color} 20%,transparent)`
}

/** Returns an inline element without width: a line with the user's name above it. */
export function caretElement(document: Document, { name, color }: ShownCaret): HTMLElement {
  const caret = document.createElement('span')
  const label = caret.appendChild(document.createElement('span'))
  caret.className = 'meldkit-caret'
  caret.ariaHidden = 'true'
  caret.style.cssText = `position:relative;margin:0 -1px;border-left:2px solid ${color};pointer-events:none`
  label.style.cssText = `position:absolute;left:-2px;bottom:100%;max-width:12em;overflow:hidden;padding:0 3px;border-radius:3px 3px 3px 0;font:11px/14px system-ui;white-space:nowrap;user-select:none;color:#fff;background:${color}`
  label.textContent = name
  return caret
}
