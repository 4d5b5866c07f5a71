/**
 * Joins and diffs the nested CRDTs ("children") in the elements of a list.
 *
 * A child's state is in the tree if its element is, and otherwise in a pending *patch*. No patch means an empty state.
 * So each version has one state for each element, and these are joined pairwise, like the values of a map.
 */

import { type CausalContext, emptyContext, hasSeen, subtractContexts } from '../../../clocks/causal-context'
import { compareDots, type Dot } from '../../../clocks/dot'
import type { ReplicaId } from '../../../clocks/replica-id'
import { countReplicas } from '../../../clocks/replica-map'
import { countLeading } from '../../../core/collections/search'
import type { Gap, Seen } from '../../contract'
import { type ElementRules, mayLose, type PatchCollector } from '../content'
import { type Editor, edit, finish, flush, isFound, runsOf } from '../editor'
import { isPlaced } from '../integrate'
import { indexPendingDeletes, withPending } from '../pending'
import { revivalAt } from '../revival'
import { revive } from '../revive'
import { findRun } from '../run-index'
import { type Content, makeSpan, type Span } from '../span'
import { eachSpan, isEmptyTree, seekElement, spanAt, splice } from '../span-tree'
import { goneOf, type Patch, type Pending, type SequenceState } from '../state'
import { dotsOfPieces, patchesWithin } from '../tombstones'
import { mapChildren } from './list-revivals'

/** Returns where the patch of an element is, or would be. */
function indexOfPatch(patches: readonly Patch[], dot: Dot): number {
  return countLeading(patches, patch => compareDots(patch, dot) < 0)
}

function patchOf(patches: readonly Patch[], id: ReplicaId, counter: number): Patch | undefined {
  const found = patches[indexOfPatch(patches, { id, counter })]
  return found !== undefined && found.id === id && found.counter === counter ? found : undefined
}

/** Fast path for the usual delta, which only edits elements in the tree. Returns null for any other. O(log n) each. */
export function joinEdits<C extends Content>(
  this: ElementRules<C>,
  a: SequenceState<C>,
  b: SequenceState<C>,
  seenByA: Seen,
  seenByB: Seen,
  owner: object | null,
): SequenceState<C> | null {
  const { patches, pieces, lost, dropped } = b.pending
  const isPlain =
    patches.length > 0 && countReplicas(b.writerLogs) + pieces.length + lost.ids.length + dropped.ids.length === 0
  if (!isPlain || !isEmptyTree(b.root) || b.floor.ids.length > 0 || mayLose(seenByB, seenByA)) return null
  const editor = edit(a, owner)
  for (const patch of patches) if (!isFound(editor, patch)) return null
  for (const patch of patches) this.patchPlaced(editor, patch, seenByA, seenByB)
  return finish(editor)
}

/**
 * Joins the patches of `b` into the tree, or into the pending patches. Runs after the trees are joined, and before
 * pieces are inserted. A seen element that is neither in the tree nor in a piece was dropped, and loses its patch.
 */
