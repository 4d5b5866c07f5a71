/** Applies a repair after its verdict: the allowed fields, then single rows, and the markers of both. */

import { type CausalContext, contextLeq, joinContexts, subtractContexts } from '../../../clocks/causal-context'
import { authoredDots } from '../../../clocks/initial-writer'
import { emptyDelta } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { type FieldSet, hasField } from '../../base/field-set'
import { commonDots, hasDots } from '../../base/ledger'
import { partialMaps } from '../../base/pseudo-fields'
import { note } from '../../kernel/effects'
import { contactOf, isFollower, noteOnLink, setContact } from '../../kernel/outbox-context'
import { namesHeld } from '../../sync/core/leaf-fields'
import type { Reason } from '../../wire/outbox-messages'
import { markedDots, markersFor, markersOf } from '../common/agreement'
import { type Confirmed, contextIn, type Offer } from '../common/field-join'
import { refuseForged, typeOf } from '../common/incoming'
import type { ClassStep, Inbound } from '../common/settings'
import { adoptRepair } from './install-state'
import { type AllowedFields, otherVerdicts } from './server-allowed-fields'
import type { ReceivedRepair } from './server-decode'
import { keepRowVersions } from './server-row-versions'
import { takeReturnedRows } from './server-take-rows'
import { onlyWhole } from './server-verdict'

/**
 * Installs the allowed fields and rows, and keeps the refusals for the sender's next `follow`. Returns the fields that
 * the refusing rules have read. Throws `DecodeError` if the repair is forged.
 */
export function applyRepair(
  inbound: Inbound,
  received: ReceivedRepair,
  fields: AllowedFields,
  extent: 'whole' | 'partial',
): readonly string[] {
  const { context, from, of } = inbound
  const { repair, before, held, offer, news, lacked } = received
  const { next } = fields
  if (!contextLeq(before.replica.seen, next.replica.seen))
    throw new Error('A repair would remove confirmed changes. Report this bug.')
  if (isFollower(context)) {
    const { offered = news } = contactOf(context, from)[of]
    noteOnLink(context, from, of, { offered: joinContexts(offered, news) })
  }
  if (next !== held) refuseForgedFields(typeOf(inbound), received, fields)

  const maps = partialMaps(repair.lacks, of)
  const rows = takeReturnedRows(inbound, next, offer, maps, map => mapRefusal(received, next, map))
  keepRowVersions(inbound, rows.versions)

  const refusals = [...fields.refusals, ...hiddenRefusals(typeOf(inbound), held, offer, lacked), ...rows.refusals]
  setContact(context, from, { refusals: { ...contactOf(context, from).refusals, [of]: refusals } })
  note(context, 'repair taken')
  const form = received.isRestamped ? 'restamped' : extent
  const after = withMarkers(inbound, held, rows.confirmed, repair.ledger.voids, form)
  adoptRepair(inbound, before, after, offer.delta, repair.unverified)
  return [...fields.reads, ...rows.reads]
}

/**
 * Checks initial content only if all of it was taken. In fields hidden from the sender, the repair has the dots of that
 * content but not the content.
 */
export function refuseForgedFields(
  type: AnyCrdt,
  { before, offer }: ReceivedRepair,
  { next, refusals }: AllowedFields,
): void {
  const { delta } = offer
  const checked =
    refusals.length === 0
      ? { ...delta, seen: commonDots(delta.seen, next.replica.seen) }
      : { ...emptyDelta(type), seen: authoredDots(delta.seen) }
  refuseForged(type, before.replica, next.replica, checked)
}

/** Returns the reason if the sender may restore no row of a map. */
function mapRefusal({ refusal, disputed, news }: ReceivedRepair, next: Confirmed, map: string): string | undefined {
  if (refusal !== undefined) return refusal
  if (disputed === undefined || disputed.includes(map)) return otherVerdicts
  return contextLeq(authoredDots(news), next.replica.seen) ? undefined : onlyWhole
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
 * Adds the rewrite markers (`outbox/common/agreement.ts`) for the changes that a repair has restored. Only a complete
 * repair keeps the sender's markers, because differently rebased entries may fill the rest of a partial one.
 */
export function withMarkers(
  { settings }: ClassStep,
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
