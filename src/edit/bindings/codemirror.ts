/**
 * Binds CodeMirror 6 to a text in a store.
 *
 * @packageDocumentation
 */

import { historyField } from '@codemirror/commands'
import {
  Annotation,
  type ChangeSet,
  EditorSelection,
  EditorState,
  type Extension,
  Prec,
  StateEffect,
  StateField,
  Text,
  Transaction,
  type TransactionSpec,
} from '@codemirror/state'
import { Decoration, EditorView, ViewPlugin, type ViewUpdate } from '@codemirror/view'
import type { Binding, BindingControls, EditorCore, EditorOptions, EditorUpdate, TextHandle } from '../adapter'
import { applied, type Changes } from '../changes'
import { editable } from '../editable'
import { caretDecorations } from './codemirror-carets'
import { forwardEvents, listenToEditContext } from './dom-events'
import { fromReplacements, type Replacement, toReplacements } from './replacements'

/** Marks an empty transaction that asks for an undo or a redo. */
const historyRequest = /* @__PURE__ */ Annotation.define<'undo' | 'redo'>()

/**
 * Redirects CodeMirror's `undo` and `redo` to the store while the editor has the field `bound`.
 *
 * `basicSetup` always includes `history()`, whose transactions bypass filters. So its state is replaced by one that
 * records nothing. The methods of that state are not public; the replacement inherits from the real one, so a method
 * that it lacks still works.
 */
function redirectedHistory(bound: StateField<unknown>, can: (direction: 'undo' | 'redo') => boolean): Extension {
  const empty = EditorState.create({ extensions: historyField }).field(historyField) as {
    addChanges(...args: unknown[]): object
  }
  const same = (): object => history
  // `undoDepth` and `redoDepth` count these.
  const steps = (direction: 'undo' | 'redo'): readonly object[] =>
    can(direction) ? [{ changes: true, toJSON: () => ({ selectionsAfter: [] }) }] : []
  const history: object = {
    __proto__: empty,
    get done() {
      return steps('undo')
    },
    get undone() {
      return steps('redo')
    },
    isolate: same,
    addMapping: same,
    addSelection: same,
    addChanges: (...args: unknown[]) =>
      (args.at(-1) as Transaction).startState?.field(bound, false) ? history : empty.addChanges(...args),
    pop(side: number, state: EditorState, isSelectionOnly: boolean) {
      const direction = side ? 'redo' : 'undo'
      return !isSelectionOnly && can(direction) && state.update({ annotations: historyRequest.of(direction) })
    },
  }
  return historyField.init(same)
}

/**
 * A CodeMirror extension with `undo` and `redo`. Syncing stops when the view is destroyed or the extension is removed.
 */
export interface CodeMirrorBinding extends Omit<Binding, 'destroy'> {
  readonly extension: Extension
}

/** Marks a transaction that came from the store, and so is not written back. */
const shows = /* @__PURE__ */ StateEffect.define<EditorUpdate>()

/**
 * Returns a CodeMirror 6 extension that keeps the editor in sync with a text field.
 *
 * @throws InvariantError `argument` if the field has no text.
 *
 * @example
 * ```ts
 * import { EditorView } from '@codemirror/view'
 * import type { TextHandle } from 'meldkit/edit'
 * import { codeMirror } from 'meldkit/editor/codemirror'
 *
 * function mount(note: TextHandle, parent: HTMLElement) {
 *   return new EditorView({ parent, extensions: [codeMirror(note)] }) // note is a field, such as store.note
 * }
 * ```
 *
 * @remarks
 * With `basicSetup` or `history()`, CodeMirror's history records nothing. Its `undo` and `redo` commands use the
 * store's history, through internals of `@codemirror/commands` (tested with 6.11). `undoDepth` and `redoDepth` return 0
 * or 1. `undoSelection`, `isolateHistory` and `invertedEffects` do nothing.
 *
 * - Each transaction is one change of the store. With `Transaction.addToHistory.of(false)`, it syncs but is never
 *   undone.
 * - Changes from the store have the annotation `Transaction.remote`, and bypass your filters.
 * - Listeners may dispatch transactions.
 * - Any `lineSeparator` works.
 * - A state without a view catches up when it is displayed again.
 * - **Only the main selection** is shared and restored by undo. Remote selections do not extend to the right edge.
 *
 * @see docs/editors/codemirror.md
 */
