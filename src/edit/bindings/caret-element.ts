/**
 * How the caret of another user looks, in every editor. Styles are set as properties, so no style sheet is needed.
 */

import type { CaretRenderer, ShownCaret } from '../carets'

/** Returns the background of a user's selection. */
export function selectionColor({ color }: ShownCaret): string {
  return `color-mix(in srgb,${color} 20%,transparent)`
}

/**
 * Returns a line with the user's name above it, or the application's own element.
 *
 * It never changes the layout: an inline element without border, margin or content in the flow takes no room, even
 * between blocks.
 */
export function caretElement(document: Document, shown: ShownCaret, render: CaretRenderer | undefined): HTMLElement {
  const caret = document.createElement('span')
  let label = render?.(shown) as HTMLElement | undefined
  caret.className = 'meldkit-caret'
  caret.ariaHidden = 'true'
  caret.style.cssText = 'position:relative;pointer-events:none'
  if (!label) {
    caret.style.boxShadow = `0 0 0 1px ${shown.color}`
    label = document.createElement('span')
    label.style.cssText =
      'left:-1px;bottom:100%;max-width:12em;overflow:hidden;padding:0 3px;border-radius:3px;' +
      `font:11px/14px system-ui;white-space:nowrap;user-select:none;color:#fff;background:${shown.color}`
    label.textContent = shown.name
  }
  label.style.position = 'absolute'
  caret.append(label)
  return caret
}
