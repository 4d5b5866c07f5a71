/** The options of a room server. `check-options.ts` validates them. */

import type { IncomingHttpHeaders } from 'node:http'
import type { DatagramServer } from '../adapters/transport/signals'
import type { WebSocketServerOptions } from '../adapters/transport/websocket-listener'
import { checkValue } from '../codec/check-value'
import type { Duration } from '../core/base/duration'
import { invariant, show } from '../core/base/error'
import type { IncomingChange } from '../protocol/base/change-filter'
import type { Rules } from '../runtime/access/rule-check'
import type { Actions } from '../runtime/action-types'
import type { Storage } from '../runtime/adapter'
import type { Permissions, Refusal } from '../runtime/connections/handshake'
import type { RelayEngine } from '../runtime/engine-adapter'
import type { StoreOptions } from '../runtime/options'
import type { Weak } from '../schema/fields/weak'
import type { ChangedValues, Store } from '../store/store'
import type { AnyCrdt, Value } from '../types/contract'
import type { RateLimits } from './rate-limits'

/** The values of all fields that a room saves, by name. Weak fields are not saved. */
export type RoomValue<S> = {
  readonly [Name in keyof S as S[Name] extends Weak<AnyCrdt> ? never : Name]: S[Name] extends {
    readonly type: infer T extends AnyCrdt
  }
    ? Value<T>
    : never
}

/**
 * An entry of a map, an element of a set, or a whole field of another type, whose `key` is `''`.
 *
 * `value` is undefined if the row was deleted.
 */
export type FeedRow<S> = {
  [Field in keyof RoomValue<S> & string]: RoomValue<S>[Field] extends ReadonlyMap<infer Key, infer Row>
    ? { readonly field: Field; readonly key: Key; readonly value: Row | undefined }
    : RoomValue<S>[Field] extends ReadonlySet<infer Element>
      ? { readonly field: Field; readonly key: Element; readonly value: Element | undefined }
      : { readonly field: Field; readonly key: ''; readonly value: RoomValue<S>[Field] }
}[keyof RoomValue<S> & string]

/** The rows of a room that differ between two positions, with their saved values at the second. */
export interface FeedBatch<S> {
  readonly room: string
  /** The position that the copy must have. Undefined if it has none. */
  readonly from: string | undefined
  /** The position to store with these rows. */
  readonly to: string
  /** True if `rows` has all rows of the room, and replaces those of the copy. */
  readonly isWhole: boolean
  /** True if the room was deleted. The batch is then whole and has no rows. */
  readonly isDeleted: boolean
  readonly rows: readonly FeedRow<S>[]
}

/**
 * A copy of some fields of all rooms in another system, such as SQL tables.
 *
 * @see docs/feeds.md
 */
export interface Feed<S> {
  /** The fields to copy. They cannot be weak. */
  readonly fields: readonly (keyof S & string)[]
  /**
   * Returns the position that `apply` has stored last for a room, or undefined or null if there is none.
   *
   * It is called when the room opens, and after each failure.
   */
  readonly position: (room: string) => string | null | undefined | Promise<string | null | undefined>
  /** Writes the rows and moves the position in one transaction. It must throw if the stored position is not `from`. */
  readonly apply: (batch: FeedBatch<S>) => unknown
}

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

/**
 * A client's permissions in a room, such as `{ user, write: ['notes'] }`. `{}` grants read-only access to all fields.
 */
export interface RoomPermissions<User = unknown> extends Omit<Permissions, 'members' | 'user'> {
  /** Plain data about the user, up to 4 KB. Rules receive it, and the client reads it as `status().user`. */
  readonly user?: User
  /** The expiry time, as a date or in milliseconds since 1970. The client then reconnects and is authorized again. */
  readonly until?: Date | number
}

/**
 * The result of `authorize`: `true` for full access, permissions, or `false`, a reason or a `Refusal` to refuse the
 * client.
 */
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

/** A write of a client that the server has rejected. */
export interface RoomRejection<User = unknown> {
  readonly room: string
  /** The `user` that `authorize` has returned for the client, if any. */
  readonly user: User | undefined
  /** The client's replica name. */
  readonly name: string
  /** The fields of the write. It is empty for an action, and if the write has only fields that this schema lacks. */
  readonly fields: readonly string[]
  /** The action that the client has called, if the write is a call. */
  readonly action: string | undefined
  /** The reason, such as the message of a rule. It may quote the user's data. */
  readonly reason: string
}

/** A selection of clients: `{ room: 'board-7' }`, `{ user: { id: 'ann' } }`, both, or `{}` for all. */
export interface ClientFilter {
  readonly room?: string
  /** Matches each user that equals this value or has all its properties. */
  readonly user?: unknown
}

