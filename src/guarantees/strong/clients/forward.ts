/**
 * Forwards clients' requests to the first reachable member, so that all clients share one queue. Members that each ran
 * rounds for their own clients would keep preempting each other.
 *
 * Answers return through the forwarding member. If the first member is silent, the next one takes over. The change
 * filter runs before forwarding, because only this member knows its clients' permissions.
 */

import type { ChangeFilter } from '../../../protocol/base/change-filter'
import { votersOf } from '../../../protocol/base/members'
import { note, nowMs, send, setTimer } from '../../../protocol/kernel/effects'
import { isReachable } from '../../../protocol/sync/core/queries'
import { noBallot } from '../../../quorum/protocols/acceptor'
import { emptyCasState } from '../../../quorum/protocols/cas-state'
import { isLineBusy } from '../../membership/in-transit'
import { capSize, deny } from '../../membership/operations'
import { answerWaitMs } from '../../membership/round-trips'
import { sendNow } from '../../membership/send-window'
import { deadlineOf, withDeadline } from '../consensus/deadlines'
import { queuedNoticeMs } from '../consensus/retries'
import {
  acceptorOf,
  type ForwardedRequest,
  type StrongContext,
  type StrongSettings,
  setStrong,
} from '../state/strong-state'
import { rejectChange, requestReread, type StrongMessage, signal } from '../wire/messages'
import { classifyProposal, denyHiddenData, filteredChange, hasHiddenData, isReadOnly } from './permissions'

/** The minimum time without an answer after which a member counts as silent. */
const silentMs = 400
/** Returns how long a silent member is skipped. */
const avoidMs = (context: StrongContext, member: string) => Math.max(2000, 2 * answerWaitMs(context, [member]))
const forwardedMax = 10_000
/** The interval of the check for silent members. */
const checkMs = 200
const checksMax = 1

type ProxyRequest = Extract<StrongMessage, { readonly kind: 'proxy ask' }>

/** The change filter's verdict on a request. */
type Verdict =
  | { readonly kind: 'forward'; readonly request: ProxyRequest }
  /** It builds on an outdated state. */
  | { readonly kind: 'reread' }
  | { readonly kind: 'reject'; readonly reason: string }

const requestIdOf = ({ operation, attempt }: ProxyRequest['name']) => `${operation} ${attempt}`

/** Returns true for a client's request that this member may pass on to another member. */
export function isForwardable(
  { members, self, strong }: StrongContext,
  { keys }: StrongSettings,
  from: string,
  { epoch, key, name }: ProxyRequest,
): boolean {
  const voters = votersOf(members)
  if (voters.includes(from) || !voters.includes(self) || epoch !== members.epoch || !keys.includes(key)) return false
  // Otherwise the client began at another member, which was silent.
  return name.call <= 1 || strong.forwarded.has(requestIdOf(name))
}

/**
 * Chooses the member that serves a request: the first that is reachable and not silent. Returns undefined for this
 * member, which then forgets that it has forwarded the request.
 */
export function routeRequest(context: StrongContext, { name }: ProxyRequest): string | undefined {
  const { members, self, strong } = context
  const id = requestIdOf(name)
  const before = strong.forwarded.get(id)
  const now = nowMs(context)
  const avoided = new Map(strong.avoided)
  if (before !== undefined && isSilent(context, before)) {
    note(context, 'client served here, since another member is silent')
    avoided.set(before.to, now + avoidMs(context, before.to))
  }
  const isUsable = (member: string): boolean =>
    isReachable(context.eventual.sync, member) && (avoided.get(member) ?? 0) <= now
  const to = votersOf(members).find(member => member === self || isUsable(member))
  if (to !== undefined && to !== self) {
    setStrong(context, { avoided })
    return to
  }
  const forwarded = new Map(strong.forwarded)
  forwarded.delete(id)
  setStrong(context, { forwarded, avoided })
  return undefined
}

const isSilent = (context: StrongContext, { isAnswered, to, sinceMs }: ForwardedRequest): boolean =>
  !isAnswered && !isLineBusy(context, to) && nowMs(context) - sinceMs >= answerWaitMs(context, [to], 0, silentMs)

/** Forwards a client's request to a member, unless the change filter has it answered here. */
export function forwardRequest(
  context: StrongContext,
  { changeFilter }: StrongSettings,
  from: string,
  to: string,
  message: ProxyRequest,
): void {
  const { name } = message
  const id = requestIdOf(name)
  const before = context.strong.forwarded.get(id)
  const verdict = verdictOn(context, changeFilter, from, message, before)
  const forwarded = new Map(context.strong.forwarded)
  forwarded.delete(id)
  if (verdict.kind !== 'reject') {
    // The record stays for a client that must reread, so that its next request joins the shared queue.
    const isRead = message.ask.ballot.counter === 0
    const isAnswered = verdict.kind === 'reread'
    forwarded.set(id, { from, to, name, isRead, isAnswered, sinceMs: nowMs(context), looks: 0, given: before?.given })
    capSize(forwarded, forwardedMax)
  }
  setStrong(context, { forwarded })
  switch (verdict.kind) {
    case 'forward': {
      const { request } = verdict
      sendNow(context, to, withDeadline(context, to, request, { answerByMs: deadlineOf(context, request) }))
      scheduleCheck(context)
      return
    }
    case 'reread':
      requestReread(context, from, name)
      break
    case 'reject':
      rejectChange(context, from, name, verdict.reason)
      break
  }
  if (before !== undefined) withdraw(context, before)
}

