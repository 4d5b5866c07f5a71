/**
 * Rebases texts and lists. `was` is the state with the rejected changes, and `now` the state without them.
 *
 * Most insertions and deletions need no correction, because rejected elements stay as tombstones.
 *
 * A *dot* is the id of an element or a write: its writer and a counter. A *piece* is an insertion that is not in the
 * tree yet. An element's *parent* is the neighbour that it was inserted next to. A *revocation* records the undo of a
 * deletion, and a *revival* holds the revocations of a range of elements.
 */

import {
  type CollectedDots,
  collectDot,
  contextOfDots,
  eachDotRange,
  rangeContext,
  subtractContexts,
} from '../../clocks/causal-context'
import { compareDots, type Dot } from '../../clocks/dot'
import { emptyReplicaMap } from '../../clocks/replica-map'
import type { AnyCrdt } from '../contract'
import { showsSameWhole } from '../looks-same'
import { sameItems } from '../sequences/arrays'
import { indexBeside } from '../sequences/cursor'
import { deletionsWithin } from '../sequences/delete-log'
import { hasDot } from '../sequences/dots'
import { edit, insertAfterDot, insertAt } from '../sequences/editor'
import { childStateAt, type ListState, patchOf } from '../sequences/list/list-edit'
import { piecesOf } from '../sequences/pending'
import {
  joinRevivals,
  lastOf,
  openRevocation,
  partOfRevival,
  type Revival,
  type Revocation,
  revivalAt,
  revocationIn,
  sameRevivals,
  sameRevocation,
  splitByRevivals,
} from '../sequences/revival'
import { stillDeleted } from '../sequences/revive'
import { right } from '../sequences/run'
import type { Content, Span } from '../sequences/span'
import { eachSpan, isEmptyTree, mapVisible, spanAt } from '../sequences/span-tree'
import {
  makePending,
  noPending,
  type Patch,
  type Piece,
  parentDot,
  patchDelta,
  pathTo,
  resizedPiece,
  type SequenceState,
  stateWith,
  visiblePathTo,
  writerLogOf,
} from '../sequences/state'
import { eachPart } from '../sequences/tombstones'
import { deltaOfPieces } from './blank-sequence'
import { isSequence, itemTypeOf, joinDeltas, mapParts, type Rebasing } from './structure'

// An undo restores a deleted list item as a copy with new dots. If the deletion and that undo are both rejected, the
// original stays. An edit of the copy must then become an edit of the original.

/**
 * Returns the edit that changes `original` as `delta` changes `copy`. Returns undefined unless both show the same,
 * before and after.
 */
function editOfOriginal(
  type: AnyCrdt,
  delta: unknown,
  copy: unknown,
  original: unknown,
  rebase: Rebasing['rebase'],
): unknown {
  if (!showsSameWhole(type, copy, original)) return undefined
  const rebased: unknown = rebase(type, byPosition(type, delta, [copy, original]), copy, original)
  if (rebased === undefined) return undefined
  return showsSameWhole(type, joinDeltas(type, copy, delta), joinDeltas(type, original, rebased)) ? rebased : undefined
}

/** Moves the insertions and deletions in texts and lists to the same positions of the original. O(n). */
function byPosition(type: AnyCrdt, delta: unknown, states: readonly unknown[]): unknown {
  if (!isSequence(type)) return mapParts(type, delta, states, byPosition)
  const [copy, original] = states as [SequenceState, SequenceState]
  const { pending, revivals } = delta as SequenceState
  const pieces = piecesOf(pending).map(piece => atSamePosition(piece, copy, original))
  const waiting = makePending(null, pieces, pending.gone, pending.lost, pending.dropped, pending.patches)
  const moved = pieces.length === 0 ? delta : stateWith(delta as SequenceState, revivals, waiting)
  const after = joinDeltas(type, copy, delta) as ListState
  const targets = shownDots(original)
  let deleted: CollectedDots
  for (const [at, dot] of shownDots(copy).entries()) {
    const target = targets[at]
    if (target !== undefined && !visiblePathTo(after, dot)) deleted = collectDot(deleted, target.id, target.counter)
  }
  return joinDeltas(type, moved, patchDelta([], contextOfDots(deleted)))
}

function shownDots({ root }: SequenceState): readonly Dot[] {
  return mapVisible(root, dot => dot)
}

