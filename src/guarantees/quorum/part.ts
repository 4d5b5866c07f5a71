/**
 * The node's part for quorum fields. It routes requests, messages and timers to the coordinator and the replica.
 *
 * docs/internals/node.md#quorum-data has the terms.
 */

import { invariant, show } from '../../core/base/error'
import { failed } from '../../core/base/outcome'
import { emptyChamp } from '../../core/collections/champ'
import { eachDifference } from '../../core/collections/champ-diff'
import { membersKey } from '../../protocol/base/members'
import { note } from '../../protocol/kernel/effects'
import type { Part } from '../../protocol/kernel/part'
import { cachedHeapSize } from '../../protocol/replicated/memory-limits'
import { heldLimits, type NodeOptions } from '../../protocol/state/node-state'
import { isSameAsk } from '../../protocol/wire/formats'
import type { Quorum } from '../../schema/fields/quorum'
import type { AnyCrdt } from '../../types/contract'
import { typeConflict } from '../membership/field-types'
import { closeRequest } from '../membership/in-transit'
import { numberMark } from '../membership/numbered-records'
import {
  answeredRun,
  deny,
  denyHiddenAsk,
  isHiddenFrom,
  isHiddenFromSelf,
  isVoter,
  type RunTimer,
  refuseHiddenRequest,
  runOf,
  sendRefusal,
} from '../membership/operations'
import { sweepPins } from '../membership/pins'
import { forgetTiming, recordDisconnected } from '../membership/round-trips'
import { receiveInWindow, sendHeld } from '../membership/send-window'
import { dropFormerMembers } from './cache'
import { type CopyAsk, type QuorumMessage, quorumCodec } from './codec'
import {
  begin,
  beginInternal,
  cancelQuorum,
  extendRound,
  finish,
  removeRun,
  repeatRequestsTo,
  requestQuorum,
  sendWaitingReads,
  step,
} from './coordinator'
import { copiesOf } from './copy'
import { fieldOf } from './hosted'
import { checkRequest } from './proxy'
import {
  answerRequest,
  dropDamagedCopies,
  forgetAnswers,
  isAnswered,
  isOtherType,
  loadCopies,
  type QuorumSettings,
  reportRejectedCopy,
  tryPeerCopy,
} from './replica'
import { readResponse, receiveChanges } from './rounds'
import {
  copyAt,
  emptyQuorumData,
  type QuorumContext,
  type QuorumProxyWork,
  type QuorumRequest,
  type QuorumRun,
  setQuorum,
  type WithQuorum,
} from './state'

/**
 * Makes the part for these fields.
 *
 * @throws InvariantError `argument` when a field has the key of the members, or of a strong register.
 */
