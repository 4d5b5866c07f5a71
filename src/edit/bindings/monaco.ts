/**
 * Binds Monaco to a text in a store. It imports only types, so it works however you load Monaco.
 *
 * @packageDocumentation
 */

import type { editor as monaco } from 'monaco-editor'
import { invariant } from '../../core/base/error'
import type { EditorBinding, EditorOptions, EditorUpdate, TextHandle } from '../adapter'
import { applied } from '../changes'
import { editable } from '../editable'
import { forwardEvents } from './dom-events'
import { listenToEditContext } from './edit-context'
import { caretPainter } from './monaco-carets'
import { rangeOf, redirectHistory, trackModel } from './monaco-model'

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
  const text = trackModel(model, applied('', core.content), changes => {
    core.edit(changes)
    select()
  })

  function select(): void {
    const range = editor.getSelection()
    // Monaco may report a selection before the edit that caused it.
    if (!range || !isShown() || !text.isReported()) return
    const [anchor, head] = [model.getOffsetAt(range.getSelectionStart()), model.getOffsetAt(range.getPosition())]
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
    if (isShown()) queueMicrotask(decorate)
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
  ]
  boundModels.add(model)
  attach()
  return { undo: core.undo, redo: core.redo, setOptions: core.setOptions, positions: core.positions, destroy }
}
