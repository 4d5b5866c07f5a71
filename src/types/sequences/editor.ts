/**
 * The transient builder of a sequence: local edits by index, and what every change of elements rests on.
 *
 * An editor starts from a state and gives one; in between it is the only thing that changes. With an owner's token it edits
 * the nodes that carry it in place, else it copies each path. Indices count elements that show.
 */
import type { Dot } from '../../core/clock/dot'
import type { ReplicaId } from '../../core/clock/replica-id'
import {
  countReplicas,
  getOf,
  joinReplicaMaps,
  type ReplicaMap,
  replicaMapOf,
  setOf,
} from '../../core/clock/replica-map'
import { type DeleteLog, type Deletion, deletionOf, pushDeletion } from './delete-log'
import { hangsOn, left, makeRun, type Run, right, rootRun, type Side } from './run'
import { addRun, findRun, type RunIndex } from './run-index'
import { type Content, continues, joined, makeSpan, partOf, type Span } from './span'
import {
  isEmptyTree,
  nextSpan,
  type Path,
  pathIn,
  seekElement,
  seekGap,
  seekIndex,
  seekStart,
  spanAfter,
  spanAt,
  spanBefore,
  splice,
  treeOf,
} from './span-tree'
import {
  goneOf,
  makePending,
  makePiece,
  noPending,
  noPendingPlaced,
  noWriterLog,
  type Pending,
  type Piece,
  type SequenceState,
  settledState,
  type WriterLog,
} from './state'

/** A state in progress. */
export interface Editor<C extends Content> {
  readonly start: SequenceState<C>
  readonly path: Path<C>
  writerLogs: ReplicaMap<WriterLog>
  /** Logs that were written to and are not yet in `writerLogs`, when there are several: setting one copies all. */
  written: Map<ReplicaId, WriterLog> | null
  /** The log that is being written to, not yet in `writerLogs`. */
  id: ReplicaId | null
  writerLog: WriterLog
  runs: RunIndex
  deletes: DeleteLog
  pending: Pending<C>
  floor: SequenceState<C>['floor']
}

/** An editor of a state. */
export function edit<C extends Content>(state: SequenceState<C>, owner: object | null): Editor<C> {
  const writerLog = noWriterLog()
  return {
    start: state,
    path: pathIn(state.root, owner),
    writerLogs: state.writerLogs,
    written: null,
    id: null,
    writerLog,
    runs: writerLog.runs,
    deletes: writerLog.deletes,
    pending: state.pending,
    floor: state.floor,
  }
}

/** The state as edited; the one from the start when nothing was. */
export function finish<C extends Content>(editor: Editor<C>): SequenceState<C> {
  flush(editor)
  const { start, path, writerLogs, pending, floor } = editor
  if (path.root === start.root && writerLogs === start.writerLogs && pending === start.pending && floor === start.floor)
    return start
  return settledState(path.root, writerLogs, pending, floor, start.revivals)
}

/** Makes the log of a writer the current one. */
export function openWriterLog<C extends Content>(editor: Editor<C>, id: ReplicaId): void {
  if (editor.id === id) return
  const { id: last, writerLog, runs, deletes } = editor
  if (last !== null && (runs !== writerLog.runs || deletes !== writerLog.deletes)) {
    editor.written ??= new Map()
    editor.written.set(last, { runs, deletes })
  }
  editor.id = id
  editor.writerLog = lineOf(editor, id)
  editor.runs = editor.writerLog.runs
  editor.deletes = editor.writerLog.deletes
}

function lineOf<C extends Content>({ written, writerLogs }: Editor<C>, id: ReplicaId): WriterLog {
  return written?.get(id) ?? getOf(writerLogs, id) ?? noWriterLog()
}

