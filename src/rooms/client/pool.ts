/**
 * The open rooms of a tab. Each has one store, which all its users share, and which closes when it is idle.
 *
 * An idle room sleeps instead while a hidden component keeps its store, because React shows that component again
 * without rendering it.
 */

import { messageOf } from '../../core/base/error'
import { failed, type Outcome, ok } from '../../core/base/outcome'
import { StorageError } from '../../runtime/adapter'
import { propertiesOf } from '../../runtime/made-when-read'
import { isLocked } from '../../runtime/persistence/spares'
import type { Schema } from '../../schema/schema'
import type { Store } from '../../store/store'
import { checkRoomName } from '../names'
import { type Host, keyOf, nothing } from './host'
import { type OpenRoom, openRoom } from './open-room'
import { enqueue } from './room-list'
import { emptyRoom } from './room-storage'
import { openSleepingRoom, type SleepingRoom } from './sleeping-room'
import { endError, type Tab } from './tab'
import type { RoomAddress, RoomState, WatchedRoom } from './types'

type State = RoomState<Schema>

/** The application, or the background sender. */
type Role = 'user' | 'sender'

interface Slot {
  readonly address: RoomAddress
  readonly holders: Set<{ readonly role: Role; readonly listener: (state: State) => void }>
  state: State
  /** False while only the background sender has used the room. It then closes as soon as it is released. */
  isUsed: boolean
  /** The room while it sleeps. It is then not in `rooms`, has no holder, and the server has saved all its work. */
  asleep?: SleepingRoom | undefined
  cancelTimer: () => void
}

export interface Pool {
  /** The rooms with a store that is awake, by key. One that is closing stays until the list has its count. */
  readonly rooms: ReadonlyMap<string, OpenRoom>
  /** Returns true if the room is opening, or open and awake. */
  readonly has: (key: string) => boolean
  /** Returns the state of a room, and starts to open it if necessary. */
  readonly read: (address: RoomAddress, role: Role) => State
  /** Keeps a room open until the returned function is called. */
  readonly hold: (address: RoomAddress, role: Role, listener: (state: State) => void) => () => void
  /**
   * Keeps the store of a room usable until the returned function is called, but lets it sleep. `onReplaced` is called
   * if the room is discarded, which closes that store.
   */
  readonly keep: (address: RoomAddress, onReplaced: () => void) => () => void
  /** Writes the true count of a room to the list. Rejects with `locked` if another tab has the room open. */
  readonly recount: (address: RoomAddress) => Promise<void>
  readonly discard: (address: RoomAddress) => Promise<Outcome<undefined>>
  /** Waits briefly while servers are saving the rooms' work, and then until no room is opening or closing. */
  readonly drained: (isCancelled: () => boolean) => Promise<void>
  readonly closeAll: () => Promise<void>
}

/** The result of `watch`, with the `keep` of its pool. A `RoomPath` that an application has made lacks that. */
export interface KeptRoom<S> extends WatchedRoom<S> {
  readonly keep?: (onReplaced: () => void) => () => void
}

/** Long enough for a server that calls `save` every 2 s, and shorter than the time that a tab has for its vote. */
const drainMs = 5000
const idleMs = 30_000
/** React renders several times before it shows an error. A later render, as after a click on "Retry", opens again. */
const failureMs = 1000

/** Returns a copy of a store with another `close`. */
export const withClose = (store: object, close: () => Promise<void>): Store<Schema> =>
  Object.freeze(
    Object.defineProperties({}, { ...propertiesOf(store), close: { enumerable: true, value: close } }),
  ) as Store<Schema>

