/**
 * Keeps the selections of strong maps up to date while they have subscribers, and then as long as the node keeps their
 * filters (`protocol/partial-sync/subscriptions.ts`).
 */

import { memoByIdentity } from '../../../core/base/memo'
import { getOrAdd } from '../../../core/base/objects'
import { votersOf } from '../../../protocol/base/members'
import { knowsPastWriters, knowsTransfers } from '../../../protocol/base/traffic'
import type { RowsRequest } from '../../../protocol/partial-sync/part'
import type { RowsState, WithRows } from '../../../protocol/partial-sync/state'
import type { Ending } from '../../../protocol/partial-sync/subscriptions'
import { basicOf, type Filter, isBasic, needsLevel7, tooNew } from '../../../protocol/selection/filter'
import type { StoreContext } from '../../../runtime/context'
import { soon } from '../../../runtime/platform'
import type { LiveHandle, LiveValue } from '../../live/handle'
import type { WithLastValues } from '../../live/last-values'
import { connectionOf } from '../../membership/operations'
import { selectionsPart } from '../register/register-value'
import type { SelectRequest } from '../selections/part'
import { limitIn, listIn, longestByList, refusalsInRegister, selectionName } from '../selections/selected-rows'
import { type HeldSelection, type LoadedRows, mustResume, type Pause, pausesFor, valueIn } from './paused-windows'

/** A strong map that loads on demand. */
export interface LoadedMap {
  readonly name: string
  readonly key: string
  /** Returns the live value of the selection `name`. Only the one that is named after `filter` can have subscribers. */
  readonly make: (name: string, filter: Filter, isPaused?: () => boolean) => LiveHandle<LoadedRows>
}

interface Held extends HeldSelection {
  readonly stop: () => void
  /** True once it has had rows and a connection. */
  isLoaded: boolean
}

/** The selections of one store. */
interface KeptRows {
  /** Also holds the selections of the map whose filters come from the storage or from another tab. */
  readonly addMap: (map: LoadedMap) => void
  readonly subscribe: (map: LoadedMap, filter: Filter) => (ending: Ending) => void
  /** Returns the filter to load. An earlier release gets the conditions that it knows. */
  readonly sourceOf: (filter: Filter) => Filter
  readonly heldValue: (name: string) => LiveValue<LoadedRows> | undefined
  readonly refusalOf: (filter: Filter) => string | undefined
  /** Returns the name of the same window with the highest limit that has rows, loaded or saved. */
  readonly longestLike: (name: string) => string | undefined
}

export const keptRowsOf: (context: StoreContext) => KeptRows = /* @__PURE__ */ memoByIdentity(makeKeptRows)

/** The handshake levels that differ in their filters: 5 knows only basic ones, and 6 knows no operators. */
type Level = 5 | 6 | 7

interface KeptState {
  readonly context: StoreContext
  readonly maps: Map<string, LoadedMap>
  readonly subscriptions: Set<{ readonly filter: Filter }>
  /** By the names of the selections. */
  readonly held: Map<string, Held>
  readonly paused: Map<string, Pause>
  /** By the ids of the filters. */
  refusals: ReadonlyMap<string, string>
  level: Level
  /** The cache of `longestLike`, which each pending window calls after every event. */
  longest: { readonly lastValues: unknown; readonly byList: ReadonlyMap<string, string> } | undefined
}

function makeKeptRows(context: StoreContext): KeptRows {
  const kept: KeptState = {
    context,
    maps: new Map(),
    subscriptions: new Set(),
    held: new Map(),
    paused: new Map(),
    refusals: new Map(),
    level: 7,
    longest: undefined,
  }
  const onChange = (): void => updateAndNotify(kept)
  context.watchers.watch(() => ownFilters(context)).subscribe(onChange)
  context.watchers.watch(() => `${lowestLevel(kept)} ${isConnected(context)}`).subscribe(onChange)
  return {
    addMap(map) {
      kept.maps.set(map.name, map)
      update(kept)
    },
    subscribe: (map, filter) => subscribe(kept, map, filter),
    sourceOf: filter => sourceOf(kept, filter),
    heldValue: name => kept.held.get(name)?.live.value,
    refusalOf: ({ id }) => kept.refusals.get(id),
    longestLike: name => longestLike(kept, name),
  }
}

