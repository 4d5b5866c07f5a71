/**
 * A tab without a socket may have the only copy of changes that the server has lost. If its neighbor cannot merge that
 * repair, it forwards it. The tab gets no answer, and so keeps its state, until the neighbor has the server's result.
 */

import { contextLeq } from '../../../clocks/causal-context'
import { classes, type DataClass } from '../../base/data-class'
import { hasDots } from '../../base/ledger'
import { contactOf, isServer, noteOnLink, post } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import type { Contact } from '../../state/outbox-state'
import { detachPeers, follow } from '../client/follow'
import { arrange, isFollowing } from '../client/roles'
import { postInOrder } from '../client/submit'
import type { OutboxSettings } from '../common/settings'

/** A repair may itself end the connection, for example by its size. This store must still sync between attempts. */
const quickAttempts = 5
const pauseMs = 30_000

export const awaitsForwarding = (contact: Contact): boolean => classes.some(of => contact[of].forwarded !== undefined)

/**
 * Sends the waiting repairs, followed by a new handshake. Its answer proves that they have arrived. If the
 * connection breaks, or a server does not answer this handshake, they are sent again.
 */
export function forwardRepairs(context: StepContext, settings: OutboxSettings): void {
  const { upstream, contacts } = context.outbox
  if (upstream === undefined || !isFollowing(context)) return
  const contact = contactOf(context, upstream)
  const isDirect = isServer(context.outbox, contact)
  const links = classes.flatMap(of => {
    const waiting = [...contacts].flatMap(([name, { [of]: link }]) =>
      link.forwarded && name !== upstream ? { name, of, ...link.forwarded } : [],
    )
    // Another tab keeps only one repair of each class from this one.
    return isDirect ? waiting : waiting.slice(0, 1)
  })
  // Another tab ends this handshake when it starts its own, and answers the next one after the server's result.
  const answeredRound = (of: DataClass) => (isDirect ? contact.source?.round : contact[of].forwardedRound)
  if (links.every(({ of, round }) => round !== undefined && round === answeredRound(of))) {
    for (const { name, of } of links)
      if (isCaughtUp(context, of, upstream)) noteOnLink(context, name, of, { forwarded: undefined })
    return
  }
  const nowMs = context.moment.monotonicMs
  if (links.every(({ dueMs }) => dueMs > nowMs)) return
  detachPeers(context, settings)
  post(context, upstream, { kind: 'unfollow' })
  for (const { repair } of links) postInOrder(context, settings, upstream, repair)
  follow(context, settings, upstream)
  const round = contactOf(context, upstream).source?.round
  for (const { name, of, repair, attempts } of links) {
    const dueMs = attempts < quickAttempts ? nowMs : nowMs + pauseMs
    noteOnLink(context, name, of, { forwarded: { repair, round, attempts: attempts + 1, dueMs } })
    noteOnLink(context, upstream, of, { forwardedRound: round })
  }
  arrange(context, settings)
}

/** An upstream without data sends no sync handshake. */
function isCaughtUp(context: StepContext, of: DataClass, upstream: string): boolean {
  const { replica, peers } = context[of].sync
  const peer = peers.get(upstream)
  return peer?.out === undefined ? !hasDots(replica.seen) : contextLeq(peer.seen, replica.seen)
}
