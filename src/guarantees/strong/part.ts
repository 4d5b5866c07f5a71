/**
 * The node's part for strong fields and for changes of the members. It routes requests, messages and timers.
 *
 * docs/internals/node.md#strong-data has the terms and the folders.
 */

import { invariant, show } from '../../core/base/error'
import { eachChange, orderedMap } from '../../core/collections/ordered-map'
import { membersKey } from '../../protocol/base/members'
import { partFor } from '../../protocol/kernel/effects'
import type { Part } from '../../protocol/kernel/part'
import { cachedHeapSize } from '../../protocol/replicated/memory-limits'
import { type Groups, hiddenFor } from '../../protocol/state/partial-state'
import { closeRequest } from '../membership/in-transit'
import {
  denyHiddenAsk,
  isHiddenFrom,
  isHiddenFromSelf,
  type RunTimer,
  refuseHiddenRequest,
  setVoting,
} from '../membership/operations'
import { forgetTiming, recordDisconnected } from '../membership/round-trips'
import { receiveInWindow, sendHeld } from '../membership/send-window'
import { checkQueue, leaveQueues, receiveFromMember } from './clients/client-queue'
import { routeMessage } from './clients/clients'
import { checkForwarded } from './clients/forward'
import { denyHiddenData, hasHiddenData, isRepeatedChange } from './clients/permissions'
import { dropLostVotes, isValidKey, loadAcceptors } from './consensus/acceptor'
import { isTooLate, refuseOverloaded } from './consensus/deadlines'
import {
  cancelStrong,
  memberConnected,
  proxyLost,
  requestStrong,
  retry,
  strongInNewEpoch,
  strongTimer,
} from './consensus/proposer'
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
import { memoryOf, type StrongAcceptor, selectionsPart } from './register/register-value'
import { changedData } from './register/state-diff'
import { dropCopies } from './rows/row-cache'
import {
  callTimer,
  cancelCall,
  findMembers,
  isForCall,
  isRowRequest,
  receiveForCall,
  requestRows,
} from './rows/row-client'
import type { WithRowGuard } from './rows/row-server'
import {
  acceptedValue,
  type Ended,
  emptyStrong,
  type StrongContext,
  type StrongSettings,
  setStrong,
  type WithStrong,
} from './state/strong-state'
import { strongCodec } from './wire/message-codec'
import type { StrongMessage, StrongRequest } from './wire/messages'

type StrongTimer =
  | RunTimer
  | readonly ['strong', 'queue' | 'rows', key: string]
  | readonly ['strong', 'call', attempt: number]
  | readonly ['strong', 'forwarded' | 'move' | 'renew']

/**
 * Makes the part.
 *
 * @param groups the fields of each register.
 * @throws InvariantError `argument` when a key is too long, ill-formed, or that of the members.
 */
export function agreedPart(
  settings: StrongSettings,
  groups: Groups,
): Part<WithStrong & WithRowGuard, StrongMessage, StrongRequest, StrongTimer> {
  const wrong = settings.keys.find(key => key === membersKey || !isValidKey(key))
  invariant(
    wrong === undefined,
    'argument',
    () =>
      'Node: a strong field name must be well-formed, ' +
      `at most 256 characters, and not "${membersKey}", got ${show(wrong)}.`,
  )
  return {
    name: 'strong',
    requests: ['read', 'update'],
    initial: { strong: emptyStrong() },
    codec: strongCodec,
    start: (context, event) => loadAcceptors(context, settings, event),
    request(context, event) {
      const { request } = event
      if (request.kind !== 'members' && isHiddenFromSelf(context, groups, request.key))
        refuseHiddenRequest(context, groups, request.key, event)
      else if (isRowRequest(context, event)) requestRows(context, settings, event)
      else requestStrong(context, settings, event)
    },
    cancel: (context, id) => cancelCall(context, settings, id) ?? cancelStrong(context, id),
    message(context, from, received) {
      const isAnswer = received.kind === 'short promise' || !('key' in received || received.kind === 'queued')
      if (isAnswer) closeRequest(context, from, received.name)
      receive(context, settings, groups, from, received)
      sendHeld(context, from)
    },
    timer(context, [, kind, target]) {
      if (kind === 'run') strongTimer(context, target)
      else if (kind === 'queue') checkQueue(context, target)
      else if (kind === 'rows') settings.rowServer().checkRows(context, settings, target)
      else if (kind === 'call') callTimer(context, settings, target)
      else if (kind === 'forwarded') checkForwarded(context)
      else if (kind === 'renew' && context.members.next === undefined) renew(context)
      else startTransfers(context, settings, [])
    },
    connected(context, event) {
      const { peer } = event
      forgetTiming(context, peer)
      memberConnected(context, peer)
      findMembers(context, peer)
      if (event.denied?.length) dropCopies(context)
      if (hiddenFor(context, peer).length > 0) leaveQueues(context, peer)
      if (!context.rowGuard && settings.fields.some(({ name }) => event.readers?.has(name)))
        partFor(context, selectionsPart)?.connected?.(context, event)
    },
    disconnected(context, peer, isRenewed) {
      recordDisconnected(context, peer)
      findMembers(context, peer)
      // A client does not repeat its requests when only its permissions are new.
      if (!isRenewed) leaveRows(context, settings, peer)
      leaveQueues(context, peer)
      proxyLost(context, peer)
    },
    votesLost(context) {
      dropLostVotes(context)
      setStrong(context, { hints: orderedMap() })
      for (const run of context.strong.running) retry(context, run)
    },
    epochChanged: strongInNewEpoch,
    epochEntered(context) {
      findMembers(context)
      endReconfiguration(context)
    },
    followUp: context => followUp(context, settings),
    afterEvent: (context, before) => shortenSent(context, settings, before as Partial<WithStrong>),
    changedKeys(before, after) {
      const keys: string[] = []
      eachChange(before.strong?.acceptors ?? orderedMap<StrongAcceptor>(), after.strong.acceptors, (key, ...both) => {
        const [old, now] = both.map(acceptor => acceptor?.value?.value)
        if (old !== now && changedData(old, now).length > 0) keys.push(key)
      })
      return keys
    },
    bytes({ strong }) {
      let bytes = 0
      for (const { value } of strong.acceptors.values())
        if (value) bytes += cachedHeapSize(value.rows) + memoryOf(value.value)
      return bytes
    },
  }
}

function receive(
  context: StrongContext,
  settings: StrongSettings,
  groups: Groups,
  from: string,
  received: StrongMessage,
): void {
  if (isForCall(context, received)) {
    receiveForCall(context, settings, from, received)
    return
  }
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

function followUp(context: StrongContext, settings: StrongSettings): boolean {
  const { strong, voting } = context
  if (strong.ended.length > 0) {
    setStrong(context, { ended: strong.ended.slice(1) })
    settleEnded(context, settings, strong.ended[0] as Ended)
  } else if (voting.transferred.length > 0) {
    setVoting(context, { transferred: voting.transferred.slice(1) })
    carried(context, voting.transferred[0] as string)
  } else return false
  return true
}
