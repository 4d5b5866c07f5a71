/** The options of `roomClient`, and their checks. */

import type { BroadcastChannelOptions } from '../../adapters/transport/broadcast-channel'
import { invariant, show } from '../../core/base/error'
import { publicAddress } from '../../core/base/log-text'
import type { Rejection } from '../../runtime/access/rule-check'
import type { Storage, Transport } from '../../runtime/adapter'
import { checkOptions, type StoreOptions } from '../../runtime/options'
import type { Schema } from '../../schema/schema'
import { planOf } from '../../store/make-plan'
import type { ChangedValues } from '../../store/store'
import type { RoomAddress } from './types'

/**
 * Options of `roomClient`. `Schemas` maps each path to its schema.
 *
 * @see docs/room-client.md
 */
export interface RoomClientOptions<Schemas> extends Pick<StoreOptions, 'onError' | 'clock' | 'random' | 'page'> {
  /** The address of the server, such as `wss://shop.example`. A room is at `url/path/room`. */
  readonly url: string
  /**
   * The id of the signed-in user, as in `user.id`. Each user has separate data. Default: none, for a guest.
   *
   * @remarks
   * This id may differ from the server's. Each room then keeps the id of its first connection. Once a server has
   * returned `user` itself as the id, new rooms accept no other. To require that from the start, also pass `user` in
   * the options of each path. Use `discard` or `signOut` to delete work.
   */
  readonly user?: string | undefined
  /** Returns the token for a connection. If it fails, the client retries. `onError` or the console gets the error. */
  readonly credentials?: string | ((request: CredentialsRequest) => string | Promise<string>)
  /**
   * Returns the storage with this name, such as `indexedDbStorage`.
   *
   * The names are `rooms:user:path:room` for a room, `rooms:user` for the list of rooms, and `rooms-leaving` for
   * unfinished sign-outs. If two applications share an origin, add a prefix to them.
   *
   * @remarks
   * A room stays on the device until you discard it or sign out. A storage without `delete` is emptied instead.
   */
  readonly storage: (name: string) => Storage
  /** The schema and the store options for each path of the server. */
  readonly paths: { readonly [Path in keyof Schemas]: PathOptions<Schemas[Path]> }
  /** Receives rejected changes and failed queued calls, also in the background. A path's own one replaces it. */
  readonly onRejected?: (rejection: Rejection, address: RoomAddress) => void
  /** Returns the transport to the room at `url`. Default: `webSocket(url)`. */
  readonly transport?: (url: string, address: RoomAddress) => Transport
  /** Replaces the browser's `BroadcastChannel` and `locks`, for tests. */
  readonly tabs?: BroadcastChannelOptions
}

/** The argument of a client's `credentials` function. */
export interface CredentialsRequest extends RoomAddress {
  /**
   * The name to issue the token for: `user:device`, with the user URL-encoded. All rooms and tabs share it.
   *
   * For a guest, the user is empty.
   */
  readonly replica: string
  /** The reason why the server refused the last attempt. If it is set, fetch a new token. */
  readonly refusal: string | undefined
}

/** The schema of a path. All other options go to `open` unchanged. */
export interface PathOptions<S> extends Omit<StoreOptions<ChangedValues<NoInfer<S>>>, 'replica' | 'storage' | 'peers'> {
  /** The schema of all rooms on this path. */
  readonly schema: S
  /** The address below which these rooms are. Default: the client's `url`, a slash and the name of the path. */
  readonly url?: string
}

/** The options of any client. */
export type AnyOptions = RoomClientOptions<Readonly<Record<string, Schema>>>

/** The store options that the client sets. */
const derived = ['replica', 'storage', 'peers'] as const
const reserved = ['status', 'subscribeStatus', 'signOut', 'close', 'then']

/** A replica name has at most 100 characters, and the device takes 12. */
const userLengthMax = 88

/** @throws InvariantError `argument` */
export function checkClientOptions(options: AnyOptions): void {
  const { url, user, credentials, storage, paths } = options ?? {}
  checkUrl(url)
  invariant(user === undefined || isUser(user), 'argument', () => {
    return `roomClient: user must be an id of 1 to ${userLengthMax} URL-encoded characters, got ${show(user)}.`
  })
  invariant(typeof storage === 'function', 'argument', () => {
    return `roomClient: storage must be a function, such as indexedDbStorage without a call, got ${show(storage)}.`
  })
  invariant(['undefined', 'string', 'function'].includes(typeof credentials), 'argument', () => {
    return `roomClient: credentials must be a string or a function, got ${show(credentials)}.`
  })
  invariant(Object.keys(paths ?? {}).length > 0, 'argument', () => {
    return `roomClient: expected paths such as { events: { schema } }, got ${show(paths)}.`
  })
  for (const [path, given] of Object.entries(paths)) checkPath(path, given)
}

function checkPath(path: string, given: PathOptions<Schema>): void {
  invariant(!reserved.includes(path), 'argument', () => {
    return `roomClient: the name ${show(path)} is reserved. Rename the path, and pass its address as its url.`
  })
  invariant(given?.schema !== undefined, 'argument', () => {
    return `roomClient: the path ${show(path)} has no schema. Write it as { schema }.`
  })
  const { schema, url, ...options } = given
  for (const name of derived)
    invariant(!(name in options), 'argument', () => {
      return `roomClient: the path ${show(path)} cannot have the option ${name}, because the client sets it. Remove it.`
    })
  if (url !== undefined) checkUrl(url)
  planOf(schema)
  checkOptions(options as StoreOptions)
}

function checkUrl(url: unknown): void {
  invariant(typeof url === 'string' && /^[^?#]+$/.test(url), 'argument', () => {
    const shown = show(typeof url === 'string' ? publicAddress(url) : url)
    return `roomClient: url must be an address without a query, such as "wss://shop.example", got ${shown}.`
  })
}

/** `encodeURIComponent` throws for half of a surrogate pair. */
const isUser = (user: unknown): boolean =>
  typeof user === 'string' && /^\P{Surrogate}+$/u.test(user) && encodeURIComponent(user).length <= userLengthMax
