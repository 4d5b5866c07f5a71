/**
 * The methods of `quorumKv`: argument checks, deadlines, outcomes, retries of `unknown` calls, and the repair of
 * servers that lost their data.
 */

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
import { deferred, type KvBackend, timeoutError } from './backend'
import { type BatchCall, type Verdict, writersMax } from './batch'
import { type Cluster, newCluster, pause } from './cluster'
import { type KeyQueue, keyQueue, type QueuedCall } from './key-queue'
import { type Markers, markersOf } from './markers'
import { decodeValue, encodeValue } from './record'

/** The steps of a repair. Each has its own deadline. */
export interface RepairSteps {
  /** Restores (heals) a key on a server that lost its data. Resolves to true if that succeeded. */
  readonly heal: (key: string, server: string) => Promise<RunOutcome<boolean>>
  /** Runs a request to one server. */
  readonly ask: <Value>(server: string, request: () => Promise<Value>) => Promise<RunOutcome<Value>>
}

/** The number of keys that are healed at a time. */
const keysMax = 32
/** A write of another client can interrupt the healing of a key. */
const triesMax = 10

async function repair(
  servers: Iterable<string>,
  markers: Markers,
  keys: Iterable<string> | AsyncIterable<string>,
  { heal, ask }: RepairSteps,
): Promise<RunOutcome<readonly string[]>> {
  // 1. Read each server's marker, the record that shows whether it lost its data. Step 3 then notices a server that is
  //    emptied again meanwhile.
  const emptied = new Map<string, string>()
  for (const server of servers) {
    const marker = await ask(server, () => markers.check(server))
    if (marker.kind !== 'ok') return marker
    if (marker.value.state === 'emptied') emptied.set(server, marker.value.id)
  }
  if (emptied.size === 0) return ok([])

  // 2. Heal every key.
  let failure: RunOutcome<never> | undefined
  async function healKey(key: string): Promise<void> {
    for (const server of emptied.keys()) {
      let outcome = await heal(key, server)
      for (let tries = 1; outcome.kind === 'ok' && !outcome.value; tries++) {
        const { errors } = outcome
        const reason = 'A key could not be stored on an emptied backend. Call repair again.'
        outcome = tries < triesMax ? await heal(key, server) : { ...failed(reason), ...(errors && { errors }) }
      }
      if (outcome.kind !== 'ok') failure ??= outcome
    }
  }
  const batch: string[] = []
  for await (const key of keys) {
    if (batch.push(key) === keysMax) await Promise.all(batch.splice(0).map(healKey))
    if (failure !== undefined) break
  }
  await Promise.all(batch.map(healKey))
  if (failure !== undefined) return failure

  // 3. From now on, a missing record on these servers means again that they never voted on the key.
  for (const [server, id] of emptied) {
    const restored = await ask(server, () => markers.restore(server, id))
    if (restored.kind !== 'ok') return restored
    if (!restored.value) return failed('A backend was emptied again during the repair. Call repair again.')
  }
  return ok([...emptied.keys()])
}

/** Options of `quorumKv`. All clients of the same servers must use the same `read` and `write`. */
export interface QuorumKvOptions {
  /** The size of a read quorum. `read + write` must exceed the number of backends. Default: a majority. */
  readonly read?: number
  /** The number of backends that store a write before it is `ok`. Default: a majority. */
  readonly write?: number
  /** The expected number of backends, as in a result of `planQuorum`. Any other number is an error. */
  readonly n?: number
  /** The time limit of each call. Default: `'10s'`. */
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
  /** The `operation` of an `unknown` outcome from this client. Resumes that call, without applying it twice. */
  readonly operation?: OperationId | undefined
}

/** A linearizable key-value store over several servers. Values are JSON, with `Uint8Array` at any depth. */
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
const abortedReason = 'The call was aborted.'

