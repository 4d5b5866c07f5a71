/**
 * The interfaces of engines: external systems, such as etcd or Redis, that store or sync data instead of peers.
 *
 * Each of the three capabilities has its own interface, so using an engine for the wrong one does not compile. Engines
 * handle only keys and bytes. The `engine.ts` files in `guarantees/` define the content, and `engineLaws` in
 * `meldkit/laws` tests an engine.
 *
 * Every engine follows these rules:
 * - It is created synchronously, connects no later than its first call, and reconnects by itself.
 * - It never throws or rejects because of the network.
 * - It serves one store, which closes it. A client that the application passed in stays open.
 * - After `close`, which may be called twice, every call is `failed` and no listener is called.
 */

import { encodeUtf8 } from '../codec/utf8'
import { invariant, show } from '../core/base/error'
import type { Failed, Ok } from '../core/base/outcome'

/** The time limit of an engine call. After it, the call must resolve to `failed` or `unknown` instead of hanging. */
export interface EngineDeadline {
  readonly deadlineMs: number
}

/**
 * The outcome of a call that may have taken effect, or still may. Engines have no operation ids, so the caller reads
 * again to find out.
 */
export interface EngineUnknown {
  readonly kind: 'unknown'
  /** A human-readable explanation. */
  readonly reason: string
}

/** The outcome of an engine call: `ok`, `failed` (no effect, now or later), or `unknown`. */
export type EngineOutcome<Value> = Ok<Value> | Failed | EngineUnknown

/**
 * The maximum length of a key that a store passes to an engine, in UTF-8 bytes.
 *
 * An adapter must encode any characters that its database does not allow in keys.
 *
 * @example
 * ```ts
 * import { engineKeyBytesMax } from 'meldkit/store'
 *
 * engineKeyBytesMax // => 200
 * ```
 */
export const engineKeyBytesMax = 200

/** The value and revision of one key in an engine. */
export interface EngineEntry {
  /** Any well-formed string of 1 to {@link engineKeyBytesMax} bytes, including control characters and slashes. */
  readonly key: string
  /** The stored bytes, or undefined if the key is absent. An empty array is a value. */
  readonly value: Uint8Array | undefined
  /**
   * An opaque id of this state of the key.
   *
   * Each write creates a revision that the key never had before, even for the same value or after a delete. An absent
   * key also has a revision, which may be the same each time.
   */
  readonly revision: string
}

/** One write of a compare-and-set. It takes effect only if the key is unchanged. */
export interface EngineWrite {
  readonly key: string
  /** The revision at which the key was read. */
  readonly revision: string
  /** The new value, or undefined to delete the key. */
  readonly value: Uint8Array | undefined
}

/** The result of a compare-and-set: either all writes were applied, or none because a key had changed. */
export type EngineSwap =
  | { readonly kind: 'swapped'; readonly entries: readonly EngineEntry[] }
  | { readonly kind: 'changed' }

/**
 * A linearizable key-value engine, for `strong` fields.
 *
 * @see docs/engines.md
 */
export interface StrongEngine {
  readonly capability: 'strong'
  /** A description for status and messages, such as `etcd 127.0.0.1:2379`. */
  readonly label: string
  /** True if one compare-and-set can cover several keys. Otherwise such a call resolves to `failed`. */
  readonly isTransactional: boolean
  /** The maximum value size in bytes. A larger write resolves to `failed`. It may change after the engine connects. */
  readonly valueBytesMax: number
  /**
   * Reads keys in the order requested, including every write acknowledged before the call.
   *
   * A transactional engine reads them from one snapshot. A read has no effect, so it is never `unknown`.
   */
  readonly read: (
    keys: readonly string[],
    deadline: EngineDeadline,
  ) => Promise<Exclude<EngineOutcome<readonly EngineEntry[]>, EngineUnknown>>
  /**
   * Applies all writes or none. Resolves to `unknown` if the connection breaks or the deadline passes after sending.
   *
   * It must never retry a request that may have succeeded. The retry would mistake its own write for a conflict.
   */
  readonly compareAndSet: (
    writes: readonly EngineWrite[],
    deadline: EngineDeadline,
  ) => Promise<EngineOutcome<EngineSwap>>
  /**
   * Locks the keys, reads them, and writes the result of `make`. Only for engines with locks.
   *
   * Callers queue, so contention causes no retries. `make` may run again if nothing was written. If it returns
   * undefined, nothing is written.
   */
  readonly update?: (
    keys: readonly string[],
    make: (found: readonly EngineEntry[]) => readonly EngineWrite[] | undefined,
    deadline: EngineDeadline,
  ) => Promise<EngineOutcome<readonly EngineEntry[]>>
  /**
   * Calls `changed` with each later state of the keys, in order. Resolves to an unsubscribe function once it listens.
   *
   * It may skip only a state that a later one of the same key has replaced. It resumes after a lost connection. If it
   * cannot listen yet, it still resolves and listens as soon as it can.
   */
  readonly watch: (keys: readonly string[], changed: (entry: EngineEntry) => void) => Promise<() => void>
  /** Access to read replicas that may lag, if the engine has any. */
  readonly copies?: EngineCopies
  readonly close: () => Promise<void>
}

