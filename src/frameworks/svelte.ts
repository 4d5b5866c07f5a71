/**
 * Svelte stores for the fields and the status of a Meldkit store. This module does not import Svelte.
 *
 * @see docs/frameworks/svelte.md
 * @packageDocumentation
 */
import type { StoreStatus } from '../store/status'
import { checkedField, follow, type Live, statusOf, type WithStatus } from './follow'

export type { Live, WithStatus } from './follow'

/** A read-only Svelte store. Read it with the `$` prefix, or pass it to the functions of `svelte/store`. */
export interface SvelteReadable<V> {
  /** Calls `run` immediately and after each change. Returns an unsubscribe function. */
  readonly subscribe: (run: (value: V) => void) => () => void
}

/**
 * Returns a Svelte store with the current value of a field or a whole Meldkit store.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { open } from 'meldkit/store'
 * import { readableField } from 'meldkit/svelte'
 * import { get } from 'svelte/store'
 *
 * const page = await open({ likes: eventual(pnCounter()) })
 * const likes = readableField(page.likes) // in a component, read it as $likes
 * get(likes) // => 0
 * await page.close()
 * ```
 *
 * @see docs/frameworks/svelte.md
 */
export function readableField<V>(field: Live<V>): SvelteReadable<V> {
  return readable(checkedField('readableField', field))
}

/**
 * Returns a Svelte store with the status of a Meldkit store.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { open } from 'meldkit/store'
 * import { readableStatus } from 'meldkit/svelte'
 * import { get } from 'svelte/store'
 *
 * const page = await open({ likes: eventual(pnCounter()) })
 * get(readableStatus(page)).storage.kind // => 'memory'
 * await page.close()
 * ```
 *
 * @see docs/frameworks/svelte.md
 */
export function readableStatus(store: WithStatus): SvelteReadable<StoreStatus> {
  return readable(statusOf('readableStatus', store))
}

function readable<V>(live: Live<V>): SvelteReadable<V> {
  return {
    subscribe(run) {
      // Subscribe first, because `run` may change the field.
      const unsubscribe = follow(live, run)
      run(live.value)
      return unsubscribe
    },
  }
}
