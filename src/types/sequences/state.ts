/**
 * The immutable state of a sequence: the elements in order, a log for each writer, and the pending parts.
 *
 * Each element is identified by a *dot*: its writer and a counter. It is *placed* once it is in the span tree. An
 * insertion (a *piece*) is pending until its parent arrives, and a deletion until its elements arrive. The delta of an
 * edit has only pending parts. All that can be placed is placed, so a state depends only on the set of changes applied.
 */

import {
  type CausalContext,
  type CollectedDots,
  contextOfDots,
  joinContexts,
  type Runs,
} from '../../clocks/causal-context'
import type { Dot } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import {
  countReplicas,
  eachReplica,
  emptyReplicaMap,
  everyDifferentReplica,
  getOf,
  type ReplicaMap,
} from '../../clocks/replica-map'
import type { VersionVector } from '../../clocks/version-vector'
import { withShapeKept } from '../../core/base/objects'
import type { Sorted } from '../../core/collections/sorted'
import {
  collectDeleted,
  type DeleteLog,
  type Deletion,
  deleteLogOf,
  deletionsOf,
  emptyDeleteLog,
  lastDot,
} from './delete-log'
import type { Revivals } from './revival'
import { makeRun, type Run, right, rootRun, type Side } from './run'
import { addRun, countRuns, emptyRunIndex, findRun, type RunIndex } from './run-index'
import { type Content, makeSpan, type Span, spanLengthMax } from './span'
import { emptyTree, type Node, type Path, pathIn, seekElement, spanAt, treeOf } from './span-tree'

/** The log of one writer: its placed runs (series of consecutive insertions) and its deletions. */
export interface WriterLog {
  readonly runs: RunIndex
  readonly deletes: DeleteLog
}

/** Consecutive elements of one writer, each the right child of the one before, with the parent of the first. */
export interface Piece<C> {
  readonly id: ReplicaId
  readonly counter: number
  readonly length: number
  /** The parent's dot; counter 0 for the root. */
  readonly parentId: ReplicaId
  readonly parentCounter: number
  readonly side: Side
  /** Null where it was dropped; then the elements are deleted. */
  readonly content: C | null
}

/** A delta for the child state of an element that has not arrived. Only lists of replicated types have patches. */
export interface Patch {
  readonly id: ReplicaId
  readonly counter: number
  readonly delta: unknown
}

/** The parts that wait for elements that have not arrived. */
export interface Pending<C> {
  /**
   * The pieces again, ascending by parent. It is null until a tree needs it, and code that replaces `pieces` may reset
   * it.
   */
  readonly byParent: Sorted<Piece<C>> | null
  /** Ascending by dot. Only a piece of many values may be continued by another; `piecesOf` joins those. */
  readonly pieces: Sorted<Piece<C>>
  /**
   * Deleted elements that are not placed. Null if nothing is placed; they then follow from the deletions and `lost`.
   */
  readonly gone: ReplicaMap<Runs> | null
  /**
   * The subset of `gone` whose deletion is in no log: it had no dot, or its entry was discarded. Its content is not
   * kept.
   */
  readonly lost: ReplicaMap<Runs>
  /** Elements that a compaction drops and that have not been seen. */
  readonly dropped: ReplicaMap<Runs>
  /** Ascending by dot. */
  readonly patches: readonly Patch[]
}

/** The state of a sequence. */
export interface SequenceState<C extends Content = Content> {
  readonly root: Node<C>
  readonly writerLogs: ReplicaMap<WriterLog>
  readonly pending: Pending<C>
  /** Deletions up to these dots are no longer recorded individually, and their content is dropped. */
  readonly floor: VersionVector
  /** The undone deletions, for placed and pending elements. */
  readonly revivals: Revivals<C>
}

const noRevivals: Revivals<never> = []

class StateRecord<C extends Content> implements SequenceState<C> {
  constructor(
    readonly root: Node<C>,
    readonly writerLogs: ReplicaMap<WriterLog>,
    readonly pending: Pending<C>,
    readonly floor: VersionVector,
    readonly revivals: Revivals<C>,
  ) {}
}

const PieceRecord = /* @__PURE__ */ withShapeKept(
  class<C> implements Piece<C> {
    constructor(
      readonly id: ReplicaId,
      readonly counter: number,
      readonly length: number,
      readonly parentId: ReplicaId,
      readonly parentCounter: number,
      readonly side: Side,
      readonly content: C | null,
    ) {}
  },
)

