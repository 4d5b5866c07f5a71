/** The status of a store: storage, sync progress, peers and needed upgrades. */
import type { SchemaStatus } from '../protocol/schema-versions/status'

/**
 * A snapshot of a store's storage, connections and sync progress. It keeps its identity until something changes.
 *
 * @see docs/store.md#show-the-connection-status
 */
export interface StoreStatus {
  /** The current replica name of this store. */
  readonly replica: string
  /** The state of the storage: `open`, `memory`, `waiting` or `failing`. */
  readonly storage: StorageStatus
  /** The progress of catching up with the first peer. */
  readonly firstSync: FirstSync
  /** The connection to the server, and the changes that wait for it. */
  readonly server: ServerStatus
  /** Set while this store sends its server more than a few kilobytes, such as offline work. */
  readonly upload?: TransferProgress
  /** Set while this store receives more than a few kilobytes, as in a first sync. */
  readonly download?: TransferProgress
  /** The replicas that vote on strong and quorum data. */
  readonly members: readonly string[]
  /** True if this store is a member, or is becoming one. */
  readonly isMember: boolean
  /** True if this store has learned that it was removed from the members. */
  readonly isRemoved: boolean
  /** The members that lost data and cannot vote until they catch up, each with the reason. */
  readonly recovering: { readonly [member: string]: string }
  /** The state of each known peer, by replica name. */
  readonly peers: { readonly [name: string]: PeerStatus }
  /** The reason for each currently refused connection, keyed by a label such as `websocket wss://example.com`. */
  readonly refused: { readonly [connection: string]: string }
  /**
   * True if the server refused this store with `retry: false`. It stays offline until you call the transport's
   * `reconnect()`.
   */
  readonly isRefusedForGood: boolean
  /** The `user` that the server's `authorize` returned for this store, if any. */
  readonly user: unknown
  /**
   * Set while the store stays offline because its credentials are those of another user.
   *
   * The store retries like any refused connection. It is also set if `permit` or `reauthorize` changes the user. Only
   * the id counts, so a user's roles may change. A server without `authorize` has no users, and is never refused.
   */
  readonly userMismatch?: UserMismatch
  /**
   * The fields that this store has no permission to change. The array keeps its identity until it changes.
   *
   * A change, transaction or import of such a field throws with the code `permission`. This also works offline, once
   * the store has connected since opening. With several servers, a change throws only if all forbid it, but one server
   * decides.
   */
  readonly readOnly: readonly string[]
  /** The save and sync state of each eventual and causal field, by name. */
  readonly data: { readonly [name: string]: FieldStatus }
  /** The peers with other schema versions, and the data that is kept for them. */
  readonly schema: SchemaStatus
  /** The state of the configured engines. */
  readonly engines: EnginesStatus
  /** The records that were damaged when the store opened. Peers restore their content if they have it. */
  readonly damaged: readonly string[]
  /**
   * The records that only a newer release of Meldkit can read. They stay on disk, and their fields report
   * `needsUpgrade`.
   */
  readonly kept: readonly string[]
}

/**
 * A server has admitted a store as another user than the one that it belongs to.
 *
 * @see docs/users.md
 */
export interface UserMismatch {
  /** The id of the user that the store and its pending work belong to. */
  readonly owner: string
  /** The id that `authorize` has returned. Undefined if it returned no user. */
  readonly signedIn: string | undefined
}

/** The progress of a store's first sync. */
export interface FirstSync {
  /** The peer or engine that the store is catching up with. Undefined until one responds. */
  readonly from: string | undefined
  /** The number of its writes that are known to be missing locally. */
  readonly missing: number
  /** True once the store has all data that the peer or engine had on connecting. */
  readonly isDone: boolean
}

