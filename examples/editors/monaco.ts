// A shared note in Monaco. Run it with `npm run notes`.

// #region editor
import { bindMonaco } from 'meldkit/editor/monaco'
import * as monaco from 'monaco-editor/editor'
import { store, user } from './notes/store'

const editor = monaco.editor.create(document.querySelector('#editor') as HTMLElement, {
  automaticLayout: true,
  minimap: { enabled: false },
  lineHeight: 24,
  padding: { top: 16 }, // room for a name above the first line
})

bindMonaco(store.note, editor, { carets: store.carets, user })
// #endregion
