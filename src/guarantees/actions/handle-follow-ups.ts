/** `followUpsOf`: lets a host that stops idle servers, such as a Durable Object, wake one for its next follow-up. */

import { invariant, show } from '../../core/base/error'
import { failed, type Outcome, ok } from '../../core/base/outcome'
import { contextBehind, type StoreContext, waitFor } from '../../runtime/context'
import type { ReachedOptions } from '../../runtime/receipt'
import type { StoreStatus } from '../../runtime/status'
import type { Subscribe } from '../../runtime/watchers'
import type { RunMessage } from './part'
import type { WithActions } from './state'

/** The follow-ups that the actions of a store have scheduled with `later`. */
export interface FollowUpSchedule {
  /** The time of the earliest follow-up whose run is not saved yet, in milliseconds since 1970. */
  readonly nextAt: number | undefined
  /** Calls `listener` when `nextAt` changes. Returns an unsubscribe function. */
  readonly subscribe: Subscribe<number | undefined>
  /** Waits until the follow-ups that are due now have run and are saved. They still run if the wait fails. */
  readonly settled: (options?: ReachedOptions) => Promise<Outcome<undefined>>
}

/**
 * Returns the schedule of a server's follow-ups, so that you can set an alarm that opens the store in time.
 *
 * @throws InvariantError `argument` if `store` was not opened with `actions`.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { actionsOf, followUpsOf, open } from 'meldkit/store'
 *
 * const schema = { visits: eventual(pnCounter()) }
 * const server = await open(schema, { actions: actionsOf(schema)({}) })
 * followUpsOf(server).nextAt // => undefined
 * await server.close()
 * ```
 *
 * @see docs/runtimes.md#durable-objects
 */
export function followUpsOf(store: { readonly status: () => StoreStatus }): FollowUpSchedule {
  const context = contextBehind(store)
  invariant(context !== undefined, 'argument', () => `followUpsOf: expected an open store, got ${show(store)}.`)
  invariant(context.options.actions !== undefined, 'argument', () => {
    return 'followUpsOf: this store runs no actions. Pass the store of the server, opened with actions.'
  })
  return Object.freeze({
    get nextAt() {
      return nextAtIn(context)
    },
    subscribe: context.watchers.watch(() => nextAtIn(context)).subscribe,
    async settled(options: ReachedOptions = {}) {
      const nowMs = context.clock.wallMs()
      const { name, shell } = context.currentNode()
      // The node's own timer is late if the host has frozen it.
      const message: RunMessage = { to: 'actions', isRun: true }
      shell.inbound.push({ kind: 'message', from: name, message })
      return waitFor(context, options, {
        check: () => ((nextAtIn(context) ?? Infinity) > nowMs ? ok(undefined) : undefined),
        over: reason => failed(`Some follow-ups that are due have not been saved yet. ${reason}`),
      })
    },
  })
}

/** While a batch is being written, a crash may leave the follow-ups from before it or those from after it. */
function nextAtIn(context: StoreContext): number | undefined {
  const { followUps, staged } = context.state<WithActions>().actions
  const atMs = Math.min(followUps.scheduled?.atMs ?? Infinity, staged?.before.followUps.scheduled?.atMs ?? Infinity)
  return atMs === Infinity ? undefined : atMs
}
