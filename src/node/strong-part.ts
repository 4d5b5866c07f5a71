/**
 * The part that agrees on strong data, and on changes of the members.
 */

import { invariant, show } from '../base/error'
import { isWellFormed } from '../clock/replica-id'
import { membersKey } from './members'
import type { RunTimer } from './operations'
import { isHiddenAsk, isHiddenRequest } from './operations'
import type { Part } from './part'
import type { Groups } from './partial-state'
import { hiddenFor } from './partial-state'
import { sizeOfPart } from './size'
import { emptyStrong, endStrong, proxyLost, requestStrong, strongInNewEpoch, strongTimer } from './strong'
import { loadAcceptors } from './strong-acceptor'
import { servesClient } from './strong-client'
import { strongCodec } from './strong-codec'
import type { StrongMessage, StrongRequest } from './strong-message'
import { carried, endMove, isTooEarly, settleEnded, startMove } from './strong-move'
import { hearMember, leaveQueues, lookAtQueue } from './strong-queue'
import { lookAtRelays } from './strong-relay'
import type { Ended, StrongContext, StrongParts, WithStrong } from './strong-state'
import { strongWith } from './strong-state'
import { votingWith } from './turn'

type StrongTimer = RunTimer | readonly ['strong', 'queue', key: string] | readonly ['strong', 'relays' | 'move']

/**
 * Makes the part.
 *
 * @param groups the fields of each register.
 * @throws InvariantError `argument` when a key is too long, ill-formed, or that of the members.
 */
export function agreedPart(
  parts: StrongParts,
  groups: Groups,
): Part<WithStrong, StrongMessage, StrongRequest, StrongTimer> {
  const wrong = parts.keys.find(key => key === membersKey || key.length > 256 || !isWellFormed(key))
  invariant(
    wrong === undefined,
    'argument',
    () => `Node: a strong key has at most 256 well-formed units and is not "${membersKey}", got ${show(wrong)}.`,
  )
  return {
    name: 'strong',
    requests: ['read', 'update'],
    initial: { strong: emptyStrong() },
    codec: strongCodec,
    start: loadAcceptors,
    request(turn, event) {
      if (event.request.kind === 'members' || !isHiddenRequest(turn, groups, event.request.key, event))
        requestStrong(turn, parts, event)
    },
    cancel: endStrong,
    message(turn, from, message) {
      if (isHiddenAsk(turn, groups, from, message) || servesClient(turn, parts, from, message)) return
      if (!isTooEarly(turn, parts, message)) hearMember(turn, parts, from, message)
    },
    timer(turn, timer) {
      if (timer[1] === 'run') strongTimer(turn, timer)
      else if (timer[1] === 'queue') lookAtQueue(turn, timer[2])
      else if (timer[1] === 'relays') lookAtRelays(turn)
      else startMove(turn, parts, [])
    },
    connected(turn, { peer }) {
      if (hiddenFor(turn, peer).length > 0) leaveQueues(turn, peer)
    },
    disconnected(turn, peer) {
      leaveQueues(turn, peer)
      proxyLost(turn, peer)
    },
    epochChanged: strongInNewEpoch,
    epochEntered(turn) {
      const { move } = turn.strong
      if (move !== undefined && move.epoch < turn.members.epoch) endMove(turn)
    },
    followUp: turn => followUp(turn, parts),
    bytes({ strong }) {
      let bytes = 0
      for (const acceptor of strong.acceptors.values()) bytes += sizeOfPart(acceptor)
      return bytes
    },
  }
}

function followUp(turn: StrongContext, parts: StrongParts): boolean {
  const { strong, voting } = turn
  if (strong.ended.length > 0) {
    turn.strong = strongWith(strong, { ended: strong.ended.slice(1) })
    settleEnded(turn, parts, strong.ended[0] as Ended)
  } else if (voting.transferred.length > 0) {
    turn.voting = votingWith(voting, { transferred: voting.transferred.slice(1) })
    carried(turn, voting.transferred[0] as string)
  } else return false
  return true
}
