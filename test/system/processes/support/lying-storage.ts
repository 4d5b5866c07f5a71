// A storage that acknowledges writes before they are durable. The checks must detect it.

import type { RecordChange, Storage, StorageSession } from 'meldkit/store'

const lateMs = 400

/** Resolves at once, writes later. */
export function lyingStorage(storage: Storage): Storage {
  return {
    label: `lying ${storage.label}`,
    async open(whenFree) {
      const session = await storage.open(whenFree)
      return 'write' in session ? lyingSession(session) : session
    },
  }
}

function lyingSession(session: StorageSession): StorageSession {
  return {
    ...session,
    async write(changes: readonly RecordChange[]) {
      setTimeout(() => void session.write(changes), lateMs)
    },
  }
}
