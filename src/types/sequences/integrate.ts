/**
 * Integrates remote insertions ("pieces") into the span tree.
 *
 * There is no scan over conflicting items: an element's path in the Fugue tree determines its position, and one search
 * finds it. The neighbours there reveal whether the parent is present, because a subtree is contiguous.
 *
 * A *run* is a series of elements that one writer inserted one after another. A *span* is a stretch of consecutively
 * inserted elements, all visible or all deleted. An element's *parent* is the neighbour that it was inserted next to.
 */
import { addNewRun, type Editor, logIn, putSpan } from './editor'
import { comparePositions, isInSubtree, makeRun, type Run, right, rootRun, runLengthMax } from './run'
import { findRun } from './run-index'
import { type Content, makeSpan, type Span, spanLengthMax } from './span'
import { isEmptyTree, nextSpan, type Path, seekBefore, spanAt, treeOf } from './span-tree'
import { makePiece, type Piece, resizedPiece } from './state'

/**
 * Inserts the elements of a piece that the tree lacks. Returns false if the parent is missing. O(log n · log depth).
 */
export function placePiece<C extends Content>(editor: Editor<C>, piece: Piece<C>): boolean {
  const { id, counter, length, parentId, parentCounter, side } = piece
  if (typeof piece.content !== 'string' && length > spanLengthMax) return placeInParts(editor, piece)
  if (side === right && parentId === id && parentCounter === counter - 1 && parentCounter > 0) {
    const run = findRun(logIn(editor, id).runs, parentCounter)
    return run !== undefined && extendRun(editor, run, counter - run.start, piece)
  }
  const known = findRun(logIn(editor, id).runs, counter)
  if (known !== undefined && known.start === counter) return extendRun(editor, known, 0, piece)
  const parent = parentCounter === 0 ? rootRun : findRun(logIn(editor, parentId).runs, parentCounter)
  if (parent === undefined) return false
  const parentOffset = parentCounter - parent.start
  if (parentOffset > runLengthMax) return false
  const run = makeRun(id, counter, parent, parentOffset, side)
  const { path } = editor
  if (isEmptyTree(path.root)) {
    addNewRun(editor, run)
    path.root = treeOf([spanOf(run, 0, piece)])
    return true
  }
  const cut = seekInsertionPoint(path, run, 0)
  if (parent !== rootRun && !hasParent(path, cut, parent, parentOffset, side)) return false
  addNewRun(editor, run)
  putSpan(path, spanOf(run, 0, piece), cut)
  return true
}

/** Keeps array spans short, because changing one entry copies its whole span. */
function placeInParts<C extends Content>(editor: Editor<C>, piece: Piece<C>): boolean {
  for (let from = 0; from < piece.length; from += spanLengthMax)
    if (!placePiece(editor, partOfPiece(piece, from, Math.min(piece.length, from + spanLengthMax)))) return false
  return true
}

/** Slices a piece. The parent of a later slice is the element before it. */
export function partOfPiece<C extends Content>(piece: Piece<C>, from: number, to: number): Piece<C> {
  if (from === 0 && to === piece.length) return piece
  const { id, counter, content } = piece
  const part = content === null ? null : (content.slice(from, to) as C)
  if (from === 0) return resizedPiece(piece, to, part)
  return makePiece(id, counter + from, to - from, id, counter + from - 1, right, part)
}

function spanOf<C extends Content>(run: Run, offset: number, { length, content }: Piece<C>): Span<C> {
  return makeSpan(run, offset, length, content !== null, content)
}

/** Adds the missing elements of a piece that starts at `offset` in a known run. Returns false if that leaves a gap. */
function extendRun<C extends Content>(editor: Editor<C>, run: Run, offset: number, piece: Piece<C>): boolean {
  const { path } = editor
  if (offset + piece.length > runLengthMax) return false
  let skip = 0
  let cut = 0
  for (;;) {
    // Skips the elements that the tree already has, one span at a time.
    const isThere = seekBefore(path, run, offset + skip, 1)
    const span = spanAt(path)
    if (isThere && span.run === run && span.offset + span.length > offset + skip) {
      skip = span.offset + span.length - offset
      if (skip >= piece.length) return true
      continue
    }
    cut = isThere ? countPreceding(span, run, offset + skip) : 0
    break
  }
  if (skip === 0 && offset > 0 && !hasParent(path, cut, run, offset - 1, right)) return false
  putSpan(path, spanOf(run, offset + skip, partOfPiece(piece, skip, piece.length)), cut)
  return true
}

/** Points the path at the span where a new element belongs. Returns the offset in that span to insert at. */
export function seekInsertionPoint<C extends Content>(path: Path<C>, run: Run, offset: number): number {
  return seekBefore(path, run, offset, 0) ? countPreceding(spanAt(path), run, offset) : 0
}

/** Counts the elements of a span that precede an element. At least one must. */
export function countPreceding<C>(span: Span<C>, run: Run, offset: number): number {
  const { length } = span
  if (length === 1 || comparePositions(span.run, span.offset + length - 1, run, offset) < 0) return length
  let low = 1
  let high = length - 1
  while (low < high) {
    const middle = (low + high) >> 1
    if (comparePositions(span.run, span.offset + middle, run, offset) < 0) low = middle + 1
    else high = middle
  }
  return low
}

/** Returns true if the parent is in the tree. The neighbour at the insertion point is then in its subtree. */
function hasParent<C extends Content>(path: Path<C>, cut: number, parent: Run, offset: number, side: 0 | 1): boolean {
  const span = spanAt(path)
  if (side === right) return cut > 0 && isInSubtree(parent, offset, right, span.run, span.offset + cut - 1)
  if (cut < span.length) return isInSubtree(parent, offset, side, span.run, span.offset + cut)
  const next = nextSpan(path)
  return next !== undefined && isInSubtree(parent, offset, side, next.run, next.offset)
}
