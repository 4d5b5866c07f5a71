/**
 * The join of two sequences: the union of their insertions and of their deletions.
 *
 * Usually `b` is a delta, whose parts are applied one by one. Two full trees are walked in parallel, and the elements
 * that only `b` has are inserted into `a`. Causal contexts matter only for nested CRDTs and after compaction, where an
 * element that was seen but is absent has been dropped. `state.ts` defines the parts of a state.
 *
 * A *dot* is the id of an element or a write: its writer and a counter. A *span* is a stretch of consecutively inserted
 * elements, all visible or all deleted. A *piece* is an insertion that is not in the tree yet.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  sameContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import { counterMax } from '../../clocks/dot'
import { countReplicas, eachReplica, everyDifferentReplica, getOf, joinReplicaMaps } from '../../clocks/replica-map'
import { joinVersions, type VersionVector } from '../../clocks/version-vector'
import { itemsOf, unsharedItems } from '../../core/collections/sorted'
import { keepsShared, type Seen, touchesOnlyNamed } from '../contract'
import { sameItems } from './arrays'
import { type ElementRules, mayLose } from './content'
import {
  addDeletion,
  type Deletion,
  deletionsWithin,
  missingDeletions,
  partOfDeletion,
  withoutDeletions,
} from './delete-log'
import { dotsOfPieces, dotsOfSpans, type Elements } from './dots'
import { dropElements, hasParentIn, unseenParts, unseenPieces } from './drop'
import { addNewRun, type Editor, edit, finish, flush, logIn, putSpan, updateDeletes, withPending } from './editor'
import { placePiece, seekInsertionPoint } from './integrate'
import { addPiece, applyPending, indexPendingDeletes, placePending } from './pending'
import { joinRevivals, unsharedRevivals } from './revival'
import { differingElements, revive, withRevivals } from './revive'
import { findRun } from './run-index'
import { type Content, makeSpan, partOf, type Span } from './span'
import { isEmptyTree, treeOf } from './span-tree'
import { differsInSize, emptyState, goneOf, noWriterLog, type Piece, pieceOf, type SequenceState } from './state'
import { markAllDeleted, markRangeDeleted } from './tombstones'
import { type PairVisitor, walkPair } from './walk'

/** Returns `a` itself if `b` adds nothing. `rules` is null unless the elements contain nested CRDTs. */
export function joinSequences<C extends Content>(
  a: SequenceState<C>,
  b: SequenceState<C>,
  seenByA: Seen,
  seenByB: Seen,
  owner: object | null,
  rules: ElementRules<C> | null,
): SequenceState<C> {
  if (a.revivals.length + b.revivals.length === 0) return joinElements(a, b, seenByA, seenByB, owner, rules)
  if (isWithin(seenByB, seenByA)) return a
  // The trees are compared afterwards, so the first must stay as it is.
  const joined = joinElements(a, b, seenByA, seenByB, isEmptyTree(a.root) ? owner : null, rules)
  if (joined === b && a !== b) return b
  const { floor, writerLogs, pending } = joined
  const ours = floor === a.floor ? a.revivals : joinRevivals([], a.revivals, floor)
  const theirs = ours === a.revivals ? unsharedRevivals(b.revivals, ours) : b.revivals
  const revivals =
    rules?.joinRevivedChildren(ours, b.revivals, floor, seenByA, seenByB) ?? joinRevivals(ours, theirs, floor)
  const isWide = floor !== a.floor || (rules !== null && mayLose(seenByB, seenByA))
  const changed = revivals === a.revivals ? [] : isWide ? revivals : rules === null ? theirs : b.revivals
  const next = revive(joined, revivals, joinContexts(differingElements(joined, a), dotsOfPieces(changed)))
  const isSame = next.revivals === a.revivals && writerLogs === a.writerLogs && pending === a.pending
  return isSame && countReplicas(differingElements(next, a)) === 0 ? a : next
}

