/**
 * Forwards clients' requests to the first reachable member, so that all clients share one queue. Members that each ran
 * rounds for their own clients would keep preempting each other.
 *
 * Answers return through the forwarding member. If the first member is silent, the next one takes over. The change
 * filter runs before forwarding, because only this member knows its clients' permissions.
 */

import type { ChangeFilter } from '../../../protocol/base/change-filter'
import { votersOf } from '../../../protocol/base/members'
import { note, send, setTimer } from '../../../protocol/kernel/effects'
import { isReachable } from '../../../protocol/sync/core/queries'
import { noBallot } from '../../../quorum/protocols/acceptor'
import { emptyCasState } from '../../../quorum/protocols/cas-state'
import { isLineBusy } from '../../membership/in-transit'
import { capSize, deny, timeOf } from '../../membership/operations'
import { answerWaitMs } from '../../membership/round-trips'
import { sendNow } from '../../membership/send-window'
import { deadlineOf, withDeadline } from '../consensus/deadlines'
import { queuedNoticeMs } from '../consensus/retries'
import { rejectChange, requestReread, type StrongMessage, signal } from '../register/messages'
import { classifyProposal, deniesHidden, filteredChange, isReadOnly } from '../register/permissions'
import { acceptorOf, type Relay, type StrongContext, type StrongSettings, setStrong } from '../register/state'

/** The minimum time without an answer after which a member counts as silent. */
const silentMs = 400
/** Returns how long a silent member is skipped. */
const avoidMs = (context: StrongContext, member: string) => Math.max(2000, 2 * answerWaitMs(context, [member]))
const relaysMax = 10_000
/** The interval of the check for silent members. */
const checkMs = 200
const checksMax = 1

type ProxyRequest = Extract<StrongMessage, { readonly kind: 'proxy ask' }>

const relayOf = ({ operation, attempt }: ProxyRequest['name']) => `${operation} ${attempt}`

/** Returns true if a client's request was forwarded, or answered here instead. */
export function forwardsRequest(
  context: StrongContext,
  { changeFilter, keys }: StrongSettings,
  from: string,
  message: StrongMessage,
): boolean {
  const { members, self, strong } = context
  const voters = votersOf(members)
  if (message.kind !== 'proxy ask' || voters.includes(from) || !voters.includes(self)) return false
  if (message.epoch !== members.epoch || !keys.includes(message.key)) return false
  const { name } = message
  const id = relayOf(name)
  const before = strong.relays.get(id)
  // The client began at another member, which was silent.
  if (before === undefined && name.call > 1) return false
  const now = timeOf(context)
  const isSilent =
    before !== undefined &&
    !before.isAnswered &&
    !isLineBusy(context, before.to) &&
    now - before.sinceMs >= answerWaitMs(context, [before.to], 0, silentMs)
  const avoided = new Map(
    isSilent ? [...strong.avoided, [before.to, now + avoidMs(context, before.to)]] : strong.avoided,
  )
  const { sync } = context.eventual
  const to = voters.find(name => name === self || (isReachable(sync, name) && (avoided.get(name) ?? 0) <= now))
  const relays = new Map(strong.relays)
  relays.delete(id)
  if (isSilent) note(context, 'client served here, since another member is silent')
  if (to === undefined || to === self) {
    setStrong(context, { relays, avoided })
    return false
  }
  const passed = changeFilter === undefined ? message : permitted(context, changeFilter, from, message, before)
  if (passed !== undefined) {
    // A client that must reread keeps its relay (the record of its forwarded request), so that its next request joins
    // the shared queue.
    const isRead = message.ask.ballot.counter === 0
    const isAnswered = passed === 'outdated'
    relays.set(id, { from, to, name, isRead, isAnswered, sinceMs: now, looks: 0, given: before?.given })
    capSize(relays, relaysMax)
  }
  setStrong(context, { relays, avoided })
  if (typeof passed === 'object') {
    sendNow(context, to, withDeadline(context, to, passed, { answerByMs: deadlineOf(context, passed) }))
    scheduleCheck(context)
  } else if (before !== undefined) withdraw(context, before)
  return true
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
    if (looks < checksMax || isLineBusy(context, to) || timeOf(context) - sinceMs < answerWaitMs(context, [to])) {
      // The client does not know the latency to the other member, so it needs a heartbeat.
      if (looks % (queuedNoticeMs / checkMs) === checksMax) signal(context, from, 'queued', name)
      relays.set(id, { ...relay, looks: looks + 1 })
      continue
    }
    relays.delete(id)
    avoided.set(to, timeOf(context) + avoidMs(context, to))
    requestReread(context, from, name)
  }
  setStrong(context, { relays, avoided, isRelayTimed: false })
  if ([...relays.values()].some(({ isAnswered }) => !isAnswered)) scheduleCheck(context)
}

