/**
 * Causal contexts: the set of all dots (write ids) seen, as a version vector plus the ranges beyond its gaps.
 *
 * A context shows if a missing dot was removed or has not arrived yet. Each replica's dots are stored as runs (ranges
 * of consecutive counters). The run that starts at 1 is the version vector's entry. The remaining runs are the dot
 * cloud, which is almost always empty. A context is never compacted across a gap (a bug in js-delta-crdts).
 *
 * Source: Almeida, Shoker & Baquero, "Delta State Replicated Data Types" (JPDC 2018), section 7.2. Our cloud holds
 * ranges instead of single dots.
 */
import { sameItems, spliced } from '../core/collections/arrays'
import { compareDots, type Dot } from './dot'
import type { ReplicaId } from './replica-id'
import {
  changeReplicas,
  countReplicas,
  eachReplica,
  emptyReplicaMap,
  everyDifferentReplica,
  everyReplica,
  foldReplicasOnce,
  getOf,
  joinReplicaMaps,
  mapDifferentReplicas,
  mapOfOne,
  mapReplicasOnce,
  muchSmaller,
  type ReplicaMap,
  sortedReplicaMap,
} from './replica-map'
import type { VersionVector } from './version-vector'

/** A set of dots, stored as ranges of counters per replica. No entry is empty. */
export type CausalContext = ReplicaMap<Runs>

/**
 * Returns the causal context that contains no dots.
 *
 * @example
 * ```ts
 * import { countDots, emptyContext } from 'meldkit/clocks'
 *
 * countDots(emptyContext()) // => 0
 * ```
 */
export function emptyContext(): CausalContext {
  return emptyReplicaMap()
}

/** Returns the causal context that contains exactly the dots `from` to `to` of one replica, inclusive. */
export function rangeContext(id: ReplicaId, from: number, to: number): CausalContext {
  return mapOfOne([id], [from, to])
}

/** Returns true if the context contains the dot. O(log w) for w writers, plus the runs of one writer. */
export function hasSeen(context: CausalContext, id: ReplicaId, counter: number): boolean {
  return hasSeenAll(context, id, counter, counter)
}

/** Returns true if the context contains all dots `from` to `to` of one replica. */
export function hasSeenAll(context: CausalContext, id: ReplicaId, from: number, to: number): boolean {
  const runs = getOf(context, id)
  return runs !== undefined && hasRange(runs, from, to)
}

/** Adds the dots `from` to `to` of one replica. Returns the same context if it already contains them. O(log w). */
export function addRange(context: CausalContext, id: ReplicaId, from: number, to: number): CausalContext {
  return joinContexts(context, rangeContext(id, from, to))
}

/**
 * Returns the union of two contexts, or `a` itself if `b` adds nothing. O(w + runs), and O(log w) for the dots of one
 * writer.
 */
export function joinContexts(a: CausalContext, b: CausalContext): CausalContext {
  return joinReplicaMaps(a, b, uniteRuns)
}

/**
 * Returns true if every dot of `a` is in `b`. O(w + runs), and O(log w) for the dots of one writer or for versions
 * that differ only in those.
 */
export function contextLeq(a: CausalContext, b: CausalContext): boolean {
  if (a === b) return true
  const count = countReplicas(a)
  return count === 0 || (count <= countReplicas(b) && everyDifferentReplica(a, b, runsLeq))
}

function runsLeq(a: Runs, b: Runs = []): boolean {
  if (a === b) return true
  for (let i = 0; i < a.length; i += 2) if (!hasRange(b, a[i] as number, a[i + 1] as number)) return false
  return true
}

export function sameContexts(a: CausalContext, b: CausalContext): boolean {
  return countReplicas(a) === countReplicas(b) && contextLeq(a, b) && contextLeq(b, a)
}

/** Returns `other` if it equals `context`, and otherwise `context`. Shared references make later comparisons fast. */
export function sharedContext(context: CausalContext, other: CausalContext): CausalContext {
  return sameContexts(context, other) ? other : context
}

/** Returns true if two contexts have no dot in common. O(w log w + runs) for the w writers of the smaller context. */
export function contextsDisjoint(a: CausalContext, b: CausalContext): boolean {
  const count = countReplicas(a)
  if (count < 2) return count === 0 || disjointRuns(a.values[0] as Runs, getOf(b, a.ids[0] as ReplicaId) ?? [])
  return count > countReplicas(b) ? contextsDisjoint(b, a) : allDisjoint(a, b)
}

