/**
 * Keeps each client's selections up to date, and notifies only the clients whose rows have changed. Clients take turns
 * at long work, and their reads wait for it.
 *
 * Another member's notice does not name the changed rows. So this member reads the register, and compares.
 */

import { getOrAdd } from '../../../core/base/objects'
import { emptyChamp } from '../../../core/collections/champ'
import { send, setTimer } from '../../../protocol/kernel/effects'
import type { Filter } from '../../../protocol/selection/filter'
import type { ReadRule } from '../../../protocol/selection/rights'
import { isAffected } from '../../../protocol/selection/selection'
import { advanceIndexes, follow, hasLateIndex, type Selector, turnRowsOf } from '../../../protocol/selection/selector'
import { runTurn, type Slices } from '../../../protocol/selection/slices'
import { type Change, changeBetween } from '../../../protocol/selection/version'
import { isVoter, newAttempt, ownId } from '../../membership/operations'
import { versionsKnownTo } from '../register/field-data'
import { mapOf, type RegisterValue, selectionsPart } from '../register/register-value'
import { changedData } from '../register/state-diff'
import { resumeRequests } from '../rows/row-server'
import { acceptedValue, acceptorOf, type StrongSettings } from '../state/strong-state'
import type { StrongMessage } from '../wire/messages'
import { lookSame, rowsAfter, type SelectedRows, selectRows } from './selected-rows'
import { clientOf, notify, notifyOfAll, setClient, setRegister } from './server'
import {
  type Client,
  type Interests,
  readersOf,
  type SelectedRegister,
  type SelectionContext,
  type Update,
} from './state'
import { type RegisterVersion, registerVersion } from './version'

type Fields = StrongSettings['fields']

function interestsOf({ clients }: SelectedRegister, fields: Fields, key: string): Interests {
  const all = [...clients]
  const watchersOf = (name: string): string[] =>
    all.flatMap(([peer, { isWatching, selections }]) => (isWatching && !selections.has(name) ? peer : []))
  return {
    selections: all.flatMap(([peer, { selections }]) =>
      Array.from(selections, ([name, { selection }]) => ({ peer, name, selection, count: selections.size })),
    ),
    watchers: new Map(fields.filter(field => field.key === key).map(({ name }) => [name, watchersOf(name)])),
  }
}

/** Moves all selections and indexes of a register to another version. */
function moveTo(context: SelectionContext, fields: Fields, key: string, data: RegisterValue): void {
  const register = context.selected.get(key)
  if (register === undefined || register.version.data === data) return
  const { clients, selector, interests = interestsOf(register, fields, key) } = register
  const version = registerVersion(fields, key, data, versionsKnownTo(context))
  const changed = changedData(register.version.data, data)
  const change = changeBetween(register.version, version)
  follow(selector, change)
  setRegister(context, key, { version, interests })
  if (changed.length === 0) return
  const watchers = changed.flatMap(name => interests.watchers.get(name) ?? [...clients.keys()])
  const affected = new Map<string, string[]>(watchers.map(peer => [peer, []]))
  for (const { peer, name, selection, count } of interests.selections)
    if (version.map(selection.set.info.name) === undefined || isAffected(change, selection, count))
      getOrAdd(affected, peer, () => []).push(name)
  for (const [peer, names] of affected) {
    const client = clientOf(context, key, peer)
    const isUnruled = (name: string): boolean => !client.selections.has(name) && !readersOf(context, peer)?.has(name)
    const unruled = client.isWatching ? changed.filter(isUnruled) : []
    // A client that is behind gets this change with its next update.
    if (names.length > 0 && !client.update) {
      const slices = updatedRows(selector, change, version, client, names, context.life)
      runUpdate(context, key, peer, { slices, from: register.version, to: version }, turnRowsOf(selector), unruled)
    } else notify(context, key, peer, client, unruled)
  }
}

/** The new rows of some selections. Those of a map that can no longer be decoded are undefined. */
type Updated = Map<string, SelectedRows | undefined>

function* updatedRows(
  selector: Selector,
  change: Change,
  to: RegisterVersion,
  { selections }: Client,
  names: readonly string[],
  salt: number,
): Slices<Updated> {
  const updated: Updated = new Map()
  for (const name of names) {
    const before = selections.get(name) as SelectedRows
    updated.set(name, to.map(mapOf(name)) && (yield* rowsAfter(selector, change, before, salt)))
    yield 1
  }
  return updated
}

/** Starts a new selection for a client without an update. Returns the cost so far. */
export function addSelection(
  context: SelectionContext,
  { key, from: peer }: { readonly key: string; readonly from: string },
  [name, rule, filter]: readonly [string, ReadRule, Filter],
  rowsMax: number,
): number {
  const { selector, version } = context.selected.get(key) as SelectedRegister
  function* added(): Slices<Updated> {
    return new Map([[name, yield* selectRows(selector, version, rule, filter)]])
  }
  return runUpdate(context, key, peer, { slices: added(), from: version, to: version }, rowsMax)
}

/**
 * Works on a client's update, and returns the cost. Once that is done, it notifies the client of the changes that it
 * can see. If the register has changed meanwhile, the next update follows.
 *
 * @param changed other fields to notify the client of.
 */
export function runUpdate(
  context: SelectionContext,
  key: string,
  peer: string,
  update: Update,
  rowsMax: number,
  changed: readonly string[] = [],
): number {
  const cost = runTurn(update, rowsMax)
  const client = clientOf(context, key, peer)
  const selections = new Map(client.selections)
  const names = [...changed]
  for (const [name, after] of update.done?.result ?? []) {
    const before = selections.get(name)
    if (before && (after === undefined || !lookSame(before, after))) names.push(name)
    // The client may have ended the filter meanwhile, or have reported the rows that it holds.
    if (after === undefined || (name !== mapOf(name) && !client.filters.has(name))) selections.delete(name)
    else selections.set(name, { sent: emptyChamp(), id: 0, ...before, selection: after.selection, rows: after.rows })
  }
  notify(context, key, peer, client, names)
  setClient(context, key, peer, { selections, update: update.done ? undefined : update })
  const { selector, version } = context.selected.get(key) as SelectedRegister
  if (!update.done || update.to === version) return cost
  const change = changeBetween(update.to, version)
  const behind = clientOf(context, key, peer)
  const slices = updatedRows(selector, change, version, behind, [...selections.keys()], context.life)
  return cost + runUpdate(context, key, peer, { slices, from: update.to, to: version }, rowsMax - cost)
}

/** Sets a timer for each register with an unfinished update or index. */
export function scheduleWork(context: SelectionContext): void {
  for (const [key, { selector, turns, isWorkTimed }] of context.selected) {
    if (isWorkTimed || (turns.length === 0 && !hasLateIndex(selector))) continue
    setRegister(context, key, { isWorkTimed: true })
    setTimer(context, [selectionsPart, 'work', key], 0)
  }
}

/** Runs the turn of the client that has waited longest. If none waits, it updates an index. */
export function doWork(context: SelectionContext, key: string): void {
  const register = context.selected.get(key)
  if (register === undefined) return
  const { selector, version, turns } = register
  const [peer] = turns
  setRegister(context, key, { isWorkTimed: false, turns: [...turns.slice(1), ...turns.slice(0, 1)] })
  if (peer === undefined) {
    advanceIndexes(selector, version)
    return
  }
  runUpdate(context, key, peer, clientOf(context, key, peer).update as Update, turnRowsOf(selector))
  if (!clientOf(context, key, peer).update) resumeRequests(context, key, peer)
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

const isWatcher = ({ filters, isWatching }: Client): boolean => isWatching || filters.size > 0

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
