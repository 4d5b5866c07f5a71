// Checks the windows and child rows of a tab at any moment. A tab may be behind, so a window is right if it fits any
// version that a server has had, together with the tab's pending changes.

import { type Cluster, handleOf, type Running, type Subscription } from './cluster'
import type { Facts } from './facts'
import { type Finding, type History, keyOf, mayRead } from './history'
import { confirmedRows } from './node-probe'
import { hasSameRank, isWindow, listOf, type Rows } from './queries'
import { parentKeyOf, readableRows, viewpointsOf } from './room-rules'
import type { Field } from './schedule'
import { valueText } from './tokens'

/** One map in a tab. */
interface Held {
  readonly shown: Rows
  readonly confirmed: Rows
  /** The keys of the rows with pending changes. */
  readonly pending: readonly string[]
}

/** Leaves out the labels, which only one version of the schema shows. */
const rowText = (row: unknown): string => valueText(row && { ...row, labels: undefined })

/** Returns the fault of a window, if `readable` has the server's rows for it. */
function faultOf({ filter, handle }: Subscription, held: Held, readable: Rows): Finding['kind'] | undefined {
  const { shown, confirmed, pending } = held
  const { keys = [], total, isComplete } = handle.value
  const rows = new Map(readable)
  for (const key of pending) shown.has(key) ? rows.set(key, shown.get(key)) : rows.delete(key)
  const list = listOf(filter, rows)
  if (keys.some((key, at) => key !== list[at] || !hasSameRank(filter, key, rows, shown))) return 'gap'
  if (!isComplete && total === undefined) return undefined
  // A window shrinks only by the rows that pending changes move past its end.
  const length = Math.min(list.length, filter.limit ?? list.length)
  if (keys.length > length || (isComplete && keys.length < length - pending.length)) return 'gap'
  // "Pending writes to unloaded rows can miscount until they are decided."
  const unloaded = pending.filter(key => rowText(confirmed.get(key)) !== rowText(readable.get(key)))
  return Math.abs(total! - list.length) <= unloaded.length ? undefined : 'wrong total'
}

export class WindowChecks {
  private readonly checked = new WeakSet<object>()

  constructor(
    private readonly cluster: Cluster,
    private readonly history: History,
    private readonly facts: Facts,
  ) {}

  observe(running: Running): void {
    for (const subscription of running.subscriptions) this.checkWindow(running, subscription)
    for (const field of running.fields) if (field.parent) this.checkParents(running, field)
  }

  private heldIn({ store, instance: { user } }: Running, field: Field): Held {
    const { cluster, history, facts } = this
    const shown: Rows = handleOf(store, field.name).value
    const { rows: confirmed, kept } = confirmedRows(store, field)
    const differs = (key: string): boolean =>
      shown.get(key) !== confirmed.get(key) && rowText(shown.get(key)) !== rowText(confirmed.get(key))
    // A tab passes on the rows that it keeps for the user's pending changes, and withdraws them after the verdict.
    const mayBePassedOn = (key: string): boolean =>
      history.keptRows.has(keyOf(field.name, key)) &&
      cluster.devices.get(user)!.tabs > 1 &&
      facts.hasWrittenRow(user, field.name, key)
    const keys = [...new Set([...shown.keys(), ...confirmed.keys()])]
    return { shown, confirmed, pending: keys.filter(key => kept.includes(key) || differs(key) || mayBePassedOn(key)) }
  }

  private checkWindow(running: Running, subscription: Subscription): void {
    const { history } = this
    const { fields, instance } = running
    const { filter, handle, resizedFrom } = subscription
    const { keys, total, isComplete } = handle.value
    if (!isWindow(filter) || this.checked.has(handle.value)) return
    this.checked.add(handle.value)
    // While it loads, a window shows any rows that the store has, unless it continues a complete one or has a total.
    if (!isComplete && total === undefined && !resizedFrom?.value.isComplete) return
    const field = fields.find(({ name }) => name === subscription.field)!
    const held = this.heldIn(running, field)
    if (!isComplete) history.count('window that loads more')
    else if (total! > keys!.length) {
      history.count(held.pending.length > 0 ? 'cut window with pending changes' : 'cut window')
      if (listOf(filter, held.shown).length < total!) history.count('total with unloaded rows')
    }
    let kind: Finding['kind'] = 'gap'
    for (const from of viewpointsOf(history, fields, instance.user)) {
      const fault = faultOf(subscription, held, mayRead(from.role, field.name) ? readableRows(from, field) : new Map())
      if (fault === undefined) return
      if (fault !== 'gap') kind = fault
    }
    const what = `${JSON.stringify(filter)} of ${field.name} in ${instance.by}`
    history.find(kind, `${what} shows [${keys}] of ${total}, with [${held.pending}] pending, which no version explains`)
  }

  /** A tab that loads all parents has that of each confirmed child. */
  private checkParents(running: Running, field: Field): void {
    const { by, user } = running.instance
    const parent = running.fields.find(({ name }) => name === field.parent!.map)!
    if (this.cluster.devices.get(user)!.onDemand!.flat().includes(parent.name)) return
    const { confirmed, pending } = this.heldIn(running, field)
    const parents = confirmedRows(running.store, parent)
    for (const [key, row] of confirmed) {
      if (parents.rows.has(parentKeyOf(field, key, row))) this.history.count('child with its parent')
      else if (!pending.includes(key))
        this.history.find('orphan', `${by} shows ${key} of ${field.name} without its parent`)
    }
  }
}
