/**
 * Binds a Quill 2 editor to a text in a store.
 *
 * @packageDocumentation
 */

// Importing Quill itself throws without a DOM, so its classes come from the editor.
import type Quill from 'quill'
import type { Delta } from 'quill'
import { valuesEqual } from '../../codec/value'
import { invariant } from '../../core/base/error'
import type { EditorBinding, EditorOptions, EditorUpdate, TextHandle } from '../adapter'
import type { TextSelection } from '../carets'
import type { Changes } from '../changes'
import { editable } from '../editable'
import { richModel } from '../rich-model'
import { caretOverlay, type DomPoint } from './caret-overlay'
import { forwardEvents } from './dom-events'
import { listen } from './listen'
import { quillDocument } from './quill-document'
import { quillFormats } from './quill-formats'
import { registerPlaceholders } from './quill-placeholders'

const bound = /* @__PURE__ */ new WeakSet<Quill>()

/**
 * Keeps a Quill 2 editor in sync with a `text`, `richText` or `richDocument` field.
 *
 * @throws InvariantError `argument` if `quill` is not a Quill 2 editor or is already bound, or the field has no text.
 *
 * @example
 * ```ts
 * import type { TextHandle } from 'meldkit/edit'
 * import { bindQuill } from 'meldkit/editor/quill'
 *
 * async function mount(page: TextHandle) {
 *   const { default: Quill } = await import('quill')
 *   return bindQuill(page, new Quill('#editor')) // page is a field, such as store.page
 * }
 * ```
 *
 * @remarks
 * | Quill | stored as (docs/editors/format.md) |
 * |---|---|
 * | inline formats | marks of the same name |
 * | `header`, `code-block` | `heading`, `codeBlock` |
 * | `blockquote`, `table` | paragraphs with those parents |
 * | `list` with `indent` | nested lists |
 * | line attributes | attributes; `align` becomes `textAlign` |
 * | `image`, `video` | an embed, a block; both with `src` |
 * | custom embeds and line blots | embeds or blocks with the attribute `value` |
 *
 * Content outside `formats` is kept and appears as plain text. The binding registers two blots, which you can style by
 * class name: `meldkit-embed` for line breaks and unknown inline objects, and `meldkit-block` for rules and block
 * images.
 *
 * **Events and undo**
 *
 * - Edits of every source are sent. With `history.userOnly`, only `user` edits can be undone.
 * - Changes from the store emit `text-change` with the source `api`.
 * - `quill.history.undo()` and `redo()` use the store's history. `stack`, `cutoff`, `delay` and `maxStack` are unused.
 *
 * **Limits**
 *
 * - **A line has one kind.** A heading in a list appears as an item. Extra paragraphs of an item or cell appear as
 *   items or cells.
 * - **Table rows can differ in length**, with merged cells or after concurrent additions. Quill pads them at the next
 *   table edit.
 * - **A remote change of over 2,000 characters or 200 lines rerenders the editor**, which reloads its videos. A change
 *   of inline formats alone never does.
 * - **A keystroke visits every line**, as in Quill itself.
 * - **The binding uses internals** such as `quill.editor`, tested with 2.0.3.
 *
 * @see docs/editors/quill.md
 */
