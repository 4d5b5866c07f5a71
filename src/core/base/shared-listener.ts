/**
 * One listener on a source of events for all who subscribe to it here.
 *
 * Node warns of a leak when more than ten listen to one event of an object. Programs share such objects on purpose: a
 * signal for all that a request waits for, a pool for all stores. Left out: telling subscribers what the event was.
 */

/**
 * Returns a function that subscribes to a source and returns an unsubscribe function. `listen` is called for the first
 * subscriber of a source, and what it returns after the last.
 */
export function sharedListener<Source extends object>(
  listen: (source: Source, tell: () => void) => () => void,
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
      for (const tell of [...listeners]) if (listeners.has(tell)) tell()
    })
    const begun = { listeners, unlisten }
    shared.set(source, begun)
    return begun
  }
}