function scheduleCheck(context: StrongContext): void {
  if (context.strong.isForwardingTimed) return
  setStrong(context, { isForwardingTimed: true })
  setTimer(context, ['strong', 'forwarded'], checkMs)
}

/** Makes clients retry if the member that has their request is silent. */
export function checkForwarded(context: StrongContext): void {
  const { strong } = context
  const forwarded = new Map(strong.forwarded)
  const avoided = new Map(strong.avoided)
  for (const [id, request] of strong.forwarded) {
    const { from, to, name, isAnswered, sinceMs, looks } = request
    if (isAnswered) continue
    // A request survives one check. If this process was stalled, the answer may already be waiting.
    if (looks < checksMax || isLineBusy(context, to) || nowMs(context) - sinceMs < answerWaitMs(context, [to])) {
      // The client does not know the latency to the other member, so it needs a heartbeat.
      if (looks % (queuedNoticeMs / checkMs) === checksMax) signal(context, from, 'queued', name)
      forwarded.set(id, { ...request, looks: looks + 1 })
      continue
    }
    forwarded.delete(id)
    avoided.set(to, nowMs(context) + avoidMs(context, to))
    requestReread(context, from, name)
  }
  setStrong(context, { forwarded, avoided, isForwardingTimed: false })
  if ([...forwarded.values()].some(({ isAnswered }) => !isAnswered)) scheduleCheck(context)
}

/** Applies the change filter to a request. */
function verdictOn(
  context: StrongContext,
  changeFilter: ChangeFilter | undefined,
  from: string,
  message: ProxyRequest,
  before: ForwardedRequest | undefined,
): Verdict {
  const unchanged: Verdict = { kind: 'forward', request: message }
  if (changeFilter === undefined) return unchanged
  const { key, name, ask } = message
  const held = acceptorOf(context, key)?.value
  if (ask.kind === 'prepare') {
    const isRead = name.call === 1 && isReadOnly(changeFilter, key, from, held?.value)
    return isRead ? { kind: 'forward', request: { ...message, ask: { ...ask, ballot: noBallot } } } : unchanged
  }
  // A client that skips `prepare` builds on its last change, which this member usually has too.
  const found = name.call === 1 ? held : before?.given?.call === name.call - 1 ? before.given.state : undefined
  const standing = found && classifyProposal(ask.value, name, found)
  if (found === undefined || standing === 'outdated') return { kind: 'reread' }
  if (standing !== 'next') return unchanged
  const { data, reason } = filteredChange(context, changeFilter, {
    key,
    from,
    found: found.value,
    asked: ask.value.value,
  })
  if (reason === undefined) return unchanged
  // An update that changes nothing is forwarded as a read.
  if (data.length === 0) return { kind: 'forward', request: { ...message, ask: { ...ask, value: found } } }
  return { kind: 'reject', reason }
}

/** Withdraws a forwarded request. */
function withdraw(context: StrongContext, { to, name }: ForwardedRequest): void {
  signal(context, to, 'refusal', name)
}

/** Returns the forwarded request that a message answers, if there is one. */
export function answeredRequest(
  { strong }: StrongContext,
  from: string,
  message: StrongMessage,
): ForwardedRequest | undefined {
  const request = 'ask' in message ? undefined : strong.forwarded.get(requestIdOf(message.name))
  return request?.to === from ? request : undefined
}

/** Passes the answer to a forwarded request on to its client. */
export function forwardAnswer(context: StrongContext, request: ForwardedRequest, message: StrongMessage): void {
  const id = requestIdOf(message.name)
  const forwarded = new Map(context.strong.forwarded)
  const answer = message.kind === 'answer' ? message.answer : undefined
  const isGiven = answer?.kind === 'promised'
  const given = isGiven ? { call: message.name.call, state: answer.value ?? emptyCasState() } : request.given
  if (message.kind === 'denied' || answer?.kind === 'accepted' || (isGiven && request.isRead)) forwarded.delete(id)
  else forwarded.set(id, { ...request, given, isAnswered: true })
  setStrong(context, { forwarded })
  if (isGiven && hasHiddenData(context, request.from, undefined, answer.value?.value)) {
    denyHiddenData(context, request.from, message.name)
    withdraw(context, request)
  } else if (message.kind === 'denied') deny(context, request.from, 'strong', message.name, message.reason)
  else send<StrongMessage>(context, request.from, message)
}

/** Forgets the requests that were forwarded for a peer, or to it. */
export function dropForwarded(context: StrongContext, peer: string): void {
  const { forwarded } = context.strong
  const left = [...forwarded].filter(([, { from, to }]) => from !== peer && to !== peer)
  if (left.length === forwarded.size) return
  for (const request of forwarded.values()) if (request.from === peer) withdraw(context, request)
  setStrong(context, { forwarded: new Map(left) })
}
