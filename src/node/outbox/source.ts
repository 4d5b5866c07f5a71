/**
 * Serves followers: compares their confirmed state with this store's, and tells them what is void and what is saved.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import { emptyReplicaMap } from '../../clocks/replica-map'
import { show } from '../../core/base/error'
import { partFor } from '../effects'
import {
  covers,
  type FieldSet,
  fieldSet,
  hasField,
  historyOf,
  isEmpty,
  minus,
  noFields,
  sameFields,
  unite,
} from '../field-set'
import { votersOf } from '../members'
import { classes, type DataClass } from '../node-message'
import type { StepContext } from '../part'
import { tell } from '../replicated/class-data'
import type { ClassSettings } from '../replicated/class-settings'
import { hearMessage, tellMachines } from '../replicated/part'
import { fieldsOf, hiddenFor, lacksOf } from '../replicated/partial-state'
import { rowsHooks } from '../rows/hooks'
import { hasMarkedMaps, markedMaps, withMarkedMaps, withoutUser } from '../rows/markers'
import { agree, canCombine, hasLostRewrite, listedFields, waitsForMissing, withoutHidden } from './agreement'
import { contactOf, isEqualServer, ownerOf, post, publishedLedger, setContact, setLink } from './context'
import { claimOf } from './follow'
import { commonDots, emptyLedger, hasDots, type Ledger, missingAnywhere, missingIn } from './ledger'
import type { Claim, Follow, Reason, Verdict } from './messages'
import { isFollowing } from './roles'
import type { OutboxSettings } from './settings'
import type { Contact } from './state'
import { newContact, newLink } from './state'

/** Ends the sync with a peer that followed this store. */
export function closeSink(context: StepContext, settings: OutboxSettings, name: string): void {
  const { isSink, source } = contactOf(context, name)
  setContact(context, name, { isSink: false, asked: undefined })
  if (!isSink) return
  if (context.outbox.role === 'authority') setContact(context, name, { eventual: newLink, causal: newLink })
  if (!source?.isOpen) tellMachines(context, settings, { kind: 'disconnected', peer: name })
}

export function canAnswer(context: StepContext, from: string): boolean {
  const { upstream } = context.outbox
  return upstream === undefined || (upstream !== from && isFollowing(context))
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
    const text = `Store: ${show(from)} has data from another server, whose history or read list differs. It takes nothing from this one.`
    if (context.outbox.role === 'authority') context.effects.push({ kind: 'warning', text })
    return
  }
  const verdicts = { eventual, causal }
  const contact = contactOf(context, from)
  if (
    classes.some(of => verdicts[of].action === 'reset' && contact[of].deferred && isAhead(context, settings, of, asked))
  ) {
    setContact(context, from, { asked })
    return
  }
  post(context, from, { kind: 'answer', round: asked.round, verdicts })
  if (eventual.action !== 'open' || causal.action !== 'open') return
  setContact(context, from, { isSink: true, refusals: newContact.refusals })
  for (const of of classes) startSync(context, settings, from, of, asked)
  if (classes.some(of => markedMaps(verdicts[of].lacks, of).length > 0)) partFor(context, 'rows')
  rowsHooks(context)?.serve(context, from, asked)
}

/** Connects a sync machine to a follower. An authority also gives it the handshake that `follow` stands for. */
function startSync(context: StepContext, settings: OutboxSettings, from: string, of: DataClass, asked: Follow): void {
  const { event, [of]: link } = contactOf(context, from)
  const isAuthority = context.outbox.role === 'authority'
  // A client gets all changes in one message, as its single rows come in one patch.
  const isClient = isAuthority || (hasMarkedMaps(context.partial.lacks) && !asked.isMutual)
  const told = { kind: 'connected', peer: from, role: isClient ? 'client' : event.role } as const
  const hidden = hiddenFrom(context, settings[of], from)
  if (link.deferred) setLink(context, from, of, { deferred: undefined })
  // Loaded now, so that the follower does not wait for a timer.
  settings.sync.sending()
  if (isEmpty(hidden)) tell(context, settings[of], told)
  else settings.peers().joinCopy(context, settings[of], hidden, told)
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
  if (isAuthority && sync.session !== 0) hearMessage(context, settings, from, { to: of, sync })
}

/** Returns true if a follower has content that this store lacks. */
export function isAhead(context: StepContext, settings: OutboxSettings, of: DataClass, { claims }: Follow): boolean {
  return hasMore(claims[of], claimOf(context, settings[of]), of)
}

/** Returns true if a claim has content that another one lacks. */
function hasMore(theirs: Claim, ours: Claim, of: DataClass): boolean {
  if (!contextLeq(theirs.seen, ours.seen)) return true
  if (!hasDots(missingAnywhere(ours.ledger))) return false
  return listedFields(theirs.ledger, ours.ledger, withMarkedMaps(theirs.lacks, of)).some(field => {
    const fillable = subtractContexts(missingIn(ours.ledger, field), missingIn(theirs.ledger, field))
    return !contextsDisjoint(fillable, theirs.seen)
  })
}

