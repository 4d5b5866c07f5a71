/**
 * Joins and diffs the nested CRDTs ("children") in the elements of a list.
 *
 * A child's state is in the tree if its element is, and otherwise in a pending *patch*. No patch means an empty state.
 * So each version has one state for each element, and these are joined pairwise, like the values of a map.
 *
 * A *span* is a stretch of consecutively inserted elements, all visible or all deleted. A *piece* is an insertion that
 * is not in the tree yet.
 */

import { type CausalContext, emptyContext, subtractContexts } from '../../../clocks/causal-context'
import { compareDots, type Dot } from '../../../clocks/dot'
import type { ReplicaId } from '../../../clocks/replica-id'
import { countReplicas } from '../../../clocks/replica-map'
import type { VersionVector } from '../../../clocks/version-vector'
import { countLeading, spliced, withItem } from '../../../core/collections/arrays'
import type { AnyCrdt, Gap, Seen } from '../../contract'
import { mapItems } from '../arrays'
import { type ElementRules, mayLose, type PatchCollector } from '../content'
import { dotIn, dotsOfPieces, hasDot } from '../dots'
import { type Editor, edit, finish, flush, seekDot, withPending } from '../editor'
import { indexPendingDeletes } from '../pending'
import { joinRevivals, type Revivals, revivalAt, revocationIn, sameRevivals } from '../revival'
import { revive } from '../revive'
import { type Span, withContent } from '../span'
import { eachLiveSpan, isEmptyTree, type Path, seekElement, spanAt, splice } from '../span-tree'
import { goneOf, type Patch, type Pending, pathTo } from '../state'
import { patchesWithin } from '../tombstones'
import type { ListState } from './list-edit'
import type { Items } from './list-view'

/** The rules for one type of child. The functions of this file are its methods. */
export interface ChildRules extends ElementRules<Items> {
  readonly child: AnyCrdt
  join(a: unknown, b: unknown, seenByA: Seen, seenByB: Seen): unknown
}

/** Returns where the patch of an element is, or would be. */
function indexOfPatch(patches: readonly Patch[], dot: Dot): number {
  return countLeading(patches, patch => compareDots(patch, dot) < 0)
}

function findPatch(patches: readonly Patch[], dot: Dot): Patch | undefined {
  const found = patches[indexOfPatch(patches, dot)]
  return found && compareDots(found, dot) === 0 ? found : undefined
}

/** Maps the children of a span. Returns null for tombstones, and if none changes. */
function mapSpan(span: Span<Items>, change: (child: unknown, index: number) => unknown): Span<Items> | null {
  const content = span.isLive ? mapItems(span.content as Items, change) : span.content
  return content === span.content ? null : withContent(span, content)
}

/** Replaces the children of the path's span. */
function putContent(path: Path<Items>, content: Items): void {
  splice(path, path.at[path.depth] as number, 1, withContent(spanAt(path), content), null, null, 0)
}

/** Fast path for the usual delta, which only edits elements in the tree. Returns null for any other. O(log n) each. */
export function joinEdits(
  this: ChildRules,
  a: ListState,
  b: ListState,
  seenByA: Seen,
  seenByB: Seen,
  owner: object | null,
): ListState | null {
  const { patches, pieces, lost, dropped } = b.pending
  const isPlain =
    patches.length > 0 && countReplicas(b.writerLogs) + pieces.length + lost.ids.length + dropped.ids.length === 0
  if (!isPlain || !isEmptyTree(b.root) || b.floor.ids.length > 0 || mayLose(seenByB, seenByA)) return null
  const editor = edit(a, owner)
  for (const patch of patches) if (!seekDot(editor, patch)) return null
  for (const patch of patches) patchPlaced(this, editor, patch, seenByA, seenByB)
  return finish(editor)
}

/**
 * Joins the patches of `b` into the tree, or into the pending patches. Runs after the trees are joined, and before
 * pieces are inserted. A seen element that is neither in the tree nor in a piece was dropped, and loses its patch.
 */
