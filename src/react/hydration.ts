/**
 * What the server has shown, for the first render in a browser: it must show the same, though the browser's store may know more.
 */

import { createContext, createElement, type ReactElement, type ReactNode, useContext, useMemo } from 'react'
import { invariant, show } from '../core/base/error'

/** For each store and handle the one that has what the server had. */
const ServerSide = /* @__PURE__ */ createContext<ReadonlyMap<object, object>>(/* @__PURE__ */ new Map())

/** What `Hydration` takes. */
export interface HydrationProps<S extends object> {
  /** The store that the components below it use. */
  readonly store: S
  /** A store of the same schema that holds what the server has exported, and nothing else. */
  readonly server: S
  readonly children?: ReactNode
}

/**
 * Lets the components below it begin with what the server has shown, and go on with the store of the browser right after that.
 *
 * Needed where a browser's store can differ from the server's while the page is taken over: where it has a storage or peers. Several may be
 * nested, one for each store.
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

/** What the server had in place of a store or handle; the same one if nothing else is known. */
export function useServerSide<Source extends object>(source: Source): Source {
  invariant(typeof source === 'object' && source !== null, 'argument', () => {
    return `React: expected a store or one of its handles, got ${show(source)}. Render the component once the store is open, as docs/react.md shows under "Next.js".`
  })
  return (useContext(ServerSide).get(source) ?? source) as Source
}
