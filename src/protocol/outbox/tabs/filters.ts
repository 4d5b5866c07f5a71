/** Reports a tab's filters to the holder of its storage, which keeps their rows after that tab has closed. */

import { send } from '../../kernel/effects'
import type { StepContext } from '../../kernel/part'
import type { Tabs } from '../../state/tab-state'
import { type Format, listOf, recordOf } from '../../wire/formats'

/** The ids of all filters that have subscribers in the sender. */
export interface UsedFilters {
  readonly ids: readonly string[]
}

export function usedFiltersFormat(): Format<UsedFilters> {
  const id: Format<string> = {
    write: ({ head }, text) => head.value(text),
    read({ head }) {
      const text = head.value()
      return typeof text === 'string' ? text : head.refuse('the id of a filter', text)
    },
  }
  return recordOf({ ids: listOf(id) })
}

/** The holder keeps only some idle filters anyway. */
const filtersMax = 2000

export function reportFilters(context: StepContext, { siblings }: Tabs, ids: readonly string[]): void {
  const message = { to: 'tabs', kind: 'filters', ids: ids.slice(-filtersMax) } as const
  for (const [name, { isHolder }] of siblings) if (isHolder) send<typeof message>(context, name, message)
}

/** Returns the filters of all siblings after the report of one. */
export function withReport({ filters }: Tabs, from: string, { ids }: UsedFilters): NonNullable<Tabs['filters']> {
  return new Map(filters).set(from, new Set(ids.slice(-filtersMax)))
}
