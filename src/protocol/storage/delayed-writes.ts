/**
 * Decides which writes of a client can wait. Its server has the changes that it broadcasts, and the entries that it has
 * reported as saved. So a client saves those changes, and deletes those entries, at most twice a second.
 *
 * Everything else sets `isDirty`, and its write takes along whatever waits.
 */

import { contextLeq } from '../../clocks/causal-context'
import { replicaIdParts } from '../../clocks/replica-id'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { DataClass } from '../base/data-class'
import type { ClassSettings } from '../kernel/class-settings'
import { nowMs, setTimer } from '../kernel/effects'
import { contactOf, followerOf, isConnected, isServer, isVoter, setDisk } from '../kernel/outbox-context'
import type { StepContext } from '../kernel/part'
import type { SyncView } from '../sync/core/sync'

/** A write that can wait begins no sooner than this after the previous one. */
const delayMs = 500

/** The sender of a delta, and the sync machine before it got the delta. */
export interface Received {
  readonly from: string
  readonly before: SyncView<AnyCrdt>
}

/** Returns true if the write of a delta that a follower has received can wait. */
export function canDelay(
  context: StepContext,
  of: DataClass,
  { from, before }: Received,
  delta: Delta<AnyCrdt>,
): boolean {
  const { outbox } = context
  if (from !== outbox.upstream || !isServer(outbox, contactOf(context, from))) return false
  // Receipts count the disks of members, and an edge forwards only what it has saved.
  if (outbox.decides || isVoter(context)) return false
  // A catch-up is saved at once, so that an application can rely on it for an offline start.
  const announced = before.peers.get(from)?.seen
  if (announced === undefined || !contextLeq(announced, before.replica.seen)) return false
  if (outbox.contacts.size === 1 || contextLeq(delta.seen, followerOf(context, of).outbox.dots)) return true
  // The receipt of another tab may wait for this write.
  return !delta.seen.ids.map(id => replicaIdParts(id).name).some(name => name !== from && isConnected(context, name))
}

/** Schedules a write that can wait. After a quiet time, it begins at once. */
export function delayWrite(context: StepContext, { of, groupMs }: ClassSettings): void {
  const { writtenMs } = context.outbox[of].disk
  setTimer(context, [of, 'delayed'], Math.max(groupMs, writtenMs + delayMs - nowMs(context)))
}

/** Records that a write has begun. If nothing in it was urgent, a timer notices when it stalls. */
export function beginWrite(context: StepContext, settings: ClassSettings, isDelayed: boolean): void {
  setDisk(context, settings.of, { writtenMs: nowMs(context) })
  if (isDelayed) delayWrite(context, settings)
}

/** Handles a timer that ends during a write. If that is late or holds up another, the status reports it. */
export function awaitWrite(context: StepContext, of: DataClass): void {
  const { isStale, writtenMs } = context.outbox[of].disk
  const isQueued = isStale || context[of].disk.gathered !== undefined
  if (isQueued || nowMs(context) >= writtenMs + delayMs) setDisk(context, of, { isDirty: true })
}

/** Schedules the deletion of the records whose entries have left the outbox. */
export function markStale(context: StepContext, settings: ClassSettings): void {
  const { of, isVolatile } = settings
  if (isVolatile || context.outbox[of].disk.isStale) return
  setDisk(context, of, { isStale: true })
  delayWrite(context, settings)
}

/** Ends the wait of the changes that a follower has received, because another record must follow them. */
export function endDelay(context: StepContext, of: DataClass): void {
  const { isDirty, writtenMs } = context.outbox[of].disk
  if (isDirty || context[of].disk.gathered === undefined || nowMs(context) >= writtenMs + delayMs) return
  setDisk(context, of, { isDirty: true })
  setTimer(context, [of, 'disk'], 0)
}
