/**
 * A *repair* returns changes that a server has lost from one of its clients, field by field.
 *
 * Where the sender may not restore a field, the changes are recorded as missing there. So the first client to reconnect
 * does not destroy what only another one may restore. Such a partial repair waits if another server may still deliver
 * the changes.
 *
 * *Dots* are the ids of changes: a writer and a counter. A *follower* keeps its changes as outbox *entries* until an
 * *authority* (a server) has decided about them. A *neighbor* is another follower, such as a tab. An *edge* is a server
 * that is itself a follower. The *ledger* lists the rejected changes (*voids*), and those whose content a server has
 * lost (*missing*).
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { authoredDots } from '../../../clocks/initial-writer'
import type { ReplicaId } from '../../../clocks/replica-id'
import { getOf } from '../../../clocks/replica-map'
import { show } from '../../../core/base/error'
import { emptyDelta } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { classes } from '../../base/data-class'
import { type FieldSet, hasField, sameFields, unite } from '../../base/field-set'
import { commonDots, filterWriters, hasDots, missingAnywhere, voidsOnlyIn } from '../../base/ledger'
import { markedMaps, withMarkedMaps, withoutMarkers } from '../../base/row-markers'
import { note, nowMs } from '../../kernel/effects'
import {
  contactOf,
  findContact,
  hasDeferredRepair,
  isConnected,
  isFollower,
  noteOnLink,
  ownerOf,
  serversOf,
  setContact,
  setServers,
  startTimer,
  warn,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { lacksOf } from '../../state/partial-state'
import { editionOf, withoutEdition } from '../../storage/old-editions'
import { leafAlong, namesHeld, withLeafField } from '../../sync/core/leaf-fields'
import type { Reason, Repair } from '../../wire/outbox-messages'
import { guarded, showJoined } from '../client/receive'
import { isFollowing } from '../client/roles'
import {
  haveSameMissing,
  haveSameVerdicts,
  markedDots,
  markersFor,
  markersOf,
  withoutHidden,
} from '../common/agreement'
import {
  type Confirmed,
  confirmedWithLedger,
  contextIn,
  type Gain,
  gainsOf,
  hasNewDots,
  type Offer,
  withAllGains,
  withGains,
} from '../common/field-join'
import type { Inbound, OutboxSettings, Problem } from '../common/settings'
import { needsLost } from '../rejections/rebase-entry'
import { answerFollow, awaitsRepair, canAnswer, lacksFor } from '../server/answer-follow'
import { forgetsRemoval, permissionProblem, problemOf, withValidStamps } from '../server/checks'
import { decodeDelta, refuseForged, typeOf } from '../server/incoming'
import { hasEqualServers, isTrusted } from '../server/other-servers'
import { lacksRuledMaps } from '../server/ruled-maps'
import { otherVoters } from '../server/saved-reports'
import { adoptRepair } from './adopt-repair'
import { withReturnedRows } from './returned-rows'
import { keepRowVersions, withIncludedDots } from './row-versions'
import { isWorthRetrying, waitForRows } from './waiting-repairs'

const allFields: FieldSet = { names: /* @__PURE__ */ new Set(), isInverse: true }
export const otherVerdicts = 'The server lost data, and has since decided differently about some of these changes.'
const onlyWhole = 'The server can take these changes only in all their fields.'
const tooEarly = "Their time is too far ahead of this server's clock."

const refusalOf = (reason: string, fields: readonly { readonly name: string }[]): Reason => ({
  dots: emptyContext(),
  reason,
  data: fields.map(({ name }) => name),
})

/** The state with the allowed fields, the refusals, and the fields that the refusing rules have read. */
type Taken = readonly [next: Confirmed, refusals: Reason[], reads?: readonly string[]]

