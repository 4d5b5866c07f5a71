/**
 * Out-of-order delivery: buffers insertions ("pieces") until their parent arrives, and deletions until their target.
 *
 * A *dot* is the id of an element or a write: its writer and a counter. An element's *parent* is the neighbour that it
 * was inserted next to.
 */

import { contextsDisjoint, emptyContext, rangeContext, subtractContexts } from '../../clocks/causal-context'
import { compareDots } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import { itemsOf, replaceItems, type Selector } from '../../core/collections/sorted'
import type { ElementRules } from './content'
import { type Elements, eachRangeWithin } from './dots'
import { type Editor, flush, withPending } from './editor'
import { partOfPiece, placePiece } from './integrate'
import { right } from './run'
import { appended, type Content, concatenated, spanLengthMax } from './span'
import { isEmptyTree } from './span-tree'
import { goneOf, makePending, type Pending, type Piece, resizedPiece, type SequenceState } from './state'
import { markAllDeleted, markRangeDeleted } from './tombstones'

/**
 * Returns true if pieces or deletions wait for elements. A forged one may wait for dots of the local writer, so a local
 * insertion must then go through the join, or the state could not be read back.
 */
export function hasPending<C extends Content>({ pending: { pieces, gone } }: SequenceState<C>): boolean {
  return pieces.length > 0 || (gone !== null && gone.ids.length > 0)
}

/** Computes `pending.gone`, which deltas omit, and applies the deletions whose elements are in the tree. */
export function indexPendingDeletes<C extends Content>(editor: Editor<C>): void {
  const { pending } = editor
  if (pending.gone !== null) return
  flush(editor)
  const gone = goneOf(editor)
  withPending(editor, { gone: emptyContext(), lost: emptyContext() })
  markAllDeleted(editor, subtractContexts(gone, pending.lost), true)
  markAllDeleted(editor, pending.lost, false)
}

/** Applies the pending deletions and patches of elements that were just inserted. */
export function applyPending<C extends Content>(
  editor: Editor<C>,
  id: ReplicaId,
  from: number,
  to: number,
  rules: ElementRules<C> | null,
): void {
  const { gone, lost, patches } = editor.pending
  if (gone !== null && gone.ids.length > 0) {
    const dots = rangeContext(id, from, to)
    if (!contextsDisjoint(dots, gone)) {
      withPending(editor, { gone: subtractContexts(gone, dots), lost: subtractContexts(lost, dots) })
      eachRangeWithin(gone, id, from, to, (low, high) => markRangeDeleted(editor, id, low, high, true))
      eachRangeWithin(lost, id, from, to, (low, high) => markRangeDeleted(editor, id, low, high, false))
    }
  }
  if (patches.length > 0) rules?.placePatches(editor, id, from, to)
}

/** Selects the ranges that overlap `from … to`, in a sorted list of disjoint ranges. */
export function overlapping(id: ReplicaId, from: number, to: number): Selector<Elements> {
  return each =>
    each.id === id ? (each.counter + each.length <= from ? -1 : Number(each.counter > to)) : each.id < id ? -1 : 1
}

/** Selects the pieces whose parent is among the elements `from … to`. */
function withParentIn(id: ReplicaId, from: number, to: number): Selector<Piece<unknown>> {
  return ({ parentId, parentCounter }) =>
    parentId === id ? (parentCounter < from ? -1 : Number(parentCounter > to)) : parentId < id ? -1 : 1
}

function compareParents(a: Piece<unknown>, b: Piece<unknown>): number {
  return a.parentId === b.parentId
    ? a.parentCounter - b.parentCounter || compareDots(a, b)
    : a.parentId < b.parentId
      ? -1
      : 1
}

