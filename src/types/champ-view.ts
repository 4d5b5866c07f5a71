/**
 * Read-only facades over a persistent map: a `ReadonlyMap` and a `ReadonlySet`, made in O(1).
 *
 * Entries that are kept but not shown (a removal that arrived ahead, a counter's hidden baseline) are skipped; how many
 * are shown is counted on first use and remembered per node, so after a change only the nodes on its path are counted.
 * Iteration is in hash order: the same on every replica with equal content, and not the order of insertion.
 */

import { recordOf } from '../codec/value'
import { type Facade, facadeMaker, source } from '../core/base/facade'
import { memoByIdentity } from '../core/base/memo'
import { type Champ, champEach, champEntries, champGet, dataLength } from '../core/collections/champ'
import type { Scalar } from '../core/collections/key'

/** How stores appear to a reader. */
export interface Show<Store, Value> {
  shows(store: Store): boolean
  value(store: Store, key: Scalar): Value
}

/** What a facade stands for, so that a view of it can look at what changed and at nothing else. */
export interface Behind<Key extends Scalar, Store, Value> {
  readonly map: Champ<Key, Store>
  readonly show: Show<Store, Value>
}

/** What a facade keeps; its functions are shared, since one is made for every version that is looked at. */
interface Kept<Key extends Scalar, Store, Value> extends Behind<Key, Store, Value> {
  readonly count: (map: Champ<Key, Store>) => number
}
type AnyFacade = Facade<Kept<Scalar, unknown, unknown>>

/** The map behind a facade; undefined for everything else. */
export function behindView(view: object): Behind<Scalar, unknown, unknown> | undefined {
  const kept = (view as Partial<AnyFacade>)[source]
  return kept !== undefined && 'map' in kept ? kept : undefined
}

/** The facade maker of maps; one per descriptor, so that what it remembers is per type. */
export function mapView<Key extends Scalar, Store, Value>(
  show: Show<Store, Value>,
  count: (map: Champ<Key, Store>) => number = counter(show),
): (map: Champ<Key, Store>) => ReadonlyMap<Key, Value> {
  return cachedViews(mapFacade, show, count)
}

/** The facade maker of sets: a map from each element to itself. */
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
  const make = (map: Champ<Key, Store>) => facade({ map, show, count } as never) as View
  const remembered = memoByIdentity(make)
  return map => {
    const cached = (map as { [cachedView]?: AnyFacade })[cachedView]
    if (cached?.[source].show === show) return cached as View
    // Another descriptor came first, the map is the empty one that all share, or the application has frozen it.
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

const mapFacade = /* @__PURE__ */ facadeMaker<AnyFacade[typeof source]>({
  __proto__: shared,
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
    const all = [...this.entries()]
    return recordOf(
      all.map(([key]) => String(key)),
      all.map(([, value]) => value),
    )
  },
  toContent() {
    return new Map(this)
  },
} as Methods<ReadonlyMap<Scalar, unknown>>)

const setFacade = /* @__PURE__ */ facadeMaker<AnyFacade[typeof source]>({
  __proto__: shared,
  values() {
    return this.keys()
  },
  [Symbol.iterator]() {
    return this.keys()
  },
  toJSON() {
    return [...this.keys()]
  },
  toContent() {
    return new Set(this)
  },
} as Methods<ReadonlySet<Scalar>>)

type Methods<View> = { toContent(): unknown } & ThisType<AnyFacade & View>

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
