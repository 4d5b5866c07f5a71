/**
 * A *dispute* is the merge of the whole states of two servers that have decided differently. It can change the content
 * of known changes. So it leaves a void in the ledger, and every replica without that void then replaces its state.
 */

import {
  type CausalContext,
  emptyContext,
  joinContexts,
  rangeContext,
  sameContexts,
} from '../../../clocks/causal-context'
import { replicaId } from '../../../clocks/replica-id'
import type { Delta } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import type { DataClass } from '../../base/data-class'
import { noFields } from '../../base/field-set'
import { disputeName, type Ledger, missingAnywhere, voidsOnlyIn } from '../../base/ledger'
import { newInstanceId } from '../../kernel/effects'
import { ledgerIn, markDirty, setClass, syncedOf } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { disputesIn, haveSameDecisions, haveSameDisputes, haveSameVerdicts, isSameLedger } from '../common/agreement'
import { type Confirmed, confirmedWithLedger, forcedGains, withGains } from '../common/field-join'
import type { OutboxSettings } from '../common/settings'
import { forgetsRemoval } from '../server/checks'
import { restartAuthority } from './direct-peers'

/** The result of joining whole states. */
interface Joined extends Confirmed {
  /**
   * Error messages about what the merge lost. Two different rebases of an accepted change need none, since both are
   * valid.
   */
  readonly reports: readonly string[]
}

const twoVerdicts =
  'decided differently about a change while they could not reach each other. ' +
  'It now counts as rejected, but a part of its effect may remain. ' +
  'Make both servers members to prevent this.'
const forgottenRemoval =
  'could not keep a removal, because one of them had lost its content. ' +
  'The removed value may return when a client restores that content.'

/** Joins another server's whole state with this one's, field by field, and unites their voids. */
export function joinedState(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  version: Delta<AnyCrdt>,
  theirs: Ledger,
): Joined {
  const { type } = settings[of]
  const ours = confirmedWithLedger(context, of)
  const offer = { delta: version, ledger: theirs, lacks: noFields }
  // Both servers must keep the same content, so the last dispute that only one of them knows decides.
  const onlyOurs = disputesOnlyIn(ours.ledger, theirs)
  const onlyTheirs = disputesOnlyIn(theirs, ours.ledger)
  const { gains, hasConflict } = forcedGains(type, ours, offer, (onlyTheirs.at(-1) ?? '') > (onlyOurs.at(-1) ?? ''))
  const { replica, ledger } = withGains(type, ours, offer, gains, noFields)
  const versions = [
    { seen: version.seen, ledger: theirs },
    { seen: ours.replica.seen, ledger: ours.ledger },
  ] as const
  const isForgetting = forgetsRemoval(type, { replica, ledger }, ours.replica, version)
  const reports = [...(haveSameVerdicts(...versions) ? [] : [twoVerdicts]), ...(isForgetting ? [forgottenRemoval] : [])]
  // If one server's disputes strictly include the other's, its content wins, and no new dispute is recorded.
  const isTie = onlyOurs.length > 0 === onlyTheirs.length > 0
  const isNew = isForgetting || !haveSameDecisions(...versions) || (hasConflict && isTie)
  const voids = [theirs.voids, isNew ? newDispute(context) : emptyContext()].reduce(joinContexts, ours.ledger.voids)
  return { replica, ledger: { ...ledger, voids }, reports }
}

const disputesOnlyIn = (a: Ledger, b: Ledger): readonly string[] => disputesIn(voidsOnlyIn(a, b))

export const newDispute = ({ moment }: StepContext): CausalContext =>
  rangeContext(replicaId(disputeName, newInstanceId(moment)), 1, 1)

/** Returns false if the result adds nothing. Otherwise all peers compare again. */
export function adoptState(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  next: Joined,
  from: string,
): boolean {
  const { replica, ledger, reports } = next
  const old = syncedOf(context, of)
  const before = ledgerIn(context, of)
  const isSame = replica.state === old.state && sameContexts(replica.seen, old.seen)
  if (isSame && isSameLedger(ledger, before)) return false
  // Clients of earlier releases cannot replace their data.
  const isRewritten = !haveSameDisputes(ledger.voids, before.voids)
  const repaired = joinContexts(context.outbox[of].repaired, isRewritten ? old.seen : missingAnywhere(ledger))
  setClass(context, of, { ledger, repaired })
  markDirty(context, settings[of], true)
  restartAuthority(context, settings, of, replica)
  for (const report of reports)
    context.effects.push({ kind: 'error', text: `Store: this server and ${from} ${report}` })
  return true
}
