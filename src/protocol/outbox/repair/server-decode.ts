/** Decodes a repair, and compares it with this server's state. Nothing here has an effect. */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { authoredDots } from '../../../clocks/initial-writer'
import type { AnyCrdt } from '../../../types/contract'
import { cutoffsIn } from '../../base/cutoff'
import { type FieldSet, sameFields, unite } from '../../base/field-set'
import { heldDots } from '../../base/held-dots'
import {
  commonDots,
  filterWriters,
  hasDots,
  type Ledger,
  ledgerOf,
  missingAnywhere,
  missingIn,
  unionOf,
  voidsOnlyIn,
} from '../../base/ledger'
import { partialMaps, withoutPseudoFields, withPartialMaps } from '../../base/pseudo-fields'
import { contactOf, isFollower, ownerOf } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { hasConflictingEdition, inEditionOf } from '../../storage/old-editions'
import { fieldsAcross } from '../../sync/core/leaf-fields'
import type { Repair } from '../../wire/outbox-messages'
import { haveSameVerdicts } from '../common/agreement'
import { type Confirmed, confirmedWithLedger, type Offer } from '../common/field-join'
import { lacksFor } from '../common/hidden-fields'
import { decodeDelta, permissionProblem, typeOf } from '../common/incoming'
import { returnedIn, withReturned } from '../common/returned-dots'
import type { ClassStep, Inbound } from '../common/settings'
import { withValidStamps } from '../server/checks'
import { withIncludedDots } from './server-row-versions'

/** A repair, with the facts about it that hold whichever of its fields are taken. */
export interface ReceivedRepair {
  readonly repair: Repair
  /** This server's confirmed state. */
  readonly before: Confirmed
  /** The same, with the sender's dots marked as returned where rows here include them already. */
  readonly held: Confirmed
  /** The sender's state, with valid timestamps, limited to the fields that it can restore. */
  readonly offer: Offer
  /** The dots that only the sender has. */
  readonly news: CausalContext
  /** The fields that the sender does not hold. `offer.lacks` adds those that it may no longer read. */
  readonly lacked: FieldSet
  readonly isRestamped: boolean
  /** True if this server has retired writers whose changes the offer may count a second time. */
  readonly isRetired: boolean
  /** True if this edge has offered the same changes to its own server before. */
  readonly isRepeated: boolean
  /** The reason if the sender may restore nothing. */
  readonly refusal: string | undefined
  /**
   * The fields of the changes that the sender has as accepted, and this server has voided. Undefined stands for all.
   */
  readonly disputed: readonly string[] | undefined
}

/**
 * @param before the state to compare with.
 * @throws DecodeError if the bytes are malformed.
 */
export function decodeRepair(
  inbound: Inbound,
  repair: Repair,
  before = confirmedWithLedger(inbound.context, inbound.of),
): ReceivedRepair {
  const { context, from, of } = inbound
  const { seen } = before.replica
  const sent = decodeDelta(inbound, repair.bytes)
  const unstamped = inEditionOf(seen, typeOf(inbound), sent)
  const delta = withValidStamps(inbound, before.replica, unstamped)
  const held = withIncludedDots(inbound, before, delta)
  // A sender without edit history still has the visible content. One with only some rows of a map returns those one by
  // one (`server-take-rows.ts`).
  const lacked = withoutPseudoFields(withPartialMaps(repair.lacks, of))
  const offer = offerOf(inbound, repair, held, delta, lacked)
  const news = subtractContexts(delta.seen, seen)
  const { offered } = contactOf(context, from)[of]
  const isRetired = hasConflictingEdition(seen, sent.seen)
  return {
    repair,
    before,
    held,
    offer,
    news,
    lacked,
    isRestamped: delta.state !== unstamped.state,
    isRetired,
    isRepeated: isFollower(context) && offered !== undefined && hasDots(news) && contextLeq(news, offered),
    refusal: permissionProblem(inbound, []) ?? (isRetired ? 'The server has retired writers.' : undefined),
    disputed: disputedFields(inbound, held, offer),
  }
}

