/**
 * Chooses the fields of a repair that its sender may restore. Nothing here has an effect.
 *
 * In the other fields, the changes are recorded as missing. So the first client to reconnect does not destroy what only
 * another one may restore.
 */

import { emptyContext, subtractContexts } from '../../../clocks/causal-context'
import type { ReplicaId } from '../../../clocks/replica-id'
import { getOf } from '../../../clocks/replica-map'
import type { FieldSet } from '../../base/field-set'
import { filterWriters, hasDots } from '../../base/ledger'
import { ownerOf } from '../../kernel/outbox-context'
import { leafAlong, withLeafField } from '../../sync/core/leaf-fields'
import type { Reason } from '../../wire/outbox-messages'
import { type Confirmed, type Gain, hasNewDots, type Offer, withGains } from '../common/field-join'
import { typeOf } from '../common/incoming'
import type { Inbound } from '../common/settings'
import { needsLost } from '../rejections/rebase-entry'
import { forgetsRemoval, problemOf } from '../server/checks'
import type { ReceivedRepair } from './server-decode'

export const otherVerdicts = 'The server lost data, and has since decided differently about some of these changes.'

const allFields: FieldSet = { names: /* @__PURE__ */ new Set(), isInverse: true }

export interface AllowedFields {
  /** Confirmed state with the allowed fields. */
  readonly next: Confirmed
  readonly refusals: readonly Reason[]
  /** The fields that the refusing rules have read. */
  readonly reads: readonly string[]
}

/** @param gains the fields that the offer would change. */
export function allowedFields(inbound: Inbound, received: ReceivedRepair, gains: readonly Gain[]): AllowedFields {
  const { held, offer, isRepeated, isRetired, refusal, disputed } = received
  const none = (next: Confirmed, reason: string): AllowedFields => ({
    next: withinWritersLimit(inbound, held, next),
    refusals: refusalOfAll(reason, gains),
    reads: [],
  })
  if (isRepeated) return none(held, 'The server above this one has refused the changes.')
  if (refusal !== undefined) return none(isRetired ? held : withOwnMissing(inbound, held, offer), refusal)
  if (disputed === undefined) return none(withGains(typeOf(inbound), held, offer, [], allFields), otherVerdicts)
  return checkFields({ inbound, held, offer, gains, disputed })
}

/** Returns one refusal that names all these fields, or none if there are no fields. */
export const refusalOfAll = (reason: string, gains: readonly Gain[]): readonly Reason[] =>
  gains.length > 0 ? [refusalOf(reason, gains)] : []

const refusalOf = (reason: string, fields: readonly { readonly name: string }[]): Reason => ({
  dots: emptyContext(),
  reason,
  data: fields.map(({ name }) => name),
})

interface Checking {
  readonly inbound: Inbound
  readonly held: Confirmed
  readonly offer: Offer
  readonly gains: readonly Gain[]
  readonly disputed: readonly string[]
}

interface Refused {
  readonly kind: 'refused'
  readonly reason: string
  readonly reads: readonly string[]
}

type FieldVerdict = { readonly kind: 'allowed'; readonly next: Confirmed } | Refused

/** Checks the fields that an offer would change together, and on failure one by one. */
function checkFields(checking: Checking): AllowedFields {
  const { held, offer, gains, disputed } = checking
  // A disputed field may seem to gain nothing, because the void change has removed the lost content.
  const disputes = [...new Set(disputed)]
    .filter(name => hasNewDots(held, offer, name))
    .map(name => refusalOf(otherVerdicts, [{ name }]))
  if (disputes.length === 0) {
    const verdict = checkTogether(checking, gains, held)
    if (verdict.kind === 'allowed') return { next: verdict.next, refusals: [], reads: [] }
  }
  const singly = checkSingly(checking)
  return { ...singly, refusals: [...disputes, ...singly.refusals] }
}

function checkSingly(checking: Checking): AllowedFields {
  const { inbound, held, gains, disputed } = checking
  const allowed: Gain[] = []
  const refused = new Map<Gain, Refused>()
  let next = withGainsOnly(checking, [])
  function tryToAdd(gain: Gain, before: Confirmed): boolean {
    const verdict = checkTogether(checking, [...allowed, gain], before)
    if (verdict.kind === 'refused') {
      refused.set(gain, verdict)
      return false
    }
    allowed.push(gain)
    refused.delete(gain)
    next = verdict.next
    return true
  }
  for (const gain of gains) if (!disputed.includes(gain.name)) tryToAdd(gain, held)
  // A rule may allow its field once those that it reads are back.
  let hasGained = allowed.length > 0
  while (hasGained) hasGained = [...refused].some(([gain, { reads }]) => reads.length > 0 && tryToAdd(gain, next))
  return {
    next: withinWritersLimit(inbound, held, next),
    refusals: Array.from(refused, ([gain, { reason }]) => refusalOf(reason, [gain])),
    reads: [...refused.values()].flatMap(({ reads }) => reads),
  }
}

/** Checks the step from `before` to the version that has only some of the gains. */
function checkTogether(checking: Checking, some: readonly Gain[], before: Confirmed): FieldVerdict {
  const { inbound, held, offer } = checking
  const type = typeOf(inbound)
  const next = withGainsOnly(checking, some)
  // The limits measure the delta, and the rules compare the two versions.
  let state: unknown = type.bottom
  for (const gain of some) state = withLeafField(state, leafAlong(type, [gain]), gain.states[1])
  const change = { ...offer.delta, state }
  const problem = problemOf(inbound, before.replica, next.replica, change, false, { start: held.replica })
  if (problem !== undefined) return { kind: 'refused', reason: problem.reason, reads: problem.reads ?? [] }
  if (forgetsRemoval(type, next, change)) return { kind: 'refused', reason: needsLost, reads: [] }
  return { kind: 'allowed', next }
}

function withGainsOnly({ inbound, held, offer, gains, disputed }: Checking, some: readonly Gain[]): Confirmed {
  const others = gains.filter(gain => !some.includes(gain)).map(({ name }) => name)
  return withGains(typeOf(inbound), held, offer, some, { names: new Set([...disputed, ...others]), isInverse: false })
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
