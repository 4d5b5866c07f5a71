/**
 * Undoes a change of a sequence: deletes the elements that it inserted or restored, and revokes its deletions.
 *
 * Both are recorded even where another writer's deletion hides the effect, since that one may be undone later. The cost
 * is per range of elements.
 *
 * A *dot* is the id of an element or a write: its writer and a counter. A *revocation* records the undo of a deletion,
 * and a *revival* holds the revocations of a range of elements.
 */

import {
  type CausalContext,
  type CollectedDots,
  collectDot,
  contextOfDots,
  eachDotRange,
  joinContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import { compareDots, type Dot, dotText } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import { everyDifferentReplica } from '../../clocks/replica-map'
import { findLast } from '../../core/collections/arrays'
import type { Restored, Scope } from '../contract'
import { collectDeleted, type Deletion, deletionOf, lastDot, missingDeletions } from './delete-log'
import { collectSpan, dotIn, splitBy } from './dots'
import { edit, emitInsertion } from './editor'
import {
  awaitedBy,
  contentOf,
  eachRevival,
  endingsOf,
  isRevoked,
  lastOf,
  partOfRevival,
  type Revival,
  type Revocation,
  revocationIn,
  revokesUnlogged,
  splitByRevivals,
  unsharedRevivals,
} from './revival'
import { eachEffectiveDeletion, revivalDelta, stillDeleted } from './revive'
import { runLengthMax } from './run'
import { type Content, partOf, type Span } from './span'
import { eachSpan, partAtPath, spanAt } from './span-tree'
import { deleteDelta, noWriterLog, pathTo, type SequenceState, visiblePathTo } from './state'
import { eachPart, visitPlaced } from './tombstones'
import { walkPair } from './walk'

// An element without a tombstone is restored as a copy with a new dot. That happens after compaction, and when the
// whole sequence is being copied.

/** The hooks for undoing nested CRDTs. `dot` is an element's id in the change, and `now` its current id. */
interface ChildUndo<C> {
  /** Returns `length` empty children. */
  blank(length: number): C
  /** Undoes the change's edits of an element. */
  edited(dot: Dot, now: Dot | undefined): void
  /** Undoes the content of an element that the change inserted. Returns true if the element must stay. */
  inserted(dot: Dot, now: Dot): boolean
  /** Copies the child of a deleted element into an empty one. */
  restore(now: Dot, old: unknown): void
}

/** A range of elements and its copy, by their first dots. */
export type Copy = readonly [original: Dot, copy: Dot, length: number]

/** The dot under which a state has an element or its copy, tombstones included. */
export function currentDot<C extends Content>(state: SequenceState<C>, dot: Dot, restored: Restored): Dot | undefined {
  if (pathTo(state, dot)) return dot
  const copy = restored.find(dot)
  return pathTo(state, copy) ? copy : undefined
}

/** Copies the absent ones among `elements` from `before`, each after its nearest surviving predecessor. O(n) if any. */
function copyAbsent<C extends Content>(
  scope: Scope<SequenceState<C>>,
  before: SequenceState<C>,
  elements: CausalContext,
  restored: Restored,
  children: ChildUndo<C> | undefined,
): Copy[] {
  const copies: Copy[] = []
  const absent = visitPlaced(scope.peek(), elements)
  if (absent.ids.length === 0) return copies
  let passed: Span<C>[] = []
  let left: Dot | undefined
  eachSpan(before.root, span =>
    splitBy(absent, dotIn(span, 0), span.length, (from, to, isAbsent) => {
      const part = partOf(span, from, to)
      if (!isAbsent) return void passed.push(part)
      left = lastPresent(scope.peek(), passed, restored) ?? left
      const earlierCopy = restored.find(dotIn(span, to - 1))
      if (visiblePathTo(scope.peek(), earlierCopy)) left = earlierCopy
      else {
        const made = copy(scope, part, left, restored, children)
        copies.push([dotIn(part, 0), made, part.length])
        left = { id: made.id, counter: made.counter + part.length - 1 }
      }
      passed = []
    }),
  )
  return copies
}

function lastPresent<C extends Content>(
  state: SequenceState<C>,
  spans: Span<C>[],
  restored: Restored,
): Dot | undefined {
  for (const span of spans.reverse())
    for (let i = span.length - 1; i >= 0; i--) {
      const found = currentDot(state, dotIn(span, i), restored)
      if (found !== undefined) return found
    }
  return undefined
}

/** An undo history remembers no more copies than this. */
const rememberedCopiesMax = 0x8000

/** Inserts a copy of a span after an element. Returns the dot of its first element. */
function copy<C extends Content>(
  scope: Scope<SequenceState<C>>,
  span: Span<C>,
  left: Dot | undefined,
  restored: Restored,
  children: ChildUndo<C> | undefined,
): Dot {
  const { length, content } = span
  const { id, counter } = emitInsertion(scope, left, children?.blank(length) ?? (content as C))
  for (let i = children ? 0 : Math.max(0, length - rememberedCopiesMax); i < length; i++) {
    restored.note(dotIn(span, i), { id, counter: counter + i }, true)
    children?.restore({ id, counter: counter + i }, content?.[i])
  }
  return { id, counter }
}

/** A deletion that is still in effect for the elements `counter … to` of a writer. */
interface EffectiveDeletion extends Dot {
  readonly to: number
  readonly deletion: Dot
}

/** Revokes deletions of those elements that `before` had and that are tombstones now. Takes one dot. */
function revoke<C extends Content>(
  scope: Scope<SequenceState<C>>,
  before: SequenceState<C>,
  elements: CausalContext,
  deletions: Pick<Revocation<C>, 'by' | 'first' | 'last'>,
  children: ChildUndo<C> | undefined,
): void {
  if (elements.ids.length === 0) return
  const state = scope.peek()
  const deletionsAt = deletionSweep(
    [before, state],
    elements,
    ({ id, counter }) => id !== deletions.by || counter > deletions.last,
  )
  const revivals: Revival<C>[] = []
  const copies: (readonly [Dot, unknown])[] = []
  let counter = 0
  eachTombstone(before, state, elements, (old, isBare, known) => {
    const { id, counter: first } = dotIn(old, 0)
    counter ||= scope.take()
    for (let from = first; from < first + old.length; ) {
      const [effective, end] = deletionsAt(id, from)
      const to = children ? from : Math.min(end, first + old.length - 1)
      const element = { id, counter: from }
      const awaited = effective.filter(dot => !known || !isRevoked(known, dot))
      const made = { id: scope.writer, counter, ...deletions, awaited, isEnded: false, child: null }
      const isLost = (known?.isLost ?? isBare) && !revokesUnlogged([made], state.floor)
      const kept = known ? contentOf(partOfRevival(known, from, to)) : null
      // The child of a tombstone is not stored, so it cannot be relied on.
      const isStale = children && !old.isLive
      const content = isLost ? null : ((isStale ? null : partOf(old, from - first, to - first + 1).content) ?? kept)
      const child = children && content ? children.blank(1) : null
      const revocations = [...(child && known ? endingsOf(known) : []), { ...made, isEnded: content === null, child }]
      revivals.push({ ...element, length: to - from + 1, revocations, isLost: false, content: child ? null : content })
      if (child) copies.push([element, content?.[0]])
      from = to + 1
    }
  })
  if (revivals.length > 0) scope.emit(revivalDelta(revivals))
  for (const [element, held] of copies) children?.restore(element, held)
}

/**
 * Visits, ascending by dot, the parts of `before` that are tombstones of one kind in `state`, with one revival or none.
 */
function eachTombstone<C extends Content>(
  before: SequenceState<C>,
  state: SequenceState<C>,
  elements: CausalContext,
  visit: (old: Span<C>, isBare: boolean, known: Revival<C> | undefined) => void,
): void {
  const then = edit(before, null)
  const now = edit(state, null)
  eachDotRange(elements, (id, low, high) =>
    splitByRevivals(state.revivals, id, low, high, (known, from, to) =>
      eachPart(now, id, from, to, (count, counter) => {
        const { isLive, content } = spanAt(now.path)
        if (isLive) return
        eachPart(then, id, counter, counter + count - 1, length =>
          visit(partAtPath(then.path, length), content === null, known),
        )
      }),
    ),
  )
}

/**
 * Returns a lookup of the deletions in effect for an element, and the last counter with the same result. It must be
 * called in ascending order.
 */
function deletionSweep<C extends Content>(
  states: readonly SequenceState<C>[],
  elements: CausalContext,
  counts: (deletion: Dot) => boolean,
): (id: ReplicaId, counter: number) => readonly [deletions: Dot[], to: number] {
  const all: EffectiveDeletion[] = []
  const add = (deletion: Dot, id: ReplicaId, counter: number, to: number): void => {
    if (counts(deletion)) all.push({ id, counter, to, deletion })
  }
  for (const state of states) {
    eachEffectiveDeletion(state, elements, add)
    eachRevival(state.revivals, elements, (revival, from, to) => {
      for (const deletion of awaitedBy(revival)) add(deletion, revival.id, from, to)
    })
  }
  all.sort(compareDots)
  let at = 0
  let active: EffectiveDeletion[] = []
  return (id, counter) => {
    while (at < all.length && compareDots(all[at] as EffectiveDeletion, { id, counter }) <= 0)
      active.push(all[at++] as EffectiveDeletion)
    active = active.filter(each => each.id === id && each.to >= counter)
    const next = all[at]
    const deletions = new Map(active.map(({ deletion }) => [dotText(deletion), deletion]))
    const to = active.reduce((least, each) => Math.min(least, each.to), next?.id === id ? next.counter - 1 : Infinity)
    return [[...deletions.values()].sort(compareDots), to]
  }
}

/** Implements undo for all sequence types. Returns the ranges that were restored as copies. */
export function restoreSequence<C extends Content>(
  scope: Scope<SequenceState<C>>,
  before: SequenceState<C>,
  after: SequenceState<C>,
  restored: Restored,
  children?: ChildUndo<C>,
): Copy[] {
  if (restored.revertedTexts?.has(after)) return []
  let shown: CollectedDots
  let hidden: CollectedDots
  walkPair(after, before, {
    onlyA(span, from, to) {
      if (span.isLive) shown = collectSpan(shown, span, from, to)
    },
    both(a, from, b, bFrom, length) {
      if (b.isLive && !a.isLive) hidden = collectSpan(hidden, a, from, from + length)
      for (let i = 0; children !== undefined && a.isLive && b.isLive && i < length; i++) {
        const dot = dotIn(a, from + i)
        if (b.content?.[bFrom + i] !== a.content?.[from + i])
          children.edited(dot, currentDot(scope.peek(), dot, restored))
      }
    },
  })
  const vanished = contextOfDots(hidden)
  // Elements that the change both restored and deleted need no undo.
  const revived = revivedBetween(before, after)
  let added = joinContexts(contextOfDots(shown), revived)
  let cleared = vanished
  everyDifferentReplica(after.writerLogs, before.writerLogs, ({ deletes }, old = noWriterLog(), by) => {
    const deletions = missingDeletions(old.deletes, deletes)
    if (deletions[0] === undefined) return true
    const elements = contextOfDots(collectDeleted(deletions))
    added = subtractContexts(added, elements)
    cleared = subtractContexts(cleared, elements)
    const dots = { by, first: deletions[0].counter, last: lastDot(deletes) }
    revoke(scope, before, subtractContexts(elements, revived), dots, children)
    return true
  })
  revoke(scope, before, cleared, { by: scope.writer, first: 0, last: 0 }, children)
  deleteElements(scope, added, restored, children)
  return copyAbsent(scope, before, vanished, restored, children)
}

/** The elements that have gained a revocation. */
function revivedBetween<C extends Content>(before: SequenceState<C>, after: SequenceState<C>): CausalContext {
  let found: CollectedDots
  for (const revival of unsharedRevivals(after.revivals, before.revivals))
    splitByRevivals(before.revivals, revival.id, revival.counter, lastOf(revival), (old, from, to) => {
      if (findLast(revival.revocations, dot => !revocationIn(old, dot))) found = collectDot(found, revival.id, from, to)
    })
  return contextOfDots(found)
}

/** Deletes elements, or their copies, unless this writer's own deletion is already in effect. */
function deleteElements<C extends Content>(
  scope: Scope<SequenceState<C>>,
  elements: CausalContext,
  restored: Restored,
  children: ChildUndo<C> | undefined,
): void {
  let found: CollectedDots
  // Nested CRDTs and copies are checked one by one. All other elements are deleted by range.
  const singles = children ? elements : visitPlaced(scope.peek(), elements)
  eachDotRange(singles, (id, from, to) => {
    for (let counter = from; counter <= to; counter++) {
      const dot: Dot = { id, counter }
      const now = currentDot(scope.peek(), dot, restored)
      if (!now) continue
      if (children?.inserted(dot, now)) restored.onRowKept?.()
      else found = collectDot(found, now.id, now.counter)
    }
  })
  const present = joinContexts(subtractContexts(elements, singles), contextOfDots(found))
  const own = stillDeleted(scope.peek(), present, undefined, ({ id }) => id === scope.writer)
  const deletions: Deletion[] = []
  eachDotRange(subtractContexts(present, own), (id, from, to) => {
    for (let next = from; next <= to; next += runLengthMax)
      deletions.push(deletionOf(scope.take(), id, next, Math.min(runLengthMax, to - next + 1)))
  })
  if (deletions.length > 0) scope.emit(deleteDelta(scope.writer, deletions))
}
