// A shared page in Quill 2. Run it with `npm run notes`.

// #region editor
import { bindQuill } from 'meldkit/editor/quill'
import Quill from 'quill'
import 'quill/dist/quill.snow.css'
import { store, user } from './notes/store'

const quill = new Quill('#editor', { theme: 'snow' })

bindQuill(store.page, quill, { carets: store.carets, user })
// #endregion
