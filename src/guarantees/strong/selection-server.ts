/**
 * Keeps each client's selections (the rows that its filters and read rules let through) up to date, and notifies only
 * the clients whose rows have changed.
 *
 * Another member's notice does not name the changed rows. So this member reads the register, and compares.
 */

import type { AnyChamp } from '../../core/collections/champ'
import { eachDifference } from '../../core/collections/champ-diff'
import { orderedMap } from '../../core/collections/ordered-map'
import { send } from '../../node/effects'
import type { Filter } from '../../node/selection/filter'
import { type LiveMessage, watchField } from '../live/part'
import type { TypedField } from '../membership/field-types'
import { isVoter, newAttempt, ownId } from '../membership/operations'
import type { Rows } from '../rows/patch'
import {
  type Selection,
  type StoredRow,
  selectionName,
  selects,
  storedRows,
  type Wanted,
  withChanges,
} from '../rows/selection'
import { hasRows } from '../rows/used-keys'
import { decoded, isReadable, versionsKnownTo } from './field-data'
import type { StrongMessage } from './messages'
import { type RegisterValue, selectionsPart } from './register-value'
import {
  type Interests,
  readersOf,
  type SelectedRegister,
  type SelectionContext,
  type Selector,
  sendSelection,
} from './selection-state'
import { acceptedValue, acceptorOf, type StrongSettings } from './state'
import { changedData } from './state-diff'

type Fields = StrongSettings['fields']

/** A client can watch this many filters in one register. */
export const filtersMax = 1000

const idle: Selector = { filters: new Map(), selections: new Map(), isWatching: false, hasRead: false }

const isWatcher = ({ filters, isWatching }: Selector): boolean => isWatching || filters.size > 0

export const selectorOf = ({ selected }: Pick<SelectionContext, 'selected'>, key: string, peer: string): Selector =>
  selected.get(key)?.clients.get(peer) ?? idle

function setRegister(context: SelectionContext, key: string, parts: Partial<SelectedRegister>): void {
  const register = {
    data: {},
    stored: undefined,
    clients: orderedMap<Selector>(),
    ...context.selected.get(key),
    ...parts,
  }
  const isUsed = register.clients.size > 0
  if (isUsed !== context.selected.has(key)) watchField(context, key, selectionsPart, isUsed)
  context.selected = isUsed ? context.selected.with(key, register) : context.selected.without(key)
}

/** Changes what a client selects. Without `parts`, it forgets the client. */
export function setSelector(context: SelectionContext, key: string, peer: string, parts?: Partial<Selector>): void {
  const { clients = orderedMap<Selector>() } = context.selected.get(key) ?? {}
  const before = selectorOf(context, key, peer)
  const after = parts && { ...before, ...parts }
  setRegister(context, key, {
    clients: after ? clients.with(peer, after) : clients.without(peer),
    ...(!(after && wantsSame(before, after)) && { interests: undefined }),
  })
}

const wantsSame = (a: Selector, b: Selector): boolean =>
  a.isWatching === b.isWatching &&
  a.selections.size === b.selections.size &&
  [...a.selections].every(([name, { reader }]) => b.selections.has(name) && b.selections.get(name)?.reader === reader)

function interestsOf({ clients }: SelectedRegister, fields: Fields, key: string): Interests {
  const all = [...clients]
  const watchersOf = (name: string): string[] =>
    all.flatMap(([peer, { isWatching, selections }]) => (isWatching && !selections.has(name) ? peer : []))
  return {
    selections: all.flatMap(([peer, { selections }]) =>
      [...selections.values()].map(({ field, filter, reader }) => ({ peer, field, filter, reader })),
    ),
    watchers: new Map(fields.filter(field => field.key === key).map(({ name }) => [name, watchersOf(name)])),
  }
}

/** Returns the declaration of a map whose rows can be selected. */
export const mapNamed = (fields: Fields, name: string): Fields[number] | undefined =>
  fields.find(field => field.name === name && hasRows(field.type) && field.type.tag.endsWith('Map'))

