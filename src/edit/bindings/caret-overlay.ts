/** Draws remote carets over an editor that would treat any element inside it as content. */

import type { CaretRenderer, ShownCaret } from '../carets'
import { caretElement, selectionColor } from './caret-element'
import { listen } from './listen'

/** A node and an offset, as in a DOM range. */
export type DomPoint = readonly [Node, number]

/** The carets of one editor. */
export interface CaretOverlay {
  /** Draws before the next paint. Without carets, draws the last ones again. */
  readonly draw: (carets?: readonly ShownCaret[]) => void
  readonly destroy: () => void
}

/** Adds a layer after `root`. `pointAt` returns where a position of the text is shown. */
export function caretOverlay(
  root: HTMLElement,
  pointAt: (position: number) => DomPoint | undefined,
  render: CaretRenderer | undefined,
): CaretOverlay {
  const document = root.ownerDocument
  const layer = document.createElement('div')
  layer.style.cssText = 'position:absolute;pointer-events:none'
  let shown: readonly ShownCaret[] = []
  let frame = 0

  function rectangles(from: number, to: number): DOMRect[] {
    const start = pointAt(from)
    const end = pointAt(to)
    if (!start || !end) return []
    const range = document.createRange()
    range.setStart(...start)
    range.setEnd(...end)
    const found = [...range.getClientRects()]
    if (found.length > 0) return found
    // A point between elements has no rectangle of its own.
    const next = start[0].childNodes[start[1]]
    range.selectNode(next ?? start[0].lastChild ?? start[0])
    const { left, right, top, height } = range.getBoundingClientRect()
    return [new DOMRect(next ? left : right, top, 0, height)]
  }

  function paint(): void {
    frame = 0
    if (!layer.isConnected) root.after(layer)
    const origin = layer.getBoundingClientRect()
    const visible = root.getBoundingClientRect()
    const drawn = document.createDocumentFragment()
    const place = (element: HTMLElement, box: DOMRect, style = ''): void => {
      const left = Math.max(box.left, visible.left)
      const top = Math.max(box.top, visible.top)
      const width = Math.min(box.right, visible.right) - left
      const height = Math.min(box.bottom, visible.bottom) - top
      if (width < 0 || height <= 0) return
      element.style.cssText +=
        `;position:absolute;left:${left - origin.left}px;top:${top - origin.top}px;width:${width}px;` +
        `height:${height}px;${style}`
      drawn.append(element)
    }
    for (const caret of shown) {
      const { anchor, head } = caret
      let last: DOMRect | undefined
      for (const box of anchor === head ? [] : rectangles(Math.min(anchor, head), Math.max(anchor, head))) {
        // A range lists an element, and then the text inside it again.
        if (last && box.left >= last.left && box.right <= last.right && box.bottom <= last.bottom) continue
        last = box
        const element = document.createElement('div')
        element.className = 'meldkit-selection'
        place(element, box, `background:${selectionColor(caret)}`)
      }
      for (const box of rectangles(head, head).slice(-1)) place(caretElement(document, caret, render), box)
    }
    layer.replaceChildren(drawn)
  }

  function draw(carets = shown): void {
    if (carets.length + shown.length > 0) frame ||= requestAnimationFrame(paint)
    shown = carets
  }

  const redraw = (): void => draw()
  const stops = [listen(document, { scroll: redraw }), listen(root, { scroll: redraw, load: redraw })]
  // The DOM of unit tests may lack it.
  const sizes = globalThis.ResizeObserver && new ResizeObserver(redraw)
  sizes?.observe(root)
  return {
    draw,
    destroy() {
      cancelAnimationFrame(frame)
      sizes?.disconnect()
      for (const stop of stops) stop()
      layer.remove()
    },
  }
}
