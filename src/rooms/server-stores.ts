/**
 * The stores through which the server's own code uses rooms: those of `open(room)`, and its internal lists of names.
 * Each keeps its room open until it is closed.
 */

import { highestOf } from '../clocks/causal-context'
import { operationId } from '../core/base/outcome'
import { classes } from '../node/node-message'
import { shownOf } from '../node/outbox/context'
import { type Opened, openWithParts } from '../open/open'
import type { Store } from '../open/store'
import { eventual } from '../schema/fields/eventual'
import {
  type CloseCode,
  type Connection,
  type ConnectionHandlers,
  StorageError,
  type Transport,
} from '../store/adapter'
import type { StoreContext } from '../store/context'
import { propertiesOf } from '../store/made-when-read'
import { afterTurn } from '../store/platform'
import { type AddWinsSetEdit, addWinsSet } from '../types/add-wins-set'
import { storageFailure } from './errors'
import type { RoomKind } from './local-room'
import { ignore, within } from './scheduling'
import type { Ticket } from './visit'
import { type Lobby, visit } from './visit'

/** `forward` exempts its changes from the rules. */
const trusted: Ticket = { permissions: { write: true, strong: true, forward: true }, isServer: true }
const retryMs = 200
/** How long opening may take. */
const deadline = 15_000

/**
 * Opens a trusted client of a room, which follows the room between the processes of a cluster. Resolves once it has
 * synced.
 */
async function openInnerClient(lobby: Lobby, kind: RoomKind, room: string): Promise<Opened> {
  // Errors of the engine are thrown here, not only reported.
  const held = await lobby.registry.hold(room)
  const { replica: _, members: __, rules: ___, actions: ____, ...options } = kind.options
  const opened = await openWithParts(kind.schema, {
    ...options,
    peers: [innerTransport(lobby, room)],
    onError: error => kind.onError(error, room),
    onRefused() {},
  }).finally(() => held.release())
  const synced = await opened.store.synced({ deadline })
  if (synced.kind !== 'ok') {
    await opened.store.close()
    throw storageFailure(`rooms: the room ${room} cannot be opened. ${synced.reason}`)
  }
  return opened
}

/** Resolves to true once its changes are in the engine, and to false when it is closed before. */
async function hasSaved({ store, context }: Opened): Promise<boolean> {
  const outcomes = classes.flatMap(of => {
    const { id, seen } = shownOf(context.state(), of)
    const last = highestOf(seen, id)
    return last === 0 ? [] : store.receipt(operationId(id, last)).reached('majority')
  })
  return (await Promise.all(outcomes)).every(({ kind }) => kind === 'ok')
}

/** Keeps one in-process connection to this server. */
function innerTransport(lobby: Lobby, room: string): Transport {
  return {
    label: `room ${room}`,
    role: 'client',
    async start(host) {
      let cancelRetry = ignore
      let isStopped = false
      const connect = (): void =>
        connectionPair(
          `room ${room}`,
          connection => host.connected(connection),
          connection => visit(lobby, connection, room, trusted),
          code => {
            if (!isStopped && code !== 'final') cancelRetry = lobby.clock.after(retryMs, connect, false)
          },
        )
      connect()
      return async () => {
        isStopped = true
        cancelRetry()
      }
    },
  }
}

type Accept = (connection: Connection) => ConnectionHandlers

/** Connects a client and a server in this process. */
function connectionPair(label: string, client: Accept, server: Accept, ended: (code: CloseCode) => void): void {
  const handlers: ConnectionHandlers[] = []
  let isOver = false
  const close = (reason: string, code: CloseCode = 'ended'): void =>
    afterTurn(() => {
      if (isOver) return
      isOver = true
      for (const each of handlers) each.closed(reason, code)
      ended(code)
    })
  for (const [side, accept] of [server, client].entries()) {
    const send = (frame: Uint8Array): void => afterTurn(() => void (isOver || handlers[1 - side]?.frame(frame)))
    handlers.push(accept({ label, info: {}, isIncoming: side === 0, send, bufferedBytes: () => 0, close }))
  }
}

export interface ServerStores {
  readonly open: <S>(room: string) => Promise<Store<S>>
  /** Opens a room for the server itself, which has to release it. */
  readonly lend: (room: string) => Promise<Lent>
  /** Closes the stores that are still open. */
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
