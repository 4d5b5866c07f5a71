/**
 * Merges two versions field by field, after a server has lost data. Each field is joined with the dots whose content it
 * really has.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { isInitialWriter } from '../../../clocks/initial-writer'
import { hashOfState } from '../../../codec/hash-writer'
import { joinChains, latestStamp, marksWithin } from '../../../replica/chain'
import { type Delta, emptyDeltaLog, makeDelta, type Replica, replicaOf } from '../../../replica/replica'
import { type AnyCrdt, namedSeen } from '../../../types/contract'
import type { DataClass } from '../../base/data-class'
import { type FieldSet, hasField, noFields, unite } from '../../base/field-set'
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
} from '../../base/ledger'
import { ledgerIn, type OfNode, syncedOf } from '../../kernel/outbox-context'
import { type FieldStates, fieldsAcross, leafAlong, withLeafField } from '../../sync/core/leaf-fields'
import { knownIn, lostIn, returnedIn, withReturned } from './returned-dots'

/** Confirmed state with its ledger. */
export interface Confirmed {
  readonly replica: Replica<AnyCrdt>
  readonly ledger: Ledger
}

export const confirmedWithLedger = (node: OfNode, of: DataClass): Confirmed => ({
  replica: syncedOf(node, of),
  ledger: ledgerIn(node, of),
})

/** The state that a peer offers for a repair. */
export interface Offer {
  readonly delta: Delta<AnyCrdt>
  readonly ledger: Ledger
  readonly lacks: FieldSet
  /** Dots that have no content in the fields `lacks`. */
  readonly complete?: CausalContext
}

/** A field that an offer would change, and its state afterwards. */
export type Gain = FieldStates & { readonly next: unknown }

export const contextIn = (seen: CausalContext, ledger: Ledger, field: string | undefined): CausalContext =>
  subtractContexts(seen, missingIn(ledger, field))

/** Returns the dots that a version and an offer really have in a field. */
function contextsIn(
  { replica, ledger }: Confirmed,
  offer: Offer,
  field: string,
): { readonly ours: CausalContext; readonly theirs: CausalContext } {
  return { ours: knownIn(replica.seen, ledger, field), theirs: knownIn(offer.delta.seen, offer.ledger, field) }
}

/** Returns true if an offer has dots in a field which the version lacks there. */
export function hasNewDots(held: Confirmed, offer: Offer, field: string): boolean {
  const offered = subtractContexts(offer.delta.seen, lostIn(offer.ledger, field))
  return !hasField(offer.lacks, field) && !contextLeq(offered, contextIn(held.replica.seen, held.ledger, field))
}

/** Joins each field that has new dots with its own contexts, and returns those that change. */
export function gainsOf(type: AnyCrdt, held: Confirmed, offer: Offer): readonly Gain[] {
  const { delta } = offer
  return fieldsAcross(type, held.replica.state, delta.state).flatMap(field => {
    if (!hasNewDots(held, offer, field.name)) return []
    const { ours, theirs } = contextsIn(held, offer, field.name)
    const seen = delta.names ? namedSeen(theirs) : theirs
    const next: unknown = field.type.join(field.states[0], field.states[1], ours, seen, null)
    return next === field.states[0] ? [] : [{ ...field, next }]
  })
}

/**
 * Joins all fields of two states that may have different content under the same dots. A join keeps the content of its
 * first argument, so the order matters. `takesTheirs` decides such a conflict.
 */
export function forcedGains(
  type: AnyCrdt,
  held: Confirmed,
  offer: Offer,
  takesTheirs: boolean,
): { readonly gains: readonly Gain[]; readonly hasConflict: boolean } {
  let hasConflict = false
  const gains = fieldsAcross(type, held.replica.state, offer.delta.state).flatMap(field => {
    const { ours, theirs } = contextsIn(held, offer, field.name)
    const { type } = field
    const [own, offered] = field.states
    const kept: unknown = type.join(own, offered, ours, theirs, null)
    const taken: unknown = type.join(offered, own, theirs, ours, null)
    const differs = kept !== taken && hashOfState(type, kept) !== hashOfState(type, taken)
    hasConflict ||= differs
    const next = differs && takesTheirs ? taken : kept
    return next === own ? [] : [{ ...field, next }]
  })
  return { gains, hasConflict }
}

/**
 * Applies the field changes (`Gain`) of an offer. All dots of the offer count as seen, and are recorded as missing in
 * the fields `refused`.
 */
