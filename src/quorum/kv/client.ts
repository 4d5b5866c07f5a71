/** The methods of `quorumKv`: argument checks, deadlines, outcomes, and retries of `unknown` calls. */

import { isWellFormed } from '../../clocks/replica-id'
import type { Json } from '../../codec/value'
import type { AdmissionObserver } from '../../core/base/admission'
import { type Duration, duration } from '../../core/base/duration'
import { invariant, show } from '../../core/base/error'
import { escapeControls } from '../../core/base/log-text'
import { failed, type OperationId, ok, operationId, unknown } from '../../core/base/outcome'
import { type AbortSignalLike, type RunOutcome, withErrors } from '../protocols/run-operation'
import { checkThat, checkWhole } from '../systems/checks'
import { quorumMembersMax } from '../systems/quorums'
import { majorityOf } from '../systems/standard'
import { checkDistinct, deferred, type KvBackend, type KvPage } from './backend'
import { type BatchCall, type Verdict, writersMax } from './batch'
import { type Cluster, newCluster } from './cluster'
import { type KeyQueue, keyQueue, type QueuedCall } from './key-queue'
import { type KvRange, listOf } from './list'
import { markersOf } from './markers'
import { type KvPurged, purge } from './purge'
import { decodeValue, encodeValue } from './record'
import { repair } from './repair'
import { checkScannable, scanOf } from './scan'
import { abortedReason, limitsOfCall, messageOf, reasonOf, type StepLimits } from './steps'

/** Options of `quorumKv`. All clients of the same servers must use the same `read` and `write`. */
export interface QuorumKvOptions {
  /** The size of a read quorum. `read + write` must exceed the number of backends. Default: a majority. */
  readonly read?: number
  /** The number of backends that store a write before it is `ok`. Default: a majority. */
  readonly write?: number
  /** The expected number of backends, as in a result of `planQuorum`. Any other number is an error. */
  readonly n?: number
  /** The old names of servers that were replaced or renamed under an earlier release, if a failure asks for them. */
  readonly formerNames?: readonly string[]
  /**
   * The time limit of each call. Default: `'10s'`.
   *
   * For full throughput during overload, the deadline of writes should be at least 16 round trips.
   */
  readonly deadline?: Duration
  /** Receives the numbers of waiting and refused calls. Pass `telemetry()` to export them as metrics. */
  readonly observer?: AdmissionObserver
  /** Returns the wall-clock time in milliseconds. It affects only fairness and pacing. Default: `Date.now`. */
  readonly now?: () => number
  /** Returns a number from 0 up to but not including 1, for backoff. Default: `Math.random`. */
  readonly random?: () => number
  /** Resolves after `ms` milliseconds, and should clear its timer when `over` settles. Default: uses `setTimeout`. */
  readonly sleep?: (ms: number, over: Promise<void>) => Promise<unknown>
  /** Returns the client's id, which must never repeat, even after a restart. Default: 96 random bits. */
  readonly newId?: () => string
}

/** Options of one call of a `QuorumKv`. */
export interface KvCallOptions {
  /** The time limit of this call. Default: the `deadline` of `quorumKv`. */
  readonly deadline?: Duration
  /** Ends the call early, as `failed` or `unknown`. */
  readonly signal?: AbortSignalLike
  /**
   * The `operation` of an `unknown` outcome from this client. Resumes that call, without applying it twice.
   *
   * Only the same `quorumKv` instance can resume a call, and it remembers its last 10,000 unknown calls. A key
   * remembers the last 128 instances that wrote it. After more, the call stays `unknown` and is never applied again.
   */
  readonly operation?: OperationId | undefined
}

/**
 * A linearizable key-value store over several servers.
 *
 * A key is any well-formed string. A value is JSON, with `Uint8Array` and `Date` at any depth, and is returned frozen.
 * An invalid argument rejects the call and changes nothing.
 */