/** Puts all logs that were written to back among the others. */
export function flush<C extends Content>(editor: Editor<C>): void {
  const { id, writerLog, runs, deletes, written } = editor
  if (written !== null) {
    editor.written = null
    editor.writerLogs = joinReplicaMaps(editor.writerLogs, replicaMapOf(written), (_, next) => next)
  }
  if (id === null || (runs === writerLog.runs && deletes === writerLog.deletes)) return
  editor.writerLog = { runs, deletes }
  editor.writerLogs = setOf(editor.writerLogs, id, editor.writerLog)
}

/** The runs of a writer, those that are being added included. */
export function runsOf<C extends Content>(editor: Editor<C>, id: ReplicaId): RunIndex {
  return editor.id === id ? editor.runs : lineOf(editor, id).runs
}

/**
 * Inserts elements of `id`, with dots from `counter` on, so that the first gets an index. O(log n).
 *
 * They go behind the tombstones at that index, so that an undo brings deleted elements back in front of what replaced them.
 * Returns the piece that tells others the parent and the side.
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
  return (seekGap(editor.path, index) ? insertBehind : insertAtStart)(editor, id, counter, content)
}

/** Inserts in front of all elements, tombstones included. */
export function insertAtStart<C extends Content>(
  editor: Editor<C>,
  id: ReplicaId,
  counter: number,
  content: C,
): Piece<C> {
  const { path } = editor
  if (isEmptyTree(path.root)) return insertFirst(editor, id, counter, content)
  seekStart(path)
  const next = spanAt(path)
  return insertHanging(editor, id, counter, content, next.run, next.offset, left, 0)
}

/**
 * Inserts behind the element at which the path points, whether that shows or not. That element is the parent unless something
 * hangs right of it already; then the next element is.
 */
export function insertBehind<C extends Content>(
  editor: Editor<C>,
  id: ReplicaId,
  counter: number,
  content: C,
): Piece<C> {
  const { path } = editor
  const span = spanAt(path)
  const cut = path.within + 1
  let parent = span.run
  let offset = span.offset + path.within
  let side = right
  const next = cut < span.length ? undefined : nextSpan(path)
  if (cut < span.length) {
    // The next element of the chain hangs right of it.
    offset++
    side = left
  } else if (next !== undefined && hangsOn(parent, offset, right, next.run, next.offset)) {
    parent = next.run
    offset = next.offset
    side = left
  }
  return insertHanging(editor, id, counter, content, parent, offset, side, cut)
}

function insertFirst<C extends Content>(editor: Editor<C>, id: ReplicaId, counter: number, content: C): Piece<C> {
  const run = makeRun(id, counter, rootRun, 0, right)
  const { pieces, gone, lost, dropped, patches } = editor.pending
  if (gone === null) {
    flush(editor)
    const isNothing = editor.pending === noPending() && countReplicas(editor.writerLogs) === 0
    editor.pending = isNothing ? noPendingPlaced() : makePending(null, pieces, goneOf(editor), lost, dropped, patches)
  }
  addNewRun(editor, run)
  editor.path.root = treeOf([makeSpan(run, 0, content.length, true, content)])
  return makePiece(id, counter, content.length, rootRun.id, 0, right, content)
}

/** Inserts children of an element, as a new run or as the rest of its run. They stand `cut` elements behind the start of the span at the path. */
function insertHanging<C extends Content>(
  editor: Editor<C>,
  id: ReplicaId,
  counter: number,
  content: C,
  parent: Run,
  parentOffset: number,
  side: Side,
  cut: number,
): Piece<C> {
  const { length } = content
  const parentCounter = parent.start + parentOffset
  const isChain = side === right && parent.id === id && parentCounter === counter - 1
  const run = isChain ? parent : makeRun(id, counter, parent, parentOffset, side)
  if (!isChain) addNewRun(editor, run)
  putSpan(editor.path, makeSpan(run, counter - run.start, length, true, content), cut)
  return makePiece(id, counter, length, parent.id, parentCounter, side, content)
}

