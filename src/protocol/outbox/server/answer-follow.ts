/**
 * The serving side of the handshake: compares a follower's confirmed state with this store's, starts the sync, and
 * publishes voids.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { emptyReplicaMap } from '../../../clocks/replica-map'
import { show } from '../../../core/base/error'
import { classes, type DataClass } from '../../base/data-class'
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
} from '../../base/ledger'
import { hasMarkedMaps, markedMaps, withMarkedMaps } from '../../base/row-markers'
import type { ClassSettings } from '../../kernel/class-settings'
import { partFor, reportRejected } from '../../kernel/effects'
import {
  addVoids,
  confirmedOf,
  contactOf,
  hasUpstream,
  isAuthority,
  isEqualServer,
  isVoter,
  ledgerIn,
  noteOnLink,
  ownerOf,
  post,
  publishedLedger,
  setContact,
  syncedOf,
  warn,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { type RestartSync, rowsHooks } from '../../kernel/row-hooks'
import { notifySync } from '../../replicated/class-data'
import { notifyMachines, receiveSyncMessage } from '../../replicated/part'
import { newLink } from '../../state/link'
import { newContact } from '../../state/outbox-state'
import { standingDots } from '../../state/pages'
import { lacksOf } from '../../state/partial-state'
import type { Claim, Follow, Reason, Verdict } from '../../wire/outbox-messages'
import { claimOf, stopSync } from '../client/follow'
import { isFollowing } from '../client/roles'
import { agree, canCombine, listedFields, namesAny, waitsForMissing, withoutHidden } from '../common/agreement'
import { hiddenFrom, lacksFor } from '../common/hidden-fields'
import { lostAnywhere } from '../common/returned-dots'
import { lacksRuledMaps } from '../common/ruled-maps'
import type { OutboxSettings } from '../common/settings'

/** Ends the sync with a peer that followed this store. */
export function closeSink(context: StepContext, settings: OutboxSettings, name: string): void {
  const { isSink, source } = contactOf(context, name)
  setContact(context, name, { isSink: false, asked: undefined })
  if (!isSink) return
  if (isAuthority(context)) setContact(context, name, { eventual: newLink, causal: newLink })
  if (!source?.isOpen) stopSync(context, settings, name)
}

/** Returns false for a follower's own upstream, and while it is still connecting to that. */
export function canAnswer(context: StepContext, from: string): boolean {
  const { upstream } = context.outbox
  return upstream === undefined || (upstream !== from && isFollowing(context))
}

/**
 * Returns true while rows may be arriving from the upstream. A neighbor's repair would restart that download, and has
 * only the rows that the neighbor holds.
 */
function isLoadingRows({ outbox: { upstream }, partial, traffic }: StepContext): boolean {
  return upstream !== undefined && hasMarkedMaps(partial.lacks) && traffic.isBusy(upstream, 'data')
}

/** Answers `follow`. A follower that is still connecting to its own upstream answers later. */
export function answerFollow(context: StepContext, settings: OutboxSettings, from: string, asked: Follow): void {
  closeSink(context, settings, from)
  if (!canAnswer(context, from)) {
    setContact(context, from, { asked })
    return
  }
  const [eventual, causal] = classes.map(of => verdictOn(context, settings, from, of, asked))
  if (eventual === undefined || causal === undefined) {
    const text =
      `Store: ${show(from)} has data from another server, whose history or read list differs. ` +
      'It takes nothing from this one.'
    if (isAuthority(context)) warn(context, text)
    return
  }
  const verdicts = { eventual, causal }
  // The rules for a repair need the rows, and so do those of an edge below this one.
  const needsMaps = (of: DataClass): boolean =>
    verdicts[of].action === 'repair' || contactOf(context, from).hello?.decides === true
  const mustWait = (of: DataClass): boolean =>
    (needsMaps(of) && lacksRuledMaps(context, settings, of)) ||
    (!asked.isMutual && contactOf(context, from)[of].forwarded !== undefined) ||
    (verdicts[of].action === 'repair' ? isLoadingRows(context) : awaitsRepair(context, settings, from, of, asked))
  if (classes.some(mustWait)) {
    setContact(context, from, { asked })
    return
  }
  if (context.outbox.isEdge) for (const of of classes) listTaken(context, from, of)
  post(context, from, { kind: 'answer', round: asked.round, verdicts })
  // A reset has the reasons why this store has refused the changes of a repair.
  for (const { action, reasons } of [eventual, causal])
    if (action === 'reset')
      for (const { data, reason } of reasons) reportRejected(context, { peer: from, data, reason })
  if (eventual.action !== 'open' || causal.action !== 'open') return
  setContact(context, from, { isSink: true, refusals: newContact.refusals })
  for (const of of classes) startSync(context, settings, from, of, asked)
  if (classes.some(of => markedMaps(verdicts[of].lacks, of).length > 0)) partFor(context, 'rows')
  rowsHooks(context)?.serve(context, from, asked, isAuthority(context) ? restarterOf(settings, from, asked) : undefined)
}

