// Iframes stand in for tabs. Each has its own channels and locks, which end when it is removed.

/** A frame of this page. */
export interface Tab {
  readonly window: Window & typeof globalThis
  /** Removes the frame without any cleanup, like a crashed tab. */
  readonly kill: () => void
}

export function tab(): Tab {
  const frame = document.createElement('iframe')
  document.body.append(frame)
  return { window: frame.contentWindow as Window & typeof globalThis, kill: () => frame.remove() }
}

/** Returns a name that is unique across tests and runs. */
export const fresh = (name: string): string => `${name}-${crypto.randomUUID()}`