function allDisjoint(a: CausalContext, b: CausalContext): boolean {
  return everyReplica(a, (runs, id) => disjointRuns(runs, getOf(b, id) ?? []))
}

/**
 * Returns the dots of `a` that are not in `b`, or `a` itself if they have none in common. O(w + runs), and O(log w)
 * for versions that differ in few writers.
 */
export function subtractContexts(a: CausalContext, b: CausalContext): CausalContext {
  const count = countReplicas(a)
  if (count === 0) return a
  if (countReplicas(b) * muchSmaller < count) return changeReplicas(a, b, remainingRuns)
  let isSame = true
  const left = mapDifferentReplicas(a, b, (runs, others = []) => {
    const rest = remainingRuns(runs, others)
    if (rest !== runs) isSame = false
    return rest
  })
  return isSame && countReplicas(left) === count ? a : left
}

function remainingRuns(runs: Runs, removed: Runs): Runs | undefined {
  const rest = subtractRuns(runs, removed)
  return rest.length === 0 ? undefined : rest
}

/**
 * Returns the counter up to which the context has all dots of a replica, or 0 if the first dot is missing. O(log w).
 */
export function prefixOf(context: CausalContext, id: ReplicaId): number {
  const runs = getOf(context, id)
  return runs !== undefined && runs[0] === 1 ? (runs[1] as number) : 0
}

/** Returns the highest counter of a replica in the context, ignoring gaps, or 0 if there is none. O(log w). */
export function highestOf(context: CausalContext, id: ReplicaId): number {
  return getOf(context, id)?.at(-1) ?? 0
}

/** Returns each replica's last counter before its first gap. */
export function versionOf(context: CausalContext): VersionVector {
  return toVersion(context)
}

const toVersion = /* @__PURE__ */ mapReplicasOnce((runs: Runs) => (runs[0] === 1 ? runs[1] : undefined))

/** Returns the causal context of all dots that a version vector covers. */
export function contextOf(vector: VersionVector): CausalContext {
  return toContext(vector)
}

const toContext = /* @__PURE__ */ mapReplicasOnce((counter: number): Runs => [1, counter])

/** Calls `visit` with the two ends of each run of dots. */
export function eachDotRange(context: CausalContext, visit: (id: ReplicaId, from: number, to: number) => void): void {
  eachReplica(context, (runs, id) => {
    for (let i = 0; i < runs.length; i += 2) visit(id, runs[i] as number, runs[i + 1] as number)
  })
}

/** Returns the number of dots in a context. */
export function countDots(context: CausalContext): number {
  return count(context)
}

const count = /* @__PURE__ */ foldReplicasOnce<Runs, number>(
  all => all.reduce((sum, runs) => sum + countRuns(runs), 0),
  parts => parts.reduce((sum, dots) => sum + dots, 0),
)

// Runs have one canonical form, so equal sets are equal arrays. Storing ranges bounds the memory that reordered deltas
// cost. No operation loops over the counters in a run, so a hostile range of 2^50 dots costs as much as one dot.

/** Inclusive ranges of counters as `[from, to, from, to, …]`. They ascend and do not touch. Counters start at 1. */
export type Runs = readonly number[]

/** Returns the index of the first run that ends at or after `n`, or the length if there is none. O(log runs). */
export function runReaching(runs: Runs, n: number): number {
  let low = 0
  let high = runs.length >> 1
  while (low < high) {
    const middle = (low + high) >> 1
    if ((runs[2 * middle + 1] as number) < n) low = middle + 1
    else high = middle
  }
  return 2 * low
}

/** O(log runs). */
export function inRuns(runs: Runs, n: number): boolean {
  return hasRange(runs, n, n)
}

/** Returns the union. That is `a` itself if `b` adds nothing, and `b` itself if `a` adds nothing. */
export function uniteRuns(a: Runs, b: Runs): Runs {
  // Fast path: `b` starts right after the end of `a`.
  const last = a.length - 1
  if (b.length === 2 && last > 0 && b[0] === (a[last] as number) + 1) {
    if (last === 1) return [a[0] as number, b[1] as number]
    const grown = a.slice()
    grown[last] = b[1] as number
    return grown
  }
  // Fast path: two versions without gaps, as in most acknowledgements.
  if (b.length === 2 && last === 1 && b[0] === a[0]) return (b[1] as number) > (a[1] as number) ? b : a
  return combineNearby(a, b, uniteAllRuns)
}

