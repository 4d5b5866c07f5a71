// A shared page in ProseMirror. Run it with `npm run notes`.

// #region editor
import 'prosemirror-view/style/prosemirror.css'
import { proseMirror } from 'meldkit/editor/prosemirror'
import { baseKeymap } from 'prosemirror-commands'
import { keymap } from 'prosemirror-keymap'
import { type NodeType, Schema } from 'prosemirror-model'
import { schema as basic } from 'prosemirror-schema-basic'
import { addListNodes, splitListItem } from 'prosemirror-schema-list'
import { EditorState } from 'prosemirror-state'
import { EditorView } from 'prosemirror-view'
import { store, user } from './notes/store'

const shared = proseMirror(store.page, { carets: store.carets, user })

const nodes = addListNodes(basic.spec.nodes, 'paragraph block*', 'block')
const schema = new Schema({ nodes, marks: basic.spec.marks })
const listKeys = keymap({ Enter: splitListItem(schema.nodes.list_item as NodeType) })

new EditorView(document.querySelector('#editor'), {
  state: EditorState.create({ schema, plugins: [shared, listKeys, keymap(baseKeymap)] }),
})
// #endregion
