/** Takeover. */

import { contextLeq } from '../../clocks/causal-context'
import type { Replica } from '../../replica/replica'
import { deltaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { sameFields } from '../field-set'
import type { DataClass } from '../node-message'
import type { NodeState } from '../node-state'
import { editionOf } from '../old-storage/edition'
import type { StepContext } from '../part'
import { setLacks } from '../replicated/lacks'
import { agree, joinLedgers } from './agreement'
import { baseOf, confirmedOf, followerOf, setClass, setFollower } from './context'
import { claimOf } from './follow'
import { hasDots } from './ledger'
import type { Outbox } from './pages'
import type { Base, OutboxSettings } from './settings'
import { currentBase, settleAfterReset } from './settle'

/**
 * Reconciles a storage that a tab takes over with the tab's in-memory state, and sets the ledger. Returns both
 * outboxes, settled against that ledger, and the version to keep if the two cannot be merged.
 */
export function compareTakenOver(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  previous: NodeState,
): readonly [stored: Outbox, memory: Outbox, winner: Replica<AnyCrdt> | undefined] {
  const stored = { ...claimOf(context, settings[of]), version: baseOf(context, of) }
  const base = currentBase(previous, settings[of])
  const memory = { ...base, seen: base.version.seen }
  const canMerge = sameFields(stored.lacks, memory.lacks) && agree(stored, memory, memory.lacks)
  const [ours, theirs] = [followerOf(context, of), followerOf(previous, of)]
  // An import may be the only copy of its changes. If compaction has retired other writers in it than here, it is kept
  // on disk until it can be merged.
  const isQuarantined =
    hasDots(theirs.unverified) && hasDots(stored.seen) && editionOf(stored.seen) !== editionOf(memory.seen)
  if (isQuarantined)
    settings.oldStorage().setAside(context, settings[of], deltaOf(memory.version), previous.partial.lacks)
  // If the two disagree, keep the one with changes that the server may lack.
  const isNewer = contextLeq(stored.seen, memory.seen) || (hasDots(theirs.unverified) && !hasDots(ours.unverified))
  const winner = !canMerge && !isQuarantined && hasDots(memory.seen) && isNewer ? memory : stored
  const ledger = canMerge ? joinLedgers(stored, memory) : winner.ledger
  setClass(context, of, { ledger })
  // If the stored ledger stays, a void that this store has reported arrives again.
  setFollower(context, of, { reported: theirs.reported })
  const settled = (outbox: Outbox, base: Base): Outbox => {
    setFollower(context, of, { outbox })
    settleAfterReset(context, settings, of, base, { ...winner, ledger })
    return followerOf(context, of).outbox
  }
  const second = settled(theirs.outbox, memory)
  const first = settled(ours.outbox, { ...stored, reported: memory.ledger.voids })
  setLacks(context, settings, of, winner.lacks)
  return [first, second, canMerge ? undefined : confirmedOf(winner === memory ? previous : context, of)]
}