export function quorumPart(
  fields: { readonly [key: string]: Quorum<AnyCrdt> },
  { sync, limits, changeFilter, groups = {} }: NodeOptions,
  operationsMax: number,
): Part<WithQuorum, QuorumMessage, QuorumRequest, RunTimer | readonly ['quorum', 'pins']> {
  const keys = Object.keys(fields)
  const twice = keys.find(key => key === membersKey || Object.hasOwn(groups, key))
  invariant(twice === undefined, 'argument', () => {
    return (
      `Node: the key ${show(twice)} of a quorum field is already used by the members or a strong field. ` +
      'Rename the field.'
    )
  })
  invariant(!keys.some(key => key.startsWith(numberMark)), 'argument', () => {
    return `Node: the key of a quorum field cannot start with ${show(numberMark)}. Rename the field.`
  })
  const data = new Map(
    Object.entries(fields).map(([key, declared]) => [key, { declared, copies: copiesOf(declared.type) }]),
  )
  const { fieldBytesMax } = heldLimits(limits)
  const settings: QuorumSettings = { data, operationsMax, limits: sync?.limits ?? {}, fieldBytesMax, changeFilter }
  return {
    name: 'quorum',
    requests: ['quorum'],
    initial: { quorum: emptyQuorumData() },
    codec: quorumCodec,
    start: (context, event) => loadCopies(context, settings, event),
    request(context, event) {
      const { key } = event.request
      if (isHiddenFromSelf(context, groups, key)) refuseHiddenRequest(context, groups, key, event)
      else requestQuorum(context, settings, event)
    },
    cancel: (context, id) => cancelQuorum(context, settings, id),
    message(context, from, message) {
      if ('key' in message && isHiddenFrom(context, groups, from, message.key))
        denyHiddenAsk(context, groups, from, message)
      else receiveQuorum(context, settings, from, message)
      sendHeld(context, from)
      sendWaitingReads(context, data, from)
    },
    connected(context, { peer }) {
      forgetAnswers(context, peer)
      forgetTiming(context, peer)
      repeatRequestsTo(context, peer)
    },
    disconnected(context, peer) {
      forgetAnswers(context, peer)
      recordDisconnected(context, peer)
    },
    timer(context, timer) {
      if (timer[1] === 'run') quorumTimer(context, settings, timer)
      else setQuorum(context, { pins: sweepPins(context, 'quorum', context.quorum.pins) })
    },
    epochChanged(context) {
      for (const [key, { declared }] of [...data, ...context.quorum.hosted])
        dropFormerMembers(context, key, declared.type)
      // Aborted rounds restart among the new members.
      for (const run of context.quorum.running)
        if (run.epoch < context.members.epoch) step(context, data, run, { kind: 'abort', ...context.moment })
    },
    votesLost(context) {
      dropDamagedCopies(context)
      readAgain(context, settings)
    },
    transfers: {
      keys,
      held(state) {
        const { hosted, lost } = state.quorum
        return [...keys, ...hosted.keys()].filter(key => copyAt(state, key)).concat(lost)
      },
      start(context, key) {
        if (context.quorum.running.some(each => each.key === key && each.work.kind === 'transfer')) return
        // It bypasses the queue, because running operations may be waiting for the new members.
        beginInternal(context, data, key, { kind: 'transfer' })
      },
    },
    changedKeys({ quorum }, after) {
      const keys: string[] = []
      eachDifference(quorum?.replica.copies ?? emptyChamp(), after.quorum.replica.copies, key => keys.push(`${key}`))
      return keys
    },
    bytes: ({ quorum }) => cachedHeapSize(quorum.replica.copies),
  }
}

/** Handles a message, which may come from this node itself. */
function receiveQuorum(context: QuorumContext, settings: QuorumSettings, from: string, message: QuorumMessage): void {
  if (message.kind === 'read' || message.kind === 'write' || message.kind === 'repair') {
    receiveRequest(context, settings, from, message)
    return
  }
  const { name } = message
  closeRequest(context, from, name)
  if (isVoter(context, from)) receiveInWindow(context, from, name)
  const run = answeredRun(context, context.quorum.running, name)
  if (run !== undefined) receiveResponse(context, settings, from, run, message)
  else if (message.kind === 'changes') {
    // Late answers are cached too. Otherwise a member that always answers last would send more changes with each read.
    const received = tryPeerCopy(context, from, () => receiveChanges(context, settings, from, message, true))
    if (received?.kind === 'reset') readFieldAgain(context, settings, message.key)
  }
}

function receiveRequest(context: QuorumContext, settings: QuorumSettings, from: string, ask: CopyAsk): void {
  if (ask.kind === 'read' && isAnswered(context, from, ask)) return
  const verdict = checkRequest(context, settings, from, ask)
  switch (verdict.kind) {
    case 'answer':
      answerRequest(context, settings, from, ask)
      return
    case 'read first':
      readForClient(context, settings, ask.key, verdict.work)
      return
    case 'refuse':
      reportRejectedCopy(context, from, ask, 'It has a forged change.')
      sendRefusal(context, from, 'quorum', ask.name)
      return
    case 'deny':
      note(context, 'quorum change rejected')
      reportRejectedCopy(context, from, ask, verdict.reason)
      deny(context, from, 'quorum', ask.name, verdict.reason)
      return
  }
}

