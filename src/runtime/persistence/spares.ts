/**
 * *Spares* are extra databases of a storage, in which tabs save while the tab with its lock is suspended. See
 * docs/internals/store.md#spares.
 */

import {
  type ErasableSession,
  type Spares,
  type Storage,
  StorageError,
  type StorageSession,
  type StorageWithSpares,
} from '../adapter'

export const isLocked = (error: unknown): boolean => error instanceof StorageError && error.code === 'locked'

/**
 * Returns the spares of a storage. One that an application has wrapped has none, because they would bypass its `open`,
 * which may encrypt.
 */
export const sparesOf = (storage: StorageWithSpares | undefined): Spares | undefined =>
  storage?.spares?.belongTo === storage?.open ? storage?.spares : undefined

/**
 * Calls `work` while holding the locks of a storage and of all its spares.
 *
 * @throws StorageError `locked` if a store holds one of them.
 */
export async function withAllSessions(
  storage: Storage,
  work: (main: StorageSession, spares: readonly ErasableSession[]) => Promise<void>,
): Promise<void> {
  // Without a callback, a storage does not wait for its lock.
  const main = (await storage.open()) as StorageSession
  const spares: ErasableSession[] = []
  try {
    for (const spare of (await sparesOf(storage)?.list()) ?? []) spares.push(await spare.open())
    await work(main, spares)
  } finally {
    for (const session of [...spares, main]) await session.close()
  }
}
