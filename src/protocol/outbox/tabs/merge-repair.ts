/** Takes the repair of a neighbor, at a follower that checks no changes itself. */

import { joinContexts, subtractContexts } from '../../../clocks/causal-context'
import { encodeQuickly } from '../../../replica/encode'
import { merge } from '../../../replica/merge'
import type { Delta } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { sameFields } from '../../base/field-set'
import { commonDots } from '../../base/ledger'
import { confirmedOf, followerOf, noteOnLink, setFollower } from '../../kernel/outbox-context'
import { keepOwn } from '../../replicated/class-data'
import type { Repair } from '../../wire/outbox-messages'
import { adoptLedger, claimOf } from '../client/follow'
import { canCombine, haveSameHistory, joinLedgers, waitsForMissing } from '../common/agreement'
import { decodeDelta, growthProblem, refuseForged, typeOf } from '../common/incoming'
import type { Inbound } from '../common/settings'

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
