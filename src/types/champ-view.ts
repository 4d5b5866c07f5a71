/**
 * Presents a persistent map as a `ReadonlyMap` or `ReadonlySet` (a facade), in O(1).
 *
 * Hidden entries, such as tombstones and cleared counters, are skipped. The size is cached per node, so after a change
 * only one path is recounted. Iteration is in hash order, which is equal on all replicas, not in insertion order.
 */

import { recordFrom } from '../codec/value'
import { type Facade, facadeMaker, source } from '../core/base/facade'
import { memoByIdentity } from '../core/base/memo'
import { setMethods } from '../core/base/set-methods'
import { type Champ, champEach, champEntries, champGet, dataLength } from '../core/collections/champ'
import type { Scalar } from '../core/collections/key'

/** Decides which entries are visible, and converts their states to values. */
export interface Show<Store, Value> {
  shows(store: Store): boolean
  value(store: Store, key: Scalar): Value
}

/** The data behind a facade. Incremental views use it to visit only the changed entries. */
export interface Behind<Key extends Scalar, Store, Value> {
  readonly map: Champ<Key, Store>
  readonly show: Show<Store, Value>
}

/**
 * The state of a facade. Its methods are shared, because each version that is read creates a facade. It is a class to
 * avoid pretenuring, which would keep all results of lazy views alive until a full garbage collection.
 */
class ViewState<Key extends Scalar, Store, Value> implements Behind<Key, Store, Value> {
  constructor(
    readonly map: Champ<Key, Store>,
    readonly show: Show<Store, Value>,
    readonly count: (map: Champ<Key, Store>) => number,
  ) {}
}
type AnyFacade = Facade<ViewState<Scalar, unknown, unknown>>

/** Returns the data behind a facade, or undefined for any other object. */
export function behindView(view: object): Behind<Scalar, unknown, unknown> | undefined {
  const kept = (view as Partial<AnyFacade>)[source]
  return kept !== undefined && 'map' in kept ? kept : undefined
}

/** Creates the `view` function of a map type. Call it once per type, because it holds that type's caches. */
export function mapView<Key extends Scalar, Store, Value>(
  show: Show<Store, Value>,
  count: (map: Champ<Key, Store>) => number = counter(show),
): (map: Champ<Key, Store>) => ReadonlyMap<Key, Value> {
  return cachedViews(mapFacade, show, count)
}

/** Creates the `view` function of a set type. */
export function setView<Element extends Scalar, Store>(
  { shows }: Pick<Show<Store, unknown>, 'shows'>,
  count?: (map: Champ<Element, Store>) => number,
): (map: Champ<Element, Store>) => ReadonlySet<Element> {
  const show: Show<Store, unknown> = { shows, value: (_, element) => element }
  return cachedViews(setFacade, show, count ?? counter<Element, Store>(show))
}

const cachedView: unique symbol = /* @__PURE__ */ Symbol()

/**
 * Makes one facade per map. A root node keeps its first facade in a hidden property: with a subscriber every change
 * makes one, and the garbage collector's work for a WeakMap entry would be a quarter of the change.
 */
function cachedViews<Key extends Scalar, Store, View>(
  facade: (kept: never) => object,
  show: Show<Store, unknown>,
  count: (map: Champ<Key, Store>) => number,
): (map: Champ<Key, Store>) => View {
  const make = (map: Champ<Key, Store>) => facade(new ViewState(map, show, count) as never) as View
  const remembered = memoByIdentity(make)
  return map => {
    const cached = (map as { [cachedView]?: AnyFacade })[cachedView]
    if (cached?.[source].show === show) return cached as View
    // The property is unusable if another type has taken it, or if the map is the shared empty one or frozen.
    if (cached || map.size === 0 || !Object.isExtensible(map)) return remembered(map)
    const view = make(map)
    Object.defineProperty(map, cachedView, { value: view })
    return view
  }
}

const shared: ThisType<AnyFacade> = {
  get size() {
    const { map, count } = this[source]
    return count(map)
  },
  has(key: Scalar) {
    const { map, show } = this[source]
    const store = champGet(map, key)
    return store !== undefined && show.shows(store)
  },
  forEach(visit: (value: unknown, key: Scalar, view: object) => void, self?: unknown) {
    const { map, show } = this[source]
    champEach(map, (store, key) => {
      if (show.shows(store)) visit.call(self, show.value(store, key), key, this)
    })
  },
  *keys() {
    const { map, show } = this[source]
    for (const [key, store] of champEntries(map)) if (show.shows(store)) yield key
  },
  *entries() {
    const { map, show } = this[source]
    for (const [key, store] of champEntries(map)) if (show.shows(store)) yield [key, show.value(store, key)]
  },
}

const mapFacade = /* @__PURE__ */ facadeMaker<AnyFacade[typeof source]>(Map, shared, {
  get(key: Scalar) {
    const { map, show } = this[source]
    const store = champGet(map, key)
    return store === undefined || !show.shows(store) ? undefined : show.value(store, key)
  },
  *values() {
    for (const [, value] of this.entries()) yield value
  },
  [Symbol.iterator]() {
    return this.entries()
  },
  toJSON() {
    return recordFrom(this)
  },
} as Methods<ReadonlyMap<Scalar, unknown>>)

const setFacade = /* @__PURE__ */ facadeMaker<AnyFacade[typeof source]>(Set, shared, setMethods, {
  values() {
    return this.keys()
  },
  [Symbol.iterator]() {
    return this.keys()
  },
  toJSON() {
    return [...this.keys()]
  },
} as Methods<ReadonlySet<Scalar>>)

type Methods<View> = ThisType<AnyFacade & View>

function counter<Key extends Scalar, Store>(show: Show<Store, unknown>): (map: Champ<Key, Store>) => number {
  const count: (map: Champ<Key, Store>) => number = memoByIdentity((map: Champ<Key, Store>) => {
    const data = dataLength(map)
    let shown = 0
    for (let i = 1; i < data; i += 2) if (show.shows(map.slots[i] as Store)) shown++
    for (let i = data; i < map.slots.length; i++) shown += count(map.slots[i] as Champ<Key, Store>)
    return shown
  })
  return count
}