/**
 * Applies the change filter, and returns the message to forward. If the client must reread (`outdated`) or is denied
 * (undefined), it is answered here.
 */
function permitted(
  context: StrongContext,
  changeFilter: ChangeFilter,
  from: string,
  message: ProxyRequest,
  before: Relay | undefined,
): ProxyRequest | 'outdated' | undefined {
  const { key, name, ask } = message
  const held = acceptorOf(context, key)?.value
  if (ask.kind === 'prepare') {
    const isRead = name.call === 1 && isReadOnly(changeFilter, key, from, held?.value)
    return isRead ? { ...message, ask: { ...ask, ballot: noBallot } } : message
  }
  // A client that skips `prepare` builds on its last change, which this member usually has too.
  const found = name.call === 1 ? held : before?.given?.call === name.call - 1 ? before.given.state : undefined
  const standing = found && classifyProposal(ask.value, name, found)
  if (found === undefined || standing === 'outdated') {
    requestReread(context, from, name)
    return 'outdated'
  }
  if (standing !== 'next') return message
  const { data, reason } = filteredChange(context, changeFilter, {
    key,
    from,
    found: found.value,
    asked: ask.value.value,
  })
  if (reason === undefined) return message
  // An update that changes nothing is forwarded as a read.
  if (data.length === 0) return { ...message, ask: { ...ask, value: found } }
  rejectChange(context, from, name, reason)
  return undefined
}

/** Withdraws a forwarded request. */
function withdraw(context: StrongContext, { to, name }: Relay): void {
  signal(context, to, 'refusal', name)
}

/** Relays the answer to a forwarded request. Returns false for any other message. */
export function forwardsAnswer(context: StrongContext, from: string, message: StrongMessage): boolean {
  if ('ask' in message) return false
  const id = relayOf(message.name)
  const relay = context.strong.relays.get(id)
  if (relay === undefined || relay.to !== from) return false
  const relays = new Map(context.strong.relays)
  const answer = message.kind === 'answer' ? message.answer : undefined
  const isGiven = answer?.kind === 'promised'
  const given = isGiven ? { call: message.name.call, state: answer.value ?? emptyCasState() } : relay.given
  if (message.kind === 'denied' || answer?.kind === 'accepted' || (isGiven && relay.isRead)) relays.delete(id)
  else relays.set(id, { ...relay, given, isAnswered: true })
  setStrong(context, { relays })
  if (isGiven && deniesHidden(context, relay.from, message, answer.value?.value)) withdraw(context, relay)
  else if (message.kind === 'denied') deny(context, relay.from, 'strong', message.name, message.reason)
  else send<StrongMessage>(context, relay.from, message)
  return true
}

/** Forgets the requests that were forwarded for a peer, or to it. */
export function dropRelays(context: StrongContext, peer: string): void {
  const { relays } = context.strong
  const left = [...relays].filter(([, { from, to }]) => from !== peer && to !== peer)
  if (left.length === relays.size) return
  for (const relay of relays.values()) if (relay.from === peer) withdraw(context, relay)
  setStrong(context, { relays: new Map(left) })
}
