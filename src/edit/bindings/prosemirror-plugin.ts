/**
 * The ProseMirror plugin: it gives each view a session, and keeps that when the state is reconfigured.
 */

import type { Node, ResolvedPos } from 'prosemirror-model'
import { type EditorState, Plugin, Selection, TextSelection, type Transaction } from 'prosemirror-state'
import { Decoration, DecorationSet, type EditorView } from 'prosemirror-view'
import { soon } from '../../runtime/platform'
import { looksSame } from '../../types/looks-same'
import type { BindingControls, BindingOptions, Editable, EditorOptions, EditorUpdate, TextHandle } from '../adapter'
import type { TextSelection as StoredRange } from '../carets'
import { editable } from '../editable'
import { fieldOf } from '../field'
import { richModel } from '../rich-model'
import { caretElement, selectionColor } from './caret-element'
import { forwardEvents } from './dom-events'
import { registerSteps } from './prosemirror-bulk'
import { growthOf, mirror } from './prosemirror-mirror'
import { translator, type UnknownContent } from './prosemirror-schema'

// Connects one ProseMirror view to a store.
//
// Transactions are written when the view shows their result, since a state can be computed and thrown away.

/** The basic options of `proseMirror` and `tiptap`. Both accept the wider {@link ProseMirrorEditorOptions}. */
export interface ProseMirrorOptions extends BindingOptions {
  /**
   * The names under which nodes, marks and attributes are stored, such as
   * `{ quote: 'blockquote', 'heading.size': 'level' }`.
   */
  readonly names?: Readonly<Record<string, string>> | undefined
  /** Called once for each kind of stored content that the schema cannot display. */
  readonly onUnknown?: ((content: UnknownContent) => void) | undefined
}

/** The options of `proseMirror` and `tiptap`. */
export interface ProseMirrorEditorOptions extends Omit<ProseMirrorOptions, 'user'>, EditorOptions {}

/** The type of a selection that is not one of text, and how far its ends are from the nearest positions in lines. */
type Detail = [type: string, anchor: number, head: number]

/** The state of the plugin. Transactions of the binding carry the next one as the meta `meldkit`. */
interface Overlay {
  readonly decorations: DecorationSet
  readonly isReadOnly: boolean
}

/** The methods that connect one view to its text in the store. */
type ViewCore = Editable & BindingControls

/** One bound view. */
interface Session {
  /** Uses ProseMirror positions, not offsets in the stored text. */
  readonly core: ViewCore
  /** Reports what happened in the view. */
  readonly sync: () => void
  /** Shows carets and permission again, for a plugin state that may be new. */
  readonly refresh: () => void
  /**
   * Returns false for an edit that a plugin appends to a change from the store. The editor that made the change has
   * already run its plugins.
   */
  readonly allows: (tr: Transaction) => boolean
  readonly destroy: () => void
}

