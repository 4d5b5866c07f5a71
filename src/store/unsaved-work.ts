/** The work of a client that its server has not saved: changes, repairs, calls, and strong and quorum operations. */

import { type CausalContext, contextLeq, emptyContext, joinContexts, subtractContexts } from '../clocks/causal-context'
import { invariant, show } from '../core/base/error'
import { failed, type Outcome, ok } from '../core/base/outcome'
import { classes, type DataClass } from '../protocol/base/data-class'
import { commonDots, hasDots } from '../protocol/base/ledger'
import { confirmedOf } from '../protocol/kernel/outbox-context'
import { reachesServer } from '../protocol/outbox/client/queries'
import { countUnsaved } from '../protocol/outbox/client/unsaved'
import { contextBehind, type StoreContext, waitFor } from '../runtime/context'
import { soon } from '../runtime/platform'
import type { ReachedOptions } from '../runtime/receipt'
import type { StoreStatus } from '../runtime/status'
import { alarm } from '../runtime/timers'
import { features } from './features'

const callerOf = (context: StoreContext) =>
  context.state<{ readonly calls?: unknown }>().calls ? features.calls.get().callerFor(context) : undefined

/** Counts the unsaved work that a storage keeps. A server answers a call only after it has saved its edits. */
export const countKeptWork = (context: StoreContext): number =>
  countUnsaved(context.state()) + (callerOf(context)?.countQueued() ?? 0)

/** Returns true while work runs that ends with its store: a strong or quorum change, or a call that is not queued. */
export function hasRunningWork(context: StoreContext): boolean {
  const caller = callerOf(context)
  return Boolean(context.questions?.hasChanges() || (caller && caller.pending().length > caller.countQueued()))
}

/** A *repair* sends data that has no outbox entry: an import, or changes that the server has lost. */
export interface RepairWatch {
  /** Notes new imports and repairs, and asks the server to report when it has saved them. Returns true until it has. */
  readonly update: () => boolean
}

/** @param coversAll true if any of the present data may have been in an unsaved repair. */
export function watchRepairs(context: StoreContext, coversAll: boolean): RepairWatch {
  const watches = classes.map(of => {
    let dots = coversAll ? confirmedOf(context.state(), of).seen : emptyContext()
    let notedRound: number | undefined
    return (): boolean => {
      const { follower } = context.state().outbox[of]
      const repair = follower?.lastRepair
      if (repair && repair.round !== notedRound) dots = joinContexts(dots, repair.dots)
      notedRound = repair?.round
      if (follower === undefined || !(hasDots(dots) || hasDots(follower.unverified))) return false
      // Data that the server has refused leaves the confirmed state.
      const held = commonDots(joinContexts(dots, follower.unverified), confirmedOf(context.state(), of).seen)
      dots = subtractContexts(held, follower.durable)
      if (!contextLeq(dots, follower.wanted)) askWhenSaved(context, of, dots)
      return hasDots(dots)
    }
  })
  return { update: () => watches.map(update => update()).includes(true) }
}

/** The request is deferred, because the node accepts none while a change callback runs. */
function askWhenSaved(context: StoreContext, of: DataClass, dots: CausalContext): void {
  const request = { kind: 'await', of, dots }
  soon(() => context.isClosed || context.currentNode().shell.insist(`saved ${of}`, request))
}

/** The end of a strong or quorum operation causes no event in its store, and neither does a failed connection. */
export const pollMs = 100

/**
 * Resolves to `ok` once the server has saved all changes of a client, and answered its calls and strong and quorum
 * operations. Await it before you delete the client's storage. It needs a connection, so pass a deadline.
 *
 * @throws InvariantError `argument` if `store` is not the store of a client; `closed` if it is closed.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { savedByServer } from 'meldkit/store'
 * import { testRooms } from 'meldkit/testing'
 *
 * const app = await testRooms({ likes: eventual(pnCounter()) })
 * const ann = await app.client('jazz')
 * ann.likes.change(likes => likes.increment())
 * const outcome = await savedByServer(ann, { deadline: '5s' })
 * outcome.kind // => 'ok'
 * await app.close()
 * ```
 *
 * @see docs/users.md#before-a-sign-out
 */
export async function savedByServer(
  store: { readonly status: () => StoreStatus },
  options: ReachedOptions = {},
): Promise<Outcome<undefined>> {
  const context = contextBehind(store)
  invariant(context !== undefined, 'argument', () => `savedByServer: expected an open store, got ${show(store)}.`)
  const isClient = (): boolean => context.isWaitedFor && context.state().outbox.role === 'follower'
  invariant(isClient(), 'argument', () => 'savedByServer: this store has no server. Pass the store of a client.')
  const repairs = watchRepairs(context, true)
  const recheck = alarm(context.clock, () => context.waiters.settle())
  return waitFor<undefined>(context, options, {
    check() {
      const isRunning = hasRunningWork(context)
      if (isRunning) recheck.set(pollMs)
      return repairs.update() || isRunning || countKeptWork(context) > 0 || !isClient() ? undefined : ok(undefined)
    },
    over(reason) {
      const cause = reachesServer(context.state()) ? '' : ` It is not connected.${context.refusal()}`
      return failed(`The server has not reported all work as saved.${cause} ${reason}`)
    },
  }).finally(recheck.cancel)
}
