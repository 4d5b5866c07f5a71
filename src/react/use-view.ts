/**
 * Hooks for live data: a component renders again when what it shows has changed, and not else.
 */
import { useCallback, useEffect, useMemo, useRef, useSyncExternalStore } from 'react'
import { follow, type Live } from '../frameworks/follow'
import { useServerSide } from './hydration'
import { kept } from './kept'

/**
 * Returns the current value of a field, and re-renders once per batch of changes to it.
 *
 * A strong or quorum field returns a `LiveValue`. A bounded field returns a `fresh` or `tooStale` read. For session fields, use `useOutcome`.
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
 * Arrays and plain objects are compared shallowly, so the selector can be written inline. It runs after each change and on each render, so
 * keep it cheap: for totals over many entries, use live views.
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
export function useView<V, R>(source: Live<V>, selector: (value: V) => R): R {
  const server = useServerSide(source)
  const shown = useRef<Shown<R> | undefined>(undefined)
  const [select, selectServer] = useMemo(
    () => [selection(source, selector, shown), selection(server, selector, shown)],
    [source, server, selector],
  )
  const result = useLive(source, select, selectServer)
  // Not while it renders: React may throw a render away.
  useEffect(() => {
    shown.current = { result }
  }, [result])
  return result
}

interface Shown<R> {
  readonly result: R
}

/**
 * What `read` gives of a source now. A store tells its listeners after a batch, and of a value that is back by then it tells nothing; `flushSync`
 * may have rendered another within the batch. So each one that is new on the screen is compared again after its batch.
 */
function useLive<R>({ subscribe }: Live<unknown>, read: () => R, readServer: () => R): R {
  const look = useRef(() => {})
  const listen = useCallback(
    (changed: () => void) => {
      look.current = changed
      return follow({ subscribe }, changed)
    },
    [subscribe],
  )
  const result = useSyncExternalStore(listen, read, readServer)
  // biome-ignore lint/correctness/useExhaustiveDependencies: for each result.
  useEffect(() => queueMicrotask(() => look.current()), [result])
  return result
}

/** Selects from each value once, and keeps the result before, or the one on the screen, if the new one is the same. */
function selection<V, R>(
  source: Live<V>,
  selector: (value: V) => R,
  shown: { readonly current: Shown<R> | undefined },
): () => R {
  let last: { readonly value: V; readonly result: R } | undefined
  return () => {
    const { value } = source
    if (last !== undefined && Object.is(last.value, value)) return last.result
    const next = selector(value)
    const before = last ?? shown.current
    last = { value, result: before === undefined ? next : kept(before.result, next) }
    return last.result
  }
}
