/** Erases deleted content from the records of a room that no store has open. The format stays the same. */

import type { Steps } from '../../core/base/steps'
import { type AnyChamp, champGet } from '../../core/collections/champ'
import { decodeRecord, encodeRecord } from '../../guarantees/actions/messages'
import { dropped, keptFormat, resultPrefix } from '../../guarantees/actions/result-records'
import { encodeRecord as encodeQuorum, recordPrefix } from '../../guarantees/quorum/codec'
import { fieldOfRecord } from '../../guarantees/quorum/records'
import { withState } from '../../guarantees/row-log/patch'
import { logOf } from '../../guarantees/row-log/row-log'
import { hasRows } from '../../guarantees/row-log/used-keys'
import { parseRecord, votePrefix } from '../../guarantees/strong/consensus/vote-records'
import { encodeAcceptor } from '../../guarantees/strong/register/codec'
import {
  isReadable,
  openField,
  versionsKnownTo,
  withFieldEntry,
  withReplica,
} from '../../guarantees/strong/register/field-data'
import { fieldsOfEntries, isPlainType, type RegisterValue } from '../../guarantees/strong/register/register-value'
import { digestOf, isDigest } from '../../guarantees/strong/register/results'
import { classes, type DataClass } from '../../protocol/base/data-class'
import { numbersOf } from '../../protocol/storage/load'
import { recordKey } from '../../protocol/storage/record-log'
import { type Delta, emptyDeltaLog, replicaOf } from '../../replica/replica'
import { StorageError } from '../../runtime/adapter'
import { type Field, fieldsWith } from '../../runtime/plan'
import type { Clock } from '../../runtime/platform'
import { inSlices } from '../../runtime/slices'
import type { Schema } from '../../schema/schema'
import { carriedIn } from '../../types/carried'
import type { AnyCrdt } from '../../types/contract'
import type { StructState } from '../../types/struct'
import { openCopy, type RoomCopy } from '../feeds/content'
import { feedPrefix } from '../feeds/journal'
import type { Records } from '../records'
import type { Loaded } from '../saved-storage'
import { encoded, undeclaredIn, withoutDeleted } from './replicas'

export interface Purged {
  readonly records: Records
  /** The fields and records that may still hold deleted content. */
  readonly skipped: ReadonlySet<string>
}

interface Purging extends RoomCopy {
  readonly skipped: Set<string>
}

/** Records that hold rows or their keys while data is being repaired. Dropping them could lose changes. */
const repairRecord = /^(repairs|returned)\/|^\w+\/aside\//

export async function purged(schema: Schema, loaded: Loaded, clock: Clock): Promise<Purged> {
  const room: Purging = { ...(await openCopy(schema, loaded)), skipped: new Set() }
  // Opening the copy has deleted these records, so saving it would hide the damage.
  if (room.context.state().damaged.length > 0)
    throw new StorageError('damaged', 'rooms: the room has damaged or lost records. Open it once, or restore it.')
  await inSlices(clock, purgeAll(room))
  return room
}

function* purgeAll(room: Purging): Steps<void> {
  const { context, records, skipped } = room
  for (const of of classes) yield* purgeClass(room, of)
  yield* purgeStrong(room)
  yield* purgeQuorum(room)
  yield* purgeResults(records)
  // The journals name deleted rows. Without them, each feed copies the room again.
  deleteWhere(records, key => key.startsWith(feedPrefix))
  for (const key of [...context.state().kept, ...[...records.keys()].filter(key => repairRecord.test(key))])
    skipped.add(`record ${key}`)
}

function deleteWhere(records: Records, test: (key: string) => boolean): void {
  for (const key of [...records.keys()].filter(test)) records.delete(key)
}

/** Reports the content of a field that the application can neither see nor delete. */
function* reportHidden({ skipped }: Purging, field: Field, type: AnyCrdt, state: unknown): Steps<void> {
  if (field.isRemoved && state !== type.bottom) skipped.add(field.name)
  else for (const name of yield* undeclaredIn(type, state)) skipped.add(`${field.label}.${name}`)
}