export function joinPendingPatches(
  this: ChildRules,
  editor: Editor<Items>,
  pending: Pending<Items>,
  absentInA: CausalContext,
  absentInB: CausalContext,
  seenByA: Seen,
  seenByB: Seen,
): void {
  const { patches } = pending
  const own = editor.pending.patches
  if (patches.length === 0 && own.length === 0) return
  const { bottom } = this.child
  const droppedByA = withoutPieces(absentInA, editor.pending)
  const droppedByB = withoutPieces(absentInB, pending)
  flush(editor)
  const gone = goneOf(editor)
  const visitsAll = mayLose(seenByB, seenByA) || countReplicas(droppedByB) > 0
  const parts: (readonly Patch[])[] = []
  let next = 0
  let isSame = true
  const keep = (old: Patch | undefined, { id, counter }: Dot, delta: unknown): void => {
    if (delta !== (old === undefined ? bottom : old.delta)) isSame = false
    if (delta !== bottom) parts.push([old !== undefined && old.delta === delta ? old : { id, counter, delta }])
  }
  /** Handles the local patches up to an index, which `b` lacks. They stay unchanged if `b` is a delta. */
  const pass = (to: number): void => {
    const passed = own.slice(next, to)
    next = to
    if (!visitsAll) parts.push(passed)
    else
      for (const ours of passed)
        if (hasDot(droppedByB, ours)) keep(ours, ours, bottom)
        else if (!mayLose(seenByB, seenByA)) keep(ours, ours, ours.delta)
        else keep(ours, ours, this.join(ours.delta, bottom, seenByA, seenByB))
  }
  for (const patch of patches) {
    const { delta } = patch
    if (patchPlaced(this, editor, patch, seenByA, seenByB)) continue
    if (hasDot(gone, patch) || hasDot(droppedByA, patch)) continue
    pass(indexOfPatch(own, patch))
    const ours = findPatch(own, patch)
    if (ours !== undefined) next++
    const isNew = ours === undefined && !mayLose(seenByA, seenByB)
    keep(ours, patch, isNew ? delta : this.join(ours?.delta ?? bottom, delta, seenByA, seenByB))
  }
  pass(own.length)
  if (isSame) return
  // `concat` copies much faster than `flat`, but takes a limited number of arguments.
  const kept = parts.length < 100 ? ([] as Patch[]).concat(...parts) : parts.flat()
  if (kept.length > 0) indexPendingDeletes(editor)
  // Without a tree or patches, `gone` is derived from the delete logs.
  else if (isEmptyTree(editor.path.root)) withPending(editor, { gone: null })
  withPending(editor, { patches: kept })
}

function withoutPieces(dots: CausalContext, { pieces }: Pending<Items>): CausalContext {
  return countReplicas(dots) === 0 ? dots : subtractContexts(dots, dotsOfPieces(pieces))
}

/** Removes and returns the pending patches of the elements `from … to`. */
export function takePatches(editor: Editor<Items>, id: ReplicaId, from: number, to: number): readonly Patch[] {
  const [taken, patches] = patchesWithin(editor.pending.patches, id, from, to)
  if (taken.length > 0) withPending(editor, { patches })
  return taken
}

/** Joins a span that only the tree of `b` has with the patches that `a` has for it. */
export function joinedFresh(
  this: ChildRules,
  span: Span<Items>,
  patches: readonly Patch[],
  seenByA: Seen,
  seenByB: Seen,
): Span<Items> {
  const joined = mapSpan(span, (theirs, i) => {
    const ours = findPatch(patches, dotIn(span, i))
    if (!ours && !mayLose(seenByA, seenByB)) return theirs
    return this.join(ours ? ours.delta : this.child.bottom, theirs, seenByA, seenByB)
  })
  return joined ?? span
}

/** Joins a span that only the tree of `a` has with empty children. Returns null if nothing changes. */
export function joinedAbsent(
  this: ChildRules,
  span: Span<Items>,
  patches: readonly Patch[],
  seenByA: Seen,
  seenByB: Seen,
): Span<Items> | null {
  // Elements for which `b` has a patch are joined with that later.
  return mapSpan(span, (ours, i) =>
    findPatch(patches, dotIn(span, i)) ? ours : this.join(ours, this.child.bottom, seenByA, seenByB),
  )
}

/** Joins a span that both trees have with the children of `b`, starting at `from`. Returns null if nothing changes. */
export function joinedBoth(
  this: ChildRules,
  span: Span<Items>,
  theirs: Items,
  from: number,
  seenByA: Seen,
  seenByB: Seen,
): Span<Items> | null {
  return mapSpan(span, (ours, i) => this.join(ours, theirs[from + i], seenByA, seenByB))
}

/** Joins a patch into its element. Returns false if that is not in the tree. Tombstones ignore patches. */
function patchPlaced(rules: ChildRules, editor: Editor<Items>, patch: Patch, seenByA: Seen, seenByB: Seen): boolean {
  const { path } = editor
  if (!seekDot(editor, patch)) return false
  const { isLive, content } = spanAt(path)
  if (!isLive) return true
  const old = (content as Items)[path.within]
  const next = rules.join(old, patch.delta, seenByA, seenByB)
  if (next !== old) putContent(path, withItem(content as Items, path.within, next))
  return true
}

/** Overwrites the children in the tree with those of a span. */
export function replaceContent(editor: Editor<Items>, span: Span<Items>): void {
  const { path } = editor
  let from = 0
  while (from < span.length && seekElement(path, span.run, span.offset + from)) {
    const now = spanAt(path)
    const { within: at } = path
    const length = Math.min(span.length - from, now.length - at)
    const old = now.content as readonly unknown[]
    const fresh = (span.content as readonly unknown[]).slice(from, from + length)
    // Discarding history turns restored elements into tombstones, until `revive` reevaluates them.
    if (now.isLive) putContent(path, spliced(old, at, at + length, fresh))
    from += length
  }
}

