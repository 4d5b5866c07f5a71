/**
 * Takes entries and repairs from neighbors. A follower with an entry also has its pending causes, so it can settle alone.
 */

import { contextLeq, contextsDisjoint, emptyContext, joinContexts } from '../../core/clock/causal-context'
import { decode } from '../../replica/encode'
import { merge } from '../../replica/merge'
import { sameFields } from '../field-set'
import { classes, type DataClass } from '../node-message'
import type { StepContext } from '../part'
import { keepOwn } from '../replicated/class-data'
import { elsewhere, sizeProblem } from '../replicated/memory-limits'
import { agree, joinLedgers } from './agreement'
import { addIrreversible, confirmedOf, contactOf, followerOf, markDirty, post, setFollower, setLink } from './context'
import { dotsOf, type Entry } from './entry'
import { adoptLedger, claimOf } from './follow'
import { limitError, limitsFor, refuseForged, submittedEntries } from './incoming'
import { hasDots } from './ledger'
import type { Repair, Submit } from './messages'
import { withEntry } from './pages'
import { isDecided } from './pending'
import { isFollowing } from './roles'
import type { OutboxSettings } from './settings'
import { answerFollow } from './source'

/** Appends a neighbor's entries to the outbox, as far as both have settled the same voids. */
export function receiveEntries(context: StepContext, settings: OutboxSettings, from: string, submit: Submit): void {
  const { of, isRestart, version, standing, bytes } = submit
  const { type } = settings[of]
  const link = contactOf(context, from)[of]
  if ((link.isBlocked && !isRestart) || submit.isJoined) return
  const confirmed = confirmedOf(context, of)
  if (!contextLeq(version, confirmed.seen)) {
    setLink(context, from, of, { isBlocked: true, needs: version })
    return
  }
  const { ledger, reasons, irreversible } = context.outbox[of]
  const before = followerOf(context, of)
  let { shown, outbox } = before
  let received = emptyContext()
  // The sender has not settled, and its entries build on a void change.
  let isBlocked = !contextsDisjoint(standing, ledger.voids)
  for (const entry of isBlocked ? [] : submittedEntries(type, bytes, limitsFor(context, settings, from, of))) {
    const dots = dotsOf(entry.delta)
    const isHeld = contextLeq(dots, outbox.dots)
    const isVoidHere = !contextsDisjoint(dots, ledger.voids) || !contextsDisjoint(dots, outbox.voids)
    // One of the two has not settled yet. It will, and then the sender restarts.
    isBlocked = isVoidHere ? !entry.isVoid : entry.isVoid && isHeld
    if (isBlocked) break
    const isKnown = isHeld || isDecided(type, confirmed.seen, ledger, entry.delta)
    isBlocked = !isKnown && !contextsDisjoint(dots, before.doubtful)
    if (isBlocked) {
      const { reason = 'The server refused the change.', data = [] } =
        reasons.findLast(each => contextLeq(dots, each.dots)) ?? {}
      post(context, from, { kind: 'drop', of, reason: { dots, reason, data } })
      break
    }
    received = joinContexts(received, dots)
    if (isKnown) continue
    shown = withChange(context, settings, of, shown, entry)
    outbox = withEntry(type, outbox, entry)
    if (entry.isVetoed) addIrreversible(context, of, dots)
  }
  setLink(context, from, of, { isBlocked, needs: undefined, received: joinContexts(link.received, received) })
  if (hasDots(received)) post(context, from, { kind: 'taken', of, dots: received })
  if (outbox === before.outbox) return
  const isExact = before.isExact && !hasDots(ledger.voids) && !hasDots(outbox.voids)
  setFollower(context, of, { shown, outbox, hasPending: true, isExact })
  markDirty(context, settings[of], context.outbox[of].irreversible !== irreversible)
}

type Shown = ReturnType<typeof confirmedOf>

/** Throws if the change is forged or does not fit. */
function withChange(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  before: Shown,
  { delta }: Entry,
): Shown {
  const { type } = settings[of]
  const after = merge(type, before, delta)
  refuseForged(type, before, after, delta)
  const problem = sizeProblem(settings.limits, { type, before, after, delta, elsewhere: elsewhere(context, of) })
  if (problem !== undefined) throw limitError(problem)
  return after
}

/** Answers a neighbor's `follow` once this store can, and asks for its entries again once their confirmed state has arrived. */
export function resumeNeighbor(context: StepContext, settings: OutboxSettings, name: string): void {
  const { upstream } = context.outbox
  const { asked } = contactOf(context, name)
  if (asked !== undefined && name !== upstream && (upstream === undefined || isFollowing(context)))
    answerFollow(context, settings, name, asked)
  for (const of of classes) {
    const { needs } = contactOf(context, name)[of]
    if (needs === undefined || !contextLeq(needs, confirmedOf(context, of).seen)) continue
    setLink(context, name, of, { needs: undefined })
    post(context, name, { kind: 'resend', of, isSplit: true })
  }
}

/** Merges the confirmed state of a neighbor that has no server of its own. This store then offers it to the authority. */
export function passRepair(context: StepContext, settings: OutboxSettings, from: string, repair: Repair): void {
  const { of, ledger, lacks } = repair
  const { type } = settings[of]
  const ours = claimOf(context, settings[of])
  const delta = decode(type, repair.bytes, limitsFor(context, settings, from, of))
  const isOpen = followerOf(context, of).reset === undefined
  if (!isOpen || !sameFields(lacks, ours.lacks) || !agree({ seen: delta.seen, ledger }, ours, lacks)) return
  const before = confirmedOf(context, of)
  const after = merge(type, before, delta)
  if (
    after === before ||
    sizeProblem(settings.limits, { type, before, after, delta, elsewhere: elsewhere(context, of) })
  )
    return
  refuseForged(type, before, after, delta)
  adoptLedger(context, settings, of, joinLedgers(ours, ledger))
  keepOwn(context, settings[of], after, delta)
}
