/**
 * Hooks for live data: a component renders again when what it shows has changed, and not else.
 */
import { useCallback, useEffect, useMemo, useRef, useSyncExternalStore } from 'react'
import type { Subscribe } from '../store/watchers'
import { useServerSide } from './hydration'
import { kept, type Live } from './live'

/**
 * What a datum shows now. The component renders again when that is another value, once for each batch of changes.
 *
 * Of a strong or quorum field it returns a `LiveValue`: `pending`, `current` or `stale`. Of a bounded field it returns the whole read,
 * `fresh` or `tooStale`. Session fields need a token, so use `useOutcome` for them.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { useDatum } from 'meldkit/react'
 * import { open } from 'meldkit/store'
 * import { createElement } from 'react'
 * import { renderToString } from 'react-dom/server'
 *
 * const page = await open({ likes: eventual(pnCounter()) }, { replica: 'page-1' })
 * page.likes.change(likes => likes.increment(3))
 * const Likes = () => createElement('b', null, useDatum(page.likes))
 * renderToString(createElement(Likes)) // => '<b>3</b>'
 * await page.close()
 * ```
 */
export function useDatum<V>(handle: Live<V>): V {
  const server = useServerSide(handle)
  return useLive(
    handle,
    () => handle.value,
    () => server.value,
  )
}

/**
 * A part of what a datum or a whole store shows, or something made from it. The component renders again when the selector's result is
 * another.
 *
 * The selector may be written in place. A result stays the same reference while it is the same, also an array or a plain object made anew
 * each time, as long as its parts are `===`. It runs after each change of the source and at each render, so it should be cheap: for sums over many entries
 * there are live views.
 *
 * @example
 * ```ts
 * import { addWinsSet, eventual, pnCounter } from 'meldkit'
 * import { useView } from 'meldkit/react'
 * import { open } from 'meldkit/store'
 * import { createElement } from 'react'
 * import { renderToString } from 'react-dom/server'
 *
 * const schema = { cart: eventual(addWinsSet<string>()), likes: eventual(pnCounter()) }
 * const page = await open(schema, { replica: 'page-1' })
 * page.cart.change(cart => cart.add('milk'))
 * const Cart = () => createElement('b', null, useView(page.cart, cart => cart.size))
 * const Both = () => createElement('b', null, useView(page, ({ cart, likes }) => [cart.size, likes]).join())
 * renderToString(createElement(Cart)) // => '<b>1</b>'
 * renderToString(createElement(Both)) // => '<b>1,0</b>'
 * await page.close()
 * ```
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

interface Listened {
  readonly subscribe: Subscribe<unknown>
}

/**
 * What `read` gives of a source now. A store tells its listeners after a batch, and of a value that is back by then it tells nothing; `flushSync`
 * may have rendered another within the batch. So each one that is new on the screen is compared again after its batch.
 */
function useLive<R>({ subscribe }: Listened, read: () => R, readServer: () => R): R {
  const look = useRef(() => {})
  const listen = useCallback(
    (changed: () => void) => {
      look.current = changed
      // Within the event: when it is over, React puts a text field back to the value that it has rendered, and the caret to the end.
      return subscribe(changed, { flush: 'sync' })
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
