/** The servers of a `quorumKv`: the contract and guard of one backend, a backend in memory, and a client's cluster. */

import { show } from '../../core/base/error'
import type { RunOptions } from '../protocols/run-operation'

/**
 * One server of a `quorumKv`: a map from keys to texts with an atomic compare-and-set.
 *
 * @see docs/quorums.md#your-own-backend
 */
export interface KvBackend {
  /** Resolves to the key's current text, or to `undefined` if it has none. It must not answer from a cache. */
  readonly get: (key: string) => Promise<string | undefined>
  /** Atomically stores `next` if the key holds `expected`, and resolves to true once that is durable. */
  readonly compareAndSet: (key: string, expected: string | undefined, next: string) => Promise<boolean>
}

/**
 * Creates a `quorumKv` backend that keeps its data in memory, for tests and examples.
 *
 * @example
 * ```ts
 * import { memoryBackend } from 'meldkit/quorum'
 *
 * const backend = memoryBackend()
 * await backend.compareAndSet('door', undefined, 'open') // => true
 * await backend.compareAndSet('door', undefined, 'shut') // => false
 * ```
 *
 * @see docs/quorums.md#backends
 */
export function memoryBackend(): KvBackend {
  const texts = new Map<string, string>()
  return {
    get: async key => texts.get(key),
    async compareAndSet(key, expected, next) {
      if (texts.get(key) !== expected) return false
      texts.set(key, next)
      return true
    },
  }
}

/** A backend is stalled after this many requests in a row without an answer, if the first is `stalledMs` old. */
const unansweredMax = 1000
const stalledMs = 2000

/**
 * Checks a backend's answers, and sends a stalled backend only one request every `stalledMs`. The other servers keep
 * operations running, so requests to a stalled one would otherwise fill its driver's queue without limit.
 */
export function guardedBackend(backend: KvBackend, now: () => number): KvBackend {
  let unanswered = 0
  let sinceMs = 0
  let probedMs = -Infinity

  async function send(request: () => Promise<unknown>): Promise<unknown> {
    if (unanswered++ === 0) sinceMs = now()
    // The absolute value, because the clock may be set back.
    if (unanswered > unansweredMax && Math.abs(now() - sinceMs) > stalledMs) {
      if (Math.abs(now() - probedMs) < stalledMs) throw new Error('The backend has stopped answering.')
      probedMs = now()
    }
    try {
      return await request()
    } finally {
      unanswered = 0
    }
  }

  return {
    async get(key) {
      const text = (await send(() => backend.get(key))) ?? undefined
      if (text === undefined || typeof text === 'string') return text
      throw new Error(`The backend's get must resolve to a string or undefined, got ${show(text)}.`)
    },
    async compareAndSet(key, expected, next) {
      const isSet = await send(() => backend.compareAndSet(key, expected, next))
      if (typeof isSet === 'boolean') return isSet
      throw new Error(`The backend's compareAndSet must resolve to true or false, got ${show(isSet)}.`)
    },
  }
}

export interface Cluster extends Pick<RunOptions<never, never, never>, 'now' | 'random' | 'sleep'> {
  readonly backends: ReadonlyMap<string, KvBackend>
  /** The number of servers that must accept a proposal. */
  readonly write: number
  /** The number of servers that an operation needs: the larger of the two quorums. */
  readonly needed: number
  readonly writer: string
  /** Returns a number that this client has not used before. */
  readonly nextNumber: () => number
}

/** Returns a promise and the function that resolves it. */
export function deferred<Value = void>(): readonly [Promise<Value>, (value: Value) => void] {
  let resolve!: (value: Value) => void
  return [new Promise<Value>(settle => (resolve = settle)), resolve]
}

/** Resolves after `ms`, or earlier when one of the promises does. */
export async function pause({ sleep }: Cluster, ms: number, ...until: readonly Promise<unknown>[]): Promise<void> {
  const [over, end] = deferred()
  await Promise.race([sleep(ms, over), ...until]).finally(end)
}

export const timeoutError = (): Error => new Error('The backend did not answer in time.')
