/** Decides which peers get a follower's entries, and when. */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { replicaIdParts } from '../../../clocks/replica-id'
import { getOf } from '../../../clocks/replica-map'
import { classes, type DataClass } from '../../base/data-class'
import { covers } from '../../base/field-set'
import { commonDots, hasDots } from '../../base/ledger'
import { hasPartialMaps, usersIn } from '../../base/pseudo-fields'
import type { ClassSettings } from '../../kernel/class-settings'
import {
  contactOf,
  followerOf,
  isAuthority,
  isAuthorityPeer,
  isFollower,
  isServer,
  ledgerIn,
  noteOnLink,
  ownerOf,
  post,
  savedOf,
  startTimer,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import type { Follower } from '../../state/outbox-state'
import { lacksOf } from '../../state/partial-state'
import { isOpenTo, submitTo } from '../client/submit'
import type { OutboxSettings } from '../common/settings'
import { hasSecondServer, passOn } from '../peers/several-sources'

export function submitToAll(context: StepContext, settings: OutboxSettings): void {
  const { contacts, upstream } = context.outbox
  const passesOn = upstream !== undefined && hasSecondServer(context)
  for (const [name, { isSlow, isSink, source, queue }] of contacts) {
    // A server that sends its state to another server needs this timer, because no other event resumes its queue.
    if (isSlow && isAuthority(context) && queue.length > 0) startTimer(context, 'submit', 100)
    if (isSlow) continue
    if (source?.isOpen && passesOn) passOn(context, settings, name)
    if (isSink && isFollower(context)) for (const of of classes) sendAccepted(context, settings, name, of)
    submitTo(context, settings, name, of => isFollower(context) && getsEntries(context, settings[of], name))
  }
}

/**
 * Sends `accepted` to a follower: as an edge for the entries that it has saved, and otherwise for those that the edge
 * above has.
 */
function sendAccepted(context: StepContext, { options }: OutboxSettings, name: string, of: DataClass): void {
  const { event, hello, [of]: link } = contactOf(context, name)
  const { outbox, provisional } = followerOf(context, of)
  const isClient = event.role === 'client' || (options.authorizes && !hello?.decides)
  const open = subtractContexts(commonDots(link.received, outbox.dots), link.accepted ?? emptyContext())
  const refused = joinContexts(outbox.voids, context.outbox[of].irreversible)
  const dots = subtractContexts(commonDots(open, isClient ? savedOf(context, of) : provisional), refused)
  if (!hasDots(dots)) return
  noteOnLink(context, name, of, { accepted: joinContexts(commonDots(link.accepted ?? dots, outbox.dots), dots) })
  post(context, name, { kind: 'accepted', of, dots })
}

/**
 * Returns true if a peer gets the eventual or causal entries: the upstream server after its handshake, or a neighbor
 * that may read all that this store may. An edge sends them only to clients that follow it.
 */
function getsEntries(context: StepContext, settings: ClassSettings, name: string): boolean {
  const contact = contactOf(context, name)
  const { hello, event, isSink } = contact
  if (isServer(context.outbox, contact)) return isOpenTo(context, name, settings.of)
  if (contact.isListing) return false
  if (hello?.role !== 'follower' || event.hidden?.length || (event.role === 'client' && !isSink)) return false
  // A peer's hidden fields identify its user only where a read rule applies, so check both eventual and causal data.
  const users = classes.flatMap(of => usersIn(hello.lacks[of], of))
  return (
    users.every(user => context.partial.lacks.includes(user)) &&
    covers(lacksOf(context, settings), hello.lacks[settings.of])
  )
}

/**
 * Returns true if two tabs must exchange entries although they are accepted. Until the server has saved them, an entry
 * may be the only copy of a change to a row that neither holds.
 */
export function needsDecided(context: StepContext, name: string, of: DataClass, dots: CausalContext): boolean {
  if (context.outbox.decides || contactOf(context, name).hello?.decides || !hasPartialMaps(context.partial.lacks))
    return false
  return !contextLeq(dots, followerOf(context, of).durable) && contextsDisjoint(dots, ledgerIn(context, of).voids)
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
