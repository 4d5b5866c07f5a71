/**
 * Helpers for encoding a span tree as columns of numbers in document order, without the parent of each run.
 *
 * A run inserted between two neighbours is a child of the newer one. So the document order and the creation order of
 * runs imply each parent: the Fugue tree is the Cartesian tree of the document. Concurrent edits can break this rule,
 * and are stored as exceptions. The true creation order is unknown, so a run's *ordinal* comes from a linear extension
 * of the tree and of each writer's counters. That costs a few more exceptions.
 *
 * A *run* is a series of elements that one writer inserted one after another. A *span* is a stretch of consecutively
 * inserted elements, all visible or all deleted.
 *
 * Source: Vuillemin, "A Unifying Look at Data Structures" (CACM 1980), section 3: Cartesian trees.
 */

import type { Runs } from '../../clocks/causal-context'
import { countReplicas, eachReplica, type ReplicaMap } from '../../clocks/replica-map'
import { indicesOf, pushTo } from './arrays'
import type { Run } from './run'
import { eachRun, type RunIndex } from './run-index'
import type { Content } from './span'
import { eachSpan, type Node } from './span-tree'
import type { WriterLog } from './state'

/** Spans of maximal length in document order, as parallel arrays. */
export interface Segments<C> {
  readonly runs: Run[]
  readonly offsets: number[]
  readonly lengths: number[]
  /** 0 for visible elements, 1 for tombstones, 2 for tombstones without content. */
  readonly kinds: number[]
  readonly contents: (C | null)[][]
}

/** Merges adjacent spans, so that the encoding does not depend on how the tree happens to be split. */
export function segmentsOf<C extends Content>(root: Node<C>): Segments<C> {
  const out: Segments<C> = { runs: [], offsets: [], lengths: [], kinds: [], contents: [] }
  let last = -1
  eachSpan(root, ({ run, offset, length, isLive, content }) => {
    const kind = isLive ? 0 : content === null ? 2 : 1
    const isAdjacent =
      last >= 0 &&
      out.runs[last] === run &&
      out.kinds[last] === kind &&
      (out.offsets[last] as number) + (out.lengths[last] as number) === offset
    if (isAdjacent) {
      out.lengths[last] = (out.lengths[last] as number) + length
      ;(out.contents[last] as (C | null)[]).push(content)
      return
    }
    last++
    out.runs.push(run)
    out.offsets.push(offset)
    out.lengths.push(length)
    out.kinds.push(kind)
    out.contents.push([content])
  })
  return out
}

/** Returns all runs in canonical order: each follows its parent and the earlier runs of its writer. */
export function orderedRuns(writerLogs: ReplicaMap<WriterLog>, lengths: ReadonlyMap<Run, number>): Run[] {
  const all: Run[] = []
  eachReplica(writerLogs, writerLog => eachRun(writerLog.runs, run => all.push(run)))
  if (countReplicas(writerLogs) === 1) return all
  // `all` is sorted by writer and start, which breaks ties between equal times.
  const byTime = new Map<number, Run[]>()
  timesOf(all, lengths).forEach((time, i) => pushTo(byTime, time, all[i] as Run))
  return [...byTime.keys()].sort((a, b) => a - b).flatMap(time => byTime.get(time) as Run[])
}

/**
 * Returns a Lamport time for each run, from 1: later than its parent element and all earlier elements of its writer.
 * Uses an explicit stack, because the tree can be very deep.
 */
function timesOf(all: readonly Run[], lengths: ReadonlyMap<Run, number>): Float64Array {
  const indices = indicesOf(all)
  const times = new Float64Array(all.length)
  /** The runs whose dependencies have been pushed. */
  const open = new Set<number>()
  for (let i = 0; i < all.length; i++) {
    const stack = times[i] === 0 ? [i] : []
    while (stack.length > 0) {
      const at = stack[stack.length - 1] as number
      if (times[at] !== 0) {
        stack.pop()
        continue
      }
      const run = all[at] as Run
      const parent = indices.get(run.parent as Run) ?? -1
      const previous = all[at - 1]?.id === run.id ? at - 1 : -1
      // A forged history can have a cycle through a writer's previous run. That dependency is then ignored.
      const needsParent = parent >= 0 && times[parent] === 0
      if (needsParent || (previous >= 0 && times[previous] === 0 && !open.has(previous))) {
        open.add(at)
        stack.push(needsParent ? parent : previous)
        continue
      }
      stack.pop()
      const afterParent = parent < 0 ? 0 : (times[parent] as number) + run.parentOffset
      const earlier = previous < 0 ? 0 : (times[previous] as number)
      const afterPrevious = earlier === 0 ? 0 : earlier + (lengths.get(all[previous] as Run) as number) - 1
      times[at] = Math.max(afterParent, afterPrevious) + 1
    }
  }
  return times
}

/** The parent element of each run: the ordinal of the parent run (-1 for the root), and the offset in it. */
export interface Parents {
  readonly runs: Int32Array
  readonly offsets: Int32Array
  /** 0 left, 1 right. */
  readonly sides: Int32Array
}

/**
 * The parents that the order of elements implies.
 *
 * @param ordinals of the runs of the segments, in document order.
 * @param offsets where each segment begins in its run; each run begins with a segment at 0.
 */
export function impliedParents(
  count: number,
  ordinals: ArrayLike<number>,
  offsets: ArrayLike<number>,
  lengths: ArrayLike<number>,
): Parents {
  const parents = { runs: new Int32Array(count), offsets: new Int32Array(count), sides: new Int32Array(count) }
  const { length } = ordinals
  const stack = new Int32Array(length)
  const before = new Int32Array(count)
  let top = 0
  // A monotonic stack finds the nearest older segment on the left of each run. The second loop does the right.
  for (let i = 0; i < length; i++) {
    const ordinal = ordinals[i] as number
    while (top > 0 && (ordinals[stack[top - 1] as number] as number) >= ordinal) top--
    if (offsets[i] === 0) before[ordinal] = top === 0 ? -1 : (stack[top - 1] as number)
    stack[top++] = i
  }
  top = 0
  for (let i = length - 1; i >= 0; i--) {
    const ordinal = ordinals[i] as number
    while (top > 0 && (ordinals[stack[top - 1] as number] as number) >= ordinal) top--
    if (offsets[i] === 0) {
      const next = top === 0 ? -1 : (stack[top - 1] as number)
      const last = before[ordinal] as number
      const isLeftChild = next >= 0 && (last < 0 || (ordinals[next] as number) >= (ordinals[last] as number))
      const on = isLeftChild ? next : last
      parents.runs[ordinal] = on < 0 ? -1 : (ordinals[on] as number)
      parents.offsets[ordinal] = on < 0 ? 0 : (offsets[on] as number) + (isLeftChild ? 0 : (lengths[on] as number) - 1)
      parents.sides[ordinal] = isLeftChild ? 0 : 1
    }
    stack[top++] = i
  }
  return parents
}

/** Returns the counters that some runs cover, as maximal ranges. */
export function insertedBy(index: RunIndex, lengths: ReadonlyMap<Run, number>): Runs {
  const out: number[] = []
  eachRun(index, run => {
    const end = run.start + (lengths.get(run) ?? 0) - 1
    if (out.length > 0 && out[out.length - 1] === run.start - 1) out[out.length - 1] = end
    else if (end >= run.start) out.push(run.start, end)
  })
  return out
}
