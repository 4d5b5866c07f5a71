/**
 * Shortens the messages between members whose register holds a log. They are completed on arrival, so CASPaxos sees
 * whole states only.
 *
 * An accept names the ballot whose state it extends. A member with another state answers `lacks`, and receives the
 * patches that it is missing. `earlier-releases.ts` converts the messages for release 0.1.
 */

import { isBytes, sameBytes } from '../../../codec/byte-values'
import { note, send } from '../../../protocol/kernel/effects'
import type { NodeEffect } from '../../../protocol/kernel/node-event'
import { ballotOf, isBelow, isSameBallot, noBallot } from '../../../quorum/protocols/acceptor'
import type { CasEvent } from '../../../quorum/protocols/cas-operation'
import { type CasState, emptyCasState } from '../../../quorum/protocols/cas-state'
import { closeRequest, isInTransit, openRequest } from '../../membership/in-transit'
import { hasVote, isVoter, reconcileEpochs, runOf } from '../../membership/operations'
import { dropHeld } from '../../membership/send-window'
import { LogTail, RowLog, withOwnIds } from '../../row-log/row-log'
import { encodedField, isReadable, versionsKnownTo, withEntry, withShortLogs } from '../register/field-data'
import { entryIn, hasLogs, layoutEntry, type RegisterValue, type StrongAcceptor } from '../register/register-value'
import { diffOf, idsIn, withDiffs } from '../register/state-diff'
import {
  acceptedValue,
  acceptorOf,
  type MemberPromise,
  type RunningOperation,
  type StrongContext,
  type StrongSettings,
  setRows,
  type WithStrong,
} from '../state/strong-state'
import {
  answerMessage,
  type Holdings,
  type StrongAnswer,
  type StrongMessage,
  stateIn,
  topicOf,
  withValue,
} from '../wire/messages'
import { isEarlierRelease } from './earlier-releases'
import { stopHoldingBack } from './retries'

export type State = CasState<RegisterValue>
export type Of<Kind extends StrongMessage['kind']> = Extract<StrongMessage, { readonly kind: Kind }>

/** Returns a promise that omits what the proposer already holds. */
export function shortPromise(
  { key, name }: Of<'ask'>,
  { accepted, value }: Extract<StrongAnswer, { readonly kind: 'promised' }>,
  holds: Holdings,
): StrongMessage | undefined {
  if (value === undefined) return undefined
  const isShared = isSameBallot(accepted, holds.accepted)
  const diff = diffOf(isShared ? value : undefined, value, holds.ids)
  return { to: 'strong', kind: 'short promise', key, name, accepted, base: isShared ? accepted : noBallot, diff }
}

/** Shortens the requests that a member sends in a step, for the receivers that can complete them. */
export function shortenSent(context: StrongContext, before: Partial<WithStrong>): void {
  const { effects } = context
  for (let at = 0; at < effects.length; at++) {
    const effect = effects[at] as NodeEffect
    if (effect.kind !== 'send' || effect.message.to !== 'strong') continue
    const message = effect.message as StrongMessage
    if (message.kind !== 'ask' || !hasVote(context) || isEarlierRelease(context, effect.to)) continue
    const sent = shortAsk(message, promiseOf(context, effect.to, message) ?? before.strong?.acceptors.get(message.key))
    if (sent !== message) effects[at] = { kind: 'send', to: effect.to, message: sent }
  }
}

/** Returns an operation's promises after an event. */
export function promisesAfter(
  { promises, state }: RunningOperation,
  event: CasEvent<RegisterValue>,
): readonly MemberPromise[] {
  if (event.kind !== 'answer' || event.answer.kind !== 'promised' || event.call !== state.round.call) return promises
  const { from, call, answer } = event
  return [
    ...promises.filter(each => each.call === call && each.from !== from),
    { from, call, accepted: answer.accepted, value: answer.value },
  ]
}

