/**
 * Applies revivals, the records of undone deletions (see `revival.ts`), to the tree.
 *
 * All other code treats a deletion as final. Afterwards, the restored elements that it touched are reevaluated here.
 * Each undo leaves a *revocation*, which is *open* until it is marked as ended. An element is visible if it has an open
 * revocation, and all its deletions are revoked.
 *
 * A *dot* is the id of an element or a write: its writer and a counter.
 */

import {
  type CausalContext,
  type CollectedDots,
  collectDot,
  contextOfDots,
  eachDotRange,
  joinContexts,
  runReaching,
  subtractContexts,
} from '../../clocks/causal-context'
import type { Dot } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import { everyReplica, getOf, type ReplicaMap } from '../../clocks/replica-map'
import type { VersionVector } from '../../clocks/version-vector'
import { isInner, type Sorted } from '../../core/collections/sorted'
import { collectDeleted, type DeleteLog, type Deletion, deletionsOf, partOfDeletion } from './delete-log'
import { collectSpan, dotsOfPieces, eachRangeWithin, hasDot } from './dots'
import { type Editor, edit, finish, replacePart } from './editor'
import {
  awaitedBy,
  contentOf,
  eachRevival,
  ending,
  isRevoked,
  joinRevivals,
  lastOf,
  openRevocation,
  type Revival,
  type Revivals,
  revokesUnlogged,
  splitByRevivals,
} from './revival'
import { type Content, type Span, spanLengthMax } from './span'
import { partAtPath, spanAt } from './span-tree'
import { emptyState, type SequenceState, stateWith, type WriterLog } from './state'
import { eachPart } from './tombstones'
import { walkPair } from './walk'

// Finds the deletions of some elements in the logs of all writers.
//
// A part of the logs is skipped by its summary: the set of the elements that it deletes. Parts that are still being
// edited would need a new summary for each version. So a part gets one only after a number of searches in proportion to
// its size.

/**
 * The summary of a part, or a countdown until it is built. That starts at the number of leaves, and each search
 * subtracts four.
 */
const summaries = /* @__PURE__ */ new WeakMap<object, CausalContext | number>()

function leavesIn(node: Sorted<Deletion>): number {
  return isInner(node) ? node.length * leavesIn(node[0] as Sorted<Deletion>) : 1
}

/** Visits, ascending by dot, at least those deletions that delete one of the elements. */
function eachDeletionNear(
  writerLogs: ReplicaMap<WriterLog>,
  elements: CausalContext,
  visit: (deletion: Deletion, by: ReplicaId) => void,
): void {
  const canSkip = (part: object, logs: () => readonly DeleteLog[]): boolean => {
    const known = summaries.get(part) ?? logs().reduce((sum, { closed }) => sum + leavesIn(closed), 0)
    if (typeof known !== 'number')
      return everyReplica(elements, (wanted, id) => {
        const runs = getOf(known, id) ?? []
        return (runs[runReaching(runs, wanted[0] as number)] ?? Infinity) > (wanted.at(-1) as number)
      })
    if (known > 0) summaries.set(part, known - 4)
    else summaries.set(part, contextOfDots(collectDeleted(logs().flatMap(log => deletionsOf(log)))))
    return false
  }
  const search = (node: Sorted<Deletion>, by: ReplicaId): void => {
    if (node.length === 0 || canSkip(node, () => [{ closed: node, last: null }])) return
    if (isInner(node)) for (const child of node) search(child, by)
    else for (const deletion of node) visit(deletion, by)
  }
  everyReplica(
    writerLogs,
    ({ deletes: { closed, last } }, by) => {
      search(closed, by)
      if (last !== null) visit(last, by)
      return true
    },
    group => canSkip(group, () => group.values.map(({ deletes }) => deletes)),
  )
}

/**
 * Visits the logged deletions of some elements that are not revoked, up to `limit` if given, with the ranges that they
 * delete.
 */