function subscribe(kept: KeptState, map: LoadedMap, filter: Filter): (ending: Ending) => void {
  const subscription = { filter }
  kept.maps.set(map.name, map)
  kept.subscriptions.add(subscription)
  update(kept)
  addSubscribers(kept.context, filter, 1)
  return ending => {
    kept.subscriptions.delete(subscription)
    addSubscribers(kept.context, filter, ending)
  }
}

function addSubscribers(context: StoreContext, filter: Filter, count: 1 | Ending): void {
  const request: RowsRequest = { kind: 'rows', counts: [[filter, count]] }
  if (!context.isClosed) context.currentNode().shell.insist(`rows ${count} ${filter.id}`, request)
}

function updateAndNotify(kept: KeptState): void {
  if (update(kept)) soon(() => kept.context.watchers.notify())
}

/** Starts, pauses and stops live values. Returns true if it has done any of that. */
function update(kept: KeptState): boolean {
  const { context, held, paused } = kept
  if (context.isClosed) return false
  kept.level = lowestLevel(kept)
  // A member updates the windows that it has counted, until the connection ends.
  const settled = new Set(isConnected(context) ? held.keys() : [])
  let hasChanged = false
  // A pause adds a check, and may end shorter windows, which makes room for further ones.
  for (;;) {
    const used = usedNames(kept)
    for (const name of used) hasChanged = paused.delete(name) || hasChanged
    hasChanged = holdDemanded(kept) || hasChanged
    const resumed = [...paused].filter(([name, pause]) => mustResume(held, name, pause))
    for (const [name] of resumed) paused.delete(name)
    const unused = [...held.keys()].filter(name => !settled.has(name) && !used.has(name) && !paused.has(name))
    const pauses = pausesFor(held, unused)
    if (resumed.length + pauses.length === 0) return hasChanged
    for (const [name, pause] of pauses) {
      paused.set(name, pause)
      settled.add(name)
    }
    hasChanged = true
  }
}

/** Returns the names of the selections that have a subscriber, or that check a paused window. */
function usedNames(kept: KeptState): ReadonlySet<string> {
  const subscribed = Array.from(kept.subscriptions, ({ filter }) => sourceOf(kept, filter))
  return new Set([...subscribed, ...[...kept.paused.values()].flatMap(({ check }) => check ?? [])].map(selectionName))
}

/** Starts and stops live values. Returns true if it has done either. */
function holdDemanded(kept: KeptState): boolean {
  const { context, held } = kept
  kept.longest = undefined
  const demand = demanded(kept)
  kept.refusals = refusalsAmong(kept, demand.values())
  for (const [name, { id }] of demand) if (kept.refusals.has(id)) demand.delete(name)
  const ended = [...held].filter(([name]) => !demand.has(name))
  const added = [...demand].filter(([name]) => !held.has(name))
  if (ended.length + added.length === 0) return false
  // The store may have started another node since the last call.
  const request: SelectRequest = { to: selectionsPart, kind: 'select' }
  context.currentNode().shell.request(request)
  // These come first, because members apply the same limits.
  for (const [name, { stop }] of ended) {
    held.delete(name)
    kept.paused.delete(name)
    stop()
  }
  for (const [name, filter] of added) hold(kept, name, filter)
  return true
}

/** Returns the filters to load by name, in order of precedence. A new filter displaces only unused ones. */
function demanded(kept: KeptState): Map<string, Filter> {
  const { held, paused } = kept
  const used = Array.from(kept.subscriptions, ({ filter }) => sourceOf(kept, filter))
  const running = used.filter(filter => held.has(selectionName(filter)))
  const demand = new Map([...running, ...used].map(filter => [selectionName(filter), filter]))
  const own = [...ownFilters(kept.context).values()].filter(({ filter }) => kept.maps.has(filter.field))
  const longest = longestByList(loadedNames(kept).filter(name => !paused.has(name)))
  const longestPaused = longestByList([...paused.keys()])
  for (const { filter } of own.reverse()) {
    const source = sourceOf(kept, filter)
    const name = selectionName(source)
    // Each "load more" leaves a window behind that the next one contains. A paused one may have older rows.
    const isIn = (among: typeof longest): boolean => limitIn(among.get(listIn(name)) ?? '') > limitIn(name)
    if (demand.has(name) || isIn(longest) || (isIn(longestPaused) && !valueIn(held, name))) continue
    demand.set(name, source)
    const check = paused.get(name)?.check
    if (check) demand.set(selectionName(check), check)
  }
  return demand
}