function restarterOf(settings: OutboxSettings, peer: string, asked: Follow): RestartSync {
  return (context, of) => {
    notifyMachines(context, settings, { kind: 'disconnected', peer }, [of])
    startSync(context, settings, peer, of, asked)
  }
}

/** Reports to a client which of its entries this edge has already. */
function listTaken(context: StepContext, client: string, of: DataClass): void {
  const { follower } = context.outbox[of]
  const dots = follower && commonDots(contactOf(context, client)[of].received, standingDots(follower.outbox))
  if (dots && hasDots(dots)) post(context, client, { kind: 'taken', of, dots })
}

/** Connects a sync machine to a follower. An authority also gives it the handshake that `follow` stands for. */
function startSync(context: StepContext, settings: OutboxSettings, from: string, of: DataClass, asked: Follow): void {
  const { event, [of]: link } = contactOf(context, from)

  // The role `client` makes the sync machine send all changes in one message. That matches the rows of partly loaded
  // maps, which also arrive in one update.
  const isClient = isAuthority(context) || (hasMarkedMaps(context.partial.lacks) && !asked.isMutual)
  const connected = { kind: 'connected', peer: from, role: isClient ? 'client' : event.role } as const
  const hidden = hiddenFrom(context, settings[of], from)
  if (link.deferred) noteOnLink(context, from, of, { deferred: undefined })
  // Load the sending code now, so that the follower does not wait for a timer.
  settings.sync.sending()
  if (isEmpty(hidden)) notifySync(context, settings[of], connected)
  else settings.peers().joinCopy(context, settings[of], hidden, connected)
  const { seen } = asked.claims[of]
  // Only the disks of members count, and a follower is not a member.
  const sync = {
    kind: 'hello',
    session: asked.sessions[of],
    heard: undefined,
    seen,
    saved: emptyReplicaMap<number>(),
    epoch: 0,
  } as const
  if (isAuthority(context) && sync.session !== 0) receiveSyncMessage(context, settings, from, { to: of, sync })
}

/** Returns true if a follower's repair is deferred, and no other server has delivered its content yet. */
export function awaitsRepair(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  of: DataClass,
  { claims }: Follow,
): boolean {
  const { deferred } = contactOf(context, from)[of]
  if (deferred === undefined) return false
  if (deferred.needs) return true
  const ours = claimOf(context, settings[of])
  return !contextLeq(deferred.news, ours.seen) || hasMore(claims[of], ours, withMarkedMaps(claims[of].lacks, of))
}

/** Returns true if a follower may have content that this server has lost, if only in single rows. */
function hasLostContent(theirs: Claim, ours: Claim): boolean {
  return (
    hasMore(theirs, ours, theirs.lacks) ||
    namesAny(voidsOnlyIn(theirs.ledger, ours.ledger), missingAnywhere(ours.ledger))
  )
}

/** Returns true if the first state has content that the second lacks, in the fields outside `ignored`. */
function hasMore(theirs: Claim, ours: Claim, ignored: FieldSet): boolean {
  if (!contextLeq(theirs.seen, ours.seen)) return true
  if (!hasMissing(ours.ledger)) return false
  return listedFields(theirs.ledger, ours.ledger, ignored).some(field => {
    const fillable = subtractContexts(missingIn(ours.ledger, field), missingIn(theirs.ledger, field))
    return !contextsDisjoint(fillable, theirs.seen)
  })
}