export interface QuorumKv<Value = Json> {
  /** Reads a key, whose value is `undefined` if it has none. The outcome is never `unknown`. */
  readonly get: (key: string, options?: Omit<KvCallOptions, 'operation'>) => Promise<RunOutcome<Value | undefined>>
  /** Sets a key. The outcome has the stored value. */
  readonly put: (key: string, value: Value, options?: KvCallOptions) => Promise<RunOutcome<Value>>
  /** Deletes a key. The outcome's value is true if the key had a value. */
  readonly delete: (key: string, options?: KvCallOptions) => Promise<RunOutcome<boolean>>
  /**
   * Atomically replaces a key's value with the result of a pure function, which may be called several times.
   *
   * The outcome has the new value. Return `undefined` to delete the key. If the function throws, it is `failed`.
   *
   * @remarks
   * The function must be synchronous. If the outcome is `ok`, the change was applied exactly once.
   */
  readonly update: <Next extends Value | undefined>(
    key: string,
    change: (value: Value | undefined) => Next,
    options?: KvCallOptions,
  ) => Promise<RunOutcome<Next>>
  /**
   * Copies the keys to the servers that were emptied, which then count for new keys again. The outcome has their names.
   *
   * `keys` must include every key that was ever written or deleted. All servers must be up. The deadline is per key.
   *
   * @see docs/quorums.md#a-server-that-lost-its-data
   */
  readonly repair: (
    keys: Iterable<string> | AsyncIterable<string>,
    options?: Omit<KvCallOptions, 'operation'>,
  ) => Promise<RunOutcome<readonly string[]>>
}

/** Options of `list`. The deadline applies to each request and key, not to the whole page. */
export interface KvListOptions extends KvRange, Omit<KvCallOptions, 'operation'> {}

/** A `QuorumKv` that also finds its own keys. */
export interface ListableQuorumKv<Value = Json> extends QuorumKv<Value> {
  /**
   * Lists one page of the keys that have a value, in ascending order.
   *
   * @remarks
   * The order is that of JavaScript's `sort()`. Any client can continue with a cursor, or retry a failed page with it.
   *
   * A listing needs the same quorum as `get`. A key that has a value from the first page to the last appears exactly
   * once. One that is created or deleted meanwhile may or may not appear.
   *
   * The deadline applies to each request and key; pass a `signal` to limit the total.
   *
   * One scan serves the pages of 50,000 keys, if the same instance requests each within a minute. An instance runs
   * eight scans at a time, and keeps the results of eight.
   *
   * @see docs/quorums.md#listing-keys
   */
  readonly list: (options?: KvListOptions) => Promise<RunOutcome<KvPage>>
  /**
   * Copies all keys to the servers that were emptied or replaced. The outcome has their names.
   *
   * All servers must be up, and the deadline is per key. Pass the keys only if your backends have no `scanKeys`.
   *
   * @remarks
   * It copies 32 keys at a time, including deletions.
   *
   * If you read the keys from a server yourself, note how they are stored. A user's key that starts with `~` is stored
   * with a second `~`. Other stored keys that start with `~` are internal.
   *
   * @see docs/quorums.md#a-server-that-lost-its-data
   */
  readonly repair: (
    keysOrOptions?: Iterable<string> | AsyncIterable<string> | Omit<KvCallOptions, 'operation'>,
    options?: Omit<KvCallOptions, 'operation'>,
  ) => Promise<RunOutcome<readonly string[]>>
}

/** Options of `purge`. The deadline applies to each request, not to the whole run. */
export interface KvPurgeOptions extends Omit<KvCallOptions, 'operation'> {
  /** The wait before each of the two steps. No call may take longer, including its resumptions. Default: `'1d'`. */
  readonly grace?: Duration
}

/** The store that `quorumKv` returns: a `ListableQuorumKv` that also frees the space of deleted keys. */
export interface PurgeableQuorumKv<Value = Json> extends ListableQuorumKv<Value> {
  /**
   * Removes the records of deleted keys from the servers. Call it regularly, from any process.
   *
   * @remarks
   * Three runs, each more than `grace` apart, remove a key. A fourth removes the note that timed them.
   *
   * All servers must be up, and an emptied one needs `repair` first. Other clients and other runs can keep working.
   *
   * @see docs/quorums.md#removing-deleted-keys
   */
  readonly purge: (options?: KvPurgeOptions) => Promise<RunOutcome<KvPurged>>
}

