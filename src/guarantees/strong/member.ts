/**
 * The half of strong data that only a member runs: it votes, serves clients, and changes the members. A client sends
 * its requests to a member and reads the answers, so it never loads this.
 */

import { type Groups, hiddenFor } from '../../protocol/state/partial-state'
import { denyHiddenAsk, isHiddenFrom } from '../membership/operations'
import { receiveInWindow } from '../membership/send-window'
import { checkQueue, leaveQueues, receiveFromMember } from './clients/client-queue'
import { routeMessage } from './clients/clients'
import { checkForwarded } from './clients/forward'
import { denyHiddenData, hasHiddenData, isRepeatedChange } from './clients/permissions'
import { dropLostVotes, loadAcceptors } from './consensus/acceptor'
import { isTooLate, refuseOverloaded } from './consensus/deadlines'
import { completeMessage, shortenSent } from './consensus/short-votes'
import {
  carried,
  endReconfiguration,
  isTooEarly,
  renew,
  settleEnded,
  startTransfers,
  transferRemaining,
} from './reconfigure'
import { acceptedValue, type StrongContext, type StrongSettings } from './state/strong-state'
import type { StrongMessage } from './wire/messages'

export const member = {
  // Votes
  loadAcceptors,
  dropLostVotes,
  receive,
  shortenSent,
  settleEnded,
  // Clients
  checkQueue,
  checkForwarded,
  leaveQueues,
  leaveRows,
  // Changes of the members
  renew,
  startTransfers,
  carried,
  endReconfiguration,
}

export type Member = typeof member

function receive(
  context: StrongContext,
  settings: StrongSettings,
  groups: Groups,
  from: string,
  received: StrongMessage,
): void {
  if ('key' in received && isTooLate(context, received)) {
    refuseOverloaded(context, from, received.key, received.name)
    return
  }
  if (received.kind === 'refusal') leaveRows(context, settings, from, received.name.attempt)
  if (received.kind === 'rows ask') {
    settings.rowServer().receiveRowsAsk(context, settings, from, received)
    return
  }
  if (received.kind === 'lacks') receiveInWindow(context, from, received.name)
  const message = from === context.self ? received : completeMessage(context, settings, from, received)
  if (message === undefined) return
  if (!('key' in message)) receiveInWindow(context, from, message.name)
  const mayBeHidden = 'key' in message && hiddenFor(context, from).length > 0 && !isRepeatedChange(context, message)
  if (mayBeHidden && isHiddenFrom(context, groups, from, message.key)) denyHiddenAsk(context, groups, from, message)
  else if (mayBeHidden && hasHiddenData(context, from, message.key, acceptedValue(context, message.key)))
    denyHiddenData(context, from, message.name)
  else routeMessage(context, settings, from, message, receiveConsensus)
}

function receiveConsensus(
  context: StrongContext,
  settings: StrongSettings,
  from: string,
  message: StrongMessage,
): void {
  if (isTooEarly(context, message)) transferRemaining(context, settings)
  else receiveFromMember(context, settings, from, message)
}

function leaveRows(context: StrongContext, settings: StrongSettings, peer: string, attempt?: number): void {
  if (context.strong.rows.queues.size > 0) settings.rowServer().leaveRows(context, settings, peer, attempt)
}
