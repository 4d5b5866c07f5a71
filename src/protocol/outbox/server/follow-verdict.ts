/** Compares a follower's confirmed state with this store's, to choose the answer to `follow` for one class. */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import type { Replica } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import type { DataClass } from '../../base/data-class'
import { covers, type FieldSet, hasField, historyOf, isEmpty, sameFields, unite } from '../../base/field-set'
import {
  commonDots,
  emptyLedger,
  hasDots,
  hasMissing,
  hasRewrite,
  type Ledger,
  missingAnywhere,
  missingIn,
  voidsOnlyIn,
  withVoids,
} from '../../base/ledger'
import { hasPartialMaps, withPartialMaps } from '../../base/pseudo-fields'
import type { ClassSettings } from '../../kernel/class-settings'
import { confirmedOf, contactOf, hasUpstream, isAuthority, ledgerIn, syncedOf } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { voidOf } from '../../replicated/kept-writers'
import { lacksOf } from '../../state/partial-state'
import type { Claim, Follow, Reason, Verdict } from '../../wire/outbox-messages'
import { claimOf } from '../client/follow'
import { agree, canCombine, listedFields, namesAny, waitsForMissing, withoutHidden } from '../common/agreement'
import { lacksFor, writersFor } from '../common/hidden-fields'
import { reasonsFor } from '../common/post-voids'
import { lostAnywhere } from '../common/returned-dots'
import type { OutboxSettings } from '../common/settings'

/**
 * Returns `repair` if the follower has more, and has not just sent it. Otherwise it returns `open` if the two states
 * agree, and `reset` if they do not. Returns undefined instead if the follower must keep its state.
 *
 * @param sent The published voids that the follower gets (`voidsToSend`).
 */
export function verdictOn(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  of: DataClass,
  asked: Follow,
  sent: CausalContext,
): Verdict | undefined {
  const theirs = asked.claims[of]
  const lacks = lacksFor(context, settings[of], from)
  const kept = writersFor(context, settings, of, from)
  const cutoff = voidOf(kept)
  const withCutoff = (ledger: Ledger): Ledger => (hasDots(cutoff) ? withVoids(ledger, cutoff) : ledger)
  const ledger = withCutoff({ ...ledgerIn(context, of), voids: voidsToCompare(context, of, theirs, sent) })
  const ours = { ...claimOf(context, settings[of]), ledger, lacks }
  // All properties are here, since adding one to a spread would give each verdict a hidden class of its own.
  const none = emptyContext()
  const verdict: Verdict = {
    action: 'open',
    seen: none,
    ledger: emptyLedger,
    lacks,
    isEmpty: !hasDots(ours.seen),
    reasons: [],
    doubtful: none,
  }
  const hasNews = hasContentToReturn(context, of, asked, ours, kept?.dots.seen)
  const canKeep = canKeepState(context, settings, of, asked, ours)
  const published = withCutoff({ ...ledger, voids: sent })
  const newVoids = voidsOnlyIn(published, theirs.ledger)
  if (canKeep && !hasNews) {
    const reasons = reasonsFor(context, of, from, newVoids)
    const shown = withoutHidden(published, lacks)
    const doubtful = hiddenDoubts(context, settings[of], shown)
    return { ...verdict, ledger: shown, reasons, doubtful }
  }
  if (!asked.canReset) return undefined
  if (hasNews && !asked.hasRepaired) {
    // If this store has lost content, a delta is not enough, so the follower must send its whole state.
    const known = hasMissing(ledger) ? emptyContext() : ours.seen
    const voids = commonDots(newVoids, theirs.seen)
    return { ...verdict, action: 'repair', seen: known, ledger: { ...emptyLedger, voids } }
  }
  const passedOn = sameFields(lacks, theirs.lacks) ? refusalsForTabs(context, of) : []
  return { ...verdict, action: 'reset', reasons: contactOf(context, from).refusals[of] ?? passedOn }
}

/** Returns the voids of this store, except those that name nothing in a claim. Comparing them would walk them all. */
function voidsToCompare(context: StepContext, of: DataClass, theirs: Claim, sent: CausalContext): CausalContext {
  const { ledger, unsavedVoids } = context.outbox[of]
  const others = joinContexts(unsavedVoids, subtractContexts(theirs.ledger.voids, sent))
  return joinContexts(sent, commonDots(others, ledger.voids))
}

/** Returns true if a follower may have confirmed content that this store lacks, and can only get by a repair. */
function hasContentToReturn(
  context: StepContext,
  of: DataClass,
  { claims, isMutual }: Follow,
  ours: Claim,
  listed?: CausalContext,
): boolean {
  const theirs = claims[of]
  if (isAuthority(context) && !isMutual) return hasLostContent(theirs, ours, listed)
  if (isMutual && !hasUpstream(context)) return false
  return hasMore(theirs, ours, withPartialMaps(theirs.lacks, of))
}