/** Applies the pending patches of elements that were just inserted. */
export function placePatches(this: ChildRules, editor: Editor<Items>, id: ReplicaId, from: number, to: number): void {
  // No contexts are needed: the children are still empty, and the patches of both states are already joined.
  for (const patch of takePatches(editor, id, from, to))
    patchPlaced(this, editor, patch, emptyContext(), emptyContext())
}

/** Saves the children of a span that leaves the tree as patches. */
export function keepAsPatches(this: ChildRules, span: Span<Items>, patches: Patch[]): void {
  if (span.isLive)
    (span.content as Items).forEach((delta, i) => {
      if (delta !== this.child.bottom) patches.push({ ...dotIn(span, i), delta })
    })
}

/** Maps the children of all visible and restored elements. Returns `state` itself if none changes. O(n). */
export function mapStates(state: ListState, change: (child: unknown) => unknown): ListState {
  const editor = edit(state, null)
  eachLiveSpan(state.root, span => {
    const changed = mapSpan(span, change)
    if (changed) replaceContent(editor, changed)
  })
  return revive(
    finish(editor),
    mapChildren(state.revivals, children => mapItems(children, change)),
  )
}

/** Collects the deltas that turn the children of `older` into those of `newer`. */
export function patchesSince(this: ChildRules, newer: ListState, older: ListState, gap: Gap): PatchCollector<Items> {
  const patches: Patch[] = []
  const { child } = this
  const deletedInNewer = goneOf(newer)
  const deletedInOlder = goneOf(older)
  const pendingIn = ({ pending }: ListState, dot: Dot): unknown => {
    const patch = findPatch(pending.patches, dot)
    return patch ? patch.delta : child.bottom
  }
  const compare = ({ id, counter }: Dot, ours: unknown, theirs: unknown): void => {
    const delta: unknown = child.since(ours, theirs, gap)
    if (delta !== child.bottom) patches.push({ id, counter, delta })
  }
  // For an element that is missing from one tree. If that version has deleted it, a patch would be ignored.
  const onlyInNewer = (dot: Dot, ours: unknown): void => {
    if (!hasDot(deletedInOlder, dot)) compare(dot, ours, pendingIn(older, dot))
  }
  const onlyInOlder = (dot: Dot, theirs: unknown): void => {
    if (!hasDot(deletedInNewer, dot)) compare(dot, pendingIn(newer, dot), theirs)
  }
  return {
    placed(a, from, b, bFrom, length) {
      for (let i = 0; a.isLive && i < length; i++) {
        const ours = (a.content as Items)[from + i]
        if (b) compare(dotIn(a, from + i), ours, (b.content as Items)[bFrom + i])
        else onlyInNewer(dotIn(a, from + i), ours)
      }
    },
    unplaced(span, from, to) {
      for (let i = from; span.isLive && i < to; i++) onlyInOlder(dotIn(span, i), (span.content as Items)[i])
    },
    finish() {
      // The walk has not visited the elements that are in neither tree.
      for (const ours of newer.pending.patches) if (!pathTo(older, ours)) onlyInNewer(ours, ours.delta)
      for (const theirs of older.pending.patches)
        if (!findPatch(newer.pending.patches, theirs) && !pathTo(newer, theirs)) onlyInOlder(theirs, theirs.delta)
      return patches
        .filter(patch => !revivalAt(newer.revivals, patch) && !revivalAt(older.revivals, patch))
        .sort(compareDots)
    },
  }
}

// A tombstone ignores edits, so replicas disagree about its child. An undo therefore copies the child into its own
// record (a revocation, see `revival.ts`), and later edits go there. The tree only mirrors the visible child.

/** Maps the child of each revocation. Returns `revivals` itself if none changes. */
function mapChildren(
  revivals: Revivals<Items>,
  change: (child: Items, element: Dot, revocation: Dot) => Items,
): Revivals<Items> {
  const next = revivals.map(revival => ({
    ...revival,
    revocations: revival.revocations.map(each => ({ ...each, child: each.child && change(each.child, revival, each) })),
  }))
  return sameRevivals(next, revivals) ? revivals : next
}

/** Joins the records of restored elements. A missing revocation counts as one with an empty child. */
export function joinRevivedChildren(
  this: ChildRules,
  a: Revivals<Items>,
  b: Revivals<Items>,
  floor: VersionVector,
  seenByA: Seen,
  seenByB: Seen,
): Revivals<Items> {
  const join = (ours: Items, [theirs]: Items): Items =>
    mapItems(ours, child => this.join(child, theirs, seenByA, seenByB))
  const alone = (side: Revivals<Items>, other: Revivals<Items>, change: (child: Items) => Items): Revivals<Items> =>
    mapChildren(side, (child, element, dot) => (revocationIn(revivalAt(other, element), dot) ? child : change(child)))
  return joinRevivals(
    mayLose(seenByB, seenByA) ? alone(a, b, child => join(child, this.blank(1))) : a,
    mayLose(seenByA, seenByB) ? alone(b, a, child => join(this.blank(1), child)) : b,
    floor,
    join,
  )
}
