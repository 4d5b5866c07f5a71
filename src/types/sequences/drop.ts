/**
 * Drops elements that a compaction names: out of the tree, out of what waits, and, unseen, ahead of their arrival.
 *
 * Whoever compacts says that nothing can hang on them any more. If that is not true, what hangs on them waits for a parent
 * that never comes, on every replica alike.
 */

import {
  addRange,
  type CausalContext,
  type CollectedDots,
  collectDot,
  hasSeen,
  joinContexts,
  sameContexts,
  subtractContexts,
  subtractRuns,
} from '../../core/clock/causal-context'
import { compareDots } from '../../core/clock/dot'
import type { ReplicaId } from '../../core/clock/replica-id'
import { mapReplicas } from '../../core/clock/replica-map'
import type { Seen } from '../contract'
import type { ElementRules } from './content'
import { type Editor, flush } from './editor'
import { partOfPiece } from './integrate'
import { eachRange, piecesOf } from './pending'
import { type Run, right, rootRun } from './run'
import { runIndexOf } from './run-index'
import { appendSpan, type Content, partOf, type Span } from './span'
import { eachSpan, treeOf } from './span-tree'
import { makePending, makePiece, type Patch, type Piece } from './state'
import { within } from './tombstones'

/** Drops the elements of a context. O(n). */
export function dropElements<C extends Content>(
  editor: Editor<C>,
  dots: CausalContext,
  seenByA: Seen,
  seenByB: Seen,
  rules: ElementRules<C> | null = null,
): void {
  flush(editor)
  const spans: Span<C>[] = []
  let found: CollectedDots
  const orphans: Piece<C>[] = []
  const held: Patch[] = []
  let cut = dots
  eachSpan(editor.path.root, span => {
    const first = span.run.start + span.offset
    const last = first + span.length - 1
    const goes = within(dots, span.run.id, first, last)
    const left = subtractRuns([first, last], goes)
    eachRange(goes, (from, to) => {
      found = collectDot(found, span.run.id, from, to)
    })
    for (let i = 0; i < left.length; i += 2)
      spans.push(partOf(span, (left[i] as number) - first, (left[i + 1] as number) - first + 1))
  })
  // What hangs on something dropped, directly or not, has no place.
  let kept = spans
  for (let before = -1; before !== kept.length; ) {
    before = kept.length
    const stays: Span<C>[] = []
    for (const span of kept) {
      if (hasParentIn(span, cut)) {
        const { run, offset, length } = span
        // A pending element holds no replicated data: that waits as a patch.
        const content = rules === null || span.content === null ? span.content : rules.blank(length)
        orphans.push(
          offset === 0
            ? makePiece(run.id, run.start, length, parentOf(run).id, parentOf(run).counter, run.side, content)
            : makePiece(run.id, run.start + offset, length, run.id, run.start + offset - 1, right, content),
        )
        if (rules !== null && span.isLive)
          (span.content as readonly unknown[]).forEach((delta, i) => {
            if (delta !== rules.nothing) held.push({ id: run.id, counter: run.start + offset + i, delta })
          })
        cut = addRange(cut, run.id, run.start + offset, run.start + offset + length - 1)
      } else stays.push(span)
    }
    kept = stays
  }
  const merged: Span<C>[] = []
  for (const span of kept) appendSpan(merged, span)
  if (found !== undefined || orphans.length > 0) {
    editor.path.root = treeOf(merged)
    const runs = new Map<ReplicaId, Set<Run>>()
    for (const { run } of merged) {
      const own = runs.get(run.id)
      if (own === undefined) runs.set(run.id, new Set([run]))
      else own.add(run)
    }
    editor.writerLogs = mapReplicas(editor.writerLogs, (writerLog, id) => {
      const own = [...(runs.get(id) ?? [])].sort((a, b) => a.start - b.start)
      return { runs: runIndexOf(own), deletes: writerLog.deletes }
    })
    editor.id = null
  }
  const { gone, lost, dropped, patches } = editor.pending
  const pieces: Piece<C>[] = []
  for (const piece of [...piecesOf(editor.pending), ...orphans]) {
    const { id, counter, length } = piece
    const end = counter + length - 1
    const goes = within(dots, id, counter, end)
    const left = subtractRuns([counter, end], goes)
    for (let i = 0; i < left.length; i += 2)
      pieces.push(partOfPiece(piece, (left[i] as number) - counter, (left[i + 1] as number) - counter + 1))
    eachRange(goes, (from, to) => {
      found = collectDot(found, id, from, to)
    })
  }
  pieces.sort((a, b) => (a.id === b.id ? a.counter - b.counter : a.id < b.id ? -1 : 1))
  // What one of the sides has seen is dropped by its absence.
  const rest = subtractContexts(subtractContexts(joinContexts(dropped, dots), seenByA), seenByB)
  if (found === undefined && orphans.length === 0 && sameContexts(rest, dropped)) return
  editor.pending = makePending(
    null,
    pieces,
    gone === null ? null : subtractContexts(gone, dots),
    subtractContexts(lost, dots),
    rest,
    patches
      .filter(({ id, counter }) => !hasSeen(dots, id, counter))
      .concat(held)
      .sort(compareDots),
  )
}

function parentOf({ parent, parentOffset }: Run): { readonly id: Run['id']; readonly counter: number } {
  const run = parent as Run
  return { id: run.id, counter: run === rootRun ? 0 : run.start + parentOffset }
}

/** Returns true if the first element of a span hangs on one of these dots. */
export function hasParentIn({ run, offset }: Span<unknown>, dots: CausalContext): boolean {
  if (offset > 0) return hasSeen(dots, run.id, run.start + offset - 1)
  const { id, counter } = parentOf(run)
  return counter > 0 && hasSeen(dots, id, counter)
}
