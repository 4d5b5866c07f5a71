/**
 * The list of a user's rooms on this device. It is a storage with one record per room, and a head. Tabs edit it in
 * short transactions, under the lock of the storage unless a suspended tab keeps that.
 *
 * A room is listed before its storage exists, so a sign-out finds every storage. It is marked as open before anything
 * is written to it, so no crash hides an unsent change. Only the tab that holds a room's storage changes its record.
 * So transactions of different tabs share only the head.
 */

import { isError } from '../../core/base/realms'
import { deletionsOf } from '../../runtime/access/owner'
import { type Storage, StorageError, type StorageSession } from '../../runtime/adapter'
import { textIn, textRecord } from '../../runtime/persistence/disk'
import { sparesOf } from '../../runtime/persistence/spares'
import { type Host, listName, nothing } from './host'

/** The JSON records of a storage. A damaged one is null. To change one, replace it. */
export type Records = Map<string, unknown>

/** The last work on each storage, since not every storage can wait for its lock. */
const queues = /* @__PURE__ */ new Map<Storage, Promise<void>>()

/** Runs `work` after the earlier work with the same key. `tails` has the end of each queue that is not empty. */
export function enqueue<Key, T>(tails: Map<Key, Promise<void>>, key: Key, work: () => Promise<T>): Promise<T> {
  const done = (tails.get(key) ?? Promise.resolve()).then(work)
  const forget = (): void => void (tails.get(key) === tail && tails.delete(key))
  const tail = done.then(forget, forget)
  tails.set(key, tail)
  return done
}

/** A list is locked for milliseconds. After `lockMs`, its holder counts as suspended, until the lock is free again. */
const lockMs = 2000
const stuckLockMs = 50
const stuck = /* @__PURE__ */ new WeakSet<Storage>()
/** A tab that is suspended inside a write also blocks readers without the lock. */
const blockedMs = 10_000

/** Waits for the lock. If that is stuck, it opens a storage that has records without it. */
function openSession({ clock }: Host, storage: Storage): Promise<StorageSession> {
  const { main } = sparesOf(storage) ?? {}
  let cancelTimer = nothing
  let isOver = false
  return new Promise<StorageSession>((resolve, reject) => {
    function take(session: StorageSession, isLocked = true): void {
      if (isOver) return void session.close().catch(nothing)
      isOver = true
      stuck[isLocked ? 'delete' : 'add'](storage)
      resolve(session)
    }
    async function bypass(cancelWait: () => void): Promise<void> {
      const giveUp = (): void => {
        isOver = true
        cancelWait()
        reject(new StorageError('failed', `Another tab blocks the storage ${storage.label}. Close it, and try again.`))
      }
      cancelTimer = clock.after(blockedMs, giveUp, true)
      const session = await main?.openUnlocked().catch(nothing)
      // Two tabs that create a list would each name another device.
      if (!session?.records.size || isOver) return void session?.close().catch(nothing)
      cancelWait()
      take(session, false)
    }
    storage.open(take).then(opened => {
      if ('records' in opened) take(opened)
      else if (main && !isOver)
        cancelTimer = clock.after(stuck.has(storage) ? stuckLockMs : lockMs, () => bypass(opened.cancel), true)
    }, reject)
  }).finally(() => cancelTimer())
}

async function withSession<T>(host: Host, storage: Storage, work: (session: StorageSession) => Promise<T>): Promise<T> {
  const session = await openSession(host, storage)
  try {
    return await work(session)
  } finally {
    await session.close()
  }
}

/** Passes the records of a storage to `edit`, and resolves to its result once its changes are durable. */
export function transact<T>(host: Host, name: string, edit: (records: Records) => T): Promise<T> {
  const storage = host.storage(name)
  return enqueue(queues, storage, () =>
    withSession(host, storage, async session => {
      const before: Records = new Map(session.damaged.map(key => [key, null]))
      for (const key of session.records.keys()) before.set(key, JSON.parse(textIn(session, key) as string))
      const after = new Map(before)
      const result = edit(after)
      const changes = [...new Set([...before.keys(), ...after.keys()])]
        .filter(key => before.get(key) !== after.get(key))
        .map(key => (after.has(key) ? textRecord(key, JSON.stringify(after.get(key))) : { key, value: undefined }))
      if (changes.length > 0) await session.write(changes)
      return result
    }),
  )
}

/** Returns true if a storage did not open for lack of space. Creating a database is a write. */
export const isFull = (error: unknown): boolean =>
  [error, isError(error) && error.cause].some(each =>
    /quota|ENOSPC|no.?(device)?space|disk is full|full disk/i.test(String(each)),
  )

/** Deletes all records of an open storage. */
export const clear = (session: StorageSession): Promise<void> => session.write(deletionsOf(session))

