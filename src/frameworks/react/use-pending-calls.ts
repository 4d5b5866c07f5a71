/** A hook for the calls of actions that have no result yet. */

import { invariant, show } from '../../core/base/error'
import type { CallsVerbs } from '../../guarantees/actions/handle'
import { useSyncExternalStore } from './external-store'

const none: readonly never[] = []

/**
 * Returns the calls that have no result yet, oldest first, and re-renders when they change. Server rendering has none.
 *
 * @example
 * ```ts
 * import { usePendingCalls } from 'meldkit/react'
 * import type { CallsVerbs } from 'meldkit/store'
 * import { createElement } from 'react'
 *
 * function Buy({ calls }: { calls: CallsVerbs }) {
 *   const isBuying = usePendingCalls(calls).some(call => call.action === 'buy')
 *   return createElement('button', { disabled: isBuying }, 'Buy')
 * }
 * ```
 *
 * @see docs/actions.md
 */
export function usePendingCalls<Pending>(
  calls: Pick<CallsVerbs<Pending>, 'pending' | 'subscribe'>,
): readonly Pending[] {
  invariant(Array.isArray(calls?.pending), 'argument', () => {
    return `usePendingCalls: expected the result of callsOf(store), got ${show(calls)}.`
  })
  return useSyncExternalStore(
    calls.subscribe,
    () => calls.pending,
    () => none,
  )
}
