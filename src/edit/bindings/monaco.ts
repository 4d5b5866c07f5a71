/**
 * Binds Monaco to a text in a store. It imports only types, so it works however you load Monaco.
 *
 * @packageDocumentation
 */

import type { IDisposable, IRange, editor as monaco } from 'monaco-editor'
import { invariant } from '../../core/base/error'
import { soon } from '../../runtime/platform'
import type { Editable, EditorBinding, EditorOptions, EditorUpdate, TextHandle } from '../adapter'
import type { CaretRenderer, ShownCaret } from '../carets'
import { applied, type Changes } from '../changes'
import { editable } from '../editable'
import { caretElement, selectionColor } from './caret-element'
import { forwardEvents, listenToEditContext } from './dom-events'
import { fromReplacements, replacementsBetween, toReplacements } from './replacements'

/** A model whose edits are reported. */
interface TrackedModel extends IDisposable {
  /** Edits the model without reporting it. */
  readonly apply: (changes: Changes) => void
  /** Reports edits whose event Monaco still holds back. */
  readonly flush: () => void
  readonly isReported: () => boolean
}

const lineFeed: monaco.EndOfLineSequence.LF = 0
/** Monaco reports this many edits or more, as from "replace all", as a single edit that spans them. */
const collapsedEdits = 1000

/** Returns the lines and columns of two offsets. */
function rangeOf(model: monaco.ITextModel, from: number, to: number): IRange {
  const start = model.getPositionAt(from)
  const end = model.getPositionAt(to)
  return {
    startLineNumber: start.lineNumber,
    startColumn: start.column,
    endLineNumber: end.lineNumber,
    endColumn: end.column,
  }
}

/** Fills a model with `content`, keeps its line endings at `\n`, and reports its edits. */
function trackModel(
  model: monaco.ITextModel,
  content: string,
  onEdit: (changes: Changes) => void,
  isComposing: () => boolean,
): TrackedModel {
  // `setValue` takes a byte order mark off the start.
  if (model.getValue() !== content) model.setValue(content.replace(/^\uFEFF/, '$&$&'))
  model.setEOL(lineFeed)
  let value = content
  let version = model.getVersionId()
  let lastEvent = version
  const isReported = (): boolean => version >= model.getVersionId()

  /** Finds the edits with a diff, so that unchanged text keeps remote carets and concurrent edits. */
  function flush(): void {
    if (isReported()) return
    model.setEOL(lineFeed)
    const before = value
    value = model.getValue()
    version = model.getVersionId()
    onEdit(fromReplacements(replacementsBetween(before, value)))
  }

  const listener = model.onDidChangeContent(event => {
    const parts = event.changes
      .map(({ rangeOffset, rangeLength, text }) => ({ from: rangeOffset, to: rangeOffset + rangeLength, insert: text }))
      .reverse()
    // When a listener edits, Monaco merges several versions into one event.
    const isSingle = event.versionId === version + 1 && event.versionId === lastEvent + 1
    const isCoarse = parts.some(({ from, to, insert }) => insert && to - from >= collapsedEdits - 1)
    lastEvent = event.versionId
    if (!isSingle || isCoarse || event.isFlush || event.eol !== '\n') return flush()
    // A composition retypes its whole word each time, which would bring the word back after the store has deleted it.
    const changes = fromReplacements(
      isComposing()
        ? parts.flatMap(({ from, to, insert }) => replacementsBetween(value.slice(from, to), insert, from))
        : parts,
    )
    value = applied(value, changes)
    version++
    onEdit(changes)
  })
  return {
    flush,
    isReported,
    apply(changes) {
      const edits = toReplacements(changes).map(({ from, to, insert }) => ({
        range: rangeOf(model, from, to),
        text: insert,
      }))
      if (edits.length === 0) return
      value = applied(value, changes)
      version++
      model.applyEdits(edits)
    },
    dispose: () => listener.dispose(),
  }
}

