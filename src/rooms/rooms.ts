/**
 * Assembles a server of rooms: one listener, the lobby, the registry, and with an engine the cluster.
 */

import type { IncomingHttpHeaders, IncomingMessage, Server } from 'node:http'
import { subprotocol } from '../adapters/transport/websocket'
import { type WebSocketServerTransport, webSocketListener } from '../adapters/transport/websocket-listener'
import { duration } from '../core/base/duration'
import { invariant, show } from '../core/base/error'
import { escapeControls } from '../core/base/escape'
import { checkValue } from '../core/codec/check-value'
import type { Schema } from '../guarantees/schema'
import type { Connection, ConnectionHandlers } from '../store/adapter'
import type { CheckedSchema } from '../store/checked-schema'
import { linkLimits } from '../store/connections/link-limits'
import { strangers } from '../store/connections/pending-peers'
import { features } from '../store/features'
import { type Opened, openWithParts } from '../store/open'
import { quietly, reportError, systemClock, systemRandom } from '../store/platform'
import type { Store } from '../store/store'
import { admit } from './admission'
import { addressOf, type Cluster, cluster } from './cluster'
import { keyIn, permissionsIn } from './forward'
import { openInnerClient } from './inner-client'
import {
  type ClientFilter,
  checkRoomName,
  checkRoomsOptions,
  isRoomName,
  type RoomsOptions,
  roomNameForm,
  storeOptionsOf,
  versionsSuffix,
} from './options'
import { type Registry, registry } from './registry'
import { openRoom, type Room, type RoomKind, sharedStore } from './room'
import { storagesOf } from './storages'
import { type RoomVersions, roomVersions, versionsSchema } from './versions'
import { type Lobby, visit } from './visit'

/** A running server of rooms. */
export interface RoomServer<S> extends Pick<WebSocketServerTransport, 'address'> {
  /** Resolves to the store of a room. The room stays open until you close that store, which saves your changes. */
  readonly open: (room: string) => Promise<Store<S>>
  /** Returns the named versions of a room: `await server.versions('board-7').save('Draft')`. */
  readonly versions: (room: string) => RoomVersions<S>
  /** Makes clients reconnect, so that `authorize` decides again: `await server.reauthorize({ user: { id: 'ann' } })`. */
  readonly reauthorize: (filter?: ClientFilter) => Promise<void>
  /** Returns the names of the rooms that are in the memory of this process. */
  readonly openRooms: () => readonly string[]
  /** Ends all connections, saves and closes all rooms, and closes the engine. */
  readonly close: () => Promise<void>
}