export function kvClient<Value>(
  backends: Readonly<Record<string, KvBackend>>,
  options: QuorumKvOptions,
  defaults: KvPlatform,
): QuorumKv<Value> {
  const cluster = clusterOf(backends, options, defaults)
  const defaultDeadlineMs = deadlineOf(options.deadline ?? '10s')
  const queues = new Map<string, KeyQueue>()
  const resumable = new Map<OperationId, Call>()
  const markers = markersOf(cluster)
  /** The keys and servers that are being healed in the background. */
  const healing = new Set<string>()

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
        call.final = described(outcomeOf(call, verdict, by), outcome => withErrors(outcome, call.errors))
        queues.get(key)?.remove(call)
        call.running?.end(call.final)
      },
      giveUp(cause) {
        const isInDoubt = queues.get(key)?.remove(call) === true
        const outcome = described(isInDoubt ? unknown(call.id, cause) : failed(cause), bare => {
          const errors = [...call.errors].map(([server, error]) => ` ${server}: ${messageOf(error)}`)
          return withErrors({ ...bare, reason: escapeControls(cause + errors.join(';')) }, call.errors)
        })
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

  function start(call: Call, deadlineMs: number, signal: AbortSignalLike | undefined): Promise<RunOutcome<unknown>> {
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
        void heal(key, server, defaultDeadlineMs).then(() => healing.delete(name))
      },
    })
  }

  function heal(key: string, server: string, deadlineMs: number, signal?: AbortSignalLike) {
    const call = newCall('repair', checkKey(key), json => ({ json, result: false }), server)
    return start(call, deadlineMs, signal) as Promise<RunOutcome<boolean>>
  }

  async function askOne<Result>(
    server: string,
    request: () => Promise<Result>,
    deadlineMs: number,
    signal: AbortSignalLike | undefined,
  ): Promise<RunOutcome<Result>> {
    const [aborted, abort] = deferred()
    let error: unknown = timeoutError()
    let outcome: RunOutcome<Result> | undefined
    if (!signal?.aborted) {
      signal?.addEventListener('abort', abort)
      const answered = request().then(
        result => (outcome = ok(result)),
        cause => (error = cause),
      )
      await pause(cluster, deadlineMs, answered, aborted)
      signal?.removeEventListener('abort', abort)
    }
    if (signal?.aborted) return failed(abortedReason)
    const reason = escapeControls(`A repair needs all backends. ${server}: ${messageOf(error)}`)
    return outcome ?? { ...failed(reason), errors: { [server]: error } }
  }

  async function run<Result>(
    method: Method,
    key: string,
    { deadline = defaultDeadlineMs, signal, operation }: KvCallOptions = {},
    change: BatchCall['change'],
  ): Promise<RunOutcome<Result>> {
    checkKey(key)
    const deadlineMs = deadlineOf(deadline)
    const call = operation === undefined ? newCall(method, key, change) : resumedCall(method, key, operation)
    return (call.final ?? call.running?.outcome ?? start(call, deadlineMs, signal)) as Promise<RunOutcome<Result>>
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
    async repair(keys, { deadline = defaultDeadlineMs, signal } = {}) {
      const isList =
        typeof keys === 'object' && (Symbol.iterator in Object(keys) || Symbol.asyncIterator in Object(keys))
      checkThat(isList, 'quorumKv: repair needs an array or iterator of all keys', keys)
      const deadlineMs = deadlineOf(deadline)
      return repair(cluster.backends.keys(), markers, keys, {
        heal: (key, server) => heal(key, server, deadlineMs, signal),
        ask: (server, request) => askOne(server, request, deadlineMs, signal),
      })
    },
  }
}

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
): Cluster {
  const entries = Object.entries(given ?? {})
  const n = checkWhole('quorumKv: the number of backends', entries.length, 1, quorumMembersMax)
  for (const [name, backend] of entries) {
    invariant(typeof backend?.get === 'function' && typeof backend.compareAndSet === 'function', 'argument', () => {
      const remedy = 'Wrap a client in redisBackend or postgresBackend.'
      return `quorumKv: the backend ${show(name)} needs get and compareAndSet. ${remedy}`
    })
    const [first] = entries.find(([, other]) => other === backend) as [string, KvBackend]
    invariant(first === name, 'argument', () => {
      return `quorumKv: ${show(first)} and ${show(name)} are the same backend. Use a separate server for each name.`
    })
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
  const { observer } = options
  checkThat(observer === undefined || typeof observer === 'object', 'quorumKv: observer must be an object', observer)
  const writer = newId()
  operationId(writer, 1)
  return newCluster(entries, { write, needed: Math.max(read, write), writer, observer, now, random, sleep })
}

function deadlineOf(deadline: Duration): number {
  return checkWhole('quorumKv: the deadline in milliseconds', duration(deadline), 1, 0x7fffffff)
}

function outcomeOf(call: Call, verdict: Verdict, by: readonly string[]): RunOutcome<unknown> {
  if (verdict.kind === 'applied') return ok(verdict.result, { got: by.length, by })
  if (verdict.kind === 'threw') return failed(escapeControls(`The update failed: ${messageOf(verdict.error)}`))
  const reason = `${writersMax} other clients have written the key since this call may have. Read the key to find out.`
  return unknown(call.id, reason)
}

/** Node reports a refused connection to several addresses with a code and an empty message. */
function messageOf(error: unknown): string {
  const { message, code, name } = Object(error) as Readonly<Record<string, unknown>>
  return [error, message, code, name].find(text => typeof text === 'string' && text !== '')?.toString() ?? show(error)
}
