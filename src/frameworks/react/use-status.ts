/** Hooks for the status of a store. */

import type { StoreStatus } from '../../store/status/status'
import type { AnyStatus, WithClientStatus, WithStatus } from '../follow'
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