/**
 * The memory that a whole server may use. Beyond it, clients are refused and retry.
 *
 * @remarks
 * The budget counts estimates, and not your application's own data. So the server also measures its heap, after a
 * garbage collection:
 *
 * - Above 75% of the old space, it pauses all writes of clients, calls `onError` once, and closes unused rooms. Clients
 *   can still connect and read, but a large room that is closed stays closed.
 * - Below that again, the clients that have tried to write reconnect, and send their writes again.
 * - If one message takes the heap above 85%, its connection is closed, and its change stays pending. A call whose
 *   arguments do not fit is `failed`.
 *
 * A pause rejects nothing: changes stay pending, and calls and strong operations wait until their deadline. Deletions
 * and weak values wait too. The stores of `server.open` can still write.
 *
 * @see docs/deployment.md#limit-clients
 */
export interface RoomsBudget {
  /**
   * The bytes of all open rooms, as `limits.storeBytesMax` counts them. Default: 3/8 of the old space.
   *
   * Above it, clients cannot open more rooms, and changes from 64 KB are rejected. At 125%, rooms that grow disconnect
   * their clients.
   */
  readonly memoryBytesMax?: number
  /**
   * The bytes of unfinished messages and unsent output on all connections. Default: 1/8 of the old space.
   *
   * Above it, the connections that hold the most are closed. Read-only clients share a quarter.
   */
  readonly bufferBytesMax?: number
}

/** The options that are passed unchanged to the store of each room. */
export const storeOptions = ['replica', 'sync', 'connections', 'limits', 'observer', 'clock', 'random'] as const

/**
 * The basic options of `rooms`. Only `port` or `server` is required. `RoomServerOptions` has all.
 *
 * Each room's store receives `replica`, `sync`, `connections`, `limits` and `observer`. It is the only member of its
 * room, and its default name is `server`.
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
   * Returns false for an unknown room, so that its clients are refused and stop reconnecting. It runs before
   * `authorize`.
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
  /**
   * Returns the storage of a room. Without `storage`, `save` or `engine`, rooms last until the process ends.
   *
   * @remarks
   * A storage never exchanges data with two rooms. A storage without a room adopts the next one that it syncs with. A
   * refusal names both rooms and leaves the data unchanged:
   *
   * - A waiting tab that gets another room's storage stays in memory. Its storage status is `failing`, and `onError` is
   *   called.
   * - If `storage` or `load` returns another room's data, the room stays closed. `onError` is called, or `server.open`
   *   rejects.
   *
   * Only the name is compared, including its case, and whether the room was deleted since. So a server can move, lose
   * its disk or be restored from a backup. Exports have no name.
   */
  readonly storage?: (room: string) => Storage
  /**
   * Returns the bytes last passed to `save`, or the result of `store.export()`. Undefined or null starts an empty room.
   *
   * If it fails or the bytes are damaged, the room stays closed and clients retry.
   */
  readonly load?: (room: string) => Uint8Array | null | undefined | Promise<Uint8Array | null | undefined>
  /** Stores the bytes of a whole room, as an alternative to `storage`. It is retried until it succeeds. */
  readonly save?: (room: string, bytes: Uint8Array) => unknown
  /**
   * The time to batch changes before `save` is called. Strong and quorum changes are saved immediately. Default: 2 s.
   */
  readonly saveAfter?: Duration
  /**
   * The engine that stores the rooms and shares them between processes: `redisRelay`, `natsRelay` or `postgresRelay`.
   *
   * @remarks
   * - A wrong driver, password or database name makes `rooms` reject. An engine that is only down goes to `onError`,
   *   and the server waits for it.
   * - Idle rooms put no load on the engine. A process uses up to four Redis connections. In NATS, each room is a
   *   stream.
   *
   * @see docs/deployment.md#with-an-engine
   */
  readonly engine?: RelayEngine
  /**
   * The URL at which other processes with the same `engine` reach this one, such as `ws://10.0.0.5:8080`.
   *
   * Default: this machine's first IPv4 address and the server's port.
   */
  readonly address?: string
  /**
   * The time that a room stays open without clients. It stays open longer if it cannot be saved, and for ten minutes
   * after a slow transfer has broken. Default: 30 s.
   */
  readonly idle?: Duration
  /**
   * Called after a room is loaded. Clients wait until it resolves, so it can seed a new room.
   *
   * Use the store that it receives: `server.open` would wait for this hook.
   */
  readonly onOpen?: (event: RoomEvent<S>) => unknown
  /**
   * Called on the server when a room's data has changed, except for weak fields. The calls of a room never overlap, so
   * one may cover several batches.
   *
   * A call that fails is retried five times within eight seconds. For a copy that survives crashes, use `feeds`.
   */
  readonly onChange?: (change: RoomChange<S>) => unknown
  /** Called after a room is closed. Its store can still be read and exported. */
  readonly onClose?: (event: RoomEvent<S>) => unknown
  /** Called when a client is refused. */
  readonly onRefused?: (refusal: { readonly room: string; readonly reason: string }) => void
  /**
   * Receives errors from hooks and storages, and reports of stopped rooms, with the room name if there is one. Default:
   * logs to the console.
   */
  readonly onError?: (error: unknown, room?: string) => void
}

/**
 * Options of `rooms`, including those for deploys, limits and feeds.
 *
 * @see docs/deployment.md
 */
