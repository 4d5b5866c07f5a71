/**
 * The transient builder of a sequence state: edits by index, and the primitives that joins use.
 *
 * `edit` opens a state and `finish` returns the next one. Nodes that carry the owner token are changed in place; all
 * other nodes are copied. Indices count visible elements.
 *
 * A *dot* is the id of an element or a write: its writer and a counter. A *run* is a series of elements that one writer
 * inserted one after another. A *span* is a stretch of consecutively inserted elements, all visible or all deleted.
 */

import type { Dot } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import { countReplicas, joinReplicaMaps, type ReplicaMap, replicaMapOf, setOf } from '../../clocks/replica-map'
import type { Scope } from '../contract'
import { type DeleteLog, type Deletion, deletionOf, pushDeletion } from './delete-log'
import { isInSubtree, left, makeRun, type Run, right, rootRun } from './run'
import { addRun, findRun } from './run-index'
import { type Content, continues, joined, makeSpan, partOf, type Span } from './span'
import {
  isEmptyTree,
  type Node,
  nextSpan,
  type Path,
  pathIn,
  seekBefore,
  seekElement,
  seekGap,
  seekIndex,
  spanAt,
  splice,
  treeOf,
} from './span-tree'
import {
  goneOf,
  insertDelta,
  makePending,
  noPending,
  noPendingPlaced,
  noWriterLog,
  type Pending,
  type Piece,
  pieceOf,
  type SequenceState,
  stateOrEmpty,
  type WriterLog,
  writerLogOf,
} from './state'

/** A state in progress. */
export interface Editor<C extends Content> {
  readonly start: SequenceState<C>
  readonly path: Path<C>
  writerLogs: ReplicaMap<WriterLog>
  /** Changed logs that are not yet in `writerLogs`. They are batched, because each update copies that map. */
  written: Map<ReplicaId, WriterLog> | null
  /** The writer whose log was changed last, and that log. Most edits change only one, and need no `written`. */
  id: ReplicaId | null
  log: WriterLog
  pending: Pending<C>
  floor: SequenceState<C>['floor']
}

export function edit<C extends Content>(state: SequenceState<C>, owner: object | null): Editor<C> {
  return {
    start: state,
    path: pathIn(state.root, owner),
    writerLogs: state.writerLogs,
    written: null,
    id: null,
    log: noWriterLog(),
    pending: state.pending,
    floor: state.floor,
  }
}

/** Returns the edited state, or the original object if nothing changed. */
export function finish<C extends Content>(editor: Editor<C>): SequenceState<C> {
  flush(editor)
  const { start, path, writerLogs, pending, floor } = editor
  if (path.root === start.root && writerLogs === start.writerLogs && pending === start.pending && floor === start.floor)
    return start
  return stateOrEmpty(path.root, writerLogs, pending, floor, start.revivals)
}

/** Returns the log of a writer, including unflushed changes. */
export function logIn<C extends Content>(editor: Editor<C>, id: ReplicaId): WriterLog {
  return editor.id === id ? editor.log : (editor.written?.get(id) ?? writerLogOf(editor, id))
}

function setLog<C extends Content>(editor: Editor<C>, id: ReplicaId, log: WriterLog): void {
  if (editor.id !== null && editor.id !== id) {
    editor.written ??= new Map()
    editor.written.set(editor.id, editor.log)
  }
  editor.id = id
  editor.log = log
}

/** Replaces the delete log of a writer with `update(log, argument)`. */
export function updateDeletes<C extends Content, Argument>(
  editor: Editor<C>,
  id: ReplicaId,
  update: (log: DeleteLog, argument: Argument) => DeleteLog,
  argument: Argument,
): void {
  const log = logIn(editor, id)
  const deletes = update(log.deletes, argument)
  if (deletes !== log.deletes) setLog(editor, id, { runs: log.runs, deletes })
}

/** Stores all changed logs in `writerLogs`. */
export function flush<C extends Content>(editor: Editor<C>): void {
  const { id, log, written } = editor
  if (written !== null) editor.writerLogs = joinReplicaMaps(editor.writerLogs, replicaMapOf(written), (_, next) => next)
  if (id !== null) editor.writerLogs = setOf(editor.writerLogs, id, log)
  editor.id = editor.written = null
}

