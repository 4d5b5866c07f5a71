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
} from '../../core/clock/causal-context'
import { emptyReplicaMap } from '../../core/clock/replica-map'
import { covers, type FieldSet, sameFields } from '../field-set'
import { classes, type DataClass } from '../node-message'
import type { StepContext } from '../part'
import { fieldsOf, lacksOf } from '../replicated/partial-state'
import { agree, joinLedgers, listedFields, withoutHidden } from './agreement'
import {
  contactOf,
  followerOf,
  type OfNode,
  ownerOf,
  post,
  setContact,
  setLink,
  setOutbox,
  startTimer,
} from './context'
import { adoptLacks, adoptLedger, claimOf, endLink, endLinks, tellMachines } from './follow'
import { commonDots, emptyLedger, hasDots, missingAnywhere, missingIn } from './ledger'
import type { BodyOf, Claim, Follow, Reason, Verdict } from './messages'
import { isFollowing } from './roles'
import type { OutboxSettings } from './settings'
import { newContact, newLink, type Source } from './state'

/** Ends the sync with a peer that followed this store. */
export function closeSink(context: StepContext, settings: OutboxSettings, name: string): void {
  const { isSink, source } = contactOf(context, name)
  setContact(context, name, { isSink: false, asked: undefined })
  if (!isSink) return
  if (context.outbox.role === 'authority') {
    setContact(context, name, { eventual: newLink, causal: newLink })
    settings.direct.disconnected(context, name, false)
  } else if (!source?.isOpen) tellMachines(context, settings, name, false)
}

/** Answers `follow`. A follower that is still connecting to its own upstream answers later. */
export function answerFollow(context: StepContext, settings: OutboxSettings, from: string, asked: Follow): void {
  const { role, upstream } = context.outbox
  closeSink(context, settings, from)
  if (role === 'follower' && upstream !== undefined && (upstream === from || !isFollowing(context))) {
    setContact(context, from, { asked })
    return
  }
  const [eventual, causal] = classes.map(of => verdictOn(context, settings, from, of, asked))
  if (eventual === undefined || causal === undefined) return
  post(context, from, { kind: 'answer', round: asked.round, verdicts: { eventual, causal } })
  if (eventual.action !== 'open' || causal.action !== 'open') return
  setContact(context, from, { isSink: true, refusals: newContact.refusals })
  if (role === 'follower') tellMachines(context, settings, from, true)
  else startSync(context, settings, from, asked)
}

/** Connects an authority's sync machines to a follower, and gives them the handshakes that its `follow` stands for. */
function startSync(context: StepContext, { direct }: OutboxSettings, from: string, { claims, sessions }: Follow): void {
  direct.connected(context, { ...contactOf(context, from).event, role: 'client' })
  for (const of of classes) {
    // Only the disks of members count, and a follower is none.
    const unsaved = { saved: emptyReplicaMap<number>(), epoch: 0 }
    const sync = { kind: 'hello', session: sessions[of], heard: undefined, seen: claims[of].seen, ...unsaved } as const
    if (sync.session !== 0) direct.message(context, from, { to: of, sync })
  }
}

/** Returns true if a claim has content that another one lacks. */
function hasMore(theirs: Claim, ours: Claim): boolean {
  if (!contextLeq(theirs.seen, ours.seen)) return true
  if (!hasDots(missingAnywhere(ours.ledger))) return false
  return listedFields(theirs.ledger, ours.ledger, theirs.lacks).some(field => {
    const fillable = subtractContexts(missingIn(ours.ledger, field), missingIn(theirs.ledger, field))
    return !contextsDisjoint(fillable, theirs.seen)
  })
}

