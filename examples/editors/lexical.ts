// A shared page in Lexical. Run it with `npm run notes`.

// #region editor
import { LinkNode } from '@lexical/link'
import { ListItemNode, ListNode, registerList } from '@lexical/list'
import { HeadingNode, QuoteNode, registerRichText } from '@lexical/rich-text'
import { createEditor } from 'lexical'
import { bindLexical } from 'meldkit/editor/lexical'
import { store, user } from './notes/store'

const root = document.querySelector('#editor') as HTMLElement
const editor = createEditor({ nodes: [HeadingNode, QuoteNode, ListNode, ListItemNode, LinkNode] })
root.contentEditable = 'true'
editor.setRootElement(root)
registerRichText(editor)
registerList(editor)

bindLexical(store.page, editor, { carets: store.carets, user })
// #endregion