export function bindQuill(handle: TextHandle, quill: Quill, options: EditorOptions = {}): EditorBinding {
  invariant(!!quill?.composition && !bound.has(quill), 'argument', () => {
    return 'bindQuill: expected a Quill 2 editor that is not bound yet.'
  })
  const { root, history } = quill
  const formats = quillFormats(quill)
  const model = richModel(
    name => name === 'block' || name === 'embed' || formats.isMark(name),
    () => false,
  )
  const core = editable(
    handle,
    { show, flush, model, afterShow: announce, isEditable: () => quill.isEnabled() },
    options,
  )
  const content = quillDocument(quill, formats)
  const overlay = caretOverlay(root, pointAt, options.renderCaret)
  let unannounced: [change: Delta, before: Delta] | undefined
  let isLocked = false

  function pointAt(position: number): DomPoint | undefined {
    const [leaf, offset] = quill.getLeaf(Math.min(position, quill.getLength() - 1))
    // The DOM is ahead of Quill during a composition.
    if (!leaf?.domNode.isConnected) return undefined
    return leaf.position(Math.min(offset, leaf.domNode.nodeValue?.length ?? offset))
  }

  function selected(): TextSelection | undefined {
    const [range, found] = quill.selection.getRange()
    if (!range) return undefined
    const { anchorNode, anchorOffset } = getSelection() as Selection
    const isForward = anchorNode === found.native.startContainer && anchorOffset === found.native.startOffset
    const start = range.index
    const end = range.index + range.length
    return isForward ? { anchor: start, head: end } : { anchor: end, head: start }
  }

  function reportSelection(): void {
    // Quill has not read the composed word yet.
    if (quill.scroll.batch) return
    const { index, length } = quill.selection.savedRange
    const hasFocus = quill.hasFocus()
    core.select((hasFocus && selected()) || { anchor: index, head: index + length }, hasFocus)
  }

  function report(changes: Changes, source = 'user'): void {
    if (changes.length === 0) return
    core.edit(changes, { isUndoable: source === 'user' || !(history as unknown as HistoryOptions).options.userOnly })
    overlay.draw()
  }

  function onChange(name: string, change: unknown, _: unknown, source: string): void {
    if (name === 'text-change') {
      const delta = change as Delta
      report(content.edits(delta.reduce((end, op) => end - (op.delete ?? 0), delta.length())), source)
    }
    // Quill moves the selection before it reports the edit that moved it.
    if (!content.edited()) reportSelection()
  }

  function flush(): void {
    // A listener may change the DOM again, as the table module does to pad rows. Quill would report that in the middle
    // of a patch.
    for (let before: Delta | undefined; before !== quill.editor.delta; quill.update()) before = quill.editor.delta
    report(content.edits())
    const selection = quill.hasFocus() ? selected() : undefined
    if (apply() && selection) select(selection)
  }

  /** Returns true if the content changed. */
  function apply(changes?: Changes): boolean {
    const before = quill.editor.delta
    const delta = content.show(changes)
    if (!delta?.ops.length) return false
    unannounced = unannounced ? [unannounced[0].compose(delta), unannounced[1]] : [delta, before]
    return true
  }

  /** Listeners may edit, so they run after the update is complete. */
  function announce(): void {
    const event = unannounced
    unannounced = undefined
    if (!event) return
    quill.emitter.emit('editor-change', 'text-change', ...event, 'api')
    quill.emitter.emit('text-change', ...event, 'api')
  }

  function select({ anchor, head }: TextSelection): void {
    quill.selection.savedRange = { index: Math.min(anchor, head), length: Math.abs(head - anchor) }
    if (!quill.hasFocus()) return
    const [start, end] = valuesEqual(selected(), { anchor, head }) ? [] : [anchor, head].map(pointAt)
    if (start && end) getSelection()?.setBaseAndExtent(...start, ...end)
    quill.selection.update('silent')
  }

  function lock(isReadOnly: boolean): void {
    // An editor that the application disabled stays so.
    if (isReadOnly ? !quill.isEnabled() : !isLocked) return
    isLocked = isReadOnly
    quill.enable(!isReadOnly)
  }

  function show({ changes, selection, carets, isUndo, isReadOnly }: EditorUpdate): void {
    if (changes.length > 0) apply(changes)
    // Quill's own undo takes the focus too. Without it, Quill would go back to the browser's selection.
    if (isUndo) root.focus({ preventScroll: true })
    if (selection) select(selection)
    if (isUndo) quill.scrollSelectionIntoView()
    lock(isReadOnly)
    overlay.draw(carets)
  }

  const { change, record } = history
  const stops = [
    forwardEvents(root, core),
    listen(root, {
      focus: reportSelection,
      blur: reportSelection,
      beforeinput: () => quill.update(),
      input() {
        const node = getSelection()?.focusNode
        if (node && quill.composition.isComposing) report(content.composed(node))
      },
    }),
    overlay.destroy,
    core.destroy,
    () => {
      quill.off('editor-change', onChange)
      Object.assign(history, { change, record })
      lock(false)
      bound.delete(quill)
    },
  ]
  bound.add(quill)
  registerPlaceholders(quill)
  history.clear()
  history.record = () => {}
  history.change = direction => core[direction]()
  apply(core.content)
  quill.on('editor-change', onChange)
  core.pull()
  return {
    undo: core.undo,
    redo: core.redo,
    setOptions: core.setOptions,
    positions: core.positions,
    destroy() {
      for (const stop of stops.splice(0)) stop()
    },
  }
}

type HistoryOptions = { readonly options: { readonly userOnly?: boolean } }