/**
 * Starts a server that opens a store for each room on demand, and saves and closes it when it is unused. A client's URL names its room.
 *
 * @throws InvariantError `argument` when an option or the schema is invalid.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { rooms } from 'meldkit/rooms'
 *
 * // Clients connect to ws://127.0.0.1:<port>/board-7.
 * const server = await rooms({ note: causal(text()) }, { port: 0, host: '127.0.0.1' })
 * const board = await server.open('board-7')
 * board.note.change(note => note.insert(0, 'Hello'))
 * server.openRooms() // => ['board-7']
 * await server.close()
 * ```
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
  const path = options.path?.replace(/\/+$/, '') ?? ''
  const limits = { ...linkLimits, connectionsMax, ...options.connections }
  const onError = (error: unknown, room?: string): void =>
    quietly(error => (options.onError ? options.onError(error, room) : reportError(error)))(error)
  const common = { ...storeOptionsOf(options), replica, members: [replica], connections: limits }
  const { rules: _, ...withoutRules } = common
  const documents: RoomKind = { ...options, schema, options: common, onError }
  const shelves: RoomKind = { schema: versionsSchema(), options: withoutRules, onError }
  const kindOf = (name: string): RoomKind => (name.endsWith(versionsSuffix) ? shelves : documents)

  // A mistake in the schema shows now, and the first client does not wait for code.
  const [{ store: trial, context }] = await Promise.all([
    openWithParts(schema, { replica }),
    features.rules.load(),
    features.broadcast.load(),
  ])
  await trial.close()

  const storageOf = storagesOf(options, clock, onError)
  const open: Registry<Room> = registry({
    clock,
    idleMs: duration(options.idle ?? '30s'),
    open: async (name, evict) => processes?.open(name, evict) ?? openRoom(kindOf(name), name, await storageOf(name)),
  })
  const lobby: Lobby = {
    ...{ clock, limits, onError, registry: open, visits: new Set(), strangers: strangers(limits.handshakesMax) },
    exists: async room => exists === undefined || Boolean(await exists(room)),
    admit: request => admit(options.authorize, request, context.plan),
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
  const roomIn = (url = ''): string => (url.split('?', 1)[0] as string).slice(path.length + 1)

  function screen({ url, headers }: IncomingMessage): number | 'trusted' | undefined {
    const key = keyIn(headers)
    if (key !== undefined) return processes?.owns(roomIn(url), key) ? 'trusted' : 410
    // A browser hides the status of an upgrade, so our clients get the reason over the connection.
    return isRoomName(roomIn(url)) || headers['sec-websocket-protocol']?.includes(subprotocol) ? undefined : 404
  }

  function connected(connection: Connection): ConnectionHandlers {
    const { url, headers } = connection.info as { url: string; headers: IncomingHttpHeaders }
    const room = roomIn(url)
    if (keyIn(headers) !== undefined) return visit(lobby, connection, room, { permissions: permissionsIn(headers) })
    if (isRoomName(room)) return visit(lobby, connection, room)
    lobby.refused(room.slice(0, 200), roomNameForm)
    connection.close(roomNameForm, 'final')
    return { frame() {}, closed() {} }
  }

  const { path: __, ...listening } = options
  const listener = webSocketListener({ ...listening, ...(path && { path }), connectionsMax }, { screen })
  const address = (): string => {
    const own = listener.address()
    const found = own ? { address: own.host, port: own.port } : (options.server as Server | undefined)?.address?.()
    return options.address?.replace(/\/$/, '') ?? addressOf(found)
  }
  const stop = await listener.start({
    ...limits,
    connected,
    onError,
    isGuarded: !!options.authorize,
    random: systemRandom(),
  })
  const processes: Cluster | undefined =
    engine &&
    cluster({
      ...{ engine, clock, path, address, reauthorizeHere, onError },
      registry: () => open,
      openHere: (name, storage, key) => openRoom(kindOf(name), name, storage, key),
    })

  async function openStore<Schema>(name: string): Promise<Store<Schema>> {
    if (processes !== undefined) return openInnerClient(lobby, kindOf(name), name)
    const held = await open.hold(name)
    let closing: Promise<void> | undefined
    return sharedStore(held.room.opened as Opened, () => (closing ??= held.room.save().then(() => held.release())))
  }

  let closing: Promise<void> | undefined
  return Object.freeze<RoomServer<S>>({
    address: listener.address,
    async open(room) {
      checkRoomName(room)
      return openStore(room)
    },
    versions(room) {
      checkRoomName(room)
      return roomVersions({ schema, plan: context.plan, options, clock, open: openStore }, room)
    },
    async reauthorize(given = {}) {
      invariant(
        typeof given === 'object' && Object.keys(given ?? [0]).every(key => key === 'room' || key === 'user'),
        'argument',
        () => {
          return `reauthorize: expected a filter such as { room: "board-7" } or { user: { id: "ann" } }, got ${show(given)}.`
        },
      )
      const filter = checkValue(given) as ClientFilter
      reauthorizeHere(filter)
      await processes?.reauthorize(filter)
    },
    openRooms: () =>
      open.all().flatMap(([name, { room }]) => (room.opened && kindOf(name) === documents ? [name] : [])),
    close: () => (closing ??= Promise.all([open.close(), stop()]).then(() => processes?.close())),
  })
}
