/**
 * Hands a node's writer ids over to its next start, so that ten page reloads do not add ten writers to the data.
 *
 * On shutdown, a node saves a record with its writer ids and their last changes, and switches to new ids. The next
 * start deletes the record. It adopts the ids once the deletion is on disk, and only if it has exactly those changes.
 * So at most one node uses an id at any time, even after a crash. Storages that can be copied or restored have no
 * `uncopiedId`, and never reuse ids.
 */

import { emptyContext, highestOf, prefixOf } from '../../clocks/causal-context'
import { type ReplicaId, replicaIdParts } from '../../clocks/replica-id'
import { getOf } from '../../clocks/replica-map'
import { byteReader } from '../../codec/byte-reader'
import { byteWriter } from '../../codec/byte-writer'
import { type Replica, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { classes, type DataClass } from '../base/data-class'
import type { ClassSettings } from '../kernel/class-settings'
import { newInstanceId, note, persist } from '../kernel/effects'
import type { NodeStart } from '../kernel/node-event'
import { setFollower, shownOf } from '../kernel/outbox-context'
import type { StepContext } from '../kernel/part'
import type { LeftWriter } from '../state/node-state'
import { tryDecode } from '../wire/blobs'
import { type Classes, setReplica, writerIn } from './class-data'

/** The key of the record. Releases that do not know it leave it as it is. */
export const writersRecord = 'writers'

/** The record expires, because a device backup may restore a browser with its open tabs. That takes over an hour. */
const keptMs = 3_600_000

/** Reads and deletes the record of the previous instance. */
export function findWriters(context: StepContext, { records, uncopiedId, wallMs }: NodeStart): void {
  if (uncopiedId === undefined) return
  context.handover = { uncopiedId }
  const record = records.get(writersRecord)
  // A later release may write another format. Its writers are not reused.
  const writers = record && tryDecode(() => decodeWriters(record, uncopiedId, wallMs))
  if (!record || !writers?.length) return
  const token = persist(context, writersRecord, undefined)
  context.handover = { uncopiedId, found: { record, writers, token, lacks: context.partial.lacks } }
}

/** Adopts the previous writer ids, once the deletion of their record is on disk. */
export function takeOver(context: StepContext, settings: Classes, token: number): void {
  const { uncopiedId, found } = context.handover ?? {}
  if (uncopiedId === undefined || found === undefined || found.token > token) return
  context.handover = { uncopiedId }
  if (context.partial.lacks !== found.lacks) return
  for (const left of found.writers) {
    const replica = shownOf(context, left.of)
    const isUnused = highestOf(replica.seen, replica.id) === 0
    if (!isUnused || replicaIdParts(left.id).name !== context.self || !endsWith(replica, left)) continue
    writeAs(context, settings[left.of], left.id)
    note(context, 'writer taken over')
  }
}

/** Saves the writer ids for the next start. Does nothing while changes are still queued for writing. */
export function leaveWriters(context: StepContext, settings: Classes): void {
  const { uncopiedId, found } = context.handover ?? {}
  if (
    uncopiedId === undefined ||
    classes.some(of => context[of].disk.gathered !== undefined || context.outbox[of].disk.isDirty)
  )
    return
  const left = classes.flatMap(of => lastOf(of, shownOf(context, of)))
  const record = left.length > 0 ? encodeWriters(uncopiedId, context.moment.wallMs, left) : found?.record
  if (record === undefined) return
  persist(context, writersRecord, record)
  context.handover = { uncopiedId }
  // Switch to new ids. The browser may restore this page after another tab has adopted the old ones.
  for (const { of } of left) writeAs(context, settings[of], writerIn(context, of, newInstanceId(context.moment)))
}

function writeAs(context: StepContext, settings: ClassSettings, id: ReplicaId): void {
  const { of } = settings
  const before = shownOf(context, of)
  const replica = replicaOf(id, before, before.log)
  if (of === 'causal') context.past = emptyContext()
  if (context.outbox[of].follower !== undefined) setFollower(context, of, { shown: replica })
  else setReplica(context, settings, replica)
}

function lastOf(of: DataClass, { id, chains }: Replica<AnyCrdt>): readonly LeftWriter[] {
  const last = getOf(chains, id)?.at(-1)
  return last === undefined ? [] : [{ of, id, counter: last.counter, hash: last.hash }]
}

/** Returns true if the replica has exactly the writer's changes up to the recorded one. */
function endsWith({ seen, ahead, chains }: Replica<AnyCrdt>, { id, counter, hash }: LeftWriter): boolean {
  const last = getOf(chains, id)?.at(-1)
  const isWhole = prefixOf(seen, id) === counter && highestOf(seen, id) === counter && highestOf(ahead, id) <= counter
  return isWhole && last?.counter === counter && last.hash === hash
}

function encodeWriters(uncopiedId: string, wallMs: number, writers: readonly LeftWriter[]): Uint8Array {
  const to = byteWriter()
  to.value(uncopiedId)
  to.value(wallMs)
  to.list(writers, ({ of, id, counter, hash }) => {
    to.uint(classes.indexOf(of))
    to.id(id)
    to.uint(counter)
    to.uint(hash)
  })
  return to.done()
}

/** Returns no writers if the record has expired, or if the storage is a copy. */
function decodeWriters(record: Uint8Array, uncopiedId: string, wallMs: number): readonly LeftWriter[] {
  const head = byteReader(record, 0, record.length)
  if (head.value() !== uncopiedId) return []
  const ageMs = wallMs - Number(head.value())
  if (!(ageMs >= 0 && ageMs <= keptMs)) return []
  return head.list(() => {
    const of = classes[head.uint()] ?? head.refuse('a class of data', 'another')
    return { of, id: head.id(), counter: head.uint(), hash: head.uint() }
  })
}
