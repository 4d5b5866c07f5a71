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
import { acceptorOf, type Relay, type StrongContext, type StrongSettings, setStrong } from '../state/strong-state'
import { rejectChange, requestReread, type StrongMessage, signal } from '../wire/messages'
import { classifyProposal, denyHiddenData, filteredChange, hasHiddenData, isReadOnly } from './permissions'

/** The minimum time without an answer after which a member counts as silent. */
const silentMs = 400
/** Returns how long a silent member is skipped. */
const avoidMs = (context: StrongContext, member: string) => Math.max(2000, 2 * answerWaitMs(context, [member]))
const relaysMax = 10_000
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

const relayOf = ({ operation, attempt }: ProxyRequest['name']) => `${operation} ${attempt}`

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
  return name.call <= 1 || strong.relays.has(relayOf(name))
}

/**
 * Chooses the member that serves a request: the first that is reachable and not silent. Returns undefined for this
 * member, which then forgets the request's relay.
 */
export function routeRequest(context: StrongContext, { name }: ProxyRequest): string | undefined {
  const { members, self, strong } = context
  const id = relayOf(name)
  const before = strong.relays.get(id)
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
  const relays = new Map(strong.relays)
  relays.delete(id)
  setStrong(context, { relays, avoided })
  return undefined
}

const isSilent = (context: StrongContext, { isAnswered, to, sinceMs }: Relay): boolean =>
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
  const id = relayOf(name)
  const before = context.strong.relays.get(id)
  const verdict = verdictOn(context, changeFilter, from, message, before)
  const relays = new Map(context.strong.relays)
  relays.delete(id)
  if (verdict.kind !== 'reject') {
    // A client that must reread keeps its relay, so that its next request joins the shared queue.
    const isRead = message.ask.ballot.counter === 0
    const isAnswered = verdict.kind === 'reread'
    relays.set(id, { from, to, name, isRead, isAnswered, sinceMs: nowMs(context), looks: 0, given: before?.given })
    capSize(relays, relaysMax)
  }
  setStrong(context, { relays })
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
  if (context.strong.isRelayTimed) return
  setStrong(context, { isRelayTimed: true })
  setTimer(context, ['strong', 'relays'], checkMs)
}

/** Makes clients retry if the member that has their request is silent. */
export function checkRelays(context: StrongContext): void {
  const { strong } = context
  const relays = new Map(strong.relays)
  const avoided = new Map(strong.avoided)
  for (const [id, relay] of strong.relays) {
    const { from, to, name, isAnswered, sinceMs, looks } = relay
    if (isAnswered) continue
    // A relay survives one check. If this process was stalled, the answer may already be waiting.
    if (looks < checksMax || isLineBusy(context, to) || nowMs(context) - sinceMs < answerWaitMs(context, [to])) {
      // The client does not know the latency to the other member, so it needs a heartbeat.
      if (looks % (queuedNoticeMs / checkMs) === checksMax) signal(context, from, 'queued', name)
      relays.set(id, { ...relay, looks: looks + 1 })
      continue
    }
    relays.delete(id)
    avoided.set(to, nowMs(context) + avoidMs(context, to))
    requestReread(context, from, name)
  }
  setStrong(context, { relays, avoided, isRelayTimed: false })
  if ([...relays.values()].some(({ isAnswered }) => !isAnswered)) scheduleCheck(context)
}

/** Applies the change filter to a request. */
function verdictOn(
  context: StrongContext,
  changeFilter: ChangeFilter | undefined,
  from: string,
  message: ProxyRequest,
  before: Relay | undefined,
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
function withdraw(context: StrongContext, { to, name }: Relay): void {
  signal(context, to, 'refusal', name)
}

/** Returns the forwarded request that a message answers, if there is one. */
export function answeredRelay({ strong }: StrongContext, from: string, message: StrongMessage): Relay | undefined {
  const relay = 'ask' in message ? undefined : strong.relays.get(relayOf(message.name))
  return relay?.to === from ? relay : undefined
}

/** Passes the answer to a forwarded request on to its client. */
export function forwardAnswer(context: StrongContext, relay: Relay, message: StrongMessage): void {
  const id = relayOf(message.name)
  const relays = new Map(context.strong.relays)
  const answer = message.kind === 'answer' ? message.answer : undefined
  const isGiven = answer?.kind === 'promised'
  const given = isGiven ? { call: message.name.call, state: answer.value ?? emptyCasState() } : relay.given
  if (message.kind === 'denied' || answer?.kind === 'accepted' || (isGiven && relay.isRead)) relays.delete(id)
  else relays.set(id, { ...relay, given, isAnswered: true })
  setStrong(context, { relays })
  if (isGiven && hasHiddenData(context, relay.from, undefined, answer.value?.value)) {
    denyHiddenData(context, relay.from, message.name)
    withdraw(context, relay)
  } else if (message.kind === 'denied') deny(context, relay.from, 'strong', message.name, message.reason)
  else send<StrongMessage>(context, relay.from, message)
}

/** Forgets the requests that were forwarded for a peer, or to it. */
export function dropRelays(context: StrongContext, peer: string): void {
  const { relays } = context.strong
  const left = [...relays].filter(([, { from, to }]) => from !== peer && to !== peer)
  if (left.length === relays.size) return
  for (const relay of relays.values()) if (relay.from === peer) withdraw(context, relay)
  setStrong(context, { relays: new Map(left) })
}
