/**
 * A room that is open in this process: its store, the hooks around it, and the transport that hands it clients.
 *
 * The store is the only member of its room, so it decides about strong and quorum data alone.
 *
 * A *feed* copies the changed rows of rooms to another system, such as SQL tables. A *follow-up* is a call that a
 * server action has scheduled.
 */

import { roomHooks } from '../guarantees/actions/handle-host'
import type { RecoveryRequest } from '../guarantees/recovery/part'
import { shownOf } from '../protocol/kernel/outbox-context'
import { keysChangedIn } from '../protocol/kernel/part'
import type { NodeState } from '../protocol/state/node-state'
import type {
  Connection,
  ConnectionHandlers,
  RecordChange,
  Storage,
  Transport,
  TransportHost,
} from '../runtime/adapter'
import { loadedTransfers } from '../runtime/connections/framing'
import type { Permissions } from '../runtime/connections/handshake'
import type { StoreContext } from '../runtime/context'
import type { StoreOptions } from '../runtime/options'
import { roomNameIn } from '../runtime/persistence/identity'
import { shownFields } from '../runtime/plan'
import type { Clock } from '../runtime/platform'
import type { Schema } from '../schema/schema'
import { serversOwn } from '../store/guards/permissions'
import { saved } from '../store/node-instance'
import { type Opened, openWithParts } from '../store/open'
import type { Store } from '../store/store'
import type { StructState } from '../types/struct'
import { storageFailure } from './errors'
import { type FeedsHost, hasFeedRecords, type RoomFeeds, roomFeeds } from './feeds/room-feeds'
import { type FollowUpsHost, type RoomFollowUps, roomFollowUps } from './follow-ups'
import type { ServerIntake } from './intake'
import { turnToLoad } from './large-rooms'
import { type MemoryBudget, outOfMemory } from './memory-budget'
import { checkRoomName } from './names'
import type { RoomServerOptions } from './options'
import { onlyUnsaved } from './purge/hand-over'
import { identityIn, isTombstone } from './records'
import type { Opener } from './registry'
import type { Admitted, Holding, Room } from './room'
import { type DiskOwner, RoomDisk } from './room-disk'
import type { Loaded, RoomSession } from './saved-storage'
import { changeReporter, ignore, type Lanes, type Signal, signal, sleep, within } from './scheduling'
import { openSession } from './storages'

/** The configuration that all rooms of one schema share. */
export interface RoomKind extends Pick<RoomServerOptions, 'canApply' | 'onOpen' | 'onChange' | 'onClose'> {
  readonly schema: Schema
  readonly options: StoreOptions
  readonly clock: Clock
  readonly lanes: Lanes
  readonly budget: MemoryBudget
  readonly intake: ServerIntake
  readonly feeds?: FeedsHost
  /** When the server started, if it keeps its rooms only in memory. */
  readonly inMemorySinceMs?: number | undefined
  /** Set if the rooms have actions. */
  readonly followUps?: FollowUpsHost | undefined
  /** Returns the time that closing may still take. */
  readonly closeMs: () => number
  readonly onError: (error: unknown, room?: string) => void
  readonly refused: (room: string, reason: string, cause: 'invalid' | 'memory') => void
  /** Called before a deleted room is created again. */
  readonly revived?: (room: string) => Promise<void>
  /** Called with the store and context of each room that has opened. */
  readonly watch?: (opened: Opened) => void
}

