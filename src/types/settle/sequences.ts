/**
 * Rebases texts and lists. `was` is the state with the rejected changes, and `now` the state without them.
 *
 * Most insertions and deletions need no correction, because rejected elements stay as tombstones.
 */

import {
  type CollectedDots,
  collectDot,
  contextOfDots,
  eachDotRange,
  hasSeen,
  rangeContext,
  subtractContexts,
} from '../../clocks/causal-context'
import { compareDots, type Dot } from '../../clocks/dot'
import { getOf } from '../../clocks/replica-map'
import type { AnyCrdt } from '../contract'
import { deletionsWithin } from '../sequences/delete-log'
import { edit, insertAtStart, insertBehind, runsOf } from '../sequences/editor'
import { heldAt, isShown, type ListState, patchOf } from '../sequences/list/list-edit'
import { piecesOf } from '../sequences/pending'
import {
  eachStretchOf,
  holderOf,
  joinRevivals,
  lastOf,
  partOfRevival,
  type Revival,
  type Revocation,
  revivalAt,
  revocationIn,
  sameRevivals,
  sameRevocation,
} from '../sequences/revival'
import { eachStanding } from '../sequences/revive'
import { right } from '../sequences/run'
import { findRun } from '../sequences/run-index'
import type { Content, Span } from '../sequences/span'
import { eachSpan, isEmptyTree, seekElement, spanAt } from '../sequences/span-tree'
import {
  makePending,
  makePiece,
  noPending,
  type Patch,
  type Piece,
  type SequenceState,
  settledState,
} from '../sequences/state'
import { eachPart } from '../sequences/tombstones'
import { deltaOfPieces } from './blank'
import { editOfOriginal } from './copied-items'
import { itemTypeOf, joinDeltas, type Rebasing } from './structure'

/** The two versions of one sequence, and the change that is being rebased. */
interface Versions extends Rebasing {
  readonly item: AnyCrdt | undefined
  readonly was: SequenceState
  readonly now: SequenceState
  /** Collects the edits that move from a rejected copy of an item to the item that shows in `now`. */
  readonly moved: SequenceState[]
}

/** Returns undefined if the delta edits an item that exists only because of a rejected change. */
export function rebaseSequence(
  type: AnyCrdt,
  delta: SequenceState,
  was: SequenceState,
  now: SequenceState,
  change: Rebasing,
): SequenceState | undefined {
  const { seen, last, followsOwnVoid, rebase } = change
  const versions: Versions = { seen, last, followsOwnVoid, rebase, item: itemTypeOf(type), was, now, moved: [] }
  const { root, writerLogs, pending, floor } = delta
  const patches = rebasePatches(pending.patches, versions)
  const revivals = rebaseRevivals(delta.revivals, versions)
  if (patches === undefined || revivals === undefined) return undefined
  const all = piecesOf(pending)
  const orphans = all.filter(piece => isOrphan(piece, versions))
  if (patches === pending.patches && revivals === delta.revivals && orphans.length === 0) return delta
  const pieces = all.filter(piece => !orphans.includes(piece))
  const { gone, lost, dropped } = pending
  const isEmpty = isEmptyTree(root) && pieces.length + patches.length + lost.ids.length === 0
  const waiting = isEmpty ? noPending<never>() : makePending(null, pieces, gone, lost, dropped, patches)
  const rest = settledState(root, writerLogs, waiting, floor, revivals)
  const anchoredOrphans = deltaOfPieces(orphans.map(piece => anchored(piece, versions)))
  return [anchoredOrphans, ...versions.moved].reduce((all, more) => joinDeltas(type, all, more), rest)
}

function rebasePatches(patches: readonly Patch[], versions: Versions): readonly Patch[] | undefined {
  const rebased: Patch[] = []
  for (const patch of patches) {
    const delta = rebaseItem(patch, patch.delta, versions)
    if (delta === undefined) return undefined
    if (delta !== versions.item?.bottom) rebased.push(delta === patch.delta ? patch : { ...patch, delta })
  }
  return rebased.length === patches.length && rebased.every((patch, i) => patch === patches[i]) ? patches : rebased
}

/** Rebases the delta of the item under a dot. */
function rebaseItem(
  { id, counter }: Dot,
  delta: unknown,
  { item, seen, followsOwnVoid, rebase, ...states }: Versions,
): unknown {
  const [was, now] = [states.was as ListState, states.now as ListState]
  const at = { id, counter, bottom: item?.bottom as unknown }
  if (item === undefined || hasSeen(seen, id, counter)) return delta
  // Another tab's rejected deletion has erased the item in `was`, so the author's own rejected counts in it are
  // unknown.
  if (!isShown(was, at)) return followsOwnVoid && isShown(now, at) ? undefined : delta
  const [old, next] = [was, now].map(({ revivals }) => holderOf(revivalAt(revivals, at)))
  const isSameCopy = old === undefined || next === undefined ? old === next : compareDots(old, next) === 0
  return isShown(now, at) && isSameCopy ? rebase(item, delta, heldAt(was, at), heldAt(now, at)) : undefined
}

