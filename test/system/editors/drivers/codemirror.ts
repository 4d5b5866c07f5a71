import * as commands from '@codemirror/commands'
import { Compartment, EditorSelection, EditorState } from '@codemirror/state'
import { EditorView, keymap } from '@codemirror/view'
import { codeMirror } from 'meldkit/editor/codemirror'
import type { Driver } from '../support/driver'
import '../support/page-api'

const edits = [
  commands.insertNewlineAndIndent,
  commands.deleteCharBackward,
  commands.deleteGroupForward,
  commands.deleteLine,
  // With a second selection on the first line, CodeMirror's own command throws.
  (view: EditorView) => {
    commands.simplifySelection(view)
    commands.moveLineUp(view)
  },
  commands.copyLineDown,
  commands.indentMore,
  commands.transposeChars,
  commands.undo,
  commands.redo,
]

export const driver: Driver = (parent, source, options) => {
  const [slot, editable] = [new Compartment(), new Compartment()]
  const binding = typeof source === 'string' ? undefined : codeMirror(source, options)
  const view = new EditorView({
    parent,
    doc: typeof source === 'string' ? source : 'to be replaced',
    extensions: [
      commands.history(),
      EditorView.lineWrapping,
      keymap.of([...commands.defaultKeymap, ...commands.historyKeymap]),
      EditorState.allowMultipleSelections.of(true),
      slot.of(binding ?? []),
      editable.of([]),
    ],
  })
  const insert = (text: string) => view.dispatch(view.state.replaceSelection(text))
  return {
    text: () => view.state.doc.toString(),
    selection: () => view.state.selection.main,
    select(anchor, head) {
      view.focus()
      // For 200 ms after the focus, CodeMirror loses the selection in Firefox if any change rewrites its line. People
      // are slower.
      Object(view).inputState.lastFocusTime = 0
      view.dispatch({ selection: { anchor, head }, scrollIntoView: true })
    },
    insert,
    binding,
    setEditable: isEditable => view.dispatch({ effects: editable.reconfigure(EditorState.readOnly.of(!isEditable)) }),
    fuzz(dice) {
      const { length } = view.state.doc
      const ranges = Array.from({ length: 1 + dice.below(2) }, () => {
        const at = dice.below(length + 1)
        return EditorSelection.range(at, Math.min(length, at + dice.below(3)))
      })
      view.focus()
      view.dispatch({ selection: EditorSelection.create(ranges) })
      if (dice.below(2) === 0) insert(dice.word())
      else dice.pick(edits)(view)
    },
    unbind: () => view.dispatch({ effects: slot.reconfigure([]) }),
    destroy: () => view.destroy(),
  }
}
