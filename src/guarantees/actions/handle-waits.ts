/**
 * Wakes only the waiting calls whose entries have changed. Checking all of them after each event would take quadratic
 * time in a rush.
 */

import { memoByIdentity } from '../../core/base/memo'
import type { OperationId, Outcome } from '../../core/base/outcome'
import { emptyChamp } from '../../core/collections/champ'
import { eachDifference } from '../../core/collections/champ-diff'
import type { StoreContext } from '../../runtime/context'
import type { Wait, Waiting } from '../../runtime/waiters'
import { type Calls, routeOf, type WithCalls } from './calls'

const waitsOf = /* @__PURE__ */ memoByIdentity((_: StoreContext) => new Map<OperationId, readonly Waiting[]>())

/** Returns true if a promise of this store waits for the result of a call. */
export const isAwaited = (context: StoreContext, operation: OperationId): boolean => waitsOf(context).has(operation)

/** Returns a replacement for `waiters.wait`. Without a server, each condition is still checked after every event. */
export function callWaits(
  context: StoreContext,
): (operation: OperationId, wait: Wait<unknown>) => Promise<Outcome<unknown>> {
  const { waiters } = context
  const byOperation = waitsOf(context)
  let checked: Calls['entries'] = emptyChamp()
  let hadServer = false

  function affected(): Iterable<OperationId> {
    const before = checked
    const wasServed = hadServer
    checked = context.state<Partial<WithCalls>>().calls?.entries ?? before
    hadServer = routeOf(context.state()).server !== undefined
    if (!wasServed || !hadServer) return byOperation.keys()
    const operations: OperationId[] = []
    eachDifference(before, checked, (_, __, entry) => entry && operations.push(entry.ask.operation))
    return operations
  }

  waiters.onSettle = () => {
    if (byOperation.size === 0) return
    try {
      for (const operation of affected()) for (const waiting of byOperation.get(operation) ?? []) waiting.settle()
    } catch (error) {
      context.onError(error)
      for (const [, all] of byOperation) for (const waiting of all) waiting.settle()
    }
  }

  return (operation, wait) => {
    let own: Waiting | undefined
    function onWait(waiting: Waiting): void {
      own = waiting
      byOperation.set(operation, [...(byOperation.get(operation) ?? []), waiting])
    }
    function forget(): void {
      const rest = byOperation.get(operation)?.filter(each => each !== own) ?? []
      if (rest.length === 0) byOperation.delete(operation)
      else byOperation.set(operation, rest)
    }
    const outcome = waiters.wait(Object.assign(wait, { isPolled: false, onWait }))
    outcome.then(forget).catch(context.onError)
    return outcome
  }
}
