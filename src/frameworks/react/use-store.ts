/** Hooks for a store as a whole: opening a room, the status, and pending calls. */

import * as react from 'react'
import { useMemo, useReducer } from 'react'
import { invariant, show } from '../../core/base/error'
import type { CallsVerbs } from '../../guarantees/actions/handle'
import type { RoomPath, WatchedRoom } from '../../rooms/client/types'
import type { StoreStatus } from '../../runtime/status'
import type { Store } from '../../store/store'
import { type AnyStatus, roomOf, type WithClientStatus, type WithStatus } from '../live'
import { useSyncExternalStore } from './external-store'
import { useServerSide } from './hydration'

/**
 * Returns the status of a room client: its unsent changes, and whether the user has signed out.
 *
 * @example
 * ```ts
 * import type { RoomClientVerbs } from 'meldkit/rooms/client'
 * import { useStatus } from 'meldkit/react'
 *
 * const useIsSaved = (client: RoomClientVerbs) => useStatus(client).unsent.length === 0
 * ```
 *
 * @see docs/room-client.md#unsent-changes
 */
export function useStatus<Client extends WithClientStatus>(client: Client): ReturnType<Client['status']>
/**
 * Returns the status of a store (storage, connections, unsent changes) and re-renders when it changes.
 *
 * The time of a peer's last message causes a render only in steps of 10 seconds.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { useStatus } from 'meldkit/react'
 * import { open } from 'meldkit/store'
 * import { createElement } from 'react'
 * import { renderToString } from 'react-dom/server'
 *
 * const page = await open({ likes: eventual(pnCounter()) }, { replica: 'page-1' })
 * const Storage = () => createElement('b', null, useStatus(page).storage.kind)
 * renderToString(createElement(Storage)) // => '<b>memory</b>'
 * await page.close()
 * ```
 */
export function useStatus(store: WithStatus): StoreStatus
export function useStatus(store: AnyStatus): unknown {
  const server = useServerSide(store)
  return useSyncExternalStore(store.subscribeStatus, store.status, server.status)
}

/**
 * Returns true while the server denies this store write access to a field. Re-renders only when that changes.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { useReadOnly } from 'meldkit/react'
 * import { open } from 'meldkit/store'
 * import { createElement } from 'react'
 * import { renderToString } from 'react-dom/server'
 *
 * const page = await open({ likes: eventual(pnCounter()) })
 * const Like = () => createElement('button', { disabled: useReadOnly(page, 'likes') }, 'Like')
 * renderToString(createElement(Like)) // => '<button>Like</button>'
 * await page.close()
 * ```
 */
export function useReadOnly<S extends WithStatus>(store: S, field: keyof S & string): boolean {
  const server = useServerSide(store)
  const isIn = (source: WithStatus) => (): boolean => source.status().readOnly.includes(field)
  return useSyncExternalStore(store.subscribeStatus, isIn(store), isIn(server))
}

/** A room client adds `keep` (rooms/client/pool.ts). */
type KeptRoom<S> = WatchedRoom<S> & { readonly keep?: (onReplaced: () => void) => () => void }

/**
 * Returns the store of a room. It suspends until the storage is open, and throws a failure to an error boundary.
 *
 * The store stays usable while an `Activity` hides the component.
 *
 * @example
 * ```ts
 * import type { RoomPath } from 'meldkit/rooms/client'
 * import { useRoom } from 'meldkit/react'
 *
 * function useEvent<S>(events: RoomPath<S>, id: string) {
 *   return useRoom(events, id)
 * }
 * ```
 *
 * @see docs/room-client.md#in-components
 */
export function useRoom<S>(path: RoomPath<S>, room: string): Store<S> {
  const watched: KeptRoom<S> = useMemo(() => roomOf('useRoom', path, room), [path, room])
  // Only a committed component subscribes. A room that a discarded render opened closes once it is idle.
  const read = () => watched.value
  const state = useSyncExternalStore(watched.subscribe, read, read)
  const [, render] = useReducer((count: number) => count + 1, 0)
  // An Activity ends all other effects while it hides the component, and later runs them again with the same store.
  // Versions without it may skip this cleanup when they remove a suspended component.
  react.useInsertionEffect(() => ('Activity' in react ? watched.keep?.(render) : undefined), [watched])
  if (state.kind === 'open') return state.store
  // React 18 has no `use`.
  throw state.kind === 'opening' ? state.settled : state.error
}

const none: readonly never[] = []

/**
 * Returns the calls that have no result yet, oldest first, and re-renders when they change. Server rendering has none.
 *
 * @example
 * ```ts
 * import { usePendingCalls } from 'meldkit/react'
 * import type { CallsVerbs } from 'meldkit/store'
 * import { createElement } from 'react'
 *
 * function Buy({ calls }: { calls: CallsVerbs }) {
 *   const isBuying = usePendingCalls(calls).some(call => call.action === 'buy')
 *   return createElement('button', { disabled: isBuying }, 'Buy')
 * }
 * ```
 *
 * @see docs/actions.md
 */
export function usePendingCalls<Pending>(
  calls: Pick<CallsVerbs<Pending>, 'pending' | 'subscribe'>,
): readonly Pending[] {
  invariant(Array.isArray(calls?.pending), 'argument', () => {
    return `usePendingCalls: expected the result of callsOf(store), got ${show(calls)}.`
  })
  return useSyncExternalStore(
    calls.subscribe,
    () => calls.pending,
    () => none,
  )
}
