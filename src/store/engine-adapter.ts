/**
 * What an engine must offer: a system that exists, such as etcd or Redis, in place of a store's own peers.
 *
 * An engine has one or more of three capabilities, each an interface of its own, so that asking one for more than it can give does
 * not compile. Engines know keys and bytes only. Left out: what a store keeps in them (`guarantees/strong/engine.ts`, `guarantees/eventual/engine.ts`,
 * `guarantees/weak/engine.ts`), and the proof that an engine keeps its word (`engineLaws` in `meldkit/laws`).
 *
 * What holds for all of them: an engine is made without waiting, and connects when it is first asked or before, again and again. It
 * never throws or rejects because of the network. It serves one store, which closes it; a client that was given to it ready made is
 * left open. After `close`, which may be called twice, everything is `failed` and no listener is called.
 */
import { invariant, show } from '../core/base/error'
import type { Failed, Ok } from '../core/base/outcome'

/** How long an engine may take. Whatever it has not answered by then is `failed` or `unknown`, never a call that hangs. */
export interface EngineDeadline {
  readonly deadlineMs: number
}

/** It may have happened, or may still happen. Engines name no operations: who asked finds out by reading again. */
export interface EngineUnknown {
  readonly kind: 'unknown'
  /** A sentence for people. */
  readonly reason: string
}

/** What came of asking an engine: done, certainly without any effect ever, or nobody here can say. */
export type EngineOutcome<Value> = Ok<Value> | Failed | EngineUnknown

/** The longest key that a store uses, in bytes of UTF-8. What its system does not take in a key, an adapter encodes. */
export const engineKeyBytesMax = 200

/** What an engine holds under a key. */
export interface EngineEntry {
  /** Any well-formed text of 1 to {@link engineKeyBytesMax} bytes, control characters and slashes included. */
  readonly key: string
  /** Undefined when there is nothing. No bytes are a value, too. */
  readonly value: Uint8Array | undefined
  /**
   * Names this state of the key; opaque. Each write gives the key another one, never one that it had before, also when the value is the
   * same or the key was deleted in between. Absence has one, too, which may be the same each time.
   */
  readonly revision: string
}

/** One write of a compare-and-set: takes effect only if the key is still as it was. */
export interface EngineWrite {
  readonly key: string
  /** As the key was read. */
  readonly revision: string
  /** Undefined deletes. */
  readonly value: Uint8Array | undefined
}

/** What came of a compare-and-set that was answered: all writes, or none since a key had changed. */
export type EngineSwap =
  | { readonly kind: 'swapped'; readonly entries: readonly EngineEntry[] }
  | { readonly kind: 'changed' }

/** One copy of each key, linearizable: for `strong` data. */
export interface StrongEngine {
  readonly capability: 'strong'
  /** What it is, for status and messages: `etcd 127.0.0.1:2379`. */
  readonly label: string
  /** Whether one compare-and-set may concern several keys. If not, more than one is `failed`. */
  readonly isTransactional: boolean
  /** The largest value that it takes; a larger one is `failed`. It may change once the engine knows its server. */
  readonly valueBytesMax: number
  /**
   * The keys as they are, in the order in which they were named: all that was answered before the call is in it, and of a transactional
   * engine they are of one moment. `ok` or `failed`, since a read has no effect.
   */
  readonly read: (
    keys: readonly string[],
    deadline: EngineDeadline,
  ) => Promise<Exclude<EngineOutcome<readonly EngineEntry[]>, EngineUnknown>>
  /**
   * All writes or none. `unknown` when the connection broke or the time was over after it was sent. It never tries again by itself what
   * may have been done: that would find its own write, and call it somebody else's.
   */
  readonly compareAndSet: (
    writes: readonly EngineWrite[],
    deadline: EngineDeadline,
  ) => Promise<EngineOutcome<EngineSwap>>
  /**
   * For engines that can lock: reads the keys, writes what `make` returns, and lets nobody else between. Those who ask wait in line, so
   * nobody has to try again where many change one key. `make` may be called again when nothing was written; undefined writes nothing.
   */
  readonly update?: (
    keys: readonly string[],
    make: (found: readonly EngineEntry[]) => readonly EngineWrite[] | undefined,
    deadline: EngineDeadline,
  ) => Promise<EngineOutcome<readonly EngineEntry[]>>
  /**
   * Calls `changed` with each state that a key takes after the call, none left out but those that a later one of the same key has
   * replaced, in order, and after a lost connection again from where it stood. Gives back what ends it, once it listens; when it cannot
   * listen yet, it resolves all the same, and listens as soon as it can.
   */
  readonly watch: (keys: readonly string[], changed: (entry: EngineEntry) => void) => Promise<() => void>
  /** Where there are copies that may be read although they lag behind. */
  readonly copies?: EngineCopies
  readonly close: () => Promise<void>
}