/** Redirects all of Monaco's undo commands to the store: each calls a method of the model. */
function redirectHistory(model: monaco.ITextModel, core: Editable): IDisposable {
  const methods = { undo: core.undo, redo: core.redo, canUndo: () => core.can('undo'), canRedo: () => core.can('redo') }
  Object.assign(model, methods)
  return {
    dispose() {
      for (const name in methods) Reflect.deleteProperty(model, name)
      // Monaco's own undo steps are invalid after remote edits. The only public method that clears them, `setValue`,
      // resets the editor.
      Reflect.get(model, '_commandManager')?.clear?.()
    },
  }
}

const exactly: monaco.ContentWidgetPositionPreference.EXACT = 0

interface CaretWidget extends monaco.IContentWidget {
  head: number
}

/** Returns a function that replaces the remote carets and selections in an editor. */
function caretPainter(
  editor: monaco.ICodeEditor,
  model: monaco.ITextModel,
  render: CaretRenderer | undefined,
): (carets: readonly ShownCaret[]) => void {
  const selections = editor.createDecorationsCollection()
  const widgets = new Map<string, CaretWidget>()
  const keyOf = ({ id, name, color }: ShownCaret): string => JSON.stringify([model.id, id, name, color])
  const classOf = ({ color }: ShownCaret): string => `meldkit-selection-${color.replace(/\W/g, '-')}`

  function add(caret: ShownCaret): CaretWidget {
    const document = editor.getContainerDomNode().ownerDocument
    const node = document.createElement('div')
    const style = document.createElement('style')
    const key = keyOf(caret)
    // A decoration has no style of its own, only a class.
    style.textContent = `.${classOf(caret)}{background:${selectionColor(caret)}}`
    // The zero-width space gives the caret a line.
    node.append(caretElement(document, caret, render), '\u200b', style)
    const widget: CaretWidget = {
      head: caret.head,
      getId: () => key,
      getDomNode: () => node,
      getPosition: () => ({ position: model.getPositionAt(widget.head), preference: [exactly] }),
    }
    widgets.set(key, widget)
    editor.addContentWidget(widget)
    return widget
  }

  return carets => {
    const keys = new Set(carets.map(keyOf))
    for (const [key, widget] of widgets) {
      if (keys.has(key)) continue
      widgets.delete(key)
      editor.removeContentWidget(widget)
    }
    for (const caret of carets) {
      const widget = widgets.get(keyOf(caret)) ?? add(caret)
      widget.head = caret.head
      editor.layoutContentWidget(widget)
    }
    const ranges = carets
      .filter(({ anchor, head }) => anchor !== head)
      .map(caret => ({ range: rangeOf(model, caret.anchor, caret.head), options: { className: classOf(caret) } }))
    if (ranges.length + selections.length > 0) selections.set(ranges)
  }
}

const boundModels = /* @__PURE__ */ new WeakSet<monaco.ITextModel>()

/**
 * Keeps the current model of a Monaco editor in sync with a text field. Disposing the editor or the model ends the
 * binding.
 *
 * @throws InvariantError `argument` if the editor has no model, the model is already bound, or the field has no text.
 *
 * @example
 * ```ts
 * import type { TextHandle } from 'meldkit/edit'
 * import { bindMonaco } from 'meldkit/editor/monaco'
 *
 * async function mount(note: TextHandle, parent: HTMLElement) {
 *   const monaco = await import('monaco-editor/editor')
 *   return bindMonaco(note, monaco.editor.create(parent)) // note is a field, such as store.note
 * }
 * ```
 *
 * @remarks
 * - Undo keys, commands and model methods use the store's history. `pushUndoStop` does nothing.
 * - A keystroke with several cursors is one change.
 * - `setValue` is an undoable edit that writes only the differences. If it makes many changes and alters the line
 *   count, it may replace a whole passage. Concurrent typing then moves to that passage's start.
 * - The model always uses `\n`. To export `\r\n`, call `model.getValue(EndOfLinePreference.CRLF)`.
 * - Input methods work with and without `editContext`.
 * - **Only the primary selection** is shared and restored by undo.
 * - **Firefox's Edit menu cannot undo** after a remote change. The keys and Monaco's commands work.
 * - **Each edit copies the text**, which the binding keeps for comparison.
 * - **Only Monaco 0.52 and 0.58 are tested.**
 *
 * @see docs/editors/monaco.md
 */