/** Combines `b` with only those runs of `a` that are near it. Deltas that arrive out of order leave many runs. */
function combineNearby(a: Runs, b: Runs, combine: (a: Runs, b: Runs) => Runs): Runs {
  if (a.length <= b.length + 8) return combine(a, b)
  const start = runReaching(a, (b[0] ?? 0) - 1)
  const end = runReaching(a, (b.at(-1) ?? 0) + 1) + 2
  const near = a.slice(start, end)
  const next = combine(near, b)
  return next === near ? a : near.length === a.length ? next : spliced(a, start, end, next)
}

function uniteAllRuns(a: Runs, b: Runs): Runs {
  const out: number[] = []
  let i = 0
  let j = 0
  while (i < a.length || j < b.length) {
    const fromA = j === b.length || (i < a.length && (a[i] as number) <= (b[j] as number))
    const from = (fromA ? a[i++] : b[j++]) as number
    const to = (fromA ? a[i++] : b[j++]) as number
    pushRun(out, from, to)
  }
  return sameItems(out, a) ? a : sameItems(out, b) ? b : out
}

/** Appends a range, or extends the last run if the two overlap or touch. */
function pushRun(runs: number[], from: number, to: number): void {
  const last = runs.length - 1
  if (last > 0 && from <= (runs[last] as number) + 1) runs[last] = Math.max(to, runs[last] as number)
  else runs.push(from, to)
}

/** Returns true if the runs contain all counters of a range. O(log runs). */
export function hasRange(runs: Runs, from: number, to: number): boolean {
  const at = runReaching(runs, to)
  return at < runs.length && from >= (runs[at] as number)
}

/** Returns true if two sets share no counter. O(log runs) for each run of the shorter one. */
function disjointRuns(a: Runs, b: Runs): boolean {
  if (a.length > b.length) return disjointRuns(b, a)
  for (let i = 0; i < a.length; i += 2) {
    const j = runReaching(b, a[i] as number)
    if (j < b.length && (b[j] as number) <= (a[i + 1] as number)) return false
  }
  return true
}

/** Returns the counters of `a` that are not in `b`, or `a` itself if they share none. */
export function subtractRuns(a: Runs, b: Runs): Runs {
  return combineNearby(a, b, subtractAllRuns)
}

function subtractAllRuns(a: Runs, b: Runs): Runs {
  const out: number[] = []
  let j = runReaching(b, a[0] ?? 0)
  let touched = false
  for (let i = 0; i < a.length; i += 2) {
    let from = a[i] as number
    const to = a[i + 1] as number
    while (j < b.length && (b[j + 1] as number) < from) j += 2
    for (let k = j; k < b.length && (b[k] as number) <= to && from <= to; k += 2) {
      touched = true
      if ((b[k] as number) > from) out.push(from, (b[k] as number) - 1)
      from = (b[k + 1] as number) + 1
    }
    if (from <= to) out.push(from, to)
  }
  return touched ? out : a
}

/** Returns the number of counters in all runs. */
export function countRuns(runs: Runs): number {
  let count = 0
  for (let i = 0; i < runs.length; i += 2) count += (runs[i + 1] as number) - (runs[i] as number) + 1
  return count
}

// Encoders and decoders visit dots in key order. Collecting them and sorting once builds their context in O(n log n).

/** Unsorted ranges of dots, or undefined while there are none. */
export type CollectedDots = DotRange[] | undefined

interface DotRange extends Dot {
  /** The last counter of the range. */
  readonly to: number
}

/** Adds a dot or a range. Mutates `dots`, and returns it. */
export function collectDot(dots: CollectedDots, id: ReplicaId, counter: number, to: number = counter): CollectedDots {
  const range = { id, counter, to }
  if (dots === undefined) return [range]
  dots.push(range)
  return dots
}

export function contextOfDots(dots: CollectedDots): CausalContext {
  if (dots === undefined) return emptyContext()
  // Most often a change replaces one dot.
  const first = dots[0] as DotRange
  if (dots.length === 1) return rangeContext(first.id, first.counter, first.to)
  const ids: ReplicaId[] = []
  const values: number[][] = []
  for (const { id, counter, to } of dots.sort(compareDots)) {
    if (ids.at(-1) !== id) {
      ids.push(id)
      values.push([])
    }
    pushRun(values.at(-1) as number[], counter, to)
  }
  return sortedReplicaMap(ids, values)
}
