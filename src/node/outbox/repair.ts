/**
 * An authority takes back changes that it has lost, field by field.
 *
 * Where the sender may not restore a field, the ledger records the dots as missing there. So the first follower to return does not
 * destroy what only another one may restore.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  sameContexts,
  subtractContexts,
} from '../../core/clock/causal-context'
import { authoredDots, isInitialWriter } from '../../core/clock/initial-writer'
import type { ReplicaId } from '../../core/clock/replica-id'
import { getOf, mapReplicas } from '../../core/clock/replica-map'
import { joinChains, latestStamp, marksWithin } from '../../replica/chain'
import { decode } from '../../replica/encode'
import { merge } from '../../replica/merge'
import { type Delta, emptyDelta, emptyDeltaLog, makeDelta, type Replica, replicaOf } from '../../replica/replica'
import { type AnyCrdt, namedSeen } from '../../types/contract'
import { note } from '../effects'
import { type FieldSet, hasField, noFields, sameFields, unite } from '../field-set'
import type { StepContext } from '../part'
import { withoutEdition } from '../rebase/edition-versions'
import { keepOwn, write } from '../replicated/class-data'
import { replaced } from '../replicated/disk'
import { editionOf } from '../replicated/edition'
import { newsFor } from '../sync/apply-delta'
import { type FieldParts, fieldsAcross, namesHeld, placeAlong } from '../sync/leaf-fields'
import { haveSameVerdicts } from './agreement'
import { missingCause, permissionProblem, problemOf, safeBlank, withFittingStamps } from './checks'
import { contactOf, markDirty, ownerOf, post, setClass, setContact, setLink } from './context'
import { dotsOf, type Entry } from './entry'
import { restartMachine } from './follow'
import { limitsFor, refuseForged } from './incoming'
import { commonDots, emptyLedger, hasDots, type Ledger, ledgerOf, missingAnywhere, missingIn } from './ledger'
import type { Reason, Repair } from './messages'
import { isDecided, withoutDots } from './pending'
import type { Judging, OutboxSettings } from './settings'
import { closeSink, lacksFor, publishVoids } from './source'

/** Confirmed state with its ledger. */
interface Held {
  readonly replica: Replica<AnyCrdt>
  readonly ledger: Ledger
}

/** What a follower offers. */
interface Offer {
  readonly delta: Delta<AnyCrdt>
  readonly ledger: Ledger
  readonly lacks: FieldSet
  /** Dots that have no content in the fields `lacks`. */
  readonly complete?: CausalContext
}

/** A field that an offer would change, and its state afterwards. */
type Gain = FieldParts & { readonly next: unknown }

const contextIn = (seen: CausalContext, ledger: Ledger, field: string | undefined): CausalContext =>
  subtractContexts(seen, missingIn(ledger, field))

/** Joins each field with its own contexts, and returns those that change. */
function gainsOf(type: AnyCrdt, { replica, ledger }: Held, offer: Offer): readonly Gain[] {
  const { delta } = offer
  return fieldsAcross(type, replica.state, delta.state).flatMap(field => {
    const [ours, theirs] = [
      contextIn(replica.seen, ledger, field.name),
      contextIn(delta.seen, offer.ledger, field.name),
    ]
    if (hasField(offer.lacks, field.name) || contextLeq(theirs, ours)) return []
    const next: unknown = field.type.join(
      field.parts[0],
      field.parts[1],
      ours,
      delta.names ? namedSeen(theirs) : theirs,
      null,
    )
    return next === field.parts[0] ? [] : [{ ...field, next }]
  })
}

