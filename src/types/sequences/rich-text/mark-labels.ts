/**
 * Finds overlapping marks, such as comments, by their ids.
 */
import { dotText } from '../../../clocks/dot'
import { type Champ, champGet, champUpdate } from '../../../core/collections/champ'
import { compareRanks, endedBy, labelOf, type MarkEntry, type MarkState, opAt } from './mark-op'

/**
 * The operations that repeat or end an overlapping mark, by the dot that they name. It may list more than a state has.
 */
export type Referrers = Champ<string, readonly MarkEntry[]>

/** Adds an operation, if it names an overlapping mark. */
export function withReferrer(referrers: Referrers, entry: MarkEntry): Referrers {
  if (!entry.value?.overlaps || entry.value.of === null) return referrers
  return champUpdate(referrers, labelOf(entry), (others = []) => [...others, entry])
}

function referrersIn(marks: MarkState, referrers: Referrers, key: string): MarkEntry[] {
  return (champGet(referrers, key) ?? []).flatMap(entry => opAt(marks, dotText(entry)) ?? [])
}

/** Returns true if an operation neither ends a mark nor is ended. An end may arrive before its mark. */
export function isInForce(marks: MarkState, referrers: Referrers, entry: MarkEntry): boolean {
  return endedBy(entry) === undefined && !referrersIn(marks, referrers, dotText(entry)).some(endedBy)
}

/** Returns the operations in force that make up the overlapping mark with an id, ascending by rank. */
export function opsLabelled(marks: MarkState, referrers: Referrers, label: string): MarkEntry[] {
  return [opAt(marks, label) ?? [], referrersIn(marks, referrers, label)]
    .flat()
    .filter(entry => entry.value?.overlaps && labelOf(entry) === label && isInForce(marks, referrers, entry))
    .sort(compareRanks)
}
