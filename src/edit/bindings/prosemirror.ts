/**
 * Binds ProseMirror to a text in a store. See docs/editors/prosemirror.md.
 *
 * @packageDocumentation
 */

import type { Command, Plugin } from 'prosemirror-state'
import { invariant } from '../../core/base/error'
import type { BindingControls, TextHandle } from '../adapter'
import type { ProseMirrorEditorOptions, ProseMirrorOptions } from './prosemirror-plugin'
import { bindingPlugin } from './prosemirror-plugin'

export type { UnknownContent } from './prosemirror-schema'
export type { ProseMirrorEditorOptions, ProseMirrorOptions }

/** A ProseMirror plugin with `undo` and `redo`. Call them without arguments, or use them as commands in a menu. */
export interface ProseMirrorBinding extends Plugin {
  readonly undo: (...command: Partial<Parameters<Command>>) => boolean
  readonly redo: (...command: Partial<Parameters<Command>>) => boolean
}

/**
 * Returns a ProseMirror plugin that keeps the editor in sync with a field. It works with any schema.
 *
 * @throws InvariantError `argument` if the handle is not a field. Creating the view throws if the field has no text at
 * the path, or the state also has the `history` plugin.
 *
 * @example
 * ```ts
 * import { causal, richDocument } from 'meldkit'
 * import { proseMirror } from 'meldkit/editor/prosemirror'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ page: causal(richDocument()) })
 * const plugin = proseMirror(store.page) // for EditorState.create({ schema, plugins: [plugin] })
 * plugin.undo() // => false
 * await store.close()
 * ```
 *
 * @see docs/editors/prosemirror.md
 */
export function proseMirror(
  handle: TextHandle,
  options: ProseMirrorEditorOptions = {},
): ProseMirrorBinding & BindingControls {
  const [plugin, coreOf, controls] = bindingPlugin(handle, options, ({ state }) =>
    invariant(!('history$' in state), 'argument', () => {
      return 'ProseMirror: remove the history() plugin. Use undo and redo of proseMirror() as commands instead.'
    }),
  )
  const command =
    (direction: 'undo' | 'redo'): ProseMirrorBinding['undo'] =>
    (state, dispatch, view) =>
      // A click handler passes an event.
      !!(state?.doc && !dispatch ? coreOf(view)?.can(direction) : coreOf(view)?.[direction]())
  return Object.assign(plugin, controls, { undo: command('undo'), redo: command('redo') })
}
