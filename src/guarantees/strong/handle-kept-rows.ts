/**
 * Keeps the selections of strong maps up to date while they have subscribers, and then as long as the node keeps their
 * filters (`node/rows/subscriptions.ts`). A selection is the part of a map that matches one filter.
 */

import { memoByIdentity } from '../../core/base/memo'
import { getOrAdd } from '../../core/base/objects'
import { votersOf } from '../../node/members'
import type { RowsRequest } from '../../node/rows/part'
import type { RowsState, WithRows } from '../../node/rows/state'
import { basicOf, type Cut, type Filter, isBasic } from '../../node/selection/filter'
import type { AnyRows } from '../../node/selection/shown-rows'
import { knowsTransfers } from '../../node/traffic'
import type { StoreContext } from '../../store/context'
import { soon } from '../../store/platform'
import type { LiveHandle, LiveValue } from '../live/handle'
import type { WithLastValues } from '../live/last-values'
import { connectionOf } from '../membership/operations'
import { limitIn, listIn, longestByList, refusalsInRegister, selectionName } from '../rows/selection'
import { selectionsPart } from './register-value'
import type { SelectRequest } from './selection-part'

/** The value of a selection. */
export interface LoadedRows {
  readonly rows: AnyRows
  readonly cut: Cut | undefined
}

/** A strong map that loads on demand. */
export interface LoadedMap {
  readonly name: string
  readonly key: string
  /** Returns the live value of the selection `name`. Only the one that is named after `filter` can have subscribers. */
  readonly make: (name: string, filter: Filter) => LiveHandle<LoadedRows>
}

interface Held {
  readonly live: LiveHandle<LoadedRows>
  readonly stop: () => void
  /** True once it has had rows and a connection. */
  isLoaded: boolean
}

/** The selections of one store. */
class KeptRows {
  readonly #context: StoreContext
  readonly #maps = new Map<string, LoadedMap>()
  /** The filters with subscribers, once for each subscription. */
  readonly #used = new Set<{ readonly filter: Filter }>()
  /** By the names of the selections. */
  readonly #held = new Map<string, Held>()
  #refusals = new Map<string, string>()
  #hadOldMember = false
  /** Cached, because each pending window asks after every event. */
  #longest: { readonly lastValues: unknown; readonly byList: ReadonlyMap<string, string> } | undefined

