/** Counts the subscribers of this store's filters, and keeps a filter for a while after its last one. */

import { cancelTimer, setTimer } from '../effects'
import type { Filter } from '../selection/filter'
import { type RowsContext, setRows } from './state'

/** How long rows stay after their last subscriber has left, and how many such filters there can be. */
const idleMs = 30_000
const idleMax = 100

/** Adds `count` to the subscribers of a filter. A filter without subscribers expires after `idleMs`. */
export function subscribe(context: RowsContext, filter: Filter, count: number): void {
  const { id } = filter
  const timer = ['rows', 'idle', id] as const
  const own = new Map(context.rows.own)
  const subscribers = Math.max(0, (own.get(id)?.subscribers ?? 0) + count)
  own.delete(id)
  own.set(id, { filter, subscribers })
  if (subscribers > 0) cancelTimer(context, timer)
  else setTimer(context, timer, idleMs)
  const idle = [...own.values()].filter(each => each.subscribers === 0 && each.filter.keys === undefined)
  for (const each of count === 0 ? [] : idle.slice(0, -idleMax)) own.delete(each.filter.id)
  setRows(context, { own })
}

export function endIdle(context: RowsContext, id: string): void {
  if (context.rows.own.get(id)?.subscribers !== 0) return
  const own = new Map(context.rows.own)
  own.delete(id)
  setRows(context, { own })
}
