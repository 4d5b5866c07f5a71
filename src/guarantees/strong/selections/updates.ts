/**
 * Keeps each client's selections up to date, and notifies only the clients whose rows have changed. A long update is
 * left to the client's next read, which waits while the clients take turns.
 *
 * Another member's notice does not name the changed rows. So this member reads the register, and compares.
 */

import { getOrAdd } from '../../../core/base/objects'
import { send, setTimer } from '../../../protocol/kernel/effects'
import { filterOf } from '../../../protocol/selection/filter'
import { isAffected } from '../../../protocol/selection/selection'
import { advanceIndexes, follow, hasLateIndex, turnRowsOf } from '../../../protocol/selection/selector'
import { type Job, runTurn, type Slices } from '../../../protocol/selection/slices'
import { type Change, changeBetween } from '../../../protocol/selection/version'
import { isVoter, newAttempt, ownId } from '../../membership/operations'
import { withState } from '../../row-log/patch'
import { versionsKnownTo } from '../register/field-data'
import { mapOf, type RegisterValue, selectionsPart } from '../register/register-value'
import { changedData } from '../register/state-diff'
import { resumeRequests } from '../rows/row-server'
import { acceptedValue, acceptorOf, type StrongSettings } from '../state/strong-state'
import type { FieldUse, StrongMessage } from '../wire/messages'
import { answerInSlices } from './resumed-selection'
import { lookSame, rowsAfter, type SelectedRows, selectRows } from './selected-rows'
import { clientOf, notify, notifyOfAll, setClient, setRegister, setSelection } from './server'
import {
  type Client,
  type Interests,
  readersOf,
  type SelectedRegister,
  type SelectionContext,
  type ServedRows,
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

/**
 * Updates some selections of a client, and notifies it of the changes that it can see. Those that do not fit in one
 * turn stay behind.
 *
 * @param changed the fields that differ.
 */
function updateClient(
  context: SelectionContext,
  key: string,
  peer: string,
  { change, changed }: { readonly change: Change; readonly changed: readonly string[] },
  affected: readonly string[],
): void {
  const { selector, version } = context.selected.get(key) as SelectedRegister
  const client = clientOf(context, key, peer)
  const isUnruled = (name: string): boolean => !client.selections.has(name) && !readersOf(context, peer)?.has(name)
  const names = client.isWatching ? changed.filter(isUnruled) : []
  const selections = new Map(client.selections)
  let rowsLeft = turnRowsOf(selector) + affected.length * rowsPerSelection
  for (const name of affected) {
    const before = selections.get(name) as ServedRows
    if (before.base !== undefined) continue
    const job: Job<SelectedRows> = { slices: rowsAfter(selector, change, before, context.life) }
    const isReadable = version.map(mapOf(name)) !== undefined
    if (isReadable) rowsLeft -= runTurn(job, rowsLeft)
    const after = job.done?.result
    if (isReadable) selections.set(name, after ?? { ...before, base: change.from as RegisterVersion })
    else selections.delete(name)
    if (after === undefined || !lookSame(before, after)) names.push(name)
  }
  if (names.length > 0) notify(context, key, peer, client, names)
  if (affected.length > 0) setClient(context, key, peer, { selections })
}

/** A small change costs each selection about this much. It should leave none behind, however many there are. */
const rowsPerSelection = 16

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
  for (const [peer, names] of affected) updateClient(context, key, peer, { change, changed }, names)
}

/** Returns the work that makes a selection, or brings one up to date that is behind. */
export function updateOf(context: SelectionContext, key: string, peer: string, { name, digest }: FieldUse): Update {
  const { selector, version } = context.selected.get(key) as SelectedRegister
  const { filters, selections } = clientOf(context, key, peer)
  const before = selections.get(name)
  const field = mapOf(name)
  const rule = readersOf(context, peer)?.get(field) ?? { field }
  function* selected(): Slices<ServedRows> {
    const own = yield* selectRows(selector, version, rule, filters.get(name) ?? filterOf(field, {}))
    const map = version.map(field)
    // A client that has an earlier version gets only the differences.
    if (map === undefined || digest !== 0 || own.rows.size <= turnRowsOf(selector)) return own
    return { ...own, encoded: yield* answerInSlices(map.field.type, withState(own.rows, map.rows), selector.sliceRows) }
  }
  const slices = before?.base
    ? rowsAfter(selector, changeBetween(before.base, version), before, context.life)
    : selected()
  return { name, to: version, slices }
}

/**
 * Works on a client's update, and returns the cost. The selection is behind again if the register changes meanwhile.
 */
export function runUpdate(
  context: SelectionContext,
  key: string,
  peer: string,
  update: Update,
  rowsMax: number,
): number {
  const cost = runTurn(update, rowsMax)
  const { name, to, done } = update
  setClient(context, key, peer, { update: done ? undefined : update })
  if (done === undefined) return cost
  const { selection, rows } = done.result
  const base = to === context.selected.get(key)?.version ? undefined : to
  // The client may have reported the rows that it holds meanwhile.
  const before = clientOf(context, key, peer).selections.get(name) ?? done.result
  setSelection(context, key, peer, name, { ...before, selection, rows, base })
  return cost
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
