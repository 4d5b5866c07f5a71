/** Hooks that suspend while a server delivers the first data. */

import { useEffect, useMemo, useRef } from 'react'
import type { RoomPath } from '../../rooms/client/types'
import { release, resetMisses, sourceOf, suspension } from '../../store/first-load'
import type { Store } from '../../store/store'
import type { Live } from '../live'
import { useRoom } from './use-store'
import { useField } from './use-view'

/**
 * Returns the same value as `useField`, but suspends while the device has nothing to show and a server may deliver it.
 *
 * Offline, it returns the incomplete value, and re-renders when the data arrives.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { useSuspenseField } from 'meldkit/react'
 * import { open } from 'meldkit/store'
 * import { createElement, Suspense } from 'react'
 * import { renderToStaticMarkup } from 'react-dom/server'
 *
 * const page = await open({ likes: eventual(pnCounter()) })
 * const Likes = () => createElement('b', null, useSuspenseField(page.likes))
 * renderToStaticMarkup(createElement(Suspense, { fallback: 'Loading' }, createElement(Likes))) // => '<b>0</b>'
 * await page.close()
 * ```
 *
 * @see docs/react.md#suspend-until-the-data-arrives
 */
export function useSuspenseField<V>(handle: Live<V>): V {
  const value = useField(handle)
  useFirstLoad(handle, listener => handle.subscribe(listener))
  return value
}

/**
 * Returns the store of a room like `useRoom`, and also suspends until a device without a copy has its first data.
 *
 * Offline, it returns the empty store.
 *
 * @example
 * ```ts
 * import type { RoomPath } from 'meldkit/rooms/client'
 * import { useSuspenseRoom } from 'meldkit/react'
 *
 * function useEvent<S>(events: RoomPath<S>, id: string) {
 *   return useSuspenseRoom(events, id)
 * }
 * ```
 *
 * @see docs/react.md#suspend-until-the-data-arrives
 */
export function useSuspenseRoom<S>(path: RoomPath<S>, room: string): Store<S> {
  const store = useRoom(path, room)
  // Without a subscriber, the room would close during a long download.
  useFirstLoad(store as Live<unknown>, listener => path.watch(room).subscribe(listener))
  return store
}

/** Call it after the hook that subscribes, so that the data has a subscriber at all times. */
function useFirstLoad(handle: Live<unknown>, subscribe: (listener: () => void) => () => void): void {
  const source = useMemo(() => sourceOf(handle), [handle])
  // A component that shows an empty value does not return to its fallback, even if each render has a new handle.
  const shownEmptyIn = useRef<object | undefined>(undefined)
  const emptyIn = source?.isEmpty() ? source.context : undefined
  useEffect(() => {
    if (source === undefined) return
    if (emptyIn && emptyIn !== shownEmptyIn.current) resetMisses(source)
    shownEmptyIn.current = emptyIn
    release(source)
  }, [source, emptyIn])
  const waiting = source && source.context !== shownEmptyIn.current && suspension(source, subscribe)
  // React 18 has no `use`.
  if (waiting) throw waiting
}