/**
 * Returns the state on which to base an accept: the one in its receiver's promise, or else in another member's.
 *
 * After a conflict, this member's own state is one that the other members have refused. Repeating the accept would
 * cost a round trip, during which a rival prepares again.
 */
function promiseOf({ strong, self }: StrongContext, to: string, { name, ask }: Of<'ask'>): MemberPromise | undefined {
  const promises = ask.kind === 'accept' ? runOf(strong.running, name.attempt)?.promises : undefined
  return promises?.find(({ from }) => from === to) ?? promises?.find(({ from }) => from !== self)
}

/** @param base the state that the receiver has most likely accepted. For a prepare, it is the sender's own. */
function shortAsk(message: Of<'ask'>, base: Pick<StrongAcceptor, 'accepted' | 'value'> | undefined): StrongMessage {
  const { epoch, key, name, ask } = message
  const { accepted = noBallot, value: state } = base ?? {}
  if (!hasLogs(ask.kind === 'accept' ? ask.value.value : state?.value)) return message
  const { ballot } = ask
  if (ask.kind === 'prepare')
    return {
      to: 'strong',
      kind: 'short prepare',
      epoch,
      key,
      name,
      ballot,
      holds: { accepted, ids: idsIn(state?.value) },
    }
  const diff = diffOf(state, ask.value)
  return { to: 'strong', kind: 'short accept', epoch, key, name, ballot, next: ask.next, base: accepted, diff }
}

/** Returns a message with its whole state. Returns undefined if it was handled here, or cannot be completed. */
export function completeMessage(
  context: StrongContext,
  settings: StrongSettings,
  from: string,
  message: StrongMessage,
): StrongMessage | undefined {
  const isMember = isVoter(context, from)
  switch (message.kind) {
    case 'short prepare':
    case 'short accept':
      if (message.epoch !== context.members.epoch) {
        reconcileEpochs(context, from, message.epoch)
        return undefined
      }
      return isMember ? completeAsk(context, settings, from, message) : undefined
    case 'short promise': {
      const { name, accepted } = message
      const value = isMember ? completeState(context, settings, message) : undefined
      return value && answerMessage(name, { kind: 'promised', accepted, value })
    }
    case 'lacks':
      if (isMember) catchUp(context, from, message)
      return undefined
    default:
      return withKnownLogs(context, settings, from, message)
  }
}

function completeAsk(
  context: StrongContext,
  settings: StrongSettings,
  from: string,
  message: Of<'short prepare' | 'short accept'>,
): StrongMessage | undefined {
  const { epoch, key, name, ballot } = message
  const whole = { to: 'strong', kind: 'ask', epoch, key, name } as const
  if (message.kind === 'short prepare') return { ...whole, ask: { kind: 'prepare', ballot }, holds: message.holds }
  const own = acceptorOf(context, key)
  // The acceptor does not look at the state of a ballot that it has accepted already, or that it refuses.
  const isUnread = own !== undefined && (isSameBallot(ballot, own.accepted) || isBelow(ballot, own.promised))
  const value = isUnread ? (own.value ?? emptyCasState<RegisterValue>()) : completeState(context, settings, message)
  const { next } = message
  if (value !== undefined) return { ...whole, ask: { kind: 'accept', ballot, value, ...(next && { next }) } }
  note(context, 'member lacks the state that an accept extends')
  stopHoldingBack(context, key)
  // An accept without a base already had only the ends of the logs. An empty list now requests the whole logs.
  const ids = isSameBallot(message.base, noBallot) ? [] : idsIn(own?.value?.value)
  send<StrongMessage>(context, from, { to: 'strong', kind: 'lacks', key, name, ballot, ids })
  return undefined
}

