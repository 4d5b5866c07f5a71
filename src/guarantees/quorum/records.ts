/**
 * The records of quorum fields. Each has a snapshot, and a map or set also has a numbered log of the changes since.
 *
 * A new snapshot replaces the log once the log is as large as the snapshot. So on average, a change writes about twice
 * its own size to disk. A snapshot also follows the deletion of much content.
 */

import { DecodeError } from '../../codec/format'
import { contentSize, measureInSteps } from '../../core/base/heap-size'
import type { Steps } from '../../core/base/steps'
import { champGet, champSet } from '../../core/collections/champ'
import { persist, persistVote } from '../../protocol/kernel/effects'
import type { Slicer } from '../../protocol/kernel/slicer'
import { schemasOf } from '../../protocol/state/schema-state'
import { deadBytesMin, hasShrunk } from '../../protocol/storage/dead-content'
import { ForkedReplicaError } from '../../replica/chain'
import type { Schemas } from '../../types/contract'
import { hasRecords } from '../membership/field-types'
import { numberedRecord, numberMark } from '../membership/numbered-records'
import { decodeLog, decodeRecord, encodeLog, encodeRecord, type FieldTerms, recordPrefix } from './codec'
import type { Copies, Copy } from './copy'
import { changesAfter, extended, type History, historyOf, type Rows } from './history'
import { copyAt, type FieldRecords, type Kept, type QuorumContext, type QuorumField, setQuorum } from './state'

/** Each record counts as this large at least, which limits their number. */
const recordBytesMin = 512

const logName = (key: string, number: number): string => numberedRecord(recordPrefix, key, number)

/** Returns the key of the field that a record belongs to; undefined for a record of another part. */
export function fieldOfRecord(name: string): string | undefined {
  if (!name.startsWith(recordPrefix)) return undefined
  return name.slice(name.startsWith(recordPrefix + numberMark) ? name.indexOf(' ') + 1 : recordPrefix.length)
}

const encodedIn = (name: string, bytes: Uint8Array): readonly Uint8Array[] =>
  name.startsWith(recordPrefix + numberMark) ? decodeLog(bytes) : [decodeRecord(bytes).copy]

/** Returns the copy or the changes in a record. Throws `DecodeError`. */
export function copiesIn({ decode }: Copies, name: string, bytes: Uint8Array, schemas: Schemas | undefined): Copy[] {
  return encodedIn(name, bytes).map(each => decode(each, {}, schemas))
}

/** A copy, with its history if it is a map or set. */
export interface Held {
  readonly copy: Copy | undefined
  readonly history?: History | undefined
}

export function heldBy(context: QuorumContext, key: string): Held {
  return { copy: copyAt(context, key), history: champGet(context.quorum.kept, key)?.history }
}

/** Merges copies into one that is held. Throws `ForkedReplicaError`. */
export function heldWith({ declared: { type }, copies }: QuorumField, held: Held, offered: readonly Copy[]): Held {
  if (!type.isKeyed)
    return { copy: offered.reduce<Copy | undefined>((sum, each) => (sum ? copies.join(sum, each) : each), held.copy) }
  const start = held.history ?? historyOf(type)
  const history = (offered as readonly Rows[]).reduce((sum, rows) => extended(type, sum, rows), start)
  return history === start ? held : { copy: history.copy, history }
}

function hold(context: QuorumContext, key: string, { copy, history }: Held, log: Omit<Kept, 'history'>): void {
  const { replica, kept } = context.quorum
  if (copy === undefined) return
  setQuorum(context, {
    replica: { ...replica, copies: champSet(replica.copies, key, copy) },
    kept: history ? champSet(kept, key, { ...log, history }) : kept,
  })
}

/** Replaces the copy in memory, and saves it. `given` is set only for a field that the schema lacks. */
export function saveCopy(
  context: QuorumContext,
  key: string,
  { encode }: Copies,
  next: Held,
  given: FieldTerms | undefined,
): void {
  const before = champGet(context.quorum.kept, key)
  const terms = JSON.stringify(given)
  const changes = before && before.terms === terms && next.history && changesAfter(next.history, before.history.hash)
  const record = changes && encodeLog(changes.map(encode))
  if (before && record && costOf(record) <= before.room && !hasLostRows(before.content, next)) {
    persistVote(context, logName(key, before.records), record)
    hold(context, key, next, { ...before, records: before.records + 1, room: before.room - costOf(record) })
    return
  }
  const snapshot = encodeRecord(encode(next.copy as Copy), given)
  persistVote(context, recordPrefix + key, snapshot)
  // Deletes the log from its end, so that a crash leaves no gap in it.
  for (let number = (before?.records ?? 0) - 1; number >= 0; number--) persist(context, logName(key, number), undefined)
  hold(context, key, next, { records: 0, room: snapshot.length, content: contentIn(snapshot, next), terms })
}

/** Returns the size of the rows that a snapshot holds, or 0 if it is too small to be worth replacing. */
export function contentIn(snapshot: Uint8Array, { history }: Held): number {
  return history && snapshot.length > deadBytesMin ? contentSize(history.copy.state) : 0
}

/** Returns true if a map or set has lost much of the `content` that it had. */
export function hasLostRows(content: number, { history }: Held): boolean {
  return content > 0 && hasShrunk(content, contentSize(history?.copy.state))
}

const costOf = ({ length }: Uint8Array): number => Math.max(length, recordBytesMin)

/** A field's copy as its records have it. */
interface StoredCopy {
  readonly held: Held
  readonly log: Omit<Kept, 'history'>
}

/** A copy, or the error if its records are unreadable, incomplete or contradictory. */
export type ReadCopy = StoredCopy | DecodeError | ForkedReplicaError

/** Reads the records of a field. It yields only with a slicer. */
export function* readCopy(
  key: string,
  field: QuorumField,
  records: FieldRecords,
  schemas: Schemas | undefined,
  slicer?: Slicer,
): Steps<ReadCopy> {
  const { type } = field.declared
  const layouts = hasRecords(type) ? schemas : undefined
  let held: Held = { copy: undefined }
  let room = 0
  let content = 0
  let terms = undefined as string | undefined
  for (let number = -1; number < records.size - 1; number++) {
    const name = number < 0 ? recordPrefix + key : logName(key, number)
    const bytes = records.get(name)
    if (bytes === undefined) return new DecodeError('truncated', 0, `the record ${name}`, 'a later one')
    try {
      for (const encoded of encodedIn(name, bytes)) {
        const rows = slicer && type.isKeyed ? yield* slicer.decode(type, encoded, layouts) : undefined
        if (slicer && rows) yield* measureInSteps(rows.state)
        held = heldWith(field, held, [rows ?? field.copies.decode(encoded, {}, schemas)])
      }
    } catch (error) {
      if (error instanceof DecodeError || error instanceof ForkedReplicaError) return error
      throw error
    }
    if (number < 0) {
      room = bytes.length
      content = contentIn(bytes, held)
      terms = JSON.stringify(decodeRecord(bytes).terms)
    } else room -= costOf(bytes)
  }
  return { held, log: { records: records.size - 1, room, content, terms } }
}

/** Loads a field's copy from its records, unless they were `read` already. Returns the error if that has failed. */
export function loadCopy(
  context: QuorumContext,
  key: string,
  field: QuorumField,
  records: FieldRecords,
  read = readCopy(key, field, records, schemasOf(context)).next().value as ReadCopy,
): DecodeError | ForkedReplicaError | undefined {
  if (!('held' in read)) return read
  hold(context, key, read.held, read.log)
  return undefined
}
