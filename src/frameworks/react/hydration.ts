/**
 * Hydration: the first render in a browser must match the server's HTML, even if the browser's store has newer data.
 */

import { createContext, createElement, type ReactElement, type ReactNode, useContext, useMemo } from 'react'
import { invariant, show } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import type { WithFilter } from '../../runtime/row-handles'

/** Keyed by React's function, so that two copies of Meldkit share the context if they share React. */
const contextFor = /* @__PURE__ */ memoByIdentity((create: typeof createContext) =>
  create<ReadonlyMap<object, object>>(new Map()),
)

/** Maps each store and handle to the one that holds the server's data. */
const ServerSide = /* @__PURE__ */ contextFor(createContext)

/** The props of `Hydration`. */
export interface HydrationProps<S extends object> {
  /** The store that the child components use. */
  readonly store: S
  /** A store with the same schema that contains only the data exported by the server. */
  readonly server: S
  /** The components that read the store. */
  readonly children?: ReactNode
}

/**
 * Hydrates its children with the server's data, then switches them to the browser's store.
 *
 * Use it when that store has a storage or peers, so its data can differ from the HTML. Nest one `Hydration` per store.
 *
 * @example
 * ```ts
 * import { Hydration } from 'meldkit/react'
 * import { createElement, type ReactNode } from 'react'
 *
 * function page<Shop extends object>(shop: Shop, server: Shop, app: ReactNode) {
 *   return createElement(Hydration<Shop>, { store: shop, server }, app) // pass it to hydrateRoot
 * }
 * ```
 *
 * @see docs/frameworks/next.md#render-data-on-the-server
 */
export function Hydration<S extends object>({ store, server, children }: HydrationProps<S>): ReactElement {
  const above = useContext(ServerSide)
  const all = useMemo(() => {
    const all = new Map(above).set(store, server)
    for (const [name, handle] of Object.entries(store)) all.set(handle, server[name as keyof S] as object)
    return all
  }, [above, store, server])
  return createElement(ServerSide.Provider, { value: all }, children)
}

/** Returns the server's counterpart of a store or handle, or the same one outside a `Hydration`. */
export function useServerSide<Source extends object>(source: Source): Source {
  return serverSideIn(useServerSides(), source)
}

/** Returns the server's counterparts of all stores and handles. */
export function useServerSides(): ReadonlyMap<object, object> {
  return useContext(ServerSide)
}

export function serverSideIn<Source extends object>(all: ReadonlyMap<object, object>, source: Source): Source {
  invariant(typeof source === 'object' && source !== null, 'argument', () => {
    return (
      `React: expected a store or one of its fields, got ${show(source)}. ` +
      'Render the component after the store has opened. See docs/frameworks/next.md.'
    )
  })
  return (all.get(source) ?? serverRows(all, source) ?? source) as Source
}

type WithRows = { readonly rows?: unknown }

/** If `source` is a handle that `rows` has returned, returns the server's handle for the same filter. */
function serverRows(all: ReadonlyMap<WithRows, WithRows>, source: Partial<WithFilter>): unknown {
  const filter = all.size > 0 && !('status' in source) ? source.filter : undefined
  const rowsOf = (field: WithRows, query: unknown): unknown => {
    try {
      return typeof field?.rows === 'function' ? field.rows(query) : undefined
    } catch {
      // Not every map accepts every filter.
      return undefined
    }
  }
  const found = filter && [...all].find(([field]) => rowsOf(field, filter) === source)
  return found && rowsOf(found[1], source.filterWith?.(parent => serverSideIn(all, parent)) ?? filter)
}