  constructor(context: StoreContext) {
    this.#context = context
    context.watchers.watch(() => this.#ownFilters()).subscribe(() => this.#updateAndNotify())
    context.watchers.watch(() => this.#hasOldMember()).subscribe(() => this.#updateAndNotify())
  }

  /** Also holds the selections of the map whose filters come from the storage or from another tab. */
  addMap(map: LoadedMap): void {
    if (this.#maps.has(map.name)) return
    this.#maps.set(map.name, map)
    this.#update()
  }

  subscribe(map: LoadedMap, filter: Filter): () => void {
    const subscription = { filter }
    this.#maps.set(map.name, map)
    this.#used.add(subscription)
    this.#update()
    this.#addSubscribers(filter, 1)
    return () => {
      this.#used.delete(subscription)
      this.#addSubscribers(filter, -1)
    }
  }

  /** Returns the filter to load. An earlier release gets the conditions that it knows. */
  sourceOf(filter: Filter): Filter {
    return this.#hadOldMember ? basicOf(filter) : filter
  }

  heldValue(name: string): LiveValue<LoadedRows> | undefined {
    return this.#held.get(name)?.live.value
  }

  refusalOf({ id }: Filter): string | undefined {
    return this.#refusals.get(id)
  }

  /** Returns the name of the same window with the highest limit that has rows, loaded or saved. */
  longestLike(name: string): string | undefined {
    const { lastValues } = this.#context.state<WithLastValues>()
    if (this.#longest?.lastValues !== lastValues) {
      const byList = longestByList([...this.#loadedNames(), ...lastValues.keys()])
      this.#longest = { lastValues, byList }
    }
    return this.#longest.byList.get(listIn(name))
  }

  #loadedNames(): readonly string[] {
    return [...this.#held].flatMap(([name, { isLoaded }]) => (isLoaded ? name : []))
  }

  #ownFilters(): RowsState['own'] {
    return this.#context.state<WithRows>().rows.own
  }

  /** Without a connection, the answer stays as it was. */
  #hasOldMember(): boolean {
    const state = this.#context.state()
    const connections = votersOf(state.members).flatMap(name => connectionOf(state, name) ?? [])
    return connections.length === 0 ? this.#hadOldMember : !connections.every(knowsTransfers)
  }

  #addSubscribers(filter: Filter, count: 1 | -1): void {
    const request: RowsRequest = { kind: 'rows', filter, count }
    if (!this.#context.isClosed) this.#context.currentNode().shell.insist(`rows ${count} ${filter.id}`, request)
  }

  /** Returns the filters to load by name, in order of precedence. A new filter displaces only unused ones. */
  #demand(): Map<string, Filter> {
    const used = Array.from(this.#used, ({ filter }) => this.sourceOf(filter))
    const running = used.filter(filter => this.#held.has(selectionName(filter)))
    const demand = new Map([...running, ...used].map(filter => [selectionName(filter), filter]))
    const kept = [...this.#ownFilters().values()].filter(({ filter }) => this.#maps.has(filter.field))
    const longest = longestByList(this.#loadedNames())
    for (const { filter } of kept.reverse()) {
      const source = this.sourceOf(filter)
      const name = selectionName(source)
      // Each "load more" leaves a window behind that the next one contains.
      if (!demand.has(name) && !(limitIn(longest.get(listIn(name)) ?? '') > limitIn(name))) demand.set(name, source)
    }
    return demand
  }

  /** Starts and stops live values. Returns true if it has done either. */
  #update(): boolean {
    const context = this.#context
    if (context.isClosed) return false
    this.#hadOldMember = this.#hasOldMember()
    this.#longest = undefined
    const demand = this.#demand()
    const byRegister = new Map<string, Filter[]>()
    for (const filter of demand.values()) getOrAdd(byRegister, this.#mapOf(filter).key, () => []).push(filter)
    this.#refusals = new Map([...byRegister.values()].flatMap(filters => [...refusalsInRegister(filters)]))
    for (const [name, { id }] of demand) if (this.#refusals.has(id)) demand.delete(name)
    const ended = [...this.#held].filter(([name]) => !demand.has(name))
    const added = [...demand].filter(([name]) => !this.#held.has(name))
    if (ended.length + added.length === 0) return false
    // The store may have started another node since the last call.
    const request: SelectRequest = { to: selectionsPart, kind: 'select' }
    context.currentNode().shell.request(request)
    // These come first, because members apply the same limits.
    for (const [name, { stop }] of ended) {
      this.#held.delete(name)
      stop()
    }
    for (const [name, filter] of added) this.#hold(name, filter)
    return true
  }

  #updateAndNotify(): void {
    if (this.#update()) soon(() => this.#context.watchers.notify())
  }

  #mapOf({ field }: Filter): LoadedMap {
    return this.#maps.get(field) as LoadedMap
  }

  #hold(name: string, filter: Filter): void {
    const live = this.#mapOf(filter).make(name, filter)
    const stop = live.subscribe(({ kind, reason }) => {
      if (held.isLoaded || kind === 'pending' || reason !== undefined) return
      held.isLoaded = true
      if (filter.limit !== undefined) this.#updateAndNotify()
    })
    const held: Held = { live, stop, isLoaded: false }
    this.#held.set(name, held)
  }
}

export const keptRowsOf: (context: StoreContext) => KeptRows = /* @__PURE__ */ memoByIdentity(
  (context: StoreContext) => new KeptRows(context),
)

/** The rows that a store has for a filter. While `kind` is `pending`, they may be those of a shorter window. */
export interface KnownRows {
  readonly kind: LiveValue<unknown>['kind']
  readonly value?: LoadedRows | undefined
  readonly reason?: string | undefined
}

export interface KnownRowsSource {
  readonly read: () => KnownRows
  /** Keeps the rows up to date. Returns a function that ends that. */
  readonly subscribe: () => () => void
}

/** Returns the rows of a filter. Until they have arrived, another selection with the same rows stands in. */
export function keptSelection(context: StoreContext, map: LoadedMap, filter: Filter): KnownRowsSource {
  const kept = keptRowsOf(context)
  const name = selectionName(filter)
  let count = 0
  /** Outlasts the selection that it came from, while there are subscribers. */
  let last: KnownRows | undefined
  let saved: { readonly name: string; readonly live: LiveHandle<LoadedRows> } | undefined
  function savedValue(name: string): KnownRows | undefined {
    if (!context.state<WithLastValues>().lastValues.has(name)) return undefined
    if (saved?.name !== name) saved = { name, live: map.make(name, filter) }
    return saved.live.value
  }
  const known = (name: string): KnownRows => kept.heldValue(name) ?? savedValue(name) ?? { kind: 'pending' }
  function standIn(): KnownRows | undefined {
    if (isBasic(filter)) return undefined
    const equal = [name, selectionName(basicOf(filter))].map(known).find(({ value }) => value)
    const other = equal || filter.limit === undefined ? undefined : kept.longestLike(name)
    if (other === undefined) return equal
    return limitIn(other) > limitIn(name) ? known(other) : { kind: 'pending', value: known(other).value }
  }
  return {
    read() {
      const source = kept.sourceOf(filter)
      const own = known(selectionName(source))
      const found = own.value ? own : (standIn() ?? last ?? own)
      const reason = (count > 0 ? kept.refusalOf(source) : undefined) ?? own.reason
      last = count > 0 ? found : undefined
      return { kind: found === own || found.kind === 'pending' ? found.kind : 'stale', value: found.value, reason }
    },
    subscribe() {
      const unsubscribe = kept.subscribe(map, filter)
      count++
      return () => {
        if (--count === 0) last = undefined
        unsubscribe()
      }
    },
  }
}