/** Joins two states as if no deletion had been undone. */
function joinElements<C extends Content>(
  a: SequenceState<C>,
  b: SequenceState<C>,
  seenByA: Seen,
  seenByB: Seen,
  owner: object | null,
  rules: ElementRules<C> | null,
): SequenceState<C> {
  const visitsShared = rules !== null && !keepsShared(seenByA, seenByB)
  if (a === b && a.pending.dropped.ids.length === 0 && !visitsShared) return a
  const takesAll = rules === null || !mayLose(seenByA, seenByB)
  if (a === emptyState() && b.pending.dropped.ids.length === 0 && takesAll) return b
  if (isWithin(seenByB, seenByA)) return a
  // `b` may have seen more and still equal `a`, as after edits of deleted elements. Then `a` must be returned.
  if (isWithin(seenByA, seenByB) && differsInSize(a, b)) return b
  const edited = rules === null ? null : rules.joinEdits(a, b, seenByA, seenByB, owner)
  if (edited !== null) return edited
  const editor = edit(a, owner)
  raiseFloor(editor, b.floor)
  const placed: Elements[] = []
  const missing = joinTrees(editor, a, b, seenByA, seenByB, rules, placed)
  joinParts(editor, b, seenByA, seenByB, rules, placed)
  // `missing` has the parents that compaction dropped from `a`. Their descendants become pending, as they would if they
  // arrived in a delta.
  if (missing !== undefined) dropElements(editor, missing, missing, emptyContext(), rules)
  return finish(editor)
}

/** Applies the deletions and pending parts of `b`. `placed` lists the elements that were just added to the tree. */
export function joinParts<C extends Content>(
  editor: Editor<C>,
  b: SequenceState<C>,
  seenByA: Seen,
  seenByB: Seen,
  rules: ElementRules<C> | null,
  placed: Elements[] = [],
): void {
  if (!isEmptyTree(editor.path.root)) indexPendingDeletes(editor)
  joinDeletions(editor, b)
  joinPending(editor, b, seenByA, seenByB, rules, placed)
  placePending(editor, placed, rules)
  forgetDropped(editor, b, seenByA, seenByB)
}

/** Normalizes a state that was assembled without a tree, by applying every part that can be applied. */
export function normalized<C extends Content>(
  parts: SequenceState<C>,
  rules: ElementRules<C> | null,
): SequenceState<C> {
  const editor = edit<C>(emptyState(), null)
  editor.floor = parts.floor
  joinParts(editor, parts, emptyContext(), emptyContext(), rules)
  return withRevivals(finish(editor), parts.revivals)
}

/** Returns true if `outer` has seen all of `inner`. Empty contexts and those of deltas prove nothing. */
function isWithin(inner: Seen, outer: Seen): boolean {
  if (countReplicas(inner) === 0 || countReplicas(outer) === 0 || inner.names === true || outer.names === true)
    return false
  return contextLeq(inner, outer)
}

/** Discards the log entries, and the deleted content, of all deletions up to a version. */
export function raiseFloor<C extends Content>(editor: Editor<C>, to: VersionVector): void {
  const floor = joinVersions(editor.floor, to)
  if (floor === editor.floor) return
  editor.floor = floor
  eachReplica(floor, (counter, by) => {
    for (const deletion of deletionsWithin(logIn(editor, by).deletes, 1, counter))
      applyDeletion(editor, deletion, false)
    updateDeletes(editor, by, withoutDeletions, counter)
  })
}

/** Merges the tree of `b`. Returns the elements that `a` has dropped, if new elements have them as parents. */
function joinTrees<C extends Content>(
  editor: Editor<C>,
  a: SequenceState<C>,
  b: SequenceState<C>,
  seenByA: Seen,
  seenByB: Seen,
  rules: ElementRules<C> | null,
  placed: Elements[],
): CausalContext | undefined {
  const dropsFromB = mayHaveDropped(seenByA, editor)
  const dropsFromA = mayHaveDropped(seenByB, editor)
  const visitsShared = rules !== null && !keepsShared(seenByA, seenByB)
  const losesFromA = rules !== null && mayLose(seenByB, seenByA)
  const isShared = b.root === a.root && (isEmptyTree(a.root) || !visitsShared)
  if (isShared || (isEmptyTree(b.root) && !dropsFromA && !losesFromA)) return undefined
  const joinsFresh = rules !== null && (a.pending.patches.length > 0 || mayLose(seenByA, seenByB))
  if (isEmptyTree(a.root) && !dropsFromB && !joinsFresh && a.pending.dropped.ids.length === 0) {
    takeTree(editor, b)
    return undefined
  }
  const fresh: Span<C>[] = []
  const dead: Span<C>[] = []
  const bare: Span<C>[] = []
  const changed: Span<C>[] = []
  const dropped: Span<C>[] = []
  const visit: PairVisitor<C> = {
    onlyA(span, from, to) {
      if (dropsFromA) dropped.push(partOf(span, from, to))
      const next = losesFromA ? rules.joinedAbsent(partOf(span, from, to), b.pending.patches, seenByA, seenByB) : null
      if (next !== null) changed.push(next)
    },
    onlyB(span, from, to, run) {
      const whole = partOf(span, from, to)
      const part = joinsFresh ? rules.joinedFresh(whole, a.pending.patches, seenByA, seenByB) : whole
      fresh.push(makeSpan(run, part.offset, part.length, part.isLive, part.content))
    },
    both(ours, from, theirs, bFrom, length) {
      if (theirs.content === null) {
        if (ours.content !== null) bare.push(partOf(ours, from, from + length))
      } else if (!theirs.isLive) {
        if (ours.isLive) dead.push(partOf(ours, from, from + length))
      } else if (ours.content !== theirs.content || visitsShared) {
        const next = rules?.joinedBoth(partOf(ours, from, from + length), theirs.content, bFrom, seenByA, seenByB)
        if (next) changed.push(next)
      }
    },
  }
  walkPair(a, b, visit, !visitsShared)
  const absent = dropsFromB ? joinContexts(settledDots(seenByA, a), a.pending.dropped) : a.pending.dropped
  for (const span of fresh)
    for (const part of absent.ids.length > 0 ? unseenParts(span, absent) : [span]) {
      placeSpan(editor, part)
      const piece = pieceOf(part)
      const { id, counter, length } = piece
      // `joinedFresh` has already merged these patches.
      rules?.takePatches(editor, id, counter, counter + length - 1)
      applyPending(editor, id, counter, counter + length - 1, rules)
      placed.push(piece)
    }
  for (const span of changed) rules?.replaceContent(editor, span)
  for (const span of dead) markSpanDeleted(editor, span, true)
  for (const span of bare) markSpanDeleted(editor, span, false)
  if (dropped.length > 0) {
    const dots = settledDots(seenDots(dropped, seenByB), b)
    if (countReplicas(dots) > 0) dropElements(editor, dots, seenByA, seenByB, rules)
  }
  return absent.ids.length > 0 ? missingParents(fresh, absent) : undefined
}

