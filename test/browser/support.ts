// Other contexts of this origin, as other tabs are: frames, with channels and locks of their own that end when they are
// removed.

/** A frame of this page. */
export interface Tab {
  readonly window: Window & typeof globalThis
  /** Removes the frame, as a tab that crashes: nothing in it gets to say goodbye. */
  readonly kill: () => void
}

export function tab(): Tab {
  const frame = document.createElement('iframe')
  document.body.append(frame)
  return { window: frame.contentWindow as Window & typeof globalThis, kill: () => frame.remove() }
}

/** A name that no other test uses; what an earlier run left behind has another one. */
export const fresh = (name: string): string => `${name}-${crypto.randomUUID()}`
