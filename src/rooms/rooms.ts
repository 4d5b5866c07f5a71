/**
 * Assembles a room server: the listener, the admission of clients, the open rooms, and with an engine the cluster.
 *
 * A *feed* copies the changed rows of rooms to another system, such as SQL tables.
 */

import nodeCluster from 'node:cluster'
import { duration } from '../core/base/duration'
import { escapeControls } from '../core/base/log-text'
import type { Storage } from '../runtime/adapter'
import { linkLimits } from '../runtime/connections/link-options'
import { PendingPeers } from '../runtime/connections/pending-peers'
import type { RelayEngine } from '../runtime/engine-adapter'
import type { DetailedRoomsStatus } from '../runtime/observer'
import type { Plan } from '../runtime/plan'
import { logWarning, quietly, reportError, systemClock } from '../runtime/platform'
import type { Schema } from '../schema/schema'
import { rulesOf } from '../store/content-rules'
import { features } from '../store/features'
import { codeForPeers, openWithParts } from '../store/open'
import type { Cluster, cluster } from './cluster/cluster'
import { otherProcess } from './cluster/forward'
import { dueRooms } from './due'
import type { openEntrance } from './entrance'
import { storageFailure } from './errors'
import { type FeedsHost, namedFeeds } from './feeds/room-feeds'
import { targets } from './follow-up-targets'
import type { FollowUpsHost } from './follow-ups'
import { heapGauge, oldSpaceBytes } from './heap'
import { serverIntake } from './intake'
import { openRoom, type RoomKind } from './local-room'
import { management } from './manage'
import { bufferBudget, memoryBudget, memoryOf } from './memory-budget'
import { checkRoomName, deletedRoom, dueRoom, isRoomName, versionsSuffix } from './names'
import { type ClientFilter, checkedFilter, type RoomServerOptions, storeOptionsOf } from './options'
import { limiter } from './rate-limits'
import { type Registry, registry } from './registry'
import { rejectedWrites } from './rejected-writes'
import type { Room } from './room'
import { roomCopies } from './room-copies'
import { endsWithin, lanes as newLanes, within } from './scheduling'
import type { OperatedRoomServer, RoomsStatusOptions } from './server'
import { nameSet, nameSetSchema, serverStores } from './server-stores'
import { noCounts, ownRooms, statusOf } from './status'
import { stoppedRooms } from './stopped-rooms'
import { backendOf } from './storages'
import { userConnections } from './user-connections'
import { freeRemoved, roomVersions, versionsSchema } from './versions'
import { admit, type Cause, type Lobby } from './visit'

export interface StartedEngine {
  /** The engine, whose calls the observer sees. */
  readonly relay: RelayEngine
  /** True if it has answered. A failure of the first write may then be a mistake in its configuration. */
  readonly isChecked: boolean
  /** True if it could not be reached, which `onError` has received. It may start later than this process. */
  readonly isDown: boolean
}

const checkMs = 3000

/**
 * Checks the engine at startup, and logs a warning for each setting that can lose data.
 *
 * @throws StorageError if the engine refuses this configuration. It is closed then.
 */
async function startEngine(
  { engine, observer }: RoomServerOptions,
  onError: (error: unknown) => void,
): Promise<StartedEngine | undefined> {
  if (engine === undefined) {
    if (nodeCluster.isWorker)
      logWarning(
        'Meldkit: this is a worker of node:cluster. Without an engine, several workers have separate copies of a room.',
      )
    return undefined
  }
  const { label, inspector } = engine
  const outcome = await inspector?.check({ deadlineMs: checkMs })
  if (outcome?.kind === 'failed') {
    await engine.close()
    throw storageFailure(`rooms: ${label} cannot be used. ${outcome.reason}`)
  }
  if (outcome?.kind === 'unknown')
    onError(storageFailure(`rooms: ${label} cannot be reached, so this server is not ready. ${outcome.reason}`))
  else for (const warning of outcome?.value ?? []) logWarning(`Meldkit: ${label} is not safe for rooms. ${warning}`)
  if (observer !== undefined) await features.observer.load()
  const observed = observer && features.observer.get().observedOptions({ observer, engine: { relay: engine } }, onError)
  return {
    relay: observed?.engine?.relay ?? engine,
    isChecked: outcome?.kind === 'ok',
    isDown: outcome?.kind === 'unknown',
  }
}

/** Resolves to false if an engine answers, and refuses a write again. Its configuration is wrong then. */
async function probeForOutage({ inspector }: RelayEngine, write: () => Promise<void>): Promise<boolean> {
  const outcome = await inspector?.check({ deadlineMs: checkMs })
  if (outcome?.kind !== 'ok') return outcome?.kind === 'unknown'
  return write().then(
    () => true,
    () => false,
  )
}

