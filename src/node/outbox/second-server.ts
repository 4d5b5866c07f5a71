/**
 * A client of unrelated servers takes confirmed state from all of them, and passes on to each what it lacks.
 */

import { contextLeq, emptyContext, joinContexts } from '../../core/clock/causal-context'
import { loggedChanges } from '../../replica/diff'
import { encodeQuickly } from '../../replica/encode'
import type { AnyCrdt } from '../../types/contract'
import { classes } from '../node-message'
import type { StepContext } from '../part'
import { tell } from '../replicated/class-data'
import type { SyncState } from '../sync/sync-state'
import { unknownPeer } from '../sync/sync-state'
import { contactOf, followerOf, setLink } from './context'
import { claimOf } from './follow'
import type { OutboxSettings } from './settings'
import { postInOrder } from './submit'

/** Sends a server the confirmed changes that came from elsewhere. They precede the entries that may depend on them. */
export function passOn(context: StepContext, settings: OutboxSettings, name: string): void {
  for (const of of classes) {
    const { replica, peers } = context[of].sync as SyncState<AnyCrdt>
    const { seen, out } = peers.get(name) ?? unknownPeer
    if (out === undefined || followerOf(context, of).reset !== undefined) continue
    // The sync machine would send them too, but without the ledger.
    if (!out.isSlow) tell(context, settings[of], { kind: 'pressed', peer: name, isSlow: true })
    if (contextLeq(replica.seen, joinContexts(seen, contactOf(context, name)[of].offered ?? seen))) continue
    const { type } = settings[of]
    const bytes = encodeQuickly(type, loggedChanges(type, replica, seen).delta)
    const { ledger, lacks } = claimOf(context, settings[of])
    setLink(context, name, of, { offered: replica.seen })
    postInOrder(context, settings, name, {
      kind: 'repair',
      of,
      unverified: emptyContext(),
      isPassedOn: true,
      ledger,
      lacks,
      bytes,
    })
  }
}
