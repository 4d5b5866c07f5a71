/**
 * Hooks for live data. A component re-renders only when the data that it shows changes.
 */

import { useCallback, useEffect, useMemo, useRef, useState } from 'react'
import type { Outcome } from '../../core/base/outcome'
import { soon } from '../../runtime/platform'
import type { ReachedOptions } from '../../runtime/receipt'
import { combined, follow, kept, type Live, listOf, type Sources, type ValuesOf } from '../live'
import { useSyncExternalStore } from './external-store'
import { serverSideIn, useServerSide, useServerSides } from './hydration'

/** The result of `useOutcome`: `pending` or an outcome. */
export type Asked<V> = Pending<V> | Outcome<V>

/** A read that has not finished yet. */
export interface Pending<V> {
  readonly kind: 'pending'
  /** The outcome of the previous read, to display while waiting. Undefined during the first read. */
  readonly last: Outcome<V> | undefined
}

/**
 * Runs a read on mount and whenever `deps` change. Returns `pending`, then the outcome: `ok`, `failed` or `unknown`.
 *
 * Use it only for reads, because StrictMode runs it twice. If `ask` throws or rejects, the error boundary receives the
 * error.
 *
 * @param ask Starts the read. Its `signal` aborts when the component unmounts or `deps` change.
 * @param deps The values that `ask` depends on, as in `useEffect`.
 *
 * @example
 * ```ts
 * import { register, strong } from 'meldkit'
 * import { useOutcome } from 'meldkit/react'
 * import { open } from 'meldkit/store'
 * import { createElement } from 'react'
 * import { renderToString } from 'react-dom/server'
 *
 * const shop = await open({ stock: strong(register(10)) }, { replica: 'till-1', members: ['till-1'] })
 * function Stock() {
 *   const stock = useOutcome(options => shop.stock.read(options), [shop])
 *   return createElement('b', null, stock.kind === 'ok' ? stock.value : stock.kind)
 * }
 * renderToString(createElement(Stock)) // => '<b>pending</b>'
 * await shop.close()
 * ```
 *
 * @see docs/react.md#read-strong-data
 */
export function useOutcome<V>(
  ask: (options: Required<Pick<ReachedOptions, 'signal'>>) => Promise<Outcome<V>>,
  deps: readonly unknown[],
): Asked<V> {
  // biome-ignore lint/correctness/useExhaustiveDependencies: the caller lists the dependencies.
  const question = useMemo((): Question<V> => ({ ask }), deps)
  const [answer, setAnswer] = useState<Answer<V> | undefined>(undefined)
  useEffect(() => {
    const end = new AbortController()
    const answered = (next: Answer<V>) => {
      if (!end.signal.aborted) setAnswer(next)
    }
    question.ask({ signal: end.signal }).then(
      outcome => answered({ question, outcome }),
      error => answered({ question, error }),
    )
    return () => end.abort()
  }, [question])
  if (answer?.question !== question) return { kind: 'pending', last: answer?.outcome }
  if (answer.outcome === undefined) throw answer.error
  return answer.outcome
}

interface Question<V> {
  readonly ask: (options: Required<Pick<ReachedOptions, 'signal'>>) => Promise<Outcome<V>>
}

/** The result of a read: an outcome, or an error. */
interface Answer<V> {
  readonly question: Question<V>
  readonly outcome?: Outcome<V>
  readonly error?: unknown
}

/**
 * Returns the current value of a field, and re-renders once per batch of changes to it.
 *
 * A strong or quorum field returns a `LiveValue`. A bounded field returns a `fresh` or `tooStale` read. For session
 * fields, use `useOutcome`.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { useField } from 'meldkit/react'
 * import { open } from 'meldkit/store'
 * import { createElement } from 'react'
 * import { renderToString } from 'react-dom/server'
 *
 * const page = await open({ likes: eventual(pnCounter()) }, { replica: 'page-1' })
 * page.likes.change(likes => likes.increment(3))
 * const Likes = () => createElement('b', null, useField(page.likes))
 * renderToString(createElement(Likes)) // => '<b>3</b>'
 * await page.close()
 * ```
 *
 * @see docs/react.md
 */
export function useField<V>(handle: Live<V>): V {
  const server = useServerSide(handle)
  return useLive(
    handle,
    () => handle.value,
    () => server.value,
  )
}