/** Only an undo that is concurrent with a compaction uses dropped elements as parents. */
function missingParents<C extends Content>(
  fresh: readonly Span<C>[],
  absent: CausalContext,
): CausalContext | undefined {
  const skipped = seenDots(fresh, absent)
  return fresh.some(span => unseenParts(span, skipped).some(part => hasParentIn(part, skipped))) ? skipped : undefined
}

/** Returns the seen dots without those of pending pieces. Their elements are either in the tree or dropped. */
function settledDots<C extends Content>(seen: CausalContext, { pending }: SequenceState<C>): CausalContext {
  return subtractContexts(seen, dotsOfPieces(pending.pieces))
}

/** Fast path for an empty tree: reuses the tree of `b`, and applies the local deletions to it. */
function takeTree<C extends Content>(editor: Editor<C>, b: SequenceState<C>): void {
  const { lost } = editor.pending
  editor.path.root = b.root
  withPending(editor, { byParent: null, gone: b.pending.gone ?? emptyContext(), lost: b.pending.lost })
  flush(editor)
  editor.writerLogs = joinReplicaMaps(editor.writerLogs, b.writerLogs, ({ deletes }, theirs) =>
    deletes === noWriterLog().deletes ? theirs : { runs: theirs.runs, deletes },
  )
  const { floor } = editor
  editor.floor = b.floor
  raiseFloor(editor, floor)
  markAllDeleted(editor, subtractContexts(goneOf(editor.start), lost), true)
  markAllDeleted(editor, lost, false)
}

function markSpanDeleted<C extends Content>(
  editor: Editor<C>,
  { run, offset, length }: Span<C>,
  keepsContent: boolean,
): void {
  markRangeDeleted(editor, run.id, run.start + offset, run.start + offset + length - 1, keepsContent)
}

/** Inserts a span whose run object has already been translated by `adopter`. */
function placeSpan<C extends Content>(editor: Editor<C>, span: Span<C>): void {
  const { path } = editor
  const { run } = span
  if (findRun(logIn(editor, run.id).runs, run.start) !== run) addNewRun(editor, run)
  if (isEmptyTree(path.root)) path.root = treeOf([span])
  else putSpan(path, span, seekInsertionPoint(path, run, span.offset))
}

/** Logs and applies the deletions that only `b` has. */
function joinDeletions<C extends Content>(editor: Editor<C>, b: SequenceState<C>): void {
  everyDifferentReplica(b.writerLogs, editor.writerLogs, ({ deletes: theirs }, _, by) => {
    if (theirs === noWriterLog().deletes) return true
    const ours = logIn(editor, by).deletes
    if (theirs === ours) return true
    const floor = getOf(editor.floor, by) ?? 0
    for (const deletion of missingDeletions(ours, theirs)) {
      const kept = deletion.counter > floor ? deletion : partOfDeletion(deletion, floor + 1, counterMax)
      const forgotten = kept === deletion ? null : partOfDeletion(deletion, 1, floor)
      if (forgotten !== null) applyDeletion(editor, forgotten, false)
      if (kept === null) continue
      applyDeletion(editor, kept, true)
      updateDeletes(editor, by, addDeletion, kept)
    }
    return true
  })
}