export function withGains(
  type: AnyCrdt,
  held: Confirmed,
  offer: Offer,
  gains: readonly Gain[],
  refused: FieldSet,
): Confirmed {
  const { replica } = held
  const { delta } = offer
  const untaken = unite(offer.lacks, refused)
  const fields = fieldsAcross(type, replica.state, delta.state).map(({ name }) => name)
  // Initial content of a field that is not taken must stay unseen, so that the next edit of that field writes it again.
  const isTaken = (id: string): boolean =>
    !isInitialWriter(id) || fields.some(name => isInitialWriter(id, name) && !hasField(untaken, name))
  const dots = filterWriters(delta.seen, isTaken)
  const seen = joinContexts(replica.seen, dots)
  const marks = marksWithin(delta.chains, delta.chains, dots)
  const chains = joinChains(replica.chains, marks, seen)
  const next = withReturned(ledgerAfter(held, offer, { fields, untaken, dots, seen }), returnedBy(offer, gains))
  const removed = gains.length > 0 ? joinContexts(replica.ahead, delta.ahead) : replica.ahead
  const joined = gains.reduce(
    (all, gain) => withLeafField(all, leafAlong(type, [gain]), gain.next),
    replica.state as unknown,
  )
  const state = withoutRemovals(type, joined, seen, next, removed)
  const stamp = Math.max(replica.stamp, latestStamp(marks))
  const version = makeDelta<AnyCrdt>(false, seen, subtractContexts(removed, seen), chains, stamp, state)
  return { replica: replicaOf(replica.id, version, emptyDeltaLog()), ledger: next }
}

interface Taking {
  /** The fields of the two states, and those of them that are not taken. */
  readonly fields: readonly string[]
  readonly untaken: FieldSet
  /** The offer's dots that count as seen, and all seen dots afterwards. */
  readonly dots: CausalContext
  readonly seen: CausalContext
}

/** Returns the ledger with the offer's new voids, and with the dots that each field lacks on both sides. */
function ledgerAfter({ replica, ledger }: Confirmed, offer: Offer, { fields, untaken, dots, seen }: Taking): Ledger {
  const voids = joinContexts(ledger.voids, subtractContexts(commonDots(offer.ledger.voids, dots), replica.seen))
  const ownFields = [...fields, ...ledger.missing.keys()]
  const listed = [...ownFields, ...offer.ledger.missing.keys(), ...untaken.names]
  const known = new Set(ownFields)
  const missingOf = (field: string | undefined): CausalContext => {
    const ours = contextIn(replica.seen, ledger, field)
    const isIn = (set: FieldSet): boolean => (field === undefined ? set.isInverse : hasField(set, field))
    const complete = (isIn(offer.lacks) && offer.complete) || emptyContext()
    const theirs = isIn(untaken) ? complete : contextIn(dots, offer.ledger, field)
    const lacking = subtractContexts(seen, joinContexts(ours, theirs))
    return filterWriters(lacking, id => !isInitialWriter(id))
  }
  // A sender must not be able to fill the ledger with invented field names.
  const names = listed.filter((name, at) => known.has(name) || at < fieldsListedMax)
  return ledgerOf(voids, names, missingOf)
}

/** Returns the returned dots that come with some fields of an offer. */
function returnedBy({ ledger }: Offer, gains: readonly Gain[]): CausalContext {
  const returned = returnedIn(ledger)
  if (!hasDots(returned)) return returned
  return unionOf(gains, ({ type, states }) => commonDots(returned, heldDots(type, states[1])))
}

/**
 * Drops the removals of lost dots. A field's own join keeps them, but a replica that holds the removal of a seen dot
 * cannot be decoded. A field has no content under its lost dots, so nothing else changes.
 */
function withoutRemovals(
  type: AnyCrdt,
  state: unknown,
  seen: CausalContext,
  ledger: Ledger,
  removed: CausalContext,
): unknown {
  if (contextsDisjoint(removed, missingAnywhere(ledger))) return state
  return fieldsAcross(type, state).reduce((all, field) => {
    const dots = commonDots(removed, lostIn(ledger, field.name))
    if (!hasDots(dots)) return all
    const next = field.type.join(field.states[0], field.type.bottom, knownIn(seen, ledger, field.name), dots, null)
    return withLeafField(all, leafAlong(type, [field]), next)
  }, state)
}

const fieldsListedMax = 4096

export const withAllGains = (type: AnyCrdt, held: Confirmed, offer: Offer): Confirmed =>
  withGains(type, held, offer, gainsOf(type, held, offer), noFields)