/** Copies of an engine's data, each of which takes over all changes in their order: for reads of who knows what it has seen. */
export interface EngineCopies {
  /** A position that has everything that was answered before the call. */
  readonly position: (deadline: EngineDeadline) => Promise<Ok<EnginePosition> | Failed>
  /** The keys as some copy has them that holds everything up to each of these positions, and up to where it holds everything. */
  readonly read: (
    keys: readonly string[],
    since: readonly EnginePosition[],
    deadline: EngineDeadline,
  ) => Promise<Ok<{ readonly entries: readonly EngineEntry[]; readonly position: EnginePosition }> | Failed>
}

/** A place in a stream, or in the changes of a strong engine: opaque text. */
export type EnginePosition = string

/** One stream of messages that all follow in the same order, and a snapshot of its beginning: for `eventual` and `causal` data. */
export interface RelayEngine {
  readonly capability: 'relay'
  readonly label: string
  /** The largest message that it takes; a larger one is `failed`. It may change once the engine knows its server. Snapshots may be larger. */
  readonly messageBytesMax: number
  /**
   * Appends a message; `ok` when it will not be lost. May be sent again after `unknown`: messages may come twice. Whatever is published
   * after the answer comes later in the stream.
   *
   * @param stream any text that may be a key.
   */
  readonly publish: (
    stream: string,
    message: Uint8Array,
    deadline: EngineDeadline,
  ) => Promise<EngineOutcome<EnginePosition>>
  /**
   * Gives the listener each message after a position, in order, without gaps, those of this engine's own `publish` included; from the
   * beginning if it is undefined. Goes on by itself after a lost connection. Resolves at once, with what ends it.
   */
  readonly follow: (stream: string, after: EnginePosition | undefined, listener: RelayListener) => Promise<() => void>
  /**
   * Keeps a snapshot that holds all messages up to a position, and may then drop those up to the snapshot before it, so that who follows
   * closely has no gap. Ignored, and `ok`, when one of the same or a later position is there.
   */
  readonly saveSnapshot: (
    stream: string,
    snapshot: RelaySnapshot,
    deadline: EngineDeadline,
  ) => Promise<EngineOutcome<void>>
  /** The newest snapshot, undefined when there is none. */
  readonly loadSnapshot: (
    stream: string,
    deadline: EngineDeadline,
  ) => Promise<Exclude<EngineOutcome<RelaySnapshot | undefined>, EngineUnknown>>
  readonly close: () => Promise<void>
}

/** What follows a stream. */
export interface RelayListener {
  /** The next message is given when this has returned, or its promise is fulfilled, so that nothing piles up here. */
  readonly message: (message: Uint8Array, position: EnginePosition) => void | Promise<void>
  /**
   * What comes next was dropped by the engine, so a newer snapshot is there; or the engine has lost part of the stream. Nothing follows:
   * load the snapshot, if there is one, and follow anew.
   */
  readonly gap: () => void
  /** Whether the engine can be reached now, and if not, why; for status. */
  readonly connected: (isConnected: boolean, reason?: string) => void
}

/** A state of all that a stream said up to a position. */
export interface RelaySnapshot {
  readonly bytes: Uint8Array
  readonly upTo: EnginePosition
}

/** Best effort, in memory: for `weak` data. A lost server is a miss, never an error in the application's way. */
export interface CacheEngine {
  readonly capability: 'cache'
  readonly label: string
  /** The largest value that it takes; a larger one is not kept. */
  readonly valueBytesMax: number
  /** Undefined when nothing is there, it has expired, or nobody answered in time. */
  readonly get: (key: string, deadline: EngineDeadline) => Promise<Uint8Array | undefined>
  /**
   * Replaces what is there by a function of it, which may be called several times; may be lost. What is there goes by itself `expireMs`
   * after the last update, up to a second later.
   */
  readonly update: (
    key: string,
    change: (before: Uint8Array | undefined) => Uint8Array,
    expireMs: number,
    deadline: EngineDeadline,
  ) => Promise<void>
  /** Where the engine tells by itself: calls `changed` when somebody has updated a key. Else it is asked now and then. */
  readonly listen?: (keys: readonly string[], changed: (key: string, value: Uint8Array) => void) => Promise<() => void>
  readonly close: () => Promise<void>
}

/** The engines of a store: each class of data goes to the one that can keep its guarantee, the others stay with the peers. */
export interface Engines {
  /** Keeps `strong` data. */
  readonly strong?: StrongEngine
  /** Brings `eventual`, `causal`, `session` and `bounded` data to others, beside the peers or in their place. */
  readonly relay?: RelayEngine
  /** Brings `weak` data to others, beside the peers or in their place. */
  readonly cache?: CacheEngine
}

/**
 * The key or stream of a part of a store's data.
 *
 * @throws InvariantError `argument` when the names together are longer than engines take.
 */
export function engineName(store: string, part: 'strong' | 'stream' | 'weak', name = ''): string {
  const key = name === '' ? `${store}/${part}` : `${store}/${part}/${name}`
  invariant(utf8Length(key) <= engineKeyBytesMax, 'argument', () => {
    return `Engine: the name of the store and that of the datum have at most ${engineKeyBytesMax - 10} bytes together, got ${show(key)}. Give one of them a shorter name.`
  })
  return key
}

function utf8Length(text: string): number {
  let length = 0
  for (const character of text) {
    const code = character.codePointAt(0) as number
    length += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4
  }
  return length
}
