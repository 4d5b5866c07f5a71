/** Supports EditContext. */

import { type Listeners, listen } from './listen'

/**
 * Adds composition listeners to an element's EditContext, which receives those events instead of the element. Only
 * CodeMirror and Monaco use one. Returns an unsubscribe function.
 */
export function listenToEditContext(element: HTMLElement, composition: Listeners, onText: () => void): () => void {
  const listeners = { ...composition, textupdate: onText }
  let stopContext: (() => void) | undefined
  const follow = (): void => {
    const { editContext } = element as { readonly editContext?: EventTarget }
    if (editContext) stopContext = listen(editContext, listeners)
  }
  follow()
  // An editor may attach one at any time before the focus.
  const stop = listen(element, { focus: follow })
  return () => {
    stop()
    stopContext?.()
  }
}
