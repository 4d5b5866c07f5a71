/** The servers of a `quorumKv`: the contract of one backend, its check, and a backend in memory. */

import { show } from '../../core/base/error'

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

/** Rejects answers of the wrong type. */
export function checkedBackend(backend: KvBackend): KvBackend {
  return {
    async get(key) {
      const text: unknown = (await backend.get(key)) ?? undefined
      if (text === undefined || typeof text === 'string') return text
      throw new Error(`The backend's get must resolve to a string or undefined, got ${show(text)}.`)
    },
    async compareAndSet(key, expected, next) {
      const isSet: unknown = await backend.compareAndSet(key, expected, next)
      if (typeof isSet === 'boolean') return isSet
      throw new Error(`The backend's compareAndSet must resolve to true or false, got ${show(isSet)}.`)
    },
  }
}

/** Returns a promise and the function that resolves it. */
export function deferred<Value = void>(): readonly [Promise<Value>, (value: Value) => void] {
  let resolve!: (value: Value) => void
  return [new Promise<Value>(settle => (resolve = settle)), resolve]
}

export const timeoutError = (): Error => new Error('The backend did not answer in time.')