/** Deletes a storage once it is free. One without `delete` is emptied. */
export const deleteStorage = (host: Host, storage: Storage): Promise<unknown> =>
  enqueue<Storage, unknown>(queues, storage, () => storage.delete?.() ?? withSession(host, storage, clear))

export interface Head {
  /** A random name that lasts from the first client of a user until the sign-out. */
  readonly device: string
  /** Rises with each write, so that a tab can ignore an outdated snapshot. */
  readonly revision: number
  /** True from the decision to sign out until the list is deleted. */
  readonly isSignedOut?: boolean
  /** The paths whose server has returned the option `user` as the id of the user. */
  readonly userPaths?: readonly string[] | undefined
}

/** The work in a room's storage that the server has not saved. */
export interface Unsent {
  readonly count: number
  readonly refusal?: string | undefined
  /** True if it includes imported or returned data. The room's own storage has no lasting record of that. */
  readonly hasRepair?: true | undefined
}

export interface Listed extends Unsent {
  /** True while a tab holds the storage, and after that tab has crashed or was left. `count` may then be outdated. */
  readonly isOpen: boolean
  /** The attempt to sign out for which the holder has confirmed that nothing is unsent. */
  readonly clearedFor?: string | undefined
}

/** The rooms that are open or have unsent changes, by key. */
export interface Snapshot extends Pick<Head, 'userPaths'> {
  readonly revision: number
  readonly rooms: ReadonlyMap<string, Listed>
}

/** The key of a room always has a colon. */
const headKey = 'head'

export const headIn = (records: Records): Head | null | undefined => records.get(headKey) as Head | null | undefined

/** A room with a damaged record counts as open, so its storage is checked. */
export function roomsIn(records: Records): Map<string, Listed> {
  const rooms = [...records].filter(([key]) => key !== headKey)
  return new Map(rooms.map(([key, listed]) => [key, (listed as Listed | null) ?? { count: 0, isOpen: true }]))
}

export const mayHaveUnsent = ({ isOpen, count }: Listed): boolean => isOpen || count > 0

/** The list, as an edit sees it. */
export interface Draft {
  readonly rooms: Map<string, Listed>
  readonly userPaths: Set<string>
  isSignedOut: boolean
}

/** The list as it is stored. */
export interface Stored {
  /** Undefined if the list has no head. */
  readonly device: string | undefined
  readonly snapshot: Snapshot
  /** The keys of all rooms. */
  readonly keys: readonly string[]
}

export interface Edited extends Stored {
  readonly isChanged: boolean
  /** Set if the write has failed. The other properties then describe the list without the edit. */
  readonly failure?: { readonly error: unknown }
}

function storedIn(records: Records): Stored {
  const { device, revision = -1, userPaths } = headIn(records) ?? {}
  const all = roomsIn(records)
  const rooms = new Map([...all].filter(([, listed]) => mayHaveUnsent(listed)))
  return { device, snapshot: { revision, rooms, userPaths }, keys: [...all.keys()] }
}

/**
 * Edits the list. Resolves to undefined, without calling `edit`, if the caller's sign-in has ended.
 *
 * @param headFor receives the stored head, which is null if it is damaged. It returns the head to continue with, or
 * undefined if the sign-in has ended.
 */
export async function editList(
  host: Host,
  headFor: (stored: Head | null | undefined) => Head | undefined,
  edit: (draft: Draft) => void,
): Promise<Edited | undefined> {
  let unedited: Records | undefined
  try {
    return await transact(host, listName(host.user), records => {
      const stored = headIn(records)
      let head = stored?.isSignedOut ? undefined : headFor(stored)
      if (head === undefined) return undefined
      const before = roomsIn(records)
      const draft: Draft = { rooms: new Map(before), userPaths: new Set(head.userPaths), isSignedOut: false }
      edit(draft)
      unedited = new Map(records)
      const changed = [...draft.rooms].filter(
        ([key, now]) => now !== before.get(key) && JSON.stringify(now) !== JSON.stringify(before.get(key)),
      )
      for (const [key, listed] of changed) records.set(key, listed)
      const removed = [...before.keys()].filter(key => !draft.rooms.has(key))
      for (const key of removed) records.delete(key)
      const hasNewPath = draft.userPaths.size > (head.userPaths?.length ?? 0)
      if (hasNewPath) head = { ...head, userPaths: [...draft.userPaths] }
      const isChanged =
        changed.length + removed.length > 0 || hasNewPath || draft.isSignedOut || head.revision !== stored?.revision
      // The suspended holder may still write the next revision. Its snapshot must then count as outdated.
      const revision = head.revision + (stuck.has(host.storage(listName(host.user))) ? 2 : 1)
      if (isChanged) records.set(headKey, { ...head, revision, isSignedOut: draft.isSignedOut })
      return { ...storedIn(records), isChanged }
    })
  } catch (error) {
    if (unedited === undefined) throw error
    return { ...storedIn(unedited), isChanged: false, failure: { error } }
  }
}
