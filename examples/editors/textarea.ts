// A shared note in a plain textarea. Run it with `npm run notes`.

// #region editor
import { bindTextarea } from 'meldkit/editor/textarea'
import { store, user } from './notes/store'

const textarea = document.createElement('textarea')
document.querySelector('#editor')?.append(textarea)

bindTextarea(store.note, textarea, { carets: store.carets, user })
// #endregion
