/**
 * Replaces the records of a running node with a snapshot, once `dead-content.ts` finds that due.
 *
 * The host encodes a long snapshot in slices, while writes go on. The changes since then follow it as the next record.
 */

import { encode, encodeQuickly } from '../../replica/encode'
import { deltaOf } from '../../replica/replica'
import type { DataClass } from '../base/data-class'
import type { ClassSettings } from '../kernel/class-settings'
import { note, nowMs, setTimer } from '../kernel/effects'
import type { EncodedSnapshot } from '../kernel/node-event'
import { confirmedOf } from '../kernel/outbox-context'
import type { StepContext } from '../kernel/part'
import type { Snapshots } from '../state/class-state'
import type { NodeState } from '../state/node-state'
import { isLong } from '../sync/core/item-size'
import { areSmall, hasMuchDead } from './dead-content'
import { contentOf, noSnapshots } from './record-log'

/** Records are checked at most this often, because a check costs more than a keystroke. */
const checkMs = 1000
/** A snapshot needs room beside the records. After one has failed, a nearly full disk is left to the changes. */
const retryMs = 3_600_000
/** A snapshot collects all later changes, so it waits only this long for a stalled disk. */
const waitMsMax = 60_000
/** More content uses fast encoding, because full compression would block the node. */
const compressedMax = 65_536

export function setSnapshots(context: StepContext, of: DataClass, changes: Partial<Snapshots>): void {
  const { disk } = context[of]
  context[of] = { ...context[of], disk: { ...disk, snapshots: { ...disk.snapshots, ...changes } } }
}

/** Returns the state of a new node, which remembers a failed snapshot of the node that it replaces. */
export function snapshotsAfter(context: StepContext, of: DataClass, previous: NodeState | undefined): Snapshots {
  if (previous === undefined) return noSnapshots
  const { token, retryAtMs } = previous[of].disk.snapshots
  return { ...noSnapshots, retryAtMs: token > previous.saved ? nowMs(context) + retryMs : retryAtMs }
}

/** Checks the records now, or sets the timer for that. Call it when they have changed. */
export function watchRecords(context: StepContext, settings: ClassSettings): void {
  const { of } = settings
  const { records, snapshots } = context[of].disk
  if (snapshots.isWaiting || areSmall(records, settings.snapshotBytes)) return
  const waitMs = Math.max(snapshots.checkedMs + checkMs, snapshots.retryAtMs) - nowMs(context)
  if (waitMs <= 0) checkRecords(context, settings)
  else {
    setSnapshots(context, of, { isWaiting: true })
    setTimer(context, [of, 'snapshot'], waitMs)
  }
}

/** Begins a snapshot if one is due. The next write stores it, once it is encoded. */
export function checkRecords(context: StepContext, { of, type, snapshotBytes }: ClassSettings): void {
  const { records, writing, snapshots } = context[of].disk
  if (nowMs(context) < snapshots.retryAtMs) return
  setSnapshots(context, of, { isWaiting: false, checkedMs: nowMs(context) })
  // The end of a snapshot's write leads to another check.
  if (snapshots.next !== undefined || snapshots.token > context.saved) return
  const stored = writing ? [...records.filter(each => !writing.replaced.includes(each)), writing.record] : records
  const version = deltaOf(confirmedOf(context, of))
  if (areSmall(stored, snapshotBytes) || !hasMuchDead(stored, version)) return
  note(context, 'snapshot')
  let bytes: Uint8Array | undefined
  if (isLong(type, version.state)) context.effects.push({ kind: 'encode', of, type, version })
  else bytes = (contentOf(version) > compressedMax ? encodeQuickly : encode)(type, version)
  setSnapshots(context, of, { next: { version, bytes, since: undefined, readyMs: nowMs(context) } })
}

/** Takes the bytes from the host, unless other data has replaced the records meanwhile. */
export function receiveSnapshot(context: StepContext, { of, version, bytes }: EncodedSnapshot): void {
  const { next } = context[of].disk.snapshots
  if (next?.version === version) setSnapshots(context, of, { next: { ...next, bytes, readyMs: nowMs(context) } })
}

/** Gives up a snapshot that has waited too long for the running write. The end of that write leads to another check. */
export function endStalledSnapshot(context: StepContext, of: DataClass): void {
  const { next } = context[of].disk.snapshots
  if (next?.bytes && nowMs(context) > next.readyMs + waitMsMax) setSnapshots(context, of, { next: undefined })
}
