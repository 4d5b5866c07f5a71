/** Adds the entries of a neighbor to the outbox. An edge checks them first. */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { findLast } from '../../../core/collections/arrays'
import { merge } from '../../../replica/merge'
import { authorOf } from '../../../replica/settle'
import type { DataClass } from '../../base/data-class'
import { noFields, unite } from '../../base/field-set'
import { commonDots, hasDots, missingAnywhere } from '../../base/ledger'
import type { ClassSettings } from '../../kernel/class-settings'
import {
  addIrreversible,
  confirmedOf,
  contactOf,
  followerOf,
  isServer,
  ledgerIn,
  markDirty,
  moveLink,
  noteOnLink,
  ownerOf,
  post,
  setFollower,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { rowsHooks } from '../../kernel/row-hooks'
import { dotsOf, type Entry } from '../../state/entry'
import type { Needs } from '../../state/link'
import { type Outbox, withEntry } from '../../state/pages'
import type { Reason, Submit } from '../../wire/outbox-messages'
import { withoutHidden } from '../common/agreement'
import { lacksFor } from '../common/hidden-fields'
import { growthProblem, limitError, refuseForged, submittedEntries, typeOf } from '../common/incoming'
import { blocked, fellBehind, opened, takesSubmit } from '../common/link-receiving'
import { changesRuledMap, lacksRuledMaps } from '../common/ruled-maps'
import { isDecided } from '../common/seen-dots'
import type { Inbound, OutboxSettings } from '../common/settings'
import { needsDecided } from './send-entries'

type Shown = ReturnType<typeof confirmedOf>

/** The follower with the entries of one submit that are taken so far. */
interface Intake {
  shown: Shown
  outbox: Outbox
  hasPending: boolean
  received: CausalContext
  provisional: CausalContext
  /** The first entry that this edge has replaced with its placeholder. The sender must wait for the verdict on it. */
  vetoed: CausalContext | undefined
}

/** The state of the link after a submit. */
type Outcome =
  | { readonly state: 'open' }
  | { readonly state: 'blocked' }
  | { readonly state: 'behind'; readonly needs: CausalContext; readonly needsMaps: boolean }

type EntryStatus =
  /** Only one of the two has processed its rejection. Once both have, the sender resubmits. */
  | { readonly kind: 'unsettled' }
  | { readonly kind: 'held' }
  | { readonly kind: 'decided' }
  | { readonly kind: 'dropped'; readonly reason: Reason }
  | { readonly kind: 'new' }

/** Appends a neighbor's entries to the outbox, as far as both have settled the same voids. */
export function receiveEntries(inbound: Inbound, submit: Submit): void {
  const { context, settings, from, of } = inbound
  const link = contactOf(context, from)[of]
  if (!takesSubmit(link, submit.isRestart) || submit.isJoined) return
  const causes = { needs: submit.version, needsWhole: subtractContexts(submit.version, submit.missing) }
  if (!hasConfirmed(context, settings[of], from, causes)) {
    moveLink(context, from, of, fellBehind, causes)
    return
  }

  const { irreversible } = context.outbox[of]
  const before = followerOf(context, of)
  const intake: Intake = {
    shown: before.shown,
    outbox: before.outbox,
    hasPending: before.hasPending,
    received: emptyContext(),
    provisional: emptyContext(),
    vetoed: undefined,
  }
  const outcome = unsettledOutcome(inbound, submit) ?? takeEntries(inbound, intake, submit)

  const { shown, outbox, hasPending, received, provisional } = intake
  endSubmit(inbound, outcome)
  noteOnLink(context, from, of, { received: joinContexts(link.received, received) })
  if (hasDots(received) && !isFromEdge(inbound)) post(context, from, { kind: 'taken', of, dots: received })
  if (outbox === before.outbox) return

  const isExact = before.isExact && !hasDots(context.outbox[of].ledger.voids) && !hasDots(outbox.voids)
  setFollower(context, of, { shown, outbox, hasPending, isExact })
  const changesLedger = context.outbox[of].irreversible !== irreversible || outbox.voids !== before.outbox.voids
  markDirty(context, settings[of], changesLedger)
  if (!context.outbox.decides) addProvisional(context, settings, of, provisional)
}

const isFromEdge = ({ context, from }: Inbound): boolean => isServer(context.outbox, contactOf(context, from))

const behind = (needs: CausalContext): Outcome => ({ state: 'behind', needs, needsMaps: false })

const stopped = (needs: CausalContext | undefined): Outcome =>
  needs === undefined ? { state: 'blocked' } : behind(needs)

/** Returns the outcome for a sender whose entries still build on a change that is rejected here. */
function unsettledOutcome({ context, of }: Inbound, { standing }: Submit): Outcome | undefined {
  const { voids } = followerOf(context, of).outbox
  const vetoed = subtractContexts(commonDots(standing, voids), confirmedOf(context, of).seen)
  if (context.outbox.decides && hasDots(vetoed)) return behind(vetoed)
  return contextsDisjoint(standing, context.outbox[of].ledger.voids) ? undefined : { state: 'blocked' }
}

function endSubmit({ context, from, of }: Inbound, outcome: Outcome): void {
  switch (outcome.state) {
    case 'open':
      moveLink(context, from, of, opened)
      break
    case 'blocked':
      moveLink(context, from, of, blocked)
      break
    case 'behind':
      moveLink(context, from, of, fellBehind, { needs: outcome.needs, needsMaps: outcome.needsMaps })
      break
    default:
      outcome satisfies never
  }
}

/** Takes the entries in order, up to the first that it cannot take. */
function takeEntries(inbound: Inbound, intake: Intake, { bytes }: Submit): Outcome {
  const { context, settings, of } = inbound
  const lacksMaps = lacksRuledMaps(context, settings, of)
  for (const sent of submittedEntries(inbound, bytes)) {
    const isForeign = isFromEdge(inbound) && ownerOf(authorOf(sent.delta)) !== ownerOf(context.self)
    const stop = takeEntry(inbound, intake, isForeign ? { ...sent, isForeign } : sent, lacksMaps)
    if (stop !== undefined) return stop
  }
  return intake.vetoed === undefined ? { state: 'open' } : behind(intake.vetoed)
}

/** Returns an outcome if the submit ends at this entry. */
function takeEntry(inbound: Inbound, intake: Intake, entry: Entry, lacksMaps: boolean): Outcome | undefined {
  const { context, settings, from, of } = inbound
  const { decides } = context.outbox
  const dots = dotsOf(entry.delta)
  const status = statusOf(inbound, intake.outbox, entry, dots)
  switch (status.kind) {
    case 'unsettled': {
      // Wait for the verdict: the authority may still accept the entry from another sender.
      const awaitsVerdict = (decides || isFromEdge(inbound)) && !contextLeq(dots, confirmedOf(context, of).seen)
      return stopped(intake.vetoed ?? (awaitsVerdict ? dots : undefined))
    }
    case 'dropped':
      post(context, from, { kind: 'drop', of, reason: status.reason })
      return stopped(isFromEdge(inbound) ? dots : intake.vetoed)
    case 'held':
      noteReceived(inbound, intake, entry, dots)
      return undefined
    case 'decided':
      noteReceived(inbound, intake, entry, dots)
      if (!entry.isVoid && needsDecided(context, from, of, dots)) append(inbound, intake, entry, dots)
      return undefined
    case 'new': {
      if (decides && lacksMaps && changesRuledMap(inbound, entry))
        return { state: 'behind', needs: intake.vetoed ?? emptyContext(), needsMaps: true }
      const isAfterVeto = intake.vetoed !== undefined
      const checked = decides ? settings.deciding().checkAtEdge(inbound, intake.shown, entry, isAfterVeto) : entry
      if (checked === undefined) return behind(intake.vetoed ?? dots)
      if (checked.isVoid !== entry.isVoid) intake.vetoed ??= dots
      noteReceived(inbound, intake, checked, dots)
      intake.shown = withChange(inbound, intake.shown, checked)
      intake.hasPending = true
      append(inbound, intake, checked, dots)
      return undefined
    }
    default:
      return status satisfies never
  }
}

function statusOf(inbound: Inbound, outbox: Outbox, entry: Entry, dots: CausalContext): EntryStatus {
  const { context, of } = inbound
  const { ledger } = context.outbox[of]
  const isHeld = contextLeq(dots, outbox.dots)
  const isVoidHere = !contextsDisjoint(dots, ledger.voids) || !contextsDisjoint(dots, outbox.voids)
  if (isVoidHere ? !entry.isVoid : entry.isVoid && isHeld) return { kind: 'unsettled' }
  if (isHeld) return { kind: 'held' }
  if (isDecided(typeOf(inbound), confirmedOf(context, of).seen, ledger, entry.delta)) return { kind: 'decided' }
  const reason = whyDropped(context, of, dots)
  return reason === undefined ? { kind: 'new' } : { kind: 'dropped', reason }
}

function noteReceived(inbound: Inbound, intake: Intake, { isForeign }: Entry, dots: CausalContext): void {
  intake.received = joinContexts(intake.received, dots)
  if (isForeign || isFromEdge(inbound)) intake.provisional = joinContexts(intake.provisional, dots)
}

function append(inbound: Inbound, intake: Intake, entry: Entry, dots: CausalContext): void {
  intake.outbox = withEntry(typeOf(inbound), intake.outbox, entry)
  if (entry.isVetoed) addIrreversible(inbound.context, inbound.of, dots)
}

/**
 * Returns the reason if the server has refused an entry without a verdict. `doubtful` also has dots that the server has
 * merely lost. Those must be resubmitted, because dropping them would discard their writer's later changes too.
 */
function whyDropped(context: StepContext, of: DataClass, dots: CausalContext): Reason | undefined {
  if (contextsDisjoint(dots, followerOf(context, of).doubtful)) return undefined
  const { ledger, reasons } = context.outbox[of]
  const known = findLast(reasons, each => contextLeq(dots, each.dots))
  const isRefused = known !== undefined && contextsDisjoint(dots, ledger.voids)
  if (!isRefused && !contextLeq(dots, confirmedOf(context, of).seen)) return undefined
  return { dots, reason: known?.reason ?? 'The server refused the change.', data: known?.data ?? [] }
}

/** Throws if the change is forged or does not fit. */
function withChange(inbound: Inbound, before: Shown, { delta }: Entry): Shown {
  const type = typeOf(inbound)
  const after = merge(type, before, delta)
  refuseForged(type, before, after, delta)
  const problem = growthProblem(inbound, before, after, delta)
  if (problem !== undefined) throw limitError(problem)
  return after
}

/**
 * Returns true if confirmed state has what a neighbor's entries build on. The server would void those that edit missing
 * content.
 */
export function hasConfirmed(
  context: StepContext,
  settings: ClassSettings,
  name: string,
  { needs, needsWhole = emptyContext() }: Needs,
): boolean {
  const { of } = settings
  if (!contextLeq(needs, confirmedOf(context, of).seen)) return false
  if (rowsHooks(context)?.hasRowsOf(context, name) === false) return false
  const ledger = ledgerIn(context, of)
  if (contextsDisjoint(needsWhole, missingAnywhere(ledger))) return true
  const hidden = unite(contactOf(context, name).hello?.lacks[of] ?? noFields, lacksFor(context, settings, name))
  return contextsDisjoint(needsWhole, missingAnywhere(withoutHidden(ledger, hidden)))
}

/** Records that an edge has accepted some entries. */
export function addProvisional(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  dots: CausalContext,
): void {
  const { outbox, provisional: before } = followerOf(context, of)
  const provisional = joinContexts(before, commonDots(dots, outbox.dots))
  if (provisional === before) return
  setFollower(context, of, { provisional })
  markDirty(context, settings[of], true)
}
