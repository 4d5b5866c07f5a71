/** Lets a follower take the repair of a neighbor, for `outbox/tabs/merge-repair.ts`. */

import { sameFields, unite } from '../../base/field-set'
import { commonDots } from '../../base/ledger'
import { lacksOf } from '../../state/partial-state'
import { withoutHidden } from '../common/agreement'
import { confirmedWithLedger, type Offer, withAllGains } from '../common/field-join'
import { refuseForged } from '../common/incoming'
import type { Inbound } from '../common/settings'
import { forgetsRemoval, problemOf } from '../server/checks'
import { adoptRepair } from './install-state'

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
