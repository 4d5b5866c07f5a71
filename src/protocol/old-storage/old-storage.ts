/**
 * The code that opens the storages of release 0ea9a66 in which old writers were *retired*: replaced by one summary
 * writer. A store loads it on first use.
 */

import { diff } from '../../replica/diff'
import { decode, encode } from '../../replica/encode'
import { merge } from '../../replica/merge'
import { type Delta, deltaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { DataClass } from '../base/data-class'
import { unite, withFieldsOf } from '../base/field-set'
import type { ClassSettings } from '../kernel/class-settings'
import { newInstanceId, persist, setTimer } from '../kernel/effects'
import type { NodeStart } from '../kernel/node-event'
import type { StepContext } from '../kernel/part'
import { isConfirmedSynced } from '../outbox/client/queries'
import { isFollowing } from '../outbox/client/roles'
import { isWriting, keepOwn, write } from '../replicated/class-data'
import type { OldStorage } from '../replicated/peers'
import type { DeferredMerge } from '../state/class-state'
import { fieldsOf, lacksOf } from '../state/partial-state'
import { schemasOf } from '../state/schema-state'
import { numbersOf } from '../storage/load'
import { unlessDamaged } from '../storage/load-members'
import { hasConflictingEdition, hasRetiredWriters, withoutEdition } from '../storage/old-editions'
import { noLimits, readBlobs, withBlobs } from '../wire/blobs'
import { texts } from '../wire/formats'
import { restoreWriters } from './retired-writers'

// A store that gets its storage late, such as a second tab, merges its in-memory data into the stored data. If the two
// have retired different writers (`storage/old-editions.ts`), the merge is deferred until the store has received the
// retired writers. Meanwhile the data is saved under `<class>/aside/<number>`.

const retryMs = 2000
const keyOf = (of: DataClass, number: number | ''): string => `${of}/aside/${number}`

function deferMerge(
  context: StepContext,
  { of, type, isVolatile }: ClassSettings,
  version: Delta<AnyCrdt>,
  lacks: readonly string[],
): void {
  const number = newInstanceId(context.moment)
  const record = withBlobs(to => {
    texts.write(to, lacks)
    to.blob(encode(type, version))
  })
  if (!isVolatile) persist(context, keyOf(of, number), record)
  setDeferred(context, of, [...context[of].deferred, { number, version, lacks }])
}

function setDeferred(context: StepContext, of: DataClass, versions: readonly DeferredMerge[]): void {
  context[of] = { ...context[of], deferred: versions }
  if (versions.length > 0) setTimer(context, [of, 'aside'], retryMs)
}

/** Loads the merges that an earlier start deferred. An unreadable record stays on disk. */
function loadDeferred(context: StepContext, { of, type }: ClassSettings, { records }: NodeStart): void {
  const read = (number: number): DeferredMerge =>
    readBlobs(records.get(keyOf(of, number)) as Uint8Array, noLimits, from => ({
      number,
      lacks: texts.read(from),
      version: decode(type, from.blob(), { ...noLimits, schemas: schemasOf(context) }),
    }))
  const numbers = numbersOf(keyOf(of, ''), [...records.keys()])
  setDeferred(
    context,
    of,
    numbers.flatMap(number => unlessDamaged(context, keyOf(of, number), () => read(number)) ?? []),
  )
}

/**
 * Merges the versions like imports, once the store has all that its server has. A record is deleted when the result is
 * saved.
 */
function mergeDeferred(context: StepContext, settings: ClassSettings): void {
  const { of } = settings
  const isReady = context.outbox.role !== 'follower' || (isFollowing(context) && isConfirmedSynced(context, of))
  const left: DeferredMerge[] = []
  for (const deferred of context[of].deferred) {
    const isDone = isReady && tryMerge(context, settings, deferred)
    if (!isDone) left.push(deferred)
  }
  setDeferred(context, of, left)
}

/** Merges a deferred version if its edition allows that. Returns true once its record is deleted. */
function tryMerge(context: StepContext, settings: ClassSettings, { number, version, lacks }: DeferredMerge): boolean {
  const { of, type } = settings
  const { replica } = context[of].sync
  if (hasConflictingEdition(replica.seen, version.seen)) return false
  const all = merge(type, deltaOf(replica), hasRetiredWriters(replica.seen) ? version : withoutEdition(type, version))
  // A field that the version lacked must not look as if its content was removed.
  const state = withFieldsOf(
    type,
    all.state,
    replica.state,
    unite(fieldsOf(context, settings, lacks), lacksOf(context, settings)),
  )
  const delta = diff(type, { ...all, state }, replica)
  const next = merge(type, replica, delta)
  if (next !== replica) keepOwn(context, settings, next, delta)
  // Delete the record in the same write, so that changes which the server rejects are not sent again.
  if (isWriting(context, of)) return false
  write(context, settings)
  persist(context, keyOf(of, number), undefined)
  return true
}

export const oldStorage: OldStorage = { restoreWriters, loadDeferred, deferMerge, mergeDeferred }
