/** The public types of `buckets`. */

import type { Duration } from '../core/base/duration'
import type { Failed, Ok, OperationId, Unknown } from '../core/base/outcome'
import type { KvPage } from '../quorum/kv/backend'
import type { KvListOptions, QuorumKvOptions } from '../quorum/kv/client'
import type { AbortSignalLike, RunOutcome } from '../quorum/protocols/run-operation'
import type { Eventual } from '../schema/fields/eventual'
import type { Quorum } from '../schema/fields/quorum'
import type { Strong } from '../schema/fields/strong'
import type { AnyCausalCrdt, AnyCrdt, Edit, Value } from '../types/contract'
import type { BucketLevel } from './core/bucket'

/** The buckets by name, each with the guarantee and the data type of its keys. */
export interface BucketSchema {
  readonly [name: string]: Eventual<AnyCausalCrdt> | Quorum<AnyCausalCrdt> | Strong<AnyCrdt>
}

/** Options of `buckets`. */
export interface BucketsOptions<S extends BucketSchema = BucketSchema>
  extends Pick<QuorumKvOptions, 'observer' | 'random' | 'sleep'> {
  /** For eventual and quorum buckets: the time without a change after which a key is deleted. Default: never. */
  readonly expire?: { readonly [Name in keyof S]?: S[Name] extends Strong<AnyCrdt> ? never : Duration }
  /** How long `repair` keeps deleted keys. No backup or resumed call may be older. Default: `'1d'`. */
  readonly grace?: Duration
  /** The time limit of each call. Default: `'5s'`. */
  readonly deadline?: Duration
  /** How long a call at level one waits for the first server before it asks all. Default: `'100ms'`. */
  readonly patience?: Duration
  /** The size in bytes that a change may give a value, both stored and as JSON. Default: 262,144 (256 KiB). */
  readonly sizeMax?: number
  /** Returns the wall-clock time in milliseconds. Expiry uses the servers' clocks instead. Default: `Date.now`. */
  readonly now?: () => number
  /** Returns an id that must never repeat, even in another process. Default: 96 random bits. */
  readonly newId?: () => string
}

/** Options of one call on a bucket. */
export interface BucketCallOptions {
  /**
   * A read may use any level, and a change may raise its bucket's. Strong buckets use a majority at any level.
   * Default: `'one'` for `eventual`, and the declared sizes for `quorum`.
   */
  readonly level?: BucketLevel | undefined
  /** The time limit of this call. Default: the `deadline` of `buckets`. */
  readonly deadline?: Duration | undefined
  /** Ends the call early, as `failed` or `unknown`. */
  readonly signal?: AbortSignalLike | undefined
}

/** Options of `change` and `delete`. */
export interface BucketChangeOptions extends BucketCallOptions {
  /** The `operation` of an `unknown` outcome, from any process. Resumes that call, without applying it twice. */
  readonly operation?: OperationId | undefined
}

/** Options of `list`. The deadline applies to each request and key, not to the whole page. */
export interface BucketListOptions extends Pick<KvListOptions, 'prefix' | 'limit' | 'cursor'>, BucketCallOptions {}

/** The outcome of a call on one key: `ok`, `failed` or `unknown`. */
export type BucketOutcome<Success> = (Success | Failed | Unknown) & {
  /** The last error of each server whose request failed, by name. Absent if none had failed by the outcome. */
  readonly errors?: Readonly<Record<string, unknown>>
  /**
   * Resolves when copying to the other servers has ended. Await it if your process freezes after its response. A strong
   * key needs no more than the majority that has it, so there it resolves at once.
   */
  readonly done: Promise<void>
}

/** A successful change. Its `value` is the key's value after it. */
export interface BucketChange<V, Result> extends Ok<V | undefined> {
  /**
   * The recipe's return value. It is absent if another instance applied the change and this one resumed it. `value`
   * may then include later changes.
   */
  readonly result?: Result
}

/**
 * The keys of one bucket. A key is any well-formed string. An invalid argument rejects the call and changes nothing.
 *
 * @see docs/buckets.md
 */
export interface Bucket<T extends AnyCrdt> {
  /** Reads a key, whose value is `undefined` if it has none. The outcome is never `unknown`. */
  readonly read: (key: string, options?: BucketCallOptions) => Promise<BucketOutcome<Ok<Value<T> | undefined>>>
  /**
   * Edits a key, and creates it if it is missing. If the recipe throws, the outcome is `failed`.
   *
   * @param recipe Receives the type's mutators and the current value. It must be synchronous and pure, because it may
   * be called several times. At most one of those calls takes effect.
   */
  readonly change: <Result>(
    key: string,
    recipe: (edit: Edit<T>, value: Value<T> | undefined) => Result,
    options?: BucketChangeOptions,
  ) => Promise<BucketOutcome<BucketChange<Value<T>, Result>>>
  /** Deletes a key. `result` is the value that it removed. Outside strong buckets, concurrent additions stay. */
  readonly delete: (
    key: string,
    options?: BucketChangeOptions,
  ) => Promise<BucketOutcome<BucketChange<Value<T>, Value<T> | undefined>>>
  /**
   * Lists one page of the keys that have a value, in ascending order. Continue until `cursor` is `undefined`.
   *
   * @remarks
   * It scans all keys of the servers, so use it for maintenance. One scan serves the pages of 50,000 keys, if the same
   * instance requests each within a minute.
   */
  readonly list: (options?: BucketListOptions) => Promise<RunOutcome<KvPage>>
}

/** The progress of one run of `repair`, in keys. */
export interface RepairCounts {
  /** Keys that it has looked at. */
  readonly checked: number
  /** Keys that it copied to a server that lacked changes. */
  readonly copied: number
  /** Keys that it deleted because they had expired. */
  readonly expired: number
  /** Deleted keys that still take space until a later run. */
  readonly waiting: number
  /** Deleted keys that it removed from all servers. */
  readonly removed: number
  /** Keys that it could not repair on all servers. */
  readonly failed: number
}

/** Options of `repair`. The deadline applies to each request and key, not to the whole run. */
export interface RepairOptions extends Omit<BucketCallOptions, 'level'> {
  /** Called with the counts so far, after every 1,000 keys and at the end. */
  readonly onProgress?: (counts: RepairCounts) => void
}

/** The result of `buckets`: one `Bucket` for each name of the schema, and `repair`. */
export type Buckets<S extends BucketSchema> = { readonly [Name in keyof S]: Bucket<S[Name]['type']> } & {
  /**
   * Makes all servers agree, and frees deleted and expired keys. Run it from a scheduler; runs may overlap.
   *
   * It is `ok` if it reached all keys on all servers. Otherwise it is `failed`, and keeps what it could repair.
   *
   * @see docs/buckets.md#repair
   */
  readonly repair: (options?: RepairOptions) => Promise<RunOutcome<RepairCounts>>
}
