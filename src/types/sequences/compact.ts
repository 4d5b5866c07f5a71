/**
 * Compaction: drops causally stable history, and the tombstones that no future insertion can refer to.
 *
 * A later writer has seen the stable deletions, but may still have the tombstones and use one as a parent. Texts and
 * lists use the last of consecutive tombstones; movable lists and older programs may use the first. So both ends of
 * each such range stay, as do the ancestors of all remaining elements.
 */

import {
  type CausalContext,
  type CollectedDots,
  collectDot,
  contextOfDots,
  emptyContext,
  prefixOf,
} from '../../clocks/causal-context'
import type { Dot } from '../../clocks/dot'
import { countReplicas, eachReplica, getOf, mapReplicas } from '../../clocks/replica-map'
import type { VersionVector } from '../../clocks/version-vector'
import type { Horizon } from '../contract'
import { deletionsWithin } from './delete-log'
import { dropElements } from './drop'
import { edit, finish, runsOf } from './editor'
import { raiseFloor } from './join'
import { eachRange, piecesOf } from './pending'
import { reviveAboveFloor, stillDeleted } from './revive'
import type { Run } from './run'
import { findRun } from './run-index'
import type { Content } from './span'
import { eachSpan } from './span-tree'
import type { SequenceState } from './state'
import { within } from './tombstones'

/** Compacts a sequence, but keeps the `needed` elements. Returns `state` itself if nothing is dropped. O(n). */
export function compactSequence<C extends Content>(
  state: SequenceState<C>,
  horizon: Horizon,
  needed: readonly Dot[] = [],
): SequenceState<C> {
  const floor: VersionVector = mapReplicas(state.writerLogs, (writerLog, by) => {
    const last = deletionsWithin(writerLog.deletes, 1, prefixOf(horizon, by)).at(-1)
    return last && last.counter + last.dots - 1
  })
  if (floor.ids.length === 0) return state
  const editor = edit(state, null)
  const dots =
    horizon.isOpen === true
      ? emptyContext()
      : droppable(state, stillDeleted(state, deletedUpTo(state, floor), floor), needed)
  raiseFloor(editor, floor)
  // This replica has seen the elements, so their absence is enough to record the drop.
  if (countReplicas(dots) > 0) dropElements(editor, dots, dots, emptyContext())
  return reviveAboveFloor(state, finish(editor))
}

/** Returns the elements that were deleted by dots up to `floor`. */
export function deletedUpTo<C extends Content>({ writerLogs }: SequenceState<C>, floor: VersionVector): CausalContext {
  let deleted: CollectedDots
  eachReplica(writerLogs, ({ deletes }, by) => {
    for (const { id, from, length } of deletionsWithin(deletes, 1, getOf(floor, by) ?? 0))
      deleted = collectDot(deleted, id, from, from + length - 1)
  })
  return contextOfDots(deleted)
}

/** Returns the stable tombstones that can never become a parent. */
function droppable<C extends Content>(
  state: SequenceState<C>,
  stable: CausalContext,
  needed: readonly Dot[],
): CausalContext {
  // The length of each run's prefix that must stay. An element needs all earlier elements of its run.
  const kept = new Map<Run, number>()
  const keep = (of: Run, length: number): void => {
    let run = of
    let least = length
    while (run.parent !== null && (kept.get(run) ?? 0) < least) {
      kept.set(run, least)
      least = run.parentOffset + 1
      run = run.parent
    }
  }
  let rows: CollectedDots
  let row: readonly [run: Run, length: number] | undefined
  const endRow = (): void => {
    if (row !== undefined) keep(...row)
    row = undefined
  }
  eachSpan(state.root, span => {
    const { run, offset, length } = span
    const first = run.start + offset
    let next = first
    eachRange(span.isLive ? [] : within(stable, run.id, first, first + length - 1), (low, high) => {
      if (low > next) endRow()
      const from = row ? low : low + 1
      if (!row) keep(run, low - run.start + 1)
      if (from <= high) rows = collectDot(rows, run.id, from, high)
      row = [run, high - run.start + 1]
      next = high + 1
    })
    if (next < first + length) endRow()
  })
  endRow()
  const candidates = contextOfDots(rows)
  eachSpan(state.root, ({ run, offset, length }) => {
    const first = run.start + offset
    const free = within(candidates, run.id, first, first + length - 1)
    const isLastFree = free.length > 0 && free[free.length - 1] === first + length - 1
    if (!isLastFree) keep(run, offset + length)
    else if ((free[free.length - 2] as number) > first) keep(run, (free[free.length - 2] as number) - run.start)
  })
  const editor = edit(state, null)
  const parents = piecesOf(state.pending).map(({ parentId, parentCounter }) => ({
    id: parentId,
    counter: parentCounter,
  }))
  for (const { id, counter } of [...parents, ...needed]) {
    const run = counter === 0 ? undefined : findRun(runsOf(editor, id), counter)
    if (run !== undefined) keep(run, counter - run.start + 1)
  }
  let dropped: CollectedDots
  eachSpan(state.root, ({ run, offset, length }) => {
    const first = run.start + Math.max(offset, kept.get(run) ?? 0)
    eachRange(within(candidates, run.id, first, run.start + offset + length - 1), (low, high) => {
      dropped = collectDot(dropped, run.id, low, high)
    })
  })
  return contextOfDots(dropped)
}
