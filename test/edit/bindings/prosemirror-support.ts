// Stores that exchange their changes on request, and editors on them.

import { Editor, type Extensions } from '@tiptap/core'
import { type ProseMirrorOptions, proseMirror } from 'meldkit/editor/prosemirror'
import { tiptap } from 'meldkit/editor/tiptap'
import { open } from 'meldkit/store'
import type { Schema } from 'prosemirror-model'
import { EditorState, type Plugin } from 'prosemirror-state'
import { EditorView } from 'prosemirror-view'
import { onTestFinished } from 'vitest'
import type { Values } from '../../../src/edit/blocks'
import { systemClock } from '../../../src/runtime/platform'
import { type Field, schema as fields } from '../../system/editors/support/schema'
import { kit, listSchema } from './prosemirror-editors'

export type Client = Awaited<ReturnType<typeof client>>

let nowMs = 0

/** Lets updates reach the editors, and ends the undo step. */
export function tick(): Promise<void> {
  nowMs += 2000
  return new Promise(resolve => setTimeout(resolve))
}

export async function client(replica: string, field: Field = 'page') {
  // Undo steps and the winners of conflicts must not depend on the speed of the machine.
  const clock = { ...systemClock, wallMs: () => 1e12 + nowMs, monotonicMs: () => nowMs }
  const store = await open(fields, {
    replica,
    clock,
    onError(error) {
      throw error
    },
  })
  onTestFinished(() => store.close())
  return {
    store,
    value: () => store[field].value,
    /** Appends text as a server would. */
    append: (...spans: readonly (readonly [string, Values?])[]) =>
      store.page.change(edit => {
        for (const [text, marks = {}] of spans) edit.insert(edit.length, text, marks)
      }),
    tiptap(extensions: Extensions = kit, options?: ProseMirrorOptions) {
      const editor = new Editor({ content: 'replaced', extensions: [...extensions, tiptap(store[field], options)] })
      onTestFinished(() => editor.destroy())
      return editor
    },
    async proseMirror(schema: Schema = listSchema, plugins: Plugin[] = [], options?: ProseMirrorOptions) {
      const binding = proseMirror(store[field], options)
      const view = new EditorView(null, { state: EditorState.create({ schema, plugins: [...plugins, binding] }) })
      onTestFinished(() => view.destroy())
      await tick()
      return Object.assign(view, { binding })
    },
  }
}

export async function exchange(...clients: Client[]): Promise<void> {
  for (const bytes of clients.map(({ store }) => store.export())) for (const { store } of clients) store.import(bytes)
  await tick()
}

/** Returns the position before a text. */
export function startOf({ state }: { state: EditorState }, text: string): number {
  let found = -1
  state.doc.descendants((node, at) => {
    if (node.text?.includes(text)) found = at + node.text.indexOf(text)
  })
  return found
}