/** A client starts or stops watching a filter. The notice confirms it. */
export function watchFilter(
  context: SelectionContext,
  fields: Fields,
  peer: string,
  filter: Filter,
  isOn: boolean,
): void {
  const key = mapNamed(fields, filter.field)?.key
  if (key === undefined) return
  const name = selectionName(filter)
  const before = selectorOf(context, key, peer)
  const [filters, selections] = [new Map(before.filters), new Map(before.selections)]
  if (!isOn) for (const map of [filters, selections]) map.delete(name)
  else if (filters.size < filtersMax) filters.set(name, filter)
  setSelector(context, key, peer, { filters, selections })
  if (isOn) sendSelection(context, peer, 'changed', [name])
}

/** Sends the notices for some selections or fields. */
function notify(
  context: SelectionContext,
  key: string,
  peer: string,
  client: Selector,
  names: readonly string[],
): void {
  const filters = names.filter(name => client.filters.has(name))
  if (filters.length > 0) sendSelection(context, peer, 'changed', filters)
  if (client.isWatching && filters.length < names.length)
    send<LiveMessage>(context, peer, { to: 'live', kind: 'changed', key })
}

/** Makes a client read again all that it watches. Unless `keepsRows`, its rows are then selected again. */
export function notifyOfAll(context: SelectionContext, key: string, peer: string, keepsRows = false): void {
  const client = context.selected.get(key)?.clients.get(peer)
  if (client === undefined) return
  notify(context, key, peer, client, [key, ...client.filters.keys()])
  if (!keepsRows) setSelector(context, key, peer, { selections: idle.selections, hasRead: false })
}

/** Returns the rows that differ between two versions of a map. */
export function changedRows({ type }: TypedField, before: Rows, after: Rows): readonly StoredRow[] {
  const changes: StoredRow[] = []
  const rowAt = storedRows(type, after)
  eachDifference(before.state as AnyChamp, after.state, key => changes.push(rowAt(key)))
  return changes
}

/** The changed rows of a map. */
interface MapChange {
  readonly field: TypedField
  readonly rows: readonly StoredRow[]
  /** The same rows, before and after. A selection that has none of them stays as it is. */
  readonly versions: readonly StoredRow[]
}

/** Returns undefined if the map cannot be decoded. */
function changeOf(
  context: SelectionContext,
  field: TypedField,
  before: RegisterValue,
  after: RegisterValue,
): MapChange | undefined {
  const known = versionsKnownTo(context)
  if (!isReadable(field, after, known)) return undefined
  const old = decoded(field, before, known)
  const [rows, oldAt] = [changedRows(field, old, decoded(field, after, known)), storedRows(field.type, old)]
  return { field, rows, versions: rows.flatMap(row => [row, oldAt(row.key)]) }
}

/** The changes of the selected maps, by name. */
type MapChanges = ReadonlyMap<string, MapChange | undefined>

/** Adds the clients that have selected a changed row. That costs two rule calls per row and selection. */
function addReaders(peers: Set<string>, { selections }: Interests, name: string, change: MapChange | undefined): void {
  for (const each of selections) if (each.field === name && (!change || selectsAny(each, change))) peers.add(each.peer)
}

function selectsAny(wanted: Wanted, { versions }: MapChange): boolean {
  for (let at = 0; at < versions.length; at++) if (selects(wanted, versions[at] as StoredRow)) return true
  return false
}

