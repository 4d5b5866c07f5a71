/** Chooses the peers from which a follower takes confirmed state: its upstream, and any further sources. */

import { emptyContext } from '../../clocks/causal-context'
import { classes } from '../base/data-class'
import { covers, sameFields } from '../base/field-set'
import { hasDots } from '../base/ledger'
import {
  contactOf,
  followerOf,
  isAuthorityPeer,
  isServer,
  isUpstream,
  noteOnLink,
  post,
  syncedOf,
} from '../kernel/outbox-context'
import type { StepContext } from '../kernel/part'
import type { Contact } from '../state/outbox-state'
import { standingDots } from '../state/pages'
import { lacksOf } from '../state/partial-state'
import type { Hello, Terms } from '../wire/outbox-messages'
import { detachPeer, detachPeers, follow, setUpstream } from './client/follow'
import { isFollowing } from './client/roles'
import type { OutboxSettings } from './common/settings'
import { hasSecondServer, isSecondServer } from './peers/several-sources'
import { mayFollow } from './tabs/first-copy'
import { expectAnswer } from './tabs/silent-tabs'

/** Chooses the upstream, and then starts or ends the sync with each peer. */
export function chooseSources(context: StepContext, settings: OutboxSettings): void {
  const { contacts, upstream: before } = context.outbox
  const upstream = bestUpstream(context, settings)
  if (upstream !== before) {
    // The previous authority would otherwise keep resending its changes.
    if (before !== undefined && isAuthorityPeer(contacts.get(before))) post(context, before, { kind: 'unfollow' })
    setUpstream(context, settings, upstream)
  }
  for (const [name, contact] of contacts) {
    const isWanted = isUsefulSource(context, name, contact) && mayFollow(context, name)
    const { source, isSink } = contactOf(context, name)
    const hasStoppedFollowing = isSink && contact.hello?.role !== 'follower'
    if (isWanted && source === undefined) addSource(context, settings, name)
    else if ((!isWanted && source !== undefined) || hasStoppedFollowing) detachPeer(context, settings, name)
  }
}

/**
 * With an upstream, a follower also follows its other servers. Without one, it follows the neighbors that have none
 * either, unless they are its clients or may not read all fields.
 */
function isUsefulSource(context: StepContext, name: string, { hello, event }: Contact): boolean {
  const { upstream } = context.outbox
  if (upstream !== undefined) return name === upstream || (isFollowing(context) && isSecondServer(context, name))
  return hello?.role === 'follower' && hello.path.length === 0 && event.role !== 'client' && !event.hidden?.length
}

function addSource(context: StepContext, settings: OutboxSettings, name: string): void {
  const isMain = isUpstream(context, name)
  // Following the upstream restarts the sync machines, which then know no peer.
  if (isMain) detachPeers(context, settings)
  if (isServer(context.outbox, contactOf(context, name))) listForEdge(context, name)
  follow(context, settings, name)
  if (isMain) expectAnswer(context, name)
}

/** Returns how a follower treats the differences between its confirmed state and that of a peer. */
export function termsOf(context: StepContext, settings: OutboxSettings, name: string): Terms {
  const isMain = isUpstream(context, name)
  return {
    // A client of unrelated servers normally has changes that its upstream lacks. It asks the upstream to restore them
    // only if they are imported, or if all servers have lost them.
    isMutual:
      !isMain ||
      (hasSecondServer(context) &&
        classes.every(of => !followerOf(context, of).isOffering && !hasDots(followerOf(context, of).unverified))),
    // A store with a server of its own keeps its data until that server has seen it.
    canReset: isMain && (isServer(context.outbox, contactOf(context, name)) || !hasOwnServer(context, settings)),
  }
}

/** Returns the peer with the highest rank. The present upstream wins a tie. */
function bestUpstream(context: StepContext, settings: OutboxSettings): string | undefined {
  let best: string | undefined
  let bestRank = 0
  for (const [name, contact] of context.outbox.contacts) {
    const rank = mayFollow(context, name) ? rankOf(context, settings, contact) : 0
    if (rank > bestRank || (rank > 0 && rank === bestRank && name === context.outbox.upstream)) {
      best = name
      bestRank = rank
    }
  }
  return best
}

/**
 * Returns 0 for a peer that cannot be the upstream. A server comes before a neighbor. Among servers, one that takes
 * more changes comes first, then one that is closer to an authority.
 */
function rankOf(context: StepContext, settings: OutboxSettings, contact: Contact): number {
  const { hello, event } = contact
  if (!isServer(context.outbox, contact))
    return !context.outbox.decides && !contact.wait?.isSilent && canBeUpstream(context, settings, hello) ? 1 : 0
  const reachesAuthority = hello?.path.length !== 0 && !hello?.path.includes(context.self)
  const closeness = isAuthorityPeer(contact) ? 2 : Number(reachesAuthority)
  return 2 + 3 * (event.writable ?? 0) + closeness
}

/** Returns true if a follower can take confirmed state from a neighbor that reaches an authority. */
function canBeUpstream(context: StepContext, settings: OutboxSettings, hello: Hello | undefined): boolean {
  if (hello?.role !== 'follower' || hello.path.length === 0 || hello.path.includes(context.self)) return false
  if (!hasOwnServer(context, settings)) return true
  return classes.every(of => {
    const lacks = lacksOf(context, settings[of])
    return (hasDots(syncedOf(context, of).seen) ? sameFields : covers)(hello.lacks[of], lacks)
  })
}

/**
 * Returns true if a follower has synced with its authority, and can do so again. A storage may come from another tab.
 */
function hasOwnServer({ outbox }: StepContext, { options }: OutboxSettings): boolean {
  return outbox.contacted === 'directly' && (options.dials > 0 || outbox.hasMetServer)
}

/**
 * Lists this store's entries for an edge. It answers with those that it has too, so an upload continues after a
 * break. An edge is taken for an authority until its `hello` arrives, but provisional entries give it away.
 */
function listForEdge(context: StepContext, server: string): void {
  for (const of of classes) {
    const { outbox, provisional } = followerOf(context, of)
    const mayBeEdge = hasDots(provisional) || !isAuthorityPeer(contactOf(context, server))
    noteOnLink(context, server, of, { received: emptyContext() })
    if (mayBeEdge && hasDots(outbox.dots)) post(context, server, { kind: 'taken', of, dots: standingDots(outbox) })
  }
}
