/** The storage of a room, which keeps the room's record in the user's list of rooms (`room-list.ts`) up to date. */

import { messageOf } from '../../core/base/error'
import type { ErasableSession, Storage, StorageSession, StorageWithSpares, WaitingForLock } from '../../runtime/adapter'
import { isLocked, withAllSessions } from '../../runtime/persistence/spares'
import { type Host, nothing, roomName } from './host'
import { clear, isFull, type Listed, type Unsent } from './room-list'
import { addToList, hasFreeSpare, roomSpares } from './room-spares'
import type { Tab } from './tab'

export interface RoomStorage extends StorageWithSpares {
  /** Returns the key of the record of a session: that of the room, or of a spare. */
  readonly keyOf: (session: StorageSession) => string
  /** Writes the current count to the list, if this tab holds the storage or a spare. */
  readonly report: () => Promise<void>
  /** Returns true if the list has got the count of the last session when that was closed. */
  readonly isRecorded: () => boolean
  /** Returns why the storage cannot be created, while its store waits for that. */
  readonly obstacle: () => string | undefined
}

export interface RoomStore {
  /** Returns the count of a session, or undefined if the store has not loaded that session. */
  readonly unsentIn: (session: StorageSession) => Unsent | undefined
  /** Returns false if the store has no use for a storage that another tab holds, except for sending a spare. */
  readonly mayWait: () => boolean
  readonly onObstacle: () => void
}

/** The initial and the maximum backoff for creating a storage. */
const retryMsMin = 100
const retryMsMax = 30_000

export function roomStorage(host: Host, tab: Tab, room: string, store: RoomStore): RoomStorage {
  const { unsentIn, onObstacle } = store
  const storage = host.storage(roomName(host.user, room))
  const keys = new WeakMap<StorageSession, string>()
  /** The open sessions whose records this tab keeps up to date, with their keys. */
  const held = new Map<StorageSession, string>()
  let isRecorded = false
  let obstacle: string | undefined

  async function marked<Session extends StorageSession>(session: Session, key: string = room): Promise<Session> {
    const { erase } = session as Partial<ErasableSession>
    let before: Listed = { count: 0, isOpen: true }
    let failure: { readonly error: unknown } | undefined
    isRecorded = false
    await tab
      .edit(({ rooms }) => {
        before = { ...(rooms.get(key) ?? before), clearedFor: undefined }
        rooms.set(key, { ...before, isOpen: true })
      })
      // The store then works in memory, and retries as it does for any failing storage.
      .catch(error => (failure = { error }))
    const own: Session = {
      ...session,
      records: session.records,
      damaged: session.damaged,
      async write(changes) {
        if (failure) throw failure.error
        try {
          await session.write(changes)
        } catch (error) {
          // The room stays marked as open. Otherwise another tab would take it for sending, before this one can retry.
          held.delete(own)
          throw error
        }
      },
      async close() {
        if (held.delete(own)) {
          const unsent = unsentIn(own)
          // If this fails, the room stays marked as open and is counted again later.
          await tab
            .edit(({ rooms }) => rooms.set(key, unsent ? { ...unsent, isOpen: false } : before))
            .then(() => (isRecorded = unsent !== undefined), nothing)
        }
        await session.close()
      },
      ...(session.closeNow && {
        closeNow(changes) {
          held.delete(own)
          session.closeNow?.(failure ? [] : changes)
        },
      }),
      ...(erase && {
        erase() {
          held.delete(own)
          return erase()
        },
      }),
    }
    keys.set(own, key)
    if (!failure) held.set(own, key)
    return own
  }

  async function acquire(whenFree?: (session: StorageSession) => void): Promise<StorageSession | WaitingForLock> {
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
  }

  /** The store works in memory under a temporary name meanwhile, as it does while another tab holds the storage. */
  function waitForSpace(cause: unknown, whenFree: (session: StorageSession) => void): WaitingForLock {
    let isCancelled = false
    let cancel = nothing
    function retryAfter(ms: number, error: unknown): void {
      if (isCancelled) return
      obstacle = messageOf(error)
      const retry = () => open(whenFree, false).then(take, next => retryAfter(Math.min(2 * ms, retryMsMax), next))
      cancel = host.clock.after(ms, retry, false)
    }
    function take(opened: StorageSession | WaitingForLock): void {
      if (!('records' in opened)) {
        cancel = opened.cancel
        if (isCancelled) cancel()
        else onObstacle()
      } else if (isCancelled) opened.close().catch(nothing)
      else whenFree(opened)
    }
    retryAfter(retryMsMin, cause)
    return {
      kind: 'waiting',
      cancel() {
        isCancelled = true
        cancel()
      },
    }
  }

  async function open(
    whenFree?: (session: StorageSession) => void,
    mayWait = true,
  ): Promise<StorageSession | WaitingForLock> {
    // A closing store makes a last attempt to save.
    if (!tab.ending) await tab.ready()
    let isListed = false
    try {
      await addToList(tab, room)
      isListed = true
      const opened = await acquire(whenFree)
      obstacle = undefined
      return opened
    } catch (error) {
      if (!mayWait || !whenFree || tab.ending || (isListed && !isFull(error))) throw error
      return waitForSpace(error, whenFree)
    }
  }

  async function openForStore(whenFree?: (session: StorageSession) => void): Promise<StorageSession | WaitingForLock> {
    if (store.mayWait()) return open(whenFree)
    return open().catch(async error => {
      if (!isLocked(error) || !(await hasFreeSpare(host, tab, room))) throw error
      return open(whenFree)
    })
  }

  return {
    label: storage.label,
    open: openForStore,
    spares: roomSpares(host, tab, room, openForStore, marked),
    keyOf: session => keys.get(session) ?? room,
    report: () =>
      tab.edit(({ rooms }) => {
        for (const [session, key] of held) {
          const unsent = unsentIn(session)
          const clearedFor = unsent?.count === 0 ? rooms.get(key)?.clearedFor : undefined
          if (unsent) rooms.set(key, { ...unsent, isOpen: true, clearedFor })
        }
      }),
    isRecorded: () => isRecorded,
    obstacle: () => obstacle,
  }
}

/** Deletes the records of a room. That comes before the write to the list, since it frees space on a full disk. */
export async function emptyRoom(host: Host, tab: Tab, key: string): Promise<void> {
  await tab.ready()
  await addToList(tab, key)
  const storage = host.storage(roomName(host.user, key))
  const open: Storage['open'] = () => storage.open()
  const withSpares: StorageWithSpares = { label: storage.label, open, spares: roomSpares(host, tab, key, open) }
  await withAllSessions(withSpares, async (main, spares) => {
    for (const spare of spares) await spare.erase()
    await clear(main)
    const empty: Listed = { count: 0, isOpen: false }
    tab.list.assume(key, undefined)
    await tab.edit(({ rooms }) => rooms.set(key, empty)).catch(() => tab.list.assume(key, empty))
  })
}