/** @param isDue true for a repair that has waited long enough. */
export function receiveRepair(inbound: Inbound, repair: Repair, isDue = false): void {
  const { context, settings, from, of } = inbound
  // An edge that is fetching its own state answers the next `follow` afterwards.
  if (!canAnswer(context, from) || lacksRuledMaps(context, settings, of)) return
  const { type } = settings[of]
  const before = confirmedWithLedger(context, of)
  const { replica } = before
  const { overdue, holds } = serversOf(context, of)

  // 1. Build the offer: the sender's state, with valid timestamps, limited to the fields that it can restore.
  const sent = decodeDelta(inbound, repair.bytes)
  const isSameEdition = editionOf(sent.seen) === editionOf(replica.seen)
  const unfitted = isSameEdition ? sent : withoutEdition(type, sent)
  const delta = withValidStamps(inbound, replica, unfitted)
  const held = withIncludedDots(inbound, before, delta)
  const isRestamped = delta.state !== unfitted.state
  // An import has no verdicts to compare, unless it comes from an edge, which has accepted those changes.
  const undecided = contactOf(context, from).hello?.decides ? emptyContext() : repair.unverified
  const voids = joinContexts(repair.ledger.voids, commonDots(undecided, held.ledger.voids))
  const ledger = { ...repair.ledger, voids: commonDots(voids, delta.seen) }
  // A sender without edit history still has the visible content. One with only some rows of a map returns those in
  // step 5.
  const lacked = withoutMarkers(withMarkedMaps(repair.lacks, of))
  const lacks = unite(lacked, withoutMarkers(lacksFor(context, settings[of], from)))
  // A client of an earlier release could not change the fields that it lacked.
  const own = filterWriters(repair.unverified, id => ownerOf(id) === ownerOf(from))
  const offer = { delta, ledger, lacks, ...(sameFields(lacks, lacked) && { complete: own }) }

  // 2. Take the fields that the sender may write.
  const gains = gainsOf(type, held, offer)
  const refuseAll = (next: Confirmed, reason: string): readonly [Confirmed, Reason[]] => [
    withinWritersLimit(inbound, held, next),
    gains.length > 0 ? [refusalOf(reason, gains)] : [],
  ]
  // If compaction has folded old writers into this state, merging their changes again would count them twice.
  const isRetired = !isSameEdition && editionOf(replica.seen) !== ''
  const news = subtractContexts(delta.seen, replica.seen)
  const { offered, deferred } = contactOf(context, from)[of]
  const isRepeated = isFollower(context) && offered !== undefined && hasDots(news) && contextLeq(news, offered)
  const refusal = permissionProblem(inbound, []) ?? (isRetired ? 'The server has retired writers.' : undefined)
  const disputed = disputedFields(inbound, held, offer)
  function takeAllowed(): Taken {
    if (isRepeated) return refuseAll(held, 'The server above this one has refused the changes.')
    if (refusal !== undefined) return refuseAll(isRetired ? held : withOwnMissing(inbound, held, offer), refusal)
    if (disputed === undefined) return refuseAll(withGains(type, held, offer, [], allFields), otherVerdicts)
    return withAllowedGains(inbound, held, offer, gains, disputed)
  }
  let [next, refusals, reads = []] = takeAllowed()

  // 3. Wait if another server may still deliver the complete changes.
  const addsMissing = !contextLeq(missingAnywhere(next.ledger), missingAnywhere(held.ledger))
  const isWhole = refusals.length === 0 && !addsMissing && contextLeq(authoredDots(news), next.replica.seen)
  // Do not wait twice for the same lost changes. Several tabs may offer them, directly or through one tab.
  const hasWaited = hasDots(news) && contextLeq(news, overdue)
  if (isDue) setServers(context, of, { overdue: news })
  const serversMs =
    isDue || isRepeated || hasWaited ? 0 : waitFor(inbound, repair, isWhole && contextsDisjoint(news, holds))
  // The sender must get these dots together with their voids, which stay secret until they are saved.
  const waitMs = serversMs || (contextsDisjoint(news, context.outbox[of].unsavedVoids) ? 0 : pollMs)
  // The other server's changes are final, so they must be taken unchanged or not at all.
  if (repair.isPassedOn && (!isWhole || isRestamped)) {
    refusePassedOn(inbound, isRestamped ? refuseAll(held, tooEarly)[1] : refusals)
    return
  }
  noteOnLink(context, from, of, {
    deferred: waitMs === 0 ? undefined : { repair, news, untilMs: deferred?.untilMs ?? nowMs(context) + waitMs },
  })
  if (waitMs > 0) {
    startTimer(context, 'repairs', pollMs)
    return
  }

  // 4. Check the result as a whole.
  // A relay's stream cannot record missing dots. An unreachable server may still have the complete changes, unless they
  // are an import.
  const isRefused = settings.options.isRelayed
    ? !haveSameMissing(next.ledger, held.ledger)
    : addsMissing && !hasDots(repair.unverified) && !reachesAll(context, settings)
  if (isRefused || forgetsRemoval(type, next, replica))
    [next, refusals] = refuseAll(held, refusals[0]?.reason ?? onlyWhole)
  if (isFollower(context)) noteOnLink(context, from, of, { offered: joinContexts(offered ?? news, news) })
  // Initial content is checked only if all of it was taken. In fields hidden from the sender, it has the dots of that
  // content but not the content.
  const taken = { ...delta, seen: commonDots(delta.seen, next.replica.seen) }
  const checked = refusals.length === 0 ? taken : { ...emptyDelta(type), seen: authoredDots(delta.seen) }
  if (next !== held) refuseForged(type, replica, next.replica, checked)

  // 5. Add the rows that the rules allow, and apply the result.
  const hasAllDots = contextLeq(authoredDots(news), next.replica.seen)
  const rows = withReturnedRows(inbound, next, offer, markedMaps(repair.lacks, of), map => {
    const isDisputed = disputed?.includes(map) ?? true
    return refusal ?? (isDisputed ? otherVerdicts : hasAllDots ? undefined : onlyWhole)
  })
  keepRowVersions(inbound, rows.versions)
  const all = [...refusals, ...hiddenRefusals(type, held, offer, lacked), ...rows.refusals]
  setContact(context, from, { refusals: { ...contactOf(context, from).refusals, [of]: all } })
  note(context, 'repair taken')
  const form = isRestamped ? 'restamped' : isWhole ? 'whole' : 'partial'
  const after = withMarkers(inbound, held, rows.confirmed, repair.ledger.voids, form)
  adoptRepair(inbound, before, after, delta, repair.unverified)

  // 6. Keep the rest if another client may still return the rows that its rules have missed.
  const waiting = waitForRows(inbound, repair, [...reads, ...rows.reads], replica.state, deferred)
  if (waiting === undefined) return
  noteOnLink(context, from, of, { deferred: waiting })
  startTimer(context, 'repairs', pollMs)
}

