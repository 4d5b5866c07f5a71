/** Restart. */

import { classes } from '../node-message'
import type { StepContext } from '../part'
import { followerOf, setContact } from './context'
import { endLinks } from './follow'
import { arrange, isFollowing } from './roles'
import type { OutboxSettings } from './settings'

/**
 * Restarts a stalled sync, for example after one of several connections to a peer has closed. It also retries neighbors
 * whose state was incompatible.
 */
export function restartSync(context: StepContext, settings: OutboxSettings): void {
  const { stall, upstream, contacts } = context.outbox
  const isUndecided = classes.some(of => followerOf(context, of).hasPending)
  if (upstream !== undefined && (isUndecided || !isFollowing(context) || stall.count > 1)) endLinks(context, settings)
  else
    for (const [name, { source }] of contacts)
      if (source?.isOpen === false) setContact(context, name, { source: undefined })
  arrange(context, settings)
}
