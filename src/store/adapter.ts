/**
 * What a transport and a storage must offer: the interfaces behind which each adapter is one file.
 *
 * Left out: what the bytes mean. A transport carries frames and tells when a way to somebody opens and closes; a storage keeps
 * records and says when they are safe. Neither knows of replicas.
 */

/** One way to one peer, as a transport gives it. Ordered while it lasts; whatever is under way when it closes may be lost. */
export interface Connection {
  /** For people and for `authorize`: an address, a channel's name. */
  readonly label: string
  /** What the transport knows of the other side, such as the headers of its request; for `authorize`. */
  readonly info: Readonly<Record<string, unknown>>
  /**
   * True if the peer is a client that connected to this store, false if it is a server that this store connected to. Left out where
   * neither is a server, as between tabs.
   */
  readonly isIncoming?: boolean
  /** The name of the store on this connection, in place of the option `store`. Clients of a room may use either of two. */
  readonly storeName?: string
  /** Takes a frame of at most `frameBytesMax` bytes. Ignored once closed. */
  readonly send: (frame: Uint8Array) => void
  /** Bytes taken and not yet handed to the network: who sends waits while there are too many. */
  readonly bufferedBytes: () => number
  /** Stops taking frames in from the network, and goes on. Missing where the platform has no way to say so, as in browsers. */
  readonly setReading?: (isReading: boolean) => void
  /** Closes for a reason that the other side may be shown, with the code if the transport can carry it. Safe to call twice. */
  readonly close: (reason: string, code?: CloseCode) => void
}

/**
 * Why a connection is over: `refused` if one of the two does not accept the other, `final` if retrying will not change that, `ended` for
 * all else, such as a restart.
 */
export type CloseCode = 'refused' | 'final' | 'ended'

/** What the shell does with a connection. */
export interface ConnectionHandlers {
  readonly frame: (frame: Uint8Array) => void
  /** Called once; nothing follows. Without a code, as from earlier releases, the store judges by the reason. */
  readonly closed: (reason: string, code?: CloseCode) => void
  /** Returns whether the peer was let in. Until then it is a stranger, for whom a transport should hold little. */
  readonly isAccepted?: () => boolean
  /** The connection may be dead: it is closed within a second, unless the peer answers. */
  readonly doubt?: () => void
}

/**
 * What a browser tells of the network. It can be wrong: a machine without a network still reaches itself. So `offline` is a reason to
 * doubt connections, and `online` one to connect at once. `visible`: somebody looks at the page again, perhaps after a sleep.
 */
export type NetworkEvent = 'offline' | 'online' | 'visible'

/** What a transport tells the shell. */
export interface TransportHost {
  /** The largest frame that may come; a transport closes the connection on a larger one before it is in memory, if it can. */
  readonly frameBytesMax: number
  /** A way to somebody is open. */
  readonly connected: (connection: Connection) => ConnectionHandlers
  /** Whether the store has `authorize`. Without it everybody who reaches the transport is let in. */
  readonly isGuarded?: boolean
  /** Receives errors of the application's own functions that a transport calls, as `onError` of the store does. */
  readonly onError?: (error: unknown) => void
  /** A random whole number from 0 to 2^32 - 1, for jitter. */
  readonly random: () => number
  /** Calls `listener` with what the browser tells of the network; returns an unsubscribe function. Missing where nobody tells. */
  readonly subscribeNetwork?: (listener: (event: NetworkEvent) => void) => () => void
}

/** Makes connections for as long as it runs, again after they were lost. */
export interface Transport {
  /** What it is, for status and messages: `websocket ws://127.0.0.1:8080`. */
  readonly label: string
  /** Begins; resolves once it listens or has begun to try. The function given back ends it and all its connections. */
  readonly start: (host: TransportHost) => Promise<() => Promise<void>>
}

/** One change of a record; undefined deletes it. */
export interface RecordChange {
  readonly key: string
  readonly value: Uint8Array | undefined
}

/** What an open storage holds, and how it is changed. */
export interface StorageSession {
  /** What was there when it was opened, by key. Read once. */
  readonly records: ReadonlyMap<string, Uint8Array>
  /** Keys whose record is damaged, as after a torn write. */
  readonly damaged: readonly string[]
  /**
   * A random id that stays the same when the storage is opened again, and that no copy of the records has. With it, a store that was closed
   * cleanly goes on as the same writer when it is opened again within an hour. Left out by storages that can be copied or restored from a backup, such as
   * folders: two stores would write as one.
   */
  readonly uncopiedId?: string
  /**
   * All or nothing, and after every write that was asked for before; resolves when a crash cannot take it back. When one fails,
   * all later ones of this session fail as well, since they may build on it: open the storage again.
   */
  readonly write: (changes: readonly RecordChange[]) => Promise<void>
  /** For storages that delay writes: an operation on strong or quorum data waits for the write under way. */
  readonly hurry?: () => void
  /** Waits for writes under way and gives the lock back. */
  readonly close: () => Promise<void>
  /**
   * Asks for one last write and gives the lock back, all before it returns: the page is frozen next, and others wait for the lock. The
   * changes include those of a write under way. Left out by storages that no page uses.
   */
  readonly closeNow?: (changes: readonly RecordChange[]) => void
}

/** Where a store's records live. One holder at a time. */
export interface Storage {
  readonly label: string
  /**
   * Takes the lock and reads everything. When another holds the lock: with `whenFree`, a storage that can wait gives a
   * {@link WaitingForLock}, and calls `whenFree` with the session once it has the lock, unless `cancel` was called before.
   *
   * @throws StorageError `locked` when another holds the lock and this does not wait for it; `failed` when there is no way in.
   */
  readonly open: (whenFree?: (session: StorageSession) => void) => Promise<StorageSession | WaitingForLock>
}

/** Another tab or process holds the storage, and this one has asked for it. */
export interface WaitingForLock {
  readonly kind: 'waiting'
  readonly cancel: () => void
}

/** Why a storage does not serve, as a literal that programs may compare. */
export type StorageErrorCode = 'closed' | 'damaged' | 'failed' | 'locked'

/** What `open` and `write` of a storage reject with: what happened, to which storage, and what to do. */
export class StorageError extends Error {
  override readonly name: string = 'StorageError'

  constructor(
    readonly code: StorageErrorCode,
    message: string,
    /** What the storage below said. */
    override readonly cause?: unknown,
  ) {
    super(message)
  }
}