/** Enters a run in the log of its writer. */
export function addNewRun<C extends Content>(editor: Editor<C>, run: Run): void {
  openWriterLog(editor, run.id)
  editor.runs = addRun(editor.runs, run)
}

/** Puts a span `cut` elements behind the start of the span at the path, which is cut in two if need be. */
export function putSpan<C extends Content>(path: Path<C>, fresh: Span<C>, cut: number): void {
  const span = spanAt(path)
  const at = path.at[path.depth] as number
  const gained = fresh.isLive ? fresh.length : 0
  const isJoined = cut === span.length && continues(span, fresh)
  if (cut > 0 && cut < span.length)
    splice(path, at, 1, partOf(span, 0, cut), fresh, partOf(span, cut, span.length), gained)
  else
    splice(
      path,
      cut === 0 || isJoined ? at : at + 1,
      Number(isJoined),
      isJoined ? joined(span, fresh) : fresh,
      null,
      null,
      gained,
    )
}

/**
 * Deletes `count` elements from an index on; each range of one run takes the next dot of `id`, which `dots` gives. Gives
 * the deletions.
 */
export function deleteAt<C extends Content>(
  editor: Editor<C>,
  id: ReplicaId,
  index: number,
  count: number,
  dots: { take(): number },
): Deletion[] {
  const { path } = editor
  const deletions: Deletion[] = []
  for (let rest = count; rest > 0; ) {
    seekIndex(path, index)
    const span = spanAt(path)
    const length = Math.min(rest, span.length - path.within)
    const from = span.run.start + span.offset + path.within
    deletions.push(deleteDots(editor, id, dots.take(), span.run.id, from, length))
    rest -= length
  }
  return deletions
}

/** Deletes `length` elements that show from the one at which the path points on, all in its span, by one dot. */
function deleteDots<C extends Content>(
  editor: Editor<C>,
  by: ReplicaId,
  counter: number,
  id: ReplicaId,
  from: number,
  length: number,
): Deletion {
  const deletion = deletionOf(counter, id, from, length)
  markDeleted(editor.path, editor.path.within, length, true)
  openWriterLog(editor, by)
  editor.deletes = pushDeletion(editor.deletes, deletion)
  return deletion
}

/** Makes elements of the span at the path, which show, tombstones. */
export function markDeleted<C extends Content>(path: Path<C>, from: number, length: number, keeps: boolean): void {
  const { content } = spanAt(path)
  replacePart(path, from, length, false, keeps && content !== null ? (content.slice(from, from + length) as C) : null)
}

/** Sets whether elements of the span at the path show and what they hold. They merge with neighbours where they go on. */
export function replacePart<C extends Content>(
  path: Path<C>,
  from: number,
  length: number,
  isLive: boolean,
  content: C | null,
): void {
  const span = spanAt(path)
  let at = path.at[path.depth] as number
  const to = from + length
  let part = makeSpan(span.run, span.offset + from, length, isLive, content)
  const before = from > 0 ? partOf(span, 0, from) : null
  const after = to < span.length ? partOf(span, to, span.length) : null
  let drop = 1
  const previous = before === null ? spanBefore(path) : undefined
  if (previous !== undefined && continues(previous, part)) {
    part = joined(previous, part)
    at--
    drop++
  }
  const next = after === null ? spanAfter(path) : undefined
  if (next !== undefined && continues(part, next)) {
    part = joined(part, next)
    drop++
  }
  const gained = (isLive ? length : 0) - (span.isLive ? length : 0)
  if (before === null) splice(path, at, drop, part, after, null, gained)
  else splice(path, at, drop, before, part, after, gained)
}

/** Whether an element is placed; the editor's path then points at it. */
export function isFound<C extends Content>(editor: Editor<C>, { id, counter }: Dot): boolean {
  const run = findRun(runsOf(editor, id), counter)
  return run !== undefined && seekElement(editor.path, run, counter - run.start)
}
