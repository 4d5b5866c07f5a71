/**
 * An undo history in a component.
 */

import { useMemo } from 'react'
import { invariant, show } from '../../core/base/error'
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
