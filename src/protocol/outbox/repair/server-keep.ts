/**
 * Keeps the partial repairs that arrive while a server is cut off from the other servers.
 *
 * It cannot apply them: another server may have the complete changes, so that would split transactions without need.
 * Their senders cannot wait either, because the partition may last. They reset, which may erase the last copy.
 *
 * So the server checks each repair as usual, and saves the state that it would have afterwards in the record
 * `repairs/<class>`. Once the other servers are back, it takes from that state what none of them has delivered.
 */

import { DecodeError } from '../../../codec/format'
import { decode, encode } from '../../../replica/encode'
import { deltaOf } from '../../../replica/replica'
import { classes } from '../../base/data-class'
import { type FieldSet, fieldSet, unite } from '../../base/field-set'
import { withoutPseudoFields, withPartialMaps } from '../../base/pseudo-fields'
import { nowMs, persist } from '../../kernel/effects'
import { isAuthority, markDirty, serversOf, setServers, startTimer, warn } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { lacksOf } from '../../state/partial-state'
import { schemasOf } from '../../state/schema-state'
import { haveSameEdition } from '../../storage/old-editions'
import { keptRepairsKey } from '../../storage/outbox-records'
import { checked, noLimits, opened } from '../../wire/blobs'
import { lacks as lacksFormat, ledger as ledgerFormat } from '../../wire/outbox-codec'
import type { Repair } from '../../wire/outbox-messages'
import { haveSameMissing } from '../common/agreement'
import { type Confirmed, confirmedWithLedger, gainsOf, type Offer, withGains } from '../common/field-join'
import { typeOf } from '../common/incoming'
import { otherVoters } from '../common/other-servers'
import type { ClassStep, Inbound, OutboxSettings } from '../common/settings'
import { forgetsRemoval } from '../server/checks'
import { adoptRepair } from './install-state'
import { allowedFields } from './server-allowed-fields'
import { refuseForgedFields, withMarkers } from './server-apply'
import { decodeRepair, disputedFields } from './server-decode'
import { pollMs, reachesAll, shortWaitMs, syncsWithAll, waitsForTransfer } from './server-wait'

/** The checksum seed of the record: `rep1` in ASCII. */
const mark = 0x72657031

/**
 * Adds the allowed fields of a repair to the record. Rules and limits see the earlier repairs as applied, so the record
 * is no larger than the state may be.
 *
 * @throws DecodeError if the repair is forged.
 */
export function keepRepair(inbound: Inbound, repair: Repair): void {
  const { context, settings, of } = inbound
  const type = typeOf(inbound)
  const received = decodeRepair(inbound, repair, withKept(inbound, confirmedWithLedger(context, of)).next)
  const { held, offer, isRestamped } = received
  const fields = allowedFields(inbound, received, gainsOf(type, held, offer))
  if (fields.next.replica.state === held.replica.state && haveSameMissing(fields.next.ledger, held.ledger)) return
  refuseForgedFields(type, received, fields)

  const form = isRestamped ? 'restamped' : 'partial'
  const { replica, ledger } = withMarkers(inbound, held, fields.next, repair.ledger.voids, form)
  const record = checked(mark, to => {
    ledgerFormat.write(to, ledger)
    lacksFormat.write(to, ownLacks(inbound))
    to.blob(encode(type, deltaOf(replica)))
  })
  const token = settings[of].isVolatile ? 0 : persist(context, keptRepairsKey(of), record)
  setServers(context, of, { kept: { stage: 'kept', record, token } })
}

export function isKeptOnDisk({ context, of }: ClassStep): boolean {
  const { kept } = serversOf(context, of)
  return kept?.stage !== 'kept' || (kept.token ?? 0) <= context.saved
}

/** No timer runs during the partition, which may last for days. */
export function watchKept(context: StepContext, settings: OutboxSettings): void {
  if (getsAllChanges(context, settings)) startTimer(context, 'kept', pollMs)
}

export function resumeKept(context: StepContext, settings: OutboxSettings): void {
  for (const of of classes) resumeClass({ context, settings, of })
}

