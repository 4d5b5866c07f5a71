/**
 * The status of a store in a component: saved, synced, who is there.
 */
import { useSyncExternalStore } from 'react'
import type { StoreStatus } from '../store/status'
import { useServerSide } from './hydration'

/** What has a status: a store. */
export interface WithStatus {
  readonly status: () => StoreStatus
  readonly subscribeStatus: (listener: (status: StoreStatus) => void) => () => void
}

/**
 * What is saved, synced, connected. The component renders again when something of it changes; of when a peer was heard, ten seconds count.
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
export function useStatus(store: WithStatus): StoreStatus {
  const server = useServerSide(store)
  return useSyncExternalStore(store.subscribeStatus, store.status, server.status)
}

/**
 * Returns true while the server lets this store only read a field. The component renders again only when that changes.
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