function* purgeClass(room: Purging, of: DataClass): Steps<void> {
  const { context, records, skipped } = room
  const type = context.plan[of]
  const { kept, [of]: data } = context.state()
  const keys = [...records.keys()]
  const old = [false, true].flatMap(isWhole =>
    numbersOf(recordKey(of, '', isWhole), keys).map(number => ({ number, key: recordKey(of, number, isWhole) })),
  )
  if (old.length === 0) return
  const next = yield* withoutDeleted(type, data.sync.replica)
  const state = next.state as StructState
  for (const { name } of carriedIn(type, state)) skipped.add(name)
  for (const field of context.plan.local.filter(field => field.of === of))
    yield* reportHidden(room, field, type.children[field.at]?.[1] as AnyCrdt, state[field.at])
  // A record in a newer format stays, and the new one does not supersede it.
  for (const { key } of old) if (!kept.includes(key)) records.delete(key)
  const last = old.reduce((most, { number }) => Math.max(most, number), 0)
  records.set(recordKey(of, last + 1), yield* encoded(type, next))
}

function* purgeStrong(room: Purging): Steps<void> {
  const { context, content, records, skipped } = room
  const fields = fieldsWith(context.plan, 'strong')
  const keys = [...records.keys()].filter(name => name.startsWith(votePrefix))
  for (const key of new Set(keys.map(name => parseRecord(votePrefix, name).key))) {
    const acceptor = content.strong.get(key)
    if (acceptor === undefined) skipped.add(`record ${votePrefix}${key}`)
    if (acceptor?.value === undefined) continue
    let { value } = acceptor.value
    for (const name of fieldsOfEntries(Object.keys(value ?? {}))) {
      const field = fields.find(each => each.key === key && each.name === name)
      if (field === undefined) skipped.add(name)
      else value = yield* purgeEntry(room, field, value as RegisterValue)
    }
    // A caller that retries finds its own result by the digest.
    const rows = acceptor.value.rows.map(row =>
      row.result === null || isDigest(row.result) ? row : { ...row, result: digestOf(row.result) },
    )
    deleteWhere(records, name => name.startsWith(votePrefix) && parseRecord(votePrefix, name).key === key)
    records.set(votePrefix + key, encodeAcceptor({ ...acceptor, value: { ...acceptor.value, value, rows } }))
  }
}

function* purgeEntry(room: Purging, field: Field, data: RegisterValue): Steps<RegisterValue> {
  const { type } = field
  const versions = versionsKnownTo(room.context.state())
  if (field.isRemoved) room.skipped.add(field.name)
  if (isPlainType(type)) return data
  if (!isReadable(field, data, versions)) {
    room.skipped.add(field.label)
    return data
  }
  const open = openField(field, data, versions)
  const next = yield* withoutDeleted(open.type, open.replica)
  yield* reportHidden(room, field, type, next.state)
  // A copy always counts as changed, so the entry loses its log.
  if (!hasRows(type)) return withReplica(field, data, open, replicaOf(next.id, next, next.log), versions)
  return withFieldEntry(field, data, logOf(yield* encoded(type, withState(next.state as AnyChamp, next))))
}

function* purgeQuorum(room: Purging): Steps<void> {
  const { context, content, records, skipped } = room
  const { id } = context.state().eventual.sync.replica
  const fields = fieldsWith(context.plan, 'quorum')
  for (const key of new Set([...records.keys()].flatMap(name => fieldOfRecord(name) ?? []))) {
    const field = fields.find(each => each.key === key)
    const copy = champGet(content.quorum, key)
    if (field === undefined || field.isRemoved || !copy) skipped.add(key)
    // A register has no log, and keeps only its last value.
    if (field === undefined || !copy || isPlainType(field.type)) continue
    const next = yield* withoutDeleted(field.type, replicaOf(id, copy as Delta<AnyCrdt>, emptyDeltaLog()))
    yield* reportHidden(room, field, field.type, next.state)
    deleteWhere(records, name => fieldOfRecord(name) === key)
    records.set(recordPrefix + key, encodeQuorum(yield* encoded(field.type, next), undefined))
  }
}

/** A retried call still does not run again, but no longer gets its value or the reason for its failure. */
function* purgeResults(records: Records): Steps<void> {
  for (const [key, bytes] of records) {
    if (!key.startsWith(resultPrefix)) continue
    const kept = decodeRecord(keptFormat, bytes)
    if (kept.result.kind === 'ok' && kept.result.value === undefined) continue
    const result = kept.result.kind === 'failed' ? { ...kept.result, value: 'The reason was erased.' } : dropped
    records.set(key, encodeRecord(keptFormat, { ...kept, result }))
    yield bytes.length
  }
}