class PendingRecord<C> implements Pending<C> {
  constructor(
    readonly byParent: Sorted<Piece<C>> | null,
    readonly pieces: Sorted<Piece<C>>,
    readonly gone: ReplicaMap<Runs> | null,
    readonly lost: ReplicaMap<Runs>,
    readonly dropped: ReplicaMap<Runs>,
    readonly patches: readonly Patch[],
  ) {}
}

export function makePending<C>(
  byParent: Sorted<Piece<C>> | null,
  pieces: Sorted<Piece<C>>,
  gone: ReplicaMap<Runs> | null,
  lost: ReplicaMap<Runs>,
  dropped: ReplicaMap<Runs>,
  patches: readonly Patch[],
): Pending<C> {
  return new PendingRecord(byParent, pieces, gone, lost, dropped, patches)
}

/** Nothing pending, in a sequence that is not empty. */
export function noPendingPlaced<C>(): Pending<C> {
  return nothingPlaced
}

/** Pending pieces and nothing else. */
export function pendingPieces<C>(pieces: readonly Piece<C>[]): Pending<C> {
  return new PendingRecord<C>(null, pieces, null, nothing, nothing, nothingPending.patches)
}

export function makeState<C extends Content>(
  root: Node<C>,
  writerLogs: ReplicaMap<WriterLog>,
  pending: Pending<C>,
  floor: VersionVector,
  revivals: Revivals<C> = noRevivals,
): SequenceState<C> {
  return new StateRecord(root, writerLogs, pending, floor, revivals)
}

export function makePiece<C>(
  id: ReplicaId,
  counter: number,
  length: number,
  parentId: ReplicaId,
  parentCounter: number,
  side: Side,
  content: C | null,
): Piece<C> {
  return new PieceRecord(id, counter, length, parentId, parentCounter, side, content)
}

/** Returns the piece that inserts the elements of a span. */
export function pieceOf<C extends Content>(span: Span<C>, content: C | null = span.content): Piece<C> {
  const { run, offset, length } = span
  if (offset > 0) return makePiece(run.id, run.start + offset, length, run.id, run.start + offset - 1, right, content)
  const parent = run.parent as Run
  const parentCounter = parent.start + run.parentOffset
  return makePiece(run.id, run.start, length, parent.id, parentCounter, run.side, content)
}

/** Returns a piece with the same first dot and parent, but other content. */
export function resizedPiece<C>(piece: Piece<unknown>, length: number, content: C | null): Piece<C> {
  return new PieceRecord(piece.id, piece.counter, length, piece.parentId, piece.parentCounter, piece.side, content)
}

/** Returns the dot of a piece's parent. The root has the counter 0. */
export function parentDot(piece: Piece<unknown>): Dot {
  return { id: piece.parentId, counter: piece.parentCounter }
}

const emptyWriterLog: WriterLog = /* @__PURE__ */ Object.freeze({
  runs: emptyRunIndex(),
  deletes: emptyDeleteLog(),
})
const nothing = /* @__PURE__ */ emptyReplicaMap<never>()
const nothingPending: Pending<never> = /* @__PURE__ */ new PendingRecord<never>(null, [], null, nothing, nothing, [])
const nothingPlaced: Pending<never> = /* @__PURE__ */ new PendingRecord<never>(null, [], nothing, nothing, nothing, [])
const bottom: SequenceState<never> = /* @__PURE__ */ makeState<never>(emptyTree(), nothing, nothingPending, nothing)

export function noWriterLog(): WriterLog {
  return emptyWriterLog
}

/** Returns the log of a writer, which is empty if it did nothing. */
export function writerLogOf({ writerLogs }: Pick<SequenceState, 'writerLogs'>, id: ReplicaId): WriterLog {
  return getOf(writerLogs, id) ?? emptyWriterLog
}

export function noPending<C>(): Pending<C> {
  return nothingPending
}

/** Returns the shared empty state, which is compared by identity. */
export function emptyState<C extends Content>(): SequenceState<C> {
  return bottom
}

/** Like `makeState`, but returns the shared empty state if all parts are empty. */
export function stateOrEmpty<C extends Content>(
  root: Node<C>,
  writerLogs: ReplicaMap<WriterLog>,
  pending: Pending<C>,
  floor: VersionVector,
  revivals: Revivals<C>,
): SequenceState<C> {
  const isEmpty =
    root === emptyTree() && countReplicas(writerLogs) === 0 && pending === nothingPending && floor.ids.length === 0
  return isEmpty && revivals.length === 0 ? bottom : makeState(root, writerLogs, pending, floor, revivals)
}

