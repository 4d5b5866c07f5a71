/**
 * The carets and selections of other users in Monaco.
 */

import type { editor as monaco } from 'monaco-editor'
import type { CaretRenderer, ShownCaret } from '../carets'
import { caretElement, selectionColor } from './caret-element'
import { rangeOf } from './monaco-model'

const exactly: monaco.ContentWidgetPositionPreference.EXACT = 0

interface CaretWidget extends monaco.IContentWidget {
  head: number
}

/** Returns a function that replaces the remote carets and selections in an editor. */
export function caretPainter(
  editor: monaco.ICodeEditor,
  model: monaco.ITextModel,
  render: CaretRenderer | undefined,
): (carets: readonly ShownCaret[]) => void {
  const selections = editor.createDecorationsCollection()
  const widgets = new Map<string, CaretWidget>()
  const keyOf = ({ id, name, color }: ShownCaret): string => JSON.stringify([model.id, id, name, color])
  const classOf = ({ color }: ShownCaret): string => `meldkit-selection-${color.replace(/\W/g, '-')}`

  function add(caret: ShownCaret): CaretWidget {
    const document = editor.getContainerDomNode().ownerDocument
    const [node, style, key] = [document.createElement('div'), document.createElement('style'), keyOf(caret)]
    // A decoration has no style of its own, only a class.
    style.textContent = `.${classOf(caret)}{background:${selectionColor(caret)}}`
    // The zero-width space gives the caret a line.
    node.append(caretElement(document, caret, render), '\u200b', style)
    const widget: CaretWidget = {
      head: caret.head,
      getId: () => key,
      getDomNode: () => node,
      getPosition: () => ({ position: model.getPositionAt(widget.head), preference: [exactly] }),
    }
    widgets.set(key, widget)
    editor.addContentWidget(widget)
    return widget
  }

  return carets => {
    const keys = new Set(carets.map(keyOf))
    for (const [key, widget] of widgets) {
      if (keys.has(key)) continue
      widgets.delete(key)
      editor.removeContentWidget(widget)
    }
    for (const caret of carets) {
      const widget = widgets.get(keyOf(caret)) ?? add(caret)
      widget.head = caret.head
      editor.layoutContentWidget(widget)
    }
    const ranges = carets
      .filter(({ anchor, head }) => anchor !== head)
      .map(caret => ({ range: rangeOf(model, caret.anchor, caret.head), options: { className: classOf(caret) } }))
    if (ranges.length + selections.length > 0) selections.set(ranges)
  }
}