function applyDeletion<C extends Content>(
  editor: Editor<C>,
  { id, from, length }: Deletion,
  keepsContent: boolean,
): void {
  markRangeDeleted(editor, id, from, from + length - 1, keepsContent)
}

function joinPending<C extends Content>(
  editor: Editor<C>,
  b: SequenceState<C>,
  seenByA: Seen,
  seenByB: Seen,
  rules: ElementRules<C> | null,
  placed: Elements[],
): void {
  const { pieces, lost, dropped } = b.pending
  if (mayHaveDropped(seenByB, editor) && editor.pending.pieces.length > 0) {
    const seen = settledDots(seenByB, b)
    const own = itemsOf(editor.pending.pieces)
    const left = own.flatMap(piece => unseenPieces(piece, seen))
    if (!sameItems(left, own)) withPending(editor, { byParent: null, pieces: left })
  }
  const known = editor.pending.dropped
  const absent = mayHaveDropped(seenByA, editor) ? joinContexts(seenByA, known) : known
  if (rules !== null) {
    const inB = joinContexts(known, mayHaveDropped(seenByB, editor) ? joinContexts(seenByB, dropped) : dropped)
    rules.joinPendingPatches(editor, b.pending, joinContexts(absent, dropped), inB, seenByA, seenByB)
  }
  // Pieces that both sides share are pending here already.
  const offered = pieces.length < 2 ? (pieces as readonly Piece<C>[]) : unsharedItems(editor.pending.pieces, pieces)
  for (const piece of offered)
    for (const part of absent.ids.length > 0 ? unseenPieces(piece, absent) : [piece]) {
      if (placePiece(editor, part)) {
        applyPending(editor, part.id, part.counter, part.counter + part.length - 1, rules)
        if (editor.pending.pieces.length > 0) placed.push(part)
      } else addPiece(editor, part)
    }
  if (!isEmptyTree(editor.path.root)) indexPendingDeletes(editor)
  markAllDeleted(editor, lost, false)
  const drops = joinContexts(known, dropped)
  if (drops.ids.length > 0 && (drops !== known || isEmptyTree(editor.start.root)))
    dropElements(editor, drops, seenByA, seenByB, rules)
}

/** Returns true if a state with this context may lack an element because compaction dropped it. */
function mayHaveDropped<C extends Content>(seen: Seen, { floor }: Editor<C>): boolean {
  return floor.ids.length > 0 && !touchesOnlyNamed(seen)
}

/** Returns the dots of those elements of `spans` that are in `seen`. */
function seenDots<C>(spans: readonly Span<C>[], seen: CausalContext): CausalContext {
  const all = dotsOfSpans(spans)
  return subtractContexts(all, subtractContexts(all, seen))
}

/**
 * Removes the records about dropped elements that either state has seen, since their absence now implies the drop.
 * Restores the original `pending` object if the result equals it.
 */
function forgetDropped<C extends Content>(editor: Editor<C>, b: SequenceState<C>, seenByA: Seen, seenByB: Seen): void {
  const { start } = editor
  if (editor.floor.ids.length === 0 || editor.pending === start.pending) {
    if (editor.pending.dropped.ids.length === 0) return
  }
  const { gone, lost, dropped, pieces, patches } = editor.pending
  const seen = [seenByA, seenByB].filter(side => !touchesOnlyNamed(side))
  const all = joinContexts(joinContexts(start.pending.dropped, b.pending.dropped), dropped)
  const reached = seen.reduce<CausalContext>(joinContexts, all)
  const known = contextsDisjoint(reached, gone ?? lost) ? reached : subtractContexts(reached, dotsOfPieces(pieces))
  const next = {
    gone: gone && subtractContexts(gone, known),
    lost: subtractContexts(lost, known),
    dropped: subtractContexts(subtractContexts(dropped, seenByA), seenByB),
  }
  const old = start.pending
  const isOld =
    pieces === old.pieces &&
    patches === old.patches &&
    (next.gone && old.gone ? sameContexts(next.gone, old.gone) : next.gone === old.gone) &&
    sameContexts(next.lost, old.lost) &&
    sameContexts(next.dropped, old.dropped)
  if (isOld) editor.pending = old
  else if (next.gone !== gone || next.lost !== lost || next.dropped !== dropped) withPending(editor, next)
}
