/**
 * Binds ProseMirror to a text in a store. See docs/editors/prosemirror.md.
 *
 * @packageDocumentation
 */

import type { Command, Plugin } from 'prosemirror-state'
import { invariant } from '../../core/base/error'
import type { BindingControls, TextHandle } from '../adapter'
import { bindingPlugin, type ProseMirrorEditorOptions, type ProseMirrorOptions } from './prosemirror-plugin'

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
 * @remarks
 * **Schemas**
 *
 * Names are stored (docs/editors/format.md) in camel case, such as `bulletList`. `strong`, `em` and `strikethrough`
 * become `bold`, `italic` and `strike`. The `names` option overrides this.
 *
 * Marks with `excludes: ''`, such as comments, may overlap. Concurrent ones all stay, without any rule in the type.
 *
 * Content that the schema lacks is kept, and reported to `onUnknown`:
 *
 * - Marks and attributes are hidden.
 * - A block appears as a paragraph with the class `meldkit-unknown` and a `data-type`.
 * - A container, such as a table, appears as its blocks.
 * - An inline object appears as U+FFFC.
 *
 * If concurrent edits break a content rule, the editor displays the required empty nodes. They are stored once a user
 * edits them.
 *
 * **Transactions**
 *
 * - A transaction is sent only when the view displays its result.
 * - Changes from the store have the meta `meldkit`, and `y-sync$` for plugins that know Yjs. They preserve node views,
 *   decorations and stored marks.
 * - A change that needs over 100 steps arrives as one `ReplaceStep`, which maps positions as those steps would. Its
 *   map's `forEach` lists over 500 ranges as one.
 * - You can invert, map and serialize that step. Its JSON is a plain replacement. Once mapped, it has the type
 *   `meldkitSteps`, which `Step.fromJSON` knows after you create a binding.
 * - `filterTransaction` blocks only local edits. `appendTransaction` edits run only for a change's author, and sync
 *   from there.
 *
 * Undo restores selected nodes, cells and gap cursors.
 *
 * The binding uses the internals `domObserver` and `applyInner`, tested with prosemirror-view 1.44.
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
