// @vitest-environment dom
// Every binding refuses a misspelled path, and suggests the nearest field.
// @module-tag slow

import { Editor, getSchema } from '@tiptap/core'
import StarterKit from '@tiptap/starter-kit'
import { causal, orMap, struct, text } from 'meldkit'
import type { EditorOptions, TextHandle } from 'meldkit/edit'
import { codeMirror } from 'meldkit/editor/codemirror'
import { bindLexical } from 'meldkit/editor/lexical'
import { bindMonaco } from 'meldkit/editor/monaco'
import { proseMirror } from 'meldkit/editor/prosemirror'
import { bindQuill } from 'meldkit/editor/quill'
import { bindTextarea } from 'meldkit/editor/textarea'
import { tiptap } from 'meldkit/editor/tiptap'
import { open } from 'meldkit/store'
import { EditorState } from 'prosemirror-state'
import { EditorView } from 'prosemirror-view'
import Quill from 'quill'
import { expect, test } from 'vitest'
import { richEditor } from '../../system/editors/support/lexical-editor'
import { mounted } from './dom-support'

const bindings: Record<string, (handle: TextHandle, options: EditorOptions) => unknown> = {
  codeMirror,
  proseMirror: (handle, options) =>
    new EditorView(mounted('div'), {
      state: EditorState.create({ schema: getSchema([StarterKit]), plugins: [proseMirror(handle, options)] }),
    }),
  tiptap: (handle, options) =>
    new Editor({ element: mounted('div'), extensions: [StarterKit, tiptap(handle, options)] }),
  lexical: (handle, options) => bindLexical(handle, richEditor([]), options),
  monaco: (handle, options) => bindMonaco(handle, { getModel: () => ({ applyEdits() {} }) } as never, options),
  quill: (handle, options) => bindQuill(handle, new Quill(mounted('div')), options),
  textarea: (handle, options) => bindTextarea(handle, mounted('textarea'), options),
}

test.each(Object.entries(bindings))('%s suggests the nearest field', async (_, bind) => {
  const store = await open({ cards: causal(orMap(struct({ title: text() }))) })
  expect(() => bind(store.cards, { path: ['new', 'titel'] })).toThrow('Did you mean "title"?')
  await store.close()
})