/** Returns the reasons for the filters that a member does not know, or that exceed a register's limits, by id. */
function refusalsAmong(kept: KeptState, filters: Iterable<Filter>): ReadonlyMap<string, string> {
  const unknown = new Map<string, string>()
  const byRegister = new Map<string, Filter[]>()
  for (const filter of filters)
    if (kept.level < 7 && needsLevel7(filter)) unknown.set(filter.id, tooNew)
    else getOrAdd(byRegister, mapOf(kept, filter).key, () => []).push(filter)
  return new Map([...unknown, ...[...byRegister.values()].flatMap(each => [...refusalsInRegister(each)])])
}

function hold(kept: KeptState, name: string, filter: Filter): void {
  const live = mapOf(kept, filter).make(name, filter, () => kept.paused.has(name))
  const isResuming = ([other, pause]: readonly [string, Pause]): boolean =>
    (other === name || pause.check?.id === filter.id) && mustResume(kept.held, other, pause)
  const stop = live.subscribe(({ kind, reason }) => {
    const hasLoaded = !held.isLoaded && kind !== 'pending' && reason === undefined && !kept.paused.has(name)
    held.isLoaded ||= hasLoaded
    if ((hasLoaded && filter.limit) || [...kept.paused].some(isResuming)) updateAndNotify(kept)
  })
  const held: Held = { filter, live, stop, isLoaded: false }
  kept.held.set(name, held)
}

function longestLike(kept: KeptState, name: string): string | undefined {
  const { lastValues } = kept.context.state<WithLastValues>()
  if (kept.longest?.lastValues !== lastValues)
    kept.longest = { lastValues, byList: longestByList([...loadedNames(kept), ...lastValues.keys()]) }
  return kept.longest.byList.get(listIn(name))
}

function memberConnections(context: StoreContext): NonNullable<ReturnType<typeof connectionOf>>[] {
  const state = context.state()
  return votersOf(state.members).flatMap(name => connectionOf(state, name) ?? [])
}

const isConnected = (context: StoreContext): boolean => memberConnections(context).length > 0

/** Returns the level that all members have. Without a connection, it stays as it was. */
function lowestLevel({ context, level }: KeptState): Level {
  const connections = memberConnections(context)
  if (connections.length === 0) return level
  if (connections.every(knowsPastWriters)) return 7
  return connections.every(knowsTransfers) ? 6 : 5
}

const sourceOf = ({ level }: KeptState, filter: Filter): Filter => (level < 6 ? basicOf(filter) : filter)

const mapOf = ({ maps }: KeptState, { field }: Filter): LoadedMap => maps.get(field) as LoadedMap

const ownFilters = (context: StoreContext): RowsState['own'] => context.state<WithRows>().rows.own

function loadedNames({ held }: KeptState): readonly string[] {
  return [...held].flatMap(([name, { isLoaded }]) => (isLoaded ? name : []))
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
  readonly subscribe: () => (ending?: Ending) => void
  /** Returns true if this store does not ask for the rows, for example because it has too many filters. */
  readonly isRefused?: () => boolean
}

/** Returns the rows of a filter. Until they have arrived, another selection with the same rows stands in. */
export function keptSelection(context: StoreContext, map: LoadedMap, filter: Filter): KnownRowsSource {
  const kept = keptRowsOf(context)
  const name = selectionName(filter)
  let count = 0
  /** Outlasts the selection that it came from, while there are subscribers. */
  let last: KnownRows | undefined
  /** The limit of the latest shorter window that has stood in. */
  let lastLimit = 0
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
    if (limitIn(other) > limitIn(name)) return known(other)
    // The window that stood in so far may have ended. A still shorter one would take rows away.
    if (last?.value && limitIn(other) < lastLimit) return undefined
    lastLimit = limitIn(other)
    return { kind: 'pending', value: known(other).value }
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
      return (ending = -1) => {
        if (--count === 0) last = undefined
        unsubscribe(ending)
      }
    },
    isRefused: () => kept.refusalOf(kept.sourceOf(filter)) !== undefined,
  }
}