export function eachEffectiveDeletion<C extends Content>(
  { writerLogs, revivals }: SequenceState<C>,
  elements: CausalContext,
  visit: (deletion: Dot, id: Dot['id'], from: number, to: number, revival: Revival<C> | undefined) => void,
  limit?: VersionVector,
): void {
  if (elements.ids.length === 0) return
  eachDeletionNear(writerLogs, elements, (whole, by) => {
    const deletion = limit ? partOfDeletion(whole, 1, getOf(limit, by) ?? 0) : whole
    if (deletion === null) return
    const { id, from: first, length, counter } = deletion
    const dot = { id: by, counter }
    eachRangeWithin(elements, id, first, first + length - 1, (low, high) =>
      splitByRevivals(revivals, id, low, high, (revival, from, to) => {
        if (revival === undefined || !isRevoked(revival, dot)) visit(dot, id, from, to, revival)
      }),
    )
  })
}

/**
 * Returns the subset of `elements` with a logged deletion that is not revoked, not above `limit`, and passes `test`.
 */
export function stillDeleted<C extends Content>(
  state: SequenceState<C>,
  elements: CausalContext,
  limit?: VersionVector,
  test?: (deletion: Dot, revival: Revival<C> | undefined) => boolean,
): CausalContext {
  let deleted: CollectedDots
  const add = (deletion: Dot, id: Dot['id'], from: number, to: number, revival?: Revival<C>): void => {
    if (!test || test(deletion, revival)) deleted = collectDot(deleted, id, from, to)
  }
  eachEffectiveDeletion(state, elements, add, limit)
  return contextOfDots(deleted)
}

/** Sets the revivals and reevaluates the touched elements. A tombstone without content implies an unlogged deletion. */
export function revive<C extends Content>(
  state: SequenceState<C>,
  revivals: Revivals<C>,
  touched: CausalContext = dotsOfPieces(revivals),
): SequenceState<C> {
  const editor = edit(state, null)
  const lost: Revival<C>[] = []
  eachRevival(revivals, touched, ({ id, isLost, revocations }, from, to) => {
    if (isLost || revokesUnlogged(revocations, state.floor)) return
    eachPart(editor, id, from, to, (length, counter) => {
      if (spanAt(editor.path).content === null)
        lost.push({ id, counter, length, revocations: [], isLost: true, content: null })
    })
  })
  return updateVisibility(state, joinRevivals(revivals, lost, state.floor), touched)
}

/** Sets the revivals, and shows or hides the touched elements accordingly. */
export function updateVisibility<C extends Content>(
  start: SequenceState<C>,
  revivals: Revivals<C>,
  touched: CausalContext,
): SequenceState<C> {
  const state = revivals === start.revivals ? start : stateWith(start, revivals)
  let open: CollectedDots
  eachRevival(revivals, touched, (revival, from, to) => {
    if (!revival.isLost && contentOf(revival) !== null && awaitedBy(revival).length === 0)
      open = collectDot(open, revival.id, from, to)
  })
  const candidates = contextOfDots(open)
  const shown = subtractContexts(candidates, stillDeleted(state, candidates))
  const editor = edit(state, {})
  eachRevival(revivals, shown, (revival, from, to) => setVisibility(editor, revival, from, to, true))
  eachRevival(revivals, subtractContexts(touched, shown), (revival, from, to) =>
    setVisibility(editor, revival, from, to, false),
  )
  return finish(editor)
}

function setVisibility<C extends Content>(
  editor: Editor<C>,
  revival: Revival<C>,
  from: number,
  to: number,
  isLive: boolean,
): void {
  const { path } = editor
  const content = contentOf(revival)
  const isChild = content !== revival.content
  const isBare = content === null && (revival.isLost || revokesUnlogged(revival.revocations, editor.floor))
  const most = Array.isArray(content) ? spanLengthMax : Infinity
  for (let next = from; next <= to; next += most)
    eachPart(editor, revival.id, next, Math.min(to, next + most - 1), (length, counter) => {
      const span = spanAt(path)
      const isSame = span.isLive === isLive && (span.content === null) === isBare
      if (isSame && !(isChild && span.content?.[path.within] !== content?.[0])) return
      const at = counter - revival.counter
      const held = content?.slice(at, at + length) ?? partAtPath(path, length).content
      replacePart(path, path.within, length, isLive, isBare ? null : (held as C))
    })
}

