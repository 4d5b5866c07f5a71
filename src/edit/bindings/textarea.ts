/**
 * Binds a `textarea` or an `input` to a text in a store.
 *
 * @packageDocumentation
 */

import { invariant } from '../../core/base/error'
import { lazy } from '../../runtime/lazy'
import { whenLoaded } from '../../runtime/needed-code'
import { isLow } from '../../types/sequences/text/unicode'
import type { EditorBinding, EditorOptions, EditorUpdate, TextHandle } from '../adapter'
import { applied, type Changes, newLength, oldLength } from '../changes'
import { editable } from '../editable'
import { fieldOf } from '../field'
import { forwardEvents, historyCommand, isMenuBehind, withoutEvents } from './dom-events'
import { listen } from './listen'
import type { caretMirror } from './textarea-carets'

const caretsCode = /* @__PURE__ */ lazy('carets in a textarea', () => import('./textarea-carets'))

/**
 * Keeps a `textarea` or an `input` in sync with a text field.
 *
 * @throws InvariantError `argument` if the element has no selection, like `<input type="number">`, or the field has no
 * text.
 *
 * @example
 * ```ts
 * import type { TextHandle } from 'meldkit/edit'
 * import { bindTextarea } from 'meldkit/editor/textarea'
 *
 * function mount(note: TextHandle, textarea: HTMLTextAreaElement) {
 *   return bindTextarea(note, textarea) // note is a field, such as store.note
 * }
 * ```
 *
 * @remarks
 * - **An `input` displays line breaks as spaces**, but keeps them. Types without a selection, such as `number` and
 *   `email`, throw.
 * - **Carets are drawn in an element after the textarea.** That code loads only with the `carets` option.
 * - **Firefox's menu bar disables Undo and Redo** after a remote change or an undo. The keys and the context menu work.
 *
 * @see docs/editors/textarea.md
 */
export function bindTextarea(
  handle: TextHandle,
  element: HTMLTextAreaElement | HTMLInputElement,
  options: EditorOptions = {},
): EditorBinding {
  invariant(typeof element?.selectionStart === 'number', 'argument', () => {
    return 'bindTextarea: expected a textarea, or an input of type text.'
  })
  const core = editable(
    handle,
    { show, flush: report, isEditable: () => !element.readOnly && !element.disabled },
    options,
  )
  let overlay: ReturnType<typeof caretMirror> | undefined
  let lastCarets: EditorUpdate['carets'] | undefined
  const cancelOverlay =
    options.carets &&
    whenLoaded(fieldOf('Editor', handle).context, caretsCode, () => {
      overlay = caretsCode.get().caretMirror(element, options.renderCaret)
      if (lastCarets) overlay.draw(lastCarets)
    })
  // An input drops line feeds, which would shift all positions.
  const fitted = (text: string): string => (element.type === 'textarea' ? text : text.replaceAll('\n', ' '))
  let value = fitted(applied('', core.content))
  let lastStart = 0
  let isLocked = false
  element.value = value

  function lock(isReadOnly: boolean): void {
    // An element that the application made read-only stays so.
    if (isLocked || !element.readOnly) element.readOnly = isLocked = isReadOnly
  }

  function report(): void {
    const before = value
    const start = element.selectionStart as number
    const end = element.selectionEnd as number
    value = element.value
    if (value !== before) core.edit(replacement(before, value, lastStart, end))
    lastStart = start
    const range =
      element.selectionDirection === 'backward' ? { anchor: end, head: start } : { anchor: start, head: end }
    core.select(range, element.matches(':focus'))
  }

  function show({ changes, selection, carets, isReadOnly }: EditorUpdate): void {
    let at = 0
    for (const step of changes) {
      if (!('retain' in step))
        element.setRangeText('insert' in step ? fitted(step.insert) : '', at, at + oldLength(step))
      at += newLength(step)
    }
    value = element.value
    if (selection) {
      const { anchor, head } = selection
      lastStart = Math.min(anchor, head)
      element.setSelectionRange(lastStart, Math.max(anchor, head), head < anchor ? 'backward' : 'forward')
    }
    lock(isReadOnly)
    lastCarets = carets
    overlay?.draw(carets)
  }

  /**
   * Firefox enables Undo and Redo only from the element's own history, which `show` clears. So it gets one step in each
   * direction.
   */
  function enableContextMenu(): void {
    const document = element.ownerDocument
    if (!element.matches(':focus') || !isMenuBehind(element, core)) return
    const { value, selectionStart, selectionEnd, selectionDirection } = element
    withoutEvents(document, () => {
      element.selectionStart = selectionEnd
      for (const command of ['insertText', 'delete', 'insertText', 'undo']) document.execCommand(command, false, '.')
    })
    // `maxlength` may have refused the insertions.
    if (element.value !== value) element.value = value
    element.setSelectionRange(selectionStart, selectionEnd, selectionDirection ?? undefined)
  }

  const stops = [
    core.destroy,
    forwardEvents(element, core),
    listen(element, {
      beforeinput: report,
      contextmenu: enableContextMenu,
      focus: report,
      blur: report,
      selectionchange: report,
      input(event) {
        // `execCommand` runs the browser's own undo without asking.
        const command = historyCommand(event as InputEvent)
        if (!command) return report()
        element.value = value
        core[command]()
      },
    }),
  ]
  return {
    undo: core.undo,
    redo: core.redo,
    setOptions: core.setOptions,
    positions: core.positions,
    destroy() {
      for (const stop of stops) stop()
      lock(false)
      cancelOverlay?.()
      overlay?.remove()
    },
  }
}

/**
 * Finds the edit between two values. Where characters repeat, the selection decides: an edit starts at the old
 * selection, and ends at the new caret.
 */
function replacement(before: string, after: string, start: number, caret: number): Changes {
  const shorter = Math.min(before.length, after.length)
  let tail = before.endsWith(after.slice(caret)) ? after.length - caret : 0
  let head = Math.min(start, shorter - tail)
  if (before.slice(0, head) !== after.slice(0, head)) head = 0
  while (head + tail < shorter && before[head] === after[head]) head++
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail++
  if (head > 0 && isLow(before.charCodeAt(head))) head--
  if (isLow(after.charCodeAt(after.length - tail))) tail--
  return [{ retain: head }, { delete: before.length - tail - head }, { insert: after.slice(head, after.length - tail) }]
}
