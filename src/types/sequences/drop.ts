/**
 * Removes compacted elements from the tree and the pending parts, and remembers those that have not arrived yet.
 *
 * Compaction assumes that they will never be used as parents. If that is wrong, their children stay pending on every
 * replica, so replicas still converge.
 */

import {
  addRange,
  type CausalContext,
  hasSeen,
  joinContexts,
  sameContexts,
  subtractContexts,
  subtractRuns,
} from '../../clocks/causal-context'
import { compareDots } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import { mapReplicas } from '../../clocks/replica-map'
import type { Seen } from '../contract'
import type { ElementRules } from './content'
import { type Editor, flush } from './editor'
import { partOfPiece } from './integrate'
import { eachRange, piecesOf } from './pending'
import type { Run } from './run'
import { runIndexOf } from './run-index'
import { appendSpan, type Content, partOf, type Span } from './span'
import { eachSpan, treeOf } from './span-tree'
import { makePending, type Patch, type Piece, pieceOf } from './state'
import { within } from './tombstones'

/** Drops the elements with these dots. O(n). */
export function dropElements<C extends Content>(
  editor: Editor<C>,
  dots: CausalContext,
  seenByA: Seen,
  seenByB: Seen,
  rules: ElementRules<C> | null = null,
): void {
  flush(editor)
  let isFound = false
  let kept: Span<C>[] = []
  const orphans: Piece<C>[] = []
  const held: Patch[] = []
  let cut = dots
  eachSpan(editor.path.root, span => {
    const left = unseenParts(span, dots)
    isFound ||= left[0] !== span
    for (const part of left) kept.push(part)
  })
  // Descendants of dropped elements leave the tree and become pending.
  for (let before = -1; before !== kept.length; ) {
    before = kept.length
    const stays: Span<C>[] = []
    for (const span of kept) {
      if (hasParentIn(span, cut)) {
        const { run, offset, length } = span
        // Pending pieces carry no child states. Those are kept as patches.
        orphans.push(pieceOf(span, span.content && rules?.blank(span.length)))
        rules?.keepAsPatches(span, held)
        cut = addRange(cut, run.id, run.start + offset, run.start + offset + length - 1)
      } else stays.push(span)
    }
    kept = stays
  }
  const merged: Span<C>[] = []
  for (const span of kept) appendSpan(merged, span)
  if (isFound || orphans.length > 0) {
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
  const pieces = [...piecesOf(editor.pending), ...orphans].flatMap(piece => {
    const left = unseenPieces(piece, dots)
    isFound ||= left[0] !== piece
    return left
  })
  pieces.sort(compareDots)
  // Only unseen elements need a record. An element that was seen and is absent is known to be dropped.
  const rest = subtractContexts(subtractContexts(joinContexts(dropped, dots), seenByA), seenByB)
  if (!isFound && orphans.length === 0 && sameContexts(rest, dropped)) return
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

/** Returns true if the parent of a span's first element is among these dots. */
export function hasParentIn<C extends Content>(span: Span<C>, dots: CausalContext): boolean {
  const { parentId, parentCounter } = pieceOf(span)
  return hasSeen(dots, parentId, parentCounter)
}

/** Returns the parts of a span whose dots are not in `seen`. An unaffected span keeps its identity. */
export function unseenParts<C extends Content>(span: Span<C>, seen: CausalContext): Span<C>[] {
  return unseen(seen, span.run.id, span.run.start + span.offset, span, partOf)
}

/** The same for a piece. */
export function unseenPieces<C extends Content>(piece: Piece<C>, seen: CausalContext): Piece<C>[] {
  return unseen(seen, piece.id, piece.counter, piece, partOfPiece)
}

function unseen<Whole extends { readonly length: number }>(
  seen: CausalContext,
  id: ReplicaId,
  first: number,
  whole: Whole,
  slice: (whole: Whole, from: number, to: number) => Whole,
): Whole[] {
  const last = first + whole.length - 1
  const parts: Whole[] = []
  eachRange(subtractRuns([first, last], within(seen, id, first, last)), (from, to) => {
    parts.push(slice(whole, from - first, to - first + 1))
  })
  return parts
}
