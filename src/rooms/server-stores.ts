/**
 * The stores that `open(room)` hands to the server's own code. Each keeps its room open until it is closed.
 */

import type { StoreContext } from '../store/context'
import { propertiesOf } from '../store/made-when-read'
import type { Opened } from '../store/open'
import type { Store } from '../store/store'
import { storageFailure } from './errors'
import { hasSaved, openInnerClient } from './inner-client'
import type { RoomKind } from './local-room'
import type { Lobby } from './visit'
import { within } from './waiting'

export interface ServerStores {
  readonly open: <S>(room: string) => Promise<Store<S>>
  /** Opens a room for the server itself, which has to release it. */
  readonly lend: (room: string) => Promise<Lent>
  /** Closes those that are still open. */
  readonly close: () => Promise<void>
}

/** A store that the caller must release. */
export interface Lent {
  readonly opened: Opened
  /** Resolves to false if its changes could not be saved. */
  readonly save: () => Promise<boolean>
  readonly release: () => unknown
}

/** How long `close` waits for a storage. */
const saveMs = 15_000

const contexts = /* @__PURE__ */ new WeakMap<object, StoreContext>()

/** Returns the context of a store from `open`. */
export const contextOf = (store: object): StoreContext => contexts.get(store) as StoreContext

/** @param isCluster true if a room may be in another process, or move there. */
export function serverStores(lobby: Lobby, kindOf: (room: string) => RoomKind, isCluster: boolean): ServerStores {
  const closers = new Set<() => Promise<void>>()

  /** A hook may have closed the room's store, or the room may be in another process. */
  async function lendOwn(room: string): Promise<Lent> {
    for (;;) {
      const held = await lobby.registry.hold(room, { isForced: true })
      const { opened } = held.room
      if (opened && !held.room.isGone()) return { opened, save: () => held.room.save(), release: () => held.release() }
      await held.evict()
    }
  }

  async function lendClient(room: string): Promise<Lent> {
    const opened = await openInnerClient(lobby, kindOf(room), room)
    return { opened, save: () => hasSaved(opened), release: opened.store.close }
  }

  async function end(room: string, { save, release }: Lent): Promise<void> {
    if (!(await within(lobby.clock, saveMs, save())))
      lobby.onError(storageFailure(`rooms: a store of ${room} was closed before its changes were saved.`), room)
    await release()
  }

  /** Only the room's own store is a member, so the room moves here for this. */
  async function acceptLoss(room: string): Promise<void> {
    const lent = await lendOwn(room)
    await lent.opened.store.members.acceptLoss().finally(() => end(room, lent))
  }

  const lend = isCluster ? lendClient : lendOwn
  return {
    lend,
    async open(room) {
      const lent = await lend(room)
      let closing: Promise<void> | undefined
      const close = (): Promise<void> => (closing ??= end(room, lent).finally(() => closers.delete(close)))
      closers.add(close)
      const properties: PropertyDescriptorMap = {
        ...propertiesOf(lent.opened.store),
        close: { value: close, enumerable: true },
      }
      if (isCluster) {
        const members = Object.freeze({ ...lent.opened.store.members, acceptLoss: () => acceptLoss(room) })
        properties.members = { value: members, enumerable: true }
      }
      const store = Object.freeze(Object.create(Object.prototype, properties))
      contexts.set(store, lent.opened.context)
      return store
    },
    async close() {
      await Promise.all(Array.from(closers, close => close()))
    },
  }
}
