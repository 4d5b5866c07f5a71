/**
 * Erases deleted content from the records of a closed room. A room has one member, so all its changes are stable.
 *
 * Eventual and causal data lose it in an ordinary compaction, which clients merge like any other change.
 */

import { versionOf } from '../../clocks/causal-context'
import { copyReplicaMap } from '../../clocks/replica-map'
import { champGet } from '../../core/collections/champ'
import { decodeRecord, encodeRecord } from '../../guarantees/actions/messages'
import { dropped, keptFormat, resultPrefix } from '../../guarantees/actions/result-records'
import { encodeRecord as encodeQuorum, recordPrefix } from '../../guarantees/quorum/codec'
import { copiesOf } from '../../guarantees/quorum/copy'
import { fieldOfRecord } from '../../guarantees/quorum/records'
import { compacted } from '../../guarantees/row-log/patch'
import { logAt, RowLog } from '../../guarantees/row-log/row-log'
import { parseRecord, votePrefix } from '../../guarantees/strong/consensus/vote-records'
import { encodeAcceptor } from '../../guarantees/strong/register/codec'
import {
  openField,
  rowTypeOf,
  versionsKnownTo,
  withFieldEntry,
  withReplica,
} from '../../guarantees/strong/register/field-data'
import { entryIn, isPlainType, type RegisterValue } from '../../guarantees/strong/register/register-value'
import { digestOf, isDigest } from '../../guarantees/strong/register/results'
import { classes } from '../../protocol/base/data-class'
import { numbersOf } from '../../protocol/storage/load'
import { recordKey } from '../../protocol/storage/record-log'
import { compact } from '../../replica/compact'
import { encode } from '../../replica/encode'
import { type Delta, deltaOf, type Replica, replica } from '../../replica/replica'
import { StorageError } from '../../runtime/adapter'
import type { Field } from '../../runtime/plan'
import type { Schema } from '../../schema/schema'
import type { AnyCrdt, Horizon } from '../../types/contract'
import { openCopy, type RoomCopy } from '../feeds/content'
import type { Records } from '../records'
import type { Loaded } from '../saved-storage'

export async function purged(schema: Schema, loaded: Loaded): Promise<Records> {
  const copy = await openCopy(schema, loaded)
  if (copy.context.state().damaged.length > 0)
    throw new StorageError('damaged', 'rooms: the room has damaged records. Open it once, or restore it.')
  for (const step of [purgeClasses, purgeStrong, purgeQuorum, purgeResults]) step(copy)
  return copy.records
}

/** Compacts without waiting for offline clients. Sequences keep their tombstones, for text that is typed offline. */
function withoutDeleted(type: AnyCrdt, before: Replica<AnyCrdt>): Replica<AnyCrdt> {
  const final = (horizon: Horizon): Horizon => Object.assign(copyReplicaMap(horizon), { isOpen: true, isPurge: true })
  const purging: AnyCrdt = { ...type, compact: (state, horizon) => type.compact(state, final(horizon)) }
  return compact(purging, before, versionOf(before.seen))[0]
}

function deleteWhere(records: Records, test: (key: string) => boolean): void {
  for (const key of [...records.keys()].filter(test)) records.delete(key)
}

function purgeClasses({ context, records }: RoomCopy): void {
  for (const of of classes) {
    const type = context.plan[of]
    const keys = [...records.keys()]
    const old = [false, true].flatMap(isWhole =>
      numbersOf(recordKey(of, '', isWhole), keys).map(number => ({ number, key: recordKey(of, number, isWhole) })),
    )
    if (old.length === 0) continue
    const next = withoutDeleted(type, context.state()[of].sync.replica)
    for (const { key } of old) records.delete(key)
    records.set(recordKey(of, Math.max(...old.map(({ number }) => number)) + 1), encode(type, deltaOf(next)))
  }
}

function purgeStrong({ context, content, records }: RoomCopy): void {
  const versions = versionsKnownTo(context.state())
  const purgeField = (before: RegisterValue, field: Field): RegisterValue => {
    if (isPlainType(field.type) || entryIn(before, field.name) === undefined) return before
    const open = openField(field, before, versions)
    const data = withReplica(field, before, open, withoutDeleted(open.type, open.replica), versions)
    const log = entryIn(data, field.name)
    if (!(log instanceof RowLog)) return data
    return withFieldEntry(field, data, logAt(log.last.id, compacted(rowTypeOf(field, data, versions), log).snapshot))
  }
  const fields = context.plan.agreed.filter(({ datum }) => datum.guarantee === 'strong')
  for (const key of new Set(fields.map(field => field.key))) {
    const acceptor = content.strong.get(key)
    const state = acceptor?.value
    if (acceptor === undefined || state?.value === undefined) continue
    const value = fields.filter(field => field.key === key).reduce(purgeField, state.value)
    // A caller that retries finds its own result by the digest.
    const rows = state.rows.map(row =>
      row.result === null || isDigest(row.result) ? row : { ...row, result: digestOf(row.result) },
    )
    deleteWhere(records, name => name.startsWith(votePrefix) && parseRecord(votePrefix, name).key === key)
    records.set(votePrefix + key, encodeAcceptor({ ...acceptor, value: { ...state, value, rows } }))
  }
}

function purgeQuorum({ context, content, records }: RoomCopy): void {
  for (const { key, type, datum } of context.plan.agreed) {
    const copy = datum.guarantee === 'quorum' && champGet(content.quorum, key)
    if (!copy) continue
    const { id } = context.state().eventual.sync.replica
    const next = isPlainType(type) ? copy : deltaOf(withoutDeleted(type, replica(type, id, copy as Delta<AnyCrdt>)))
    deleteWhere(records, name => fieldOfRecord(name) === key)
    records.set(recordPrefix + key, encodeQuorum(copiesOf(type).encode(next), undefined))
  }
}

/** A retried call still does not run again, but no longer gets its value or the reason for its failure. */
function purgeResults({ records }: RoomCopy): void {
  for (const [key, bytes] of records) {
    if (!key.startsWith(resultPrefix)) continue
    const kept = decodeRecord(keptFormat, bytes)
    if (kept.result.kind === 'ok' && kept.result.value === undefined) continue
    const result = kept.result.kind === 'failed' ? { ...kept.result, value: 'The reason was erased.' } : dropped
    records.set(key, encodeRecord(keptFormat, { ...kept, result }))
  }
}