/** @param changed is called when a room has opened or closed, or its count has changed. */
export function newPool(host: Host, tab: Tab, changed: () => void): Pool {
  const slots = new Map<string, Slot>()
  const rooms = new Map<string, SleepingRoom>()
  /** They outlast a slot, so that the store which replaces a discarded one sleeps too. */
  const keepers = new Set<{ readonly key: string; readonly onReplaced: () => void }>()
  const keepersOf = (key: string) => [...keepers].filter(keeper => keeper.key === key)
  /**
   * Serializes the work on each room's storage. Otherwise a store would wait for its own tab's lock, and start empty.
   */
  const busy = new Map<string, Promise<void>>()
  let ended: State | undefined

  function setState(slot: Slot, state: State): void {
    slot.state = state
    for (const holder of [...slot.holders]) {
      try {
        if (slot.holders.has(holder)) holder.listener(slot.state)
      } catch (error) {
        host.onError(error)
      }
    }
    expireLater(slot)
  }

  function opening(address: RoomAddress, slotNow: () => Slot): State {
    const key = keyOf(address)
    const settled = enqueue(busy, key, async () => {
      const slot = slotNow()
      const isCurrent = (): boolean => slots.get(key) === slot
      try {
        checkRoomName(address.room)
        const room = await openSleepingRoom(host, tab, address, slot.isUsed ? 'use' : 'send').catch(error => {
          if (isLocked(error) && slot.isUsed) return openSleepingRoom(host, tab, address, 'use')
          throw error
        })
        rooms.set(key, room)
        room.subscribe(changed)
        // Only the pool closes the shared store.
        if (isCurrent()) setState(slot, { kind: 'open', store: withClose(room.store, async () => {}) })
        // Only a hidden component has asked for it, after a discard. The data must not return before it is shown.
        if (isCurrent() && slot.holders.size === 0 && keepersOf(key).length > 0) sleep(slot)
        changed()
      } catch (error) {
        const retry = (): void => {
          if (isCurrent() && slot.state.kind === 'failed') setState(slot, opening(address, slotNow))
        }
        if (isCurrent()) setState(slot, { kind: 'failed', error, retry })
      }
    })
    return { kind: 'opening', settled }
  }

  function slotOf(address: RoomAddress, role: Role): Slot {
    const key = keyOf(address)
    const slot: Slot = slots.get(key) ?? {
      address,
      holders: new Set(),
      state: opening(address, () => slot),
      isUsed: false,
      cancelTimer: nothing,
    }
    slots.set(key, slot)
    slot.isUsed ||= role === 'user'
    return slot
  }

  function expireLater(slot: Slot): void {
    const key = keyOf(slot.address)
    slot.cancelTimer()
    if (slot.holders.size > 0 || slot.state.kind === 'opening' || slots.get(key) !== slot) return
    const expire = (): void => {
      if (slot.state.kind === 'open' && keepersOf(key).length > 0) sleep(slot)
      else if (rooms.get(key)?.canClose() === false) expireLater(slot)
      else close(key)
    }
    // A sender's room has only what is in its storage, unless it has lost that.
    const room = rooms.get(key)
    if (!slot.isUsed && (room === undefined || room.hasLoaded() || room.canClose())) close(key)
    else slot.cancelTimer = host.clock.after(slot.state.kind === 'open' ? idleMs : failureMs, expire, false)
  }

  /** A room with unsent work stays awake, and sends it. */
  function sleep(slot: Slot): void {
    const key = keyOf(slot.address)
    const room = rooms.get(key)
    if (room?.isSaved()) {
      slot.cancelTimer()
      slot.asleep = room
      rooms.delete(key)
      room.sleep(() => wake(slot))
      changed()
    } else if (room) expireLater(slot)
  }

  function wake(slot: Slot): void {
    const room = slot.asleep
    if (room === undefined) return
    slot.asleep = undefined
    rooms.set(keyOf(slot.address), room)
    room.wake()
    expireLater(slot)
    changed()
  }

  function close(key: string): void {
    const slot = slots.get(key)
    slot?.cancelTimer()
    slots.delete(key)
    // Close synchronously, so that the store accepts no more changes.
    const closing = (slot?.asleep ?? rooms.get(key))?.close()
    enqueue(busy, key, async () => {
      await closing
      await rooms.get(key)?.close()
      rooms.delete(key)
      changed()
    }).catch(host.onError)
  }

  async function settled(): Promise<void> {
    while (busy.size > 0) await Promise.all(busy.values())
  }

  async function drained(isCancelled: () => boolean): Promise<void> {
    let isLate = false
    const cancel = host.clock.after(drainMs, () => (isLate = true), false)
    for (await settled(); !isLate && !isCancelled(); await settled()) {
      const unsaved = [...rooms.values()].filter(room => !room.isSaved())
      if (unsaved.length === 0 || !unsaved.every(room => room.isSaving())) break
      await unsaved[0]?.poll()
    }
    cancel()
  }

  return {
    rooms,
    has: key => slots.has(key) && slots.get(key)?.state.kind !== 'failed' && !slots.get(key)?.asleep,
    read: (address, role) => ended ?? slotOf(address, role).state,
    hold(address, role, listener) {
      if (ended) return nothing
      const slot = slotOf(address, role)
      const holder = { role, listener }
      slot.holders.add(holder)
      slot.cancelTimer()
      wake(slot)
      return () => void (slot.holders.delete(holder) && expireLater(slot))
    },
    keep(address, onReplaced) {
      const keeper = { key: keyOf(address), onReplaced }
      keepers.add(keeper)
      return () => {
        const slot = slots.get(keeper.key)
        if (keepers.delete(keeper) && slot?.asleep) expireLater(slot)
      }
    },
    recount: address =>
      enqueue(busy, keyOf(address), async () => {
        if (rooms.has(keyOf(address))) return
        await (await openRoom(host, tab, address, 'count')).close()
      }),
    async discard(address) {
      checkRoomName(address.room)
      const key = keyOf(address)
      const inUse = failed(`The room ${address.path}/${address.room} is in use. Leave it in all tabs, and try again.`)
      const slot = slots.get(key)
      if ([...(slot?.holders ?? [])].some(({ role }) => role === 'user')) return inUse
      close(key)
      const emptied = enqueue(busy, key, () => emptyRoom(host, tab, key))
      // This makes the sender release the room, as if another tab held it.
      if (slot) setState(slot, { kind: 'failed', error: new StorageError('locked', inUse.reason), retry: nothing })
      for (const { onReplaced } of keepersOf(key)) onReplaced()
      return emptied.then(
        () => ok(undefined),
        error => (isLocked(error) ? inUse : failed(messageOf(error))),
      )
    },
    drained,
    closeAll() {
      const state: State = { kind: 'failed', error: endError(tab), retry: nothing }
      ended = state
      for (const [key, slot] of [...slots]) {
        close(key)
        setState(slot, state)
      }
      return settled()
    },
  }
}