/** The read replicas of an engine. Each applies all changes in order, so a caller can request a minimum position. */
export interface EngineCopies {
  /** Resolves to a position that includes every write acknowledged before the call. */
  readonly position: (deadline: EngineDeadline) => Promise<Ok<EnginePosition> | Failed>
  /** Reads keys from a replica that has reached all these positions. The result includes that replica's position. */
  readonly read: (
    keys: readonly string[],
    since: readonly EnginePosition[],
    deadline: EngineDeadline,
  ) => Promise<Ok<{ readonly entries: readonly EngineEntry[]; readonly position: EnginePosition }> | Failed>
}

/** An opaque position in a stream, or in the changes of a strong engine. */
export type EnginePosition = string

/**
 * An engine with totally ordered message streams and their snapshots, for `eventual` and `causal` fields.
 *
 * @see docs/engines.md
 */
export interface RelayEngine {
  readonly capability: 'relay'
  readonly label: string
  /**
   * The maximum message size in bytes. A larger message resolves to `failed`, but snapshots may be larger.
   *
   * It may change after the engine connects.
   */
  readonly messageBytesMax: number
  /**
   * Appends a message, and resolves to `ok` once it is durable. Messages published after that come later in the stream.
   *
   * The store may resend after `unknown`, so a message can appear twice.
   *
   * @param stream Any string that is a valid key.
   * @param deadline With `isQuiet`, only the followers on this engine object need the message at once. The rest may
   * receive it later. `after` is the message that the writer has seen last. If the new message directly follows that
   * one, the outcome may have `isNext`, and the writer need not read it back. Otherwise the message is still appended.
   * An engine can ignore both hints.
   */
  readonly publish: (
    stream: string,
    message: Uint8Array,
    deadline: EngineDeadline & { readonly isQuiet?: boolean; readonly after?: RelayMark },
  ) => Promise<EngineOutcome<EnginePosition> & { readonly isNext?: boolean }>
  /**
   * Delivers each message after a position, in order and without gaps, including this engine's own.
   *
   * An undefined position starts at the beginning. It resumes after a lost connection. Resolves immediately to an
   * unsubscribe function.
   */
  readonly follow: (stream: string, after: EnginePosition | undefined, listener: RelayListener) => Promise<() => void>
  /**
   * Saves a snapshot of all messages up to a position. If an equal or later snapshot exists, it does nothing and
   * resolves to `ok`.
   *
   * The engine may then drop messages up to the previous snapshot, so a follower that keeps up sees no gap.
   */
  readonly saveSnapshot: (
    stream: string,
    snapshot: RelaySnapshot,
    deadline: EngineDeadline,
  ) => Promise<EngineOutcome<void>>
  /** Resolves to the newest snapshot, or undefined if there is none. */
  readonly loadSnapshot: (
    stream: string,
    deadline: EngineDeadline,
  ) => Promise<Exclude<EngineOutcome<RelaySnapshot | undefined>, EngineUnknown>>
  /** Read-only calls for room servers. Without them, rooms cannot be listed, or read from another process. */
  readonly inspector?: RelayInspector
  /** Frees the streams of deleted rooms, for an engine that can have only so many. It needs the `inspector`. */
  readonly remover?: RelayRemover
  readonly close: () => Promise<void>
}

/**
 * The calls with which a room server checks a relay engine, lists its rooms and reads them. None of them creates a
 * stream.
 */
export interface RelayInspector {
  /**
   * Resolves to a warning for each setting that can lose acknowledged messages.
   *
   * The outcome is `failed` if the server refuses this configuration, and `unknown` if it cannot be reached now.
   */
  readonly check: (deadline: EngineDeadline) => Promise<EngineOutcome<readonly string[]>>
  /** Resolves to the names of the streams that start with `prefix` and have had a message, in any order. */
  readonly streams: (prefix: string, deadline: EngineDeadline) => Promise<Ok<readonly string[]> | Failed>
  /** Resolves to the position of a stream's last message, or undefined if it has none. */
  readonly end: (stream: string, deadline: EngineDeadline) => Promise<Ok<EnginePosition | undefined> | Failed>
  /**
   * Reports again and again whether a stream still ends with the given message. Resolves immediately to an unsubscribe
   * function.
   *
   * It reports a loss as soon as `follow` would report a gap, and nothing while the server does not answer. A room
   * server watches the writes that it has not read back. Without this method, it reads back every write.
   */
  readonly watchEnd?: (end: RelayEnd, listener: (isSame: boolean) => void) => Promise<() => void>
}

/** Identifies a message of a stream. An engine that has lost data may reuse positions, so it compares both parts. */
export interface RelayMark {
  readonly position: EnginePosition
  /** The first bytes of the message. The writer makes sure that they identify it. */
  readonly start: Uint8Array
}