/** Replaces some of the editor's pending parts. */
export function withPending<C extends Content>(editor: Editor<C>, parts: Partial<Pending<C>>): void {
  const { byParent, pieces, gone, lost, dropped, patches } = { ...editor.pending, ...parts }
  editor.pending = makePending(byParent, pieces, gone, lost, dropped, patches)
}

/**
 * Inserts elements at an index, with consecutive dots from `counter`. Returns the insertion for the delta. O(log n).
 *
 * They go after the tombstones at that index, so that an undo restores deleted elements before their replacement.
 *
 * @param index at most the number of elements that show.
 */
export function insertAt<C extends Content>(
  editor: Editor<C>,
  id: ReplicaId,
  counter: number,
  index: number,
  content: C,
): Piece<C> {
  return (seekGap(editor.path, index) ? insertAfterPath : insertAtStart)(editor, id, counter, content)
}

/** Inserts in front of all elements, tombstones included. */
export function insertAtStart<C extends Content>(
  editor: Editor<C>,
  id: ReplicaId,
  counter: number,
  content: C,
): Piece<C> {
  if (isEmptyTree(editor.path.root)) return insertFirst(editor, id, counter, content)
  // Nothing precedes the root, so this finds the first span.
  seekBefore(editor.path, rootRun, 0, 0)
  editor.path.within = -1
  return insertAfterPath(editor, id, counter, content)
}

/** Inserts after the element that the path points at, which may be a tombstone. */
export function insertAfterPath<C extends Content>(
  editor: Editor<C>,
  id: ReplicaId,
  counter: number,
  content: C,
): Piece<C> {
  const span = spanAfterPath(editor.path, id, counter, content)
  if (span.offset === 0) addNewRun(editor, span.run)
  putSpan(editor.path, span, editor.path.within + 1)
  return pieceOf(span)
}

/**
 * Creates the span for an insertion after the path's element. By Fugue's rule, it becomes that element's right child if
 * there is none yet, and otherwise the next element's left child. It extends the parent's run if it can.
 */
export function spanAfterPath<C extends Content>(path: Path<C>, id: ReplicaId, counter: number, content: C): Span<C> {
  const span = spanAt(path)
  let parent = span.run
  // Inside a span, the next element is always a right child.
  let offset = span.offset + path.within + 1
  let side = left
  if (path.within + 1 === span.length) {
    const next = nextSpan(path)
    if (next !== undefined && isInSubtree(parent, offset - 1, right, next.run, next.offset)) {
      parent = next.run
      offset = next.offset
    } else {
      offset--
      side = right
    }
  }
  const isChain = side === right && parent.id === id && parent.start + offset === counter - 1
  const run = isChain ? parent : makeRun(id, counter, parent, offset, side)
  return makeSpan(run, counter - run.start, content.length, true, content)
}

function insertFirst<C extends Content>(editor: Editor<C>, id: ReplicaId, counter: number, content: C): Piece<C> {
  const run = makeRun(id, counter, rootRun, 0, right)
  if (editor.pending.gone === null) {
    flush(editor)
    const isNothing = editor.pending === noPending() && countReplicas(editor.writerLogs) === 0
    if (isNothing) editor.pending = noPendingPlaced()
    else withPending(editor, { byParent: null, gone: goneOf(editor) })
  }
  addNewRun(editor, run)
  const span = makeSpan(run, 0, content.length, true, content)
  editor.path.root = treeOf([span])
  return pieceOf(span)
}

export function addNewRun<C extends Content>(editor: Editor<C>, run: Run): void {
  const { runs, deletes } = logIn(editor, run.id)
  setLog(editor, run.id, { runs: addRun(runs, run), deletes })
}