/** Opens the store of a room. Rejects with what its storage or `onOpen` throws. */
export async function openRoom(
  kind: RoomKind,
  name: string,
  storage: Storage,
  { isClient, identity: wanted }: Opener,
  evict: () => void,
): Promise<Room> {
  const session = await openSession(storage, kind.clock)
  const endTurn = await turnToLoad(kind.lanes, storedBytes(session))
  try {
    const stored = identityIn(session.records)
    // A server that has lost its disk learns the generation (a suffix that changes when a room is deleted) from its
    // first client. The store refuses the data of another room.
    const identity = [stored ?? wanted].find(each => each !== undefined && roomNameIn(each) === name) ?? name
    const isDeleted = isTombstone(session.records) && session.exported === undefined
    const isRefused = isDeleted && wanted !== undefined && wanted !== identity
    if (isRefused || (isClient && (kind.budget.isFull() || !kind.intake.hasRoomFor(storedBytes(session))))) {
      endTurn()
      await session.close()
      return { ...unopened, identity, isDeleted: isRefused, lacksMemory: !isRefused }
    }
    if (isDeleted) await kind.revived?.(name)
    const room = new LocalRoom(kind, name, identity, storage, session, evict)
    await room.open(endTurn)
    return room
  } catch (error) {
    endTurn()
    await session.close().catch(ignore)
    throw error
  }
}

const storedBytes = ({ records, exported }: RoomSession): number =>
  [...records.values()].reduce((sum, { length }) => sum + length, exported?.length ?? 0)

const unopened: Room = {
  isGone: () => true,
  connect: async () => undefined,
  holdings: () => [],
  save: async () => true,
  close: async () => {},
}

const saveAttempts = 10
const reopenMs = 100
/** The most writes that a closing store waits for. They also cover the rounds of a strong change. */
const closingWrites = 6

function authorize(connection: Connection): Permissions {
  const { permissions, isServer } = connection as Admitted
  if (!isServer) return permissions
  serversOwn.add(connection)
  return { ...permissions, actions: true }
}

class LocalRoom implements Room, Transport, DiskOwner {
  readonly label = 'room'
  readonly role = 'server'
  opened = undefined as unknown as Opened
  draining: Promise<void> | undefined = undefined
  rewriting: Promise<void> | undefined = undefined
  /** The callers that wait for earlier changes. A rewrite saves those first, long before it ends. */
  readonly #saving = new Set<Signal<boolean>>()
  feeds: RoomFeeds | undefined = undefined
  followUps: RoomFollowUps | undefined = undefined
  #host: TransportHost | undefined
  readonly #disk: RoomDisk
  #uncount: () => void = ignore
  readonly #kind: RoomKind
  readonly #name: string

  constructor(
    kind: RoomKind,
    name: string,
    readonly identity: string,
    storage: Storage,
    session: RoomSession,
    readonly evict: () => void,
  ) {
    this.#kind = kind
    this.#name = name
    this.#disk = new RoomDisk(storage, session, this)
  }

  async open(onCounted: () => void): Promise<void> {
    const kind = this.#kind
    const name = this.#name
    const disk = this.#disk
    const { canApply, onOpen, onChange, feeds, followUps } = kind
    const { session } = disk
    const onError = (error: unknown): void => kind.onError(error, name)
    const peers = [this]
    if (followUps)
      roomHooks.set(peers, {
        checkRoom: checkRoomName,
        changed: () => this.followUps?.changed(),
        turn: session.batchTurn,
      })
    const options: StoreOptions = {
      storage: disk,
      peers,
      authorize,
      onError,
      onRefused: (_, reason) => kind.refused(name, reason, 'invalid'),
      ...kind.options,
      ...(canApply && {
        canApply: change => canApply(change, { room: name, store: this.opened.store as Store<unknown> }),
      }),
    }
    this.opened = await openWithParts(kind.schema, options, this.identity)
    const { store, context } = this.opened
    try {
      this.#expectEarlierLoss()
      this.#uncount = kind.budget.follow(context, () => this.#shed())
      onCounted()
      if (feeds && (feeds.all.length > 0 || hasFeedRecords(session.records)))
        this.feeds = roomFeeds(feeds, name, disk, context)
      if (followUps) this.followUps = roomFollowUps(followUps, name, disk, context)
      if (session.exported !== undefined) store.import(session.exported)
      session.imported?.()
      const event = { room: name, store: store as Store<unknown> }
      if (onChange !== undefined)
        followChanges(
          context,
          changeReporter(kind, name, fields => onChange({ ...event, fields: fields as never }), onError),
        )
      kind.watch?.(this.opened)
      await onOpen?.(event)
    } catch (error) {
      await this.#closeStore()
      throw error
    }
  }