function offerOf(
  { context, settings, from, of }: Inbound,
  repair: Repair,
  held: Confirmed,
  delta: Offer['delta'],
  lacked: FieldSet,
): Offer {
  // An import has no verdicts to compare, unless it comes from an edge, which has accepted those changes.
  const undecided = contactOf(context, from).hello?.decides ? emptyContext() : repair.unverified
  const voids = joinContexts(repair.ledger.voids, commonDots(undecided, held.ledger.voids))
  // The sender has the content of its returned dots, although its last server had lost their changes.
  const sent = withReturned({ ...repair.ledger, voids: commonDots(voids, delta.seen) }, returnedIn(repair.ledger))
  const ledger = knowsCutoffs(context, repair)
    ? sent
    : withUnsureDots(settings[of].type, held, { delta, ledger: sent }, partialMaps(repair.lacks, of))
  const lacks = unite(lacked, withoutPseudoFields(lacksFor(context, settings[of], from)))
  if (!sameFields(lacks, lacked)) return { delta, ledger, lacks }
  // A client of an earlier release could not change the fields that it lacked.
  const complete = filterWriters(repair.unverified, id => ownerOf(id) === ownerOf(from))
  return { delta, ledger, lacks, complete }
}

/** Returns true if this server still has all that it had at the sender's cutoff, or the sender has none. */
function knowsCutoffs({ partial }: StepContext, { ledger }: Repair): boolean {
  return contextLeq(
    cutoffsIn(ledger.voids),
    unionOf(partial.lists, ({ cutoff }) => cutoff),
  )
}

/**
 * A sender with an unknown cutoff may have the dot of a removal, but not the dot that this removes. So its whole fields
 * are joined like returned rows: their content counts, and the changes stay missing until a complete copy arrives.
 */
function withUnsureDots(
  type: AnyCrdt,
  ours: Confirmed,
  { delta, ledger }: Pick<Offer, 'delta' | 'ledger'>,
  maps: readonly string[],
): Ledger {
  const complete = subtractContexts(ours.replica.seen, missingAnywhere(ours.ledger))
  const unsure = authoredDots(subtractContexts(subtractContexts(delta.seen, complete), ledger.voids))
  const isMap = (field: string | undefined): boolean => field !== undefined && maps.includes(field)
  const fields = [...ledger.missing.keys(), ...maps]
  const lost = unionOf([undefined, ...fields], field => (isMap(field) ? emptyContext() : missingIn(ledger, field)))
  // A dot that one field has lost may be a write in another. Content under a lost dot could never be edited.
  const held = unionOf(fieldsAcross(type, delta.state), ({ name, type: field, states }) =>
    isMap(name) ? emptyContext() : subtractContexts(heldDots(field, states[0]), missingIn(ledger, name)),
  )
  const next = ledgerOf(ledger.voids, fields, field =>
    isMap(field) ? missingIn(ledger, field) : joinContexts(missingIn(ledger, field), unsure),
  )
  return withReturned(next, joinContexts(subtractContexts(unsure, lost), commonDots(unsure, held)))
}

/** Returns the fields of the offered changes that this server has voided. Undefined stands for all. */
export function disputedFields(
  { context, of }: ClassStep,
  { replica, ledger }: Confirmed,
  offer: Offer,
): readonly string[] | undefined {
  const dots = commonDots(voidsOnlyIn(ledger, offer.ledger), offer.delta.seen)
  const known = (context.outbox[of].voided ?? []).filter(each => !contextsDisjoint(each.dots, dots))
  const voids = known.reduce((all, reason) => joinContexts(all, reason.dots), offer.ledger.voids)
  const theirs = { seen: offer.delta.seen, ledger: { ...offer.ledger, voids } }
  return haveSameVerdicts(theirs, { seen: replica.seen, ledger }) ? known.flatMap(({ data }) => data) : undefined
}
