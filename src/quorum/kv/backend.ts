/** The servers of a `quorumKv`: the contract of one backend, its check, and a backend in memory. */

import { isWellFormed } from '../../clocks/replica-id'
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
  /**
   * Resolves to a page of the keys that start with `prefix`, in any order. Only `list` and `repair()` need it.
   *
   * The pages must include every key with that prefix that exists during the whole scan. Duplicates are fine.
   */
  readonly scanKeys?: (prefix: string, cursor?: string) => Promise<KvPage>
}

/** One page of keys. */
export interface KvPage {
  /** The keys of this page. There may be none, even if more pages follow. */
  readonly keys: readonly string[]
  /** Continues with the next page. It is `undefined` on the last one. */
  readonly cursor?: string | undefined
}

export type ScanKeys = NonNullable<KvBackend['scanKeys']>
export type KeyMethod = 'get' | 'compareAndSet'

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
    scanKeys: async prefix => ({ keys: [...texts.keys()].filter(key => key.startsWith(prefix)) }),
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

/** Rejects pages of the wrong type, and a cursor that would repeat a page forever. */
export function checkedScan(backend: KvBackend): ScanKeys {
  return async (prefix, before) => {
    const page: unknown = await backend.scanKeys?.(prefix, before)
    const { keys, cursor = null } = Object(page) as Readonly<Record<string, unknown>>
    const hasKeys = Array.isArray(keys) && keys.every(key => typeof key === 'string')
    if (hasKeys && (cursor === null || (typeof cursor === 'string' && cursor !== before)))
      return { keys: keys.filter(key => isWellFormed(key)), cursor: cursor ?? undefined }
    throw new Error(`The backend's scanKeys must resolve to { keys, cursor } with a new cursor, got ${show(page)}.`)
  }
}

/** Returns a promise and the function that resolves it. */
export function deferred<Value = void>(): readonly [Promise<Value>, (value: Value) => void] {
  let resolve!: (value: Value) => void
  return [new Promise<Value>(settle => (resolve = settle)), resolve]
}

export const timeoutError = (): Error => new Error('The backend did not answer in time.')
