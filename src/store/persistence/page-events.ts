/** Page lifecycle and network events, from the browser or from a test. */
import type { NetworkEvent } from '../adapter'

/**
 * A lifecycle or network event of the page.
 *
 * - `hide`: the user is leaving the page, perhaps permanently. Synchronous work still completes.
 * - `freeze`: no code runs until the page is restored.
 * - `show`: the page was restored from the back/forward cache.
 * - `focus`: the window received the focus.
 */
export type PageEvent = 'hide' | 'freeze' | 'show' | 'focus' | NetworkEvent

/** A source of page events. */
export interface PageEvents {
  /** Subscribes to page events, and returns an unsubscribe function. */
  readonly subscribe: (listener: (event: PageEvent) => void) => () => void
}

/** The subset of a window or worker scope that is used here. Node has none of it. */
export interface PageLike {
  readonly document?: { readonly visibilityState: string }
  addEventListener?(type: string, listener: (event: { readonly persisted?: boolean }) => void, isEarly?: boolean): void
  removeEventListener?(
    type: string,
    listener: (event: { readonly persisted?: boolean }) => void,
    isEarly?: boolean,
  ): void
}

/** Where there is no page, as in Node. */
export const noPage: PageEvents = { subscribe: () => () => {} }

/** The events of a window. A worker has only those of the network, and Node none at all. */
export function pageEvents(page: PageLike = globalThis as PageLike): PageEvents {
  return page.addEventListener === undefined ? noPage : { subscribe: listener => follow(page, listener) }
}

function follow(page: PageLike, listener: (event: PageEvent) => void): () => void {
  let isLeaving = false

  function leave(): void {
    if (!isLeaving) return
    isLeaving = false
    listener('hide')
  }

  const isHidden = (): boolean => page.document?.visibilityState === 'hidden'
  const network = { online: () => listener('online'), offline: () => listener('offline') }
  const listeners: { readonly [type: string]: (event: { readonly persisted?: boolean }) => void } = {
    ...network,
    focus: () => listener('focus'),
    // Browsers hide a visible page right after this. Applications save drafts when it is hidden, which must still be
    // sent.
    pagehide() {
      isLeaving = true
      if (isHidden()) leave()
      else setTimeout(leave, 0)
    },
    visibilitychange() {
      if (isHidden()) leave()
      else listener('visible')
    },
    freeze() {
      leave()
      listener('freeze')
    },
    pageshow({ persisted }) {
      isLeaving = false
      if (persisted === true) listener('show')
    },
  }
  const forAll = (method: 'addEventListener' | 'removeEventListener'): void => {
    // `freeze` fires on the document and does not bubble, so the window sees it only in the capture phase.
    for (const [type, handler] of Object.entries(page.document === undefined ? network : listeners))
      page[method]?.(type, handler, type === 'freeze')
  }
  forAll('addEventListener')
  return () => forAll('removeEventListener')
}
