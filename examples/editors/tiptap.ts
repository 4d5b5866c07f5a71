// A shared page in Tiptap. Run it with `npm run notes`.

// #region editor
import { Editor } from '@tiptap/core'
import Image from '@tiptap/extension-image'
import { TableKit } from '@tiptap/extension-table'
import StarterKit from '@tiptap/starter-kit'
import { tiptap } from 'meldkit/editor/tiptap'
import { store, user } from './notes/store'

const shared = tiptap(store.page, { carets: store.carets, user })

new Editor({
  element: document.querySelector('#editor'),
  extensions: [StarterKit, Image.configure({ inline: true }), TableKit, shared],
})
// #endregion
