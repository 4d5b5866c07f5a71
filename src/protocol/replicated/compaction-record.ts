/** Saves the last search for data to compact, so that the next start knows when another one is due. */

import type { DataClass } from '../base/data-class'
import { persist } from '../kernel/effects'
import type { NodeStart } from '../kernel/node-event'
import type { StepContext } from '../kernel/part'
import type { CompactionPlan } from '../state/class-state'
import { checked, opened, readFlag, tryDecode } from '../wire/blobs'

/** The key of the record. Releases that do not know it leave it as it is. */
export const compactionKey = (of: DataClass): string => `compacted/${of}`

const mark = 0x434d

export function saveCompaction(context: StepContext, of: DataClass, { dots, dueMs, isPending }: CompactionPlan): void {
  const record = checked(mark, ({ head }) => {
    head.uint(dots)
    head.uint(dueMs)
    head.uint(Number(isPending))
  })
  persist(context, compactionKey(of), record)
}

/** Reads the record. Losing it only brings the next compaction forward, so damage is not reported. */
export function loadCompaction(context: StepContext, of: DataClass, { records, damaged }: NodeStart): void {
  const key = compactionKey(of)
  const record = records.get(key)
  const compaction =
    record &&
    tryDecode(() =>
      opened(record, mark, from => ({ dots: from.head.uint(), dueMs: from.head.uint(), isPending: readFlag(from) })),
    )
  if (compaction !== undefined) context[of] = { ...context[of], compaction }
  // A room with a torn record cannot be backed up.
  else if (damaged.includes(key)) persist(context, key, undefined)
}