/** Keeps an undo from restoring rejected elements, and from repeating the revocations of rejected undos. */
function rebaseRevivals(
  revivals: SequenceState['revivals'],
  versions: Versions,
): SequenceState['revivals'] | undefined {
  if (revivals.length === 0) return revivals
  const rebased: Revival<Content>[] = []
  for (const part of revivals
    .flatMap(each => partsNotBlocked(each, versions))
    .flatMap(each => partsNotVoid(each, versions))) {
    const revocations: Revocation<Content>[] = []
    for (const revocation of part.revocations) {
      const next = rebaseRevocation(part, revocation, versions)
      if (next === undefined) return undefined
      if (next !== null) revocations.push(next)
    }
    if (revocations.length > 0 || part.isLost) rebased.push({ ...part, revocations })
  }
  const canonical = joinRevivals([], rebased, { ids: [], values: [] })
  return sameRevivals(canonical, revivals) ? revivals : canonical
}

/** Leaves out the elements that are still deleted in `now`, because the undo of an earlier deletion was rejected. */
function partsNotBlocked(revival: Revival<Content>, { seen, now }: Versions): Revival<Content>[] {
  const own = revival.revocations.filter(({ id, counter }) => hasSeen(seen, id, counter))
  const elements = rangeContext(revival.id, revival.counter, lastOf(revival))
  let blocked: CollectedDots
  if (own.length > 0)
    eachStanding(now, elements, (deletion, id, from, to) => {
      if (own.some(({ by, first }) => by === deletion.id && deletion.counter < first))
        blocked = collectDot(blocked, id, from, to)
    })
  const parts: Revival<Content>[] = []
  eachDotRange(subtractContexts(elements, contextOfDots(blocked)), (_, from, to) => {
    parts.push(partOfRevival(revival, from, to))
  })
  return parts
}

/** Splits a revival where those of `now` begin or end. Leaves out the elements that have content only in `was`. */
function partsNotVoid(revival: Revival<Content>, { was, now }: Versions): Revival<Content>[] {
  const parts: Revival<Content>[] = []
  const [before, after] = [edit(was, null), edit(now, null)]
  const { id } = revival
  eachStretchOf(now.revivals, id, revival.counter, lastOf(revival), (known, first, last) => {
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
function rebaseRevocation(
  element: Dot,
  revocation: Revocation<Content>,
  versions: Versions,
): Revocation<Content> | null | undefined {
  const { seen, was, now } = versions
  if (hasSeen(seen, revocation.id, revocation.counter)) {
    const awaited = revocation.awaited.filter(dot => isLogged(now, dot) || !isLogged(was, dot))
    return awaited.length === revocation.awaited.length ? revocation : { ...revocation, awaited }
  }
  const known = revocationIn(revivalAt(now.revivals, element), revocation)
  if (known === undefined && revocationIn(revivalAt(was.revivals, element), revocation))
    return revocation.isEnded || moveToShown(element, revocation.child?.[0], versions) ? null : undefined
  const repeated = { ...revocation, awaited: (known ?? revocation).awaited }
  const { child } = revocation
  if (child === null) return sameRevocation(repeated, revocation) ? revocation : repeated
  const delta = rebaseItem(element, child[0], versions)
  return delta === undefined ? undefined : { ...repeated, child: delta === child[0] ? child : [delta] }
}

/**
 * Moves the edit of an item that a rejected undo or redo had copied to the item that shows in `now`. Returns false if
 * it cannot.
 */
function moveToShown({ id, counter }: Dot, delta: unknown, { item, moved, rebase, ...states }: Versions): boolean {
  const [was, now] = [states.was as ListState, states.now as ListState]
  const at = { id, counter, bottom: item?.bottom as unknown }
  if (item === undefined || delta === undefined || !isShown(was, at) || !isShown(now, at)) return false
  const edited = editOfOriginal(item, delta, heldAt(was, at), heldAt(now, at), rebase)
  if (edited !== undefined && edited !== item.bottom) moved.push(patchOf(now, at, edited))
  return edited !== undefined
}

function isLogged({ writerLogs }: SequenceState, { id, counter }: Dot): boolean {
  const log = getOf(writerLogs, id)?.deletes
  return log !== undefined && deletionsWithin(log, counter, counter).length > 0
}

/** Returns true if the parent of a piece is a rejected element that left no tombstone. */
function isOrphan({ parentId, parentCounter }: Piece<Content>, { was, now }: Versions): boolean {
  const has = (state: SequenceState): boolean => {
    const editor = edit(state, null)
    const run = findRun(runsOf(editor, parentId), parentCounter)
    return run !== undefined && seekElement(editor.path, run, parentCounter - run.start)
  }
  return !has(now) && has(was)
}

/** Attaches an orphan after its nearest predecessor that `now` has. O(n). */
function anchored(piece: Piece<Content>, { was, now }: Versions): Piece<Content> {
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
  if (previous) eachPart(editor, previous.id, previous.counter, previous.counter, () => undefined)
  // Only the parent is needed: the editor is thrown away.
  const place = (previous ? insertBehind : insertAtStart)(editor, id, counter, content?.slice(0, 1) ?? ' ')
  return makePiece(id, counter, length, place.parentId, place.parentCounter, place.side, content)
}