/** Replaces the elements `from … to - 1` of the path's span with `fresh`, merging it with adjacent spans. */
export function putSpan<C extends Content>(path: Path<C>, fresh: Span<C>, from: number, to: number = from): void {
  const { spans } = path.nodes[path.depth] as Node<C>
  let start = path.at[path.depth] as number
  let end = start + 1
  const span = spans[start] as Span<C>
  let before = from > 0 ? partOf(span, 0, from) : start > 0 ? (spans[--start] as Span<C>) : null
  let after = to < span.length ? partOf(span, to, span.length) : end < spans.length ? (spans[end++] as Span<C>) : null
  let middle = fresh
  if (before !== null && continues(before, middle)) {
    middle = joined(before, middle)
    before = null
  }
  if (after !== null && continues(middle, after)) {
    middle = joined(middle, after)
    after = null
  }
  const gained = (fresh.isLive ? fresh.length : 0) - (span.isLive ? to - from : 0)
  if (before === null) splice(path, start, end - start, middle, after, null, gained)
  else splice(path, start, end - start, before, middle, after, gained)
}

/** Returns true if the next span continues the path's visible span. Such cuts differ between equal states. */
export function isCutAfter<C>(path: Path<C>): boolean {
  const { run, offset, length } = spanAt(path)
  const next = nextSpan(path)
  return next?.run === run && next.isLive && next.offset === offset + length
}

/** Deletes `count` elements at an index, and returns the deletions. Adjacent elements of one run share a dot. */
export function deleteAt<C extends Content>(
  editor: Editor<C>,
  id: ReplicaId,
  index: number,
  count: number,
  dots: { take(): number },
): Deletion[] {
  const { path } = editor
  const deletions: Deletion[] = []
  let gathered = 0
  for (let rest = count; rest > 0; ) {
    seekIndex(path, index)
    const span = spanAt(path)
    const length = Math.min(rest, span.length - path.within)
    const from = span.run.start + span.offset + path.within - gathered
    rest -= length
    gathered += length
    const goesOn = rest > 0 && isCutAfter(path)
    markDeleted(path, path.within, length, true)
    if (goesOn) continue
    const deletion = deletionOf(dots.take(), span.run.id, from, gathered)
    updateDeletes(editor, id, pushDeletion, deletion)
    deletions.push(deletion)
    gathered = 0
  }
  return deletions
}

/** Turns visible elements of the path's span into tombstones, which keep their content if `keepsContent` is set. */
export function markDeleted<C extends Content>(
  path: Path<C>,
  from: number,
  length: number,
  keepsContent: boolean,
): void {
  const { content } = spanAt(path)
  replacePart(
    path,
    from,
    length,
    false,
    keepsContent && content !== null ? (content.slice(from, from + length) as C) : null,
  )
}

/** Sets the visibility and the content of a part of the path's span. */
export function replacePart<C extends Content>(
  path: Path<C>,
  from: number,
  length: number,
  isLive: boolean,
  content: C | null,
): void {
  const { run, offset } = spanAt(path)
  putSpan(path, makeSpan(run, offset + from, length, isLive, content), from, from + length)
}

/** Points the editor's path at an element. Returns false if it is not in the tree. */
export function seekDot<C extends Content>(editor: Editor<C>, { id, counter }: Dot): boolean {
  const run = findRun(logIn(editor, id).runs, counter)
  return run !== undefined && seekElement(editor.path, run, counter - run.start)
}

/** Inserts directly after an element, before any tombstones there. Without that element, inserts at the start. */
export function insertAfterDot<C extends Content>(
  editor: Editor<C>,
  after: Dot | undefined,
  id: ReplicaId,
  counter: number,
  content: C,
): Piece<C> {
  return (after && seekDot(editor, after) ? insertAfterPath : insertAtStart)(editor, id, counter, content)
}

/** Like `insertAfterDot`, but as part of a local change, which also emits the delta. */
export function emitInsertion<C extends Content>(
  scope: Scope<SequenceState<C>>,
  after: Dot | undefined,
  content: C,
): Piece<C> {
  const editor = edit(scope.peek(), scope.owner())
  const piece = insertAfterDot(editor, after, scope.writer, scope.take(content.length), content)
  scope.emit(insertDelta(piece), finish(editor))
  return piece
}