/** Returns undefined if the two cannot sync, and the follower keeps its data. */
function verdictOn(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  of: DataClass,
  asked: Follow,
): Verdict | undefined {
  const theirs = asked.claims[of]
  const lacks = lacksFor(context, settings[of], from)
  const ledger = ledgerIn(context, of)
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
  const hasNews = hasContentToReturn(context, of, asked, ours)
  const canKeep = canKeepState(context, settings, of, asked, ours)
  const published = publishedLedger(context, of)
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

/** Returns true if a follower may have confirmed content that this store lacks, and can only get by a repair. */
function hasContentToReturn(context: StepContext, of: DataClass, { claims, isMutual }: Follow, ours: Claim): boolean {
  const theirs = claims[of]
  if (isAuthority(context) && !isMutual) return hasLostContent(theirs, ours)
  if (isMutual && !hasUpstream(context)) return false
  return hasMore(theirs, ours, withMarkedMaps(theirs.lacks, of))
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
  const { seen } = theirs
  const { lacks, ledger } = ours
  const isEmpty = !hasDots(ours.seen)
  const fits = hasDots(seen)
    ? sameFields(lacks, theirs.lacks) &&
      (isEmpty || agree(theirs, ours, lacks)) &&
      (isMutual || !hasRewrite(voidsOnlyIn(theirs.ledger, ledger)))
    : canReset || covers(lacks, theirs.lacks)
  // A follower with several sources keeps its ledger, which may name dots that it has not received yet.
  const fitsLedger =
    !isMutual ||
    (canCombine(theirs, ours, unite(lacks, theirs.lacks)) && !waitsForMissing(syncedOf(context, of), theirs.ledger))
  const isStale =
    canReset &&
    hasField(lacks, historyOf(of)) &&
    hasDots(seen) &&
    settings.peers().needsReset(syncedOf(context, of), seen)
  // `fits` skips the comparison for an empty store, which may already have voids.
  const hasRejected = isEmpty && !contextsDisjoint(seen, ledger.voids)
  return fits && fitsLedger && !isStale && !hasRejected
}

/** Returns the dots that a hidden field may lack, although the ledger that a follower gets has them as complete. */
function hiddenDoubts(context: StepContext, settings: ClassSettings, shown: Ledger): CausalContext {
  const { ledger, follower } = context.outbox[settings.of]
  const own = subtractContexts(missingAnywhere(ledger), missingAnywhere(shown))
  if (follower === undefined || isEmpty(lacksOf(context, settings))) return own
  return joinContexts(own, commonDots(follower.doubtful, syncedOf(context, settings.of).seen))
}

/** Only the sender, the author and equal servers learn why a change was rejected. */
function reasonsFor(context: StepContext, of: DataClass, name: string, voids: CausalContext): readonly Reason[] {
  if (!hasDots(voids)) return []
  const owner = ownerOf(name)
  const isEqual = isEqualServer(context.outbox, contactOf(context, name)) && isVoter(context, name)
  return context.outbox[of].reasons.filter(
    ({ dots, sender }) =>
      (isEqual || sender === name || dots.ids.some(id => ownerOf(id) === owner)) && contextLeq(dots, voids),
  )
}

/** Sends new voids to all followers and equal servers. Call it before merging the placeholders of those changes. */
export function publishVoids(context: StepContext, of: DataClass, dots: CausalContext): void {
  for (const [name, contact] of context.outbox.contacts)
    if (contact.isSink || (isEqualServer(context.outbox, contact) && !contact.event.hidden?.length))
      post(context, name, { kind: 'voids', of, dots, reasons: reasonsFor(context, of, name, dots) })
}

export function addAndPublishVoids(context: StepContext, settings: ClassSettings, voids: CausalContext): void {
  if (!hasDots(voids)) return
  addVoids(context, settings, voids)
  publishVoids(context, settings.of, voids)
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
