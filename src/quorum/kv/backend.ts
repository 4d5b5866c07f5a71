/** The servers of `quorumKv` and `buckets`: the contracts of one backend, and the checks of its answers. */

import { isWellFormed } from '../../clocks/replica-id'
import { invariant, show } from '../../core/base/error'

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

/**
 * A backend that can also remove keys, and shows when its server may have lost data. `buckets` and `purge` need it.
 *
 * Test your own with `backendLaws` from `meldkit/laws`.
 *
 * @see docs/buckets.md#your-own-backend
 */
export interface BucketBackend extends KvBackend {
  /**
   * Reads a key together with the server's generation and clock. It must not answer from a cache.
   *
   * @param other A second key to read. It may be read at another moment, or from another node.
   */
  readonly inspect: (key: string, other?: string) => Promise<Inspection>
  /**
   * Like `compareAndSet`, but resolves to false in another `generation`. Without `next`, it removes the key.
   *
   * Both checks and the write are one atomic step. `expected` and `next` are never both `undefined`, and never empty.
   */
  readonly replace: (
    key: string,
    expected: string | undefined,
    next: string | undefined,
    generation: string,
  ) => Promise<boolean>
  readonly scanKeys: (prefix: string, cursor?: string) => Promise<KvPage>
}

/** The answer of `inspect`. */
export interface Inspection {
  /** The key's text, or `undefined` if it has none. */
  readonly text: string | undefined
  /** The text of the second key, if one was given and has a text. */
  readonly other?: string | undefined
  /**
   * Identifies the server's current run. It must change to a new text whenever the key may have lost a write: after a
   * restart, a failover, a restore or a flush. Each change makes stored values a little larger.
   */
  readonly generation: string
  /** The server's clock, in whole milliseconds since 1970. */
  readonly now: number
  /** True if the server refuses writes, as a full one or a replica does. A change then starts on another server. */
  readonly isReadOnly?: boolean | undefined
}

/**
 * The type of the built-in backends. They have all functions of a `BucketBackend`, and are one wherever that type is
 * expected. Elsewhere the two extra functions are optional, so a variable that holds one also accepts any `KvBackend`.
 */
export interface BuiltInBackend extends KvBackend, Partial<Pick<BucketBackend, 'inspect' | 'replace'>> {}

export type ScanKeys = NonNullable<KvBackend['scanKeys']>
export type KeyMethod = 'get' | 'compareAndSet'

function checkedWrite(method: string, isSet: unknown): boolean {
  if (typeof isSet === 'boolean') return isSet
  throw new Error(`The backend's ${method} must resolve to true or false, got ${show(isSet)}.`)
}

/** Throws if a backend has an earlier name too, because its server would then count twice. */
export function checkDistinct(
  caller: string,
  entries: readonly (readonly [string, KvBackend])[],
  name: string,
  backend: KvBackend,
): void {
  const [first] = entries.find(([, other]) => other === backend) ?? []
  invariant(first === name, 'argument', () => {
    return `${caller}: ${show(first)} and ${show(name)} are the same backend. Use a separate server for each name.`
  })
}

/** Rejects answers of the wrong type. */
export function checkedBackend(backend: KvBackend): KvBackend {
  return {
    async get(key) {
      const text: unknown = (await backend.get(key)) ?? undefined
      if (text === undefined || typeof text === 'string') return text
      throw new Error(`The backend's get must resolve to a string or undefined, got ${show(text)}.`)
    },
    compareAndSet: async (key, expected, next) =>
      checkedWrite('compareAndSet', await backend.compareAndSet(key, expected, next)),
  }
}

/** Returns the functions of a `BucketBackend` that a backend lacks. */
export const missingFunctions = (backend: KvBackend): readonly string[] =>
  ['get', 'compareAndSet', 'scanKeys', 'inspect', 'replace'].filter(name => typeof Object(backend)[name] !== 'function')

/** Like `checkedBackend`, for the two functions that a `BucketBackend` adds. */
export function checkedInspection(backend: BucketBackend): Pick<BucketBackend, 'inspect' | 'replace'> {
  return {
    async inspect(key, otherKey) {
      const found: unknown = await backend.inspect(key, otherKey)
      const {
        text = null,
        other = null,
        generation,
        now,
        isReadOnly,
      } = Object(found) as Readonly<Record<string, unknown>>
      const hasTexts = (text === null || typeof text === 'string') && (other === null || typeof other === 'string')
      if (hasTexts && typeof generation === 'string' && Number.isSafeInteger(now) && (now as number) >= 0)
        return {
          text: text ?? undefined,
          other: other ?? undefined,
          generation,
          now: now as number,
          isReadOnly: !!isReadOnly,
        }
      throw new Error(`The backend's inspect must resolve to { text, generation, now }, got ${show(found)}.`)
    },
    replace: async (key, expected, next, generation) =>
      checkedWrite('replace', await backend.replace(key, expected, next, generation)),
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

/** The longest deadline that a backend has not taken yet, by its `get`, which a copy of the backend shares. */
const deadlinesMs = new WeakMap<KvBackend['get'], number>()

/** Records the deadline of a call. A backend may give up a request that is older than all deadlines. */
export function recordDeadline(backends: Readonly<Record<string, KvBackend>>, ms: number): void {
  for (const { get } of Object.values(backends)) if (ms > (deadlinesMs.get(get) ?? 0)) deadlinesMs.set(get, ms)
}

/**
 * Returns a function that finds the longest deadline among a backend's calls that may still run. Without such a call,
 * it is that of the last one. It is undefined if no call is known, as when the application has wrapped the functions.
 */
export function longestDeadlineOf({ get }: KvBackend): (nowMs: number) => number | undefined {
  /** Descending by `ms`. A deadline counts from the first request after its call. */
  let open: readonly { readonly ms: number; readonly untilMs: number }[] = []
  return nowMs => {
    const ms = deadlinesMs.get(get)
    deadlinesMs.delete(get)
    if (ms !== undefined) open = [...open.filter(each => each.ms > ms), { ms, untilMs: nowMs + ms }]
    open = open.filter(({ untilMs }, at) => untilMs > nowMs || at === open.length - 1)
    return open[0]?.ms
  }
}

/** Returns a promise and the function that resolves it. */
export function deferred<Value = void>(): readonly [Promise<Value>, (value: Value) => void] {
  let resolve!: (value: Value) => void
  return [new Promise<Value>(settle => (resolve = settle)), resolve]
}

export const timeoutError = (): Error => new Error('The backend did not answer in time.')
