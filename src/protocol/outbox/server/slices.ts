/** Lets an authority spread the checks of one submit over several steps (docs/internals/outbox.md#slow-rules). */

import { LongCheck } from '../../base/change-filter'
import type { DataClass } from '../../base/data-class'
import type { StepContext } from '../../kernel/part'
import type { Inbound } from '../common/settings'

/** Work that the host hands back in a later step, before the next message of its peer. It is never encoded. */
export interface DeferredWork {
  readonly to: 'outbox'
  readonly body: { readonly kind: 'deferred'; readonly of: DataClass }
  /** It may run twice, if its first step throws. */
  readonly resume: (context: StepContext) => void
}

export function defer({ context, settings, from, of }: Inbound, work: (inbound: Inbound) => void): void {
  const resume = (later: StepContext): void => work({ context: later, settings, from, of })
  const message: DeferredWork = { to: 'outbox', body: { kind: 'deferred', of }, resume }
  context.effects.push({ kind: 'defer', peer: from, message })
}

export const isSliceOver = ({ context }: Inbound): boolean => context.traffic.isSliceOver?.() === true

/**
 * Returns the result of `check`, or undefined if it must wait for the next step.
 *
 * @param mayStop returns true once this step has made progress. Until then, a `LongCheck` repeats the whole step.
 */
export function withinSlice<Result>(inbound: Inbound, mayStop: () => boolean, check: () => Result): Result | undefined {
  if (mayStop() && isSliceOver(inbound)) return undefined
  try {
    return check()
  } catch (error) {
    if (error instanceof LongCheck && mayStop()) return undefined
    throw error
  }
}
