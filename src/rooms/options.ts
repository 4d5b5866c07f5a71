/**
 * The options of a server of rooms, and their checks.
 */

import type { IncomingHttpHeaders } from 'node:http'
import type { WebSocketServerOptions } from '../adapters/transport/websocket-listener'
import { type Duration, duration } from '../core/base/duration'
import { invariant, show } from '../core/base/error'
import { checkValue } from '../core/codec/check-value'
import type { Storage } from '../store/adapter'
import type { Permissions, Refusal } from '../store/connections/grant'
import type { RelayEngine } from '../store/engine-adapter'
import { checkOptions, type StoreOptions } from '../store/options'
import type { Rules } from '../store/rule-check'
import type { Store } from '../store/store'

/** A client that wants to enter a room. Nothing in it is proven yet. */
export interface RoomRequest {
  readonly room: string
  /** The client's option `credentials`; empty without one. */
  readonly credentials: string
  /** The client's replica name. */
  readonly name: string
  /** The headers of its request, such as `cookie`. */
  readonly headers: IncomingHttpHeaders
  /** Its IP address and port. */
  readonly address: string
}

/** What a client may do in a room: `{ user, until, write: ['notes'] }`. `{}` lets it read everything and change nothing. */
export interface RoomPermissions<User = unknown> extends Omit<Permissions, 'members' | 'user'> {
  /** Plain data of up to 4 KB. Rules receive it, and the client shows it as `status().user`. */
  readonly user?: User
  /** When these permissions expire: a date, or milliseconds since 1970. The client then reconnects, and is authorized again. */
  readonly until?: Date | number
}

/** What `authorize` returns: `true` allows all changes; `false`, a reason or a `Refusal` refuses the client. */
export type RoomAdmission<User = unknown> = boolean | string | Refusal | RoomPermissions<User>

/** What a hook receives. The server closes its store with the room. */
export interface RoomEvent<S> {
  readonly room: string
  readonly store: Store<S>
}

/** A batch of changes in a room. */
export interface RoomChange<S> extends RoomEvent<S> {
  /** The fields that have changed, other than weak ones. */
  readonly fields: readonly (keyof S & string)[]
}

/** Selects clients: `{ room: 'board-7' }`, `{ user: { id: 'ann' } }`, both, or `{}` for all. */
export interface ClientFilter {
  readonly room?: string
  /** Matches users that are equal to it, or that have all its properties. */
  readonly user?: unknown
}

/** The options that each room's store gets as they are. */
const storeOptions = ['replica', 'sync', 'connections', 'limits', 'observer', 'clock', 'random'] as const

/** How rooms are served. Only `port` or `server` is needed. */
export interface RoomsOptions<S = unknown, User = unknown>
  extends WebSocketServerOptions,
    Pick<StoreOptions, (typeof storeOptions)[number]> {
  /** The path before the room's name: with `/rooms`, clients connect to `/rooms/board-7`. */
  readonly path?: string
  /** The most connections in all rooms together. Default 10,000. */
  readonly connectionsMax?: number
  /** Returns false for an unknown room, whose clients are refused at once. Without it, the first authorized client creates a room. */
  readonly exists?: (room: string) => boolean | Promise<boolean>
  /** Decides about each client before its room is opened. Without it, every client may change everything. */
  readonly authorize?: (request: RoomRequest) => RoomAdmission<User> | Promise<RoomAdmission<User>>
  /** Rules about content, from `rulesOf`. They apply to clients, not to the server's own changes. */
  readonly rules?: Rules<User>
  /** Returns the storage of a room. Without `storage`, `save` and `engine`, rooms last until the process ends. */
  readonly storage?: (room: string) => Storage
  /** Returns what `save` received last, or an export of a store. Undefined or null starts an empty room. */
  readonly load?: (room: string) => Uint8Array | null | undefined | Promise<Uint8Array | null | undefined>
  /** Replaces the bytes of a room, in place of `storage`. It is retried until it succeeds. */
  readonly save?: (room: string, bytes: Uint8Array) => unknown
  /** How long changes gather before `save` is called. Strong and quorum data never wait. Default 2 s. */
  readonly saveAfter?: Duration
  /** Stores the rooms, and shares them with the other processes that use it: `redisRelay`, `natsRelay` or `postgresRelay`. */
  readonly engine?: RelayEngine
  /** With `engine`: where other processes reach this one, such as `ws://10.0.0.5:8080`. Default this machine's address and the server's port. */
  readonly address?: string
  /** How long a room stays open without clients. Default 30 s. */
  readonly idle?: Duration
  /** Called when a room has been loaded. Clients wait until it resolves, so it can fill a new room. */
  readonly onOpen?: (event: RoomEvent<S>) => unknown
  /** Called after each batch of changes. */
  readonly onChange?: (change: RoomChange<S>) => unknown
  /** Called when a room has been closed. Its store can still be read and exported. */
  readonly onClose?: (event: RoomEvent<S>) => unknown
  /** Called when a client is refused. */
  readonly onRefused?: (refusal: { readonly room: string; readonly reason: string }) => void
  /** Receives the errors of hooks and storages, with the room if there is one. The console if left out. */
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
    'each of storage, save and engine keeps the rooms. Pass only one.',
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
  checkOptions(storeOptionsOf(options))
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
