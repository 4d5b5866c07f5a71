/**
 * The part that knows the members: it compares epochs with its peers, and passes on later ones. `epochs.ts` has the
 * rare steps.
 *
 * Left out: changing them, which is an operation on strong data (`guarantees/strong/reconfigure.ts`).
 */

import type { ChangeFilter } from '../../node/change-filter'
import { partFor, send, setTimer, votingWith } from '../../node/effects'
import type { Members } from '../../node/members'
import type { MembersRequest } from '../../node/node-event'
import type { MembersMessage, NodeMessage } from '../../node/node-message'
import type { Part, StepContext } from '../../node/part'
import { hiddenFor, peersOf } from '../../node/replicated/partial-state'

/** The code of `epochs.ts`. */
export interface Epochs {
  receiveLater(context: StepContext, changeFilter: ChangeFilter | undefined, from: string, later: Members): void
  look(context: StepContext): void
  refusesRemoved(context: StepContext, from: string, message: NodeMessage): boolean
}

/** How often a node asks another whether it knows of a later epoch, and looks after a change that nobody has ended. */
const lookMs = 2000

/** Makes the part. `isReliable`: see `SyncOptions`. `epochs` throws while its code is not loaded. */
export function membershipPart(
  isReliable: boolean,
  changeFilter: ChangeFilter | undefined,
  epochs: () => Epochs,
): Part<unknown, MembersMessage, MembersRequest> {
  // On reliable connections, peers report later epochs when they connect and when they learn of one. So only a joint
  // epoch needs a timer.
  const keepLooking = (context: StepContext): void => {
    if (!isReliable || context.members.next !== undefined) setTimer(context, ['members'], lookMs)
  }
  return {
    name: 'members',
    requests: ['members'],
    start: keepLooking,
    request: (context, event) => partFor(context, 'strong')?.request?.(context, event),
    refuses: (context, from, message) =>
      context.members.removed.includes(from) && epochs().refusesRemoved(context, from, message),
    message(context, from, message) {
      const { members } = context
      if ('members' in message) {
        if (message.members.epoch > members.epoch) epochs().receiveLater(context, changeFilter, from, message.members)
      } else if (message.epoch < members.epoch) send(context, from, { to: 'members', members })
      else if (message.epoch > members.epoch) askFor(context, from)
    },
    timer(context) {
      epochs().look(context)
      keepLooking(context)
    },
    connected(context, { peer, role }) {
      // Answers from an earlier connection may show what the peer cannot read any more.
      if (hiddenFor(context, peer).length > 0)
        context.voting = votingWith(context.voting, { held: context.voting.held.filter(({ to }) => to !== peer) })
      // One question brings both up to date, and a client asks first.
      if (role !== 'client' || !isReliable) askFor(context, peer)
    },
    followUp(context) {
      const { membersFrom } = context
      if (membersFrom === undefined) return false
      context.membersFrom = undefined
      if (isReliable) {
        for (const name of peersOf(context, 'eventual').keys())
          if (name !== membersFrom) send(context, name, { to: 'members', members: context.members })
        keepLooking(context)
      }
      for (const part of context.parts) part.membersChanged?.(context)
      return true
    },
  }
}

/** Asks a node for the members that it knows, if they are later ones. */
export function askFor(context: StepContext, peer: string): void {
  send(context, peer, { to: 'members', epoch: context.members.epoch })
}
