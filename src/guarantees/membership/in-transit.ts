/**
 * Distinguishes a late answer from a lost one, by the unanswered requests of each connection.
 *
 * While long votes travel, each topic has one request at a time. A second one would fetch the same data again, or pass
 * the request that it builds on.
 */

import { champDelete, champGet, champSet, emptyChamp } from '../../core/collections/champ'
import { votingWith } from '../../protocol/kernel/effects'
import type { StepContext } from '../../protocol/kernel/part'
import type { OpenRequest } from '../../protocol/state/node-state'
import type { AskName } from '../../protocol/wire/node-message'

/** On an idle line, a request without an answer for this long was ignored. */
const ignoredMs = 10_000
/** A long answer shows only once it is encoded, and its first piece has arrived. That may take this long. */
export const firstPieceMs = 2500

/** Returns true while long messages about strong or quorum data travel to or from a peer. */
export const isLineBusy = ({ traffic }: StepContext, peer: string | undefined): boolean =>
  peer !== undefined && traffic.isBusy(peer, 'votes')

const requestsTo = ({ voting: { open } }: StepContext, peer: string): readonly OpenRequest[] =>
  (open && champGet(open, peer)) ?? []

function setRequests(context: StepContext, peer: string, requests: readonly OpenRequest[]): void {
  const before = context.voting.open ?? emptyChamp()
  const open = requests.length === 0 ? champDelete(before, peer) : champSet(before, peer, requests)
  context.voting = votingWith(context.voting, { open })
}

/** Returns true if a peer has received a request on this connection, or will, and has not answered it. */
export const isUnanswered = (context: StepContext, peer: string, topic: string): boolean =>
  requestsTo(context, peer).some(each => each.topic === topic)

/** Returns true if a request or its answer may still be on the line. */
export const isInTransit = (context: StepContext, peer: string, topic: string): boolean =>
  isLineBusy(context, peer) && isUnanswered(context, peer, topic)

export function openRequest(context: StepContext, peer: string, topic: string, { attempt, call }: AskName): void {
  if (!context.outbox.contacts.has(peer) || isInTransit(context, peer, topic)) return
  const sentMs = context.moment.monotonicMs
  const oldestMs = isLineBusy(context, peer) ? -Infinity : sentMs - ignoredMs
  const others = requestsTo(context, peer).filter(each => each.topic !== topic && each.sentMs > oldestMs)
  setRequests(context, peer, [...others, { topic, attempt, call, sentMs }])
}

/** Records that a request was answered or withdrawn. Without a name, the peer will answer none of its requests. */
export function closeRequest(context: StepContext, peer: string, name?: AskName): void {
  const before = requestsTo(context, peer)
  const left = name ? before.filter(each => each.attempt !== name.attempt || each.call !== name.call) : []
  if (left.length < before.length) setRequests(context, peer, left)
}
