/** The storage of a room, which keeps the room's record in the list up to date. */

import type { Storage, StorageSession } from '../../store/adapter'
import { nothing } from './host'
import type { Listed, Unsent } from './room-list'
import type { Tab } from './tab'

export interface ListedStorage extends Storage {
  /** Writes the current count to the list, if this tab holds the storage. */
  readonly report: () => Promise<void>
}

/** @param unsentIn returns the count of a session, or undefined if the store has not loaded that session. */
export function listedStorage(
  storage: Storage,
  tab: Tab,
  key: string,
  unsentIn: (session: StorageSession) => Unsent | undefined,
): ListedStorage {
  let held: StorageSession | undefined

  async function marked(session: StorageSession): Promise<StorageSession> {
    let before: Listed = { count: 0, isOpen: true }
    let failure: { readonly error: unknown } | undefined
    await tab
      .edit(({ rooms }) => {
        before = { ...(rooms.get(key) ?? before), clearedFor: undefined }
        rooms.set(key, { ...before, isOpen: true })
      })
      // The store then works in memory, and retries as it does for any failing storage.
      .catch(error => (failure = { error }))
    const own: StorageSession = {
      ...session,
      records: session.records,
      damaged: session.damaged,
      write: changes => (failure ? Promise.reject(failure.error) : session.write(changes)),
      async close() {
        if (held === own) {
          held = undefined
          const unsent = unsentIn(own)
          // If this fails, the room stays marked as open and is counted again later.
          await tab.edit(({ rooms }) => rooms.set(key, unsent ? { ...unsent, isOpen: false } : before)).catch(nothing)
        }
        await session.close()
      },
      ...(session.closeNow && {
        closeNow(changes) {
          if (held === own) held = undefined
          session.closeNow?.(failure ? [] : changes)
        },
      }),
    }
    if (!failure) held = own
    return own
  }

  return {
    label: storage.label,
    async open(whenFree) {
      // A closing store makes a last attempt to save.
      if (!tab.ending) await tab.ready()
      await tab.edit(({ rooms }) => rooms.set(key, rooms.get(key) ?? { count: 0, isOpen: false }))
      let isCancelled = false
      const freed = async (session: StorageSession): Promise<void> => {
        const own = await marked(session)
        if (isCancelled) await own.close().catch(nothing)
        else whenFree?.(own)
      }
      const opened = await storage.open(whenFree && freed)
      if ('records' in opened) return marked(opened)
      return {
        kind: 'waiting',
        cancel() {
          isCancelled = true
          opened.cancel()
        },
      }
    },
    report: () =>
      tab.edit(({ rooms }) => {
        const unsent = held && unsentIn(held)
        const clearedFor = unsent?.count === 0 ? rooms.get(key)?.clearedFor : undefined
        if (unsent) rooms.set(key, { ...unsent, isOpen: true, clearedFor })
      }),
  }
}
