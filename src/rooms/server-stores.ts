/**
 * The stores through which the server's own code uses rooms: those of `open(room)`, and its internal lists of names.
 * Each keeps its room open until it is closed.
 */

import { once } from '../core/base/memo'
import { StorageError } from '../runtime/adapter'
import { contextBehind, type StoreContext } from '../runtime/context'
import { eventual } from '../schema/fields/eventual'
import type { Store } from '../store/store'
import { type AddWinsSetEdit, addWinsSet } from '../types/add-wins-set'
import { storageFailure } from './errors'
import type { RoomCopies } from './room-copies'
import { type Lend, type Lent, roomHandle, saveMs } from './room-handle'
import { ignore, within } from './scheduling'
import type { Lobby } from './visit'

export interface ServerStores {
  readonly open: <S>(room: string) => Promise<Store<S>>
  readonly lend: Lend
  /** Resolves to false unless the open stores of a room have saved their changes. */
  readonly save: (room: string) => Promise<boolean>
  /** Closes the stores that are still open. */
  readonly close: () => Promise<void>
}

/** Returns the context of a store from `open`. */
export const contextOf = (store: object): StoreContext => contextBehind(store) as StoreContext

/** @param copies is given if a room may be in another process, or move there. */
export function serverStores(lobby: Lobby, copies: RoomCopies | undefined): ServerStores {
  const closers = new Map<() => Promise<void>, readonly [room: string, lent: Lent]>()

  /** A hook may have closed the room's store, or the room may be in another process. */
  async function lendOwn(room: string): Promise<Lent> {
    for (;;) {
      const held = await lobby.registry.hold(room, { isForced: true })
      const { opened, rewriting } = held.room
      if (rewriting) await rewriting
      if (opened && !held.room.isGone())
        return { opened, save: () => held.room.save(true), release: () => held.release() }
      await held.evict()
    }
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

  const lend = copies?.lend ?? lendOwn
  return {
    lend,
    async open(room) {
      const lent = await lend(room)
      const close: () => Promise<void> = once(async () => {
        try {
          handle.end()
        } finally {
          await end(room, lent).finally(() => closers.delete(close))
        }
      })
      const { members: own } = lent.opened.store
      // A purge restarts the room's store, which would forget a decision that it has not saved.
      const accept = (): Promise<void> => (copies ? acceptLoss(room) : lobby.registry.reading(room, own.acceptLoss))
      const members = Object.freeze({ ...own, acceptLoss: accept })
      const handle = roomHandle(lent.opened, { close, members }, copies !== undefined)
      closers.set(close, [room, lent])
      return handle.store as never
    },
    async save(room) {
      const saving = Array.from(closers.values(), ([name, lent]) => name !== room || lent.save())
      return (await Promise.all(saving)).every(Boolean)
    },
    async close() {
      await Promise.all(Array.from(closers.keys(), close => close()))
      await copies?.closeUnused()
    },
  }
}

export const nameSetSchema = () => ({ names: eventual(addWinsSet<string>()) })
type Names = Store<ReturnType<typeof nameSetSchema>>['names']

/**
 * A set of names that a server keeps in an internal room, so that it works with every storage and across processes.
 *
 * `add` and `remove` resolve once the change is saved. With `isFresh`, a call first receives all that other processes
 * have saved.
 */
export interface NameSet {
  readonly all: (isFresh: boolean) => Promise<readonly string[]>
  readonly add: (name: string) => Promise<void>
  readonly remove: (name: string, isFresh: boolean) => Promise<void>
  readonly close: () => Promise<void>
}

const nameSaveMs = 15_000
/** A dummy name. Adding it forces a round trip, whose answer arrives after all earlier changes. */
const probe = ''

/** The room is opened on first use, and stays open. @param isShared true if other processes change it too. */
export function nameSet(room: string, lend: (room: string) => Promise<Lent>, isShared: boolean): NameSet {
  let opening: Promise<Lent> | undefined

  async function use(): Promise<Lent & { readonly names: Names }> {
    opening ??= lend(room)
    const mine = opening
    try {
      const lent = await mine
      if (!lent.opened.context.isClosed)
        return { ...lent, names: (lent.opened.store as unknown as { names: Names }).names }
      if (opening === mine) lent.release()
      throw new StorageError('closed', `rooms: ${room} was closed.`)
    } catch (error) {
      if (opening === mine) opening = undefined
      throw error
    }
  }

  async function change(recipe: (edit: AddWinsSetEdit<string>) => unknown): Promise<void> {
    const { names, save } = await use()
    const receipt = names.change(recipe)
    if (!isShared) save().catch(ignore)
    const outcome = await receipt.reached('majority', { deadline: nameSaveMs })
    if (outcome.kind !== 'ok') throw storageFailure(`rooms: ${room} cannot be saved. ${outcome.reason}`)
  }

  const refresh = async (isFresh: boolean): Promise<unknown> => isFresh && isShared && change(edit => edit.add(probe))

  return {
    async all(isFresh) {
      await refresh(isFresh)
      return [...(await use()).names.value].filter(name => name !== probe)
    },
    add: name => change(edit => edit.add(name)),
    async remove(name, isFresh) {
      await refresh(isFresh)
      await change(edit => edit.delete(name))
    },
    async close() {
      await (await opening?.catch(ignore))?.release()
    },
  }
}
