/**
 * The interfaces that transports and storages implement.
 *
 * A transport carries frames and reports when connections open and close. A storage keeps records and reports when they
 * are durable. Neither interprets the bytes.
 */

import type { NodeMessage } from '../protocol/wire/node-message'

/** A transport's connection to one peer. Frames arrive in order. Frames in flight may be lost when it closes. */
export interface Connection {
  /** A description for logs and `authorize`, such as an address or a channel name. */
  readonly label: string
  /** Transport-specific details about the peer for `authorize`, such as the request headers. */
  readonly info: Readonly<Record<string, unknown>>
  /** True if the peer is a client of this store, false if it is a server. Undefined between equals, such as tabs. */
  readonly isIncoming?: boolean
  /** Overrides the `store` option on this connection. Clients of a room may use the room name or the default name. */
  readonly storeName?: string
  /** Sends a frame of at most `frameBytesMax` bytes. Does nothing after the connection has closed. */
  readonly send: (frame: Uint8Array) => void
  /**
   * Sends at most 1,100 bytes of weak data that may be lost, doubled or reordered. It should drop them rather than
   * queue them. The store uses it after `setDatagrams(true)`.
   */
  readonly sendDatagram?: (datagram: Uint8Array) => void
  /** Returns the number of bytes not yet handed to the network. The sender uses it for backpressure. */
  readonly bufferedBytes: () => number
  /** Pauses or resumes reading from the network. Omit it if the platform cannot pause, as in browsers. */
  readonly setReading?: (isReading: boolean) => void
  /**
   * Gathers frames into one write until the returned function is called. The store uses it during the handshake. Calls
   * may overlap.
   */
  readonly cork?: () => () => void
  /**
   * Closes the connection. The peer may see the reason, and the code if the transport can carry it. Safe to call twice.
   */
  readonly close: (reason: string, code?: CloseCode) => void
  /** True for a message port, whose other end is on this device. @internal */
  readonly isPort?: boolean
  /** A room server sets it for its clients. @internal */
  readonly intake?: Intake
}

/** Decides which messages of one connection a server has the memory for (`rooms/intake.ts`). @internal */
export interface Intake {
  /** Returns false if a message that has just arrived must be skipped. */
  readonly admit: (message: NodeMessage) => boolean
  /** Like `admit`, right before the node takes the message. Throws `DecodeError` if its data would not fit. */
  readonly admitNow: (message: NodeMessage, from: string) => boolean
  /** Returns false if a write that has waited in the node must be skipped. */
  readonly admitWrite: () => boolean
  /** Skips the writes that still wait, because an earlier one was refused. */
  readonly stop: () => void
}

/**
 * The cause of a closed connection.
 *
 * - `refused`: one peer does not accept the other.
 * - `final`: refused, and retrying will not help.
 * - `ended`: any other cause, such as a restart.
 */
export type CloseCode = 'refused' | 'final' | 'ended'

/** The callbacks through which a transport reports the events of one connection to the store. */
export interface ConnectionHandlers {
  readonly frame: (frame: Uint8Array) => void
  /**
   * Call it once, as the last event. Without a code, as from earlier releases, the store infers the code from the
   * reason.
   */
  readonly closed: (reason: string, code?: CloseCode) => void
  /** Returns true once the peer is authorized. Until then, a transport should buffer little for it. */
  readonly isAccepted?: () => boolean
  /** Reports that the connection may be dead. The store closes it within a second unless the peer responds. */
  readonly doubt?: () => void
  /** Returns true after `closed` if the connection has advanced a transfer that is not finished. @internal */
  readonly hasAdvanced?: () => boolean
  /** Passes on a datagram of the peer. Set if the connection has `sendDatagram`. */
  readonly datagram?: (datagram: Uint8Array) => void
  /** Reports whether datagrams reach the peer. Set if the connection has `sendDatagram`. */
  readonly setDatagrams?: (areWorking: boolean) => void
}

/**
 * A browser's hint about the network. It can be wrong: an offline machine still reaches itself.
 *
 * - `offline`: check the open connections.
 * - `online`: connect immediately.
 * - `visible`: the device may have slept. The page is visible again or has the focus, or the clock has jumped.
 */
export type NetworkEvent = 'offline' | 'online' | 'visible'

/** The interface that a store passes to a transport when it starts it. */
export interface TransportHost {
  /**
   * The maximum frame size in bytes. On a larger frame, close the connection, if possible before buffering the frame.
   */
  readonly frameBytesMax: number
  /** Reports a new connection, and returns the handlers for its events. */
  readonly connected: (connection: Connection) => ConnectionHandlers
  /** True if the store has `authorize`. Otherwise it accepts every peer that reaches the transport. */
  readonly isGuarded?: boolean
  /** Reports an error from an application callback that the transport called, like the store's `onError`. */
  readonly onError?: (error: unknown) => void
  /** Returns a random integer from 0 to 2^32 - 1, for jitter. */
  readonly random: () => number
  /**
   * Subscribes to the browser's network events, and returns an unsubscribe function. Undefined if there are no such
   * events.
   */
  readonly subscribeNetwork?: (listener: (event: NetworkEvent) => void) => () => void
}

/** The host of a transport between tabs. @internal */
export interface TabHost extends TransportHost {
  /** Registers a function that announces this store again, for a tab that has missed it. It ends with the transport. */
  readonly onAnnounce?: (announce: () => void) => void
}

/**
 * A source of connections to peers, for the `peers` option. It reconnects until it is stopped.
 *
 * @see docs/transports.md
 */
