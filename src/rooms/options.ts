/** The options of a room server, and their validation. */

import type { IncomingHttpHeaders } from 'node:http'
import type { WebSocketServerOptions } from '../adapters/transport/websocket-listener'
import { type Duration, duration } from '../core/base/duration'
import { invariant, show } from '../core/base/error'
import { checkValue } from '../core/codec/check-value'
import type { Storage } from '../store/adapter'
import type { Permissions, Refusal } from '../store/connections/grant'
import type { RelayEngine } from '../store/engine-adapter'
import { checkEngines, checkOptions, type StoreOptions } from '../store/options'
import type { Rules } from '../store/rule-check'
import type { Store } from '../store/store'

/** A client's request to join a room. None of it is verified yet: that is the job of `authorize`. */
export interface RoomRequest {
  readonly room: string
  /** The client's `credentials` option, or an empty string. */
  readonly credentials: string
  /** The client's replica name. */
  readonly name: string
  /** The HTTP headers of the request, such as `cookie`. */
  readonly headers: IncomingHttpHeaders
  /** The client's IP address and port. */
  readonly address: string
}

/** A client's permissions in a room, such as `{ user, write: ['notes'] }`. `{}` grants read-only access to all fields. */
export interface RoomPermissions<User = unknown> extends Omit<Permissions, 'members' | 'user'> {
  /** Plain data about the user, up to 4 KB. Rules receive it, and the client reads it as `status().user`. */
  readonly user?: User
  /** The expiry time, as a date or in milliseconds since 1970. The client then reconnects and is authorized again. */
  readonly until?: Date | number
}

/** The result of `authorize`: `true` for full access, permissions, or `false`, a reason or a `Refusal` to refuse the client. */
export type RoomAdmission<User = unknown> = boolean | string | Refusal | RoomPermissions<User>

/** The argument of a room hook. The server closes `store` together with the room. */
export interface RoomEvent<S> {
  readonly room: string
  readonly store: Store<S>
}

/** A batch of changes in a room. */
export interface RoomChange<S> extends RoomEvent<S> {
  /** The changed fields, except weak ones. */
  readonly fields: readonly (keyof S & string)[]
}

/** A selection of clients: `{ room: 'board-7' }`, `{ user: { id: 'ann' } }`, both, or `{}` for all. */
export interface ClientFilter {
  readonly room?: string
  /** Matches each user that equals this value or has all its properties. */
  readonly user?: unknown
}

/** The options that are passed unchanged to the store of each room. */
const storeOptions = ['replica', 'sync', 'connections', 'limits', 'observer', 'clock', 'random'] as const

/**
 * Options of `rooms`. Only `port` or `server` is required.
 *
 * Each room's store receives `replica`, `sync`, `connections`, `limits` and `observer`. It is the only member of its room, and its
 * default name is `server`.
 *
 * @see docs/rooms.md
 */
export interface RoomsOptions<S = unknown, User = unknown>
  extends WebSocketServerOptions,
    Pick<StoreOptions, (typeof storeOptions)[number]> {
  /** The URL path before the room name: with `/rooms`, clients connect to `/rooms/board-7`. */
  readonly path?: string
  /** The maximum number of connections across all rooms. Default: 10,000. */
  readonly connectionsMax?: number
  /**
   * Returns false for an unknown room, so that its clients are refused and stop reconnecting. It runs before `authorize`.
   *
   * Default: the first authorized client creates the room.
   */
  readonly exists?: (room: string) => boolean | Promise<boolean>
  /**
   * Returns a client's permissions, before its room is opened. Default: every client has full access.
   *
   * @see docs/security.md#permissions
   */
  readonly authorize?: (request: RoomRequest) => RoomAdmission<User> | Promise<RoomAdmission<User>>
  /** Content rules from `rulesOf`. They apply to clients, not to the server's own changes. */
  readonly rules?: Rules<User>
  /** Returns the storage of a room. Without `storage`, `save` or `engine`, rooms last until the process ends. */
  readonly storage?: (room: string) => Storage
  /**
   * Returns the bytes last passed to `save`, or the result of `store.export()`. Undefined or null starts an empty room.
   *
   * If it fails or the bytes are damaged, the room stays closed and clients retry.
   */
  readonly load?: (room: string) => Uint8Array | null | undefined | Promise<Uint8Array | null | undefined>
  /** Stores the bytes of a whole room, as an alternative to `storage`. It is retried until it succeeds. */
  readonly save?: (room: string, bytes: Uint8Array) => unknown
  /** The time to batch changes before `save` is called. Strong and quorum changes are saved immediately. Default: 2 s. */
  readonly saveAfter?: Duration
  /**
   * The engine that stores the rooms and shares them between processes: `redisRelay`, `natsRelay` or `postgresRelay`.
   *
   * @see docs/rooms.md#several-processes
   */
  readonly engine?: RelayEngine
  /**
   * The URL at which other processes with the same `engine` reach this one, such as `ws://10.0.0.5:8080`.
   *
   * Default: this machine's first IPv4 address and the server's port.
   */
  readonly address?: string
  /** The time that a room stays open without clients. A room that cannot be saved stays open longer. Default: 30 s. */
  readonly idle?: Duration
  /**
   * Called after a room is loaded. Clients wait until it resolves, so it can seed a new room.
   *
   * Use the store that it receives: `server.open` would wait for this hook.
   */
  readonly onOpen?: (event: RoomEvent<S>) => unknown
  /** Called after each batch of changes, except for changes to weak fields. */
  readonly onChange?: (change: RoomChange<S>) => unknown
  /** Called after a room is closed. Its store can still be read and exported. */
  readonly onClose?: (event: RoomEvent<S>) => unknown
  /** Called when a client is refused. */
  readonly onRefused?: (refusal: { readonly room: string; readonly reason: string }) => void
  /** Receives errors from hooks and storages, with the room name if there is one. Default: logs to the console. */
  readonly onError?: (error: unknown, room?: string) => void
}

