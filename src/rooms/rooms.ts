/**
 * Assembles a server of rooms: the entrance, the lobby, the registry, and with an engine the cluster.
 */

import type { WebSocketServerTransport } from '../adapters/transport/websocket-listener'
import { duration } from '../core/base/duration'
import { escapeControls } from '../core/base/escape'
import type { Schema } from '../guarantees/schema'
import type { CheckedSchema } from '../store/checked-schema'
import { linkLimits } from '../store/connections/link-limits'
import { Strangers } from '../store/connections/pending-peers'
import { features } from '../store/features'
import { openWithParts } from '../store/open'
import type { Plan } from '../store/plan'
import { quietly, reportError, systemClock } from '../store/platform'
import type { Store } from '../store/store'
import { admit } from './admission'
import { type Cluster, cluster } from './cluster'
import { openEntrance } from './entrance'
import {
  type ClientFilter,
  checkedFilter,
  checkRoomName,
  checkRoomsOptions,
  type RoomsOptions,
  storeOptionsOf,
  versionsSuffix,
} from './options'
import { type Registry, registry } from './registry'
import { openRoom, type Room, type RoomKind } from './room'
import { serverStores } from './server-stores'
import { storagesOf } from './storages'
import { freeRemoved, type RoomVersions, roomVersions, versionsSchema } from './versions'
import type { Lobby } from './visit'

/**
 * A running room server.
 *
 * @see docs/rooms.md
 */
export interface RoomServer<S> extends Pick<WebSocketServerTransport, 'address'> {
  /**
   * Opens a room on the server and resolves to its store. Closing that store saves your changes and releases the room.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { rooms } from 'meldkit/rooms'
   *
   * const server = await rooms({ note: causal(text()) }, { port: 0, host: '127.0.0.1' })
   * const board = await server.open('board-7')
   * board.note.change(note => note.insert(0, 'Hello'))
   * await board.close()
   * await server.close()
   * ```
   */
  readonly open: (room: string) => Promise<Store<S>>
  /**
   * Returns the named versions of a room.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { rooms } from 'meldkit/rooms'
   *
   * const server = await rooms({ note: causal(text()) }, { port: 0, host: '127.0.0.1' })
   * const draft = await server.versions('board-7').save('Draft')
   * draft.name // => 'Draft'
   * await server.close()
   * ```
   *
   * @see docs/rooms.md#versions
   */
  readonly versions: (room: string) => RoomVersions<S>
  /**
   * Makes the matching clients reconnect, so that `authorize` runs again. Default: all clients.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { rooms } from 'meldkit/rooms'
   *
   * const server = await rooms({ note: causal(text()) }, { port: 0, host: '127.0.0.1' })
   * await server.reauthorize({ user: { id: 'ann' } })
   * await server.close()
   * ```
   */
  readonly reauthorize: (filter?: ClientFilter) => Promise<void>
  /**
   * Returns the names of the rooms that are open in this process.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { rooms } from 'meldkit/rooms'
   *
   * const server = await rooms({ note: causal(text()) }, { port: 0, host: '127.0.0.1' })
   * await server.open('board-7')
   * server.openRooms() // => ['board-7']
   * await server.close()
   * ```
   */
  readonly openRooms: () => readonly string[]
  /**
   * Closes all connections, saves and closes all rooms, and closes the engine. Call it before the process ends.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { rooms } from 'meldkit/rooms'
   *
   * const server = await rooms({ note: causal(text()) }, { port: 0, host: '127.0.0.1' })
   * await server.close()
   * ```
   */
  readonly close: () => Promise<void>
}

/**
 * Starts a WebSocket server for many documents, with one store per room. A client selects its room by URL.
 *
 * Rooms are opened on demand, and saved and closed when idle.
 *
 * @throws InvariantError `argument` if an option or the schema is invalid.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { rooms } from 'meldkit/rooms'
 *
 * // Clients connect to ws://127.0.0.1:<port>/board-7.
 * const server = await rooms({ note: causal(text()) }, { port: 0, host: '127.0.0.1' })
 * await server.close()
 * ```
 *
 * @see docs/rooms.md
 */