/** Returns true if a follower may have content that this server has lost, if only in single rows. */
function hasLostContent(theirs: Claim, ours: Claim, listed?: CausalContext): boolean {
  return (
    hasMore(theirs, ours, theirs.lacks, listed) ||
    namesAny(voidsOnlyIn(theirs.ledger, ours.ledger), missingAnywhere(ours.ledger))
  )
}

/**
 * Returns true if the first state has content that the second lacks, in the fields outside `ignored`.
 *
 * @param listed Some dots of the second. A claim from a partial copy shares nodes with its list, but none with the
 * whole version, so comparing it with that would walk all writers.
 */
export function hasMore(theirs: Claim, ours: Claim, ignored: FieldSet, listed = emptyContext()): boolean {
  if (!contextLeq(subtractContexts(theirs.seen, listed), ours.seen)) return true
  if (!hasMissing(ours.ledger)) return false
  return listedFields(theirs.ledger, ours.ledger, ignored).some(field => {
    const fillable = subtractContexts(missingIn(ours.ledger, field), missingIn(theirs.ledger, field))
    return !contextsDisjoint(fillable, theirs.seen)
  })
}

/** Returns true if a follower can merge this store's changes into the confirmed state that it has. */
function canKeepState(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  { claims, isMutual, canReset }: Follow,
  ours: Claim,
): boolean {
  const theirs = claims[of]
  const synced = syncedOf(context, of)
  // A follower with several sources keeps its ledger, which may name dots that it has not received yet.
  if (isMutual && !canAddSource(theirs, ours, synced)) return false
  // An empty follower adopts the hidden fields of its upstream. From another source, it must not get more fields.
  if (!hasDots(theirs.seen)) return canReset || covers(ours.lacks, theirs.lacks)
  // Its `read` list has changed.
  if (!sameFields(ours.lacks, theirs.lacks)) return false
  if (!agreesWith(theirs, ours)) return false
  // It has changes in a form that an authority gave them, and this store does not know that rewrite.
  if (!isMutual && hasUnknownRewrite(context, theirs, ours)) return false
  // With `history: false`, it may lack the history that a later undo depends on.
  return !(canReset && hasField(ours.lacks, historyOf(of)) && settings.peers().needsReset(synced, theirs.seen))
}

/** A store with partial maps may lack the markers of the writers that it lacks. */
function hasUnknownRewrite({ partial }: StepContext, theirs: Claim, ours: Claim): boolean {
  const unknown = voidsOnlyIn(theirs.ledger, ours.ledger)
  return hasPartialMaps(partial.lacks) ? namesAny(unknown, theirs.seen) : hasRewrite(unknown)
}

/** Returns true if the follower's ledger can be united with this store's, and none of its losses blocks a merge. */
function canAddSource(theirs: Claim, ours: Claim, synced: Replica<AnyCrdt>): boolean {
  return canCombine(theirs, ours, unite(ours.lacks, theirs.lacks)) && !waitsForMissing(synced, theirs.ledger)
}

/** A store without changes has nothing to compare, except that it may already have voids. */
function agreesWith(theirs: Claim, ours: Claim): boolean {
  return hasDots(ours.seen) ? agree(theirs, ours, ours.lacks) : contextsDisjoint(theirs.seen, ours.ledger.voids)
}

/** Returns the dots that a hidden field may lack, although the ledger that a follower gets has them as complete. */
function hiddenDoubts(context: StepContext, settings: ClassSettings, shown: Ledger): CausalContext {
  const { ledger, follower } = context.outbox[settings.of]
  const own = subtractContexts(missingAnywhere(ledger), missingAnywhere(shown))
  if (follower === undefined || isEmpty(lacksOf(context, settings))) return own
  return joinContexts(own, commonDots(follower.doubtful, syncedOf(context, settings.of).seen))
}

/**
 * Returns the refusals of rows that are still lost. A tab without a socket needs them to report its own copies, because
 * the server's list of lost changes omits those of a repair that it has refused as a whole.
 */
export function refusalsForTabs(context: StepContext, of: DataClass): readonly Reason[] {
  const refusals = context.outbox[of].follower?.lastReset?.refusals
  if (refusals === undefined || context.outbox.decides) return []
  const restored = subtractContexts(confirmedOf(context, of).seen, lostAnywhere(ledgerIn(context, of)))
  return refusals
    .map(refusal => ({ ...refusal, dots: subtractContexts(refusal.dots, restored) }))
    .filter(({ dots }) => hasDots(dots))
}
