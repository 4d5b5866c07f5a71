/**
 * The part that agrees on strong data, and on changes of the members.
 */

import { invariant, show } from '../../core/base/error'
import { isWellFormed } from '../../core/clock/replica-id'
import { votingWith } from '../../node/effects'
import { membersKey } from '../../node/members'
import type { Part } from '../../node/part'
import { sizeOfPart } from '../../node/replicated/memory-limits'
import type { Groups } from '../../node/replicated/partial-state'
import { hiddenFor } from '../../node/replicated/partial-state'
import type { RunTimer } from '../membership/operations'
import { dropDamaged, isHiddenAsk, isHiddenRequest } from '../membership/operations'
import { recordAnswer, recordConnected, recordDisconnected } from '../membership/round-trips'
import { loadAcceptors } from './acceptor'
import { leaveQueues, lookAtQueue, receiveFromMember } from './client-queue'
import { servesClient } from './clients'
import { strongCodec } from './codec'
import { lookAtRelays } from './forward'
import { deniesHidden, isRepeatedChange } from './hidden-entries'
import type { StrongMessage, StrongRequest } from './messages'
import {
  emptyStrong,
  endStrong,
  memberConnected,
  proxyLost,
  requestStrong,
  retry,
  strongInNewEpoch,
  strongTimer,
} from './proposer'
import { carried, endMove, isTooEarly, renew, settleEnded, startMove } from './reconfigure'
import { changedData } from './round'
import type { Ended, StrongContext, StrongSettings, WithStrong } from './state'
import { strongWith } from './state'

type StrongTimer =
  | RunTimer
  | readonly ['strong', 'queue', key: string]
  | readonly ['strong', 'relays' | 'move' | 'renew']

/**
 * Makes the part.
 *
 * @param groups the fields of each register.
 * @throws InvariantError `argument` when a key is too long, ill-formed, or that of the members.
 */
export function agreedPart(
  settings: StrongSettings,
  groups: Groups,
): Part<WithStrong, StrongMessage, StrongRequest, StrongTimer> {
  const wrong = settings.keys.find(key => key === membersKey || key.length > 256 || !isWellFormed(key))
  invariant(
    wrong === undefined,
    'argument',
    () =>
      `Node: a strong field name must be well-formed, at most 256 characters, and not "${membersKey}", got ${show(wrong)}.`,
  )
  return {
    name: 'strong',
    requests: ['read', 'update'],
    initial: { strong: emptyStrong() },
    codec: strongCodec,
    start: (context, event) => loadAcceptors(context, settings, event),
    request(context, event) {
      if (event.request.kind === 'members' || !isHiddenRequest(context, groups, event.request.key, event))
        requestStrong(context, settings, event)
    },
    cancel: endStrong,
    message(context, from, message) {
      if (!('key' in message)) recordAnswer(context, from, message.name)
      if ('key' in message && hiddenFor(context, from).length > 0 && !isRepeatedChange(context, message)) {
        if (isHiddenAsk(context, groups, from, message)) return
        if (deniesHidden(context, from, message, context.strong.acceptors.get(message.key)?.value)) return
      }
      if (servesClient(context, settings, from, message)) return
      if (!isTooEarly(context, settings, message)) receiveFromMember(context, settings, from, message)
    },
    timer(context, timer) {
      if (timer[1] === 'run') strongTimer(context, timer)
      else if (timer[1] === 'queue') lookAtQueue(context, timer[2])
      else if (timer[1] === 'relays') lookAtRelays(context)
      else if (timer[1] === 'renew' && context.members.next === undefined) renew(context)
      else startMove(context, settings, [])
    },
    connected(context, event) {
      recordConnected(context, event)
      memberConnected(context, event.peer)
      if (hiddenFor(context, event.peer).length > 0) leaveQueues(context, event.peer)
    },
    disconnected(context, peer) {
      recordDisconnected(context, peer)
      leaveQueues(context, peer)
      proxyLost(context, peer)
    },
    votesLost(context) {
      const lost = dropDamaged(context, 'strong/', context.strong.lost)
      context.strong = strongWith(context.strong, { lost, hints: new Map() })
      for (const run of context.strong.running) retry(context, run)
    },
    epochChanged: strongInNewEpoch,
    epochEntered(context) {
      const { move } = context.strong
      if (move !== undefined && move.epoch < context.members.epoch) endMove(context)
    },
    followUp: context => followUp(context, settings),
    hasChanged(before, after, key) {
      const [old, now] = [before, after].map(({ strong }) => strong?.acceptors.get(key)?.value?.value)
      return old !== now && changedData(old, now).length > 0
    },
    bytes({ strong }) {
      let bytes = 0
      for (const acceptor of strong.acceptors.values()) bytes += sizeOfPart(acceptor)
      return bytes
    },
  }
}

function followUp(context: StrongContext, settings: StrongSettings): boolean {
  const { strong, voting } = context
  if (strong.ended.length > 0) {
    context.strong = strongWith(strong, { ended: strong.ended.slice(1) })
    settleEnded(context, settings, strong.ended[0] as Ended)
  } else if (voting.transferred.length > 0) {
    context.voting = votingWith(voting, { transferred: voting.transferred.slice(1) })
    carried(context, voting.transferred[0] as string)
  } else return false
  return true
}