const hooks = [
  'exists',
  'authorize',
  'storage',
  'load',
  'save',
  'onOpen',
  'onChange',
  'onClose',
  'onRefused',
  'onError',
] as const
const known: readonly (keyof RoomsOptions)[] = [
  ...(['port', 'host', 'server', 'path', 'allowedOrigins', 'isOriginAllowed'] as const),
  ...(['bufferedBytesMax', 'connectionsMax', 'requestMs', 'rules', 'saveAfter', 'engine', 'address', 'idle'] as const),
  ...hooks,
  ...storeOptions,
]

/** Returns the options that are passed on to the store of each room. */
export function storeOptionsOf(options: RoomsOptions): StoreOptions {
  return Object.fromEntries(
    [...storeOptions, 'rules' as const].flatMap(name => (options[name] ? [[name, options[name]]] : [])),
  )
}

/** @throws InvariantError `argument`, also for a misspelt option: that could leave a server without `authorize`. */
export function checkRoomsOptions(options: RoomsOptions): void {
  const check = (fact: boolean, message: string): void => invariant(fact, 'argument', () => `rooms: ${message}`)
  check(
    typeof options === 'object' && options !== null,
    `expected options such as { port: 8080 }, got ${show(options)}.`,
  )
  for (const name of Object.keys(options) as (keyof RoomsOptions)[])
    check(known.includes(name), `there is no option ${show(name)}. The options are ${known.join(', ')}.`)
  for (const name of hooks)
    check(
      options[name] === undefined || typeof options[name] === 'function',
      `${name} must be a function, got ${show(options[name])}.`,
    )
  const { path = '', storage, load, save, engine, address, idle = 0, saveAfter = 0 } = options
  check(typeof path === 'string' && /^(\/[^?#]*)?$/.test(path), `path must look like "/rooms", got ${show(path)}.`)
  check(!load === !save, 'load and save belong together. Pass both.')
  check(
    [storage, save, engine].filter(Boolean).length <= 1,
    'storage, save and engine are alternatives. Pass only one.',
  )
  check(
    engine === undefined || engine?.capability === 'relay',
    'engine must come from redisRelay, natsRelay or postgresRelay.',
  )
  check(
    address === undefined || (/^wss?:\/\/[^/]+\/?$/.test(address) && URL.canParse(address)),
    `address must look like "ws://10.0.0.5:8080", without a path, got ${show(address)}.`,
  )
  for (const time of [idle, saveAfter]) duration(time)
  const ofStores = storeOptionsOf(options)
  checkOptions(ofStores)
  checkEngines(ofStores)
}

/** What the name of a room may be. It is safe as a file name, and as a key in a database. */
export const roomNameForm = 'A room name has 1 to 128 letters, digits, "_", "-" and ".", and no "." at either end'

export function isRoomName(name: unknown): boolean {
  return typeof name === 'string' && /^(?!\.)[\w.-]{1,128}(?<!\.)$/.test(name)
}

/** @throws InvariantError `argument` */
export function checkRoomName(name: unknown): void {
  invariant(isRoomName(name), 'argument', () => `${roomNameForm}, got ${show(name)}.`)
}

/** Returns a filter as plain data. @throws InvariantError `argument` */
export function checkedFilter(given: ClientFilter): ClientFilter {
  const keys = typeof given === 'object' && given !== null ? Object.keys(given) : ['']
  invariant(
    keys.every(key => key === 'room' || key === 'user'),
    'argument',
    () => {
      return `reauthorize: expected a filter such as { room: "board-7" } or { user: { id: "ann" } }, got ${show(given)}.`
    },
  )
  return checkValue(given)
}

/** Ends the name of the room that holds the versions of another. No client can name it. */
export const versionsSuffix = '~versions'
