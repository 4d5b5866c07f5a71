/**
 * An element with an EditContext gets no composition events; the context gets them. Only CodeMirror and Monaco use one.
 */

import { type Listeners, listen } from './listen'

/** Adds the listeners for compositions to an element's EditContext. Returns a function that removes them. */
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
