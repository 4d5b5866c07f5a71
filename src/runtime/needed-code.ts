/**
 * Loads the code that a store's handles and editors need, outside the steps of its node.
 *
 * All users of a module share one series of retries and one error. The series ends when nobody needs the module any
 * more, or the store closes.
 */

import { inspectable } from '../core/base/inspect'
import { type StoreContext, storeContexts } from './context'
import { type Loadable, type Need, suspended } from './lazy'
import { quietly } from './platform'

function needOf(context: StoreContext, code: Loadable): Need {
  context.needs ??= new Map()
  const { needs, clock, onError } = context
  const known = needs.get(code)
  if (known) return known
  const { add, stop } = suspended(clock, onError)
  const need: Need = { waiting: new Set(), isWanted: false, stop }
  function isNeeded(): boolean {
    const isUsed = need.isWanted || need.waiting.size > 0
    need.isWanted = false
    if (!isUsed) needs.delete(code)
    return isUsed
  }
  function resume(): void {
    needs.delete(code)
    for (const work of need.waiting) quietly(work, onError)()
    context.settled()
  }
  needs.set(code, need)
  add(code, resume, isNeeded)
  if (context.isClosed) stop()
  return need
}

/** Loads code for a reader that does not wait for it. A failed load is retried as long as the calls continue. */
export function wantCode(context: StoreContext, code: Loadable): void {
  needOf(context, code).isWanted = true
}

/** Calls `work` once the code is loaded, but never synchronously. Returns a cancel function. */
export function whenLoaded(context: StoreContext, code: Loadable, work?: () => void): () => void {
  const { waiting } = needOf(context, code)
  const own = (): void => work?.()
  waiting.add(own)
  return () => void waiting.delete(own)
}

/** Freezes a handle that stands in until its code has loaded, and links it to its store. */
export function placeholder<T extends { readonly subscribe: object }>(context: StoreContext, handle: T): Readonly<T> {
  storeContexts.set(handle.subscribe, context)
  return inspectable(handle)
}
