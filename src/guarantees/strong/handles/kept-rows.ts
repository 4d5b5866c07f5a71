/**
 * Keeps the selections of strong maps up to date while they have subscribers, and then as long as the node keeps their
 * filters (`protocol/partial-sync/subscriptions.ts`).
 */

import { memoByIdentity } from '../../../core/base/memo'
import { getOrAdd } from '../../../core/base/objects'
import { votersOf } from '../../../protocol/base/members'
import { knowsTransfers } from '../../../protocol/base/traffic'
import type { RowsRequest } from '../../../protocol/partial-sync/part'
import type { RowsState, WithRows } from '../../../protocol/partial-sync/state'
import { basicOf, type Cut, type Filter, isBasic } from '../../../protocol/selection/filter'
import type { AnyRows } from '../../../protocol/selection/shown-rows'
import type { StoreContext } from '../../../runtime/context'
import { soon } from '../../../runtime/platform'
import type { LiveHandle, LiveValue } from '../../live/handle'
import type { WithLastValues } from '../../live/last-values'
import { connectionOf } from '../../membership/operations'
import { selectionsPart } from '../register/register-value'
import type { SelectRequest } from '../selections/part'
import { limitIn, listIn, longestByList, refusalsInRegister, selectionName } from '../selections/selected-rows'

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
interface KeptRows {
  /** Also holds the selections of the map whose filters come from the storage or from another tab. */
  readonly addMap: (map: LoadedMap) => void
  readonly subscribe: (map: LoadedMap, filter: Filter) => () => void
  /** Returns the filter to load. An earlier release gets the conditions that it knows. */
  readonly sourceOf: (filter: Filter) => Filter
  readonly heldValue: (name: string) => LiveValue<LoadedRows> | undefined
  readonly refusalOf: (filter: Filter) => string | undefined
  /** Returns the name of the same window with the highest limit that has rows, loaded or saved. */
  readonly longestLike: (name: string) => string | undefined
}

export const keptRowsOf: (context: StoreContext) => KeptRows = /* @__PURE__ */ memoByIdentity(makeKeptRows)

function makeKeptRows(context: StoreContext): KeptRows {
  const maps = new Map<string, LoadedMap>()
  const subscriptions = new Set<{ readonly filter: Filter }>()
  /** By the names of the selections. */
  const all = new Map<string, Held>()
  let refusals = new Map<string, string>()
  let hadOldMember = false
  /** Each pending window asks for this after every event. */
  let cached: { readonly lastValues: unknown; readonly byList: ReadonlyMap<string, string> } | undefined
  const sourceOf = (filter: Filter): Filter => (hadOldMember ? basicOf(filter) : filter)

  function loadedNames(): readonly string[] {
    return [...all].flatMap(([name, { isLoaded }]) => (isLoaded ? name : []))
  }

  function ownFilters(): RowsState['own'] {
    return context.state<WithRows>().rows.own
  }

  /** Without a connection, the answer stays as it was. */
  function hasOldMember(): boolean {
    const state = context.state()
    const connections = votersOf(state.members).flatMap(name => connectionOf(state, name) ?? [])
    return connections.length === 0 ? hadOldMember : !connections.every(knowsTransfers)
  }

  function addSubscribers(filter: Filter, count: 1 | -1): void {
    const request: RowsRequest = { kind: 'rows', counts: [[filter, count]] }
    if (!context.isClosed) context.currentNode().shell.insist(`rows ${count} ${filter.id}`, request)
  }

  /** Returns the filters to load by name, in order of precedence. A new filter displaces only unused ones. */
  function demanded(): Map<string, Filter> {
    const used = Array.from(subscriptions, ({ filter }) => sourceOf(filter))
    const running = used.filter(filter => all.has(selectionName(filter)))
    const demand = new Map([...running, ...used].map(filter => [selectionName(filter), filter]))
    const kept = [...ownFilters().values()].filter(({ filter }) => maps.has(filter.field))
    const longest = longestByList(loadedNames())
    for (const { filter } of kept.reverse()) {
      const source = sourceOf(filter)
      const name = selectionName(source)
      // Each "load more" leaves a window behind that the next one contains.
      if (!demand.has(name) && !(limitIn(longest.get(listIn(name)) ?? '') > limitIn(name))) demand.set(name, source)
    }
    return demand
  }

  /** Starts and stops live values. Returns true if it has done either. */
  function update(): boolean {
    if (context.isClosed) return false
    hadOldMember = hasOldMember()
    cached = undefined
    const demand = demanded()
    const byRegister = new Map<string, Filter[]>()
    for (const filter of demand.values()) getOrAdd(byRegister, mapOf(filter).key, () => []).push(filter)
    refusals = new Map([...byRegister.values()].flatMap(filters => [...refusalsInRegister(filters)]))
    for (const [name, { id }] of demand) if (refusals.has(id)) demand.delete(name)
    const ended = [...all].filter(([name]) => !demand.has(name))
    const added = [...demand].filter(([name]) => !all.has(name))
    if (ended.length + added.length === 0) return false
    // The store may have started another node since the last call.
    const request: SelectRequest = { to: selectionsPart, kind: 'select' }
    context.currentNode().shell.request(request)
    // These come first, because members apply the same limits.
    for (const [name, { stop }] of ended) {
      all.delete(name)
      stop()
    }
    for (const [name, filter] of added) hold(name, filter)
    return true
  }

  function updateAndNotify(): void {
    if (update()) soon(() => context.watchers.notify())
  }

  function mapOf({ field }: Filter): LoadedMap {
    return maps.get(field) as LoadedMap
  }

  function hold(name: string, filter: Filter): void {
    const live = mapOf(filter).make(name, filter)
    const stop = live.subscribe(({ kind, reason }) => {
      if (held.isLoaded || kind === 'pending' || reason !== undefined) return
      held.isLoaded = true
      if (filter.limit !== undefined) updateAndNotify()
    })
    const held: Held = { live, stop, isLoaded: false }
    all.set(name, held)
  }

  context.watchers.watch(ownFilters).subscribe(updateAndNotify)
  context.watchers.watch(hasOldMember).subscribe(updateAndNotify)
  return {
    addMap(map) {
      maps.set(map.name, map)
      update()
    },
    subscribe(map, filter) {
      const subscription = { filter }
      maps.set(map.name, map)
      subscriptions.add(subscription)
      update()
      addSubscribers(filter, 1)
      return () => {
        subscriptions.delete(subscription)
        addSubscribers(filter, -1)
      }
    },
    sourceOf,
    heldValue: name => all.get(name)?.live.value,
    refusalOf: ({ id }) => refusals.get(id),
    longestLike(name) {
      const { lastValues } = context.state<WithLastValues>()
      if (cached?.lastValues !== lastValues)
        cached = { lastValues, byList: longestByList([...loadedNames(), ...lastValues.keys()]) }
      return cached.byList.get(listIn(name))
    },
  }
}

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