function receiveResponse(
  context: QuorumContext,
  settings: QuorumSettings,
  from: string,
  run: QuorumRun,
  message: Exclude<QuorumMessage, CopyAsk>,
): void {
  const { data } = settings
  // A denied read repair does not end the read, because members verify such values themselves (`proxy.ts`).
  const isRepair = run.made === undefined && run.state.phase === 'store'
  if (message.kind === 'denied' && run.work.kind === 'quorum' && !isRepair && isVoter(context, from)) {
    denied(context, settings, run, message.reason)
    return
  }
  let next = run
  const response = tryPeerCopy(context, from, () => {
    try {
      return readResponse(context, settings, from, run, message)
    } catch (error) {
      const field = { name: run.key, type: fieldOf(context, data, run.key).declared.type }
      if (isOtherType(error)) next = { ...run, conflict: typeConflict(field, `it has another type on ${from}`) }
      throw error
    }
  }) ?? { kind: 'refused' }
  const event = { from, call: message.name.call, ...context.moment }
  switch (response.kind) {
    case 'answer':
      tryPeerCopy(context, from, () => step(context, data, run, { kind: 'answer', answer: response.answer, ...event }))
      return
    case 'refused':
      step(context, data, next, { kind: 'failure', isCertain: true, ...event })
      return
    case 'outdated':
      note(context, 'outdated changes dropped')
      return
    case 'reset':
      readFieldAgain(context, settings, run.key)
      return
  }
}

/** Reads on behalf of a client. A client runs one operation per field, so a new request replaces its earlier one. */
function readForClient(
  context: QuorumContext,
  { data, operationsMax }: QuorumSettings,
  key: string,
  work: QuorumProxyWork,
): void {
  const { running } = context.quorum
  const previous = running.find(each => each.key === key && each.work.kind === 'proxy' && each.work.from === work.from)
  if (previous !== undefined && isSameAsk((previous.work as QuorumProxyWork).name, work.name)) return
  if (previous !== undefined) removeRun(context, previous)
  if (running.length < operationsMax) beginInternal(context, data, key, work)
}

/**
 * All members have the same rules, so one rejection ends the change. It is `unknown` if another member has stored it.
 */
function denied(context: QuorumContext, { data }: QuorumSettings, run: QuorumRun, reason: string): void {
  const mayHold = run.mayHold || run.state.slots.some(({ state }) => state === 'yes')
  removeRun(context, run)
  finish(context, data, { ...run, mayHold }, failed(reason))
}

/** Restarts the reads of one key or of all keys, because the answers that they have counted are no longer valid. */
function readAgain(context: QuorumContext, settings: QuorumSettings, key?: string): void {
  for (const run of context.quorum.running)
    if (run.made === undefined && (key === undefined || run.key === key))
      quorumTimer(context, settings, ['quorum', 'run', run.attempt, 'pause'])
}

function readFieldAgain(context: QuorumContext, settings: QuorumSettings, key: string): void {
  note(context, 'quorum cache reset')
  readAgain(context, settings, key)
}

/** The timer may belong to a round that has ended. */
function quorumTimer(context: QuorumContext, { data }: QuorumSettings, [, , attempt, timer]: RunTimer): void {
  const run = runOf(context.quorum.running, attempt)
  if (run === undefined) return
  if (timer === 'again') extendRound(context, run)
  if (timer !== 'pause') {
    step(context, data, run, { kind: 'timer', timer, ...context.moment })
    return
  }
  removeRun(context, run)
  // A transfer copies a field to new members. If the member list has changed again, another member has completed it.
  if (run.work.kind !== 'transfer' || run.epoch === context.members.epoch) begin(context, data, run)
}