/**
 * The progress of an upload or download. It continues after a reconnect.
 *
 * The progress keeps its values while the store reconnects, and is absent once the bytes have arrived. Use `synced()`
 * or a receipt to learn that the server has accepted your changes.
 *
 * @remarks
 * An interrupted transfer continues only for a client with the same name and the same permissions. A server keeps its
 * progress in memory. After a slow transfer breaks, its room stays open for ten minutes, unless memory is short. A
 * process keeps up to 128 MiB of received bytes for this, and drops the oldest first.
 *
 * @see docs/slow-connections.md#show-progress
 */
export interface TransferProgress {
  /** The bytes that have arrived. The number never falls during a transfer. */
  readonly doneBytes: number
  /** An estimate of all bytes, at least `doneBytes`. */
  readonly totalBytes: number
}

/** The state of a store's sync with its server. Another tab does not count as one. */
export interface ServerStatus {
  /** True if a server is connected, directly or through another tab. */
  readonly isConnected: boolean
  /** The number of changes that the server has not accepted, also after an offline reload. See `savedByServer`. */
  readonly pending: number
  /** The reason why the server cannot run this store's queued calls for now. Later changes then overtake them. */
  readonly callsPaused?: string
}

/** The state of a store's engines. Engines that are not configured are absent. */
export interface EnginesStatus {
  /** The strong engine. `problem` is the reason if its last call failed, and undefined otherwise. */
  readonly strong?: { readonly label: string; readonly problem: string | undefined }
  /** The relay engine. */
  readonly relay?: RelayStatus
  /** The cache engine. It is best-effort, so its health is unknown. */
  readonly cache?: { readonly label: string }
}

/** The state of the relay engine. */
export interface RelayStatus {
  readonly label: string
  readonly isConnected: boolean
  /** True if the store has received everything that the stream held when the store opened. */
  readonly isCaughtUp: boolean
  /** The reason why sending or reading is currently blocked, if it is. */
  readonly problem: string | undefined
}

/** The state of a store's storage. */
export type StorageStatus =
  | { readonly kind: 'open'; readonly label: string }
  /** The store has no storage, so its local data ends with the process. */
  | { readonly kind: 'memory' }
  /** Another tab or process holds the storage. This store works in memory until it is free. */
  | { readonly kind: 'waiting'; readonly label: string }
  /** A write failed, or the storage cannot be reopened or used. Changes since then are not saved. */
  | { readonly kind: 'failing'; readonly label: string; readonly reason: string }

/** The connection and sync state of a peer. */
export interface PeerStatus {
  /** True if a connection to the peer is open. */
  readonly isConnected: boolean
  /** The reason why the last connection closed. Undefined while the peer is connected, or if it never was. */
  readonly ended: string | undefined
  /** The number of writes in this store that the peer is not known to have. Clients confirm within 16 s. */
  readonly behind: number
  /** True if the connection is under backpressure. The peer then receives several changes merged into one. */
  readonly isSlow: boolean
  /** True while weak values travel to the peer as datagrams. Absent while they use the ordered connection. */
  readonly usesDatagrams?: boolean
  /** The number of the peer's writes that are known to be missing locally. */
  readonly ahead: number
  /**
   * The time of the peer's last message in milliseconds since 1970, accurate to ten seconds. Undefined if there was
   * none.
   *
   * An idle peer is pinged after 15 to 50 seconds (`keepAliveMs`).
   */
  readonly heardMs: number | undefined
  /** True if the peer's changes are on hold because they use a custom type that this program lacks. */
  readonly needsUpgrade: boolean
}

/** The save and sync state of an eventual or causal field. When in doubt, `isSaved` and `isSynced` are false. */
export interface FieldStatus {
  /**
   * True if the current value is in the storage. Without a storage, memory counts as saved. So do remote changes that
   * the server has just sent, which a client saves within half a second.
   */
  readonly isSaved: boolean
  /**
   * True if the server has the current value, and no changes are known to be missing locally. Without a server, any
   * peer counts.
   */
  readonly isSynced: boolean
  /**
   * True if changes with this field's guarantee need a newer program, because of a peer's custom type or a format on
   * disk.
   */
  readonly needsUpgrade: boolean
}

/** @deprecated Use {@link FieldStatus}. */
export type DatumStatus = FieldStatus