/** Replaces the revivals and the pending parts of a state, without applying them to its tree. */
export function stateWith<C extends Content>(
  state: SequenceState<C>,
  revivals: Revivals<C>,
  pending: Pending<C> = state.pending,
): SequenceState<C> {
  return stateOrEmpty(state.root, state.writerLogs, pending, state.floor, revivals)
}

/** Returns the path to an element, which may be a tombstone; undefined if it is not in the tree. O(log n). */
export function pathTo<C extends Content>(state: SequenceState<C>, { id, counter }: Dot): Path<C> | undefined {
  const run = findRun(writerLogOf(state, id).runs, counter)
  const path = pathIn(state.root, null)
  return run && seekElement(path, run, counter - run.start) ? path : undefined
}

/** Like `pathTo`, but also returns undefined for a tombstone. */
export function visiblePathTo<C extends Content>(state: SequenceState<C>, dot: Dot): Path<C> | undefined {
  const path = pathTo(state, dot)
  return path && spanAt(path).isLive ? path : undefined
}

/** Returns true if sizes alone prove that `b` differs from `a`. False proves nothing. */
export function differsInSize<C extends Content>(a: SequenceState<C>, b: SequenceState<C>): boolean {
  if (a.root.visible !== b.root.visible) return true
  return !everyDifferentReplica(b.writerLogs, a.writerLogs, ({ runs, deletes }, ours = emptyWriterLog) => {
    return countRuns(ours.runs) >= countRuns(runs) && lastDot(ours.deletes) >= lastDot(deletes)
  })
}

/** Returns the deleted elements that are not in the tree. */
export function goneOf<C extends Content>({
  pending,
  writerLogs,
}: Pick<SequenceState<C>, 'pending' | 'writerLogs'>): CausalContext {
  if (pending.gone !== null) return pending.gone
  let gone: CollectedDots
  eachReplica(writerLogs, ({ deletes }) => {
    gone = collectDeleted(deletionsOf(deletes), gone)
  })
  return joinContexts(pending.lost, contextOfDots(gone))
}

/** The delta of an insertion. */
export function insertDelta<C extends Content>(piece: Piece<C>): SequenceState<C> {
  if (piece.parentCounter === 0) return rootDelta(piece)
  return makeState<C>(emptyTree(), nothing, pendingPieces([piece]), nothing)
}

/** A child of the root is never pending, so its delta has a tree. */
function rootDelta<C extends Content>({ id, counter, side, content }: Piece<C>): SequenceState<C> {
  const run = makeRun(id, counter, rootRun, 0, side)
  const writerLog: WriterLog = { runs: addRun(emptyRunIndex(), run), deletes: emptyDeleteLog() }
  const root = treeOf(spansOf(run, content as C))
  return makeState<C>(root, { ids: [id], values: [writerLog] }, noPendingPlaced(), nothing)
}

function spansOf<C extends Content>(run: Run, content: C): Span<C>[] {
  const { length } = content
  const spans: Span<C>[] = []
  const most = typeof content === 'string' ? length : spanLengthMax
  for (let from = 0; from < length; from += most) {
    const part = (length <= most ? content : content.slice(from, from + most)) as C
    spans.push(makeSpan(run, from, part.length, true, part))
  }
  return spans
}

/** The delta of deletions of one writer. */
export function deleteDelta<C extends Content>(by: ReplicaId, deletions: readonly Deletion[]): SequenceState<C> {
  const writerLog: WriterLog = { runs: emptyWriterLog.runs, deletes: deleteLogOf(deletions) }
  return makeState<C>(emptyTree(), { ids: [by], values: [writerLog] }, noPending(), nothing)
}

/** The delta that edits children, and deletes the `lost` elements without dots. */
export function patchDelta<C extends Content>(
  patches: readonly Patch[],
  lost: CausalContext = nothing,
): SequenceState<C> {
  if (patches.length + countReplicas(lost) === 0) return bottom
  const pending = makePending<C>(null, [], patches.length === 0 ? null : lost, lost, nothing, patches)
  return makeState<C>(emptyTree(), nothing, pending, nothing)
}
