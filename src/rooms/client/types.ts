/** The types of a room client, which the framework bindings share. */

import type { Outcome } from '../../core/base/outcome'
import type { Store } from '../../store/store'

/**
 * The result of `roomClient`: one `RoomPath` per path, and the methods of `RoomClientVerbs`.
 *
 * @see docs/room-client.md
 */
export type RoomClient<Schemas> = RoomClientVerbs & { readonly [Path in keyof Schemas]: RoomPath<Schemas[Path]> }

/** The methods that cover all rooms of a client. */
export interface RoomClientVerbs {
  /** Returns the current status. It keeps its identity until something changes. */
  readonly status: () => RoomClientStatus
  /** Calls `listener` when the status changes. Returns an unsubscribe function. */
  readonly subscribeStatus: (listener: (status: RoomClientStatus) => void) => () => void
  /**
   * Signs the user out in all tabs, and deletes their data from this device. Resolves to `failed` unless the servers
   * have saved all work, for which it waits briefly.
   *
   * @remarks
   * - Work includes changes, calls, and strong and quorum operations. Each connected tab waits up to 5 s for it.
   * - The sign-out also fails if a tab does not respond within 10 s. A frozen tab follows when it is visible again.
   * - On a full disk it fails with the cause, unless you pass `discard`.
   * - Other users keep their data.
   * - No change is lost silently. While the tabs agree, their stores throw on changes and calls. That usually lasts
   *   milliseconds.
   * - An interrupted sign-out finishes later, in another tab or in the next client of any user. If a tab blocks the
   *   deletion, the outcome is `failed` although `isSignedOut` is true.
   *
   * @see docs/room-client.md#sign-out
   */
  readonly signOut: (options?: SignOutOptions) => Promise<Outcome<undefined>>
  /** Closes the stores of this client and stops sending. The data stays for the next client. */
  readonly close: () => Promise<void>
}

/** Options of `signOut`. */
export interface SignOutOptions {
  /** True to sign out even if unsent changes are lost. Default: false. */
  readonly discard?: boolean
}

/** The rooms of one server path, which have the schema `S`. */
export interface RoomPath<S> {
  /** Resolves to the shared store of a room. It stays open until 30 s after its last user has called `close`. */
  readonly open: (room: string) => Promise<Store<S>>
  /** Returns the state of a room as a live value. The framework bindings use it. */
  readonly watch: (room: string) => WatchedRoom<S>
  /** Deletes this device's copy of a room, with its unsent changes. Resolves to `failed` while a tab uses the room. */
  readonly discard: (room: string) => Promise<Outcome<undefined>>
}

/** A room as a live value. Reading it opens the room, and a subscription keeps the room open. */
export interface WatchedRoom<S> {
  /** The current state. It keeps its identity until it changes. */
  readonly value: RoomState<S>
  /** Calls `listener` when the state changes. Returns an unsubscribe function. */
  readonly subscribe: (listener: (state: RoomState<S>) => void) => () => void
}

/** The state of a room: `opening` until `settled` resolves, then `open` with a `store`, or `failed`. */
export type RoomState<S> =
  | { readonly kind: 'opening'; readonly store?: undefined; readonly settled: Promise<void> }
  | { readonly kind: 'open'; readonly store: Store<S> }
  | { readonly kind: 'failed'; readonly store?: undefined; readonly error: unknown; readonly retry: () => void }

/** Identifies a room of a client. */
export interface RoomAddress {
  /** The key in `paths`. */
  readonly path: string
  /** The name of the room. */
  readonly room: string
}

/** A room with changes that its server has not saved. */
export interface UnsentRoom extends RoomAddress {
  /**
   * The number of unsaved changes and queued calls.
   *
   * An accepted change still counts, because the server can crash before its next write. Behind an edge server, it
   * counts until the central server has saved it. A server without a storage reports changes as saved at once.
   *
   * @remarks
   * Data that the client has imported, or returned after a data loss, counts as one change.
   */
  readonly count: number
  /**
   * The reason why the last connection was refused, if it was.
   *
   * After a final refusal, the room is tried again every five minutes.
   */
  readonly refusal: string | undefined
}

/** The state of a client, over all rooms and tabs. */
export interface RoomClientStatus {
  /** True once `unsent` includes the changes from before the page was loaded. */
  readonly isReady: boolean
  /** True once any tab has signed the user out. The client then opens no more rooms. */
  readonly isSignedOut: boolean
  /**
   * The rooms with unsent changes, open or closed. The array keeps its identity until it changes.
   *
   * It follows other tabs within a second. Each tab sends up to three closed rooms at a time. While the disk is full,
   * the rooms of other tabs can be missing.
   */
  readonly unsent: readonly UnsentRoom[]
}