function completeState(
  context: StrongContext,
  { fields }: StrongSettings,
  { kind, key, base, diff }: Of<'short accept' | 'short promise'>,
): State | undefined {
  const own = acceptorOf(context, key)
  const hasBase = !isSameBallot(base, noBallot)
  if (hasBase && !isSameBallot(base, own?.accepted ?? noBallot)) return undefined
  const state = withDiffs(hasBase ? own?.value : undefined, [diff], own?.value?.value)
  const hasGrown = Object.values(diff.value ?? {}).some(entry => entry instanceof LogTail && entry.patches.length > 0)
  if (state?.value === undefined || !hasGrown) return state
  const value = withShortLogs(fields, state.value, versionsKnownTo(context))
  if (value !== undefined) return { ...state, value }
  // Only an accept can be answered with `lacks`.
  return kind === 'short promise' ? state : undefined
}

/**
 * Sends this member's latest accept to a member that could not apply one. That includes a round that has ended without
 * that member, or it would lack every later state, too.
 */
function catchUp(context: StrongContext, to: string, { key, name: asked, ballot: lacked, ids }: Of<'lacks'>): void {
  const { running, hints, rows } = context.strong
  const run = running.find(each => each.key === key && each.state.phase === 'accept')
  const hint = hints.get(key)?.promised
  const ballot = run?.state.ballot ?? (hint && ballotOf(hint.ballot.counter - 1, hint.ballot.proposer))
  const value = run?.state.value ?? hint?.state
  const id = JSON.stringify([to, key])
  // Accepts that were already in flight fail too, and need no second copy.
  const { ballot: repeated = noBallot, isWhole = false } = rows.caughtUp.get(id) ?? {}
  const isCovered = isSameBallot(lacked, repeated) && (isWhole || ids.length > 0)
  if (isCovered && isInTransit(context, to, topicOf(key))) return
  closeRequest(context, to, asked)
  if (ballot === undefined || value === undefined || isBelow(lacked, repeated)) return
  const name = run ? { operation: run.id, attempt: run.attempt, call: run.state.round.call } : asked
  const diff = diffOf(undefined, value, ids)
  const hasTails = Object.values(diff.value ?? {}).some(entry => entry instanceof LogTail)
  dropHeld(context, to, topicOf(key))
  openRequest(context, to, topicOf(key), name)
  setRows(context, { caughtUp: rows.caughtUp.with(id, { ballot, isWhole: !hasTails }) })
  send<StrongMessage>(context, to, {
    to: 'strong',
    kind: 'short accept',
    epoch: run?.epoch ?? context.members.epoch,
    key,
    name,
    ballot,
    next: ballotOf(ballot.counter + 1, ballot.proposer),
    base: noBallot,
    diff,
  })
}

/**
 * Replaces the logs in a whole state by this member's own, where they are equal. Otherwise a client or an earlier
 * release would seem to change a field by sending it back.
 */
function withKnownLogs(
  context: StrongContext,
  { fields }: StrongSettings,
  from: string,
  message: StrongMessage,
): StrongMessage {
  const { value } = stateIn(message) ?? {}
  if (value === undefined) return message
  const key = 'key' in message ? message.key : runOf(context.strong.running, message.name.attempt)?.key
  const stored = (key === undefined ? undefined : acceptedValue(context, key)) ?? {}
  const isTrusted = isVoter(context, from)
  let known = value
  for (const [name, entry] of Object.entries(value)) {
    const own = entryIn(stored, name)
    const field = own instanceof RowLog ? fields.find(each => each.name === name) : undefined
    const isSame =
      entry instanceof RowLog
        ? own instanceof RowLog && own.last.id === entry.last.id
        : field !== undefined &&
          isBytes(entry) &&
          isReadable(field, stored, versionsKnownTo(context)) &&
          sameBytes(entry, encodedField(field, stored, versionsKnownTo(context)))
    if (isSame) known = withEntry(known, name, own as RowLog, stored[layoutEntry(name)])
    else if (entry instanceof RowLog && !isTrusted) known = { ...known, [name]: withOwnIds(entry) }
  }
  return withValue(message, known)
}