export function bindMonaco(handle: TextHandle, editor: monaco.ICodeEditor, options: EditorOptions = {}): EditorBinding {
  const model = editor?.getModel?.() as monaco.ITextModel
  invariant(!!model?.applyEdits, 'argument', () => 'bindMonaco: expected a code editor with a model.')
  invariant(!boundModels.has(model), 'argument', () => {
    return 'bindMonaco: this model is already bound. Destroy that binding, or create another model.'
  })
  const isShown = (): boolean => editor.getModel() === model
  const isEditable = (): boolean => !isShown() || !editor.getRawOptions().readOnly
  const core = editable(handle, { show, flush: () => text.flush(), isEditable }, options)
  const paint = caretPainter(editor, model, options.renderCaret)
  let last: EditorUpdate | undefined
  let stopEvents: (() => void) | undefined
  let isLocked = false
  let isComposing = false
  const text = trackModel(model, applied('', core.content), report, () => isComposing)

  function report(changes: Changes): void {
    core.edit(changes)
    select()
  }

  function select(): void {
    const range = editor.getSelection()
    // Monaco may report a selection before the edit that caused it.
    if (!range || !isShown() || !text.isReported()) return
    const anchor = model.getOffsetAt(range.getSelectionStart())
    const head = model.getOffsetAt(range.getPosition())
    core.select({ anchor, head }, editor.hasTextFocus())
  }

  function show(update: EditorUpdate): void {
    const { selection, isUndo } = update
    last = update
    text.apply(update.changes)
    if (selection && isShown()) {
      const [main, ...others] = editor.getSelections() ?? []
      const range = rangeOf(model, selection.anchor, selection.head)
      const next = {
        selectionStartLineNumber: range.startLineNumber,
        selectionStartColumn: range.startColumn,
        positionLineNumber: range.endLineNumber,
        positionColumn: range.endColumn,
      }
      if (!main?.equalsSelection(next)) editor.setSelections([next, ...others])
      if (isUndo) editor.revealPosition(model.getPositionAt(selection.head))
    }
    decorate()
  }

  function decorate(): void {
    const { carets = [], isReadOnly = false } = (isShown() && last) || {}
    paint(carets)
    // An editor that the application made read-only stays so.
    if (isReadOnly ? editor.getRawOptions().readOnly : !isLocked) return
    isLocked = isReadOnly
    editor.updateOptions({ readOnly: isLocked })
  }

  /** Monaco builds new elements for each model that it shows. */
  function attach(): void {
    const input = isShown() && editor.getDomNode()?.querySelector<HTMLElement>('.native-edit-context, .inputarea')
    stopEvents?.()
    stopEvents = input ? forwardEvents(input, core, listenToEditContext) : undefined
    core.compose(false)
    core.select({ anchor: 0, head: 0 }, false)
    select()
    // The binding of the previous model unlocks the editor first.
    if (isShown()) soon(decorate)
    else decorate()
  }

  function destroy(): void {
    for (const subscription of subscriptions.splice(0)) subscription.dispose()
    stopEvents?.()
    core.destroy()
    last = undefined
    decorate()
  }

  const subscriptions = [
    text,
    redirectHistory(model, core),
    { dispose: () => boundModels.delete(model) },
    // `setValue` drops all decorations.
    model.onDidChangeContent(({ isFlush }) => isFlush && decorate()),
    model.onWillDispose(destroy),
    editor.onDidDispose(destroy),
    editor.onDidChangeModel(attach),
    editor.onDidChangeCursorSelection(select),
    editor.onDidFocusEditorText(select),
    editor.onDidBlurEditorText(select),
    editor.onDidCompositionStart(() => (isComposing = true)),
    editor.onDidCompositionEnd(() => (isComposing = false)),
  ]
  boundModels.add(model)
  attach()
  return { undo: core.undo, redo: core.redo, setOptions: core.setOptions, positions: core.positions, destroy }
}