/** Returns the state with some gains. All dots of the offer count as seen, and are missing in the fields `refused`. */
function withGains(type: AnyCrdt, held: Held, offer: Offer, gains: readonly Gain[], refused: FieldSet): Held {
  const { replica, ledger } = held
  const { delta } = offer
  const untaken = unite(offer.lacks, refused)
  const fields = fieldsAcross(type, replica.state, delta.state).map(({ name }) => name)
  // The next edit of a field brings its initial content again, unless that counts as seen.
  const isTaken = (id: string): boolean =>
    !isInitialWriter(id) || fields.some(name => isInitialWriter(id, name) && !hasField(untaken, name))
  const dots = mapReplicas(delta.seen, (runs, id) => (isTaken(id) ? runs : undefined))
  const seen = joinContexts(replica.seen, dots)
  const chains = joinChains(replica.chains, marksWithin(delta.chains, delta.chains, dots), seen)
  const state = gains.reduce((all, gain) => placeAlong(type, [gain]).put(all, gain.next), replica.state as unknown)
  const ahead = subtractContexts(joinContexts(replica.ahead, gains.length > 0 ? delta.ahead : replica.ahead), seen)
  const version = makeDelta<AnyCrdt>(false, seen, ahead, chains, Math.max(replica.stamp, latestStamp(chains)), state)
  const voids = joinContexts(ledger.voids, subtractContexts(commonDots(offer.ledger.voids, dots), replica.seen))
  const listed = [...fields, ...ledger.missing.keys(), ...offer.ledger.missing.keys(), ...untaken.names]
  const known = new Set([...fields, ...ledger.missing.keys()])
  const missingOf = (field: string | undefined): CausalContext => {
    const ours = contextIn(replica.seen, ledger, field)
    const isLeftOut = field === undefined ? untaken.isInverse : hasField(untaken, field)
    const isHidden = field === undefined ? offer.lacks.isInverse : hasField(offer.lacks, field)
    const theirs = isLeftOut ? (isHidden && offer.complete) || emptyContext() : contextIn(dots, offer.ledger, field)
    const lacking = subtractContexts(seen, joinContexts(ours, theirs))
    return mapReplicas(lacking, (runs, id) => (isInitialWriter(id) ? undefined : runs))
  }
  // A sender must not fill the ledger with the names of fields that nobody has.
  const names = listed.filter((name, at) => known.has(name) || at < fieldsListedMax)
  return { replica: replicaOf(replica.id, version, emptyDeltaLog()), ledger: ledgerOf(voids, names, missingOf) }
}

const fieldsListedMax = 4096
const allFields: FieldSet = { names: /* @__PURE__ */ new Set(), isInverse: true }
const otherVerdicts = 'The server lost data, and has since decided differently about some of these changes.'

export function receiveRepair(judging: Judging, repair: Repair): void {
  const { context, settings, from, of } = judging
  const { type } = settings[of]
  const held = { replica: context[of].sync.replica, ledger: context.outbox[of].ledger }
  const sent = decode(type, repair.bytes, limitsFor(context, settings, from, of))
  const isSameEdition = editionOf(sent.seen) === editionOf(held.replica.seen)
  const delta = withFittingStamps(judging, held.replica, isSameEdition ? sent : withoutEdition(type, sent))
  const voids = joinContexts(repair.ledger.voids, commonDots(repair.unverified, held.ledger.voids))
  const ledger = { ...repair.ledger, voids: commonDots(voids, delta.seen) }
  const lacks = unite(repair.lacks, lacksFor(context, settings, from, of))
  // A client of an earlier release could not change the fields that it lacked.
  const own = mapReplicas(repair.unverified, (runs, id) => (ownerOf(id) === ownerOf(from) ? runs : undefined))
  const offer = { delta, ledger, lacks, ...(sameFields(lacks, repair.lacks) && { complete: own }) }
  const gains = gainsOf(type, held, offer)
  const refuseAll = (next: Held, reason: string): readonly [Held, Reason[]] => [
    hasTooManyWriters(judging, held, next) ? held : next,
    gains.length > 0 ? [{ dots: emptyContext(), reason, data: gains.map(({ name }) => name) }] : [],
  ]
  // A server that could not restore its retired writers would count them twice.
  const isRetired = !isSameEdition && editionOf(held.replica.seen) !== ''
  const refusal = permissionProblem(judging, []) ?? (isRetired ? 'The server has retired writers.' : undefined)
  const disputed = disputedFields(judging, held, offer)
  const [next, refusals] =
    refusal !== undefined
      ? refuseAll(isRetired ? held : withOwnMissing(judging, held, offer), refusal)
      : disputed === undefined
        ? refuseAll(withGains(type, held, offer, [], allFields), otherVerdicts)
        : withAllowedGains(judging, held, offer, gains, disputed)
  // Initial content is checked only if all of it was taken. The sender has just the dots of that in its hidden fields.
  const taken = { ...delta, seen: commonDots(delta.seen, next.replica.seen) }
  const checked = refusals.length === 0 ? taken : { ...emptyDelta(type), seen: authoredDots(delta.seen) }
  if (next !== held) refuseForged(type, held.replica, next.replica, checked)
  const all = [...refusals, ...hiddenRefusals(type, held, offer, repair.lacks)]
  setContact(context, from, { refusals: { ...contactOf(context, from).refusals, [of]: all } })
  note(context, 'repair taken')
  adopt(judging, held, next, delta, repair.unverified)
}

