/**
 * Detects forks: two different changes with the same replica id and counter (the same dot).
 *
 * Each change is hashed together with the hash of its writer's previous change. A replica keeps only some of these
 * hashes, called marks. For each contiguous run of dots, it keeps one at the end, one just before the start unless that
 * is 1, and up to eight checkpoints. Checkpoints are chosen by hash, so the marks depend only on the dots seen.
 *
 * Different hashes for one change mean that an id was used twice, or an old version was edited again. A fork that no
 * mark covers is found only by comparing the histories change by change.
 */

import { type CausalContext, type Runs, runReaching } from '../clocks/causal-context'
import type { ReplicaId } from '../clocks/replica-id'
import {
  eachReplica,
  emptyReplicaMap,
  getOf,
  joinReplicaMaps,
  mapReplicas,
  type ReplicaMap,
} from '../clocks/replica-map'
import { InvariantError } from '../core/base/error'
import { countLeading, sameItems, spliced } from '../core/collections/arrays'

/**
 * A checkpoint for fork detection: the last counter, the 42-bit chain hash and the stamp (hybrid logical timestamp) of
 * one change.
 */
export interface Mark {
  readonly counter: number
  readonly hash: number
  readonly stamp: number
}

/** The position before a writer's first change. */
export const noMark: Mark = { counter: 0, hash: 0, stamp: 0 }

/** The marks of each writer, in ascending counter order. */
export type Chains = ReplicaMap<readonly Mark[]>

/** How many checkpoints are kept inside one run. */
const checkpointsMax = 8
/** One change in this many is a checkpoint. */
const checkpointEvery = 16

/**
 * Thrown when two versions contain different changes under the same replica id and counter. Nothing was merged.
 *
 * @example
 * ```ts
 * import { change, merge, pnCounter, replica } from 'meldkit'
 *
 * const Likes = pnCounter()
 * const [first] = change(Likes, replica(Likes, 'alice'), likes => likes.increment(1))
 * const [second] = change(Likes, replica(Likes, 'alice'), likes => likes.increment(2))
 * merge(Likes, first, second) // => throws ForkedReplicaError
 * ```
 *
 * @see docs/deltas-and-sync.md#ids-incarnations-and-forks
 */
export class ForkedReplicaError extends InvariantError {
  override readonly name: string = 'ForkedReplicaError'

  constructor(
    /** The replica id that was used twice. */
    readonly writer: ReplicaId,
    /** The histories differ at or before this counter. */
    readonly counter: number,
  ) {
    super(
      'forked-replica',
      `Replica ${writer} has two histories that differ at or before its dot ${counter}. ` +
        'Two writers shared this id, or an old version was edited again. ' +
        'Use a new id for each writer and each start, and branch() to edit an old version.',
      { writer, counter },
    )
  }
}

export function emptyChains(): Chains {
  return emptyReplicaMap()
}

/**
 * Merges marks, and keeps those needed for `seen`, the dots of both versions. Returns `a` itself if `b` adds none.
 *
 * @throws ForkedReplicaError if the versions have different hashes for one change.
 */
export function joinChains(a: Chains, b: Chains, seen: CausalContext): Chains {
  return joinReplicaMaps(a, b, (ours, theirs, id) => {
    // Deltas that arrive out of order leave many runs. Only the marks of the runs that `theirs` reaches can change.
    const all = getOf(seen, id) ?? []
    const first = theirs[0]?.counter ?? 0
    const last = theirs.at(-1)?.counter ?? 0
    const runs = all.slice(runReaching(all, first), runReaching(all, last) + 2)
    const start = countLeading(ours, mark => mark.counter < Math.min(first, (runs[0] ?? 0) - 1))
    const end = countLeading(ours, mark => mark.counter <= Math.max(last, runs.at(-1) ?? 0))
    const near = ours.slice(start, end)
    const kept = retain(id, unite(near, theirs), runs)
    return sameItems(kept, near) ? ours : spliced(ours, start, end, kept)
  })
}

/**
 * Returns a writer's marks after its next change, which makes its dots `runs`. The change starts right after the last
 * mark.
 */
export function extendMarks(marks: readonly Mark[], mark: Mark, runs: Runs): readonly Mark[] {
  const at = marks.length - 1
  // The last mark no longer ends the run. It stays only if it is a checkpoint, and may then evict the oldest one.
  const next = marks.slice()
  next[isCheckpoint(marks[at] as Mark) ? at + 1 : at] = mark
  const oldest = next.length - 2 - checkpointsMax
  if (next.length > at + 1 && oldest >= 0 && (marks[oldest] as Mark).counter >= (runs[runs.length - 2] as number))
    next.splice(oldest, 1)
  return next
}

function isCheckpoint({ hash }: Mark): boolean {
  return (hash & (checkpointEvery - 1)) === 0
}

/** Selects from both versions the marks needed for `seen`, a subset of their dots. Throws like {@link joinChains}. */
export function marksWithin(a: Chains, b: Chains, seen: CausalContext): Chains {
  return mapReplicas(seen, (runs, id) => retain(id, unite(getOf(a, id) ?? [], getOf(b, id) ?? []), runs))
}

/**
 * Rounds a stamp up into the last 24 of the 1,024 stamps of its millisecond. A server uses only those when it replaces
 * the stamp of a change.
 *
 * Replicas can hold different stamps for such a change, for example if a crash made a server lower it twice.
 */
export const replacementStamp = (stamp: number): number => stamp + Math.max(0, 1000 - (stamp % 1024))

export function latestStamp(chains: Chains): number {
  let latest = 0
  eachReplica(chains, marks => {
    latest = Math.max(latest, marks.at(-1)?.stamp ?? 0)
  })
  return latest
}

/**
 * Selects the marks of one writer that are needed for `runs`. `marks` must ascend, and may have duplicates.
 *
 * @throws ForkedReplicaError when two marks of one counter differ.
 */
export function retain(id: ReplicaId, marks: readonly Mark[], runs: Runs): readonly Mark[] {
  const kept: Mark[] = []
  let last: Mark | undefined
  let run = 0
  let checkpoints: number[] = []
  for (const mark of marks) {
    if (mark.counter === last?.counter) {
      if (mark.hash !== last.hash) throw new ForkedReplicaError(id, mark.counter)
      continue
    }
    last = mark
    while (run < runs.length && mark.counter > (runs[run + 1] as number)) {
      run += 2
      checkpoints = []
    }
    if (run >= runs.length) break
    const before = (runs[run] as number) - 1
    const isEdge = mark.counter === before || mark.counter === runs[run + 1]
    if (!isEdge && (mark.counter < before || !isCheckpoint(mark))) continue
    // Evict the oldest checkpoint of this run.
    if (!isEdge && checkpoints.push(kept.length) > checkpointsMax) {
      kept.splice(checkpoints[0] as number, 1)
      checkpoints.pop()
    }
    kept.push(mark)
  }
  // Drop the spare capacity that `push` has allocated.
  return kept.slice()
}

function unite(a: readonly Mark[], b: readonly Mark[]): readonly Mark[] {
  const all = [...a, ...b]
  // Usually `b` starts where `a` ends.
  const isSorted = (a.at(-1)?.counter ?? 0) <= (b[0]?.counter ?? 0)
  return isSorted ? all : all.sort((x, y) => x.counter - y.counter)
}
