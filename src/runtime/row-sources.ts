/** The interface between the handles that `rows` returns and the guarantees that load their rows. */

import type { Ending } from '../protocol/partial-sync/subscriptions'
import type { ShownRows } from '../protocol/selection/shown-rows'

/** The value of a handle. Only a strong map has `kind`. */
export interface AnyShown extends ShownRows {
  readonly kind?: string
  readonly reason?: string
}

export interface LoadableRows {
  /** Returns the same reference until the rows or their status change. */
  readonly read: () => AnyShown
  /** Loads the rows and keeps them up to date. Returns a function that ends that. Call it once. */
  readonly load: () => (ending: Ending) => void
}

/** The rows of one ordinary filter. */
export interface FilterSource extends LoadableRows {
  /** Returns true once the rows no longer depend on other filters, or the filter is refused. */
  readonly isAnswered: () => boolean
  /** True if several smaller filters can load the rows instead. */
  readonly isAdditive: boolean
}

/** Returns `last` if it has the same properties as `next`, so that unchanged rows keep their reference. */
export function reused<Shown extends object>(last: Shown | undefined, next: Shown): Shown {
  const names = Object.keys({ ...last, ...next }) as (keyof Shown)[]
  return last && names.every(name => last[name] === next[name]) ? last : Object.freeze(next)
}
