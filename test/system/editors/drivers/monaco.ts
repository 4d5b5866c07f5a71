import { bindMonaco } from 'meldkit/editor/monaco'
import * as monaco from 'monaco-editor/editor'
import 'monaco-editor/features/find/register'
import 'monaco-editor/features/linesOperations/register'
import type { Driver } from '../support/driver'
import '../support/page-api'

declare global {
  /** The newest editor, for the tests of Monaco alone. */
  var code: {
    monaco: typeof monaco
    bindMonaco: typeof bindMonaco
    editor: monaco.editor.ICodeEditor
    model: monaco.editor.ITextModel
    /** Options for the editors that are created next. */
    next?: monaco.editor.IEditorOptions
  }
}

const commands = [
  ...['deleteLeft', 'deleteRight', 'tab', 'undo', 'redo'],
  ...['insertLineAfter', 'deleteLines', 'moveLinesUpAction', 'copyLinesDownAction', 'joinLines'].map(
    name => `editor.action.${name}`,
  ),
]

export const driver: Driver = (parent, source, options) => {
  const model = monaco.editor.createModel(typeof source === 'string' ? source : 'to be\r\nreplaced')
  const editor = monaco.editor.create(parent, { model, minimap: { enabled: false }, ...globalThis.code?.next })
  const binding = typeof source === 'string' ? undefined : bindMonaco(source, editor, options)
  const range = (anchor: number, head: number) =>
    monaco.Selection.fromPositions(model.getPositionAt(anchor), model.getPositionAt(head))
  const insert = (text: string) => editor.trigger('keyboard', 'type', { text })
  globalThis.code = { monaco, bindMonaco, editor, model }
  return {
    text: () => model.getValue(),
    selection: () => ({
      anchor: model.getOffsetAt(editor.getSelection()!.getSelectionStart()),
      head: model.getOffsetAt(editor.getPosition()!),
    }),
    select(anchor, head) {
      editor.focus()
      editor.setSelection(range(anchor, head))
      editor.revealPosition(model.getPositionAt(head))
      editor.render()
    },
    insert,
    binding,
    setEditable: isEditable => editor.updateOptions({ readOnly: !isEditable }),
    fuzz(dice) {
      const [kind, command] = [dice.below(12), dice.pick(commands)]
      // With several selections, Monaco's own `joinLines` can make overlapping edits, and throws.
      const length = command.endsWith('joinLines') ? 1 : 1 + dice.below(3)
      const starts = Array.from({ length }, () => dice.below(model.getValueLength() + 1))
      editor.focus()
      editor.setSelections(starts.map(at => range(at, at + dice.below(3))))
      if (kind < 5) insert(dice.word())
      else if (kind < 10) editor.trigger('keyboard', command, null)
      else if (kind < 11) model.setValue(`${dice.word()}\r\n${model.getValue()}`)
      else model.pushEOL(monaco.editor.EndOfLineSequence.CRLF)
    },
    // Firefox disables its commands whenever Monaco writes to its hidden textarea.
    ...(navigator.userAgent.includes('Firefox') && { menu: command => editor.trigger('menu', command, null) }),
    unbind: () => binding?.destroy(),
    destroy() {
      editor.dispose()
      model.dispose()
    },
  }
}