export function joinPendingPatches<C extends Content>(
  this: ElementRules<C>,
  editor: Editor<C>,
  pending: Pending<C>,
  absentInA: CausalContext,
  absentInB: CausalContext,
  seenByA: Seen,
  seenByB: Seen,
): void {
  const { patches } = pending
  const own = editor.pending.patches
  if (patches.length === 0 && own.length === 0) return
  const droppedByA = withoutPieces(absentInA, editor.pending)
  const droppedByB = withoutPieces(absentInB, pending)
  flush(editor)
  const gone = goneOf(editor)
  const visitsAll = mayLose(seenByB, seenByA) || countReplicas(droppedByB) > 0
  const parts: (readonly Patch[])[] = []
  let next = 0
  let isSame = true
  const keep = (old: Patch | undefined, { id, counter }: Dot, delta: unknown): void => {
    if (delta !== (old === undefined ? this.nothing : old.delta)) isSame = false
    if (delta !== this.nothing) parts.push([old !== undefined && old.delta === delta ? old : { id, counter, delta }])
  }
  /** Takes the patches up to an index that only the first version has. A delta leaves them as they are. */
  const pass = (to: number): void => {
    const passed = own.slice(next, to)
    next = to
    if (!visitsAll) parts.push(passed)
    else
      for (const ours of passed)
        if (hasSeen(droppedByB, ours.id, ours.counter)) keep(ours, ours, this.nothing)
        else if (!mayLose(seenByB, seenByA)) keep(ours, ours, ours.delta)
        else keep(ours, ours, this.joinPatches(ours.delta, this.nothing, seenByA, seenByB))
  }
  for (const patch of patches) {
    const { id, counter, delta } = patch
    if (this.patchPlaced(editor, patch, seenByA, seenByB)) continue
    if (hasSeen(gone, id, counter) || hasSeen(droppedByA, id, counter)) continue
    pass(indexOfPatch(own, patch))
    const ours = patchOf(own, id, counter)
    if (ours !== undefined) next++
    const isNews = ours === undefined && !mayLose(seenByA, seenByB)
    keep(ours, patch, isNews ? delta : this.joinPatches(ours?.delta ?? this.nothing, delta, seenByA, seenByB))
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

function withoutPieces<C extends Content>(dots: CausalContext, { pieces }: Pending<C>): CausalContext {
  return countReplicas(dots) === 0 ? dots : subtractContexts(dots, dotsOfPieces(pieces))
}

/** Removes the patches that `joinedFresh` has merged into a span. */
export function forgetPatches<C extends Content>(editor: Editor<C>, { run, offset, length }: Span<C>): void {
  const { patches } = editor.pending
  if (patches.length === 0) return
  const first = run.start + offset
  const left = patches.filter(({ id, counter }) => id !== run.id || counter < first || counter >= first + length)
  if (left.length < patches.length) withPending(editor, { patches: left })
}

/** Joins a span that only the tree of `b` has with the patches that `a` has for it. */
export function joinedFresh<C extends Content>(
  this: ElementRules<C>,
  span: Span<C>,
  patches: readonly Patch[],
  seenByA: Seen,
  seenByB: Seen,
): Span<C> {
  const { run, offset, length, isLive, content } = span
  if (!isLive || content === null) return span
  let next: C | null = null
  for (let i = 0; i < length; i++) {
    const ours = patchOf(patches, run.id, run.start + offset + i)
    if (ours === undefined && !mayLose(seenByA, seenByB)) continue
    const known = this.holding(ours === undefined ? this.nothing : ours.delta)
    const one = this.join(known, 0, content, i, 1, seenByA, seenByB) ?? known
    if ((one as readonly unknown[])[0] === (content as readonly unknown[])[i]) continue
    next = (next ?? (content.slice() as C)) as C
    ;(next as unknown[])[i] = (one as readonly unknown[])[0]
  }
  return next === null ? span : makeSpan(run, offset, length, isLive, next)
}

/** Joins a span that only the tree of `a` has with empty children. Returns null if nothing changes. */
export function joinedAbsent<C extends Content>(
  this: ElementRules<C>,
  span: Span<C>,
  patches: readonly Patch[],
  seenByA: Seen,
  seenByB: Seen,
): Span<C> | null {
  const { run, offset, length, isLive } = span
  let content = span.content
  if (!isLive || content === null) return null
  // Elements for which `b` has a patch are joined with that later.
  for (let i = 0; i < length; i++)
    if (patchOf(patches, run.id, run.start + offset + i) === undefined)
      content = this.patch(content, i, this.nothing, seenByA, seenByB)
  return content === span.content ? null : makeSpan(run, offset, length, isLive, content)
}

/** Joins a patch into its element. Returns false if that is not in the tree. Tombstones ignore patches. */
export function patchPlaced<C extends Content>(
  this: ElementRules<C>,
  editor: Editor<C>,
  { id, counter, delta }: Patch,
  seenByA: Seen,
  seenByB: Seen,
): boolean {
  const { path } = editor
  if (!isFound(editor, { id, counter })) return false
  const span = spanAt(path)
  if (!span.isLive || span.content === null) return true
  const content = this.patch(span.content, path.within, delta, seenByA, seenByB)
  if (content !== span.content) putContent(editor, content)
  return true
}

/** Overwrites the children in the tree with those of a span. */
export function replaceContent<C extends Content>(editor: Editor<C>, span: Span<C>): void {
  const { path } = editor
  let from = 0
  while (from < span.length && seekElement(path, span.run, span.offset + from)) {
    const now = spanAt(path)
    const { within: at } = path
    const length = Math.min(span.length - from, now.length - at)
    const old = now.content as readonly unknown[]
    const fresh = (span.content as readonly unknown[]).slice(from, from + length)
    // Discarding history turns restored elements into tombstones, until `revive` reevaluates them.
    if (now.isLive) putContent(editor, [...old.slice(0, at), ...fresh, ...old.slice(at + length)] as unknown as C)
    from += length
  }
}

/** Applies the pending patches of elements that were just inserted. */
export function placePatches<C extends Content>(
  this: ElementRules<C>,
  editor: Editor<C>,
  id: ReplicaId,
  from: number,
  to: number,
): void {
  const [waiting, patches] = patchesWithin(editor.pending.patches, id, from, to)
  if (waiting.length === 0) return
  withPending(editor, { patches })
  // No contexts are needed: the children are still empty, and the patches of both states are already joined.
  for (const patch of waiting) this.patchPlaced(editor, patch, emptyContext(), emptyContext())
}

/** Saves the children of a span that leaves the tree as patches. */
export function keepAsPatches<C extends Content>(this: ElementRules<C>, span: Span<C>, patches: Patch[]): void {
  const { run, offset, isLive, content } = span
  if (isLive)
    (content as readonly unknown[]).forEach((delta, i) => {
      if (delta !== this.nothing) patches.push({ id: run.id, counter: run.start + offset + i, delta })
    })
}

/** Maps the content of all visible and restored elements. Returns `state` itself if nothing changes. O(n). */
export function mapElements<C extends Content>(state: SequenceState<C>, change: (content: C) => C): SequenceState<C> {
  const changed: Span<C>[] = []
  eachSpan(state.root, span => {
    const { run, offset, length, isLive, content } = span
    if (!isLive || content === null) return
    const next = change(content)
    if (next !== content) changed.push(makeSpan(run, offset, length, isLive, next))
  })
  const editor = edit(state, null)
  for (const span of changed) replaceContent(editor, span)
  return revive(finish(editor), mapChildren(state.revivals, change))
}

function putContent<C extends Content>({ path }: Editor<C>, content: C): void {
  const { run, offset, length, isLive } = spanAt(path)
  splice(path, path.at[path.depth] as number, 1, makeSpan(run, offset, length, isLive, content), null, null, 0)
}

/** Collects the deltas that turn the children of `older` into those of `newer`. */
export function patchesSince<C extends Content>(
  this: ElementRules<C>,
  newer: SequenceState<C>,
  older: SequenceState<C>,
  gap: Gap,
): PatchCollector<C> {
  const patches: Patch[] = []
  const goneThere = goneOf(older)
  const placed = (a: Span<C>, from: number, b: Span<C> | null, bFrom: number, length: number): void => {
    if (!a.isLive || a.content === null) return
    for (let i = 0; i < length; i++) {
      const counter = a.run.start + a.offset + from + i
      if (b === null && hasSeen(goneThere, a.run.id, counter)) continue
      const waits = b !== null ? undefined : patchOf(older.pending.patches, a.run.id, counter)
      const known = b !== null ? b.content : waits === undefined ? null : this.holding(waits.delta)
      const delta = this.since(a.content, from + i, known, b === null ? 0 : bFrom + i, gap)
      if (delta !== undefined) patches.push({ id: a.run.id, counter, delta })
    }
  }
  const gone = goneOf(newer)
  const told = new Set<Patch>()
  const unplaced = (span: Span<C>, from: number, to: number): void => {
    if (!span.isLive || span.content === null) return
    for (let i = from; i < to; i++) {
      const { id } = span.run
      const counter = span.run.start + span.offset + i
      if (hasSeen(gone, id, counter)) continue
      const found = patchOf(newer.pending.patches, id, counter)
      if (found !== undefined) told.add(found)
      const delta = this.since(this.holding(found?.delta ?? this.nothing), 0, span.content, i, gap)
      if (delta !== undefined) patches.push({ id, counter, delta })
    }
  }

  const finish = () =>
    patches
      .concat(pendingPatches(newer, older, gap, this, told))
      .filter(patch => !revivalAt(newer.revivals, patch) && !revivalAt(older.revivals, patch))
      .sort(compareDots)
  return { placed, unplaced, finish }
}

function isHere<C extends Content>(editor: Editor<C>, { id, counter }: Dot): boolean {
  return isPlaced(editor, findRun(runsOf(editor, id), counter), counter)
}

/** Returns the deltas for elements that are in neither tree, except those in `told`. */
function pendingPatches<C extends Content>(
  newer: SequenceState<C>,
  older: SequenceState<C>,
  gap: Gap,
  rules: ElementRules<C>,
  told: ReadonlySet<Patch>,
): Patch[] {
  const lacking: Patch[] = []
  const compare = ({ id, counter }: Dot, ours: Patch | undefined, theirs: Patch | undefined): void => {
    const held = (patch: Patch | undefined): C => rules.holding(patch === undefined ? rules.nothing : patch.delta)
    const delta = rules.since(held(ours), 0, held(theirs), 0, gap)
    if (delta !== undefined) lacking.push({ id, counter, delta })
  }
  if (newer.pending.patches.length > 0) {
    const reader = edit(older, null)
    const goneThere = goneOf(older)
    for (const ours of newer.pending.patches) {
      const { id, counter } = ours
      // The receiver would ignore a patch for an element that it has deleted.
      if (told.has(ours) || hasSeen(goneThere, id, counter) || isHere(reader, ours)) continue
      compare(ours, ours, patchOf(older.pending.patches, id, counter))
    }
  }
  const gone = older.pending.patches.length === 0 ? emptyContext() : goneOf(newer)
  const editor = edit(newer, null)
  for (const theirs of older.pending.patches) {
    const { id, counter } = theirs
    if (patchOf(newer.pending.patches, id, counter) !== undefined || hasSeen(gone, id, counter)) continue
    if (!isHere(editor, theirs)) compare(theirs, undefined, theirs)
  }
  return lacking
}
