/**
 * The node's part for strong fields and for changes of the members. It routes requests, messages and timers.
 *
 * docs/internals/node.md#strong-data has the terms and the folders.
 */

import { invariant, show } from '../../core/base/error'
import { eachChange, orderedMap } from '../../core/collections/ordered-map'
import { membersKey } from '../../protocol/base/members'
import { partFor, reply } from '../../protocol/kernel/effects'
import type { Part } from '../../protocol/kernel/part'
import { cachedHeapSize } from '../../protocol/replicated/memory-limits'
import { type Groups, hiddenFor } from '../../protocol/state/partial-state'
import { closeRequest } from '../membership/in-transit'
import { hasVote, isHiddenFromSelf, type RunTimer, refuseHiddenRequest, setVoting } from '../membership/operations'
import { forgetTiming, recordDisconnected } from '../membership/round-trips'
import { receiveInWindow, sendHeld } from '../membership/send-window'
import { isValidKey } from './consensus/acceptor'
import { adaptToEarlierReleases } from './consensus/earlier-releases'
import {
  cancelStrong,
  memberConnected,
  proxyLost,
  requestStrong,
  retry,
  strongInNewEpoch,
  strongTimer,
} from './consensus/proposer'
import { receiveStrong } from './consensus/responses'
import { votePrefix } from './consensus/vote-records'
import { replyTo } from './consensus/work'
import type { Member } from './member'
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
  type Ended,
  emptyStrong,
  isFieldRequest,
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

export interface PartSettings extends StrongSettings {
  /** Throws while that code is not loaded. */
  readonly member: () => Member
}

/**
 * Makes the part.
 *
 * @param groups the fields of each register.
 * @throws InvariantError `argument` when a key is too long, ill-formed, or that of the members.
 */
export function agreedPart(
  settings: PartSettings,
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
    start(context, event) {
      const hasVotes = [...event.records.keys(), ...event.damaged].some(key => key.startsWith(votePrefix))
      if (hasVotes) settings.member().loadAcceptors(context, settings, event)
    },
    request(context, event) {
      const { request } = event
      // A deadline ends an operation synchronously, so the code for its end must be there before it begins.
      if (request.kind === 'members') settings.member()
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
      else if (kind === 'queue') settings.member().checkQueue(context, target)
      else if (kind === 'rows') settings.rowServer().checkRows(context, settings, target)
      else if (kind === 'call') callTimer(context, settings, target)
      else if (kind === 'forwarded') settings.member().checkForwarded(context)
      else if (kind === 'renew' && context.members.next === undefined) settings.member().renew(context)
      else settings.member().startTransfers(context, settings, [])
    },
    connected(context, event) {
      const { peer } = event
      forgetTiming(context, peer)
      memberConnected(context, peer)
      findMembers(context, peer)
      if (event.denied?.length) dropCopies(context)
      if (hiddenFor(context, peer).length > 0) memberOf(context, settings)?.leaveQueues(context, peer)
      if (!context.rowGuard && settings.fields.some(({ name }) => event.readers?.has(name)))
        partFor(context, selectionsPart)?.connected?.(context, event)
    },
    disconnected(context, peer, isRenewed) {
      recordDisconnected(context, peer)
      findMembers(context, peer)
      const member = memberOf(context, settings)
      // A client does not repeat its requests when only its permissions are new.
      if (!isRenewed) member?.leaveRows(context, settings, peer)
      member?.leaveQueues(context, peer)
      proxyLost(context, peer)
    },
    votesLost(context) {
      settings.member().dropLostVotes(context)
      setStrong(context, { hints: orderedMap() })
      for (const run of context.strong.running) retry(context, run)
    },
    epochChanged: strongInNewEpoch,
    epochEntered(context) {
      findMembers(context)
      memberOf(context, settings)?.endReconfiguration(context)
    },
    followUp: context => followUp(context, settings),
    afterEvent(context, before) {
      adaptToEarlierReleases(context, settings)
      memberOf(context, settings)?.shortenSent(context, before as Partial<WithStrong>)
    },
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

/**
 * Returns the code of a member, or undefined on a store that has no vote, and nothing left from having one.
 *
 * Each step ends with this call. So the step that gives this store a vote waits for the code, and local changes,
 * writes and deadlines find it loaded.
 */
function memberOf(context: StrongContext, settings: PartSettings): Member | undefined {
  const { acceptors, queues, forwarded, rows, move } = context.strong
  const hasState = acceptors.size + queues.size + forwarded.size + rows.queues.size > 0 || move !== undefined
  return hasState || context.isRemoved || hasVote(context) ? settings.member() : undefined
}

function receive(
  context: StrongContext,
  settings: PartSettings,
  groups: Groups,
  from: string,
  message: StrongMessage,
): void {
  if (isForCall(context, message)) receiveForCall(context, settings, from, message)
  else if ('key' in message || memberOf(context, settings))
    settings.member().receive(context, settings, groups, from, message)
  else {
    receiveInWindow(context, from, message.name)
    receiveStrong(context, from, message)
  }
}

function settle(context: StrongContext, settings: PartSettings, ended: Ended): void {
  const { run, outcome } = ended
  if (isFieldRequest(run.work) && !memberOf(context, settings)) reply(context, run.id, replyTo(run, outcome))
  else settings.member().settleEnded(context, settings, ended)
}

function followUp(context: StrongContext, settings: PartSettings): boolean {
  const { strong, voting } = context
  if (strong.ended.length > 0) {
    setStrong(context, { ended: strong.ended.slice(1) })
    settle(context, settings, strong.ended[0] as Ended)
  } else if (voting.transferred.length > 0) {
    setVoting(context, { transferred: voting.transferred.slice(1) })
    memberOf(context, settings)?.carried(context, voting.transferred[0] as string)
  } else return false
  return true
}
