import 'prosemirror-view/style/prosemirror.css'
import { proseMirror } from 'meldkit/editor/prosemirror'
import { baseKeymap } from 'prosemirror-commands'
import { keymap } from 'prosemirror-keymap'
import { EditorState } from 'prosemirror-state'
import { EditorView } from 'prosemirror-view'
import { drivenView, fuzzProseMirror, listSchema, paragraphs } from '../../../edit/bindings/prosemirror-editors'
import type { Driver } from '../support/driver'
import '../support/page-api'

export const driver: Driver = (parent, source, options) => {
  const doc = listSchema.nodeFromJSON(paragraphs(typeof source === 'string' ? source : 'to be replaced'))
  const bindings = typeof source === 'string' ? [] : [proseMirror(source, options)]
  const history = bindings.flatMap(({ undo, redo }) => [undo, redo])
  const plugins = [keymap(baseKeymap)]
  const view = new EditorView(parent, { state: EditorState.create({ doc, plugins: [...plugins, ...bindings] }) })
  return {
    ...drivenView(view),
    binding: bindings[0],
    setEditable: isEditable => view.setProps({ editable: () => isEditable }),
    fuzz(dice) {
      view.focus()
      fuzzProseMirror(view, dice, history)
    },
    unbind: () => view.updateState(view.state.reconfigure({ plugins })),
    destroy: () => view.destroy(),
  }
}
