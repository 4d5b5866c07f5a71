/** Lists the filters of the maps that load on demand. It never subscribes, so it neither loads nor keeps any rows. */

import { duration } from '../core/base/duration'
import { reachesServer } from '../protocol/outbox/client/queries'
import type { OwnFilter, WithRows } from '../protocol/partial-sync/state'
import { queryOf } from '../protocol/selection/filter'
import type { ListQuery } from '../protocol/selection/query-types'
import type { Field } from '../runtime/plan'
import type { RowsHandle, RowWindow } from '../runtime/row-handles'
import type { Context } from './context'
import { handlesOf } from './fields'
import type { InspectedFilter } from './types'

/** The default of `keepRows`. Importing it would load the code for rows into stores without any. */
const keepMsDefault = 30_000

/** A filter whose rows have not been read yet. */
export interface ListedFilter extends Omit<OwnFilter, 'filter'> {
  readonly field: Field
  readonly query: ListQuery
  readonly isUncounted: boolean
}

interface MapHandle {
  readonly rows: (query: ListQuery) => RowsHandle<RowWindow<ReadonlyMap<string, unknown>>>
}

/** Returns the live filters, and then the kept ones. The most recently used come first. */
export function filtersIn(context: Context): readonly ListedFilter[] {
  const { rows } = context.state<Partial<WithRows>>()
  const own = [...(rows?.own.values() ?? [])].reverse()
  return own
    .flatMap(({ filter, subscribers, usedMs }) => {
      const field = context.plan.fields.find(({ name }) => name === filter.field)
      const isUncounted = rows?.uncounted.has(filter.id) === true
      return field ? { field, query: withoutDefaults(queryOf(filter.id)), subscribers, usedMs, isUncounted } : []
    })
    .sort((a, b) => Math.sign(b.subscribers) - Math.sign(a.subscribers))
}

function withoutDefaults({ keys, prefix, where = {}, sortBy, descending, ...rest }: ListQuery): ListQuery {
  return {
    ...(keys && { keys }),
    ...(prefix && { prefix }),
    ...(Object.keys(where).length > 0 && { where }),
    ...(sortBy && { sortBy }),
    ...(descending && [descending].flat().includes(true) && { descending }),
    ...rest,
  }
}

/** Reads the rows of a filter, as a component would see them. */
export function inspectedFilter(context: Context, listed: ListedFilter): InspectedFilter {
  const { field, query, subscribers, usedMs, isUncounted } = listed
  const handle = handlesOf(context)(field) as unknown as MapHandle
  const { value, isComplete, reason, total } = handle.rows(query).value
  // Offline, the rows of a strong map have a reason too.
  const isRefused = reason !== undefined && reachesServer(context.state())
  return {
    field: field.label,
    filter: query,
    subscribers,
    ...(subscribers === 0 && { keptUntilMs: usedMs + duration(context.options.keepRows ?? keepMsDefault) }),
    state: isComplete ? 'complete' : isRefused ? 'refused' : isUncounted ? 'uncounted' : 'loading',
    ...(reason !== undefined && !isComplete && { reason }),
    rowCount: value.size,
    ...(total !== undefined && { total }),
  }
}
