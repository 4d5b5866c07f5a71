/**
 * Deletes the data of signed-out users.
 *
 * A storage that all users share lists the unfinished sign-outs, so any later client can finish them.
 */

import { type Host, listName, nothing, roomName, tabsChannel, tabsName } from './host'
import { deleteStorage, headIn, isFull, roomsIn, type Snapshot, transact } from './room-list'

/** The messages between the tabs of one sign-in. */
export type TabMessage =
  | { readonly kind: 'listed'; readonly snapshot: Snapshot }
  /** `ask` starts an attempt to sign out, and a tab with unsent changes answers `refuse`. */
  | { readonly kind: 'ask' | 'refuse'; readonly attempt: string }
  | { readonly kind: 'left' | 'signedOut' | 'erased' }

const leavingName = 'rooms-leaving'

/** How long a sign-out waits for other tabs, and for each storage. */
export const timeoutMs = 10_000

/** A sign-out whose tab is awake ends within this time. */
export const signOutMs: number = 4 * timeoutMs

/** The alternative to waiting for a tab that is suspended while it joins or signs out. */
export interface WhenStuck<T> {
  /** How long to wait, besides the wait for a sign-out. */
  readonly ms: number
  readonly run: () => Promise<T>
}

/** Joining takes milliseconds. */
export const joinMs = 2000
export const skipWhenStuck: WhenStuck<void> = { ms: joinMs, async run() {} }

const lockName = (host: Host, what = 'rooms-client'): string => `meldkit ${what} ${host.storage(leavingName).label}`

/** Runs `work` while no other tab joins, signs out or erases. The functions that erase must run inside it. */
export async function exclusively<T>(host: Host, work: () => Promise<T>, whenStuck?: WhenStuck<T>): Promise<T> {
  const waiting = new AbortController()
  const stopTimers = whenStuck && afterSignOut(host, whenStuck.ms, () => waiting.abort())
  let done: Promise<T> | undefined
  const hold = async (): Promise<void> => {
    stopTimers?.()
    done = waiting.signal.aborted ? undefined : work()
    await done
  }
  try {
    await host.locks.request(lockName(host), { signal: waiting.signal }, hold)
  } catch (error) {
    if (!waiting.signal.aborted) throw error
  } finally {
    stopTimers?.()
  }
  return done ?? (whenStuck as WhenStuck<T>).run()
}

/** Runs `work` with a lock that shows other tabs why they wait. */
export async function whileSigningOut(host: Host, work: () => Promise<void>): Promise<void> {
  await host.locks.request(lockName(host, 'signing-out'), {}, work)
}

/** Calls `run` after `ms`, and pauses halfway while a tab signs out. Returns a cancel function. */
function afterSignOut(host: Host, ms: number, run: () => void): () => void {
  const over = new AbortController()
  let cancel = host.clock.after(ms / 2, pause, false)
  function pause(): void {
    cancel = host.clock.after(signOutMs, run, false)
    const resume = async (): Promise<void> => {
      cancel()
      if (!over.signal.aborted) cancel = host.clock.after(ms / 2, run, false)
    }
    host.locks.request(lockName(host, 'signing-out'), { mode: 'shared', signal: over.signal }, resume).catch(nothing)
  }
  return () => {
    over.abort()
    cancel()
  }
}

/** Rejects if `work` takes too long. `obstacle` starts the message. */
export function withTimeout<T>(
  { clock }: Host,
  obstacle: string,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const over = new AbortController()
  let cancel = nothing
  return new Promise<T>((resolve, reject) => {
    cancel = clock.after(timeoutMs, () => reject(new Error(`${obstacle}. Close the other tabs, and try again.`)), true)
    work(over.signal).then(resolve, reject)
  }).finally(() => {
    cancel()
    over.abort()
  })
}

/** Resolves once all tabs of a sign-in have released their shared lock. */
export const tabsStopped = ({ locks }: Host, device: string, signal: AbortSignal): Promise<unknown> =>
  locks.request(tabsName(device), { signal }, async () => {})

/** Records the intent to sign out, so that another client can finish the deletion after a crash. */
export const noteLeaving = (host: Host): Promise<unknown> =>
  transact(host, leavingName, users => users.set(listName(host.user), true))

/** A full disk can keep a storage from being created. */
function unlessFull(error: unknown): undefined {
  if (!isFull(error)) throw error
}

/**
 * Finishes the sign-outs of all users, or only that of the client's own.
 *
 * @param ended a device that is signed out even if its list lacks the decision, as on a full disk.
 */
export async function finishSignOuts(host: Host, whose: 'all' | 'own', ended?: string): Promise<void> {
  const names = whose === 'own' ? [listName(host.user)] : await transact(host, leavingName, users => [...users.keys()])
  for (const name of names)
    await erase(host, name.slice(listName('').length), ended, whose === 'own' && ended === undefined)
  const left = await transact(host, leavingName, users => {
    for (const name of names) users.delete(name)
    return users.size
  }).catch(unlessFull)
  if (left === 0) await deleteInTime(host, leavingName)
}

/**
 * Deletes the storages of a signed-out user. The list of rooms is deleted last, because it is needed to find the rest.
 */
async function erase(host: Host, user: string, ended: string | undefined, mayLackList: boolean): Promise<void> {
  const records = await transact(host, listName(user), all => all).catch(error => {
    // A sign-in without a list has stored nothing.
    if (!mayLackList) throw error
    return unlessFull(error)
  })
  if (records === undefined) return
  const head = headIn(records)
  // Opening the list of rooms has created its storage, so delete that again if it is empty.
  if (records.size === 0) await deleteInTime(host, listName(user))
  if (!head || !(head.isSignedOut || head.device === ended)) return
  const channel = tabsChannel(host, head.device)
  try {
    channel?.postMessage({ kind: 'signedOut' } satisfies TabMessage)
    await withTimeout(host, 'Another tab does not respond', signal => tabsStopped(host, head.device, signal))
    for (const key of roomsIn(records).keys()) await deleteInTime(host, roomName(user, key))
    await deleteInTime(host, listName(user))
    channel?.postMessage({ kind: 'erased' } satisfies TabMessage)
  } finally {
    channel?.close()
  }
}

function deleteInTime(host: Host, name: string): Promise<unknown> {
  const storage = host.storage(name)
  return withTimeout(host, `The storage ${storage.label} is still in use`, () => deleteStorage(host, storage))
}