/** The clock, timers and randomness of the platform. */
export type KvPlatform = Required<Pick<QuorumKvOptions, 'now' | 'random' | 'sleep' | 'newId'>>

type Method = keyof QuorumKv

interface Call extends QueuedCall {
  readonly id: OperationId
  readonly method: Method
  readonly key: string
  /** The outcome, once it can no longer change. */
  final?: RunOutcome<unknown>
  /** Present while the call is in its queue. */
  running?: { readonly outcome: Promise<RunOutcome<unknown>>; readonly end: (as: RunOutcome<unknown>) => void }
}

/** The number of `unknown` calls that a client can resume. */
const resumableMax = 10_000

export function kvClient<Value>(
  backends: Readonly<Record<string, KvBackend>>,
  options: QuorumKvOptions,
  defaults: KvPlatform,
  rowsMax?: number,
): PurgeableQuorumKv<Value> {
  const cluster = clusterOf(backends, options, defaults, rowsMax)
  /** A copy, so that `purge` uses the same servers even if the caller changes the object. */
  const given = { ...backends }
  const defaultDeadlineMs = deadlineOf(options.deadline ?? '10s')
  const queues = new Map<string, KeyQueue>()
  const resumable = new Map<OperationId, Call>()
  const markers = markersOf(cluster)
  /** The keys and servers that are being healed in the background. */
  const healing = new Set<string>()
  const scan = scanOf(cluster, markers)
  const list = listOf('quorumKv', cluster)

  function limitsOf({ deadline = defaultDeadlineMs, signal }: KvCallOptions = {}): StepLimits {
    return limitsOfCall(given, deadlineOf(deadline), signal)
  }

  function newCall(method: Method, key: string, change: BatchCall['change'], heals?: string): Call {
    const call: Call = {
      id: operationId(cluster.writer, cluster.nextNumber()),
      method,
      key,
      change,
      heals,
      isRead: method === 'get' || method === 'repair',
      verdicts: new Map(),
      firstPlace: Infinity,
      wallMs: 0,
      sinceMs: 0,
      deadlineAtMs: 0,
      hasWaited: false,
      misses: 0,
      errors: new Map(),
      settle(verdict, by) {
        call.final = described(outcomeOf(call, verdict, by, rowsMax), outcome => withErrors(outcome, call.errors))
        queues.get(key)?.remove(call)
        call.running?.end(call.final)
      },
      giveUp(given) {
        const isInDoubt = queues.get(key)?.remove(call) === true
        const cause = given === abortedReason ? given : (markers.members.refusal() ?? given)
        const outcome = described(isInDoubt ? unknown(call.id, cause) : failed(cause), bare =>
          withErrors({ ...bare, reason: reasonOf(cause, call.errors) }, call.errors),
        )
        call.running?.end(outcome)
      },
    }
    return call
  }

  function resumedCall(method: Method, key: string, id: OperationId): Call {
    const call = resumable.get(id)
    invariant(call !== undefined, 'argument', () => {
      const cause = `A client resumes only its own last ${resumableMax} unknown calls.`
      return `quorumKv: cannot resume ${show(id)}. ${cause} Read the key to find out what happened.`
    })
    invariant(call.method === method && call.key === key, 'argument', () => {
      return `quorumKv: ${show(id)} belongs to ${call.method} of ${show(call.key)}. Resume it with that method and key.`
    })
    return call
  }

  function keepResumable(call: Call): void {
    resumable.set(call.id, call)
    for (const oldest of resumable.values()) {
      if (resumable.size <= resumableMax) return
      if (oldest.running !== undefined) continue
      resumable.delete(oldest.id)
      queues.get(oldest.key)?.forget(oldest)
    }
  }

  function start(call: Call, { deadlineMs, signal, renew }: StepLimits): Promise<RunOutcome<unknown>> {
    renew?.()
    const { key } = call
    const [outcome, resolve] = deferred<RunOutcome<unknown>>()
    const [over, onOver] = deferred()
    const abort = (): void => call.giveUp(abortedReason)
    const running = {
      outcome,
      end(as: RunOutcome<unknown>): void {
        delete call.running
        signal?.removeEventListener('abort', abort)
        if (as.kind === 'unknown') keepResumable(call)
        onOver()
        resolve(as)
      },
    }
    const sinceMs = cluster.monotonicMs()
    const times = { wallMs: cluster.now(), sinceMs, deadlineAtMs: sinceMs + deadlineMs }
    Object.assign(call, times, { running, hasWaited: false, misses: 0, errors: new Map() })
    if (signal?.aborted) abort()
    else {
      signal?.addEventListener('abort', abort)
      const queue = queues.get(key) ?? newQueue(key)
      queues.set(key, queue)
      const expire = (): unknown => call.running === running && queue.expire(call, deadlineMs)
      cluster.sleep(deadlineMs, over).then(expire, expire)
      markers.members.onCall(deadlineMs)
      queue.add(call)
    }
    return outcome
  }

  function newQueue(key: string): KeyQueue {
    return keyQueue(cluster, markers, key, {
      onIdle: () => queues.delete(key),
      onEmptied(server) {
        const name = JSON.stringify([key, server])
        if (healing.has(name)) return
        healing.add(name)
        // If this fails, the next call on the key starts it again.
        void heal(key, server, limitsOf()).then(() => healing.delete(name))
      },
    })
  }

  function heal(key: string, server: string, limits: StepLimits): Promise<RunOutcome<boolean>> {
    const call = newCall('repair', checkKey(key), json => ({ json, result: false }), server)
    return start(call, limits) as Promise<RunOutcome<boolean>>
  }

  function hasValue(key: string, limits: StepLimits): Promise<RunOutcome<boolean>> {
    const call = newCall('get', key, json => ({ json, result: json !== undefined }))
    return start(call, limits) as Promise<RunOutcome<boolean>>
  }

  async function run<Result>(
    method: Method,
    key: string,
    options: KvCallOptions | undefined,
    change: BatchCall['change'],
  ): Promise<RunOutcome<Result>> {
    checkKey(key)
    const limits = limitsOf(options)
    const operation = options?.operation
    const call = operation === undefined ? newCall(method, key, change) : resumedCall(method, key, operation)
    return (call.final ?? call.running?.outcome ?? start(call, limits)) as Promise<RunOutcome<Result>>
  }

  return {
    get: (key, options) => run('get', key, options, json => ({ json, result: decodeValue(json) })),
    delete: (key, options) => run('delete', key, options, json => ({ json: undefined, result: json !== undefined })),
    async put(key, value, options) {
      const json = encodeValue(value)
      const result = decodeValue(json)
      return run('put', key, options, () => ({ json, result }))
    },
    async update(key, change, options) {
      checkThat(typeof change === 'function', 'quorumKv: update needs a function from the old value to the new', change)
      return run('update', key, options, before => {
        const next = change(decodeValue(before) as Value | undefined)
        const json = next === undefined ? undefined : encodeValue(next)
        return { json, result: decodeValue(json) }
      })
    },
    async list(options = {}) {
      const isValid = hasOnly(options, ['prefix', 'limit', 'cursor', 'deadline', 'signal'])
      checkThat(isValid, 'quorumKv: list takes { prefix, limit, cursor, deadline, signal }', options)
      checkScannable(cluster, 'list', 'Add it: see docs/quorums.md#your-own-backend.')
      const limits = limitsOf(options)
      return list(options, { scan: (prefix, after) => scan(prefix, after, limits), has: key => hasValue(key, limits) })
    },
    async repair(first = {}, options = {}) {
      const parts = { cluster, markers, scan, heal }
      if (isIterable(first)) return repair(parts, first, limitsOf(options))
      const isValid = hasOnly(first, ['deadline', 'signal'])
      checkThat(isValid, 'quorumKv: repair needs an array or iterator of all keys, or only its options', first)
      checkScannable(cluster, 'repair without keys', 'Add it, or pass all keys to repair.')
      return repair(parts, undefined, limitsOf({ ...first, ...options }))
    },
    async purge(options = {}) {
      const isValid = hasOnly(options, ['grace', 'deadline', 'signal'])
      checkThat(isValid, 'quorumKv: purge takes { grace, deadline, signal }', options)
      return purge({ backends: given, cluster, markers, heal }, duration(options.grace ?? '1d'), limitsOf(options))
    },
  }
}

