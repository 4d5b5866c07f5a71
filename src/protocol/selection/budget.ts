/** Limits the filters of one client. Clients and servers use the same limits, so a filter too many fails alone. */

import type { Filter } from './filter'

/** Each filter without keys costs a test for each changed row. */
const searchesMax = 1000
export const windowKeysMax = 50_000
export const filterBytesMax = 4 * 1024 * 1024

export const bytesOfFilter = ({ id }: Filter): number => id.length + 64

/** Returns the reasons for the filters that do not fit, by their ids. Earlier filters take precedence. */
export function refusalsOf(filters: Iterable<Filter>): ReadonlyMap<string, string> {
  const refusals = new Map<string, string>()
  let used: Usage = { searches: 0, windowKeys: 0, bytes: 0 }
  for (const filter of filters) {
    const next = {
      searches: used.searches + Number(filter.keys === undefined || filter.limit !== undefined),
      windowKeys: used.windowKeys + (filter.limit ?? 0),
      bytes: used.bytes + bytesOfFilter(filter),
    }
    const problem = problemOf(next)
    if (problem === undefined) used = next
    else refusals.set(filter.id, problem)
  }
  return refusals
}

export function withinBudget(filters: readonly Filter[]): readonly Filter[] {
  const refusals = refusalsOf(filters)
  return filters.filter(({ id }) => !refusals.has(id))
}

interface Usage {
  readonly searches: number
  readonly windowKeys: number
  readonly bytes: number
}

function problemOf({ searches, windowKeys, bytes }: Usage): string | undefined {
  if (searches > searchesMax)
    return 'Too many filters: a client can have 1,000 that search. Unsubscribe from some, or use a list of values.'
  if (windowKeys > windowKeysMax) return "The limits of a client's windows can add up to 50,000. Use a smaller limit."
  return bytes > filterBytesMax ? "A client's filters can take 4 MiB in all. Use fewer keys or values." : undefined
}