export function codeMirror(
  handle: TextHandle,
  { ...options }: EditorOptions = {},
): CodeMirrorBinding & BindingControls {
  // CodeMirror only logs what a plugin throws, so the arguments are checked here.
  editable(handle, { show() {} }, options).destroy()
  const cores: EditorCore[] = []
  const plugin = ViewPlugin.define(view => connect(view, handle, options, cores))
  const shown = StateField.define({
    create: () => ({ carets: Decoration.none, isReadOnly: !!options.readOnly }),
    update(before, tr) {
      const update = updateIn(tr)
      if (update) return { carets: caretDecorations(update.carets, options.renderCaret), isReadOnly: update.isReadOnly }
      return tr.docChanged ? { ...before, carets: before.carets.map(tr.changes) } : before
    },
  })
  return {
    extension: Prec.highest([
      plugin,
      shown,
      EditorView.decorations.from(shown, ({ carets }) => carets),
      EditorState.readOnly.computeN([shown], state => (state.field(shown).isReadOnly ? [true] : [])),
      // CodeMirror puts empty images around a widget, and a word could wrap there. They must stay rendered, or Chromium
      // stops or doubles a composition beside them.
      EditorView.baseTheme({
        '.cm-widgetBuffer:has(+ .meldkit-caret), .meldkit-caret + .cm-widgetBuffer': { position: 'absolute' },
      }),
      EditorView.updateListener.of(({ view }) => view.plugin(plugin)?.report()),
      redirectedHistory(shown, direction => !!cores[0]?.can(direction)),
    ]),
    undo: () => !!cores[0]?.undo(),
    redo: () => !!cores[0]?.redo(),
    setOptions(next) {
      Object.assign(options, next)
      for (const core of cores) core.setOptions(next)
    },
    positions: () => cores[0]?.positions(),
  }
}

interface Connection {
  readonly update: (update: ViewUpdate) => void
  /** Writes edits to the store. It runs after an update, so that listeners of the store may dispatch. */
  readonly report: () => void
  readonly destroy: () => void
}

/** Connects one view to the store, and keeps its `editable` object in `cores` until the view is destroyed. */
function connect(view: EditorView, handle: TextHandle, options: EditorOptions, cores: EditorCore[]): Connection {
  const unreported: Transaction[] = []
  const isEditable = (): boolean => !view.state.readOnly && view.state.facet(EditorView.editable)
  const core = editable(
    handle,
    { show: update => view.dispatch(transactionFor(view.state, update)), flush: report, isEditable },
    options,
  )
  const stop = forwardEvents(view.contentDOM, core, listenToEditContext)
  let hasMoved = true
  if (view.state.doc.toString() !== applied('', core.content)) core.reset(view.state.doc.length)
  cores.unshift(core)

  function report(): void {
    for (let tr = unreported.shift(); tr; tr = unreported.shift()) {
      const direction = tr.annotation(historyRequest)
      if (direction) core[direction]()
      else if (tr.docChanged)
        core.edit(changesOf(tr.changes), { isUndoable: tr.annotation(Transaction.addToHistory) !== false })
    }
    if (hasMoved) core.select(view.state.selection.main, view.hasFocus)
    hasMoved = false
  }

  return {
    report,
    update({ transactions, focusChanged }) {
      unreported.push(...transactions.filter(tr => !updateIn(tr)))
      hasMoved ||= focusChanged || unreported.length > 0
    },
    destroy() {
      cores.splice(cores.indexOf(core), 1)
      stop()
      core.destroy()
    },
  }
}

function updateIn(tr: Transaction): EditorUpdate | undefined {
  return tr.effects.find(effect => effect.is(shows))?.value
}

function changesOf(changes: ChangeSet): Changes {
  const parts: Replacement[] = []
  changes.iterChanges((from, to, _from, _to, text) => parts.push({ from, to, insert: text.toString() }))
  return fromReplacements(parts)
}

function transactionFor(state: EditorState, update: EditorUpdate): TransactionSpec {
  // A string would be split at the application's `lineSeparator`.
  const changes = state.changes(
    toReplacements(update.changes).map(part => ({ ...part, insert: Text.of(part.insert.split('\n')) })),
  )
  const mapped = state.selection.map(changes)
  const main = update.selection && EditorSelection.range(update.selection.anchor, update.selection.head)
  return {
    changes,
    // Setting the selection without need would close a list of completions.
    selection:
      main && (main.anchor !== mapped.main.anchor || main.head !== mapped.main.head)
        ? mapped.replaceRange(main)
        : undefined,
    effects: shows.of(update),
    annotations: [Transaction.remote.of(!update.isUndo), Transaction.addToHistory.of(false)],
    scrollIntoView: update.isUndo,
    filter: false,
  }
}