/**
 * Adds the rewrite markers (`outbox/common/agreement.ts`) for the changes that a repair has restored. Only a complete
 * repair keeps the sender's markers, because differently rebased entries may fill the rest of a partial one.
 */
function withMarkers(
  { settings }: Inbound,
  held: Confirmed,
  next: Confirmed,
  theirs: CausalContext,
  form: 'restamped' | 'whole' | 'partial',
): Confirmed {
  const news = authoredDots(subtractContexts(next.replica.seen, held.replica.seen))
  const own = form === 'restamped' ? news : markedDots(subtractContexts(held.ledger.voids, theirs), news)
  const marked = joinContexts(next.ledger.voids, markersOf(held.replica.id, own))
  const all = form === 'whole' ? joinContexts(marked, markersFor(theirs, news)) : marked
  // A sender must not fill the ledger with the markers of invented servers.
  const voids = all.ids.length > 2 * settings.limits.writersMax ? marked : all
  return { ...next, ledger: { ...next.ledger, voids } }
}

/** Warns once per connection. Each later repair of that client has the refused changes too. */
function refusePassedOn({ context, from, of }: Inbound, refusals: readonly Reason[]): void {
  const before = contactOf(context, from).refusals
  if (refusals.length === 0 || before[of]?.length) return
  setContact(context, from, { refusals: { ...before, [of]: refusals } })
  warn(
    context,
    `Store: ${show(from)} passes on changes from another server, and this one refuses them: ` +
      `${refusals[0]?.reason} It receives no more ${of} data of that server through this client.`,
  )
}

/**
 * Returns true if a server is connected to all members, or an edge follows its server. Each partial repair restarts the
 * sync.
 */
function reachesAll(context: StepContext, settings: OutboxSettings): boolean {
  if (isFollower(context)) return isFollowing(context)
  return otherVoters(context).every(name => isConnected(context, name) && isTrusted(context, settings, name))
}

