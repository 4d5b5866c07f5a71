/**
 * A `textarea` cannot hold elements, so carets are drawn in a transparent copy that lies over it.
 */

import type { CaretRenderer, ShownCaret } from '../carets'
import { caretElement, selectionColor } from './caret-element'
import { listen } from './listen'

/** Draws at most once a frame, and only while the text has remote carets. */
export interface CaretMirror {
  readonly draw: (carets: readonly ShownCaret[]) => void
  readonly remove: () => void
}

const layoutStyles = /* @__PURE__ */ new RegExp(
  '^(font-|padding-|text-(align|indent|transform|wrap)|white-space|word-|' +
    '(letter-spacing|line-height|direction|unicode-bidi|tab-size|overflow-wrap)$)',
)

/** Returns the mirror of an element. */
export function caretMirror(element: HTMLTextAreaElement | HTMLInputElement, renderCaret?: CaretRenderer): CaretMirror {
  const document = element.ownerDocument
  const frame = document.createElement('div')
  const copy = frame.appendChild(document.createElement('div'))
  frame.ariaHidden = 'true'
  let carets: readonly ShownCaret[] = []
  let request = 0

  function render(): void {
    request = 0
    frame.remove()
    if (carets.length === 0) return
    const { clientLeft, clientTop, clientWidth, clientHeight, scrollLeft, scrollTop } = element
    const style = getComputedStyle(element)
    const copied = [...style]
      .filter(name => layoutStyles.test(name))
      .map(name => `${name}:${style.getPropertyValue(name)};`)
    const oneLine = element.type === 'textarea' ? '' : 'white-space:pre;height:100%;align-content:center'
    copy.style.cssText =
      `${copied.join('')}box-sizing:border-box;color:transparent;translate:${-scrollLeft}px ${-scrollTop}px;` +
      `${oneLine}`
    // The margin leaves room for a name above the first line.
    frame.style.cssText =
      'position:absolute;left:0;top:0;margin:0;overflow:clip;overflow-clip-margin:12px;pointer-events:none;' +
      `user-select:none;width:${clientWidth}px;height:${clientHeight}px`
    // The zero-width space gives a caret on an empty last line its height.
    copy.replaceChildren(...pieces(document, element.value, carets, renderCaret), '\u200b')
    element.after(frame)
    const box = element.getBoundingClientRect()
    const origin = frame.getBoundingClientRect()
    frame.style.translate = `${box.x + clientLeft - origin.x}px ${box.y + clientTop - origin.y}px`
  }

  const schedule = (): void => {
    if (carets.length > 0 || frame.isConnected) request ||= requestAnimationFrame(render)
  }
  const resizes = new ResizeObserver(schedule)
  for (const target of [element, document.body]) resizes.observe(target)
  const stops = [listen(element, { input: schedule, scroll: schedule }), listen(document, { scroll: schedule })]
  return {
    draw(next) {
      carets = next
      schedule()
    },
    remove() {
      cancelAnimationFrame(request)
      resizes.disconnect()
      for (const stop of stops) stop()
      frame.remove()
    },
  }
}

/** Cuts the text at the ends of all selections. */
function pieces(
  document: Document,
  text: string,
  carets: readonly ShownCaret[],
  render?: CaretRenderer,
): readonly HTMLElement[] {
  const cuts = [...new Set([0, ...carets.flatMap(({ anchor, head }) => [anchor, head])])].sort((a, b) => a - b)
  return cuts.flatMap((from, i) => {
    const piece = document.createElement('span')
    const selecting = carets.find(({ anchor, head }) => anchor <= from !== head <= from)
    // Lines after the last caret do not move it.
    piece.textContent = text.slice(from, cuts[i + 1] ?? (text.indexOf('\n', from) + 1 || undefined))
    if (selecting) piece.style.background = selectionColor(selecting)
    return [...carets.filter(({ head }) => head === from).map(caret => caretElement(document, caret, render)), piece]
  })
}
