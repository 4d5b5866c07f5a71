/**
 * Keeps the member list up to date, by comparing its epoch with peers and spreading later ones.
 *
 * `epochs.ts` has the rarely needed steps. Changing the members is a strong operation (`strong/reconfigure.ts`).
 */

import type { ChangeFilter } from '../../protocol/base/change-filter'
import type { Members } from '../../protocol/base/members'
import { partFor, send, setTimer, votingWith } from '../../protocol/kernel/effects'
import type { MembersRequest } from '../../protocol/kernel/node-event'
import type { Part, StepContext } from '../../protocol/kernel/part'
import { hiddenFor, peersOf } from '../../protocol/state/partial-state'
import type { MembersMessage, NodeMessage } from '../../protocol/wire/node-message'
import { closeRequest } from './in-transit'

/** The code of `epochs.ts`. */
export interface Epochs {
  receiveLater(context: StepContext, changeFilter: ChangeFilter | undefined, from: string, later: Members): void
  look(context: StepContext): void
  interceptRemoved(context: StepContext, from: string, message: NodeMessage): boolean
}

/** The interval for polling peers for a later epoch, and for resuming an unfinished change of members. */
const pollMs = 2000

/** `isReliable` is that of `SyncOptions`. `epochs` throws until its code is loaded. */
export function membershipPart(
  isReliable: boolean,
  changeFilter: ChangeFilter | undefined,
  epochs: () => Epochs,
): Part<unknown, MembersMessage, MembersRequest> {
  // On reliable connections, peers push later epochs. So only an unfinished change of members needs a timer.
  const schedulePoll = (context: StepContext): void => {
    if (!isReliable || context.members.next !== undefined) setTimer(context, ['members'], pollMs)
  }
  return {
    name: 'members',
    requests: ['members'],
    start: schedulePoll,
    request: (context, event) => partFor(context, 'strong')?.request?.(context, event),
    intercept: (context, from, message) =>
      context.members.removed.includes(from) && epochs().interceptRemoved(context, from, message),
    message(context, from, message) {
      const { members } = context
      // A peer ignores the requests of another epoch, and sends one of these messages instead.
      if ('members' in message || message.epoch !== members.epoch) closeRequest(context, from)
      if ('members' in message) {
        if (message.members.epoch > members.epoch) epochs().receiveLater(context, changeFilter, from, message.members)
      } else if (message.epoch < members.epoch) sendMembers(context, from)
      else if (message.epoch > members.epoch) askFor(context, from)
    },
    timer(context) {
      epochs().look(context)
      schedulePoll(context)
    },
    connected(context, { peer, role }) {
      // Answers queued for an earlier connection may contain fields that the peer may no longer read.
      if (hiddenFor(context, peer).length > 0)
        context.voting = votingWith(context.voting, { held: context.voting.held.filter(({ to }) => to !== peer) })
      // One exchange updates both peers, and a client starts it.
      if (role !== 'client' || !isReliable) askFor(context, peer)
    },
    followUp(context) {
      const { membersFrom } = context
      if (membersFrom === undefined) return false
      context.membersFrom = undefined
      if (isReliable) {
        for (const name of peersOf(context, 'eventual').keys()) if (name !== membersFrom) sendMembers(context, name)
        schedulePoll(context)
      }
      for (const part of context.parts) part.membersChanged?.(context)
      return true
    },
  }
}

/** Requests a peer's member list, if that is later than ours. */
export function askFor(context: StepContext, peer: string): void {
  send(context, peer, { to: 'members', epoch: context.members.epoch })
}

export function sendMembers(context: StepContext, peer: string): void {
  send(context, peer, { to: 'members', members: context.members })
}