export interface Transport {
  /** A description for status and messages, such as `websocket ws://127.0.0.1:8080`. */
  readonly label: string
  /**
   * The store's role on every connection of this transport. Omit it between equals, such as tabs.
   *
   * - `client`: the transport connects this store to a server. Its connections have `isIncoming: false`.
   * - `server`: the transport accepts clients. Its connections have `isIncoming: true`.
   */
  readonly role?: 'client' | 'server'
  /**
   * Returns true from a `client` transport's failed attempt to connect until its next attempt starts.
   *
   * Strong and quorum operations without a deadline then fail at once. While it returns false, they wait for the
   * connection.
   */
  readonly hasFailed?: () => boolean
  /**
   * Starts listening or connecting. Resolves to a function that stops the transport and closes its connections.
   *
   * It does not wait for the first connection.
   */
  readonly start: (host: TransportHost) => Promise<() => Promise<void>>
}

/** A write to one record. An undefined value deletes the record. */
export interface RecordChange {
  readonly key: string
  readonly value: Uint8Array | undefined
}

/** An open storage: its records, and methods to write and close it. */
export interface StorageSession {
  /** The records at the time of opening, by key. The store reads them once. */
  readonly records: ReadonlyMap<string, Uint8Array>
  /**
   * The keys of damaged records, for example after a torn write.
   *
   * If writes were lost and their keys are unknown, list `recovery/lost-writes` until the store deletes that key.
   */
  readonly damaged: readonly string[]
  /**
   * A random id that survives reopening, but that no copy of the records has.
   *
   * With it, a store that closed cleanly and reopens within an hour continues as the same writer. Omit it if the
   * storage can be copied or restored from a backup, like a folder. Otherwise two stores would share one writer id.
   */
  readonly uncopiedId?: string
  /**
   * Writes a batch atomically, after all earlier writes. Resolves when the batch would survive a crash.
   *
   * After a failed write, all later writes of this session must fail too, because they may depend on it. Reopen the
   * storage to continue.
   */
  readonly write: (changes: readonly RecordChange[]) => Promise<void>
  /**
   * Signals that a strong or quorum operation is waiting for the current write. Only for storages that delay writes.
   */
  readonly hurry?: () => void
  /** Waits for pending writes and releases the lock. */
  readonly close: () => Promise<void>
  /**
   * Synchronously starts one last write and releases the lock, before the browser freezes the page.
   *
   * `changes` includes the changes of any pending write. Only for storages that run in a page.
   */
  readonly closeNow?: (changes: readonly RecordChange[]) => void
}

/**
 * Persistent storage for a store's records. Only one store can hold it at a time.
 *
 * @see docs/storage.md
 */
export interface Storage {
  readonly label: string
  /**
   * Acquires the lock and reads all records.
   *
   * If the lock is held and `whenFree` is passed, a storage that can wait resolves to a {@link WaitingForLock}. It
   * calls `whenFree` with the session once it has the lock, unless `cancel` was called.
   *
   * @throws StorageError `locked` if the lock is held and this call does not wait; `failed` if the storage cannot be
   * opened.
   */
  readonly open: (whenFree?: (session: StorageSession) => void) => Promise<StorageSession | WaitingForLock>
  /** Waits until no store holds the storage, and deletes it. Without this, `signOut` deletes only its records. */
  readonly delete?: () => Promise<void>
  /** Returns how long an operation would wait for the writes of other rooms. @internal */
  readonly queueMs?: () => number | undefined
}

/** A session that can delete its database. It keeps the lock until `close`. @internal */
export interface ErasableSession extends StorageSession {
  /** Rejects once the session is closed. */
  readonly erase: () => Promise<void>
}

/** A database of a browser, whose lock a suspended tab may keep for days. @internal */
export interface Lockable {
  readonly label: string
  /** @throws StorageError `locked` if the lock is held. */
  readonly open: () => Promise<ErasableSession>
  /** Opens the database without its lock. Resolves to undefined if it does not exist. */
  readonly openUnlocked: () => Promise<StorageSession | undefined>
}

/** The extra databases of a storage, in which tabs save while its holder is suspended. @internal */
export interface Spares {
  /** The `open` of that storage. */
  readonly belongTo: Storage['open']
  readonly main: Lockable
  readonly list: () => Promise<readonly Lockable[]>
  /** Returns a spare with a new random id. Opening it creates it. */
  readonly add: (id: string) => Lockable
  /** The labels of the spares that could not be merged. Each is reported once. */
  readonly unusable: Set<string>
}

/** A storage that may have spares. @internal */
export interface StorageWithSpares extends Storage {
  readonly spares?: Spares | undefined
}

/** A pending request for a storage that another tab or process holds. */
export interface WaitingForLock {
  readonly kind: 'waiting'
  readonly cancel: () => void
}

/** The stable code of a `StorageError`, for programs to compare. */
export type StorageErrorCode = 'closed' | 'damaged' | 'failed' | 'locked'

/**
 * Thrown when a storage cannot be opened or written. Check `code` for the cause.
 *
 * @example
 * ```ts
 * import { StorageError } from 'meldkit/store'
 *
 * const isLocked = (error: unknown) => error instanceof StorageError && error.code === 'locked'
 * isLocked(new StorageError('locked', 'Another process holds ./data.')) // => true
 * ```
 */
export class StorageError extends Error {
  override readonly name: string = 'StorageError'

  constructor(
    readonly code: StorageErrorCode,
    message: string,
    /** The error from the underlying database. */
    override readonly cause?: unknown,
  ) {
    super(message)
  }
}
