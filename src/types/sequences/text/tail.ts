/**
 * The tail of a text: the last edit of one writer, kept beside the tree.
 *
 * Most edits continue the one before: they type the next character, or delete the next one in the same direction. Such
 * an edit only extends the tail, with no search and no copied path. Any other edit folds the tail into the tree, and
 * starts a new one.
 *
 * A *dot* is the id of an element or a write: its writer and a counter. A *span* is a stretch of consecutively inserted
 * elements, all visible or all deleted.
 */

import type { ReplicaId } from '../../../clocks/replica-id'
import { setOf } from '../../../clocks/replica-map'
import { heapPart } from '../../../core/base/heap-size'
import { withPrototype } from '../../../core/base/objects'
import { addDeletion, append, type Deletion, deletionOf, grow } from '../delete-log'
import { edit, finish, insertAtStart, isCutAfter, markDeleted, putSpan, spanAfterPath } from '../editor'
import { right } from '../run'
import { addRun } from '../run-index'
import { makeSpan, type Span } from '../span'
import { isEmptyTree, type Node, type Path, pathAt, pathIn, seekIndex, spanAt, stepBack } from '../span-tree'
import { insertDelta, makePiece, makeState, type Piece, pieceOf, type SequenceState, writerLogOf } from '../state'
import { relinked } from '../write'
import { builtState, type EditDelta, editDelta, type LazyState, lazyParts } from './edit-delta'
import { wholeUnits } from './pairs'
import { wasRead } from './text-value'
import { isSurrogate } from './unicode'

type State = SequenceState<string>

/** A text with a tail of either typed or deleted characters. */
export interface Tail extends LazyState {
  /** The state without the tail. It has no tail itself. */
  readonly base: State
  readonly writer: ReplicaId
  /** The dot of the edit that would continue the tail. */
  readonly next: number
  /** The index after the typed text, or of the deleted text. */
  readonly cursor: number
  /** The span that was typed first, or the visible span of `base` that holds the deleted characters. */
  readonly span: Span<string>
  /** All that was typed. Its last character has no right child, and no tombstone follows it. */
  readonly typed: string
  readonly deleted: Deletion | undefined
  /** Returns the state after an edit, or undefined if the edit does not continue the tail. */
  extended(edit: EditDelta): Tail | undefined
}

const TailRecord = /* @__PURE__ */ withPrototype(
  class TailRecord {
    /**
     * Points into `base`, at the element before the typed text or at the span of the deleted text. Null once that is
     * folded.
     */
    #path: Path<string> | null
    #folded: State | null

    constructor(
      path: Path<string>,
      readonly base: State,
      readonly writer: ReplicaId,
      readonly next: number,
      readonly cursor: number,
      readonly span: Span<string>,
      readonly typed: string,
      readonly deleted?: Deletion,
    ) {
      this.#path = path
      this.#folded = null
    }

    extended({ writer, deletions, piece }: EditDelta): TailRecord | undefined {
      const { base, next, cursor, span, deleted } = this
      const path = this.#path
      // A folded tail ends: a text that is read after each keystroke would otherwise fold all of it again each time.
      if (path === null || writer !== this.writer) return undefined
      if (piece !== undefined) {
        const { counter, length } = piece
        const follows = piece.parentCounter === counter - 1 && piece.parentId === writer && piece.side === right
        if (!follows || counter !== next || deletions.length > 0 || deleted !== undefined) return undefined
        return new TailRecord(path, base, writer, next + length, cursor + length, span, this.typed + piece.content)
      }
      const deletion = deletions[0] as Deletion
      const grown = deleted && deletions.length === 1 && deletion.length === 1 && grow(deleted, deletion)
      const within = deletion.from - span.run.start - span.offset
      if (!grown || within < 0 || within >= span.length || isSurrogate((span.content as string).charCodeAt(within)))
        return undefined
      return new TailRecord(path, base, writer, next + 1, grown.step > 0 ? cursor : cursor - 1, span, '', grown)
    }

    built(): State {
      const path = this.#path
      if (path === null) return this.#folded as State
      const { base, writer, span, typed, deleted } = this
      const { run, offset } = span
      let { runs, deletes } = writerLogOf(base, writer)
      const start = deleted === undefined ? path.within + 1 : deleted.from - run.start - offset
      // A deletion can start in earlier spans, which are tombstones already.
      const from = Math.max(start, 0)
      const to = start + (deleted?.length ?? 0)
      if (deleted !== undefined) deletes = addDeletion(deletes, deleted)
      else if (offset === 0) runs = addRun(runs, run)
      // `charCodeAt` makes the engine flatten the rope of keystrokes, which takes 32 bytes for each.
      const content = typed && typed.charCodeAt(0) >= 0 ? typed : (span.content as string).slice(from, to)
      putSpan(path, makeSpan(run, typed ? offset : offset + from, content.length, typed !== '', content), from, to)
      const writerLogs = setOf(base.writerLogs, writer, { runs, deletes })
      this.#path = null
      this.#folded = makeState(path.root, writerLogs, base.pending, base.floor, base.revivals)
      return this.#folded
    }

    get [heapPart](): State {
      return this.built()
    }
  },
  lazyParts,
) as unknown as new (
  path: Path<string>,
  base: State,
  writer: ReplicaId,
  next: number,
  cursor: number,
  span: Span<string>,
  typed: string,
  deleted?: Deletion,
) => Tail