/** A stream and its last message. */
export interface RelayEnd extends RelayMark {
  readonly stream: string
}

/**
 * The calls with which a room server frees a stream. Only its last snapshot remains.
 *
 * The next `publish` starts the stream again, and its messages follow that snapshot. A follower from before the
 * snapshot gets a gap.
 */
export interface RelayRemover {
  /** Creates these streams, and all that `remove` needs. An engine without free streams can then still remove one. */
  readonly reserve: (streams: readonly string[], deadline: EngineDeadline) => Promise<EngineOutcome<void>>
  /**
   * Saves a snapshot, and removes the stream unless it has a later message.
   *
   * It may miss a message that is published meanwhile. So a writer calls `confirm` before it relies on its first
   * message after the snapshot.
   */
  readonly remove: (stream: string, last: RelaySnapshot, deadline: EngineDeadline) => Promise<EngineOutcome<void>>
  /**
   * Waits for the removals that have started. Resolves to true if none of them can take the message at this position
   * any more, and to false if one has taken it.
   */
  readonly confirm: (
    stream: string,
    position: EnginePosition,
    deadline: EngineDeadline,
  ) => Promise<Ok<boolean> | Failed>
}

/** The callbacks of a stream follower. */
export interface RelayListener {
  /** Called for each message. The next call waits until this one returns or its promise resolves (backpressure). */
  readonly message: (message: Uint8Array, position: EnginePosition) => void | Promise<void>
  /**
   * Called last if the next messages were dropped after a snapshot, or lost. Load the snapshot, if any, and call
   * `follow` again.
   */
  readonly gap: () => void
  /** Called with the state of the connection to the engine, and the reason if it is down. */
  readonly connected: (isConnected: boolean, reason?: string) => void
}

/** The state of a stream up to a position. */
export interface RelaySnapshot {
  readonly bytes: Uint8Array
  readonly upTo: EnginePosition
}

/**
 * A best-effort, in-memory engine for `weak` fields. An unreachable server causes a cache miss, never an error.
 *
 * @see docs/engines.md
 */
export interface CacheEngine {
  readonly capability: 'cache'
  readonly label: string
  /** The maximum value size in bytes. A larger value is not stored. */
  readonly valueBytesMax: number
  /** Resolves to the value, or undefined if the key is absent, has expired, or the server does not respond in time. */
  readonly get: (key: string, deadline: EngineDeadline) => Promise<Uint8Array | undefined>
  /**
   * Replaces a value with a function of it. The function may run several times, and the write may be lost.
   *
   * The key expires `expireMs` after its last update, up to a second late.
   */
  readonly update: (
    key: string,
    change: (before: Uint8Array | undefined) => Uint8Array,
    expireMs: number,
    deadline: EngineDeadline,
  ) => Promise<void>
  /** Calls `changed` when a key is updated. Without this method, the store polls. */
  readonly listen?: (keys: readonly string[], changed: (key: string, value: Uint8Array) => void) => Promise<() => void>
  readonly close: () => Promise<void>
}

/**
 * The engines of a store, by role. Fields without an engine sync through peers.
 *
 * @see docs/engines.md
 */
export interface Engines {
  /** Stores `strong` fields. */
  readonly strong?: StrongEngine
  /** Syncs `eventual`, `causal`, `session` and `bounded` fields, in addition to peers or instead of them. */
  readonly relay?: RelayEngine
  /** Syncs `weak` fields, in addition to peers or instead of them. */
  readonly cache?: CacheEngine
}

/**
 * The key or stream of a part of a store's data.
 *
 * @throws InvariantError `argument` when the names together are longer than engines take.
 */
export function engineName(store: string, part: 'strong' | 'stream' | 'weak', name = ''): string {
  const key = name === '' ? `${store}/${part}` : `${store}/${part}/${name}`
  invariant(
    encodeUtf8(key).length <= engineKeyBytesMax,
    'argument',
    () =>
      `Engine: the store name and the field name can have at most ${engineKeyBytesMax - 10} bytes together, ` +
      `got ${show(key)}. Shorten one of them.`,
  )
  return key
}

/**
 * Batching and snapshot options of a relay engine's stream.
 *
 * A single change is sent immediately, and further ones are batched. After a snapshot, the engine drops everything
 * before the previous one. Stores do not read a change above 64 MiB unless their `limits` allow it.
 */
export interface RelayOptions {
  /**
   * The time for which changes are batched, in milliseconds. It grows up to tenfold above 20 changes per millisecond.
   * Default: 5.
   */
  readonly gatherMs?: number
  /**
   * The bytes of messages after which a snapshot is written, but at least twice the size of the last snapshot. Default:
   * 1 MiB.
   */
  readonly snapshotBytes?: number
  /** The number of messages after which a snapshot is written. Default: 2,000. */
  readonly snapshotMessages?: number
}
