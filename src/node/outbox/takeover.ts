/** Takeover. */

import { contextLeq, contextsDisjoint, joinContexts, subtractContexts } from '../../clocks/causal-context'
import { merge } from '../../replica/merge'
import { deltaOf, replicaOf } from '../../replica/replica'
import { sameFields } from '../field-set'
import type { DataClass } from '../node-message'
import type { NodeState } from '../node-state'
import { editionOf } from '../old-storage/edition'
import type { StepContext } from '../part'
import { replaced, rewritten } from '../replicated/disk'
import { lacksOf } from '../replicated/partial-state'
import { schemasOf } from '../schema/state'
import { addIrreversible, confirmedOf, followerOf, keepReasons, ledgerIn, markDirty, setFollower } from './context'
import { dotsOf } from './entry'
import { hasDots, hasMissing, type Ledger } from './ledger'
import { allEntries, emptyOutbox, endOf, type Outbox, standingDots, withEntry } from './pages'
import { rebuildShown } from './pending'
import type { OutboxSettings } from './settings'
import { setReplica } from './shown'

const isEmptyLedger = (ledger: Ledger): boolean => !hasDots(ledger.voids) && !hasMissing(ledger)

/**
 * Merges a follower's in-memory state with a storage that it gets late, as a second tab does. It needs lazy code only
 * if a change was ever rejected or lost, or if the two have different fields.
 */
export function takeOverFrom(context: StepContext, settings: OutboxSettings, of: DataClass, previous: NodeState): void {
  const { type } = settings[of]
  const [stored, memory] = [confirmedOf(context, of), confirmedOf(previous, of)]
  const [ours, theirs] = [followerOf(context, of), followerOf(previous, of)]
  keepReasons(context, of, previous.outbox[of].reasons)
  addIrreversible(context, of, previous.outbox[of].irreversible)
  const isPlain =
    isEmptyLedger(ledgerIn(context, of)) &&
    isEmptyLedger(ledgerIn(previous, of)) &&
    sameFields(lacksOf(context, settings[of]), lacksOf(previous, settings[of])) &&
    editionOf(stored.seen) === editionOf(memory.seen)
  const [first, second, winner] = isPlain
    ? [ours.outbox, theirs.outbox]
    : settings.settling().compareTakenOver(context, settings, of, previous)
  const append = (to: Outbox, from: Outbox): Outbox =>
    allEntries(type, from, schemasOf(context)).reduce(
      (all, entry) => (contextLeq(dotsOf(entry.delta), all.dots) ? all : withEntry(type, all, entry)),
      to,
    )
  // A blank from an edge server is not final. The original entry must stay, so that its rejection is reported and later
  // entries are rebased.
  const outbox = contextsDisjoint(first.voids, standingDots(second))
    ? append(first, second)
    : [second, first].reduce(append, emptyOutbox(endOf(first)))
  const replica = winner ? replicaOf(stored.id, winner, winner.log) : merge(type, stored, deltaOf(memory))
  if (replica.state !== stored.state || replica.seen !== stored.seen) {
    setReplica(context, settings[of], replica)
    context[of] = { ...context[of], disk: (winner ? replaced : rewritten)(context[of].disk, replica) }
  }
  // A change is verified if either state has it from a server.
  const verified = joinContexts(
    subtractContexts(stored.seen, ours.unverified),
    subtractContexts(memory.seen, theirs.unverified),
  )
  const unverified = subtractContexts(replica.seen, verified)
  setFollower(context, of, {
    outbox,
    unverified,
    doubtful: joinContexts(ours.doubtful, theirs.doubtful),
    provisional: joinContexts(ours.provisional, theirs.provisional),
    isExact: false,
  })
  rebuildShown(context, settings[of])
  markDirty(context, settings[of], true)
}
