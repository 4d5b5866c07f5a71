/** Hooks for editing: undo buttons, and a bound textarea or input. */

import * as react from 'react'
import { useCallback, useMemo, useRef } from 'react'
import { invariant, show } from '../../core/base/error'
import type { EditorBinding, EditorOptions, TextHandle } from '../../edit/adapter'
import { bindTextarea } from '../../edit/bindings/textarea'
import type { CaretRenderer } from '../../edit/carets'
import type { UndoHandle } from '../../edit/undo-of'
import { useSyncExternalStore } from './external-store'

/** The state and the click handlers for undo and redo buttons. */
export interface UndoControls extends Pick<UndoHandle, 'undo' | 'redo'> {
  /** True if there is a step to undo. */
  readonly canUndo: boolean
  /** True if there is a step to redo. */
  readonly canRedo: boolean
}

/**
 * Returns the controls of a history from `undoOf`, and re-renders when `canUndo` or `canRedo` changes.
 *
 * Both are false on a server and during hydration.
 *
 * @throws InvariantError `argument` when `history` is not from `undoOf`.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { undoOf } from 'meldkit/edit'
 * import { useUndo } from 'meldkit/react'
 * import { open } from 'meldkit/store'
 * import { createElement } from 'react'
 * import { renderToString } from 'react-dom/server'
 *
 * const page = await open({ note: causal(text()) })
 * function Undo() {
 *   const { canUndo, undo } = useUndo(undoOf(page, ['note']))
 *   return createElement('button', { disabled: !canUndo, onClick: undo }, 'Undo')
 * }
 * renderToString(createElement(Undo)) // => '<button disabled="">Undo</button>'
 * await page.close()
 * ```
 */
export function useUndo(history: UndoHandle): UndoControls {
  invariant(typeof history?.undo === 'function' && typeof history.subscribe === 'function', 'argument', () => {
    return `useUndo: expected a history, such as useUndo(undoOf(store, ['notes'])), got ${show(history)}.`
  })
  const { subscribe, undo, redo } = history
  const canUndo = useSyncExternalStore(subscribe, () => history.value.undo !== undefined, onServer)
  const canRedo = useSyncExternalStore(subscribe, () => history.value.redo !== undefined, onServer)
  return useMemo(() => ({ canUndo, canRedo, undo, redo }), [canUndo, canRedo, undo, redo])
}

const onServer = (): boolean => false

// Exports that older versions lack are read from the namespace, so that the import itself does not fail.

/**
 * Returns a ref that binds a `textarea` or an `input` to a text field.
 *
 * Typing does not re-render the component. Do not pass `value` to the element. `user` and `readOnly` may change at any
 * render.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { useTextarea } from 'meldkit/react'
 * import { open } from 'meldkit/store'
 * import { createElement } from 'react'
 *
 * const page = await open({ note: causal(text()) })
 * const Note = () => createElement('textarea', { ref: useTextarea(page.note) })
 * await page.close()
 * ```
 *
 * @see docs/react.md#keep-the-cursor-from-jumping
 */
export function useTextarea(handle: TextHandle, options: EditorOptions = {}): (element: object | null) => void {
  const latest = useRef(options)
  const binding = useRef<EditorBinding | undefined>(undefined)
  // Runs before React calls the ref.
  react.useInsertionEffect(() => {
    latest.current = options
    binding.current?.setOptions({ user: options.user, readOnly: options.readOnly })
  })
  // A path is mostly written inline, so it is compared by value.
  const path = JSON.stringify(options.path ?? [])
  const { carets, undoHistory } = options
  return useCallback(
    element => {
      const renderCaret: CaretRenderer = caret => latest.current.renderCaret?.(caret)
      binding.current?.destroy()
      binding.current = element
        ? bindTextarea(handle, element as HTMLTextAreaElement, {
            ...latest.current,
            carets,
            undoHistory,
            path: JSON.parse(path),
            renderCaret,
          })
        : undefined
    },
    [handle, carets, undoHistory, path],
  )
}