/** Returns true if the other servers are known and sync with this one, so that their changes arrive soon. */
function syncsWithAll(context: StepContext): boolean {
  if (isFollower(context)) return isFollowing(context)
  const others = otherVoters(context)
  return others.length > 0 && others.every(name => findContact(context, name)?.isDirect)
}

const pollMs = 100
const shortWaitMs = 2000

/**
 * Returns how long a repair waits for other servers. An edge also delays a complete repair, because applying it would
 * restart all its connections.
 */
function waitFor({ context, settings }: Inbound, { unverified }: Repair, isWhole: boolean): number {
  const isEdge = isFollower(context)
  if (isWhole) return isEdge && isFollowing(context) && !hasDots(unverified) ? shortWaitMs : 0
  if (!isEdge && !hasEqualServers(context, settings)) return 0
  return syncsWithAll(context) ? shortWaitMs : 30_000
}

/**
 * Answers the followers whose changes have arrived from another server, and applies the repairs that have waited long
 * enough.
 */
export function resumeRepairs(context: StepContext, settings: OutboxSettings): void {
  const soonMs = nowMs(context) + shortWaitMs
  for (const [from, contact] of context.outbox.contacts) {
    if (!hasDeferredRepair(contact)) continue
    const { asked } = contact
    startTimer(context, 'repairs', pollMs)
    guarded(context, from, () => {
      for (const of of classes) {
        const { deferred } = contact[of]
        if (deferred === undefined) continue
        if (asked && canAnswer(context, from) && !awaitsRepair(context, settings, from, of, asked))
          noteOnLink(context, from, of, { deferred: undefined })
        else if (deferred.untilMs <= nowMs(context))
          receiveRepair({ context, settings, from, of }, deferred.repair, true)
        else if (isWorthRetrying({ context, settings, from, of }, deferred))
          receiveRepair({ context, settings, from, of }, deferred.repair)
        else if (syncsWithAll(context) && deferred.untilMs > soonMs)
          noteOnLink(context, from, of, { deferred: { ...deferred, untilMs: soonMs } })
      }
      const isDeferred = hasDeferredRepair(contactOf(context, from))
      showJoined(context, settings)
      if (asked && !isDeferred) answerFollow(context, settings, from, asked)
    })
  }
}

/**
 * Returns the fields of the changes that an offer has as accepted, and this authority has voided. Undefined stands for
 * all.
 */
function disputedFields(
  { context, of }: Inbound,
  { replica, ledger }: Confirmed,
  offer: Offer,
): readonly string[] | undefined {
  const dots = commonDots(voidsOnlyIn(ledger, offer.ledger), offer.delta.seen)
  const known = (context.outbox[of].voided ?? []).filter(each => !contextsDisjoint(each.dots, dots))
  const voids = known.reduce((all, reason) => joinContexts(all, reason.dots), offer.ledger.voids)
  const theirs = { seen: offer.delta.seen, ledger: { ...offer.ledger, voids } }
  return haveSameVerdicts(theirs, { seen: replica.seen, ledger }) ? known.flatMap(({ data }) => data) : undefined
}

/**
 * Returns the dots that stay missing in the fields that the sender may no longer read. Its ledger will not show them.
 */
function hiddenRefusals(
  type: AnyCrdt,
  { replica, ledger }: Confirmed,
  { delta, lacks }: Offer,
  lacked: FieldSet,
): Reason[] {
  return namesHeld(type, delta.state)
    .filter(name => hasField(lacks, name) && !hasField(lacked, name))
    .map(name => ({
      dots: subtractContexts(authoredDots(delta.seen), contextIn(replica.seen, ledger, name)),
      reason: `There is no permission to read ${name}.`,
      data: [name],
    }))
    .filter(({ dots }) => hasDots(dots))
}

/**
 * Records the accepted changes of a sender that may no longer write as missing. Otherwise its entries would be voided
 * now, and the repairs of all followers that have them would disagree.
 */
function withOwnMissing({ settings, from, of }: Inbound, held: Confirmed, offer: Offer): Confirmed {
  const accepted = subtractContexts(subtractContexts(offer.delta.seen, offer.ledger.voids), held.replica.seen)
  const isOwn = (id: ReplicaId): boolean => ownerOf(id) === ownerOf(from) && getOf(accepted, id) !== undefined
  const seen = filterWriters(offer.delta.seen, isOwn)
  if (!hasDots(seen)) return held
  return withGains(settings[of].type, held, { ...offer, delta: { ...offer.delta, seen } }, [], allFields)
}

