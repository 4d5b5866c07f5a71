/**
 * Decides which stamped writes compaction may drop.
 */
import { hasSeen } from '../../clocks/causal-context'
import type { Dot } from '../../clocks/dot'
import type { Horizon } from '../contract'

/** Returns true if compaction may drop a write: it is stable, and no offline client can still compete with it. */
export function isSettled(horizon: Horizon, { id, counter, stamp }: Dot & { readonly stamp: number }): boolean {
  return hasSeen(horizon, id, counter) && stamp <= (horizon.keepsAfter ?? stamp)
}
