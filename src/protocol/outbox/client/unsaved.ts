/**
 * Code that erases data or stops sending checks this count, to keep the invariant of `dropSaved` in `shown.ts`. An
 * accepted change is not safe yet, because the server can crash before its next write.
 */

import { classes } from '../../base/data-class'
import { hasDots } from '../../base/ledger'
import type { NodeState } from '../../state/node-state'
import { endOf } from '../../state/pages'

/**
 * Counts the changes that a client keeps for its server. Only a `saved` report removes an entry from the outbox, and
 * a long outbox shrinks by whole pages. Imports that no server has received count as one.
 */
export function countUnsaved({ outbox }: NodeState): number {
  let count = 0
  for (const of of classes) {
    const { follower } = outbox[of]
    if (follower) count += endOf(follower.outbox) - follower.outbox.first + Number(hasDots(follower.unverified))
  }
  return count
}