/** Waits for the other servers as a repair does (`server-wait.ts`), restores the rest, and deletes the record. */
function resumeClass(step: ClassStep): void {
  const { context, settings, of } = step
  const { kept } = serversOf(context, of)
  if (kept === undefined) return
  if (kept.stage === 'restored') {
    if (context.outbox[of].disk.isLedgerDirty) return
    if (!settings[of].isVolatile) persist(context, keptRepairsKey(of), undefined)
    setServers(context, of, { kept: undefined })
    return
  }
  const now = nowMs(context)
  const { sinceMs = now, untilMs = now + shortWaitMs } = kept.wait ?? {}
  const wait = { sinceMs, untilMs: waitsForTransfer(context, { sinceMs }) ? now + shortWaitMs : untilMs }
  if (!getsAllChanges(context, settings)) setServers(context, of, { kept: { ...kept, wait: undefined } })
  else if (now < wait.untilMs) setServers(context, of, { kept: { ...kept, wait } })
  else restore(step)
}

/** Returns true if this server syncs with all other servers, or is the only member left. */
function getsAllChanges(context: StepContext, settings: OutboxSettings): boolean {
  const isAlone = isAuthority(context) && otherVoters(context).length === 0
  return isAlone || (reachesAll(context, settings) && syncsWithAll(context))
}

function restore(step: ClassStep): void {
  const { context, settings, of } = step
  const before = confirmedWithLedger(context, of)
  const { next, problem } = withKept(step, before)
  if (problem !== undefined)
    warn(context, `Store: clients returned lost changes while this server was cut off. ${problem.reason}`)
  setServers(context, of, { kept: problem?.isForLaterStart ? undefined : { stage: 'restored' } })
  markDirty(context, settings[of], true)
  adoptRepair(step, before, next)
}

interface Joined {
  readonly next: Confirmed
  /** Set if some of the record cannot be taken. */
  readonly problem?: { readonly reason: string; readonly isForLaterStart?: boolean }
}

/** Joins the record with a state. The rules have allowed its changes, but later verdicts and removals count more. */
function withKept(step: ClassStep, held: Confirmed): Joined {
  const { context, settings, of } = step
  const { type } = settings[of]
  const { kept } = serversOf(context, of)
  if (kept?.stage !== 'kept') return { next: held }
  const offer = offerIn(step, kept.record)
  if (offer instanceof DecodeError) {
    const reason = `It cannot read the record ${keptRepairsKey(of)}. ${offer.message}`
    return { next: held, problem: { reason, isForLaterStart: offer.code !== 'checksum' } }
  }
  const problem = { reason: 'It cannot restore all of them, because they conflict with later decisions.' }
  const disputed = disputedFields(step, held, offer)
  if (disputed === undefined || !haveSameEdition(held.replica.seen, offer.delta.seen)) return { next: held, problem }
  const gains = gainsOf(type, held, offer).filter(({ name }) => !disputed.includes(name))
  const joined = withGains(type, held, offer, gains, fieldSet(disputed))
  if (forgetsRemoval(type, joined, held.replica, offer.delta)) return { next: held, problem }
  const next = withMarkers(step, held, joined, offer.ledger.voids, 'whole')
  return disputed.length > 0 ? { next, problem } : { next }
}

function offerIn(step: ClassStep, record: Uint8Array): Offer | DecodeError {
  const { context, settings, of } = step
  const limits = { ...noLimits, schemas: schemasOf(context) }
  try {
    return opened(
      record,
      mark,
      from => ({
        ledger: ledgerFormat.read(from),
        lacks: unite(lacksFormat.read(from), ownLacks(step)),
        delta: decode(settings[of].type, from.blob(), limits),
      }),
      noLimits,
    )
  } catch (error) {
    if (error instanceof DecodeError) return error
    throw error
  }
}

/** Returns the fields that an edge server does not hold completely. */
function ownLacks({ context, settings, of }: ClassStep): FieldSet {
  return withoutPseudoFields(withPartialMaps(lacksOf(context, settings[of]), of))
}
