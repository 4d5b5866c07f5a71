/**
 * The carets and selections of other users, as decorations of CodeMirror.
 */

import { Decoration, type DecorationSet, type EditorView, WidgetType } from '@codemirror/view'
import type { ShownCaret } from '../carets'
import { caretElement, selectionColor } from './caret-element'

class CaretWidget extends WidgetType {
  constructor(readonly caret: ShownCaret) {
    super()
  }

  override eq({ caret }: CaretWidget): boolean {
    return caret.name === this.caret.name && caret.color === this.caret.color
  }

  toDOM({ dom }: EditorView): HTMLElement {
    return caretElement(dom.ownerDocument, this.caret)
  }
}

/** Returns a widget for each caret, and a mark for each selection. */
export function caretDecorations(carets: readonly ShownCaret[]): DecorationSet {
  const ranges = carets.flatMap(caret => {
    const { anchor, head } = caret
    const widget = Decoration.widget({ widget: new CaretWidget(caret), side: head < anchor ? 1 : -1 }).range(head)
    const mark = Decoration.mark({ attributes: { style: `background:${selectionColor(caret)}` } })
    return anchor === head ? widget : [widget, mark.range(Math.min(anchor, head), Math.max(anchor, head))]
  })
  return Decoration.set(ranges, true)
}
