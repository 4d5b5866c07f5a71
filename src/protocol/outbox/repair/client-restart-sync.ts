/** Recovers a follower whose sync has stalled. `outbox/client/stall.ts` detects that. */

import { classes } from '../../base/data-class'
import { followerOf, setContact } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { detachPeers } from '../client/follow'
import { arrange, isFollowing } from '../client/roles'
import type { OutboxSettings } from '../common/settings'

/**
 * Restarts a stalled sync, for example after one of several connections to a peer has closed. It also retries neighbors
 * whose state was incompatible.
 */
export function restartSync(context: StepContext, settings: OutboxSettings): void {
  const { stall, upstream, contacts } = context.outbox
  const isUndecided = classes.some(of => followerOf(context, of).hasPending)
  if (upstream !== undefined && (isUndecided || !isFollowing(context) || stall.count > 1))
    detachPeers(context, settings)
  else
    for (const [name, { source }] of contacts)
      if (source?.isOpen === false) setContact(context, name, { source: undefined })
  arrange(context, settings)
}
