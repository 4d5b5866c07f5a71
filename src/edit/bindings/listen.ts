/**
 * Adds and removes groups of event listeners.
 */

/** Listeners by the name of their event. */
export type Listeners = { readonly [Name in keyof HTMLElementEventMap]?: (event: HTMLElementEventMap[Name]) => void }

/** Adds listeners that run before those of the editor. Returns a function that removes them. */
export function listen(target: EventTarget, listeners: Listeners): () => void {
  const entries = Object.entries(listeners) as [string, EventListener][]
  for (const [name, listener] of entries) target.addEventListener(name, listener, true)
  return () => {
    for (const [name, listener] of entries) target.removeEventListener(name, listener, true)
  }
}
