// The code of docs/recipes/editor-in-a-row.md. test/edit/bindings/recipe-editor-in-a-row.test.ts runs it.

// #region editor
import { defaultKeymap } from '@codemirror/commands'
import { EditorView, keymap } from '@codemirror/view'
import { causal, lwwRegister, orMap, struct, text, weak } from 'meldkit'
import { carets } from 'meldkit/edit'
import { codeMirror } from 'meldkit/editor/codemirror'
import type { Store } from 'meldkit/store'

const Note = struct({ title: lwwRegister(''), body: text() })
export const schema = {
  notes: causal(orMap(Note, { onConflict: 'delete' })),
  carets: weak(carets()),
}

export function showNote(store: Store<typeof schema>, id: string, parent: HTMLElement, name: string) {
  const rows = store.notes.rows({ keys: [id] })
  let view: EditorView | undefined

  function render() {
    const { value, isComplete } = rows.value
    if (!value.has(id)) {
      view?.destroy()
      view = undefined
      parent.textContent = isComplete ? 'Note not found' : 'Loading'
    } else if (!view) {
      parent.replaceChildren()
      const shared = codeMirror(store.notes, { path: [id, 'body'], carets: store.carets, user: { name } })
      view = new EditorView({ parent, extensions: [shared, keymap.of(defaultKeymap)] })
    }
  }

  const unsubscribe = rows.subscribe(render)
  render()
  return () => {
    unsubscribe()
    view?.destroy()
    parent.replaceChildren()
  }
}
// #endregion
