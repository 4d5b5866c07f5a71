/**
 * The stores that `open(room)` hands to the server's own code. Each keeps its room open until it is closed.
 */

import { StorageError } from '../store/adapter'
import type { StoreContext } from '../store/context'
import { propertiesOf } from '../store/made-when-read'
import type { Opened } from '../store/open'
import type { Store } from '../store/store'
import { hasSaved, openInnerClient } from './inner-client'
import type { RoomKind } from './room'
import type { Lobby } from './visit'

export interface ServerStores {
  readonly open: <S>(room: string) => Promise<Store<S>>
  /** Closes those that are still open. */
  readonly close: () => Promise<void>
}

/** A store, and how its holder is done with it. */
interface Lent {
  readonly opened: Opened
  /** Resolves to false if its changes could not be saved. */
  readonly save: () => Promise<boolean>
  readonly release: () => unknown
}

/** How long `close` waits for a storage. */
const saveMs = 15_000

const contexts = /* @__PURE__ */ new WeakMap<object, StoreContext>()

/** Returns the inside of a store from `open`. */
export const contextOf = (store: object): StoreContext => contexts.get(store) as StoreContext

/** @param isCluster true if a room may be in another process, or move there. */
export function serverStores(lobby: Lobby, kindOf: (room: string) => RoomKind, isCluster: boolean): ServerStores {
  const closers = new Set<() => Promise<void>>()

  async function lendOwn(room: string): Promise<Lent> {
    let held = await lobby.registry.hold(room)
    // A hook has closed its store.
    if (held.room.isGone()) held = await held.evict().then(() => lobby.registry.hold(room))
    return { opened: held.room.opened as Opened, save: () => held.room.save(), release: () => held.release() }
  }

  async function lendClient(room: string): Promise<Lent> {
    const opened = await openInnerClient(lobby, kindOf(room), room)
    return { opened, save: () => hasSaved(opened), release: opened.store.close }
  }

  async function end(room: string, { save, release }: Lent): Promise<void> {
    let cancel = (): void => {}
    const late = new Promise<boolean>(resolve => {
      cancel = lobby.clock.after(saveMs, () => resolve(false), true)
    })
    if (!(await Promise.race([save(), late]).finally(cancel)))
      lobby.onError(
        new StorageError('failed', `rooms: a store of ${room} was closed before its changes were saved.`),
        room,
      )
    await release()
  }

  return {
    async open(room) {
      const lent = await (isCluster ? lendClient(room) : lendOwn(room))
      let closing: Promise<void> | undefined
      const close = (): Promise<void> => (closing ??= end(room, lent).finally(() => closers.delete(close)))
      closers.add(close)
      const properties = { ...propertiesOf(lent.opened.store), close: { value: close, enumerable: true } }
      const store = Object.freeze(Object.create(Object.prototype, properties))
      contexts.set(store, lent.opened.context)
      return store
    },
    async close() {
      await Promise.all(Array.from(closers, close => close()))
    },
  }
}
