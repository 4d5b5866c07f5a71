/**
 * The runs of one writer, ascending by counter. This index finds the run of an element from its id.
 *
 * It is a list of chunks, and all versions share the last chunk. Each version reads only up to its own length, so
 * appending a run is O(1) and does not affect older versions. A late run is inserted into a copy of its chunk. Run
 * lengths are kept in the span tree, not here.
 *
 * A *run* is a series of elements that one writer inserted one after another.
 */
import { countLeading, spliced } from '../../core/collections/arrays'
import type { Run } from './run'

/** Runs by ascending start. */
export interface RunIndex {
  readonly full: readonly (readonly Run[])[]
  /** The last chunk; beyond `length` it holds runs of other versions. */
  readonly tail: readonly Run[]
  readonly length: number
}

const chunkSize = 512
const copiedMax = 19
const none: RunIndex = { full: [], tail: [], length: 0 }

export function emptyRunIndex(): RunIndex {
  return none
}

/** The run with the largest start of at most `counter`, or undefined. O(log n). */
export function findRun({ full, tail, length }: RunIndex, counter: number): Run | undefined {
  if (length > 0 && (tail[0] as Run).start <= counter) return tail[countUpTo(tail, length, counter) - 1]
  let low = 0
  let high = full.length
  while (low < high) {
    const middle = (low + high) >> 1
    if (((full[middle] as readonly Run[])[0] as Run).start <= counter) low = middle + 1
    else high = middle
  }
  const chunk = full[low - 1]
  return chunk?.[countUpTo(chunk, chunk.length, counter) - 1]
}

/** Returns the start of the first run after a counter, or Infinity. O(log n). */
export function nextStart({ full, tail, length }: RunIndex, counter: number): number {
  const chunk = full[countLeading(full, runs => (runs.at(-1) as Run).start <= counter)]
  if (chunk !== undefined) return (chunk[countUpTo(chunk, chunk.length, counter)] as Run).start
  const at = length === 0 ? 0 : countUpTo(tail, length, counter)
  return at < length ? (tail[at] as Run).start : Infinity
}

/** How many of the first `length` runs start at `counter` or before it. */
function countUpTo(runs: readonly Run[], length: number, counter: number): number {
  // Most often it is the last one.
  if ((runs[length - 1] as Run).start <= counter) return length
  let low = 0
  let high = length
  while (low < high) {
    const middle = (low + high) >> 1
    if ((runs[middle] as Run).start <= counter) low = middle + 1
    else high = middle
  }
  return low
}

/** Adds a run that the index does not have. O(1) for the newest, else O(chunk). */
export function addRun(index: RunIndex, run: Run): RunIndex {
  const { full, tail, length } = index
  const last = length === 0 ? undefined : tail[length - 1]
  if (last === undefined) return { full, tail: [run], length: 1 }
  if (last.start < run.start) {
    if (length === chunkSize) return { full: [...full, tail], tail: [run], length: 1 }
    // A short chunk is copied, since `push` reserves room for 16 more. So is one that another version has extended or
    // frozen.
    if (length < copiedMax || tail.length > length || Object.isFrozen(tail))
      return { full, tail: spliced(tail, length, Infinity, [run]), length: length + 1 }
    return { full, tail, length: (tail as Run[]).push(run) }
  }
  if ((tail[0] as Run).start <= run.start || full.length === 0) {
    const runs = inserted(tail.slice(0, length), run)
    if (runs.length <= chunkSize) return { full, tail: runs, length: runs.length }
    const half = runs.length >> 1
    return { full: [...full, runs.slice(0, half)], tail: runs.slice(half), length: runs.length - half }
  }
  let at = full.length - 1
  while (at > 0 && ((full[at] as readonly Run[])[0] as Run).start > run.start) at--
  const runs = inserted(full[at] as readonly Run[], run)
  const half = runs.length >> 1
  const parts = runs.length <= 2 * chunkSize ? [runs] : [runs.slice(0, half), runs.slice(half)]
  return { full: spliced(full, at, at + 1, parts), tail, length }
}

function inserted(runs: readonly Run[], run: Run): Run[] {
  const at = countUpTo(runs, runs.length, run.start)
  return spliced(runs, at, at, [run])
}

/** Builds an index from sorted runs. */
export function runIndexOf(runs: readonly Run[]): RunIndex {
  if (runs.length === 0) return none
  const full: Run[][] = []
  let from = 0
  for (; runs.length - from > chunkSize; from += chunkSize) full.push(runs.slice(from, from + chunkSize))
  return { full, tail: runs.slice(from), length: runs.length - from }
}

/** Calls `visit` with each run, ascending. */
export function eachRun({ full, tail, length }: RunIndex, visit: (run: Run) => void): void {
  for (const chunk of full) for (const run of chunk) visit(run)
  for (let i = 0; i < length; i++) visit(tail[i] as Run)
}

export function countRuns({ full, length }: RunIndex): number {
  return full.reduce((sum, chunk) => sum + chunk.length, length)
}