/** Returns the fields of the changes that an offer has as accepted, and this authority has voided. Undefined stands for all. */
function disputedFields(
  { context, of }: Judging,
  { replica, ledger }: Held,
  offer: Offer,
): readonly string[] | undefined {
  const dots = commonDots(subtractContexts(ledger.voids, offer.ledger.voids), offer.delta.seen)
  const known = context.outbox[of].reasons.filter(reason => reason.written && !contextsDisjoint(reason.dots, dots))
  const voids = known.reduce((all, reason) => joinContexts(all, reason.dots), offer.ledger.voids)
  const theirs = { seen: offer.delta.seen, ledger: { ...offer.ledger, voids } }
  return haveSameVerdicts(theirs, { seen: replica.seen, ledger })
    ? known.flatMap(({ written = [] }) => written)
    : undefined
}

/** Returns the dots that stay missing in the fields that the sender may no longer read. Its ledger will not show them. */
function hiddenRefusals(type: AnyCrdt, { replica, ledger }: Held, { delta, lacks }: Offer, lacked: FieldSet): Reason[] {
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
 * Records the accepted changes of a sender that may no longer write as missing. Otherwise its entries would be voided now, and the
 * repairs of all followers that have them would disagree.
 */
function withOwnMissing({ settings, from, of }: Judging, held: Held, offer: Offer): Held {
  const accepted = subtractContexts(subtractContexts(offer.delta.seen, offer.ledger.voids), held.replica.seen)
  const isOwn = (id: ReplicaId): boolean => ownerOf(id) === ownerOf(from) && getOf(accepted, id) !== undefined
  const seen = mapReplicas(offer.delta.seen, (runs, id) => (isOwn(id) ? runs : undefined))
  if (!hasDots(seen)) return held
  return withGains(settings[of].type, held, { ...offer, delta: { ...offer.delta, seen } }, [], allFields)
}

function hasTooManyWriters(judging: Judging, held: Held, next: Held): boolean {
  return (
    next.replica.seen.ids.length > Math.max(1.25 * judging.settings.limits.writersMax, held.replica.seen.ids.length)
  )
}

/** Checks the gains together, and on failure one by one. */
function withAllowedGains(
  judging: Judging,
  held: Held,
  offer: Offer,
  gains: readonly Gain[],
  disputed: readonly string[],
): readonly [Held, Reason[]] {
  const { type } = judging.settings[judging.of]
  const check = (some: readonly Gain[]) => {
    const refused = {
      names: new Set(gains.flatMap(gain => (some.includes(gain) ? [] : [gain.name]))),
      isInverse: false,
    }
    const next = withGains(type, held, offer, some, refused)
    // The limits measure the delta, and the rules compare the two versions.
    const state = some.reduce((all, gain) => placeAlong(type, [gain]).put(all, gain.parts[1]), type.bottom as unknown)
    const part = { ...offer.delta, state }
    return { next, problem: problemOf(judging, held.replica, next.replica, part, false) }
  }
  const isDisputed = ({ name }: Gain): boolean => disputed.includes(name)
  const whole = gains.some(isDisputed) ? undefined : check(gains)
  if (whole && whole.problem === undefined) return [whole.next, []]
  const allowed: Gain[] = []
  const refusals: Reason[] = []
  for (const gain of gains) {
    const problem = isDisputed(gain) ? { reason: otherVerdicts } : check([...allowed, gain]).problem
    if (problem === undefined) allowed.push(gain)
    else refusals.push({ dots: emptyContext(), reason: problem.reason, data: [gain.name] })
  }
  const { next } = check(allowed)
  return [hasTooManyWriters(judging, held, next) ? held : next, refusals]
}

/** Restores the fields that lack the first entries. The sender follows again afterwards, or drops an entry that is not allowed. */
export function fillEntries(judging: Judging, entries: readonly Entry[]): void {
  const { context, settings, from, of } = judging
  const { type } = settings[of]
  const before = { replica: context[of].sync.replica, ledger: context.outbox[of].ledger }
  let held = before
  for (const { delta, isVoid } of entries) {
    const dots = dotsOf(delta)
    if (!contextLeq(dots, held.replica.seen) || (!isVoid && hasDots(commonDots(dots, held.ledger.voids)))) break
    if (isDecided(type, held.replica.seen, held.ledger, delta)) continue
    // Later insertions may hang on the tombstones of a lost blank, which needs no permission.
    const isBlank = contextLeq(dots, held.ledger.voids)
    const fitting = withFittingStamps(judging, held.replica, delta)
    const offer = { delta: isBlank ? blankFor(judging, held, fitting) : fitting, ledger: emptyLedger, lacks: noFields }
    const next = withGains(type, held, offer, gainsOf(type, held, offer), noFields)
    const problem = isVoid
      ? { reason: otherVerdicts, data: [] }
      : (problemOf(judging, held.replica, next.replica, delta, false) ?? missingCause(type, held.ledger, delta))
    if (isBlank || problem === undefined) held = next
    else {
      if (held !== before) break
      setLink(context, from, of, { isBlocked: true, resend: 'asked' })
      post(context, from, { kind: 'drop', of, reason: { dots, ...problem } })
      return
    }
  }
  note(context, 'missing fields filled')
  adopt(judging, before, held)
}

function blankFor(judging: Judging, { replica }: Held, delta: Delta<AnyCrdt>): Delta<AnyCrdt> {
  return safeBlank(judging, replicaOf(replica.id, withoutDots(replica, dotsOf(delta)), emptyDeltaLog()), delta).delta
}

/** Makes a repaired state the authority's. Only news without missing dots can travel by anti-entropy; otherwise all followers compare again. */
function adopt(
  { context, settings, of }: Judging,
  before: Held,
  after: Held,
  delta?: Delta<AnyCrdt>,
  unverified = emptyContext(),
): void {
  const { type } = settings[of]
  const { replica, ledger } = after
  const names = [undefined, ...before.ledger.missing.keys(), ...ledger.missing.keys()]
  const isSame = names.every(field => sameContexts(missingIn(before.ledger, field), missingIn(ledger, field)))
  if (isSame && sameContexts(replica.seen, before.replica.seen)) return
  const voids = subtractContexts(ledger.voids, before.ledger.voids)
  // Other clients have unverified dots only from this server, so they agree with it until a field is filled.
  const lost = subtractContexts(subtractContexts(missingAnywhere(ledger), before.replica.seen), unverified)
  const filled = (replica.state === before.replica.state ? [] : names).map(field =>
    subtractContexts(missingIn(before.ledger, field), missingIn(ledger, field)),
  )
  if (hasDots(voids) || !isSame) {
    setClass(context, of, { ledger, repaired: [lost, ...filled].reduce(joinContexts, context.outbox[of].repaired) })
    markDirty(context, settings[of], true)
  }
  if (isSame) {
    if (hasDots(voids)) publishVoids(context, of, voids)
    const news =
      delta?.names && sameContexts(joinContexts(before.replica.seen, delta.seen), replica.seen)
        ? delta
        : newsFor(type, replica, before.replica)
    keepOwn(context, settings[of], merge(type, before.replica, news), news)
  } else restartAuthority(context, settings, of, replica)
  if (hasDots(lost)) warnOfLoss(context, ledger)
}

function restartAuthority(
  context: StepContext,
  settings: OutboxSettings,
  of: Judging['of'],
  replica: Replica<AnyCrdt>,
): void {
  const { contacts } = context.outbox
  for (const [name, { isSink, isDirect }] of contacts) {
    if (isSink) post(context, name, { kind: 'again' })
    if (isSink) closeSink(context, settings, name)
    else if (isDirect) settings.direct.disconnected(context, name, false)
  }
  context[of] = { ...context[of], disk: replaced(context[of].disk, replica) }
  restartMachine(context, settings[of], replica)
  write(context, settings[of])
  for (const [, { isDirect, event }] of contacts) if (isDirect) settings.direct.connected(context, event)
}

function warnOfLoss(context: StepContext, { missing }: Ledger): void {
  const fields = [...missing].flatMap(([name, dots]) => (hasDots(dots) ? [name] : []))
  const text = `Store: this server lost changes, and its clients have restored only a part of them. ${fields.join(', ') || 'Some fields'} may lack changes until a client connects that has them and may write there.`
  context.effects.push({ kind: 'warning', text })
}
