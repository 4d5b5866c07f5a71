/**
 * The eventual and causal edits of actions are saved before the node applies them. Ordinary changes are broadcast
 * first, and peers restore them after a crash. For an action, which then runs again, that would double the edit.
 */

import { persist } from '../../node/effects'
import { writeOutbox } from '../../node/outbox/records'
import type { StepContext } from '../../node/part'
import { keepOwn } from '../../node/replicated/class-data'
import type { ClassSettings } from '../../node/replicated/class-settings'
import { gather, nextRecord, recordKey, savedAt, writingOf, written } from '../../node/replicated/disk'
import { merge } from '../../replica/merge'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'

/**
 * Writes a delta in this step, with all unsaved changes that the actions have seen. `after` is the state with the
 * delta.
 *
 * The node tracks one write in flight for eventual data, and one for causal data. This write supersedes an earlier one,
 * which the disk finishes first.
 */
export function writeStaged(
  context: StepContext,
  settings: ClassSettings,
  after: Delta<AnyCrdt>,
  delta: Delta<AnyCrdt> | undefined,
): void {
  const { of, type, isVolatile } = settings
  const { disk: before } = context[of]
  const { writing: earlier } = before
  const free = earlier === undefined ? before : savedAt(written(before, earlier), before.saved)
  const disk = delta === undefined ? free : gather(free, delta, undefined, isVolatile)
  const next = nextRecord(type, disk, isVolatile)
  if (next !== undefined) {
    const { record, bytes } = next
    const token = persist(context, recordKey(of, record.number, record.isWhole), bytes)
    const replaced = [...(earlier?.replaced ?? []), ...next.replaced]
    const writing = { token, record, replaced, seen: after.seen, state: after.state }
    context[of] = { ...context[of], disk: writingOf(disk, writing) }
  }
  writeOutbox(context, settings)
}

/** Merges and broadcasts a saved delta. Call it before the replicated part learns that the write has finished. */
export function publishStaged(context: StepContext, settings: ClassSettings, delta: Delta<AnyCrdt>): void {
  const { of, type, isVolatile } = settings
  keepOwn(context, settings, merge(type, context[of].sync.replica, delta), delta)
  const { disk } = context[of]
  // It needs no second write.
  if (!isVolatile) context[of] = { ...context[of], disk: { ...disk, gathered: disk.gathered?.older } }
}