/** Returns `next`, or `held` if `next` has too many writers. */
function withinWritersLimit({ settings }: Inbound, held: Confirmed, next: Confirmed): Confirmed {
  const writersMax = Math.max(1.25 * settings.limits.writersMax, held.replica.seen.ids.length)
  return next.replica.seen.ids.length > writersMax ? held : next
}

/** Checks the fields that an offer would change together, and on failure one by one. */
function withAllowedGains(
  inbound: Inbound,
  held: Confirmed,
  offer: Offer,
  gains: readonly Gain[],
  disputed: readonly string[],
): Taken {
  const type = typeOf(inbound)
  const withGainsOnly = (some: readonly Gain[]): Confirmed => {
    const names = new Set([...disputed, ...gains.flatMap(gain => (some.includes(gain) ? [] : [gain.name]))])
    return withGains(type, held, offer, some, { names, isInverse: false })
  }
  const check = (some: readonly Gain[], before = held) => {
    const next = withGainsOnly(some)
    // The limits measure the delta, and the rules compare the two versions.
    const state = some.reduce(
      (all, gain) => withLeafField(all, leafAlong(type, [gain]), gain.parts[1]),
      type.bottom as unknown,
    )
    const part = { ...offer.delta, state }
    const problem = problemOf(inbound, before.replica, next.replica, part, false, { start: held.replica })
    const reason = problem?.reason ?? (forgetsRemoval(type, next, part) ? needsLost : undefined)
    return { next, reason, reads: problem?.reads ?? [] }
  }
  // A disputed field may seem to gain nothing, because the void change has removed the lost content.
  const refusals: Reason[] = [...new Set(disputed)]
    .filter(name => hasNewDots(held, offer, name))
    .map(name => refusalOf(otherVerdicts, [{ name }]))
  const whole = refusals.length > 0 ? undefined : check(gains)
  if (whole && whole.reason === undefined) return [whole.next, []]
  const allowed: Gain[] = []
  const refused = new Map<Gain, Required<Pick<Problem, 'reason' | 'reads'>>>()
  let next = withGainsOnly([])
  const take = (gain: Gain, before: Confirmed): boolean => {
    const { reason, reads, next: after } = check([...allowed, gain], before)
    if (reason === undefined) {
      allowed.push(gain)
      refused.delete(gain)
      next = after
    } else refused.set(gain, { reason, reads })
    return reason === undefined
  }
  for (const gain of gains) if (!disputed.includes(gain.name)) take(gain, held)
  // A rule may allow its field once those that it reads are back.
  for (let hasGained = allowed.length > 0; hasGained; )
    hasGained = [...refused].some(([gain, { reads }]) => reads.length > 0 && take(gain, next))
  for (const [gain, { reason }] of refused) refusals.push(refusalOf(reason, [gain]))
  return [withinWritersLimit(inbound, held, next), refusals, [...refused.values()].flatMap(({ reads }) => reads)]
}

/**
 * Joins a neighbor's state field by field, if the two differ in their missing dots or hidden fields. This follower then
 * offers the result to its server. Returns false if the join would forget a removal, or exceed a limit.
 */
export function takeFields(inbound: Inbound, { delta, ledger, lacks }: Offer): boolean {
  const { context, settings, of } = inbound
  const { type } = settings[of]
  const held = confirmedWithLedger(context, of)
  const hidden = lacksOf(context, settings[of])
  const offer = { delta, ledger, lacks: unite(lacks, hidden) }
  const joined = withAllGains(type, held, offer)
  const next = { ...joined, ledger: withoutHidden(joined.ledger, hidden) }
  if (forgetsRemoval(type, next, held.replica, delta)) return false
  if (problemOf(inbound, held.replica, next.replica, delta, false) !== undefined) return false
  refuseForged(type, held.replica, next.replica, { ...delta, seen: commonDots(delta.seen, next.replica.seen) })
  // The delta may have content in fields that this store lacks.
  adoptRepair(inbound, held, next, sameFields(lacks, hidden) ? delta : undefined)
  return true
}
