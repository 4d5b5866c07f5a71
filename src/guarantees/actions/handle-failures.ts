/** Reports the queued calls that did not succeed. A waiting promise gets its result instead. */

import { memoByIdentity } from '../../core/base/memo'
import type { OperationId } from '../../core/base/outcome'
import { sortedEntries } from '../../core/collections/champ'
import type { StoreContext } from '../../runtime/context'
import type { Entry, WithCalls } from './calls'
import type { CallsRequest } from './calls-part'
import { isAwaited } from './handle-waits'

/** Lets the storage forget that the application has yet to learn a result. */
export function sendReported(context: StoreContext, operation: OperationId): void {
  const request: CallsRequest = { to: 'calls', kind: 'reported', operation }
  context.currentNode().shell.insist(`reported ${operation}`, request)
}

/** Returns the function to call after each batch of events. Without `onRejected`, failures stay in the storage. */
export const failureReporterOf: (context: StoreContext) => () => void = /* @__PURE__ */ memoByIdentity(context => {
  let stage: 'new' | 'opening' | 'open' = 'new'
  /** The step that records a report can fail, and is then repeated later. */
  const reported = new WeakSet<object>()

  function reportOne({ ask: { operation, action, args }, timeMs, result }: Entry): void {
    if (result === undefined || result.kind === 'ok' || reported.has(result) || isAwaited(context, operation)) return
    reported.add(result)
    const call = { operation, action, args, timeMs, outcome: result.kind }
    const by = context.state().outbox.upstream ?? context.self()
    context.refusals.rejected({ by, data: [], reason: String(result.value), call })
    sendReported(context, operation)
  }

  function report(): void {
    stage = 'open'
    const unreported = context.state<Partial<WithCalls>>().calls?.unreported
    if (unreported?.size) for (const [, entry] of sortedEntries(unreported)) reportOne(entry)
  }

  return () => {
    if (context.options.onRejected === undefined || stage === 'opening') return
    if (stage === 'new' && context.state<Partial<WithCalls>>().calls?.unreported.size) {
      // The listener should not run in the middle of the store's start.
      stage = 'opening'
      context.clock.after(0, () => context.isClosed || report(), false)
    } else report()
  }
})