const isIterable = (value: unknown): value is Iterable<string> | AsyncIterable<string> =>
  typeof value === 'object' && (Symbol.iterator in Object(value) || Symbol.asyncIterator in Object(value))

/** A misspelled `prefix` would list all keys, and a misspelled `cursor` would repeat the first page forever. */
const hasOnly = (options: unknown, names: readonly string[]): boolean =>
  typeof options === 'object' && options !== null && Object.keys(options).every(name => names.includes(name))

/** Adds the errors of the servers to an outcome. Should that throw, the call still ends with its true outcome. */
function described<Bare extends RunOutcome<unknown>>(
  outcome: Bare,
  describe: (outcome: Bare) => RunOutcome<unknown>,
): RunOutcome<unknown> {
  try {
    return describe(outcome)
  } catch {
    return outcome
  }
}

function checkKey(key: string): string {
  checkThat(typeof key === 'string' && isWellFormed(key), 'quorumKv: a key must be a well-formed string', key)
  return key
}

function clusterOf(
  given: Readonly<Record<string, KvBackend>>,
  options: QuorumKvOptions,
  defaults: KvPlatform,
  rowsMax: number | undefined,
): Cluster {
  const entries = Object.entries(given ?? {})
  const n = checkWhole('quorumKv: the number of backends', entries.length, 1, quorumMembersMax)
  for (const [name, backend] of entries) {
    invariant(typeof backend?.get === 'function' && typeof backend.compareAndSet === 'function', 'argument', () => {
      const remedy = 'Wrap a client in redisBackend or postgresBackend.'
      return `quorumKv: the backend ${show(name)} needs get and compareAndSet. ${remedy}`
    })
    checkDistinct('quorumKv', entries, name, backend)
  }
  checkThat(typeof options === 'object' && options !== null, 'quorumKv: the options must be an object', options)
  const { reason } = options as { readonly reason?: string }
  invariant(reason === undefined, 'argument', () => `quorumKv: planQuorum found no plan. ${reason}`)
  checkThat((options.n ?? n) === n, `quorumKv: the plan needs ${options.n} backends`, n)
  const { read = majorityOf(n), write = majorityOf(n) } = options
  checkWhole(`quorumKv: with ${n} backends, read`, read, 1, n)
  checkWhole(`quorumKv: with ${n} backends, write`, write, 1, n)
  invariant(read + write > n, 'argument', () => {
    const remedy = `Got ${read} + ${write}; use ${majorityOf(n)} for both.`
    return `quorumKv: read + write must exceed the ${n} backends, or a read can miss an acknowledged write. ${remedy}`
  })
  const { now = defaults.now, random = defaults.random, sleep = defaults.sleep, newId = defaults.newId } = options
  const { observer, formerNames = [] } = options
  const areNames = Array.isArray(formerNames) && formerNames.every(name => typeof name === 'string')
  checkThat(areNames, 'quorumKv: formerNames must be an array of strings', formerNames)
  checkThat(observer === undefined || typeof observer === 'object', 'quorumKv: observer must be an object', observer)
  const writer = newId()
  operationId(writer, 1)
  return newCluster(entries, {
    write,
    needed: Math.max(read, write),
    formerNames,
    writer,
    rowsMax,
    observer,
    now,
    random,
    sleep,
  })
}

function deadlineOf(deadline: Duration): number {
  return checkWhole('quorumKv: the deadline in milliseconds', duration(deadline), 1, 0x7fffffff)
}

function outcomeOf(call: Call, verdict: Verdict, by: readonly string[], rowsMax = writersMax): RunOutcome<unknown> {
  if (verdict.kind === 'applied') return ok(verdict.result, { got: by.length, by })
  if (verdict.kind === 'threw') return failed(escapeControls(`The update failed: ${messageOf(verdict.error)}`))
  const reason = `${rowsMax} other clients have written the key since this call may have. Read the key to find out.`
  return unknown(call.id, reason)
}
