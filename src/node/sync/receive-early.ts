/**
 * Receives intervals that come early, or from a session that has not said `hello`. An early one is held or joined, depending on the delivery.
 */

import type { Moment } from '../../core/base/protocol'
import type { AnyCrdt } from '../../types/contract'
import { scheduleAck, sendAck } from './acks'
import { applyBytes } from './apply-delta'
import type { Context } from './extensions'
import { sendHandshake } from './handshake'
import { advanced, type Early, heldBytes, hold, type Inbox, released } from './inbox'
import { inboxFor, type Recorded, recordResult } from './receive-changes'
import type { SyncEffect } from './sync'
import type { MessageOf, SyncSession } from './sync-message'
import { after, markActive, type Next, peerOf, peerWith, type SyncState, withPeer } from './sync-state'

type Changes = MessageOf<'changes'>

/** Handles every interval for which `receiveChanges` has no fast path. */
export function receiveAnyOrder<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  message: Changes,
  { monotonicMs: nowMs }: Moment,
): Next<T> {
  const peer = peerOf(state, name)
  const inbox = inboxFor(peer, message)
  const start = withPeer(state, name, markActive(peer, nowMs, peer.seen, inbox))
  const next =
    message.from <= inbox.position
      ? receiveInOrder(context, start, name, message, nowMs)
      : receiveEarly(context, start, name, message)
  // A session that has not said hello is asked to.
  return peer.out?.life === message.session ? next : after(next, now => sendHandshake(now, name, nowMs))
}

/** Joins the next interval, and the held ones that follow it. */
function receiveInOrder<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  message: Changes,
  nowMs: number,
): Next<T> {
  const next = releaseAll(context, join(context, state, name, message.session, message), name, message.session)
  return after(next, now => scheduleAck(context, now, name, nowMs, message.isPatient))
}

/** Joins the held intervals that are now in order. */
export function releaseAll<T extends AnyCrdt>(
  context: Context<T>,
  first: Next<T>,
  name: string,
  life: SyncSession,
): Next<T> {
  let next = first
  for (let turn = releasedFrom(next.state, name); turn !== undefined; turn = releasedFrom(next.state, name)) {
    const [interval, inbox] = turn
    const peer = peerOf(next.state, name)
    const freed = withPeer(next.state, name, peerWith(peer, { inbox }))
    next = after({ state: freed, effects: next.effects }, now => join(context, now, name, life, interval))
  }
  return next
}

function releasedFrom(state: SyncState<AnyCrdt>, name: string): readonly [Early, Inbox] | undefined {
  const { inbox } = peerOf(state, name)
  return inbox && released(inbox)
}

/** Joins an interval. One without bytes was joined when it arrived. */
function join<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  life: SyncSession,
  { upTo, bytes, brief }: Pick<Early, 'upTo' | 'bytes'> & Pick<Changes, 'brief'>,
): Next<T> {
  const settled =
    bytes === undefined
      ? { state, effects: [], isJoined: true }
      : recordResult(name, life, applyBytes(context, state, name, life, bytes, brief), state)
  return advance(name, upTo, settled)
}

/** Advances the inbox if the interval was joined. Otherwise the peer will resend it. */
export function advance<T extends AnyCrdt>(
  name: string,
  upTo: number,
  { state, effects, isJoined }: Recorded<T>,
): Next<T> {
  if (!isJoined) return { state, effects }
  const peer = peerOf(state, name)
  const inbox = advanced(peer.inbox as Inbox, upTo)
  return { state: withPeer(state, name, peerWith(peer, { inbox })), effects }
}

/**
 * Holds an early interval, or joins it without advancing the inbox. With a change filter it is always held, because rejecting an
 * earlier interval would leave a gap.
 */
function receiveEarly<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  message: Changes,
): Next<T> {
  const { from, upTo, bytes, session } = message
  const notes: SyncEffect<T>[] = [{ kind: 'note', note: 'gap in delta interval' }]
  // A change without its bytes is none without those before it.
  if (bytes.length === 0) return { state, effects: notes }
  const isHeld = context.delivery === 'causal' || context.judge !== undefined || state.barred.length > 0
  const joined: Recorded<T> = isHeld
    ? { state, effects: [], isJoined: true }
    : recordResult(name, session, applyBytes(context, state, name, session, bytes), state)
  if (!joined.isJoined) return { state: joined.state, effects: [...notes, ...joined.effects] }
  const peer = peerOf(joined.state, name)
  const before = peer.inbox as Inbox
  const free = context.heldBytesMax - heldByOthers(joined.state, name)
  const inbox = hold(before, { from, upTo, bytes: isHeld ? bytes : undefined }, free)
  if (inbox === before && isHeld) notes.push({ kind: 'note', note: 'early interval dropped' })
  const held: Next<T> = {
    state: withPeer(joined.state, name, peerWith(peer, { inbox })),
    effects: [...notes, ...joined.effects],
  }
  return after(held, now => sendAck(now, name))
}

function heldByOthers({ peers }: SyncState<AnyCrdt>, name: string): number {
  let sum = 0
  for (const [other, { inbox }] of peers) if (other !== name && inbox !== undefined) sum += heldBytes(inbox)
  return sum
}
