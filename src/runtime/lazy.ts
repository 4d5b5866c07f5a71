/**
 * Modules that are loaded on first use, once for all stores.
 *
 * Synchronous code calls `get`, which throws `NotLoadedError` until the module is there. Its caller loads the module
 * and tries again. That is safe for the steps of a node, since they are pure.
 */
import type { Clock } from './platform'

/** Code that may have to be loaded. */
export interface Loadable {
  readonly isLoaded: () => boolean
  /** After a failure the next call tries again. */
  readonly load: () => Promise<void>
}

/** A module behind an `import()`. */
export interface Lazy<Module> extends Loadable {
  /** @throws NotLoadedError */
  readonly get: () => Module
}

/** Thrown by `get`. It never reaches an application. */
export class NotLoadedError extends Error {
  constructor(
    what: string,
    readonly load: () => Promise<void>,
  ) {
    super(`Store: the code for ${what} is not loaded yet.`)
  }
}

/** The code could not be fetched. A later attempt may succeed. */
export class LoadError extends Error {}

/** @param what names the feature in errors. */
export function lazy<Module extends object>(what: string, fetch: () => Promise<Module>): Lazy<Module> {
  let module: Module | undefined
  let loading: Promise<void> | undefined
  const load = (): Promise<void> =>
    (loading ??= fetch().then(
      loaded => {
        module = loaded
      },
      (cause: unknown) => {
        loading = undefined
        throw new LoadError(
          `Store: cannot load the code for ${what} (${String(cause)}). ` +
            'Serve all chunks of the build, and cache them for offline use.',
          { cause },
        )
      },
    ))
  return {
    load,
    isLoaded: () => module !== undefined,
    get() {
      if (module === undefined) throw new NotLoadedError(what, load)
      return module
    },
  }
}

export const loadAll = (all: readonly Loadable[]): Promise<unknown> => Promise.all(all.map(code => code.load()))

export const notLoaded = (all: readonly Loadable[]): readonly Loadable[] => all.filter(code => !code.isLoaded())

/** A module that only another lazy module can load, since it shares that module's code. */
export function within<Module>(outer: Lazy<Module>, innerOf: (module: Module) => Loadable): Loadable {
  return {
    isLoaded: () => outer.isLoaded() && innerOf(outer.get()).isLoaded(),
    load: () => outer.load().then(() => innerOf(outer.get()).load()),
  }
}

/** A module that is imported statically. */
export function present<Module>(module: Module): Lazy<Module> {
  return { get: () => module, isLoaded: () => true, async load() {} }
}

/**
 * Calls `run` at once, and again after each module that it lacks is loaded. It must change nothing before its last
 * `get`.
 */
export async function withCode<Result>(run: () => Result | Promise<Result>): Promise<Result> {
  for (;;) {
    try {
      return run()
    } catch (error) {
      if (!(error instanceof NotLoadedError)) throw error
      await error.load()
    }
  }
}

const retryMsMin = 500
const retryMsMax = 30_000

/** Returns the pause after a failed load, given the pause before it. */
export const nextRetryMs = (lastMs = 0): number => Math.min(Math.max(2 * lastMs, retryMsMin), retryMsMax)

/** Work of a running node that waits for code. */
export interface Suspended {
  /**
   * Calls `resume` once the code is there. A failed load is reported once, and retried with backoff. The retries end
   * when `isNeeded` returns false.
   */
  readonly add: (missing: Pick<Loadable, 'load'>, resume: () => void, isNeeded?: () => boolean) => void
  /** Resolves when all running loads have succeeded or failed. */
  readonly settled: () => Promise<void>
  /** Returns true while some work has not been resumed. */
  readonly isWaiting: () => boolean
  readonly stop: () => void
}

/** A module that is loading, or waits for a retry (`needed-code.ts`). */
export interface Need {
  /** The work to run once it is loaded. */
  readonly waiting: Set<() => void>
  /** True if `wantCode` was called since the last attempt. */
  isWanted: boolean
  readonly stop: () => void
}

/** @param onStuck is called whenever a retry has failed too. */
export function suspended(
  clock: Clock,
  onError: (error: unknown) => void,
  onStuck?: (error: unknown) => void,
): Suspended {
  const retries = new Set<() => void>()
  let last: Promise<unknown> = Promise.resolve()
  let isStopped = false
  let loads = 0
  function add(missing: Pick<Loadable, 'load'>, resume: () => void, isNeeded = () => true, retryMs = retryMsMin): void {
    const failed = (error: unknown): void => {
      if (isStopped) return
      if (retryMs === retryMsMin) onError(error)
      const retry = (): void => {
        retries.delete(cancel)
        if (isNeeded()) add(missing, resume, isNeeded, nextRetryMs(retryMs))
      }
      const cancel = clock.after(retryMs, retry, false)
      retries.add(cancel)
      if (retryMs > retryMsMin) onStuck?.(error)
    }
    loads++
    const loading = missing.load().finally(() => loads--)
    last = Promise.all([last, loading.then(resume, failed)]).then(() => {}, onError)
  }
  return {
    add,
    isWaiting: () => loads + retries.size > 0,
    async settled() {
      do await last
      while (loads > 0)
    },
    stop() {
      isStopped = true
      for (const cancel of retries) cancel()
    },
  }
}