/** Returns the piece itself if its parent is not in the copy, but in another piece of its change. */
function atSamePosition(piece: Piece<Content>, copy: SequenceState, original: SequenceState): Piece<Content> {
  const { id, counter, length, side, content } = piece
  const index = indexBeside(copy, parentDot(piece), side === right)
  if (index === undefined) return piece
  // Only the parent is needed: the editor is thrown away.
  const first = insertAt(edit(original, null), id, counter, index, content?.slice(0, 1) ?? ' ')
  return resizedPiece(first, length, content)
}

/** Returns undefined if the delta edits an item that exists only because of a rejected change. */
export function rebaseSequence(
  type: AnyCrdt,
  delta: SequenceState,
  was: SequenceState,
  now: SequenceState,
  change: Rebasing,
): SequenceState | undefined {
  const { seen, followsOwnVoid, rebase } = change
  const item = itemTypeOf(type)
  // The edits that move from a rejected copy of an item to the item that is visible in `now`.
  const moved: SequenceState[] = []
  const { root, pending } = delta
  const patches = rebasePatches(pending.patches)
  const revivals = rebaseRevivals(delta.revivals)
  if (patches === undefined || revivals === undefined) return undefined
  const all = piecesOf(pending)
  // An orphan's parent is a rejected element that left no tombstone.
  const orphans = all.filter(piece => !pathTo(now, parentDot(piece)) && pathTo(was, parentDot(piece)))
  if (patches === pending.patches && revivals === delta.revivals && orphans.length === 0) return delta
  const pieces = all.filter(piece => !orphans.includes(piece))
  const { gone, lost, dropped } = pending
  const isEmpty = isEmptyTree(root) && pieces.length + patches.length + lost.ids.length === 0
  const waiting = isEmpty ? noPending<never>() : makePending(null, pieces, gone, lost, dropped, patches)
  const rest = stateWith(delta, revivals, waiting)
  const anchoredOrphans = deltaOfPieces(orphans.map(piece => anchored(piece, was, now)))
  return [anchoredOrphans, ...moved].reduce((all, more) => joinDeltas(type, all, more), rest)

  function rebasePatches(patches: readonly Patch[]): readonly Patch[] | undefined {
    const rebased: Patch[] = []
    for (const patch of patches) {
      const delta = rebaseItem(patch, patch.delta)
      if (delta === undefined) return undefined
      if (delta !== item?.bottom) rebased.push(delta === patch.delta ? patch : { ...patch, delta })
    }
    return sameItems(rebased, patches) ? patches : rebased
  }

  /** Rebases the delta of the item under a dot. */
  function rebaseItem(at: Dot, delta: unknown): unknown {
    if (item === undefined || hasDot(seen, at)) return delta
    // Another tab's rejected deletion has erased the item in `was`, so the author's own rejected counts in it are
    // unknown.
    if (!visiblePathTo(was, at)) return followsOwnVoid && visiblePathTo(now, at) ? undefined : delta
    const [old, next] = [was, now].map(({ revivals }) => openRevocation(revivalAt(revivals, at)))
    const isSameCopy = old === undefined || next === undefined ? old === next : compareDots(old, next) === 0
    return visiblePathTo(now, at) && isSameCopy
      ? rebase(item, delta, childStateAt(was as ListState, at, item), childStateAt(now as ListState, at, item))
      : undefined
  }

  /** Keeps an undo from restoring rejected elements, and from repeating the revocations of rejected undos. */
  function rebaseRevivals(revivals: SequenceState['revivals']): SequenceState['revivals'] | undefined {
    if (revivals.length === 0) return revivals
    const rebased: Revival<Content>[] = []
    for (const part of revivals.flatMap(partsNotBlocked).flatMap(partsNotRejected)) {
      const revocations: Revocation<Content>[] = []
      for (const revocation of part.revocations) {
        const next = rebaseRevocation(part, revocation)
        if (next === undefined) return undefined
        if (next !== null) revocations.push(next)
      }
      if (revocations.length > 0 || part.isLost) rebased.push({ ...part, revocations })
    }
    const canonical = joinRevivals([], rebased, emptyReplicaMap())
    return sameRevivals(canonical, revivals) ? revivals : canonical
  }

  /** Leaves out the elements that are still deleted in `now`, because the undo of an earlier deletion was rejected. */
  function partsNotBlocked(revival: Revival<Content>): Revival<Content>[] {
    const own = revival.revocations.filter(dot => hasDot(seen, dot))
    const elements = rangeContext(revival.id, revival.counter, lastOf(revival))
    if (own.length === 0) return [revival]
    const blocked = stillDeleted(now, elements, undefined, ({ id, counter }) =>
      own.some(({ by, first }) => by === id && counter < first),
    )
    const parts: Revival<Content>[] = []
    eachDotRange(subtractContexts(elements, blocked), (_, from, to) => {
      parts.push(partOfRevival(revival, from, to))
    })
    return parts
  }

  /** Splits a revival where those of `now` begin or end. Leaves out the elements that have content only in `was`. */
  function partsNotRejected(revival: Revival<Content>): Revival<Content>[] {
    const parts: Revival<Content>[] = []
    const before = edit(was, null)
    const after = edit(now, null)
    const { id } = revival
    splitByRevivals(now.revivals, id, revival.counter, lastOf(revival), (known, first, last) => {
      const keep = (from: number, to: number): void => void parts.push(partOfRevival(revival, from, to))
      const placed = (length: number, counter: number): void => {
        const end = counter + length - 1
        if (known !== undefined || spanAt(after.path).content !== null) keep(counter, end)
        else eachPart(before, id, counter, end, (n, at) => spanAt(before.path).content ?? keep(at, at + n - 1), keep)
      }
      eachPart(after, id, first, last, placed, keep)
    })
    return parts
  }

  /** Returns null for a revocation that must be left out, and undefined if the change cannot be rebased. */
  function rebaseRevocation(element: Dot, revocation: Revocation<Content>): Revocation<Content> | null | undefined {
    if (hasDot(seen, revocation)) {
      const awaited = revocation.awaited.filter(dot => isLogged(now, dot) || !isLogged(was, dot))
      return awaited.length === revocation.awaited.length ? revocation : { ...revocation, awaited }
    }
    const known = revocationIn(revivalAt(now.revivals, element), revocation)
    if (known === undefined && revocationIn(revivalAt(was.revivals, element), revocation))
      return revocation.isEnded || moveToShown(element, revocation.child?.[0]) ? null : undefined
    const repeated = { ...revocation, awaited: (known ?? revocation).awaited }
    const { child } = revocation
    if (child === null) return sameRevocation(repeated, revocation) ? revocation : repeated
    const delta = rebaseItem(element, child[0])
    return delta === undefined ? undefined : { ...repeated, child: delta === child[0] ? child : [delta] }
  }

  /**
   * Moves the edit of an item that a rejected undo or redo had copied to the item that shows in `now`. Returns false if
   * it cannot.
   */
  function moveToShown(at: Dot, delta: unknown): boolean {
    if (item === undefined || delta === undefined || !visiblePathTo(was, at) || !visiblePathTo(now, at)) return false
    const edited = editOfOriginal(
      item,
      delta,
      childStateAt(was as ListState, at, item),
      childStateAt(now as ListState, at, item),
      rebase,
    )
    if (edited !== undefined && edited !== item.bottom) moved.push(patchOf(now as ListState, at, edited))
    return edited !== undefined
  }
}

function isLogged(state: SequenceState, { id, counter }: Dot): boolean {
  return deletionsWithin(writerLogOf(state, id).deletes, counter, counter).length > 0
}

/** Attaches an orphan after its nearest predecessor that `now` has. O(n). */
function anchored(piece: Piece<Content>, was: SequenceState, now: SequenceState): Piece<Content> {
  const { id, counter, length, parentId, parentCounter, side, content } = piece
  const editor = edit(now, null)
  let previous: Dot | undefined
  let isPast = false
  eachSpan(was.root, ({ run, offset, length: size }: Span<Content>) => {
    if (isPast) return
    const first = run.start + offset
    isPast = run.id === parentId && first <= parentCounter && parentCounter < first + size
    const last = isPast ? parentCounter - (side === right ? 0 : 1) : first + size - 1
    eachPart(editor, run.id, first, last, (n, at) => {
      previous = { id: run.id, counter: at + n - 1 }
    })
  })
  // Only the parent is needed: the editor is thrown away.
  return resizedPiece(insertAfterDot(editor, previous, id, counter, content?.slice(0, 1) ?? ' '), length, content)
}
