/**
 * Keeps the partial repairs that arrive while a server is cut off from the other servers.
 *
 * It cannot apply them: another server may have the complete changes, so that would split transactions without need.
 * Their senders cannot wait either, because the partition may last. They reset, which may erase the last copy.
 *
 * So the server checks each repair as usual, and saves the state that it would have afterwards in the record
 * `repairs/<class>`. Once the other servers are back, it takes from that state what none of them has delivered.
 *
 * After a rollback, the server may be unable to read that record. It then leaves it for a later start, and keeps new
 * repairs in `repairs/<class>/<number>`. It can always read its own record, so each schema or release adds at most one.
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

/** The checksum seed of a record: `rep1` in ASCII. A newer format must keep it, or its records count as damaged. */
const mark = 0x72657031

/**
 * Adds the allowed fields of a repair to the record. Rules and limits see the earlier repairs as applied, so the record
 * is no larger than the state may be.
 *
 * @throws DecodeError if the repair is forged, or would make the record unreadable.
 */
export function keepRepair(inbound: Inbound, repair: Repair): void {
  const { context, of } = inbound
  const type = typeOf(inbound)
  const joined = withKept(inbound, confirmedWithLedger(context, of))
  const received = decodeRepair(inbound, repair, joined.next)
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
  const readBack = offerIn(inbound, record)
  if (readBack instanceof DecodeError) throw readBack
  reportProblems(inbound, joined)
  replaceRecords(inbound, record)
}

/** Writes a record in place of all that it can read. */
function replaceRecords(step: ClassStep, record: Uint8Array): void {
  const { context, settings, of } = step
  const { unreadableKeys = [] } = serversOf(context, of)
  let number = 0
  while (unreadableKeys.includes(keptRepairsKey(of, number))) number++
  const key = keptRepairsKey(of, number)
  const token = settings[of].isVolatile ? 0 : persist(context, key, record)
  const others = replaceableKeys(step).filter(other => other !== key)
  deleteRecords(step, others)
  setServers(context, of, { kept: { stage: 'kept', records: new Map([[key, record]]), token } })
}

function replaceableKeys({ context, of }: ClassStep): readonly string[] {
  const { kept, unreadableKeys = [] } = serversOf(context, of)
  const keys = kept?.stage === 'kept' ? [...kept.records.keys()] : (kept?.keys ?? [])
  return keys.filter(key => !unreadableKeys.includes(key))
}

function deleteRecords({ context, settings, of }: ClassStep, keys: readonly string[]): void {
  if (!settings[of].isVolatile) for (const key of keys) persist(context, key, undefined)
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

/** Waits for the other servers as a repair does (`server-wait.ts`), restores the rest, and deletes the records. */
function resumeClass(step: ClassStep): void {
  const { context, settings, of } = step
  const { kept } = serversOf(context, of)
  if (kept === undefined) return
  if (kept.stage === 'restored') {
    if (context.outbox[of].disk.isLedgerDirty) return
    deleteRecords(step, kept.keys)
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
  const joined = withKept(step, before)
  reportProblems(step, joined)
  setServers(context, of, { kept: { stage: 'restored', keys: replaceableKeys(step) } })
  markDirty(context, settings[of], true)
  adoptRepair(step, before, joined.next)
}

/** The reason why some of a record cannot be taken. */
interface Problem {
  readonly reason: string
  /** The record's key, if another schema or release may be able to read it. */
  readonly unreadableKey?: string
}

interface Joined {
  readonly next: Confirmed
  readonly problems: readonly Problem[]
}

/** Warns about the problems, and protects the unreadable records. Call it before the records are replaced. */
function reportProblems({ context, of }: ClassStep, { problems }: Joined): void {
  for (const { reason, unreadableKey } of problems) {
    warn(context, `Store: clients returned lost changes while this server was cut off. ${reason}`)
    const { unreadableKeys = [] } = serversOf(context, of)
    if (unreadableKey !== undefined) setServers(context, of, { unreadableKeys: [...unreadableKeys, unreadableKey] })
  }
}

/** Joins all records with a state. */
function withKept(step: ClassStep, held: Confirmed): Joined {
  const { kept } = serversOf(step.context, step.of)
  let all: Joined = { next: held, problems: [] }
  for (const [key, record] of kept?.stage === 'kept' ? kept.records : []) {
    const offer = offerIn(step, record)
    const { next, problems } =
      offer instanceof DecodeError
        ? { next: all.next, problems: [readingProblem(key, offer)] }
        : withOffer(step, all.next, offer)
    all = { next, problems: [...all.problems, ...problems] }
  }
  return all
}

/** Nothing can read a record with a wrong checksum, so that one may be replaced. */
function readingProblem(key: string, { code, message }: DecodeError): Problem {
  const reason = `It cannot read the record ${key}. ${message}`
  if (code === 'checksum') return { reason }
  return {
    reason: `${reason} To restore them, start it with the schema and release that wrote it.`,
    unreadableKey: key,
  }
}

/** Joins one record with a state. The rules have allowed its changes, but later verdicts and removals count more. */
function withOffer(step: ClassStep, held: Confirmed, offer: Offer): Joined {
  const { type } = step.settings[step.of]
  const problems = [{ reason: 'It cannot restore all of them, because they conflict with later decisions.' }]
  const disputed = disputedFields(step, held, offer)
  if (disputed === undefined || !haveSameEdition(held.replica.seen, offer.delta.seen)) return { next: held, problems }
  const gains = gainsOf(type, held, offer).filter(({ name }) => !disputed.includes(name))
  const joined = withGains(type, held, offer, gains, fieldSet(disputed))
  if (forgetsRemoval(type, joined, held.replica, offer.delta)) return { next: held, problems }
  const next = withMarkers(step, held, joined, offer.ledger.voids, 'whole')
  return { next, problems: disputed.length > 0 ? problems : [] }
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