export async function rooms<const S, User = unknown>(
  schema: CheckedSchema<S>,
  options: RoomsOptions<NoInfer<S>, User>,
): Promise<RoomServer<S>> {
  checkRoomsOptions(options as RoomsOptions)
  return serve(schema as Schema, { ...options } as RoomsOptions)
}

async function serve<S>(schema: Schema, options: RoomsOptions): Promise<RoomServer<S>> {
  const { engine, exists, clock = systemClock, replica = 'server', connectionsMax = 10_000 } = options
  const plan = await prepare(schema, replica)
  const limits = { ...linkLimits, connectionsMax, ...options.connections }
  const onError = (error: unknown, room?: string): void =>
    quietly(error => (options.onError ? options.onError(error, room) : reportError(error)))(error)
  const { rules, ...common } = { ...storeOptionsOf(options), replica, members: [replica], connections: limits }
  const documents: RoomKind = { ...options, schema, options: { ...common, ...(rules && { rules }) }, onError }
  const shelves: RoomKind = { schema: versionsSchema(), options: common, onError, watch: freeRemoved }
  const kindOf = (name: string): RoomKind => (name.endsWith(versionsSuffix) ? shelves : documents)

  let processes: Cluster | undefined
  const storageOf = storagesOf(options, clock, onError)
  const open: Registry<Room> = registry({
    clock,
    idleMs: duration(options.idle ?? '30s'),
    open: async (name, evict) => processes?.open(name, evict) ?? openRoom(kindOf(name), name, await storageOf(name)),
  })
  const lobby: Lobby = {
    ...{ clock, limits, onError, registry: open, visits: new Set(), strangers: new Strangers(limits.handshakesMax) },
    exists: async room => exists === undefined || Boolean(await exists(room)),
    admit: request => admit(options.authorize, request, plan),
    refused(room, reason) {
      try {
        options.onRefused?.({ room: escapeControls(room), reason: escapeControls(reason) })
      } catch (error) {
        onError(error, room)
      }
    },
  }
  const reauthorizeHere = (filter: ClientFilter): void => {
    for (const each of [...lobby.visits]) each.reauthorize(filter)
  }
  const entrance = await openEntrance(options, lobby, (room, key) => processes?.owns(room, key) ?? false)
  if (engine !== undefined)
    processes = cluster({
      ...{ engine, clock, reauthorizeHere, onError, path: entrance.path, address: entrance.url, registry: open },
      openHere: (name, storage, key) => openRoom(kindOf(name), name, storage, key),
    })
  const stores = serverStores(lobby, kindOf, engine !== undefined)

  let closing: Promise<void> | undefined
  async function close(): Promise<void> {
    await stores.close()
    await Promise.all([open.close(), entrance.stop()])
    await processes?.close()
  }
  return Object.freeze<RoomServer<S>>({
    address: entrance.address,
    async open(room) {
      checkRoomName(room)
      return stores.open(room)
    },
    versions(room) {
      checkRoomName(room)
      return roomVersions({ schema, plan, options, clock, open: stores.open }, room)
    },
    async reauthorize(given = {}) {
      const filter = checkedFilter(given)
      reauthorizeHere(filter)
      await processes?.reauthorize(filter)
    },
    openRooms: () =>
      open.all().flatMap(([name, { room }]) => (room.opened && kindOf(name) === documents ? [name] : [])),
    close: () => (closing ??= close()),
  })
}

/** Opens a store on trial: a mistake in the schema shows at the start, and the first client does not wait for code. */
async function prepare(schema: Schema, replica: string): Promise<Plan> {
  await Promise.all([features.rules.load(), features.sending.load()])
  const { store, context } = await openWithParts(schema, { replica, members: [replica] })
  await store.close()
  return context.plan
}