  async start(host: TransportHost): Promise<() => Promise<void>> {
    this.#host = host
    return stopped
  }

  async connect(connection: Admitted): Promise<ConnectionHandlers | undefined> {
    if (this.rewriting) await this.rewriting
    if (!connection.isServer) Object.assign(connection, { intake: this.#kind.intake.of(this.opened.context) })
    if (this.draining === undefined || connection.isServer)
      return this.isGone() ? undefined : this.#host?.connected(connection)
    await this.draining
    this.evict()
    return undefined
  }

  isGone(): boolean {
    return this.opened.context.isClosed
  }

  awaitsClient(): boolean {
    if (this.isGone()) return false
    const { setup } = this.opened.context.currentNode().peers.links
    return loadedTransfers()?.awaitsPeer(setup, this.#kind.clock.monotonicMs()) === true
  }

  holdings(): readonly Holding[] {
    const { shell, peers } = this.opened.context.currentNode()
    return Array.from(peers.links.all, link => {
      const { chunks = [] } = shell.state.outbox.contacts.get(link.name) ?? {}
      const input = chunks.reduce((sum, { length }) => sum + length, link.inputBytes())
      return { connection: link.connection as Admitted, input, output: link.outbound.waitingBytes() }
    })
  }

  write(changes: readonly RecordChange[]): Promise<void> {
    this.followUps?.beforeWrite(changes)
    return (this.feeds ?? this.#disk).write(changes)
  }

  async reopened(session: RoomSession): Promise<void> {
    await this.feeds?.restart(session)
  }

  compact(): void {
    if (!this.isGone() && !this.rewriting) this.opened.context.compact()
  }

  save(isOnlyEarlier: boolean = false): Promise<boolean> {
    if (!isOnlyEarlier) return this.#save(false)
    const byRewrite = signal<boolean>()
    this.#saving.add(byRewrite)
    return Promise.race([this.#save(true), byRewrite.promise]).finally(() => this.#saving.delete(byRewrite))
  }

  async #save(isOnlyEarlier: boolean): Promise<boolean> {
    const { supervisor } = this.opened.context
    // After a conflict with another process, the store opens its storage again at once.
    for (let attempt = 1; ; attempt++) {
      await supervisor.restarted()
      const { instance } = supervisor
      await (isOnlyEarlier ? this.#flush(closingWrites) : this.#rush(() => saved(instance)))
      const isWritten = supervisor.instance.disk.isIdle() || (isOnlyEarlier && instance === supervisor.instance)
      const isSaved = isWritten && supervisor.storage().kind === 'open' && !this.rewriting
      if (isSaved || attempt === saveAttempts || this.isGone()) return isSaved
      await sleep(this.#kind.clock, reopenMs)
    }
  }

  async read(): Promise<Loaded> {
    await this.#flush()
    return this.#disk.read()
  }

  rewrite(work: () => Promise<void>): Promise<void> {
    const { supervisor, plan } = this.opened.context
    const checkStorage = (): void => {
      const storage = supervisor.storage()
      if (storage.kind === 'failing') throw storageFailure(`rooms: ${this.#name} cannot be saved. ${storage.reason}`)
    }
    const done = supervisor.restartAfter(async instance => {
      const { shell, peers, disk } = instance
      const saving = [...this.#saving]
      // If the restart fails, this instance serves them again from memory.
      for (const link of [...peers.links.all]) link.close('restarting')
      const before = shell.state
      await this.#flush()
      disk.stop()
      await this.#rush(async () => disk.writing)
      checkStorage()
      if (supervisor.storage().kind === 'open') for (const each of saving) each.resolve(true)
      instance.handedOver = onlyUnsaved(plan, before)
      this.feeds?.pause()
      await this.#disk.closeFor(work)
    })
    this.rewriting = done.catch(ignore).then(() => {
      this.rewriting = undefined
      if (!this.isGone()) this.#expectEarlierLoss()
    })
    return this.rewriting.then(() => done).then(checkStorage)
  }

  settle(): Promise<unknown> {
    const work = async (): Promise<void> => {
      // Feeds have to deliver what the follow-ups change.
      if (this.followUps) await this.followUps.settle()
      await this.feeds?.settle()
    }
    return Promise.all([this.#kind.lanes.idle(this.#name), this.#rush(work)])
  }

  drain(): Promise<void> {
    const { clock, closeMs } = this.#kind
    // Hooks may change the room, and feeds deliver only what is saved.
    const work = async (): Promise<void> => {
      this.compact()
      await Promise.all([this.save(), this.#kind.lanes.idle(this.#name)])
      while (!(await this.save()) && !this.isGone());
      await this.settle()
    }
    this.draining ??= within(clock, closeMs(), work())
    return this.draining
  }

  async close(): Promise<void> {
    const { lanes, onClose, onError } = this.#kind
    const event = { room: this.#name, store: this.opened.store as Store<unknown> }
    await this.#closeStore()
    if (onClose !== undefined)
      lanes.run(`${this.#name} close`, () => onClose(event)).catch(error => onError(error, this.#name))
  }

  async #closeStore(): Promise<void> {
    await this.#rush(() => this.opened.store.close())
    this.feeds?.stop()
    this.followUps?.stop()
    this.#uncount()
  }

  /** A server in memory has none of its predecessor's data. That must not stop the strong fields of a new instance. */
  #expectEarlierLoss(): void {
    const context: StoreContext = this.opened.context
    const { inMemorySinceMs: sinceMs } = this.#kind
    if (sinceMs !== undefined && context.plan.agreed.length > 0)
      context.take<RecoveryRequest>({ kind: 'inMemory', sinceMs })
  }

  /** A busy room is never idle, so this counts writes: the running one and the next cover all changes. */
  #flush(writes: number = 2): Promise<void> {
    const { shell, disk } = this.opened.context.currentNode()
    return this.#rush(async () => {
      for (let count = 0; count < writes; count++) {
        shell.write()
        await disk.writing
      }
    })
  }

  #rush(work: () => Promise<void>): Promise<void> {
    return this.#disk.session.rush?.(work) ?? work()
  }

  #shed(): void {
    for (const { connection } of this.holdings()) {
      if (connection.isServer) continue
      this.#kind.refused(this.#name, outOfMemory, 'memory')
      connection.close(outOfMemory, 'refused')
    }
  }
}

/** The store closes its connections itself. */
const stopped = async (): Promise<void> => {}

/** Calls `listener` after each batch that has changed fields. It compares states, so no value is made for it. */
function followChanges(context: StoreContext, listener: (fields: readonly string[]) => void): void {
  const { local, agreed } = context.plan
  let last = context.state()
  let fields: readonly string[] = []
  const read = (): readonly string[] => {
    const before = last
    const now = context.state()
    const parts = context.currentNode().shell.parts()
    const keys = keysChangedIn(parts, before, now)
    const changed = shownFields([
      ...local.filter(({ of, at }) => partOf(before, of, at) !== partOf(now, of, at)),
      ...agreed.filter(({ key }) => keys.includes(key)),
    ])
    last = now
    if (changed.length > 0) fields = changed.map(({ label }) => label)
    return fields
  }
  context.watchers.watch(read).subscribe(listener)
}

const partOf = (state: NodeState, of: 'eventual' | 'causal', at: number): unknown =>
  (shownOf(state, of).state as StructState)[at]
