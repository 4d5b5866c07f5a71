/**
 * Finds and deletes elements by their dots. A deletion of elements that have not arrived stays pending.
 *
 * A *dot* is the id of an element or a write: its writer and a counter. A *span* is a stretch of consecutively inserted
 * elements, all visible or all deleted.
 */

import {
  addRange,
  type CausalContext,
  type CollectedDots,
  collectDot,
  contextOfDots,
  eachDotRange,
  emptyContext,
} from '../../clocks/causal-context'
import { compareDots } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import { countLeading, spliced } from '../../core/collections/arrays'
import { type Editor, edit, logIn, markDeleted, replacePart } from './editor'
import { findRun, nextStart } from './run-index'
import type { Content, Span } from './span'
import { isEmptyTree, seekElement, spanAt } from './span-tree'
import { makePending, type Patch, type SequenceState } from './state'

/**
 * Deletes the elements `from … to` of a writer. With `keepsContent`, the tombstones keep their content for time travel.
 */
export function markRangeDeleted<C extends Content>(
  editor: Editor<C>,
  id: ReplicaId,
  from: number,
  to: number,
  keepsContent: boolean,
): void {
  const { path } = editor
  eachPart(
    editor,
    id,
    from,
    to,
    length => {
      const span = spanAt(path)
      if (span.isLive) markDeleted(path, path.within, length, keepsContent)
      else if (span.content !== null && !keepsContent) replacePart(path, path.within, length, false, null)
    },
    (first, last) => deferDeletion(editor, id, first, last, keepsContent),
  )
}

/**
 * Visits a writer's elements `from … to`. Calls `placed` for each part of a span, with the editor's path pointing at
 * it, and `absent` for each range that is not in the tree.
 */
export function eachPart<C extends Content>(
  editor: Editor<C>,
  id: ReplicaId,
  from: number,
  to: number,
  placed: (length: number, counter: number) => void,
  absent?: (from: number, to: number) => void,
): void {
  const { path } = editor
  for (let counter = from; counter <= to; ) {
    const runs = logIn(editor, id).runs
    const run = findRun(runs, counter)
    if (run === undefined || !seekElement(path, run, counter - run.start)) {
      const next = Math.min(to + 1, nextStart(runs, counter))
      absent?.(counter, next - 1)
      counter = next
      continue
    }
    const length = Math.min(to - counter + 1, spanAt(path).length - path.within)
    placed(length, counter)
    counter += length
  }
}

export function markAllDeleted<C extends Content>(editor: Editor<C>, dots: CausalContext, keepsContent: boolean): void {
  eachDotRange(dots, (id, from, to) => markRangeDeleted(editor, id, from, to, keepsContent))
}

function deferDeletion<C extends Content>(
  editor: Editor<C>,
  id: ReplicaId,
  from: number,
  to: number,
  keepsContent: boolean,
): void {
  const { byParent, pieces, gone, lost, dropped, patches } = editor.pending
  const isUnplaced = gone === null && isEmptyTree(editor.path.root)
  const next = isUnplaced ? null : addRange(gone ?? emptyContext(), id, from, to)
  const nextLost = keepsContent ? lost : addRange(lost, id, from, to)
  const [, left] = patchesWithin(patches, id, from, to)
  if (next === gone && nextLost === lost && left === patches) return
  editor.pending = makePending(byParent, pieces, next, nextLost, dropped, left)
}

/**
 * Partitions patches (deltas of nested CRDTs) by the range `from … to`. The second result is `patches` itself if none
 * is in the range.
 */
export function patchesWithin(
  patches: readonly Patch[],
  id: ReplicaId,
  from: number,
  to: number,
): readonly [within: readonly Patch[], others: readonly Patch[]] {
  const before = (counter: number): number => countLeading(patches, patch => compareDots(patch, { id, counter }) < 0)
  const start = before(from)
  const end = before(to + 1)
  return [patches.slice(start, end), start === end ? patches : spliced(patches, start, end, [])]
}

/** Visits the elements that are in the tree, as parts of spans. Returns the missing ones. */
export function visitPlaced<C extends Content>(
  state: SequenceState<C>,
  elements: CausalContext,
  visit?: (span: Span<C>, from: number, to: number) => void,
): CausalContext {
  const editor = edit(state, null)
  const { path } = editor
  let dots: CollectedDots
  eachDotRange(elements, (id, low, high) =>
    eachPart(
      editor,
      id,
      low,
      high,
      length => visit?.(spanAt(path), path.within, path.within + length),
      (from, to) => {
        dots = collectDot(dots, id, from, to)
      },
    ),
  )
  return contextOfDots(dots)
}