/** Returns the fields that a follower does not get from this store. */
export function lacksFor(context: StepContext, settings: OutboxSettings, name: string, of: DataClass): FieldSet {
  if (context.outbox.role === 'follower') return lacksOf(context, settings[of])
  return fieldsOf(context, settings[of], contactOf(context, name).event.hidden ?? [])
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
  const lacks = lacksFor(context, settings, from, of)
  const ours = { ...claimOf(context, settings[of]), lacks }
  const { ledger, holds } = context.outbox[of]
  const isEmpty = !hasDots(ours.seen)
  const verdict = { seen: emptyContext(), ledger: emptyLedger, lacks, isEmpty, reasons: [] }
  const isAhead = !(isMutual && context.outbox.upstream === undefined) && hasMore(theirs, ours)
  const fits = hasDots(theirs.seen)
    ? sameFields(lacks, theirs.lacks) && (isEmpty || agree(theirs, ours, lacks))
    : canReset || covers(lacks, theirs.lacks)
  if (fits && !isAhead && (hasDots(ours.seen) || contextsDisjoint(theirs.seen, ledger.voids))) {
    const voids = subtractContexts(ledger.voids, holds)
    const reasons = reasonsFor(context, of, from, subtractContexts(voids, theirs.ledger.voids))
    return { ...verdict, action: 'open', ledger: withoutHidden({ ...ledger, voids }, lacks), reasons }
  }
  if (!canReset) return undefined
  // With missing dots, a difference would not do: the follower sends all that it has.
  const known = hasDots(missingAnywhere(ledger)) ? emptyContext() : ours.seen
  if (isAhead && !hasRepaired) return { ...verdict, action: 'repair', seen: known }
  return { ...verdict, action: 'reset', reasons: contactOf(context, from).refusals[of] ?? [] }
}

/** Opens the sync with a neighbor that has agreed to it, while neither reaches an authority. */
export function openMutual(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  verdicts: BodyOf<'answer'>['verdicts'],
): void {
  const differing = classes.filter(of => !sameFields(verdicts[of].lacks, lacksOf(context, settings[of])))
  if (differing.length > 0) {
    // An empty store adopts the hidden fields of its neighbor. The other links have assumed the old ones.
    if (differing.some(of => hasDots(context[of].sync.replica.seen))) return
    for (const of of differing) adoptLacks(context, settings, of, verdicts[of].lacks)
    endLinks(context, settings)
    return
  }
  const conflicts = (of: DataClass): boolean => {
    const { seen, ledger } = claimOf(context, settings[of])
    return !contextsDisjoint(subtractContexts(verdicts[of].ledger.voids, ledger.voids), seen)
  }
  if (classes.some(conflicts)) {
    endLink(context, settings, from)
    return
  }
  for (const of of classes)
    adoptLedger(context, settings, of, joinLedgers(claimOf(context, settings[of]), verdicts[of].ledger))
  setContact(context, from, { source: { ...(contactOf(context, from).source as Source), isOpen: true } })
  tellMachines(context, settings, from, true)
}

/** Only the sender and the author learn why a change was rejected. */
function reasonsFor({ outbox }: OfNode, of: DataClass, name: string, voids: CausalContext): readonly Reason[] {
  if (!hasDots(voids)) return []
  const owner = ownerOf(name)
  return outbox[of].reasons.filter(
    ({ dots, sender }) => (sender === name || dots.ids.some(id => ownerOf(id) === owner)) && contextLeq(dots, voids),
  )
}

/** Sends new voids to all followers. It must precede their blanks. */
export function publishVoids(context: StepContext, of: DataClass, dots: CausalContext): void {
  for (const [name, { isSink }] of context.outbox.contacts)
    if (isSink) post(context, name, { kind: 'voids', of, dots, reasons: reasonsFor(context, of, name, dots) })
}

/** Returns the dots that the authority is known to have saved. */
function durableIn(node: OfNode, of: DataClass): CausalContext {
  return node.outbox.role === 'follower' ? followerOf(node, of).durable : node[of].disk.saved
}

/** Notes that a follower waits for some dots to be saved. */
export function addAwaited(
  context: StepContext,
  settings: OutboxSettings,
  name: string,
  of: DataClass,
  dots: CausalContext,
): void {
  if (!hasDots(dots)) return
  const { awaiting } = context.outbox
  setLink(context, name, of, { awaits: joinContexts(contactOf(context, name)[of].awaits, dots) })
  if (!awaiting.includes(name)) setOutbox(context, { awaiting: [...awaiting, name] })
  if (!contextsDisjoint(dots, durableIn(context, of))) startTimer(context, 'saved', settings.batchMs)
}

/** Sends `saved` to the followers that wait for it. */
export function reportSaved(context: StepContext): void {
  const awaiting = context.outbox.awaiting.filter(name => {
    if (!context.outbox.contacts.has(name)) return false
    for (const of of classes) {
      const { awaits } = contactOf(context, name)[of]
      const dots = commonDots(awaits, durableIn(context, of))
      if (!hasDots(dots)) continue
      post(context, name, { kind: 'saved', of, dots })
      setLink(context, name, of, { awaits: subtractContexts(awaits, dots) })
    }
    return classes.some(of => hasDots(contactOf(context, name)[of].awaits))
  })
  setOutbox(context, { awaiting })
}