/** Notifies a client of the changes that it can see, and returns it with its new selections. */
function updateClient(
  context: SelectionContext,
  key: string,
  peer: string,
  changed: readonly string[],
  changes: MapChanges,
): Selector {
  const client = selectorOf(context, key, peer)
  const isUnruled = (name: string): boolean => !client.selections.has(name) && !readersOf(context, peer)?.has(name)
  const names = client.isWatching ? changed.filter(isUnruled) : []
  let selections: Map<string, Selection> | undefined
  for (const [name, selection] of client.selections) {
    if (!changes.has(selection.field)) continue
    const change = changes.get(selection.field)
    const next = change && withChanges(change.field.type, selection, change.rows, context.life)
    if (next === selection) continue
    selections ??= new Map(client.selections)
    if (next === undefined) selections.delete(name)
    else selections.set(name, next)
    names.push(name)
  }
  if (names.length > 0) notify(context, key, peer, client, names)
  return selections ? { ...client, selections } : client
}

/** Moves all selections of a register to another version. */
function moveTo(context: SelectionContext, fields: Fields, key: string, data: RegisterValue): void {
  const register = context.selected.get(key) as SelectedRegister
  const changed = changedData(register.data, data)
  if (changed.length === 0) {
    setRegister(context, key, { data })
    return
  }
  let { clients, interests } = register
  interests ??= interestsOf(register, fields, key)
  const { selections: wanted, watchers } = interests
  const maps = changed.flatMap(name => (wanted.some(({ field }) => field === name) && mapNamed(fields, name)) || [])
  const changes = new Map(maps.map(field => [field.name, changeOf(context, field, register.data, data)]))
  const affected = new Set(changed.flatMap(name => watchers.get(name) ?? [...clients.keys()]))
  for (const [name, change] of changes) addReaders(affected, interests, name, change)
  for (const peer of affected) {
    const before = clients.get(peer) as Selector
    const after = updateClient(context, key, peer, changed, changes)
    if (after !== before) clients = clients.with(peer, after)
    if (after.selections.size < before.selections.size) interests = undefined
  }
  setRegister(context, key, { data, clients, interests })
}

/**
 * Updates the selections to a value that this member has accepted. It need not be agreed on, because a notice only
 * makes clients read again. Returns false if nothing is new.
 */
export function followAcceptors(context: SelectionContext, fields: Fields): boolean {
  for (const [key, { stored }] of context.selected) {
    const value = acceptedValue(context, key)
    if (value === stored) continue
    setRegister(context, key, { stored: value })
    moveTo(context, fields, key, value ?? {})
    return true
  }
  return false
}

/**
 * Updates the selections to the state that a round has agreed on. After a failed round, clients must read again, or
 * changes could go unnoticed.
 */
export function roundEnded(
  context: SelectionContext,
  fields: Fields,
  key: string,
  agreed: { readonly value: RegisterValue | undefined; readonly places: number } | undefined,
): void {
  const register = context.selected.get(key)
  if (register === undefined) return
  if (agreed === undefined) {
    for (const [peer, { hasRead }] of register.clients) if (hasRead) notifyOfAll(context, key, peer)
    return
  }
  const own = acceptorOf(context, key)?.value
  // The next round may have been accepted in this step already.
  setRegister(context, key, { stored: own && own.places > agreed.places ? undefined : own?.value })
  moveTo(context, fields, key, agreed.value ?? {})
}

/**
 * Records that a client has read a register. For the first such client, tracking starts from the agreed value `data`.
 */
export function startSelecting(context: SelectionContext, key: string, peer: string, data: RegisterValue): void {
  const isNew = !context.selected.has(key)
  if (!selectorOf(context, key, peer).hasRead) setSelector(context, key, peer, { hasRead: true })
  if (isNew) setRegister(context, key, { data })
}

/**
 * Another member has stored a change. Only a member that serves reads joins a round, so that members do not compete.
 */
export function readAgain(context: SelectionContext, key: string): void {
  const { self, selected } = context
  const clients = [...(selected.get(key)?.clients.values() ?? [])]
  if (!isVoter(context, self) || !clients.some(client => client.hasRead && isWatcher(client))) return
  const name = { operation: ownId(context), attempt: newAttempt(context, context.voting.runs), call: 1 }
  send<StrongMessage>(context, self, { to: 'strong', kind: 'rows ask', key, name, uses: [], write: undefined })
}
