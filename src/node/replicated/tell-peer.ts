/**
 * Finds the sync machine for a peer.
 */

import type { DataClass } from '../node-message'
import type { StepContext } from '../part'
import type { Rebasing } from '../rebase/rebase'
import type { Told } from './class-data'
import { tell } from './class-data'
import { copyFor } from './partial-state'

/** Passes an event to the machine that syncs a class with a peer: the main one, or that of a partial copy. */
export function tellFor(context: StepContext, replicated: Rebasing, of: DataClass, peer: string, told: Told): void {
  const copy = copyFor(context, of, peer)
  if (copy === undefined) tell(context, replicated[of], told)
  else replicated.rebase().tellCopy(context, replicated, copy, told)
}