/** The parts of a server that use sockets. `meldkit/testing` replaces them, and so needs no `ws`. */
interface Sockets {
  readonly openEntrance: typeof openEntrance
  readonly cluster?: typeof cluster
}

/** Does the work of `rooms`, with checked options. */
export async function serve<S>(
  schema: Schema,
  options: RoomServerOptions,
  sockets: Sockets,
): Promise<OperatedRoomServer<S>> {
  const { exists, actions, clock = systemClock, replica = 'server', connectionsMax = 10_000, observer } = options
  const onError = (error: unknown, room?: string): void =>
    quietly(error => (options.onError ? options.onError(error, room) : reportError(error)))(error)
  const plan = await prepare(schema, replica, actions)
  features.rules.get().checkReadRules(options.rules, plan)
  const lanes = newLanes()
  const counts = noCounts(options)
  const own = backendOf(options, clock, onError)
  const environment = { schema, plan, options, clock, lanes, onError }
  const feeds: FeedsHost = {
    ...environment,
    all: namedFeeds(options, plan),
    register: room => due.register(room, 'feeds'),
  }
  const followUps: FollowUpsHost = {
    register: room => due.register(room, 'follow-ups'),
    deliver: (followUp, mode) => followUpTargets.deliver(followUp, mode),
    isClosing: () => lobby.isClosing,
  }
  const engine = await startEngine(options, onError)
  let closesMs: number | undefined
  const closeMs = (): number =>
    closesMs === undefined ? duration(options.closeDeadline ?? '20s') : closesMs - clock.monotonicMs()

  function refused(room: string, reason: string, cause: Cause): void {
    counts.refusals[cause] = (counts.refusals[cause] ?? 0) + 1
    try {
      options.onRefused?.({ room: escapeControls(room), reason: escapeControls(reason) })
    } catch (error) {
      onError(error, room)
    }
  }

  function closeUnused(): void {
    void copies?.closeUnused()
    open.closeUnused()
  }

  // 1. Configure the stores of the rooms.
  const memory = memoryOf(options)
  const budget = memoryBudget({
    bytesMax: memory.bytesMax,
    clock,
    keptBytes: own.bytes ?? (() => 0),
    closeUnused,
  })
  const intake = serverIntake({
    gauge: heapGauge(),
    connections: () => ownRooms(open).flatMap(([, { room }]) => room.holdings().map(({ connection }) => connection)),
    plan,
    clock,
    onError,
    closeUnused,
  })
  const limits = { ...linkLimits, connectionsMax, ...options.connections }
  const { rules = rulesOf({}, {}), ...given } = storeOptionsOf(options)
  const common = { ...given, ...memory.options, replica, members: [replica], connections: limits }
  const guarded = { ...common.limits, heap: intake.heap }
  const shared = { ...environment, options: common, budget, intake, closeMs, refused }
  const documents: RoomKind = {
    ...options,
    ...shared,
    feeds,
    followUps: actions && followUps,
    options: {
      ...common,
      limits: guarded,
      ...(actions && { actions }),
      rules: { ...rules, checkGrowth: budget.checkGrowth },
    },
    inMemorySinceMs: own.bytes && !engine ? clock.wallMs() : undefined,
    revived: async room => deleted?.remove(room, true),
  }
  const versionRooms: RoomKind = { ...shared, schema: versionsSchema(), watch: freeRemoved }
  const lists: RoomKind = { ...shared, schema: nameSetSchema() }
  const kindOf = (name: string): RoomKind =>
    isRoomName(name) ? documents : name.endsWith(versionsSuffix) ? versionRooms : lists

  // 2. Open rooms on demand, and connect clients to them.
  const stops = stoppedRooms(environment)
  const rejections = rejectedWrites(environment)
  let processes: Cluster | undefined
  const open: Registry<Room> = registry({
    clock,
    idleMs: duration(options.idle ?? '30s'),
    async open(name, evict, opener) {
      const found = processes === undefined ? own.storage(name) : await processes.open(name, evict, opener)
      if ('connect' in found && processes) return found
      const room = await openRoom(kindOf(name), name, found as Storage, opener, evict)
      if (room.opened && isRoomName(name))
        for (const each of [stops, rejections]) each.follow(name, room.opened.context)
      return room
    },
  })
  const lobby: Lobby = {
    ...shared,
    limits,
    counts,
    registry: open,
    visits: new Set(),
    isClosing: false,
    strangers: new PendingPeers(limits.handshakesMax),
    limiter: limiter(options.rateLimits ?? {}, clock),
    userConnections: options.userConnectionsMax === undefined ? undefined : userConnections(options.userConnectionsMax),
    exists: async room => exists === undefined || Boolean(await exists(room)),
    admit: request => admit(options, request, plan),
    received: bufferBudget({
      bytesMax: options.budget?.bufferBytesMax ?? oldSpaceBytes() / 8,
      clock,
      holdings: () => open.all().map(([name, { room }]) => [name, room.holdings()]),
      refuse(room, connection, reason) {
        refused(room, reason, 'memory')
        connection.close(reason, 'refused')
      },
    }),
  }
  const copies = engine && sockets.cluster && roomCopies(lobby, kindOf)
  const reauthorizeHere = (filter: ClientFilter): void => {
    for (const each of [...lobby.visits]) each.reauthorize(filter)
  }
  const entrance = await sockets.openEntrance(options, lobby, plan, (room, request) =>
    processes ? processes.screen(room, request) : otherProcess,
  )
  const tookOver = (): void => void counts.takeovers++
  if (engine)
    processes = sockets.cluster?.({
      ...environment,
      entrance,
      reauthorizeHere,
      tookOver,
      reportStop: stops.announce,
      engine: engine.relay,
      retire: open.retire,
    })

  // 3. Start the server's own work on rooms.
  const backend = processes ?? own
  const stores = serverStores(lobby, copies)
  const namesIn = (room: string) => nameSet(room, stores.lend, processes !== undefined)
  const entries = namesIn(dueRoom)
  const deleted = backend.removes ? undefined : namesIn(deletedRoom)
  const followUpTargets = targets(lobby, stores.lend)
  const does = { feeds: feeds.all.length > 0, 'follow-ups': actions !== undefined }
  const due = dueRooms({ ...environment, entries, does, processes, registry: open })
  const openRooms = (): string[] => ownRooms(open).map(([name]) => name)
  const status = (given?: RoomsStatusOptions): DetailedRoomsStatus =>
    statusOf({ lobby, stops, rejections, engineProblem: processes?.problem(), due: due.waiting() }, given)
  const unobserve = observer?.served?.(status)

  let closing: Promise<void> | undefined
  async function close(): Promise<void> {
    closesMs = clock.monotonicMs() + closeMs()
    lobby.isClosing = true
    due.stop()
    intake.stop()
    await Promise.all([processes?.beginClosing(), stores.close()])
    // Hooks can still open rooms, and feeds need their list until they are done.
    await Promise.all(open.all().map(([name]) => isRoomName(name) && open.retire(name)))
    await within(clock, closeMs(), lanes.idle())
    await Promise.all([stores.close(), followUpTargets.close(), entries.close(), deleted?.close()])
    await open.close()
    due.close()
    if (!(await endsWithin(clock, closeMs(), lanes.idle())))
      onError(new Error('rooms: a hook or a feed was still running when closeDeadline passed.'))
    lanes.isOver = true
    await entrance.stop()
    await processes?.close()
    unobserve?.()
  }

  await processes?.joined.catch(async (error: Error) => {
    if (engine?.isChecked !== true) return engine?.isDown || onError(error)
    if (await probeForOutage(engine.relay, processes.joinAgain)) return onError(error)
    await close()
    throw storageFailure(`rooms: the engine cannot be used. ${processes?.problem() ?? error.message}`)
  })
  if (does.feeds || does['follow-ups']) due.start()
  return Object.freeze<OperatedRoomServer<S>>({
    ...management({
      ...environment,
      backend,
      feeds,
      closeMs,
      deleted,
      openRooms,
      registry: open,
      stores,
      wake: due.wake,
      register: followUps.register,
    }),
    address: entrance.address,
    status,
    openRooms,
    async open(room) {
      checkRoomName(room)
      return stores.open(room)
    },
    versions(room) {
      checkRoomName(room)
      return roomVersions({ ...environment, open: stores.open, isVacant: backend.isVacant }, room)
    },
    async reauthorize(given = {}) {
      const filter = checkedFilter(given)
      reauthorizeHere(filter)
      await processes?.reauthorize(filter)
    },
    close: () => (closing ??= close()),
  })
}

/** Opens a store on trial: a mistake in the schema shows at the start, and the first client does not wait for code. */
async function prepare(schema: Schema, replica: string, actions: RoomServerOptions['actions']): Promise<Plan> {
  await Promise.all([features.rules, ...codeForPeers].map(code => code.load()))
  const { store, context } = await openWithParts(schema, { replica, members: [replica], ...(actions && { actions }) })
  await store.close()
  return context.plan
}
