/**
 * What a store can say about itself: whether it is saved, whether it is synced, who is there, who needs an upgrade.
 */
import type { SchemaStatus } from '../node/schema/status'
import type { FirstSync } from './first-sync'

/** The state of a store, for people. The same reference until something of it changes. */
export interface StoreStatus {
  /** The name under which this store is known to others now. */
  readonly replica: string
  /** How changes are kept: on disk, in memory alone, waiting for another holder, or not at the moment. */
  readonly storage: StorageStatus
  /** Whether what the first peer had when it was heard first is here. */
  readonly firstSync: FirstSync
  readonly members: readonly string[]
  /** Whether this store is one of them, or is becoming one. */
  readonly isMember: boolean
  /** Whether this store was told that it is a member no more. */
  readonly isRemoved: boolean
  /** The members that have lost data and do not vote until they have caught up, each with the reason. */
  readonly recovering: { readonly [member: string]: string }
  readonly peers: { readonly [name: string]: PeerStatus }
  /** The connections that are refused now, by their label, such as `websocket wss://example.com`, with the reason. */
  readonly refused: { readonly [connection: string]: string }
  /** True if its server has refused this store with `retry: false`. It stays offline until `reconnect()` of the transport. */
  readonly isRefusedForGood: boolean
  /** The user that `authorize` of the server returned for this store; undefined before that, or without one. */
  readonly user: unknown
  /** The fields that this store cannot change now, since its servers let it only read them. The same reference until it changes. */
  readonly readOnly: readonly string[]
  readonly data: { readonly [name: string]: DatumStatus }
  /** The peers with other versions of the schema, and the data that is kept for them. */
  readonly schema: SchemaStatus
  /** The engines that were given, and whether they answer. */
  readonly engines: EnginesStatus
  /** Records that were found damaged when the store was opened; what they held comes back from others, if they have it. */
  readonly damaged: readonly string[]
  /** Records that only a newer program can read; they stay on disk, unread, until one opens it. */
  readonly kept: readonly string[]
}

/** What is known of the engines of a store; those that it does not have are absent. */
export interface EnginesStatus {
  /** What it said when it did not answer last; undefined when it did, or was not asked yet. */
  readonly strong?: { readonly label: string; readonly problem: string | undefined }
  readonly relay?: RelayStatus
  /** Nobody knows whether it keeps anything. */
  readonly cache?: { readonly label: string }
}

/** What is known of the engine that brings data to others. */
export interface RelayStatus {
  readonly label: string
  readonly isConnected: boolean
  /** Whether all is here that was in the stream when the store was opened. */
  readonly isCaughtUp: boolean
  /** Why something is not sent or not read at the moment. */
  readonly problem: string | undefined
}

/** Where changes are kept. */
export type StorageStatus =
  | { readonly kind: 'open'; readonly label: string }
  /** No storage was given: what is here ends with the process. */
  | { readonly kind: 'memory' }
  /** Another tab or process holds it; this store works in memory until it is free. */
  | { readonly kind: 'waiting'; readonly label: string }
  /** The last write failed and is tried again; nothing made since is saved. */
  | { readonly kind: 'failing'; readonly label: string; readonly reason: string }

/** What is known of another store. */
export interface PeerStatus {
  readonly isConnected: boolean
  /** Why the last connection to it ended, in the words of who ended it; undefined while there is one, or never was. */
  readonly ended: string | undefined
  /** How many writes are here that it is not known to have. Clients say it about once a second. */
  readonly behind: number
  /** Whether its connection takes less than it is sent. Then it gets several changes as one. */
  readonly isSlow: boolean
  /** How many writes it is known to have that are not here. */
  readonly ahead: number
  /**
   * When something was last received from it, in milliseconds since 1970, to within ten seconds. A connected peer that has nothing to say is
   * asked for a sign of life after 15 to 50 seconds (`keepAliveMs`). Undefined for never.
   */
  readonly heardMs: number | undefined
  /** True if its changes wait, because they use a custom type that this program lacks. */
  readonly needsUpgrade: boolean
}

/** What is known of an eventual or causal datum. */
export interface DatumStatus {
  /** Whether everything that it shows would survive a crash. */
  readonly isSaved: boolean
  /** Whether a peer has all of it, and nothing of it is known to be missing here. */
  readonly isSynced: boolean
  /** True if changes of its class wait for a newer program: for a custom type of a peer, or a format on disk. */
  readonly needsUpgrade: boolean
}
