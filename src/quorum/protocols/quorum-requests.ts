/**
 * Sends the requests of a plain quorum operation, and tracks their answers in one slot per member. A stand-in is a
 * non-member that replaces an unavailable member.
 */

import type { Quorums } from '../systems/quorums'
import type { QuorumAsk } from './quorum-ask'
import {
  countStanding,
  membersFrom,
  note,
  type QuorumEvent,
  type Slot,
  slotAs,
  slotOf,
  type Work,
} from './quorum-state'

/** Queries idle members in order, until at least `least` are pending or have agreed, and they could form a quorum. */
export function requestEnough<V>(work: Work<V>, least: number): void {
  const { suffices } = quorumsOfPhase(work)
  let standing = countStanding(work.slots)
  for (let i = 0; i < work.slots.length; i++) {
    if (work.slots[i]!.state !== 'idle') continue
    if (standing >= least && suffices(membersFrom(work.slots, 'open'))) return
    standing++
    requestAt(work, i)
  }
}

export function quorumsOfPhase<V>({ phase, plan }: Work<V>): Quorums {
  const { reads, writes } = plan.configuration.system
  return phase === 'store' ? writes : reads
}

/** Sends the request of slot `i` to the replica `at`, which is the slot's member or a stand-in. */
export function requestAt<V>(work: Work<V>, i: number, at?: string): void {
  const { member } = work.slots[i]!
  const slot = slotOf<V>(member, at ?? member, ++work.calls, 'open')
  work.slots[i] = slot
  send(work, slot)
}

/**
 * Replaces an unavailable member by the next stand-in. With sloppy counting its answer counts. With strict counting it
 * only receives the write for hinted handoff.
 */
export function standIn<V>(work: Work<V>, i: number): void {
  const [at, ...spare] = work.spare
  const isSloppy = work.plan.counting === 'sloppy'
  const isStoring = work.phase === 'store'
  if (at === undefined || (!isSloppy && !isStoring)) return
  const { member, state } = work.slots[i]!
  if (isStoring && state === 'lost') work.mayHold = true
  work.spare = spare
  note(work, isStoring ? 'hint sent' : 'stand-in asked')
  if (isSloppy) requestAt(work, i, at)
  else {
    // The hint will be replayed, so the write can no longer be `failed`.
    work.mayHold = true
    send(work, slotOf<V>(member, at, ++work.calls, 'open'))
  }
}

/**
 * Queries one more member. If none is left, resends unanswered requests under their numbers, and also tries the members
 * that were believed to be down.
 */
export function retryRequests<V>(work: Work<V>): void {
  setRetryTimer(work)
  const next = work.slots.findIndex(slot => slot.state === 'idle')
  if (next >= 0) {
    note(work, 'one more asked')
    requestAt(work, next)
    return
  }
  work.slots.forEach((slot, i) => {
    if (slot.call === 0) return requestAt(work, i)
    if (!isAwaited(slot)) return
    work.slots[i] = slotAs(slot, 'open')
    // The first copy may be applied even if this one is refused.
    if (work.phase === 'store') work.mayHold = true
    send(work, slot)
  })
}

function send<V>(work: Work<V>, slot: Slot<V>): void {
  const { key, plan, wallMs } = work
  const { member: target, at: to, call } = slot
  const { epoch } = plan.configuration
  const ask: QuorumAsk<V> =
    work.phase === 'query'
      ? { kind: 'read', key, epoch, target }
      : to === target
        ? { kind: 'write', key, epoch, target, versioned: work.versioned! }
        : { kind: 'write', key, epoch, target, versioned: work.versioned!, expiresMs: wallMs + plan.windowMs }
  work.effects.push({ kind: 'ask', to, call, ask })
}

export function setRetryTimer<V>({ plan: { againMs }, effects }: Work<V>): void {
  if (againMs !== undefined) effects.push({ kind: 'timer', timer: 'again', afterMs: againMs })
}

const isAwaited = ({ state }: Slot<unknown>): boolean => state === 'open' || state === 'lost'

/** Counts an answer or a failure. Returns true if it changed the state. */
export function countResponse<V>(
  work: Work<V>,
  event: Extract<QuorumEvent<V>, { kind: 'answer' | 'failure' }>,
): boolean {
  const { plan, slots } = work
  const i = slots.findIndex(({ call, at }) => call === event.call && at === event.from)
  const slot = slots[i]
  if (slot === undefined) note(work, 'late answer')
  if (slot === undefined || !isAwaited(slot)) return false
  if (event.kind === 'failure') return slot.state === 'open' && countNo(work, i, event.isCertain ? 'no' : 'lost')

  const { answer } = event
  const { epoch } = plan.configuration
  // A replica with an older member list may catch up, and then apply a duplicate that is still in flight.
  if (answer.kind === 'refused') return countNo(work, i, answer.epoch < epoch ? 'lost' : 'no')
  if (answer.epoch !== epoch) {
    // The replica may have stored the write, although its answer does not count.
    note(work, 'other epoch')
    return countNo(work, i, 'lost')
  }
  const isFound = answer.kind === 'found'
  if (isFound !== (work.phase === 'query')) return false
  if (!isFound && answer.durability === 'applied' && plan.durability === 'durable') {
    note(work, 'not durable yet')
    return false
  }
  slots[i] = slotAs(slot, 'yes', isFound ? answer.found : undefined)
  return true
}

/** Marks a slot as failed, and tries a stand-in or a member that was not queried yet. */
function countNo<V>(work: Work<V>, i: number, as: 'no' | 'lost'): true {
  const slot = work.slots[i]!
  const before = countStanding(work.slots)
  work.slots[i] = slotAs(slot, as)
  if (slot.state === 'lost') return true
  standIn(work, i)
  requestEnough(work, before)
  return true
}
