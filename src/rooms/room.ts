/**
 * A room that is open in this process: its store, the hooks around it, and the transport that hands it clients.
 *
 * The store is the only member of its room, so it decides about strong and quorum data alone.
 */

import type { Schema } from '../guarantees/schema'
import type { NodeState } from '../node/node-state'
import { shownOf } from '../node/outbox/context'
import type { Connection, ConnectionHandlers, Transport, TransportHost } from '../store/adapter'
import type { Permissions } from '../store/connections/grant'
import type { StoreContext } from '../store/context'
import { saved } from '../store/node-instance'
import { type Opened, openWithParts } from '../store/open'
import type { StoreOptions } from '../store/options'
import { shownFields } from '../store/plan'
import type { Store } from '../store/store'
import type { StructState } from '../types/struct'
import type { RoomsOptions } from './options'
import type { Closable } from './registry'
import type { RoomStorage } from './saved-storage'

/** The connection of a client that has been authorized. */
export interface Admitted extends Connection {
  readonly permissions: Permissions
}

/** A room, in this process or in another. */
export interface Room extends Closable {
  /** Its store, if it is in this process. */
  readonly opened?: Opened | undefined
  /** With an engine: identifies the claim of the process that has it. */
  readonly key: string | undefined
  /** Returns true if it has to be opened again: its store is closed, or its owner is gone. */
  readonly isGone: () => boolean
  /** Connects a client whose hello is still to come. Resolves to undefined if that has failed. */
  readonly connect: (connection: Admitted) => Promise<ConnectionHandlers | undefined>
}

/** What all rooms of one schema share. */
export interface RoomKind extends Pick<RoomsOptions, 'onOpen' | 'onChange' | 'onClose' | 'onRefused'> {
  readonly schema: Schema
  readonly options: StoreOptions
  readonly onError: (error: unknown, room?: string) => void
  /** Called with the inside of each room that has opened. */
  readonly watch?: (opened: Opened) => void
}

/** Opens the store of a room. Rejects with what its storage or `onOpen` throws. */
export async function openRoom(kind: RoomKind, name: string, storage: RoomStorage, key?: string): Promise<Room> {
  const room = new LocalRoom(kind, name, storage, key)
  await room.open()
  return room
}

const authorize = (connection: Connection): Permissions => (connection as Admitted).permissions

class LocalRoom implements Room, Transport {
  readonly label = 'room'
  readonly role = 'server'
  opened = undefined as unknown as Opened
  private host: TransportHost | undefined = undefined

  constructor(
    private readonly kind: RoomKind,
    private readonly name: string,
    private readonly storage: RoomStorage,
    readonly key: string | undefined,
  ) {}

  async open(): Promise<void> {
    const { kind, name, storage } = this
    const { onOpen, onChange, onRefused = ignore } = kind
    const options: StoreOptions = {
      storage,
      peers: [this],
      authorize,
      onError: error => kind.onError(error, name),
      onRefused: (_, reason) => onRefused({ room: name, reason }),
      ...kind.options,
    }
    this.opened = await openWithParts(kind.schema, options, name)
    try {
      storage.importInto?.(this.opened.store)
      if (onChange !== undefined) followChanges(this.opened.context, fields => this.call(onChange, { fields }))
      kind.watch?.(this.opened)
      await onOpen?.({ room: name, store: this.opened.store as Store<unknown> })
    } catch (error) {
      await this.closeStore()
      throw error
    }
  }

  async start(host: TransportHost): Promise<() => Promise<void>> {
    this.host = host
    return stopped
  }

  async connect(connection: Admitted): Promise<ConnectionHandlers | undefined> {
    return this.isGone() ? undefined : this.host?.connected(connection)
  }

  isGone(): boolean {
    return this.opened.context.isClosed
  }

  async save(): Promise<boolean> {
    const { supervisor } = this.opened.context
    await this.rush(() => saved(supervisor.instance))
    return supervisor.storage().kind === 'open'
  }

  async close(): Promise<void> {
    await this.closeStore()
    if (this.kind.onClose !== undefined) this.call(this.kind.onClose, {})
  }

  private closeStore(): Promise<void> {
    return this.rush(() => this.opened.store.close())
  }

  private rush(work: () => Promise<void>): Promise<void> {
    return this.storage.rush?.(work) ?? work()
  }

  private call(hook: (event: never) => unknown, details: object): void {
    const event = { room: this.name, store: this.opened.store, ...details }
    new Promise(resolve => resolve(hook(event as never))).catch(error => this.kind.onError(error, this.name))
  }
}

const ignore = (): void => {}
/** The store closes its connections itself. */
const stopped = async (): Promise<void> => {}

/** Calls `listener` after each batch that has changed fields. It compares states, so no value is made for it. */
function followChanges(context: StoreContext, listener: (fields: readonly string[]) => void): void {
  const { local, agreed } = context.plan
  let last = context.state()
  let fields: readonly string[] = []
  const read = (): readonly string[] => {
    const [before, now] = [last, context.state()]
    const parts = context.currentNode().shell.parts()
    const changed = shownFields([
      ...local.filter(({ of, at }) => partOf(before, of, at) !== partOf(now, of, at)),
      ...agreed.filter(({ key }) => parts.some(part => part.hasChanged?.(before, now, key))),
    ])
    last = now
    if (changed.length > 0) fields = changed.map(({ label }) => label)
    return fields
  }
  context.watchers.watch(read).subscribe(listener)
}

const partOf = (state: NodeState, of: 'eventual' | 'causal', at: number): unknown =>
  (shownOf(state, of).state as StructState)[at]
