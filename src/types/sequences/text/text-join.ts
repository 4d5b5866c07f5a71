/**
 * Joins texts, with a fast path for the delta of one edit.
 *
 * Such a delta is applied as a local edit at the index of the element that it names. If that produces the same delta,
 * the result is the join. Concurrent edits at the same position produce another one, and go through the general join.
 */
import { hasSeen } from '../../../clocks/causal-context'
import { getOf } from '../../../clocks/replica-map'
import { type Seen, touchesOnlyNamed } from '../../contract'
import { type Deletion, lastDot } from '../delete-log'
import { joinSequences } from '../join'
import { hasPending } from '../pending'
import { findRun } from '../run-index'
import { indexAtPath, pathIn, seekElement, spanAt } from '../span-tree'
import { emptyState, type Piece, type SequenceState, writerLogOf } from '../state'
import { type EditDelta, isEdit, safeEdit } from './edit-delta'
import { builtState } from './lazy-state'
import { editTree, isTail } from './tail'

type State = SequenceState<string>

export function joinTexts(a: State, b: State, seenByA: Seen, seenByB: Seen, owner: object | null): State {
  const edited = touchesOnlyNamed(seenByB) && joinEdit(a, b, seenByA)
  if (edited) return edited
  const ours = builtState(a)
  const theirs = builtState(b)
  const joined = joinSequences(ours, theirs, seenByA, seenByB, owner, null)
  return joined === ours ? a : joined === theirs ? b : joined
}

/** Returns undefined unless `b` is empty or one edit, and applying it is simple. */
function joinEdit(a: State, b: State, seenByA: Seen): State | undefined {
  if (isEdit(a)) return b === emptyState() ? a : isEdit(b) ? replacement(a, b) : undefined
  const base = isTail(a) ? a.base : a
  const { pending, floor, revivals } = base
  if (pending.gone === null || hasPending(base) || pending.dropped.ids.length + revivals.length > 0) return undefined
  // A record joins each of its fields, and most of them are empty in a delta.
  if (!isEdit(b)) return b === emptyState() ? a : undefined
  const { writer, deletions, piece } = b
  const first = deletions.length > 0 ? deletions[0] : undefined
  const counter = (first ?? (piece as Piece<string>)).counter
  // A compaction may have forgotten the deletions, or dropped the piece.
  if (
    floor.ids.length > 0 &&
    (counter <= (getOf(floor, writer) ?? 0) || hasSeen(seenByA, writer, piece?.counter ?? counter))
  )
    return undefined
  const longer = isTail(a) ? a.extended(b) : undefined
  if (longer !== undefined) return longer
  const ours = builtState(a)
  const added = piece as Piece<string>
  const id = first ? first.id : added.parentId
  const element = first ? first.from : added.parentCounter
  const run = findRun(writerLogOf(ours, id).runs, element)
  const path = pathIn(ours.root, null)
  const isNew = counter > lastDot(writerLogOf(ours, writer).deletes)
  if (!isNew || run === undefined || !seekElement(path, run, element - run.start)) return undefined
  const index = indexAtPath(path) + (first === undefined && spanAt(path).isLive ? added.side : 0)
  let count = 0
  for (let i = 0; i < deletions.length; i++) count += (deletions[i] as Deletion).length
  if (index + count > path.root.visible) return undefined
  const { state, delta } = editTree(ours, writer, counter, index, count, piece?.content ?? '')
  return isSameEdit(delta as EditDelta, b) ? state : undefined
}

/** Both have the same writer and content. */
function isSameEdit(a: EditDelta, { deletions, piece }: EditDelta): boolean {
  for (let i = 0; i < deletions.length; i++) {
    const x = a.deletions[i]
    const y = deletions[i] as Deletion
    if (
      x?.counter !== y.counter ||
      x.dots !== y.dots ||
      x.id !== y.id ||
      x.from !== y.from ||
      x.length !== y.length ||
      x.step !== y.step
    )
      return false
  }
  const own = a.piece
  return (
    a.deletions.length === deletions.length &&
    own?.counter === piece?.counter &&
    own?.parentCounter === piece?.parentCounter &&
    own?.parentId === piece?.parentId &&
    own?.side === piece?.side
  )
}

/** Joins a deletion and an insertion into one edit. */
function replacement(a: EditDelta, { writer, deletions, piece }: EditDelta): EditDelta | undefined {
  return a.piece === undefined && deletions.length === 0 && a.writer === writer
    ? safeEdit(writer, a.deletions, piece)
    : undefined
}
