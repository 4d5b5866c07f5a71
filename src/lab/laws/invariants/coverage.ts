/** Counts what the calls of each operation did, for the report. */

import { getOrAdd } from '../../../core/base/objects'
import { countText } from '../../check/report-text'
import type { Execution } from './copies'
import type { Operation } from './model'
import { listText } from './story'

/** The calls of one operation that {@link checkInvariant} tried. */
export interface InvariantCounts {
  /** The calls that edited a field. */
  readonly changed: number
  /** The calls that threw, or returned without an edit. */
  readonly unchanged: number
}

/** The counts of each operation, and its first error. */
export type Tally = Map<Operation, { changed: number; unchanged: number; refusal?: Execution['refusal'] }>

/** With fewer effective calls, an operation has met few races. */
const changesMin = 20

export function countCall(tally: Tally, operation: Operation, { writes, refusal }: Execution): void {
  const counts = getOrAdd(tally, operation, () => ({ changed: 0, unchanged: 0 }))
  counts[writes.length > 0 ? 'changed' : 'unchanged']++
  counts.refusal ??= refusal
}

export function countsOf(tally: Tally, operation: Operation): InvariantCounts {
  const { changed = 0, unchanged = 0 } = tally.get(operation) ?? {}
  return { changed, unchanged }
}

export function countsText(tally: Tally, operation: Operation): string {
  const { changed, unchanged } = countsOf(tally, operation)
  const name = listText([operation])
  return `${name} changed something ${countText(changed, 'time')}, and did nothing ${countText(unchanged, 'time')}.`
}

/** Returns a warning for each operation that had an effect, but seldom. */
export function rarelyEffective(tally: Tally): readonly string[] {
  const remedy = 'Raise histories, or give it inputs that pass its guard more often.'
  return [...tally]
    .filter(([, { changed }]) => changed > 0 && changed < changesMin)
    .map(([each, { changed }]) => `${listText([each])} changed something only ${countText(changed, 'time')}. ${remedy}`)
}
