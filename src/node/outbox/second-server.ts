/**
 * A client of unrelated servers takes confirmed state from all of them, and passes on to each what it lacks.
 */

import {
  type CausalContext,
  contextLeq,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import { loggedChanges } from '../../replica/diff'
import type { AnyCrdt } from '../../types/contract'
import { classes, type DataClass } from '../node-message'
import type { StepContext } from '../part'
import { tell } from '../replicated/class-data'
import { hasMarkedMaps } from '../rows/markers'
import type { SyncState } from '../sync/sync-state'
import { unknownPeer } from '../sync/sync-state'
import {
  contactOf,
  followerOf,
  isAuthorityPeer,
  isSourceOpen,
  isUpstream,
  isVoter,
  peerNames,
  setFollower,
  setLink,
} from './context'
import { endLinks, sendRepair } from './follow'
import { hasDots } from './ledger'
import { arrange, isFollowing } from './roles'
import type { OutboxSettings } from './settings'

/** Returns true for an authority beside the upstream, unless both are members and so sync with each other. */
export function isSecondServer(context: StepContext, name: string): boolean {
  // Single rows come from the upstream, and must not fall behind the other fields.
  if (hasMarkedMaps(context.partial.lacks)) return false
  const { upstream = name } = context.outbox
  const areMembers = isVoter(context, name) && isVoter(context, upstream)
  return name !== upstream && isAuthorityPeer(contactOf(context, name)) && !areMembers
}

export const hasSecondServer = (context: StepContext): boolean =>
  peerNames(context).some(name => isSecondServer(context, name))

/** Stops anti-entropy from sending to a server, by reporting backpressure. */
export function stopSending(context: StepContext, settings: OutboxSettings, name: string, of: DataClass): void {
  const out = (context[of].sync as SyncState<AnyCrdt>).peers.get(name)?.out
  if (out?.isSlow === false) tell(context, settings[of], { kind: 'pressed', peer: name, isSlow: true })
}

/** Sends a server the confirmed changes that came from elsewhere. They precede the entries that may depend on them. */
export function passOn(context: StepContext, settings: OutboxSettings, name: string): void {
  if (offerLost(context, settings)) return
  for (const of of classes) {
    const { replica, peers } = context[of].sync as SyncState<AnyCrdt>
    const { seen, out } = peers.get(name) ?? unknownPeer
    if (out === undefined || followerOf(context, of).reset !== undefined) continue
    // The sync machine would send them too, but without the ledger.
    stopSending(context, settings, name, of)
    if (contextLeq(replica.seen, joinContexts(seen, contactOf(context, name)[of].offered ?? seen))) continue

    setLink(context, name, of, { offered: replica.seen })
    sendRepair(context, settings, name, of, loggedChanges(settings[of].type, replica, seen).delta, { isPassedOn: true })
  }
}

/**
 * Offers the confirmed changes that all servers lack as an ordinary repair, which ends in a reset if it is refused.
 * With `passOn`, a refusal would leave this store diverged forever. Returns false if there are none.
 */
function offerLost(context: StepContext, settings: OutboxSettings): boolean {
  const servers = peerNames(context).filter(name => isUpstream(context, name) || isSecondServer(context, name))
  if (!isFollowing(context) || !servers.every(name => isSourceOpen(context, name))) return false
  const of = classes.find(each => hasDots(unknownTo(context, servers, each)))
  if (of === undefined) return false
  setFollower(context, of, { isOffering: true })
  endLinks(context, settings)
  arrange(context, settings)
  return true
}

/** Returns the confirmed dots that all of some servers are known to lack. */
function unknownTo(context: StepContext, servers: readonly string[], of: DataClass): CausalContext {
  const { replica, peers } = context[of].sync
  return servers.reduce((rest, name) => {
    const peer = peers.get(name)
    return peer?.out === undefined ? emptyContext() : subtractContexts(rest, peer.seen)
  }, replica.seen)
}
