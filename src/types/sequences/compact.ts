/**
 * What causal stability allows a sequence to drop: history, and the tombstones that nothing can refer to any more.
 *
 * A replica that writes later has seen the stable deletions, but may still hold the tombstones, and hang an element on
 * one: on the last of a row, or on the first, as movable lists and older programs do. So both ends of each row of
 * tombstones stay, as does whatever an element that stays hangs on. The others cannot be named again.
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

/**
 * The state without what the stable dots let go, but for the elements `needed`; the same reference when nothing goes.
 * O(n).
 */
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
  // They have been seen here.
  if (countReplicas(dots) > 0) dropElements(editor, dots, dots, emptyContext())
  return reviveAboveFloor(state, finish(editor))
}

/** The elements that the deletions up to a floor have deleted. */
export function deletedUpTo<C extends Content>({ writerLogs }: SequenceState<C>, floor: VersionVector): CausalContext {
  let deleted: CollectedDots
  eachReplica(writerLogs, ({ deletes }, by) => {
    for (const { id, from, length } of deletionsWithin(deletes, 1, getOf(floor, by) ?? 0))
      deleted = collectDot(deleted, id, from, from + length - 1)
  })
  return contextOfDots(deleted)
}

/** Those of the elements that are deleted for all that nothing can hang on from now on. */
function droppable<C extends Content>(
  state: SequenceState<C>,
  stable: CausalContext,
  needed: readonly Dot[],
): CausalContext {
  // How many elements of each run must stay: an element stays with all before it in its chain.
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
