/**
 * The log of one writer's deletions, ordered by dot. Time travel and exact deltas read it.
 *
 * A deletion takes one dot and names a range of one writer's elements. Repeated Backspace or Delete keystrokes are
 * run-length encoded as one entry with a direction. The last entry is kept separately, so that extending it is cheap.
 * Earlier entries are in a persistent tree.
 *
 * A *dot* is the id of an element or a write: its writer and a counter.
 */

import { type CollectedDots, collectDot, type Runs } from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import { withShapeKept } from '../../core/base/objects'
import {
  firstOf,
  itemsOf,
  pushItem,
  replaceItems,
  type Selector,
  type Sorted,
  unsharedItems,
} from '../../core/collections/sorted'

/**
 * The deletions made by the dots `counter … counter + dots - 1`. Either one dot deletes a range of `length` elements,
 * or each dot deletes one element: upwards from `from` (`step` 1), or downwards from `from + length - 1` (`step` -1).
 */
export interface Deletion {
  readonly counter: number
  readonly dots: number
  /** The writer of the deleted elements. Their counters are `from … from + length - 1`. */
  readonly id: ReplicaId
  readonly from: number
  readonly length: number
  readonly step: 1 | -1
}

/** Deletions of one writer, ascending by dot. */
export interface DeleteLog {
  readonly closed: Sorted<Deletion>
  readonly last: Deletion | null
}

const DeletionRecord = /* @__PURE__ */ withShapeKept(
  class implements Deletion {
    constructor(
      readonly counter: number,
      readonly dots: number,
      readonly id: ReplicaId,
      readonly from: number,
      readonly length: number,
      readonly step: 1 | -1,
    ) {}
  },
)

const none: DeleteLog = { closed: [], last: null }

export function emptyDeleteLog(): DeleteLog {
  return none
}

export function makeDeletion(
  counter: number,
  dots: number,
  id: ReplicaId,
  from: number,
  length: number,
  step: 1 | -1,
): Deletion {
  return new DeletionRecord(counter, dots, id, from, length, step)
}

/** Creates the deletion of a range by a single dot. */
export function deletionOf(counter: number, id: ReplicaId, from: number, length: number): Deletion {
  return new DeletionRecord(counter, 1, id, from, length, 1)
}

/** Appends a deletion whose dot is above all dots of the log. O(1) if it extends the last entry, else O(log n). */
export function pushDeletion({ closed, last }: DeleteLog, deletion: Deletion): DeleteLog {
  if (last === null) return { closed, last: deletion }
  const grown = deletion.dots === 1 && deletion.length === 1 ? grow(last, deletion) : null
  return grown === null
    ? { closed: pushItem(closed, last) ?? replaceItems(closed, atEnd, [last]), last: deletion }
    : { closed, last: grown }
}

const atEnd = (): number => -1

/** Extends an entry by the deletion of one element. Returns null unless that is adjacent, in the same direction. */
export function grow(last: Deletion, next: Deletion): Deletion | null {
  if (last.length !== last.dots || next.counter !== last.counter + last.dots || next.id !== last.id) return null
  const isOnly = last.dots === 1
  if ((isOnly || last.step === -1) && next.from === last.from - 1)
    return new DeletionRecord(last.counter, last.dots + 1, last.id, next.from, last.length + 1, -1)
  if ((isOnly || last.step === 1) && next.from === last.from + last.length)
    return new DeletionRecord(last.counter, last.dots + 1, last.id, last.from, last.length + 1, 1)
  return null
}

/** The deletions of a log, ascending. */
export function deletionsOf({ closed, last }: DeleteLog, select?: Selector<Deletion>): Deletion[] {
  const isLast = last !== null && !select?.(last)
  // Pushing to an empty array would allocate spare capacity.
  if (closed.length === 0) return isLast ? [last] : []
  const found = itemsOf(closed, select)
  if (isLast) found.push(last)
  return found
}

/** The lowest dot of a log, 0 if it has none. */
export function firstDot({ closed, last }: DeleteLog): number {
  return (firstOf(closed) ?? last)?.counter ?? 0
}

/** The highest dot of a log, 0 if it has none. */
export function lastDot({ last }: DeleteLog): number {
  return last === null ? 0 : last.counter + last.dots - 1
}

/** Selects the entries that have a dot in a range. */
function reaching(first: number, final: number): Selector<Deletion> {
  return ({ counter, dots }) => (counter + dots <= first ? -1 : Number(counter > final))
}

/** Returns the entries, clipped to a range of dots. O(log n + found). */
export function deletionsWithin(log: DeleteLog, first: number, final: number): Deletion[] {
  if (first > final) return []
  return deletionsOf(log, reaching(first, final)).map(deletion => partOfDeletion(deletion, first, final) as Deletion)
}

/** Clips an entry to a range of dots. Returns null if nothing is left. */
export function partOfDeletion(deletion: Deletion, first: number, final: number): Deletion | null {
  const { counter, dots, id, from, length, step } = deletion
  const low = Math.max(0, first - counter)
  const high = Math.min(dots, final - counter + 1)
  if (low >= high) return null
  if (high - low === dots) return deletion
  // Several dots delete one element each.
  const at = step === 1 ? from + low : from + length - high
  return new DeletionRecord(counter + low, high - low, id, at, high - low, high - low === 1 ? 1 : step)
}