/** Returns the fields that a follower does not get from this store. */
export function lacksFor(context: StepContext, settings: ClassSettings, name: string): FieldSet {
  return unite(lacksOf(context, settings), fieldsOf(context, settings, hiddenFor(context, name)))
}

/**
 * Returns the fields that this store has, and a peer may not read. Every store has some history: the text that it saw
 * being deleted.
 */
export function hiddenFrom(context: StepContext, settings: ClassSettings, name: string): FieldSet {
  return hiddenFor(context, name).length === 0
    ? noFields
    : unite(
        withoutUser(minus(lacksFor(context, settings, name), lacksOf(context, settings)), settings.of),
        fieldSet(hiddenFor(context, name).filter(field => field === historyOf(settings.of))),
      )
}

/** Returns undefined if the two cannot sync, and the follower keeps its data. */
function verdictOn(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  of: DataClass,
  { claims, isMutual, canReset, hasRepaired }: Follow,
): Verdict | undefined {
  const theirs = claims[of]
  const lacks = lacksFor(context, settings[of], from)
  const { ledger } = context.outbox[of]
  const ours = { ...claimOf(context, settings[of]), ledger, lacks }
  const isEmpty = !hasDots(ours.seen)
  // All properties are here, since adding one to a spread would give each verdict a hidden class of its own.
  const none = emptyContext()
  const verdict: Verdict = {
    action: 'open',
    seen: none,
    ledger: emptyLedger,
    lacks,
    isEmpty,
    reasons: [],
    doubtful: none,
  }
  const hasNews = !(isMutual && context.outbox.upstream === undefined) && hasMore(theirs, ours, of)
  const fits = hasDots(theirs.seen)
    ? sameFields(lacks, theirs.lacks) &&
      (isEmpty || agree(theirs, ours, lacks)) &&
      (isMutual || !hasLostRewrite(theirs.ledger, ledger))
    : canReset || covers(lacks, theirs.lacks)
  // A follower with several sources keeps its ledger, which may name dots that it has not received yet.
  const fitsLedger =
    !isMutual ||
    (canCombine(theirs, ours, unite(lacks, theirs.lacks)) && !waitsForMissing(context[of].sync.replica, theirs.ledger))
  const isStale =
    canReset &&
    hasField(lacks, historyOf(of)) &&
    hasDots(theirs.seen) &&
    settings.peers().needsReset(context[of].sync.replica, theirs.seen)
  if (
    fits &&
    fitsLedger &&
    !hasNews &&
    !isStale &&
    (hasDots(ours.seen) || contextsDisjoint(theirs.seen, ledger.voids))
  ) {
    const { voids } = publishedLedger(context, of)
    const reasons = reasonsFor(context, of, from, subtractContexts(voids, theirs.ledger.voids))
    const shown = withoutHidden({ ...ledger, voids }, lacks)
    const doubtful = hiddenDoubts(context, settings[of], shown)
    return { ...verdict, ledger: shown, reasons, doubtful }
  }
  if (!canReset) return undefined
  // If this store has lost content, a delta is not enough, so the follower must send its whole state.
  const known = hasDots(missingAnywhere(ledger)) ? emptyContext() : ours.seen
  if (hasNews && !hasRepaired) {
    const voids = commonDots(subtractContexts(publishedLedger(context, of).voids, theirs.ledger.voids), theirs.seen)
    return { ...verdict, action: 'repair', seen: known, ledger: { ...emptyLedger, voids } }
  }
  return { ...verdict, action: 'reset', reasons: contactOf(context, from).refusals[of] ?? [] }
}

/** Returns the dots that a hidden field may lack, although the ledger that a follower gets has them as complete. */
function hiddenDoubts(context: StepContext, settings: ClassSettings, shown: Ledger): CausalContext {
  const { ledger, follower } = context.outbox[settings.of]
  const own = subtractContexts(missingAnywhere(ledger), missingAnywhere(shown))
  if (follower === undefined || isEmpty(lacksOf(context, settings))) return own
  return joinContexts(own, commonDots(follower.doubtful, context[settings.of].sync.replica.seen))
}

/** Only the sender, the author and equal servers learn why a change was rejected. */
function reasonsFor(
  { outbox, members }: StepContext,
  of: DataClass,
  name: string,
  voids: CausalContext,
): readonly Reason[] {
  if (!hasDots(voids)) return []
  const owner = ownerOf(name)
  const isEqual = isEqualServer(outbox, outbox.contacts.get(name) as Contact) && votersOf(members).includes(name)
  return outbox[of].reasons.filter(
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
