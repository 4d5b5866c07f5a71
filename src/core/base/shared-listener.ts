/**
 * Shares one event listener among all subscribers of a source. Subscribers do not receive the event itself.
 *
 * Node warns of a leak when an event has more than ten listeners. But programs share such sources on purpose, such as
 * one abort signal per request or one pool for all stores.
 */

/**
 * Creates a subscribe function, which returns an unsubscribe function. `listen` runs for the first subscriber of a
 * source, and its cleanup runs when the last one leaves.
 */
export function sharedListener<Source extends object>(
  listen: (source: Source, notify: () => void) => () => void,
): (source: Source, listener: () => void) => () => void {
  const shared = new WeakMap<Source, { readonly listeners: Set<() => void>; readonly unlisten: () => void }>()
  return (source, listener) => {
    // The same function may subscribe twice.
    const own = () => listener()
    const { listeners, unlisten } = shared.get(source) ?? begin(source)
    listeners.add(own)
    return () => {
      if (!listeners.delete(own) || listeners.size > 0) return
      shared.delete(source)
      unlisten()
    }
  }

  function begin(source: Source) {
    const listeners = new Set<() => void>()
    const unlisten = listen(source, () => {
      for (const notify of [...listeners]) if (listeners.has(notify)) notify()
    })
    const begun = { listeners, unlisten }
    shared.set(source, begun)
    return begun
  }
}
