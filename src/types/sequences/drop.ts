/**
 * Removes compacted elements from the tree and the pending parts, and remembers those that have not arrived yet.
 *
 * Compaction assumes that they will never be used as parents. If that is wrong, their children stay pending on every
 * replica, so replicas still converge.
 *
 * A *dot* is the id of an element or a write: its writer and a counter. A *span* is a stretch of consecutively inserted
 * elements, all visible or all deleted. An element's *parent* is the neighbour that it was inserted next to.
 */

import { type CausalContext, joinContexts, sameContexts, subtractContexts } from '../../clocks/causal-context'
import { compareDots, type Dot } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import { mapReplicas } from '../../clocks/replica-map'
import type { Seen } from '../contract'
import { pushTo } from './arrays'
import type { ElementRules } from './content'
import { dotIn, dotsOfSpans, hasDot, splitBy } from './dots'
import { type Editor, flush } from './editor'
import { partOfPiece } from './integrate'
import { piecesOf } from './pending'
import type { Run } from './run'
import { runIndexOf } from './run-index'
import { appendSpan, type Content, partOf, type Span } from './span'
import { eachSpan, treeOf } from './span-tree'
import { makePending, type Patch, type Piece, parentDot, pieceOf } from './state'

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
        // Pending insertions cannot hold the states of nested CRDTs. Those are kept separately, as pending patches.
        orphans.push(pieceOf(span, span.content && rules?.blank(span.length)))
        rules?.keepAsPatches(span, held)
        cut = joinContexts(cut, dotsOfSpans([span]))
      } else stays.push(span)
    }
    kept = stays
  }
  const merged: Span<C>[] = []
  for (const span of kept) appendSpan(merged, span)
  if (isFound || orphans.length > 0) {
    editor.path.root = treeOf(merged)
    const runs = new Map<ReplicaId, Run[]>()
    for (const run of new Set(merged.map(span => span.run))) pushTo(runs, run.id, run)
    editor.writerLogs = mapReplicas(editor.writerLogs, (writerLog, id) => {
      const own = (runs.get(id) ?? []).sort((a, b) => a.start - b.start)
      return { runs: runIndexOf(own), deletes: writerLog.deletes }
    })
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
    gone && subtractContexts(gone, dots),
    subtractContexts(lost, dots),
    rest,
    patches
      .filter(patch => !hasDot(dots, patch))
      .concat(held)
      .sort(compareDots),
  )
}

/** Returns true if the parent of a span's first element is among these dots. */
export function hasParentIn<C extends Content>(span: Span<C>, dots: CausalContext): boolean {
  return hasDot(dots, parentDot(pieceOf(span)))
}

/** Returns the parts of a span whose dots are not in `seen`. An unaffected span keeps its identity. */
export function unseenParts<C extends Content>(span: Span<C>, seen: CausalContext): Span<C>[] {
  return unseen(seen, dotIn(span, 0), span, partOf)
}

/** Like `unseenParts`, for an insertion that is not in the tree. */
export function unseenPieces<C extends Content>(piece: Piece<C>, seen: CausalContext): Piece<C>[] {
  return unseen(seen, piece, piece, partOfPiece)
}

function unseen<Whole extends { readonly length: number }>(
  seen: CausalContext,
  first: Dot,
  whole: Whole,
  slice: (whole: Whole, from: number, to: number) => Whole,
): Whole[] {
  const parts: Whole[] = []
  splitBy(seen, first, whole.length, (from, to, isSeen) => isSeen || parts.push(slice(whole, from, to)))
  return parts
}