/**
 * The former name of `useField`.
 *
 * @deprecated Use `useField`.
 */
export function useDatum<V>(handle: Live<V>): V {
  return useField(handle)
}

/**
 * Returns a value selected from a field or a whole store, and re-renders only when the result changes.
 *
 * Arrays and plain objects are compared shallowly, so the selector can be written inline. It runs after each change and
 * on each render, so keep it cheap: for totals over many entries, use lazy views.
 *
 * @example
 * ```ts
 * import { addWinsSet, eventual } from 'meldkit'
 * import { useView } from 'meldkit/react'
 * import { open } from 'meldkit/store'
 * import { createElement } from 'react'
 * import { renderToString } from 'react-dom/server'
 *
 * const page = await open({ cart: eventual(addWinsSet<string>()) })
 * const Count = () => createElement('b', null, useView(page.cart, cart => cart.size))
 * renderToString(createElement(Count)) // => '<b>0</b>'
 * await page.close()
 * ```
 *
 * @see docs/views.md
 */
export function useView<V, R>(source: Live<V>, selector: (value: V) => R): R
/**
 * Returns a value selected from an array of fields, and re-renders only when the result changes.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { useView } from 'meldkit/react'
 * import { open } from 'meldkit/store'
 * import { createElement } from 'react'
 * import { renderToString } from 'react-dom/server'
 *
 * const page = await open({ up: eventual(pnCounter()), down: eventual(pnCounter()) })
 * const Score = () => createElement('b', null, useView([page.up, page.down], (up, down) => up - down))
 * renderToString(createElement(Score)) // => '<b>0</b>'
 * await page.close()
 * ```
 *
 * @see docs/views.md#in-components
 */
export function useView<S extends Sources, R>(sources: S, selector: (...values: ValuesOf<S>) => R): R
export function useView<R>(sources: Sources, selector: (...values: never) => R): R {
  const fields = useStable(listOf(sources))
  const serverSides = useServerSides()
  const [source, server] = useMemo(() => {
    const serverFields = fields.map(field => serverSideIn(serverSides, field))
    return [combined('useView', fields), combined('useView', serverFields)]
  }, [fields, serverSides])
  const shown = useRef<Shown<R> | undefined>(undefined)
  const [select, selectServer] = useMemo(
    () => [selection(source, selector, shown), selection(server, selector, shown)],
    [source, server, selector],
  )
  const result = useLive(source, select, selectServer)
  // In an effect, because React may discard a render.
  useEffect(() => {
    shown.current = { result }
  }, [result])
  return result
}

/** Returns the last committed array if it has the same items, so that an inline array does not resubscribe. */
function useStable<Item>(items: readonly Item[]): readonly Item[] {
  const committed = useRef(items)
  const stable = kept(committed.current, items)
  useEffect(() => {
    committed.current = stable
  }, [stable])
  return stable
}

interface Shown<R> {
  readonly result: R
}

/**
 * Subscribes to a source, and returns the result of `read`.
 *
 * A store does not report a change that is reverted within a batch, but `flushSync` may have rendered it. So each newly
 * rendered result is checked again after its batch.
 */
function useLive<R>({ subscribe }: Live<unknown>, read: () => R, readServer: () => R): R {
  const recheck = useRef(() => {})
  const listen = useCallback(
    (changed: () => void) => {
      recheck.current = changed
      return follow({ subscribe }, changed)
    },
    [subscribe],
  )
  const result = useSyncExternalStore(listen, read, readServer)
  // biome-ignore lint/correctness/useExhaustiveDependencies: for each result.
  useEffect(() => soon(() => recheck.current()), [result])
  return result
}

/** Runs the selector once per value. Reuses the previous or rendered result if the new one is shallowly equal. */
function selection<R>(
  source: Live<unknown[]>,
  selector: (...values: never) => R,
  shown: { readonly current: Shown<R> | undefined },
): () => R {
  let last: { readonly value: unknown[]; readonly result: R } | undefined
  return () => {
    const { value } = source
    if (last !== undefined && Object.is(last.value, value)) return last.result
    const next = selector(...(value as never))
    const before = last ?? shown.current
    last = { value, result: before === undefined ? next : kept(before.result, next) }
    return last.result
  }
}
