/** Short transactions on a storage, and its deletion. Tabs take turns through the lock of the storage. */

import type { Storage, StorageSession } from '../../store/adapter'
import { textIn, textRecord } from '../../store/persistence/disk'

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

async function withSession<T>(storage: Storage, work: (session: StorageSession) => Promise<T>): Promise<T> {
  const session = await new Promise<StorageSession>((resolve, reject) => {
    storage.open(resolve).then(opened => 'records' in opened && resolve(opened), reject)
  })
  try {
    return await work(session)
  } finally {
    await session.close()
  }
}

/** Passes the records to `edit`, and resolves to its result once its changes are durable. */
export function transact<T>(storage: Storage, edit: (records: Records) => T): Promise<T> {
  return enqueue(queues, storage, () =>
    withSession(storage, async session => {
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

/** Deletes all records of an open storage. */
export const clear = (session: StorageSession): Promise<void> =>
  session.write([...session.records.keys(), ...session.damaged].map(key => ({ key, value: undefined })))

/** Deletes a storage once it is free. One without `delete` is emptied. */
export const deleteStorage = (storage: Storage): Promise<unknown> =>
  enqueue<Storage, unknown>(queues, storage, () => storage.delete?.() ?? withSession(storage, clear))
