/**
 * Reports reads of weaker fields inside a strong update, which may be stale. `assume` allows such a read.
 *
 * The hook is global, so that it also works between two versions of Meldkit.
 * `guarantees/strong/handles/warnings.ts` writes the warning.
 */

export type ReadReport = (field: string, guarantee: string) => void

/** Handles check the hook on every read, so it is a single property of a single object. */
export interface WeakerReads {
  /** Undefined unless the function of a strong change runs, during development. */
  read?: ReadReport | undefined
}

/** Shared by all copies of Meldkit in a process. */
export const weakerReads: WeakerReads = /* @__PURE__ */ (() =>
  ((globalThis as { [key: symbol]: WeakerReads })[Symbol.for('meldkit')] ??= {}))()

/** Calls `run`, and `report`, if there is one, for each weaker value that it reads. */
export function reporting<R>(run: () => R, report?: ReadReport): R {
  const before = weakerReads.read
  weakerReads.read = report
  try {
    return run()
  } finally {
    weakerReads.read = before
  }
}

/**
 * Marks a read of a weaker field inside a strong update as safe, even if the value is stale.
 *
 * Without `assume`, such a read logs a warning in development.
 *
 * @example
 * ```ts
 * import { assume, eventual, pnCounter, register, strong } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const page = await open({ likes: eventual(pnCounter()), shown: strong(register(0)) })
 * page.likes.change(likes => likes.increment(3))
 * const shown = await page.shown.update(() => assume(() => page.likes.value))
 * shown.kind === 'ok' && shown.value // => 3
 * ```
 *
 * @remarks
 * The warning covers strong `update` and `change`, and `store.update`, with or without an engine. It detects reads of
 * `store.value`, and of `.value` on weak, eventual, causal and bounded fields, in any store of the process. It misses
 * values that were read before the function, and those passed to a quorum `write`.
 *
 * Each call site warns once, up to 1,000 sites. There are no warnings if `NODE_ENV` is `'production'`, or in a page
 * without a bundler.
 *
 * @see docs/guarantees/strong.md#read-a-weaker-field-in-a-change
 */
export function assume<T>(read: () => T): T
/** @deprecated Returns the value unchanged. Pass a function instead: `assume(() => store.likes.value)`. */
export function assume<T>(value: T): T
export function assume(given: unknown): unknown {
  return typeof given === 'function' ? reporting(given as () => unknown) : given
}