/** `causes` maps each document to the transaction that produced it. */
function session(
  view: EditorView,
  handle: TextHandle,
  options: ProseMirrorEditorOptions,
  causes: WeakMap<Node, Transaction>,
): Session {
  const document = view.dom.ownerDocument
  const reported = new Set<string>()
  let hasStandIns = false
  const schema = translator(
    view.state.schema,
    options.names,
    document.implementation.createHTMLDocument(),
    (kind, name) => {
      if (!reported.has(kind + name)) soon(() => options.onUnknown?.({ kind, name }))
      reported.add(kind + name)
      hasStandIns ||= kind === 'block'
    },
  )
  /**
   * The ProseMirror document that was last matched with the stored lines. Undefined if the view's document did not come
   * from known transactions.
   */
  let known: Node | undefined
  let replaced: EditorState | undefined
  let latest: Pick<EditorUpdate, 'carets' | 'isReadOnly'> = { carets: [], isReadOnly: !!options.readOnly }
  let isStale = false
  let isSyncing = false
  const core = editable(
    handle,
    { model: richModel(schema.knowsMark, schema.canOverlap), flush, show, isEditable: () => view.editable },
    options,
  )
  const both = mirror(schema, core.content)
  const stop = forwardEvents(view.dom, core)

  function sync(): void {
    if (isSyncing) return
    isSyncing = true
    try {
      while (known && known !== view.state.doc) {
        let tr = causes.get(view.state.doc)
        while (tr && tr.before !== known) tr = causes.get(tr.before)
        known = tr?.doc
        if (tr) write(tr)
      }
    } finally {
      isSyncing = false
    }
    const [range, detail] = described(view.state.selection)
    core.select(range, view.hasFocus(), detail)
  }

  function described(selection: Selection): readonly [StoredRange, Detail | undefined] {
    // The JSON of a cell selection has the positions of its cells.
    const { type, anchor = selection.anchor, head = selection.head } = selection.toJSON()
    const range = { anchor: both.toStored(anchor), head: both.toStored(head) }
    return [
      range,
      type === 'text' ? undefined : [type, anchor - both.toShown(range.anchor), head - both.toShown(range.head)],
    ]
  }

  /** Selects a node, cells, a gap or everything again, unless other users have changed that. */
  function restore(tr: Transaction, range: StoredRange, detail: Detail): void {
    const anchor = both.toShown(range.anchor) + detail[1]
    const head = both.toShown(range.head) + detail[2]
    try {
      const next = Selection.fromJSON(tr.doc, { type: detail[0], anchor, head, pos: head })
      if (looksSame(described(next), [range, detail])) tr.setSelection(next)
    } catch {
      // The selection cannot be restored, so the plain text selection stays.
    }
  }

  function write(tr: Transaction): void {
    causes.delete(tr.doc)
    const root: Transaction | undefined = tr.getMeta('appendedTransaction')
    if (root && isInTail(tr) && both.keepTail(tr)) return
    const changes = both.read(tr)
    const isUndoable = tr.getMeta('addToHistory') !== false && root?.getMeta('addToHistory') !== false
    if (changes.length > 0) core.edit(changes, { isUndoable })
  }

  function flush(): void {
    if (view.isDestroyed) return // The browser reports a moved caret late, and an update would put it back.
    ;(view as { domObserver?: { flush(): void } }).domObserver?.flush()
    if (known !== view.state.doc) sync()
    const isForeign = !known
    const tr = both.settle(view.state, isForeign)
    if (isForeign)
      tr?.setSelection(Selection.near(tr.doc.resolve(Math.min(view.state.selection.head, tr.doc.content.size))))
    if (isForeign || isStale || tr?.docChanged) dispatch(tr ?? view.state.tr)
  }

  function show(update: EditorUpdate): void {
    if (view.isDestroyed) return
    const { changes, selection, detail, isUndo } = update
    const old = view.state.selection
    const tr = both.show(view.state, changes)
    latest = update
    if (selection && (isUndo || old instanceof TextSelection)) {
      const end = (side: 'anchor' | 'head'): ResolvedPos => tr.doc.resolve(both.toShown(selection[side]))
      const next = TextSelection.between(end('anchor'), end('head'))
      if (!next.eq(tr.selection)) tr.setSelection(next)
      if (isUndo && detail) restore(tr, selection, detail as Detail)
    }
    dispatch(isUndo ? tr.scrollIntoView() : tr)
  }

  function decorations(): Decoration[] {
    const standIns = (hasStandIns ? both.standIns() : []).map(([from, to, type]) =>
      Decoration.node(from, to, { class: 'meldkit-unknown', 'data-type': type, style: 'outline:1px dashed #999' }),
    )
    const carets = latest.carets.flatMap(caret => {
      const anchor = both.toShown(caret.anchor)
      const head = both.toShown(caret.head)
      return [
        Decoration.widget(head, () => caretElement(document, caret, options.renderCaret), {
          key: caret.id + caret.name + caret.color,
          side: 1,
          ignoreSelection: true,
        }),
        Decoration.inline(Math.min(anchor, head), Math.max(anchor, head), {
          class: 'meldkit-selection',
          style: `background:${selectionColor(caret)}`,
        }),
      ]
    })
    return standIns.concat(carets)
  }

  function dispatch(tr: Transaction): void {
    const { state } = view
    const overlay: Overlay = { decorations: DecorationSet.create(tr.doc, decorations()), isReadOnly: latest.isReadOnly }
    if (state.storedMarks) tr.setStoredMarks(state.storedMarks)
    known = tr.doc
    replaced = state
    isStale = false
    try {
      // Plugins recognize the changes of other users by the meta of y-prosemirror.
      view.dispatch(
        tr.setMeta('meldkit', overlay).setMeta('addToHistory', false).setMeta('y-sync$', { isChangeOrigin: true }),
      )
    } finally {
      replaced = undefined
    }
    // A transaction filter may block local edits, but not remote ones.
    if (view.state === state) view.updateState((state as unknown as Unfiltered).applyInner(tr))
  }

  return {
    core: { ...core, positions: () => known && [core.positions()[0], both.toStored, both.toShown] },
    sync,
    refresh() {
      isStale = true
      sync()
    },
    allows: tr =>
      view.state !== replaced || !tr.docChanged || !!tr.getMeta('meldkit') || (isInTail(tr) && growthOf(tr) === 2),
    destroy() {
      stop()
      core.destroy()
    },
  }
}

type Unfiltered = { applyInner(tr: Transaction): EditorState }

/** Returns true if a transaction changes nothing before an empty block of text at the end. */
function isInTail({ before, doc }: Transaction): boolean {
  const last = doc.lastChild
  return !!last?.isTextblock && !last.childCount && before.content.findDiffStart(doc.content) === doc.content.size - 2
}

/**
 * Returns the plugin, a function that finds the `ViewCore` of a view (by default the newest view), and the binding's
 * controls. `check` may reject a view.
 */
export function bindingPlugin(
  handle: TextHandle,
  { ...options }: ProseMirrorEditorOptions,
  check?: (view: EditorView) => void,
): readonly [Plugin, (view?: EditorView) => ViewCore | undefined, BindingControls] {
  fieldOf('Editor', handle)
  registerSteps()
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
