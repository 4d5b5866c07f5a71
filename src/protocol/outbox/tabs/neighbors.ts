/**
 * Exchanges pending changes and repairs between followers. One that holds an entry also holds its pending causes, so it
 * can rebase the entry alone.
 *
 * *Dots* are the ids of changes: a writer and a counter. A *follower* keeps its changes as outbox *entries* until an
 * *authority* (a server) has decided about them. Its *upstream* is the peer that it gets confirmed state from. A
 * *neighbor* is another follower, such as a tab. An *edge* is a server that is itself a follower. The *ledger* lists
 * the rejected changes (*voids*), and those whose content a server has lost (*missing*). To *settle* is to rebase the
 * outbox past a rejection. A *repair* returns lost changes to a server, and a *reset* fetches its whole state again.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { replicaIdParts } from '../../../clocks/replica-id'
import { getOf } from '../../../clocks/replica-map'
import { findLast } from '../../../core/collections/arrays'
import { encodeQuickly } from '../../../replica/encode'
import { merge } from '../../../replica/merge'
import type { Delta } from '../../../replica/replica'
import { authorOf } from '../../../replica/settle'
import type { AnyCrdt } from '../../../types/contract'
import { classes, type DataClass } from '../../base/data-class'
import { covers, noFields, sameFields, unite } from '../../base/field-set'
import { commonDots, hasDots, missingAnywhere } from '../../base/ledger'
import { hasMarkedMaps, usersIn } from '../../base/row-markers'
import type { ClassSettings } from '../../kernel/class-settings'
import {
  addIrreversible,
  allContacts,
  confirmedOf,
  contactOf,
  followerOf,
  hasDeferredRepair,
  hasSinks,
  isAuthority,
  isAuthorityPeer,
  isFollower,
  isServer,
  ledgerIn,
  markDirty,
  moveLink,
  noteOnLink,
  type OfNode,
  ownerOf,
  post,
  savedOf,
  setFollower,
  startTimer,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { rowsHooks } from '../../kernel/row-hooks'
import { keepOwn } from '../../replicated/class-data'
import { dotsOf, type Entry } from '../../state/entry'
import type { Needs } from '../../state/link'
import type { Follower } from '../../state/outbox-state'
import { withEntry } from '../../state/pages'
import { lacksOf } from '../../state/partial-state'
import type { Reason, Repair, Submit } from '../../wire/outbox-messages'
import { adoptLedger, claimOf } from '../client/follow'
import { hasOutgrown } from '../client/roles'
import { isDecided } from '../client/shown'
import { isOpenTo, submitTo } from '../client/submit'
import { canCombine, haveSameHistory, joinLedgers, waitsForMissing, withoutHidden } from '../common/agreement'
import { blocked, caughtUp, fellBehind, opened, takesSubmit } from '../common/link-receiving'
import type { Inbound, OutboxSettings } from '../common/settings'
import { hasSecondServer, passOn, stopSending } from '../peers/several-sources'
import { answerFollow, canAnswer, lacksFor } from '../server/answer-follow'
import { decodeDelta, growthProblem, limitError, refuseForged, submittedEntries, typeOf } from '../server/incoming'
import { changesRuledMap, lacksRuledMaps } from '../server/ruled-maps'
import { awaitsForwarding, forwardRepairs } from './forwarded-repairs'

/** Appends a neighbor's entries to the outbox, as far as both have settled the same voids. */
export function receiveEntries(inbound: Inbound, submit: Submit): void {
  const { context, settings, from, of } = inbound
  const { isRestart, version, standing, bytes } = submit
  const { type } = settings[of]
  const contact = contactOf(context, from)
  const link = contact[of]
  const { decides } = context.outbox
  const isFromEdge = isServer(context.outbox, contact)
  if (!takesSubmit(link, isRestart) || submit.isJoined) return
  const confirmed = confirmedOf(context, of)
  const needsWhole = subtractContexts(version, submit.missing)
  if (!hasConfirmed(context, settings[of], from, { needs: version, needsWhole })) {
    moveLink(context, from, of, fellBehind, { needs: version, needsWhole })
    return
  }
  const { ledger, irreversible } = context.outbox[of]
  const before = followerOf(context, of)
  let { shown, outbox, hasPending } = before
  let received = emptyContext()
  let provisional = emptyContext()
  // Block a sender whose entries still build on a change that is rejected here.
  const vetoed = subtractContexts(commonDots(standing, outbox.voids), confirmed.seen)
  let needs = decides && hasDots(vetoed) ? vetoed : undefined
  let isBlocked = needs !== undefined || !contextsDisjoint(standing, ledger.voids)
  const lacksMaps = lacksRuledMaps(context, settings, of)
  let needsMaps = false
  for (const sent of isBlocked ? [] : submittedEntries(inbound, bytes)) {
    const dots = dotsOf(sent.delta)
    let entry =
      isFromEdge && ownerOf(authorOf(sent.delta)) !== ownerOf(context.self) ? { ...sent, isForeign: true } : sent
    const isHeld = contextLeq(dots, outbox.dots)
    const isVoidHere = !contextsDisjoint(dots, ledger.voids) || !contextsDisjoint(dots, outbox.voids)
    // One of the two has not processed the rejection yet. Once it has, the sender resubmits.
    isBlocked = isVoidHere ? !entry.isVoid : entry.isVoid && isHeld
    if (isBlocked) {
      // Wait for the verdict: the authority may still accept the entry from another sender.
      if (decides || isFromEdge) needs ??= contextLeq(dots, confirmed.seen) ? undefined : dots
      break
    }
    const isKnown = isHeld || isDecided(type, confirmed.seen, ledger, entry.delta)
    const reason = isKnown ? undefined : whyDropped(context, of, dots)
    if (reason !== undefined) {
      isBlocked = true
      post(context, from, { kind: 'drop', of, reason })
      if (isFromEdge) needs = dots
      break
    }
    if (!isKnown && decides) {
      needsMaps = lacksMaps && changesRuledMap(inbound, entry)
      if (needsMaps) {
        needs ??= emptyContext()
        break
      }
      const checked = settings.deciding().checkAtEdge(inbound, shown, entry, needs !== undefined)
      if (checked?.isVoid !== entry.isVoid) needs ??= dots
      if (checked === undefined) break
      entry = checked
    }
    received = joinContexts(received, dots)
    if (isFromEdge || entry.isForeign) provisional = joinContexts(provisional, dots)
    if (isKnown && (isHeld || entry.isVoid || !needsDecided(context, from, of, dots))) continue
    if (!isKnown) shown = withChange(inbound, shown, entry)
    hasPending ||= !isKnown
    outbox = withEntry(type, outbox, entry)
    if (entry.isVetoed) addIrreversible(context, of, dots)
  }
  if (needs !== undefined) moveLink(context, from, of, fellBehind, { needs, needsMaps })
  else moveLink(context, from, of, isBlocked ? blocked : opened)
  noteOnLink(context, from, of, { received: joinContexts(link.received, received) })
  if (hasDots(received) && !isFromEdge) post(context, from, { kind: 'taken', of, dots: received })
  if (outbox === before.outbox) return
  const isExact = before.isExact && !hasDots(ledger.voids) && !hasDots(outbox.voids)
  setFollower(context, of, { shown, outbox, hasPending, isExact })
  markDirty(
    context,
    settings[of],
    context.outbox[of].irreversible !== irreversible || outbox.voids !== before.outbox.voids,
  )
  if (!decides) addProvisional(context, settings, of, provisional)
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

/**
 * Returns true if confirmed state has what a neighbor's entries build on. The server would void those that edit missing
 * content.
 */
function hasConfirmed(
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

/**
 * Sends `accepted` to a follower: as an edge for the entries that it has saved, and otherwise for those that the edge
 * above has.
 */
function sendAccepted(context: StepContext, { options }: OutboxSettings, name: string, of: DataClass): void {
  const { event, hello, [of]: link } = contactOf(context, name)
  const { outbox, provisional } = followerOf(context, of)
  const isClient = event.role === 'client' || (options.authorizes && !hello?.decides)
  const open = subtractContexts(commonDots(link.received, outbox.dots), link.accepted ?? emptyContext())
  const refused = joinContexts(outbox.voids, context.outbox[of].irreversible)
  const dots = subtractContexts(commonDots(open, isClient ? savedOf(context, of) : provisional), refused)
  if (!hasDots(dots)) return
  noteOnLink(context, name, of, { accepted: joinContexts(commonDots(link.accepted ?? dots, outbox.dots), dots) })
  post(context, name, { kind: 'accepted', of, dots })
}

type Shown = ReturnType<typeof confirmedOf>

/** Throws if the change is forged or does not fit. */
function withChange(inbound: Inbound, before: Shown, { delta }: Entry): Shown {
  const type = typeOf(inbound)
  const after = merge(type, before, delta)
  refuseForged(type, before, after, delta)
  const problem = growthProblem(inbound, before, after, delta)
  if (problem !== undefined) throw limitError(problem)
  return after
}

/** Runs after each step: checks the size of the outbox, and resumes waiting neighbors. */
export function tendNeighbors(context: StepContext, settings: OutboxSettings, before: OfNode): void {
  const { expectsServer, contacts } = context.outbox
  if (!expectsServer && hasSinks(context) && hasOutgrown(context, settings, before)) startTimer(context, 'role', 0)
  if (!context.outbox.decides && allContacts(context).some(awaitsForwarding)) forwardRepairs(context, settings)
  for (const [name, { asked, eventual, causal }] of contacts)
    if (asked || eventual.receiving.state === 'behind' || causal.receiving.state === 'behind')
      resumeNeighbor(context, settings, name)
}

/**
 * Answers a neighbor's `follow` once this store can, and asks for its entries again once their confirmed state has
 * arrived.
 */
function resumeNeighbor(context: StepContext, settings: OutboxSettings, name: string): void {
  const contact = contactOf(context, name)
  const { asked } = contact
  // A deferred repair is resumed by its own timer.
  if (asked && !hasDeferredRepair(contact) && canAnswer(context, name)) answerFollow(context, settings, name, asked)
  for (const of of classes) {
    const { receiving } = contactOf(context, name)[of]
    if (receiving.state !== 'behind' || !hasConfirmed(context, settings[of], name, receiving)) continue
    if (receiving.needsMaps && lacksRuledMaps(context, settings, of)) continue
    moveLink(context, name, of, caughtUp)
    post(context, name, { kind: 'resend', of, isSplit: true })
  }
}

/**
 * Merges the confirmed state of a neighbor that has no server of its own. This store then offers it to the authority.
 * A state that it cannot merge may still have the only copy of lost changes, so that goes to the upstream as it is.
 */
export function passRepair(inbound: Inbound, repair: Repair): void {
  const { context, from, of } = inbound
  const { seen } = confirmedOf(context, of)
  const { unverified, reset } = followerOf(context, of)
  const delta = decodeDelta(inbound, repair.bytes)
  if (reset === undefined && mergeRepair(inbound, repair, delta)) {
    // The neighbor's ledger vouches for the other new dots.
    const imported = commonDots(repair.unverified, subtractContexts(confirmedOf(context, of).seen, seen))
    setFollower(context, of, { unverified: joinContexts(unverified, imported) })
  } else {
    // The upstream reads it with this store's schema version.
    const bytes = encodeQuickly(typeOf(inbound), delta)
    noteOnLink(context, from, of, { forwarded: { repair: { ...repair, bytes }, attempts: 0, dueMs: -Infinity } })
  }
}

/**
 * Returns false if only the authority can join the two states. Unlike this store, it can take just the fields that fit
 * its limits.
 */
function mergeRepair(inbound: Inbound, { ledger, lacks }: Repair, delta: Delta<AnyCrdt>): boolean {
  const { context, settings, of } = inbound
  const { type } = settings[of]
  const ours = claimOf(context, settings[of])
  const theirs = { seen: delta.seen, ledger }
  if (!haveSameHistory(theirs, ours)) return false
  const before = confirmedOf(context, of)
  const mayForget = waitsForMissing(before, ledger) || waitsForMissing(delta, ours.ledger)
  if (mayForget || !sameFields(lacks, ours.lacks) || !canCombine(theirs, ours, lacks))
    return settings.deciding().takeFields(inbound, { delta, ledger, lacks })
  const after = merge(type, before, delta)
  if (after === before) return true
  if (growthProblem(inbound, before, after, delta)) return false
  refuseForged(type, before, after, delta)
  adoptLedger(context, settings, of, joinLedgers(ours, theirs))
  keepOwn(context, settings[of], after, delta)
  return true
}

export function submitToAll(context: StepContext, settings: OutboxSettings): void {
  const { contacts, upstream } = context.outbox
  const passesOn = upstream !== undefined && hasSecondServer(context)
  for (const [name, { isSlow, isSink, source, queue }] of contacts) {
    // A server that sends its state to another server needs this timer, because no other event resumes its queue.
    if (isSlow && isAuthority(context) && queue.length > 0) startTimer(context, 'submit', 100)
    if (isSlow) continue
    if (source?.isOpen && passesOn) passOn(context, settings, name)
    // The server's anti-entropy does not know about the dots that came with single rows, so they would be sent back.
    if (name === upstream && hasMarkedMaps(context.partial.lacks) && isServer(context.outbox, contactOf(context, name)))
      for (const of of classes) stopSending(context, settings, name, of)
    if (isSink && isFollower(context)) for (const of of classes) sendAccepted(context, settings, name, of)
    submitTo(context, settings, name, of => isFollower(context) && getsEntries(context, settings[of], name))
  }
}

/**
 * Returns true if a peer gets the eventual or causal entries: the upstream server after its handshake, or a neighbor
 * that may read all that this store may. An edge sends them only to clients that follow it.
 */
function getsEntries(context: StepContext, settings: ClassSettings, name: string): boolean {
  const contact = contactOf(context, name)
  const { hello, event, isSink } = contact
  if (isServer(context.outbox, contact)) return isOpenTo(context, name, settings.of)
  if (contact.isListing) return false
  if (hello?.role !== 'follower' || event.hidden?.length || (event.role === 'client' && !isSink)) return false
  // A peer's hidden fields identify its user only where a read rule applies, so check both eventual and causal data.
  const users = classes.flatMap(of => usersIn(hello.lacks[of], of))
  return (
    users.every(user => context.partial.lacks.includes(user)) &&
    covers(lacksOf(context, settings), hello.lacks[settings.of])
  )
}

/**
 * Returns true if two tabs must exchange entries although they are accepted. Until the server has saved them, an entry
 * may be the only copy of a change to a row that neither holds.
 */
export function needsDecided(context: StepContext, name: string, of: DataClass, dots: CausalContext): boolean {
  if (context.outbox.decides || contactOf(context, name).hello?.decides || !hasMarkedMaps(context.partial.lacks))
    return false
  return !contextLeq(dots, followerOf(context, of).durable) && contextsDisjoint(dots, ledgerIn(context, of).voids)
}

/** Returns true if some entries may not go to a peer yet. */
export function mustWait(context: StepContext, name: string, of: DataClass, dots: CausalContext): boolean {
  const contact = contactOf(context, name)
  // An edge passes on to its clients only what it has saved. Otherwise they could return it under their own
  // permissions.
  if (context.outbox.decides && contact.isSink) return !contextLeq(dots, savedOf(context, of))
  return isServer(context.outbox, contact) && isLeftToAuthor(context, of, dots, isAuthorityPeer(contact))
}

/**
 * Returns true if another user's changes will probably reach the server without this store: their author is online, or
 * an edge has them. That is better, because the server applies the sender's permissions. The stall timeout ends the
 * wait.
 */
function isLeftToAuthor(
  { self, outbox }: StepContext,
  of: DataClass,
  dots: CausalContext,
  isForAuthority: boolean,
): boolean {
  const { provisional } = outbox[of].follower as Follower
  if ((outbox.contacts.size === 1 && !hasDots(provisional)) || outbox.stall.count > 0) return false
  return dots.ids.some(id => {
    const path = outbox.contacts.get(replicaIdParts(id).name)?.hello?.path ?? []
    const isAtEdge = isForAuthority && getOf(provisional, id) !== undefined
    return ownerOf(id) !== ownerOf(self) && (isAtEdge || path.length === 1 || path.at(-1) === outbox.upstream)
  })
}
