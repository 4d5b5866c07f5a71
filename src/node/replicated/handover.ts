/**
 * Hands the writers of a node over to its next start, so that a page that is reloaded ten times does not add ten
 * writers to its data.
 *
 * A node that ends writes a record that names its writers and their last changes, and uses new writers from then on.
 * The next start deletes the record. Once that is on disk, and only if exactly these changes are here, it goes on as
 * the same writers. So at any moment at most one node may use them, also after a crash. Left out: storages that can be
 * copied or restored; they have no `uncopiedId`.
 */

import { emptyContext, highestOf, prefixOf } from '../../clocks/causal-context'
import { type ReplicaId, replicaIdParts } from '../../clocks/replica-id'
import { getOf } from '../../clocks/replica-map'
import { byteReader } from '../../codec/byte-reader'
import { byteWriter } from '../../codec/byte-writer'
import { DecodeError } from '../../codec/decode-error'
import { emptyDelta, type Replica, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { lifeIn, note, persist } from '../effects'
import type { NodeStart } from '../node-event'
import type { DataClass } from '../node-message'
import { classes } from '../node-message'
import type { LeftWriter } from '../node-state'
import { setFollower, shownOf } from '../outbox/context'
import type { StepContext } from '../part'
import { readText } from '../wire/blobs'
import { type Classes, tell, writerIn } from './class-data'
import type { ClassSettings } from './class-settings'

/** The key of the record. Releases that do not know it leave it as it is. */
export const writersRecord = 'writers'

/** How long writers are kept. Browsers may restore a backup of a whole device with its open tabs, but not so soon. */
const keptMs = 3_600_000

/** Looks for writers at the start. */
export function findWriters(context: StepContext, { records, uncopiedId, wallMs }: NodeStart): void {
  if (uncopiedId === undefined) return
  context.handover = { uncopiedId, found: undefined }
  const record = records.get(writersRecord)
  const writers = record === undefined ? [] : decodeWriters(record, uncopiedId, wallMs)
  if (record === undefined || writers.length === 0) return
  const token = persist(context, writersRecord, undefined)
  context.handover = { uncopiedId, found: { record, writers, token, lacks: context.partial.lacks } }
}

/**
 * Goes on as the writers that were found, if all writes up to this token are on disk and their record is among them.
 */
export function takeOver(context: StepContext, settings: Classes, token: number): void {
  const { uncopiedId, found } = context.handover ?? {}
  if (uncopiedId === undefined || found === undefined || found.token > token) return
  context.handover = { uncopiedId, found: undefined }
  if (context.partial.lacks !== found.lacks) return
  for (const left of found.writers) {
    const replica = shownOf(context, left.of)
    const isUnused = highestOf(replica.seen, replica.id) === 0
    if (!isUnused || replicaIdParts(left.id).name !== context.self || !endsWith(replica, left)) continue
    writeAs(context, settings[left.of], left.id)
    note(context, 'writer taken over')
  }
}

/** Leaves the writers to the next start, once all that they did is on disk or on its way there; nothing before. */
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
  context.handover = { uncopiedId, found: undefined }
  // A page may be restored after another tab has taken its storage.
  for (const { of } of left) writeAs(context, settings[of], writerIn(context, of, lifeIn(context.moment)))
}

function writeAs(context: StepContext, settings: ClassSettings, id: ReplicaId): void {
  const { of, type } = settings
  const before = shownOf(context, of)
  const replica = replicaOf(id, before, before.log)
  if (of === 'causal') context.past = emptyContext()
  if (context.outbox[of].follower !== undefined) setFollower(context, of, { shown: replica })
  else tell(context, settings, { kind: 'made', replica, delta: emptyDelta(type) })
}

function lastOf(of: DataClass, { id, chains }: Replica<AnyCrdt>): readonly LeftWriter[] {
  const last = getOf(chains, id)?.at(-1)
  return last === undefined ? [] : [{ of, id, counter: last.counter, hash: last.hash }]
}

/** Whether all changes of a writer are here, up to its last one, and no others. */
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

/** The writers in a record; none if it is too old, or the storage is a copy of the one that it was written to. */
function decodeWriters(record: Uint8Array, uncopiedId: string, wallMs: number): readonly LeftWriter[] {
  const head = byteReader(record, 0, record.length)
  try {
    const isOther = readText({ head }) !== uncopiedId
    const ageMs = wallMs - Number(head.value())
    if (isOther || !(ageMs >= 0 && ageMs <= keptMs)) return []
    return head.list(() => {
      const of = classes[head.uint()] ?? head.refuse('a class of data', 'another')
      return { of, id: head.id(), counter: head.uint(), hash: head.uint() }
    })
  } catch (error) {
    // A later release may write another format. Its writers are not used again.
    if (error instanceof DecodeError) return []
    throw error
  }
}
