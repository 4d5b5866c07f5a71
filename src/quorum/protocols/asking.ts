/** Sends the requests of a plain quorum operation. A stand-in is a non-member that replaces an unavailable member. */
import type { Moment } from '../../core/base/protocol'
import type { Quorums } from '../systems/quorums'
import type { QuorumAsk } from './quorum-ask'
import type { QuorumPlan } from './quorum-plan'
import { note, type Work } from './quorum-state'
import { countStanding, membersFrom, type Slot, slotAs, slotOf } from './slots'

/** The key and plan that all requests of an operation share. */
export interface Asking {
  readonly key: string
  readonly plan: QuorumPlan
}

/** Queries idle members in order, until at least `least` are pending or have agreed, and they could form a quorum. */
export function openEnough<V>(work: Work<V, unknown>, asking: Asking, moment: Moment, least: number): void {
  const { suffices } = quorumsOfPhase(work, asking)
  let standing = countStanding(work.slots)
  for (let i = 0; i < work.slots.length; i++) {
    const { state, member } = work.slots[i]!
    if (state !== 'idle') continue
    if (standing >= least && suffices(membersFrom(work.slots, 'open'))) return
    standing++
    openAt(work, asking, moment, i, member)
  }
}

export function quorumsOfPhase({ phase }: { readonly phase: string }, { plan }: Asking): Quorums {
  const { reads, writes } = plan.configuration.system
  return phase === 'store' ? writes : reads
}

/** Sends the request of slot `i` to the replica `at`, which is the slot's member or a stand-in. */
export function openAt<V>(work: Work<V, unknown>, asking: Asking, moment: Moment, i: number, at: string): void {
  const { member } = work.slots[i]!
  const slot = slotOf<V>(member, at, ++work.calls, 'open', undefined)
  work.slots[i] = slot
  send(work, asking, moment, slot)
}

/**
 * Replaces an unavailable member by the next stand-in. With sloppy counting its answer counts. With strict counting it
 * only receives the write for hinted handoff.
 */
export function standIn<V>(work: Work<V, unknown>, asking: Asking, moment: Moment, i: number): void {
  const [at, ...spare] = work.spare
  const isSloppy = asking.plan.counting === 'sloppy'
  if (at === undefined || (!isSloppy && work.phase !== 'store')) return
  const { member, state } = work.slots[i]!
  if (work.phase === 'store' && state === 'lost') work.mayHold = true
  work.spare = spare
  note(work, work.phase === 'store' ? 'hint sent' : 'stand-in asked')
  if (isSloppy) openAt(work, asking, moment, i, at)
  else {
    // The hint will be replayed, so the write can no longer be `failed`.
    work.mayHold = true
    send(work, asking, moment, slotOf<V>(member, at, ++work.calls, 'open', undefined))
  }
}

/**
 * Queries one more member. If none is left, resends unanswered requests under their numbers, and also tries the members
 * that were believed to be down.
 */
export function askAgain<V>(work: Work<V, unknown>, asking: Asking, moment: Moment): void {
  const { plan } = asking
  if (plan.againMs !== undefined) work.effects.push({ kind: 'timer', timer: 'again', afterMs: plan.againMs })
  const next = work.slots.findIndex(slot => slot.state === 'idle')
  if (next >= 0) {
    note(work, 'one more asked')
    openAt(work, asking, moment, next, work.slots[next]!.member)
    return
  }
  work.slots.forEach((slot, i) => {
    if (slot.call === 0) openAt(work, asking, moment, i, slot.member)
    if (slot.call === 0 || (slot.state !== 'open' && slot.state !== 'lost')) return
    work.slots[i] = slotAs(slot, 'open')
    // The first copy may be applied even if this one is refused.
    if (work.phase === 'store') work.mayHold = true
    send(work, asking, moment, slot)
  })
}

function send<V>(work: Work<V, unknown>, { key, plan }: Asking, { wallMs }: Moment, slot: Slot<V>): void {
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
