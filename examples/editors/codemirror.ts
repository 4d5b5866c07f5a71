// A shared note in CodeMirror 6. Run it with `npm run notes`.

// #region editor
import { defaultKeymap } from '@codemirror/commands'
import { EditorView, keymap, lineNumbers } from '@codemirror/view'
import { codeMirror } from 'meldkit/editor/codemirror'
import { store, user } from './notes/store'

const shared = codeMirror(store.note, { carets: store.carets, user })

new EditorView({
  parent: document.querySelector('#editor') as HTMLElement,
  extensions: [shared, lineNumbers(), keymap.of(defaultKeymap), EditorView.lineWrapping],
})
// #endregion
