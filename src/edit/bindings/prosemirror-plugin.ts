/**
 * The ProseMirror plugin: it gives each view a session, and keeps that when the state is reconfigured.
 */

import type { Node } from 'prosemirror-model'
import { Plugin, type Transaction } from 'prosemirror-state'
import { DecorationSet, type EditorView } from 'prosemirror-view'
import type { BindingControls, TextHandle } from '../adapter'
import { fieldOf } from '../field'
import {
  type Overlay,
  type ProseMirrorEditorOptions,
  type Session,
  session,
  type ViewCore,
} from './prosemirror-session'

/**
 * Returns a plugin, a function that finds the core of a view or of the newest one, and the controls. `check` may reject
 * a view.
 */
export function bindingPlugin(
  handle: TextHandle,
  { ...options }: ProseMirrorEditorOptions,
  check?: (view: EditorView) => void,
): readonly [Plugin, (view?: EditorView) => ViewCore | undefined, BindingControls] {
  fieldOf('Editor', handle)
  const causes = new WeakMap<Node, Transaction>()
  const sessions = new Map<EditorView | undefined, Session>()
  const sync = (view: EditorView): void => sessions.get(view)?.sync()
  const plugin: Plugin<Overlay> = new Plugin<Overlay>({
    state: {
      init: () => ({ decorations: DecorationSet.empty, isReadOnly: !!options.readOnly }),
      apply(tr, overlay) {
        const next: Overlay | undefined = tr.getMeta('meldkit')
        if (next || !tr.docChanged) return next ?? overlay
        if (tr.doc !== tr.before) causes.set(tr.doc, tr)
        return { ...overlay, decorations: overlay.decorations.map(tr.mapping, tr.doc) }
      },
    },
    filterTransaction: tr => [...sessions.values()].every(own => own.allows(tr)),
    props: {
      decorations: state => plugin.getState(state)?.decorations,
      editable: state => !plugin.getState(state)?.isReadOnly,
      handleDOMEvents: { focus: sync, blur: sync },
    },
    view(view) {
      check?.(view)
      const { schema, plugins } = view.state
      const direct = view.props.plugins
      const own = sessions.get(view) ?? session(view, handle, options, causes)
      sessions.set(view, own)
      own.refresh()
      return {
        update: own.sync,
        destroy() {
          // ProseMirror recreates all plugin views when its list of plugins changes.
          const isKept = view.state.plugins !== plugins || view.props.plugins !== direct
          if (isKept && view.state.plugins.includes(plugin) && view.state.schema === schema) return
          sessions.delete(view)
          own.destroy()
        },
      }
    },
  })
  const coreOf = (view?: EditorView): ViewCore | undefined =>
    (sessions.get(view) ?? [...sessions.values()].at(-1))?.core
  return [
    plugin,
    coreOf,
    {
      setOptions(next) {
        Object.assign(options, next)
        for (const own of sessions.values()) own.core.setOptions(next)
      },
      positions: () => coreOf()?.positions(),
    },
  ]
}
