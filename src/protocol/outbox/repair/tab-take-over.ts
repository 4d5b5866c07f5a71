/** Compares a tab's state with the storage that it takes over, if their ledgers or hidden fields may conflict. */

import { contextLeq, subtractContexts } from '../../../clocks/causal-context'
import { deltaOf } from '../../../replica/replica'
import { cutoffsIn, mixedCutoff } from '../../base/cutoff'
import type { DataClass } from '../../base/data-class'
import { noFields, sameFields } from '../../base/field-set'
import { hasDots, withVoids } from '../../base/ledger'
import { baseOf, confirmedOf, followerOf, setClass, setFollower } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { setLacks } from '../../replicated/lacks'
import type { NodeState } from '../../state/node-state'
import type { Outbox } from '../../state/pages'
import { haveSameEdition } from '../../storage/old-editions'
import type { Claim } from '../../wire/outbox-messages'
import { claimOf } from '../client/follow'
import { agree, joinLedgers } from '../common/agreement'
import type { Base, OutboxSettings, TakenOver } from '../common/settings'
import { currentBase, settleAfterReset } from '../rejections/rebase-outbox'

const withoutCutoffs = ({ seen, ledger }: Pick<Claim, 'seen' | 'ledger'>) => ({
  seen,
  ledger: { ...ledger, voids: subtractContexts(ledger.voids, cutoffsIn(ledger.voids)) },
})

/**
 * Reconciles a storage that a tab takes over with the tab's in-memory state, and sets the ledger. Returns both
 * outboxes, settled against that ledger, and the version to keep if the two cannot be merged.
 */
export function compareTakenOver(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  previous: NodeState,
): TakenOver {
  const stored = { ...claimOf(context, settings[of]), version: baseOf(context, of) }
  const base = currentBase(previous, settings[of])
  const memory = { ...base, seen: base.version.seen }
  const hasSameFields = sameFields(stored.lacks, memory.lacks)
  const agrees = hasSameFields && agree(stored, memory, memory.lacks)
  // A later cutoff leaves out writers of the storage, as a data loss would. So neither state may be dropped.
  const isMixed =
    hasSameFields &&
    !agrees &&
    memory.version.stamp > stored.version.stamp &&
    !contextLeq(stored.seen, memory.seen) &&
    agree(withoutCutoffs(stored), withoutCutoffs(memory), memory.lacks)
  const canMerge = agrees || isMixed
  const ours = followerOf(context, of)
  const theirs = followerOf(previous, of)
  // An import may be the only copy of its changes. If compaction has retired other writers in it than here, it is kept
  // on disk until it can be merged.
  const isQuarantined = hasDots(theirs.unverified) && hasDots(stored.seen) && !haveSameEdition(stored.seen, memory.seen)
  if (isQuarantined)
    settings.oldStorage().deferMerge(context, settings[of], deltaOf(memory.version), previous.partial.lacks)
  // If the two disagree, keep the one with changes that the server may lack.
  const isNewer = contextLeq(stored.seen, memory.seen) || (hasDots(theirs.unverified) && !hasDots(ours.unverified))
  // Without any change, memory may still know which fields and rows a server sends, and a new storage does not.
  const isInformed = hasDots(memory.seen) || sameFields(stored.lacks, noFields)
  const winner = !canMerge && !isQuarantined && isInformed && isNewer ? memory : stored
  const ledger = canMerge ? joinLedgers(stored, memory) : winner.ledger
  setClass(context, of, { ledger: isMixed ? withVoids(ledger, mixedCutoff()) : ledger })
  // If the stored ledger stays, a void that this store has reported arrives again.
  setFollower(context, of, { reported: theirs.reported })
  const settled = (outbox: Outbox, base: Base): Outbox => {
    setFollower(context, of, { outbox })
    settleAfterReset(context, settings, of, base, { ...winner, ledger })
    return followerOf(context, of).outbox
  }
  const fromMemory = settled(theirs.outbox, memory)
  const fromStorage = settled(ours.outbox, { ...stored, reported: memory.ledger.voids })
  setLacks(context, settings, of, winner.lacks)
  const kept = canMerge ? undefined : confirmedOf(winner === memory ? previous : context, of)
  return { stored: fromStorage, memory: fromMemory, winner: kept }
}
