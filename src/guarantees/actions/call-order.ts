/**
 * Keeps a user's changes and calls in one order.
 *
 * **Invariant:** a call leaves for the server once the changes before it are decided. A change leaves once the
 * *ordered* calls before it have their results, unless the server cannot run calls. A call is ordered if it is queued,
 * or was made without a connection.
 *
 * The outbox obeys a *fence*: the dots of the changes that may leave. Only the first open call sets it, and it
 * covers all that this call waits for. So calls and changes never wait for each other in a cycle.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  highestOf,
  joinContexts,
  rangeContext,
  sameContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import { champGet } from '../../core/collections/champ'
import { logItems } from '../../core/collections/log'
import { classes, type DataClass } from '../../protocol/base/data-class'
import { commonDots } from '../../protocol/base/ledger'
import { hasPartialMaps } from '../../protocol/base/pseudo-fields'
import { followerOf, isFollower, setOutbox, shownOf } from '../../protocol/kernel/outbox-context'
import { knownBy, unsentDots } from '../../protocol/outbox/client/queries'
import { pendingDots } from '../../protocol/outbox/client/shown'
import { type Entry as Change, dotsOf } from '../../protocol/state/entry'
import type { NodeOptions } from '../../protocol/state/node-state'
import { openPage, type Page, standingDots } from '../../protocol/state/pages'
import { schemasOf } from '../../protocol/state/schema-state'
import { byClass } from '../../schema/schema'
import { type Arriving, type CallsContext, type Entry, routeOf } from './calls'
import type { Dots } from './messages'

/**
 * Returns true if some change before a call has reached neither the server nor, if one is named, this tab. For a tab
 * with only some rows, the server must have saved it: that tab could not return a change that the server loses.
 */
export function isBehindChanges(context: CallsContext, options: NodeOptions, { after }: Entry, tab?: string): boolean {
  return classes.some(of => {
    const { follower } = context.outbox[of]
    const needsSaved = tab !== undefined && hasPartialMaps(context.partial.lacks)
    if (after === undefined || follower === undefined || !(follower.hasPending || needsSaved)) return false
    const dots = tab === undefined ? after[of] : subtractContexts(after[of], knownBy(context as never, of, tab))
    const unsaved = () => subtractContexts(standingDots(follower.outbox), follower.durable)
    return (
      !contextsDisjoint(dots, unsentDots(context as never, options, of)) ||
      (needsSaved && !contextsDisjoint(dots, unsaved()))
    )
  })
}

/** Moves the fence to the first ordered call without a result. */
export function moveFence(context: CallsContext, options: NodeOptions): void {
  const { calls } = context
  const { fence } = context.outbox
  const first = advanceToOrdered(context)
  calls.pause = first && pauseOf(context, first)
  if (fence?.isForAll) return
  const isNeeded = isFollower(context) && calls.pause === undefined
  const dots = isNeeded ? passingDots(context, options, first) : undefined
  const awaitsResult = first !== undefined && calls.server !== undefined && calls.sentCount > 0
  const hasMoved = !isSame(dots, fence?.dots)
  if (hasMoved || (fence && fence.awaitsResult !== awaitsResult))
    setOutbox(context, { fence: dots && { dots, awaitsResult } })
}

const isSame = (a: Dots | undefined, b: Dots | undefined): boolean =>
  a && b ? classes.every(of => sameContexts(a[of], b[of])) : a === b

function advanceToOrdered({ calls }: CallsContext): Entry | undefined {
  for (; calls.firstOrdered < calls.end; calls.firstOrdered++) {
    const entry = champGet(calls.entries, calls.firstOrdered)
    if (entry?.isOrdered && entry.result === undefined) return entry
  }
  return undefined
}

/** Returns why the server cannot run a call for now. */
function pauseOf(context: CallsContext, { pause }: Entry): string | undefined {
  const route = routeOf(context)
  if (route.server === undefined && route.isFinal) return route.problem
  const isCurrent = pause?.connection === context.calls.connection && pause.from === context.outbox.upstream
  return isCurrent ? pause.reason : undefined
}

/**
 * Returns the start of the outbox that has all undecided changes before a call.
 *
 * A decided change must not count. Another tab can return it after it has left the outbox, and it then lies behind
 * changes that are later than the call.
 */
function dotsBefore(context: CallsContext, options: NodeOptions, first: Entry): Dots {
  const { calls } = context
  // An earlier call may wait for changes that the tab of this one did not know.
  const earlier = calls.unsent < first.position ? champGet(calls.entries, calls.unsent) : undefined
  const needed = byClass(of => {
    const dots = joinContexts(first.after?.[of] ?? emptyContext(), earlier?.after?.[of] ?? emptyContext())
    return commonDots(dots, pendingDots(context, { of, type: options[of] }))
  })
  if (calls.prefix === undefined || !isSame(needed, calls.prefix.needed))
    calls.prefix = { needed, dots: byClass(of => prefixWith(context, options, of, needed[of])) }
  return calls.prefix.dots
}

/** Returns the shortest start of the outbox that has some of its dots. Changes of other tabs can lie between them. */
function prefixWith(context: CallsContext, options: NodeOptions, of: DataClass, needed: CausalContext): CausalContext {
  const { outbox } = followerOf(context, of)
  if (contextLeq(outbox.dots, needed)) return needed
  let prefix = emptyContext()
  function take(items: Iterable<Page | Change>): void {
    for (const item of items) {
      if (contextLeq(needed, prefix)) return
      const dots = dotsOf(item.delta)
      const longer = joinContexts(prefix, dots)
      const endsInside = 'count' in item && contextLeq(needed, longer) && !contextLeq(dots, needed)
      if (endsInside) take(openPage(options[of], item, schemasOf(context)))
      else prefix = longer
    }
  }
  take(outbox.pages)
  take(logItems(outbox.recent))
  if (!contextLeq(needed, prefix)) throw new Error('Internal error: a call would hold back a change that it waits for.')
  return prefix
}

/**
 * Records this store's changes while calls of other tabs are arriving. Its current writer id may not name them all,
 * because a store takes a new one when it drops a row with its own counts, for example.
 */
export function noteOwnChanges(context: CallsContext): void {
  const { calls } = context
  calls.ownChanges = byClass(of => {
    if (calls.arriving.size === 0) return emptyContext()
    const { id, seen } = shownOf(context, of)
    return joinContexts(calls.ownChanges[of], rangeContext(id, 1, highestOf(seen, id) + 1))
  })
}

/** Returns the changes that are certainly not later than a call which is still arriving from another tab. */
export function notLaterThan({ calls }: CallsContext, { passing }: Arriving): Dots {
  return byClass(of => joinContexts(passing[of], calls.ownChanges[of]))
}

function passingDots(context: CallsContext, options: NodeOptions, first: Entry | undefined): Dots | undefined {
  let dots = first && dotsBefore(context, options, first)
  for (const [, [arriving]] of context.calls.arriving) {
    const others = notLaterThan(context, arriving as Arriving)
    dots = byClass(of => commonDots(others[of], (dots ?? others)[of]))
  }
  return dots
}