/** Returns the deletions of `theirs` that `ours` lacks. O(n) at most; shared subtrees are skipped. */
export function missingDeletions(ours: DeleteLog, theirs: DeleteLog): readonly Deletion[] {
  if (theirs.last === null) return []
  // Fast path: a single new deletion.
  if (theirs.closed.length === 0 && theirs.last.counter > lastDot(ours)) return [theirs.last]
  const offered = unsharedItems(ours.closed, theirs.closed)
  offered.push(theirs.last)
  const missing: Deletion[] = []
  for (const deletion of offered) {
    let next = deletion.counter
    const final = next + deletion.dots - 1
    const addUpTo = (dot: number): void => {
      const part = partOfDeletion(deletion, next, dot)
      if (part !== null) missing.push(part)
    }
    for (const known of deletionsOf(ours, reaching(next, final))) {
      addUpTo(known.counter - 1)
      next = known.counter + known.dots
    }
    addUpTo(final)
  }
  return missing
}

/** Adds a deletion in any order. Dots that the log already has are ignored. O(log n). */
export function addDeletion(log: DeleteLog, deletion: Deletion): DeleteLog {
  // The first dot of a longer entry may belong to the adjacent previous entry, which `pushDeletion` does not handle.
  if (deletion.counter > lastDot(log) + Number(deletion.dots > 1)) return pushDeletion(log, deletion)
  return missingDeletions(log, { closed: none.closed, last: deletion }).reduce(withMissing, log)
}

function withMissing(log: DeleteLog, deletion: Deletion): DeleteLog {
  const { counter, dots } = deletion
  // A neighbour may become part of the new entry. If it loses only its first element, the entry after it may change
  // too.
  const entries = deletionsOf(log, reaching(counter - 1, counter - 1))
  append(entries, deletion)
  let end = counter + dots
  for (let isMoved = true; isMoved; ) {
    const [next] = deletionsOf(log, reaching(end, end))
    if (next === undefined) break
    append(entries, next)
    isMoved = entries.at(-1) !== next
    end += next.dots
  }
  const select = reaching(counter - 1, end - 1)
  if (log.last !== null && select(log.last) < 0) entries.unshift(log.last)
  const last = end > lastDot(log) ? (entries.pop() as Deletion) : log.last
  return { closed: replaceItems(log.closed, select, entries), last }
}

/** Builds a log from sorted deletions. It is canonical: entries are extended greedily from the first dot. */
export function deleteLogOf(deletions: readonly Deletion[]): DeleteLog {
  if (deletions.length === 1) return { closed: none.closed, last: deletions[0] as Deletion }
  const entries: Deletion[] = []
  for (const deletion of deletions) append(entries, deletion)
  return logOf(entries)
}

function logOf(entries: Deletion[]): DeleteLog {
  const last = entries.pop()
  if (last === undefined) return none
  return { closed: entries.length === 0 ? none.closed : replaceItems(none.closed, atEnd, entries), last }
}

/**
 * Appends a deletion, merging it into the last entry if possible. If their directions differ, only its first element is
 * merged.
 */
export function append(entries: Deletion[], deletion: Deletion): void {
  const last = entries.length === 0 ? undefined : entries[entries.length - 1]
  const { counter, dots, from, length, step } = deletion
  const grown = last && length === dots && grow(last, partOfDeletion(deletion, counter, counter) as Deletion)
  if (!grown) entries.push(deletion)
  else if (dots === 1 || grown.step !== step) {
    entries[entries.length - 1] = grown
    if (dots > 1) entries.push(partOfDeletion(deletion, counter + 1, counter + dots - 1) as Deletion)
  } else {
    const start = step === 1 ? last.from : from
    entries[entries.length - 1] = makeDeletion(
      last.counter,
      last.dots + dots,
      last.id,
      start,
      last.length + length,
      step,
    )
  }
}

/** Removes the deletions with dots up to `floor`. Returns `log` itself if there are none. */
export function withoutDeletions(log: DeleteLog, floor: number): DeleteLog {
  return log.last === null || firstDot(log) > floor ? log : logOf(deletionsWithin(log, floor + 1, Infinity))
}

/** Restricts a log to some ranges of dots. */
export function deleteLogWithin(log: DeleteLog, runs: Runs): DeleteLog {
  const found: Deletion[] = []
  for (let i = 0; i < runs.length; i += 2)
    for (const deletion of deletionsWithin(log, runs[i] as number, runs[i + 1] as number)) found.push(deletion)
  return deleteLogOf(found)
}

/** Collects the dots of the elements that some deletions delete. */
export function collectDeleted(deletions: readonly Deletion[], collected?: CollectedDots): CollectedDots {
  let dots = collected
  for (const { id, from, length } of deletions) dots = collectDot(dots, id, from, from + length - 1)
  return dots
}
