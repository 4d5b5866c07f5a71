// Web Locks for tests.

import type { LocksLike } from 'meldkit/storage/indexed-db'

/** Each name has one holder, and further requests wait in order. */
export function fakeLocks(): LocksLike {
  const rows = new Map<string, Promise<unknown>>()
  return {
    async request(name, { ifAvailable = false, signal }, hold) {
      const before = rows.get(name)
      if (before !== undefined && ifAvailable) return hold(null)
      const held = (before ?? Promise.resolve()).then(() => {
        signal?.throwIfAborted()
        return hold({ name })
      })
      const over = held.then(
        () => {},
        () => {},
      )
      rows.set(name, over)
      void over.then(() => rows.get(name) === over && rows.delete(name))
      return held
    },
  }
}
