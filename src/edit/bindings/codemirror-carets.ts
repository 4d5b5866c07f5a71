/**
 * The carets and selections of other users, as decorations of CodeMirror.
 */

import { Decoration, type DecorationSet, type EditorView, WidgetType } from '@codemirror/view'
import type { CaretRenderer, ShownCaret } from '../carets'
import { caretElement, selectionColor } from './caret-element'

class CaretWidget extends WidgetType {
  constructor(
    readonly caret: ShownCaret,
    readonly render: CaretRenderer | undefined,
  ) {
    super()
  }

  override eq({ caret }: CaretWidget): boolean {
    return caret.id === this.caret.id && caret.name === this.caret.name && caret.color === this.caret.color
  }

  toDOM({ dom }: EditorView): HTMLElement {
    return caretElement(dom.ownerDocument, this.caret, this.render)
  }
}

/** Returns a widget for each caret, and a mark for each selection. */
export function caretDecorations(carets: readonly ShownCaret[], render?: CaretRenderer): DecorationSet {
  const ranges = carets.flatMap(caret => {
    const { anchor, head } = caret
    const widget = Decoration.widget({ widget: new CaretWidget(caret, render), side: head < anchor ? 1 : -1 }).range(
      head,
    )
    const mark = Decoration.mark({ attributes: { style: `background:${selectionColor(caret)}` } })
    return anchor === head ? widget : [widget, mark.range(Math.min(anchor, head), Math.max(anchor, head))]
  })
  return Decoration.set(ranges, true)
}
