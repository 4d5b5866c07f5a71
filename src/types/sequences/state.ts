/**
 * What a sequence remembers, as a value: the elements in order, who wrote what, and what waits.
 *
 * Placed elements are spans of a tree. A piece whose parent has not arrived is pending, as are deletions of elements that
 * have not arrived; a delta of an edit is nothing but pending parts. Whatever can be placed is placed, so a state is a function
 * of the changes seen, deltas among them.
 */

import {
  type CausalContext,
  type CollectedDots,
  collectDot,
  contextOfDots,
  joinContexts,
  type Runs,
} from '../../core/clock/causal-context'
import type { ReplicaId } from '../../core/clock/replica-id'
import {
  countReplicas,
  eachReplica,
  emptyReplicaMap,
  everyDifferentReplica,
  type ReplicaMap,
} from '../../core/clock/replica-map'
import type { VersionVector } from '../../core/clock/version-vector'
import { type DeleteLog, type Deletion, deleteLogOf, deletionsOf, emptyDeleteLog, lastDot } from './delete-log'
import type { Revivals } from './revival'
import { makeRun, type Run, rootRun, type Side } from './run'
import { addRun, countRuns, emptyRunIndex, type RunIndex } from './run-index'
import { type Content, makeSpan, type Span, spanLengthMax } from './span'
import { emptyTree, type Node, treeOf } from './span-tree'

/** What one writer did here: the runs of its elements that are placed, and its deletions. */
export interface WriterLog {
  readonly runs: RunIndex
  readonly deletes: DeleteLog
}

/** Elements of one writer with consecutive dots, each the right child of the one before, and where the first hangs. */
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

/** A delta of what one element holds, for elements that have not arrived; only where elements hold replicated data. */
export interface Patch {
  readonly id: ReplicaId
  readonly counter: number
  readonly delta: unknown
}

/** What has no place yet. */
export interface Pending<C> {
  /** The token of whoever may still add pieces in place. */
  readonly owner: object | null
  /** Ascending by dot; none goes on where another ends. */
  readonly pieces: readonly Piece<C>[]
  /** Deleted elements that are not placed; null where nothing is placed, and it is all that deletions and `lost` name. */
  readonly gone: ReplicaMap<Runs> | null
  /** Those of them that are deleted without a dot that says so, or up to the floor: what they held is not kept. */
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
  /** Deletions up to these dots are not told one by one any more, and what they deleted is dropped. */
  readonly floor: VersionVector
  /** Which deletions were undone, for placed and other elements alike. */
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

class PieceRecord<C> implements Piece<C> {
  constructor(
    readonly id: ReplicaId,
    readonly counter: number,
    readonly length: number,
    readonly parentId: ReplicaId,
    readonly parentCounter: number,
    readonly side: Side,
    readonly content: C | null,
  ) {}
}

class PendingRecord<C> implements Pending<C> {
  constructor(
    readonly owner: object | null,
    readonly pieces: readonly Piece<C>[],
    readonly gone: ReplicaMap<Runs> | null,
    readonly lost: ReplicaMap<Runs>,
    readonly dropped: ReplicaMap<Runs>,
    readonly patches: readonly Patch[],
  ) {}
}

/** Makes pending parts; all are made here. The one object for nothing where there is nothing. */
export function makePending<C>(
  owner: object | null,
  pieces: readonly Piece<C>[],
  gone: ReplicaMap<Runs> | null,
  lost: ReplicaMap<Runs>,
  dropped: ReplicaMap<Runs>,
  patches: readonly Patch[],
): Pending<C> {
  return new PendingRecord(owner, pieces, gone, lost, dropped, patches)
}

/** Nothing pending, in a sequence that is not empty. */
export function noPendingPlaced<C>(): Pending<C> {
  return nothingPlaced
}

/** Pending pieces and nothing else. */
export function pendingPieces<C>(pieces: readonly Piece<C>[]): Pending<C> {
  return new PendingRecord<C>(null, pieces, null, nothing, nothing, [])
}

/** Makes a state; all are made here. */
export function makeState<C extends Content>(
  root: Node<C>,
  writerLogs: ReplicaMap<WriterLog>,
  pending: Pending<C>,
  floor: VersionVector,
  revivals: Revivals<C> = noRevivals,
): SequenceState<C> {
  return new StateRecord(root, writerLogs, pending, floor, revivals)
}

/** Makes a piece; all are made here. */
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

const emptyWriterLog: WriterLog = /* @__PURE__ */ Object.freeze({ runs: emptyRunIndex(), deletes: emptyDeleteLog() })
const nothing = /* @__PURE__ */ emptyReplicaMap<never>()
const nothingPending: Pending<never> = /* @__PURE__ */ new PendingRecord<never>(null, [], null, nothing, nothing, [])
const nothingPlaced: Pending<never> = /* @__PURE__ */ new PendingRecord<never>(null, [], nothing, nothing, nothing, [])
const bottom: SequenceState<never> = /* @__PURE__ */ makeState<never>(emptyTree(), nothing, nothingPending, nothing)

/** The log of a writer that did nothing. */
export function noWriterLog(): WriterLog {
  return emptyWriterLog
}

/** Nothing pending. */
export function noPending<C>(): Pending<C> {
  return nothingPending
}

/** The state of who has seen nothing, one object for all. */
export function emptyState<C extends Content>(): SequenceState<C> {
  return bottom
}

/** The state, or the one empty one. */
export function settledState<C extends Content>(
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

/** Whether the second of two states has something that the first has not, as far as a look at their sizes tells. */
export function isPlainlyOther<C extends Content>(a: SequenceState<C>, b: SequenceState<C>): boolean {
  if (a.root.visible !== b.root.visible) return true
  return !everyDifferentReplica(b.writerLogs, a.writerLogs, ({ runs, deletes }, ours = emptyWriterLog) => {
    return countRuns(ours.runs) >= countRuns(runs) && lastDot(ours.deletes) >= lastDot(deletes)
  })
}

/** The elements that a state's deletions name and that are not placed in it. */
export function goneOf<C extends Content>({
  pending,
  writerLogs,
}: Pick<SequenceState<C>, 'pending' | 'writerLogs'>): CausalContext {
  if (pending.gone !== null) return pending.gone
  let gone: CollectedDots
  eachReplica(writerLogs, ({ deletes }) => {
    for (const { id, from, length } of deletionsOf(deletes)) gone = collectDot(gone, id, from, from + length - 1)
  })
  return joinContexts(pending.lost, contextOfDots(gone))
}

// The deltas of local edits: pending parts only.

/** The delta of an insertion. */
export function insertDelta<C extends Content>(piece: Piece<C>): SequenceState<C> {
  if (piece.parentCounter === 0) return rootDelta(piece)
  return makeState<C>(emptyTree(), nothing, pendingPieces([piece]), nothing)
}

/** What hangs on the root has its place everywhere. */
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
  const [only] = deletions as readonly [Deletion]
  const deletes = deletions.length === 1 ? { closed: emptyDeleteLog().closed, last: only } : deleteLogOf(deletions)
  const writerLog: WriterLog = { runs: noWriterLog().runs, deletes }
  return makeState<C>(emptyTree(), { ids: [by], values: [writerLog] }, noPending(), nothing)
}
