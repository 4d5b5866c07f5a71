/**
 * Binds Tiptap to a text in a store. See docs/editors/tiptap.md.
 *
 * @packageDocumentation
 */

import { type Command, type Editor, Extension } from '@tiptap/core'
import { invariant } from '../../core/base/error'
import type { EditorBinding, TextHandle } from '../adapter'
import { bindingPlugin, type ProseMirrorEditorOptions } from './prosemirror-plugin'

/**
 * Returns a Tiptap extension that keeps the editor in sync with a field. It replaces the `undo` and `redo` commands.
 *
 * @throws InvariantError `argument` if the handle is not a field. Mounting the editor throws if the field has no text
 * at the path. Editing throws while the editor is not mounted.
 *
 * @example
 * ```ts
 * import { causal, richDocument } from 'meldkit'
 * import { tiptap } from 'meldkit/editor/tiptap'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ page: causal(richDocument()) })
 * const extension = tiptap(store.page) // for new Editor({ extensions: [StarterKit, extension] })
 * extension.name // => 'meldkit'
 * await store.close()
 * ```
 *
 * @remarks
 * - **The empty paragraph from `TrailingNode` is local** until a user types in it.
 * - **Other extensions see a collaborative editor.** The binding adds an empty extension named `collaboration`, and its
 *   transactions have the meta `y-sync$`. So the `delete` event fires only for local edits, and not for undo.
 * - **`UniqueID` writes nothing when a page opens.** A stored block without an id gets one when it is edited.
 * - In Tiptap 2 and 3.0, the stored content appears just after `new Editor` returns.
 *
 * @see docs/editors/tiptap.md
 */
export function tiptap(
  handle: TextHandle,
  options: ProseMirrorEditorOptions = {},
): Extension & Omit<EditorBinding, 'destroy'> {
  const [plugin, coreOf, controls] = bindingPlugin(handle, options)
  const command =
    (direction: 'undo' | 'redo') =>
    (): Command =>
    ({ tr, dispatch, view }) => {
      if (!dispatch) return !!coreOf(view)?.can(direction)
      // The command's transaction starts from the document before the undo.
      tr.setMeta('preventDispatch', true)
      return !!coreOf(view)?.[direction]()
    }
  const start = ({ editor }: { readonly editor: Editor }): void => {
    editor.unregisterPlugin('history')
    coreOf(editor.view)?.pull()
  }
  const extension = Extension.create({
    name: 'meldkit',
    // The commands of the last extension win.
    priority: 1,
    // Tiptap 2 and the first versions of 3 have no `mount` event. They emit `create` a task later.
    onBeforeCreate: ({ editor }) =>
      editor
        .on('mount', start)
        .on('create', start)
        .on('beforeTransaction', ({ transaction }) =>
          // Without a view, Tiptap runs no plugins and has a document of its own.
          invariant(!editor.isDestroyed || !transaction.docChanged, 'argument', () => {
            return 'Tiptap: mount the editor first. See docs/editors/server.md.'
          }),
        ),
    // Extensions such as UniqueID look for this name. They write once its provider has synced, which this one never
    // reports.
    addExtensions: () => [
      Extension.create({ name: 'collaboration', addOptions: () => ({ provider: { on() {}, off() {} } }) }),
    ],
    addCommands: () => ({ undo: command('undo'), redo: command('redo') }) as object,
    addProseMirrorPlugins: () => [plugin],
  })
  return Object.assign(extension, controls, { undo: () => !!coreOf()?.undo(), redo: () => !!coreOf()?.redo() })
}
