/** Collects all that the panel shows about a store, except its log. */

import { type Context, contextOf } from './context'
import { fieldsIn } from './fields'
import { filtersIn, inspectedFilter } from './filters'
import { outcomesOf } from './outcomes'
import { byTime, firstOf, listedMax, pendingCallsIn, pendingChangesIn } from './pending'
import type { FullSnapshot, InspectedStore, PendingWork, StoreSnapshot } from './types'

/**
 * Returns the fields, filters, pending work, rejections and connections of a store, as the inspector shows them.
 *
 * It loads nothing and copies no values. It also works after the store has closed.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { snapshotOf } from 'meldkit/inspect'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ likes: eventual(pnCounter()) })
 * const { fields, rejections } = snapshotOf(store)
 * fields.map(field => [field.name, field.guarantee, field.value]) // => [['likes', 'eventual', 0]]
 * rejections // => []
 * ```
 *
 * @see docs/debugging.md
 */
export function snapshotOf(store: InspectedStore): FullSnapshot {
  const context = contextOf('snapshotOf', store)
  const summary = summaryOf(context)
  const filters = filtersIn(context).map(filter => inspectedFilter(context, filter))
  return { ...summary, fields: fieldsIn(context, summary.status), filters, pending: pendingWorkIn(context) }
}

/** The cheap part of a snapshot. The panel reads the rest only while it shows it. */
export type Summary = Omit<StoreSnapshot, 'fields' | 'pending'>

export function summaryOf(context: Context): Summary {
  const { update, updates, rejections } = outcomesOf(context)
  update()
  const status = context.status()
  const pendingCount = status.server.pending + pendingCallsIn(context).count + updates.size
  return { status, pendingCount, rejections: [...rejections.values()] }
}

export function pendingWorkIn(context: Context): readonly PendingWork[] {
  const updates = firstOf(outcomesOf(context).updates, listedMax)
  return [...pendingChangesIn(context), ...pendingCallsIn(context).first, ...updates].sort(byTime)
}
