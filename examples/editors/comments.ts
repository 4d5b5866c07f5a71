// Tiptap with a comment sidebar. Select text, type a comment and press Enter.

import { Editor } from '@tiptap/core'
import { Plugin } from '@tiptap/pm/state'
import { Decoration, DecorationSet } from '@tiptap/pm/view'
import StarterKit from '@tiptap/starter-kit'
import { anchorAt, authorsOf, rangeOfAnchor } from 'meldkit/edit'
import { tiptap } from 'meldkit/editor/tiptap'
import type { Comment } from './notes/comments'
import { store, user } from './notes/store'

const shared = tiptap(store.page, { carets: store.carets, user })
const editor = new Editor({ element: document.querySelector('#editor'), extensions: [StarterKit, shared] })

const element = <Tag extends keyof HTMLElementTagNameMap>(tag: Tag, ...children: (Node | string)[]) => {
  const created = document.createElement(tag)
  created.append(...children)
  return created
}
const input = Object.assign(element('input'), { placeholder: 'Comment on the selection' })
const form = element('form', input)
const list = element('div')
document.querySelector('main')?.append(element('aside', form, list))

// #region add
function addComment(text: string): void {
  const { from, to } = editor.state.selection
  const anchor = anchorAt(shared, from, to)
  if (anchor) store.comments.change(all => all.set(crypto.randomUUID(), { anchor, by: user.name, text }))
}
// #endregion

form.onsubmit = event => {
  event.preventDefault()
  if (!input.value || editor.state.selection.empty) return
  addComment(input.value)
  form.reset()
}

const highlights: Plugin<DecorationSet> = new Plugin({
  state: {
    init: () => DecorationSet.empty,
    apply: (tr, set) => tr.getMeta('highlights') ?? set.map(tr.mapping, tr.doc),
  },
  props: { decorations: state => highlights.getState(state) },
})
editor.registerPlugin(highlights)

function card(id: string, { anchor, by, text }: Comment): HTMLElement {
  const parts = authorsOf(store.page, anchor) ?? []
  const quote = parts.map(part => part.text).join('')
  const isMine = parts.every(part => part.author === store.status().replica)
  const resolve = element('button', 'Resolve')
  resolve.onclick = () => store.comments.change(all => all.delete(id))
  const origin = quote ? (isMine ? 'Your text' : 'Text by others') : 'The text was deleted'
  return element('article', element('q', quote), element('small', origin), element('p', `${by}: ${text}`), resolve)
}

// #region show
function showComments(): void {
  const found = [...store.comments.value].flatMap(([id, comment]) => {
    const range = rangeOfAnchor(shared, comment.anchor)
    return range ? { id, comment, ...range } : []
  })
  found.sort((a, b) => a.from - b.from)
  list.replaceChildren(...found.map(({ id, comment }) => card(id, comment)))
  const marks = found.map(({ from, to }) => Decoration.inline(from, to, { class: 'commented' }))
  editor.commands.setMeta('highlights', DecorationSet.create(editor.state.doc, marks))
}

editor.on('update', showComments)
store.comments.subscribe(showComments)
showComments()
// #endregion
