/** Installs a repaired confirmed state in a server, an edge or a neighbor, and informs its peers. */

import {
  type CausalContext,
  emptyContext,
  joinContexts,
  sameContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { merge } from '../../../replica/merge'
import type { Delta, Replica } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { noFields } from '../../base/field-set'
import { commonDots, hasDots, type Ledger, missingAnywhere, missingIn, voidsOnlyIn } from '../../base/ledger'
import { markDirty, setClass, setFollower, warn } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { keepOwn } from '../../replicated/class-data'
import { newsFor } from '../../sync/core/receive-changes'
import { adoptLedger, detachPeers, replaceConfirmed } from '../client/follow'
import { arrange } from '../client/roles'
import { rebuildShown } from '../client/shown'
import { haveSameMissing, listedFields, markedDots } from '../common/agreement'
import type { Confirmed } from '../common/field-join'
import type { ClassStep } from '../common/settings'
import { restartAuthority } from '../peers/direct-peers'
import { publishVoids } from '../server/answer-follow'

/**
 * Installs a repaired state. If it only adds whole changes, anti-entropy spreads them. Otherwise all followers
 * repeat their handshake.
 */
export function adoptRepair(
  step: ClassStep,
  before: Confirmed,
  after: Confirmed,
  delta?: Delta<AnyCrdt>,
  unverified = emptyContext(),
): void {
  const { context, settings, of } = step
  const { replica, ledger } = after
  const { replica: old, ledger: oldLedger } = before
  const voids = voidsOnlyIn(ledger, oldLedger)
  const returned = markedDots(voids, commonDots(missingAnywhere(oldLedger), old.seen))
  const isSame = haveSameMissing(oldLedger, ledger) && !hasDots(returned)
  if (isSame && sameContexts(replica.seen, old.seen)) return
  // Imported (`unverified`) dots do not count as lost. Other clients get them only from this server, so they agree with
  // it until the missing content is restored.
  const lost = subtractContexts(subtractContexts(missingAnywhere(ledger), old.seen), unverified)

  const { follower } = context.outbox[of]
  const checksChanges = follower === undefined || context.outbox.decides
  if (follower !== undefined) adoptLedger(context, settings, of, ledger)
  else if (hasDots(voids) || !isSame) {
    const repaired = [lost, returned, ...filledDots(before, after)].reduce(joinContexts, context.outbox[of].repaired)
    setClass(context, of, { ledger, repaired })
    markDirty(context, settings[of], true)
  }

  if (isSame) {
    if (hasDots(voids) && follower === undefined) publishVoids(context, of, voids)
    addWholeChanges(step, old, replica, delta)
  } else if (follower === undefined) restartAuthority(context, settings, of, replica)
  else {
    const taken = checksChanges ? subtractContexts(replica.seen, old.seen) : emptyContext()
    restartFollower(step, replica, joinContexts(follower.unverified, taken))
  }

  if (checksChanges && (hasDots(lost) || namesMoreFields(ledger, oldLedger))) warnOfLoss(context, ledger)
}

/** A client with a `read` list does not show which fields are incomplete. A later repair may. */
function namesMoreFields(ledger: Ledger, before: Ledger): boolean {
  const named = incompleteIn(before)
  return incompleteIn(ledger).some(field => !named.includes(field))
}

/** Returns for each field the dots that are no longer missing there. */
function filledDots(before: Confirmed, after: Confirmed): CausalContext[] {
  if (after.replica.state === before.replica.state) return []
  return listedFields(before.ledger, after.ledger, noFields).map(field =>
    subtractContexts(missingIn(before.ledger, field), missingIn(after.ledger, field)),
  )
}

function addWholeChanges(
  { context, settings, of }: ClassStep,
  old: Replica<AnyCrdt>,
  repaired: Replica<AnyCrdt>,
  delta: Delta<AnyCrdt> | undefined,
): void {
  const { type } = settings[of]
  const isAllTaken = delta?.names && sameContexts(joinContexts(old.seen, delta.seen), repaired.seen)
  const news = isAllTaken ? delta : newsFor(type, repaired, old)
  keepOwn(context, settings[of], merge(type, old, news), news)
}

/** Replaces a follower's confirmed state. Its next handshake offers the result to its own server. */
function restartFollower(
  { context, settings, of }: ClassStep,
  replica: Replica<AnyCrdt>,
  unverified: CausalContext,
): void {
  detachPeers(context, settings)
  setFollower(context, of, { unverified, isExact: false })
  markDirty(context, settings[of], true)
  replaceConfirmed(context, settings[of], replica)
  rebuildShown(context, settings[of])
  arrange(context, settings)
}

const incompleteIn = ({ missing }: Ledger): string[] =>
  [...missing].flatMap(([name, dots]) => (hasDots(dots) ? [name] : []))

function warnOfLoss(context: StepContext, ledger: Ledger): void {
  const fields = incompleteIn(ledger)
  warn(
    context,
    'Store: this server lost changes, and its clients have restored only a part of them. ' +
      `${fields.join(', ') || 'Some fields'} may lack changes until a client connects that has them and may ` +
      'write there.',
  )
}