export function revivalDelta<C extends Content>(revivals: Revivals<C>): SequenceState<C> {
  return withRevivals(emptyState<C>(), revivals)
}

/** Replaces the revivals of a state. The new ones must be sorted, but need not be canonical. */
export function withRevivals<C extends Content>(state: SequenceState<C>, revivals: Revivals<C>): SequenceState<C> {
  return revivals.length === 0 ? state : revive(state, joinRevivals([], revivals, state.floor))
}

/** The elements that differ between two trees. */
export function differingElements<C extends Content>(a: SequenceState<C>, b: SequenceState<C>): CausalContext {
  let found: CollectedDots
  const add = (span: Span<C>, from: number, to: number): void => {
    found = collectSpan(found, span, from, to)
  }
  walkPair(a, b, {
    onlyA: add,
    onlyB: add,
    both(x, from, y, yFrom, length) {
      if (x.isLive !== y.isLive || (x.content === null) !== (y.content === null)) add(x, from, from + length)
      else if (Array.isArray(x.content))
        for (let i = 0; i < length; i++)
          if (x.content[from + i] !== y.content?.[yFrom + i]) add(x, from + i, from + i + 1)
    },
  })
  return contextOfDots(found)
}

/**
 * Completes `next`, which is `state` with discarded history. Ends the revocations of `others`, and of elements that
 * only a discarded deletion hides, because those would reappear.
 */
export function reviveAboveFloor<C extends Content>(
  state: SequenceState<C>,
  next: SequenceState<C>,
  others: Revivals<C> = [],
): SequenceState<C> {
  const { revivals } = state
  const hidden = joinContexts(
    dotsOfPieces([...others, ...revivals.filter(({ isLost }) => isLost)]),
    stillDeleted(state, dotsOfPieces(revivals), next.floor, (deletion, revival) =>
      awaitedBy(revival as Revival<C>).every(dot => dot.id !== deletion.id),
    ),
  )
  const endings: Revival<C>[] = []
  eachRevival(revivals, hidden, (revival, from, to) => endings.push(ending(revival, from, to)))
  return withRevivals(next, joinRevivals(revivals, endings, next.floor))
}

/** Returns the records that clear all restored elements that are visible or have not arrived. */
export function clearedRevivals<C extends Content>(state: SequenceState<C>): Revivals<C> {
  const endings: Revival<C>[] = []
  const editor = edit(state, null)
  for (const revival of state.revivals.filter(openRevocation)) {
    const end = (from: number, to: number): void => void endings.push(ending(revival, from, to))
    const placed = (length: number, counter: number): void => {
      if (spanAt(editor.path).isLive) end(counter, counter + length - 1)
    }
    eachPart(editor, revival.id, revival.counter, lastOf(revival), placed, end)
  }
  return endings
}

/** The revivals of a replica that has seen just these dots. */
export function revivalsAt<C extends Content>({ revivals, floor }: SequenceState<C>, seen: CausalContext): Revivals<C> {
  return revivals.flatMap(revival => {
    const revocations = revival.revocations.filter(dot => hasDot(seen, dot))
    const isLost = revival.isLost || revokesUnlogged(revival.revocations, floor)
    return isLost || revocations.length > 0 ? [{ ...revival, revocations, isLost }] : []
  })
}

/** Prepares a state for encoding: removes content from the tree if a revival has it too. */
export function withoutRevivedContent<C extends Content>(state: SequenceState<C>): SequenceState<C> {
  const editor = edit(state, {})
  eachDotRange(dotsOfPieces(state.revivals.filter(revival => contentOf(revival) !== null)), (id, from, to) =>
    eachPart(editor, id, from, to, length => {
      if (spanAt(editor.path).content !== null) replacePart(editor.path, editor.path.within, length, false, null)
    }),
  )
  return finish(editor)
}