export interface RoomServerOptions<S = unknown, User = unknown> extends Omit<RoomsOptions<S, User>, 'save'> {
  /**
   * Filters the changes of clients, after their permissions and the rules. Only `true` allows a change.
   *
   * The changes of `server.open` are not filtered.
   *
   * @see docs/security.md#filter-changes
   */
  readonly canApply?: (change: IncomingChange<ChangedValues<S>>, event: RoomEvent<S>) => boolean
  /**
   * Stores the bytes of a whole room, as an alternative to `storage`. It is retried until it succeeds.
   *
   * Throw unless `revision` is higher than the stored one. The room then loads what another process has saved, and
   * merges it.
   *
   * @see docs/deployment.md#with-load-and-save
   */
  readonly save?: (room: string, bytes: Uint8Array, revision: number) => unknown
  /** Deletes what `save` has stored under a name. `server.delete` needs it. */
  readonly remove?: (room: string) => unknown
  /** Returns all names that `storage` or `save` has stored, for `server.list`. Names with a `~` are ignored. */
  readonly list?: () => Iterable<string> | Promise<Iterable<string>>
  /**
   * The version of your application, such as its commit. A later process with another version takes rooms over from
   * earlier ones.
   *
   * Default: processes compare only their schemas, their feeds and the source text of their rules and actions.
   *
   * @remarks
   * With an engine, a process asks for a room as soon as it has a client for it. The owner saves the room and hands it
   * over if:
   *
   * - it checks less. Rules and actions count most, then `authorize`, hooks or feeds. So a job that only opens rooms
   *   never checks the server's clients.
   * - it checks as much, but started earlier with another schema, other rules, actions or feeds, or another `version`.
   */
  readonly version?: string
  /**
   * Actions from `actionsOf`, which clients call with `callsOf`.
   *
   * Rooms on one engine take turns, and each turn saves the waiting calls of one room together. Rooms with `storage` or
   * `save` are paced one by one, even if they share a database.
   *
   * @see docs/actions.md
   */
  readonly actions?: Actions
  /** Limits on the memory of the whole server. */
  readonly budget?: RoomsBudget
  /**
   * The maximum number of connections of one `user` to this process, across all rooms. Default: no limit.
   *
   * A further client is refused. It keeps its changes, and retries.
   *
   * @remarks
   * - Users with the same `id` are one. Clients without a `user` are not limited.
   * - A store has one connection. So allow for each open room, in each tab and on each device.
   * - A store that reconnects at the limit replaces its own earlier connection. Any other dead connection counts until
   *   the heartbeat ends it, after about a minute.
   * - With an engine, each process counts the clients that it has authorized.
   *
   * @see docs/deployment.md#limit-clients
   */
  readonly userConnectionsMax?: number
  /**
   * Called when the server rejects a client's write, or a client's call of an action fails. Its errors go to `onError`.
   *
   * @remarks
   * It covers permissions, rules, `canApply`, validators and size limits, for all guarantees. With an engine, the
   * process that owns the room calls it.
   *
   * - A client that knows its permissions or the rules throws instead of sending a forbidden change.
   * - Rate limits and a full heap only delay writes, so they reject none.
   * - A message that is malformed, or too large to decode, ends its connection. `onRefused` receives that.
   *
   * @see docs/deployment.md#find-rejected-writes
   */
  readonly onRejected?: (rejection: RoomRejection<User>) => unknown
  /** Limits on the messages and bytes per second of each user and each room. */
  readonly rateLimits?: RateLimits
  /**
   * Exchanges weak values as datagrams with the clients that ask for it. Create it with `datagramServer`.
   *
   * @remarks
   * No STUN or TURN server is used. The server takes no address from a client's offer. It only answers packets that
   * have the password from that client's WebSocket, and forwards them to the owner of the room.
   *
   * - The last value is repeated in order once it has rested for 250 ms. A moving value is repeated once a second.
   * - While packets are lost, each datagram is sent twice, with up to 16 KB of copies a second.
   *
   * @see docs/webrtc.md#datagrams-to-a-server
   */
  readonly datagrams?: DatagramServer
  /**
   * Copies of the changed rows of all rooms in other systems, by name.
   *
   * @see docs/feeds.md
   */
  readonly feeds?: { readonly [name: string]: Feed<S> }
  /** The time that `close` and a handover wait for saves, hooks and feeds. Default: 20 s. */
  readonly closeDeadline?: Duration
}

/** Returns the options that are passed on to the store of each room. */
export function storeOptionsOf(options: RoomServerOptions): StoreOptions {
  return Object.fromEntries(
    [...storeOptions, 'rules' as const].flatMap(name => (options[name] ? [[name, options[name]]] : [])),
  )
}

/** Returns a filter as plain data. @throws InvariantError `argument` */
export function checkedFilter(given: ClientFilter): ClientFilter {
  const keys = typeof given === 'object' && given !== null ? Object.keys(given) : ['']
  invariant(
    keys.every(key => key === 'room' || key === 'user'),
    'argument',
    () => {
      return (
        'reauthorize: expected a filter such as { room: "board-7" } or { user: { id: "ann" } }, got ' +
        `${show(given)}.`
      )
    },
  )
  return checkValue(given)
}
