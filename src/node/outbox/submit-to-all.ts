/**
 * Chooses the peers to which a store with neighbors, clients or several servers sends its entries.
 */

import { type CausalContext, contextLeq } from '../../clocks/causal-context'
import { replicaIdParts } from '../../clocks/replica-id'
import { getOf } from '../../clocks/replica-map'
import { covers } from '../field-set'
import { classes, type DataClass } from '../node-message'
import type { StepContext } from '../part'
import type { ClassSettings } from '../replicated/class-settings'
import { lacksOf } from '../replicated/partial-state'
import { hasMarkedMaps, usersIn } from '../rows/markers'
import { contactOf, isAuthority, isAuthorityPeer, isFollower, isServer, ownerOf, savedOf, startTimer } from './context'
import { hasDots } from './ledger'
import { sendAccepted } from './neighbors'
import { hasSecondServer, passOn, stopSending } from './second-server'
import type { OutboxSettings } from './settings'
import type { Follower } from './state'
import { isOpenTo, submitTo } from './submit'

export function submitToAll(context: StepContext, settings: OutboxSettings): void {
  const { contacts, upstream } = context.outbox
  const passesOn = upstream !== undefined && hasSecondServer(context)
  for (const [name, { isSlow, isSink, source, queue }] of contacts) {
    // Nothing else wakes an authority that sends its state to an equal.
    if (isSlow && isAuthority(context) && queue.length > 0) startTimer(context, 'submit', 100)
    if (isSlow) continue
    if (source?.isOpen && passesOn) passOn(context, settings, name)
    // The server's anti-entropy does not know about the dots that came with single rows, so they would be sent back.
    if (name === upstream && hasMarkedMaps(context.partial.lacks) && isServer(context.outbox, contactOf(context, name)))
      for (const of of classes) stopSending(context, settings, name, of)
    if (isSink && isFollower(context)) for (const of of classes) sendAccepted(context, settings, name, of)
    submitTo(context, settings, name, of => isFollower(context) && getsEntries(context, settings[of], name))
  }
}

/**
 * Returns true if a peer gets the entries of a class: the upstream server once it is open, or a neighbor that may read
 * all that this store may. An edge sends them only to clients that follow it.
 */
function getsEntries(context: StepContext, settings: ClassSettings, name: string): boolean {
  const contact = contactOf(context, name)
  const { hello, event, isSink } = contact
  if (isServer(context.outbox, contact)) return isOpenTo(context, name, settings.of)
  if (hello?.role !== 'follower' || event.hidden?.length || (event.role === 'client' && !isSink)) return false
  // Only a class with a read rule names its user.
  const users = classes.flatMap(of => usersIn(hello.lacks[of], of))
  return (
    users.every(user => context.partial.lacks.includes(user)) &&
    covers(lacksOf(context, settings), hello.lacks[settings.of])
  )
}

/** Returns true if some entries may not go to a peer yet. */
export function mustWait(context: StepContext, name: string, of: DataClass, dots: CausalContext): boolean {
  const contact = contactOf(context, name)
  // An edge passes on to its clients only what it has saved. Otherwise they could return it under their own
  // permissions.
  if (context.outbox.decides && contact.isSink) return !contextLeq(dots, savedOf(context, of))
  return isServer(context.outbox, contact) && isLeftToAuthor(context, of, dots, isAuthorityPeer(contact))
}

/**
 * Returns true if another user's changes will probably reach the server without this store: their author is online, or
 * an edge has them. That is better, because the server applies the sender's permissions. The stall timeout ends the
 * wait.
 */
function isLeftToAuthor(
  { self, outbox }: StepContext,
  of: DataClass,
  dots: CausalContext,
  isForAuthority: boolean,
): boolean {
  const { provisional } = outbox[of].follower as Follower
  if ((outbox.contacts.size === 1 && !hasDots(provisional)) || outbox.stall.count > 0) return false
  return dots.ids.some(id => {
    const path = outbox.contacts.get(replicaIdParts(id).name)?.hello?.path ?? []
    const isAtEdge = isForAuthority && getOf(provisional, id) !== undefined
    return ownerOf(id) !== ownerOf(self) && (isAtEdge || path.length === 1 || path.at(-1) === outbox.upstream)
  })
}
