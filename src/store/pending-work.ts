/** Hands the pending work of a user to another one, or discards it. */

import { invariant, show } from '../core/base/error'
import { deletionsOf, ownerRecord, storedOwner } from '../runtime/access/owner'
import { type Storage, StorageError } from '../runtime/adapter'
import { contextBehind } from '../runtime/context'
import { checkUser } from '../runtime/options'
import { withAllSessions } from '../runtime/persistence/spares'
import type { StoreStatus } from '../runtime/status'
import type { OpenStore } from './open-store'

/**
 * Gives the pending work of an open store or an unused storage to another user, with whose rights it then runs.
 *
 * @throws InvariantError `argument` if `from` is neither a client's store nor a storage.
 * @throws StorageError `locked` if a store holds the storage.
 *
 * @example
 * ```ts
 * import { eventual, register } from 'meldkit'
 * import { memoryStorage } from 'meldkit/storage/memory'
 * import { handOverWork, open } from 'meldkit/store'
 *
 * const schema = { title: eventual(register('')) }
 * const storage = memoryStorage()
 * const ann = await open(schema, { storage, user: 'ann' })
 * ann.title.change(title => title.set('Plan'))
 * await ann.close()
 * await handOverWork(storage, 'bob')
 * const bob = await open(schema, { storage, user: 'bob' })
 * bob.title.value // => 'Plan'
 * await bob.close()
 * ```
 *
 * @see docs/users.md#hand-work-over-or-discard-it
 */
export async function handOverWork(
  from: Storage | { readonly status: () => StoreStatus },
  user: string,
): Promise<void> {
  checkUser(user)
  const store = contextBehind(from) as OpenStore | undefined
  if (store === undefined)
    return withAllSessions(checked('handOverWork', from as Storage), async (main, spares) => {
      for (const session of [...spares, main]) await session.write([ownerRecord({ source: 'option', id: user })])
    })
  store.assertOpen()
  invariant(store.ownership !== undefined, 'argument', () => 'handOverWork: a server has no user. Pass a client.')
  store.ownership.handOver(user)
  const { disk } = store.currentNode()
  // The record may wait behind a write in flight.
  await disk.writing
  await disk.writing
  if (disk.failure !== undefined) throw new StorageError('failed', disk.failure)
}

/**
 * Deletes a user's pending work from an unused storage, together with that user's copy of the data.
 *
 * @throws InvariantError `argument` if the storage has data, but no user.
 * @throws StorageError `locked` if a store holds the storage.
 *
 * @example
 * ```ts
 * import { eventual, register } from 'meldkit'
 * import { memoryStorage } from 'meldkit/storage/memory'
 * import { discardWork, open } from 'meldkit/store'
 *
 * const storage = memoryStorage()
 * const ann = await open({ title: eventual(register('')) }, { storage, user: 'ann' })
 * ann.title.change(title => title.set('Plan'))
 * await ann.close()
 * await discardWork(storage)
 * storage.records().size // => 0
 * ```
 *
 * @see docs/users.md#hand-work-over-or-discard-it
 */
export async function discardWork(storage: Storage): Promise<void> {
  return withAllSessions(checked('discardWork', storage), async (main, spares) => {
    const used = [main, ...spares].filter(({ records }) => records.size > 0)
    invariant(used.length === 0 || used.some(session => storedOwner(session).id !== undefined), 'argument', () => {
      return `discardWork: the storage ${storage.label} has no user, and may be a server's. Nothing was deleted.`
    })
    for (const spare of spares) await spare.erase()
    await main.write(deletionsOf(main))
  })
}

function checked(call: string, storage: Storage): Storage {
  invariant(typeof storage?.open === 'function', 'argument', () => {
    return `${call}: expected a storage, such as indexedDbStorage(name), got ${show(storage)}.`
  })
  return storage
}