/** Buffers a piece whose parent is missing, except for elements that are already pending. O(log n). */
export function addPiece<C extends Content>(editor: Editor<C>, piece: Piece<C>): void {
  const { id, counter, length } = piece
  const select = overlapping(id, counter - 1, counter + length)
  const near = itemsOf<Piece<C>>(editor.pending.pieces, select)
  const parts: Piece<C>[] = []
  let next = 0
  for (const known of near) {
    const start = known.counter - counter
    if (start > next) parts.push(partOfPiece(piece, next, start))
    parts.push(known)
    next = start + known.length
  }
  if (next < length) parts.push(partOfPiece(piece, next, length))
  if (parts.length > near.length) replacePieces(editor, select, near, joinPieces(parts, spanLengthMax))
}

function replacePieces<C extends Content>(
  editor: Editor<C>,
  select: Selector<Piece<C>>,
  old: readonly Piece<C>[],
  next: readonly Piece<C>[],
): void {
  let { byParent, pieces, gone, lost, dropped, patches } = editor.pending
  if (byParent !== null)
    for (const piece of [...old, ...next])
      byParent = replaceItems(byParent, other => compareParents(other, piece), next.includes(piece) ? [piece] : [])
  editor.pending = makePending(byParent, replaceItems(pieces, select, next), gone, lost, dropped, patches)
}

/** The pending pieces in their canonical form: ascending by dot, and none continues another. O(n). */
export function piecesOf<C extends Content>({ pieces }: Pending<C>): readonly Piece<C>[] {
  return pieces.length < 2 ? (pieces as readonly Piece<C>[]) : joinPieces(itemsOf(pieces), Infinity)
}

/** Joins pieces that continue each other. Joining copies values, so it stops at `most` of them. */
function joinPieces<C extends Content>(pieces: readonly Piece<C>[], most: number): Piece<C>[] {
  const joined: Piece<C>[] = []
  for (let at = 0; at < pieces.length; ) {
    const start = at++
    const first = pieces[start] as Piece<C>
    let { length, content } = first
    for (let next = pieces[at]; next && continuesPiece(pieces[at - 1] as Piece<C>, next); next = pieces[++at]) {
      if (typeof content === 'string') content = appended(content, next.content as C)
      else if (content !== null && length + next.length > most) break
      length += next.length
    }
    if (Array.isArray(content) && at > start + 1)
      content = concatenated(pieces.slice(start, at).map(part => part.content as C))
    joined.push(at === start + 1 ? first : resizedPiece(first, length, content))
  }
  return joined
}

/** Returns true if two pieces can be merged into one. */
export function continuesPiece(before: Piece<unknown>, next: Piece<unknown>): boolean {
  return (
    next.id === before.id &&
    next.counter === before.counter + before.length &&
    next.parentId === next.id &&
    next.parentCounter === next.counter - 1 &&
    next.side === right &&
    (before.content === null) === (next.content === null)
  )
}

/** Inserts the pending pieces that waited for the `placed` elements, transitively. O(log n) for each. */
export function placePending<C extends Content>(
  editor: Editor<C>,
  placed: Elements[],
  rules: ElementRules<C> | null,
): void {
  if (isEmptyTree(editor.path.root)) return
  indexPendingDeletes(editor)
  const { pending } = editor
  if (pending.pieces.length === 0 || (placed.length === 0 && pending === editor.start.pending)) return
  let queue = placed
  // Without an index, the pieces may never have been tried against this tree, so all are tried.
  if (pending.byParent === null) {
    queue = itemsOf(pending.pieces)
    withPending(editor, { byParent: replaceItems([], () => 0, itemsOf(pending.pieces).sort(compareParents)) })
  }
  for (const { id, counter, length } of queue) {
    const { byParent, pieces } = editor.pending
    const last = counter + length - 1
    const own = itemsOf<Piece<C>>(pieces, overlapping(id, counter, last))
    for (const piece of itemsOf<Piece<C>>(byParent ?? [], withParentIn(id, counter, last), own)) {
      if (!placePiece(editor, piece)) continue
      replacePieces(editor, other => compareDots(other, piece), [piece], [])
      applyPending(editor, piece.id, piece.counter, piece.counter + piece.length - 1, rules)
      queue.push(piece)
    }
  }
}
