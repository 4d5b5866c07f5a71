/** Handles submitted entries that a server has accepted, and whose content it has then lost. */

import { contextLeq, contextsDisjoint } from '../../../clocks/causal-context'
import type { Delta } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { noFields } from '../../base/field-set'
import { emptyLedger } from '../../base/ledger'
import { note } from '../../kernel/effects'
import { dotsOf, type Entry } from '../../state/entry'
import { joinOf } from '../../state/pages'
import { type Confirmed, confirmedWithLedger, withAllGains } from '../common/field-join'
import { sendDrop, typeOf } from '../common/incoming'
import { isDecided, replicaWithout } from '../common/seen-dots'
import type { Inbound, Problem } from '../common/settings'
import { missingCause, problemOf, safePlaceholder, withValidStamps } from '../server/checks'
import { adoptRepair } from './install-state'
import { otherVerdicts } from './server-allowed-fields'
import { awaitAuthor, mustAwaitAuthor } from './server-await-author'
import { withIncludedDots } from './server-row-versions'

/**
 * Restores the content of the leading entries in the fields that have lost it. The sender then repeats its handshake,
 * or drops an entry that is not allowed.
 */
export function fillEntries(inbound: Inbound, entries: readonly Entry[]): void {
  const { context, of } = inbound
  const type = typeOf(inbound)
  const before = confirmedWithLedger(context, of)
  const end = entries.findIndex(
    ({ delta, isVoid }) =>
      !contextLeq(dotsOf(delta), before.replica.seen) ||
      (!isVoid && !contextsDisjoint(dotsOf(delta), before.ledger.voids)),
  )
  const lost = end < 0 ? entries : entries.slice(0, end)
  let held = before
  for (let at = 0; at < lost.length; at++) {
    const entry = lost[at] as Entry
    if (isDecided(type, held.replica.seen, held.ledger, entry.delta)) continue
    const alone = filled(inbound, held, entry)
    if (alone.kind === 'filled') {
      held = alone.next
      continue
    }
    // Keep what is restored so far. The sender submits the rest again.
    if (held !== before) break
    const together = filledTogether(inbound, held, lost.slice(at))
    if (together === undefined) {
      if (mustAwaitAuthor(inbound, alone.problem)) awaitAuthor(inbound)
      else sendDrop(inbound, { dots: dotsOf(entry.delta), ...alone.problem })
      return
    }
    held = together
  }
  note(context, 'missing fields filled')
  adoptRepair(inbound, before, held)
}

type Filling =
  | { readonly kind: 'filled'; readonly next: Confirmed }
  | { readonly kind: 'refused'; readonly problem: Problem }

/** Returns a version with the content of a lost change, or the reason why the sender may not restore it. */
function filled(
  inbound: Inbound,
  held: Confirmed,
  { delta, isVoid, isVetoed }: Pick<Entry, 'delta' | 'isVoid' | 'isVetoed'>,
  isJoined = false,
): Filling {
  const type = typeOf(inbound)
  // Later insertions may be anchored to the tombstones of a lost placeholder, so restoring one needs no permission.
  const isPlaceholder = contextLeq(dotsOf(delta), held.ledger.voids)
  // The sender has altered a void or vetoed entry since it was accepted.
  if (inbound.settings.options.isRelayed || ((isVoid || isVetoed) && !isPlaceholder))
    return { kind: 'refused', problem: { reason: otherVerdicts, data: [] } }
  const fitting = withValidStamps(inbound, held.replica, delta)
  const offer = {
    delta: isPlaceholder ? placeholderFor(inbound, held, fitting) : fitting,
    ledger: emptyLedger,
    lacks: noFields,
  }
  const known = withIncludedDots(inbound, held, offer.delta)
  const next = withAllGains(type, known, offer)
  if (isPlaceholder) return { kind: 'filled', next }
  const problem =
    problemOf(inbound, held.replica, next.replica, delta, false, { isJoined }) ??
    missingCause(inbound, known.ledger, delta, next.replica)
  return problem === undefined ? { kind: 'filled', next } : { kind: 'refused', problem }
}

/**
 * Restores an allowed run of entries before the first placeholder, or returns undefined. The server may have accepted
 * such a run, although its first entry is forbidden alone. It tries all of them, and then only the short runs, because
 * each check costs a join.
 */
function filledTogether(inbound: Inbound, held: Confirmed, entries: readonly Entry[]): Confirmed | undefined {
  const type = typeOf(inbound)
  const open = entries.filter(({ delta }) => !isDecided(type, held.replica.seen, held.ledger, delta))
  const end = open.findIndex(({ isVoid, isVetoed }) => isVoid || isVetoed)
  for (let count = end < 0 ? open.length : end; count > 1; count = Math.min(count - 1, shortRunMax)) {
    const run = filled(inbound, held, { delta: joinOf(type, open.slice(0, count)), isVoid: false }, true)
    if (run.kind === 'filled') return run.next
  }
  return undefined
}

const shortRunMax = 8

function placeholderFor(inbound: Inbound, { replica }: Confirmed, delta: Delta<AnyCrdt>): Delta<AnyCrdt> {
  return safePlaceholder(inbound, replicaWithout(replica, dotsOf(delta)), delta).delta
}