const noDeletions: readonly Deletion[] = []

/** Returns true for a text with a tail, and for a copy of it. */
export function isTail(state: State): state is Tail {
  return (state as Tail).base !== undefined
}

/** Returns the number of visible characters, without folding. */
export function lengthOf(state: State): number {
  return isTail(state)
    ? state.base.root.visible + state.typed.length - (state.deleted?.length ?? 0)
    : state.root.visible
}

/** Folds the tail of a copy, which has lost its prototype and its path. */
export function withoutCopiedTail(copy: State): State {
  if (!isTail(copy)) return copy
  const { writer, next, cursor, typed, deleted } = copy
  const base = relinked(copy.base)
  if (!deleted) return builtState(editTree(base, writer, next - typed.length, cursor - typed.length, 0, typed).state)
  const path = pathAt(base.root, cursor)
  return new TailRecord(path, base, writer, next, cursor, spanAt(path), typed, deleted).built()
}

/** Returns the delta of an edit at the cursor of a tail. It is right only if `extended` accepts it. */
export function editAtCursor(
  { cursor, deleted }: Tail,
  writer: ReplicaId,
  counter: number,
  index: number,
  count: number,
  text: string,
): EditDelta | undefined {
  if (count === 0 && index === cursor)
    return editDelta(writer, noDeletions, makePiece(writer, counter, text.length, writer, counter - 1, right, text))
  if (count !== 1 || text !== '' || deleted === undefined || (index !== cursor && index !== cursor - 1))
    return undefined
  const { id, from, length } = deleted
  return editDelta(writer, [deletionOf(counter, id, from + (index < cursor ? -1 : length), 1)])
}

/** The result of an edit in the tree. */
export interface Edited {
  readonly state: State
  readonly delta: State
  /** The first dot that the edit has not used. */
  readonly next: number
}

/**
 * Replaces `count` characters with `text`, using dots from `counter` on. The range grows to whole surrogate pairs.
 *
 * Each span that is deleted, and then the text, becomes a tail, which the next round folds.
 */
export function editTree(
  start: State,
  writer: ReplicaId,
  counter: number,
  index: number,
  count: number,
  text: string,
): Edited {
  let state = start
  let deletions = noDeletions as Deletion[]
  let piece: Piece<string> | undefined
  let next = counter
  // The characters that are marked as deleted, and will share the dot of the next span.
  let gathered = 0
  for (let rest = count; rest > 0 || text !== ''; ) {
    const base = builtState(state)
    if (isEmptyTree(base.root)) return firstEdit(base, writer, counter, text)
    const path = pathIn(base.root, null)
    const isInside = index < base.root.visible
    let length = 0
    if (isInside) {
      seekIndex(path, index)
      const content = spanAt(path).content as string
      length = Math.min(rest, content.length - path.within)
      const isNearPair =
        isSurrogate(content.charCodeAt(path.within)) ||
        (length > 1 && isSurrogate(content.charCodeAt(path.within + length - 1)))
      const whole = isNearPair ? wholeUnits(start, index, index + count) : undefined
      if (whole !== undefined && (whole.from < index || whole.to > index + count))
        return editTree(start, writer, counter, whole.from, count && whole.to - whole.from, text)
    }
    if (rest === 0) {
      stepBack(path, isInside)
      const span = spanAfterPath(path, writer, next, text)
      next += text.length
      state = new TailRecord(path, base, writer, next, index + text.length, span, text)
      piece = pieceOf(span)
      break
    }
    const span = spanAt(path)
    rest -= length
    if (rest > 0 && isCutAfter(path)) {
      markDeleted(path, path.within, length, true)
      state = makeState(path.root, base.writerLogs, base.pending, base.floor, base.revivals)
      gathered += length
      continue
    }
    const from = span.run.start + span.offset + path.within
    const deletion = deletionOf(next++, span.run.id, from - gathered, gathered + length)
    if (deletions === noDeletions) deletions = [deletion]
    else append(deletions, deletion)
    state = new TailRecord(path, base, writer, next, index, span, '', deletion)
    // A tail's length is right only if its deletion is within its span.
    if (gathered > 0) state = builtState(state)
    gathered = 0
  }
  if (!gainsByTail(builtState(start).root)) state = builtState(state)
  return { state, delta: editDelta(writer, deletions, piece), next }
}

/**
 * A tail keeps the tree before it alive, also once it is folded. That would add half to a short text, and double the
 * string of a text of one span. A text that is being read gains nothing, since each read folds its tail.
 */
function gainsByTail(root: Node<string>): boolean {
  return root.visible > 255 && root.spans.length !== 1 && !wasRead(root)
}

function firstEdit(empty: State, writer: ReplicaId, counter: number, text: string): Edited {
  const editor = edit(empty, null)
  const delta = insertDelta(insertAtStart(editor, writer, counter, text))
  return { state: finish(editor), delta, next: counter + text.length }
}
