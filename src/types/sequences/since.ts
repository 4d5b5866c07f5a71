/**
 * Computes the delta between two versions of a sequence. The *reader* is the replica that has the older one.
 *
 * Elements come from a walk of both trees that skips shared nodes, and deletions from the logs. With `Gap.selects`
 * there is only one version, and elements are looked up by dot. `gap.claimed` has the dots that the delta marks as
 * seen.
 *
 * A *dot* is the id of an element or a write: its writer and a counter. The *floor* is the version up to which delete
 * logs were discarded.
 */

import {
  type CausalContext,
  type CollectedDots,
  contextLeq,
  contextOfDots,
  eachDotRange,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import { compareDots } from '../../clocks/dot'
import { countReplicas, emptyReplicaMap, mapReplicas, type ReplicaMap } from '../../clocks/replica-map'
import { joinVersions } from '../../clocks/version-vector'
import { itemsOf, unsharedItems } from '../../core/collections/sorted'
import type { Gap } from '../contract'
import { deletedUpTo } from './compact'
import type { ElementRules } from './content'
import { deleteLogWithin } from './delete-log'
import { collectSpan, dotIn, dotsOfPieces, hasDot, splitBy } from './dots'
import { unseenParts } from './drop'
import { partOfPiece } from './integrate'
import { normalized } from './join'
import { overlapping } from './pending'
import {
  lastOf,
  partOfRevival,
  type Revival,
  type Revivals,
  revocationIn,
  splitByRevivals,
  unsharedRevivals,
} from './revival'
import { revivalsAt } from './revive'
import { type Content, partOf, type Span } from './span'
import { emptyTree } from './span-tree'
import {
  emptyState,
  makePending,
  makeState,
  noWriterLog,
  type Piece,
  pieceOf,
  type SequenceState,
  type WriterLog,
  writerLogOf,
} from './state'
import { visitPlaced } from './tombstones'
import { walkPair } from './walk'

/** Returns the part of `newer` that `older` lacks. O(d log n) for d differences, if they share structure. */
export function sequenceSince<C extends Content>(
  newer: SequenceState<C>,
  older: SequenceState<C>,
  gap: Gap,
  rules: ElementRules<C> | null,
): SequenceState<C> {
  const { claimed, resend } = gap
  const selects = gap.selects && rules === null
  if (newer === older && !resend && !selects) return emptyState()
  // A delta that covers all dots is the whole state. Nested CRDTs still need their own `since`, for their removals.
  if (
    rules === null &&
    older === emptyState() &&
    countReplicas(gap.seenByNewer) > 0 &&
    contextLeq(gap.seenByNewer, claimed)
  )
    return newer
  const isRaised = joinVersions(older.floor, newer.floor) !== older.floor
  const emptied = isRaised ? deletedUpTo(older, newer.floor) : emptyContext()
  const pieces: Piece<C>[] = []
  let bare: CollectedDots
  let absent: CollectedDots
  const addLost = (span: Span<C>, from: number, to: number): void => {
    bare = collectSpan(bare, span, from, to)
  }
  /** Adds the claimed elements in a part of a span to the delta. */
  const addClaimed = (span: Span<C>, from: number, to: number): void => {
    splitBy(claimed, dotIn(span, from), to - from, (low, high, isClaimed) => {
      if (!isClaimed) return
      pieces.push(pieceOf(partOf(span, from + low, from + high), rules?.blank(high - low)))
      if (span.content === null) addLost(span, from + low, from + high)
    })
  }
  const children = rules?.patchesSince(newer, older, gap)
  if (selects) visitPlaced(newer, claimed, addClaimed)
  else
    walkPair(
      newer,
      older,
      {
        onlyA(span, from, to) {
          addClaimed(span, from, to)
          // The reader may have these elements pending, and would show them once their parent arrives.
          if (span.content === null && older.pending.pieces.length > 0) addLost(span, from, to)
          children?.placed(span, from, null, 0, to - from)
        },
        onlyB(span, from, to) {
          absent = collectSpan(absent, span, from, to)
          children?.unplaced(span, from, to)
        },
        both(a, from, b, bFrom, length) {
          if (resend) addClaimed(a, from, from + length)
          if (a.content === null && b.content !== null) {
            // A higher floor drops content by itself, but only for deletions that the reader has logged.
            for (const part of unseenParts(partOf(a, from, from + length), emptied)) addLost(part, 0, part.length)
          }
          if (b.isLive) children?.placed(a, from, b, bFrom, length)
        },
      },
      !resend,
    )
  if (newer.pending.pieces.length > 0)
    eachDotRange(claimed, (id, from, to) => {
      for (const piece of itemsOf(newer.pending.pieces, overlapping(id, from, to)))
        pieces.push(
          partOfPiece(piece, Math.max(0, from - piece.counter), Math.min(piece.length, to - piece.counter + 1)),
        )
    })
  const patches = children?.finish() ?? []
  const unknownLost = unknownTo(older, subtractContexts(newer.pending.lost, older.pending.lost), gap, true)
  const lost = joinContexts(contextOfDots(bare), unknownLost)
  let dropped = contextOfDots(absent)
  // The walk misses dropped elements that are still pending at the reader.
  if (newer.floor.ids.length > 0) {
    const waiting = dotsOfPieces(unsharedItems(newer.pending.pieces, older.pending.pieces))
    dropped = joinContexts(dropped, visitPlaced(newer, waiting))
  }
  dropped = subtractContexts(dropped, subtractContexts(dropped, gap.seenByNewer))
  // Elements that are pending in `newer` are absent from its tree, but not dropped.
  if (dropped.ids.length > 0) dropped = subtractContexts(dropped, dotsOfPieces(newer.pending.pieces))
  const unknownDropped = unknownTo(older, subtractContexts(newer.pending.dropped, older.pending.dropped), gap, false)
  dropped = joinContexts(dropped, unknownDropped)
  // A claimed dot without an element already implies the drop.
  dropped = subtractContexts(dropped, claimed)
  const floor = isRaised ? newer.floor : emptyReplicaMap<number>()
  pieces.sort(compareDots)
  const pending = makePending(null, pieces, null, lost, dropped, patches)
  const held = selects ? revivalsAt(newer, gap.seenByOlder) : older.revivals
  // A reader with more history than `older` lacks the ended revocations (records of undos that no longer apply).
  // Without them, the higher floor would make its deleted elements reappear.
  const revivals = revivalsSince(newer, held, gap, rules, resend || isRaised)
  return normalized(makeState(emptyTree<C>(), deletionsIn(newer, claimed), pending, floor, revivals), rules)
}

/** Returns the records of undone deletions that the reader lacks, with deltas for their children. */
function revivalsSince<C extends Content>(
  { revivals, floor }: SequenceState<C>,
  older: Revivals<C>,
  gap: Gap,
  rules: ElementRules<C> | null,
  repeatsEndings: boolean,
): Revivals<C> {
  const lacking: Revival<C>[] = []
  for (const revival of repeatsEndings ? revivals : unsharedRevivals(revivals, older))
    splitByRevivals(older, revival.id, revival.counter, lastOf(revival), (known, from, to) => {
      if (known === revival && !repeatsEndings) return
      // A reader with more history than `older` may still show the child of an ended revocation.
      const repeats =
        repeatsEndings || (floor.ids.length > 0 && revival.revocations.some(ours => !revocationIn(known, ours)))
      const revocations = revival.revocations.flatMap(ours => {
        const theirs = revocationIn(known, ours)
        // A reader that has ended or replaced a revocation ignores edits of its child.
        const isOver = theirs?.isEnded ?? hasDot(gap.seenByOlder, ours)
        const delta = ours.child && !isOver ? rules?.since(ours.child, theirs?.child, gap) : undefined
        const isNew = !theirs || hasDot(gap.claimed, ours) || (ours.isEnded && (repeats || !theirs.isEnded))
        const child = ours.child && (delta ?? rules?.blank(1))
        return isNew || delta !== undefined ? [{ ...ours, child: child ?? null }] : []
      })
      if (revocations.length > 0 || (revival.isLost && (gap.resend || !known?.isLost)))
        lacking.push({ ...partOfRevival(revival, from, to), revocations })
    })
  return lacking
}

/** Returns the removed elements that the reader has or may still receive. `isBare` skips tombstones without content. */
function unknownTo<C extends Content>(
  older: SequenceState<C>,
  removed: CausalContext,
  { seenByOlder }: Gap,
  isBare: boolean,
): CausalContext {
  if (countReplicas(removed) === 0) return removed
  const seen = subtractContexts(seenByOlder, dotsOfPieces(older.pending.pieces))
  let held: CollectedDots
  const unplaced = visitPlaced(older, removed, (span, from, to) => {
    if (!isBare || span.content !== null) held = collectSpan(held, span, from, to)
  })
  return joinContexts(contextOfDots(held), subtractContexts(unplaced, seen))
}

/** The deletions of a state whose dots are in a context. */
function deletionsIn<C extends Content>(state: SequenceState<C>, dots: CausalContext): ReplicaMap<WriterLog> {
  return mapReplicas(dots, (runs, by) => {
    const deletes = deleteLogWithin(writerLogOf(state, by).deletes, runs)
    return deletes.last === null ? undefined : { runs: noWriterLog().runs, deletes }
  })
}
