/**
 * The tail of a text: the last keystrokes of one writer, kept beside the tree.
 *
 * Most edits continue the one before: they type the next character, or delete the next one in the same direction. Such an edit
 * only extends the tail, with no search and no copied path. Any other edit first folds the tail into the tree.
 */
import { heapPart } from '../../../core/base/heap-size'
import { withPrototype } from '../../../core/base/prototype'
import type { ReplicaId } from '../../../core/clock/replica-id'
import { addDeletion, append, type Deletion, deletionOf, grow, pushDeletion } from '../delete-log'
import { type Editor, edit, finish, insertAt, markDeleted, openWriterLog, putSpan } from '../editor'
import { relinked } from '../relink'
import { right } from '../run'
import { makeSpan, type Span } from '../span'
import { seekIndex, spanAt } from '../span-tree'
import { insertDelta, makePiece, type SequenceState } from '../state'
import { type EditDelta, editDelta } from './edit-delta'
import { type LazyState, lazyParts } from './lazy-state'
import { isSurrogate } from './unicode'

type State = SequenceState<string>

/** A text with a tail, which has typed or has deleted. */
export interface Tail extends LazyState {
  /** The state without the tail. It has no tail itself. */
  readonly base: State
  readonly writer: ReplicaId
  /** The dot of the edit that would continue the tail. */
  readonly next: number
  /** The index after the typed text, or of the deleted text. */
  readonly cursor: number
  /** Characters that follow the dot before them. That one is visible, has no right child, and no tombstone follows it. */
  readonly typed: string
  readonly deleted: Deletion | undefined
  /** The visible span of `base` that holds the deleted characters. */
  readonly span: Span<string> | undefined
  /** Returns the ordinary state if it has been built. */
  folded(): State | null
}

const TailRecord = /* @__PURE__ */ withPrototype(
  class {
    #folded: State | null

    constructor(
      readonly base: State,
      readonly writer: ReplicaId,
      readonly next: number,
      readonly cursor: number,
      readonly typed: string,
      readonly deleted?: Deletion,
      readonly span?: Span<string>,
    ) {
      this.#folded = null
    }

    folded(): State | null {
      return this.#folded
    }

    built(): State {
      this.#folded ??= finish(folding(this as unknown as Tail, this.base, null))
      return this.#folded
    }

    get [heapPart](): State {
      return this.built()
    }
  },
  lazyParts,
) as unknown as new (
  base: State,
  writer: ReplicaId,
  next: number,
  cursor: number,
  typed: string,
  deleted?: Deletion,
  span?: Span<string>,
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

/** Folds the tail of a copy, which has lost its prototype. */
export function withoutCopiedTail(copy: State): State {
  return isTail(copy) ? finish(folding(copy, relinked(copy.base), null)) : copy
}

/** Returns an editor in which the tail is folded. With a token, folding and the next edit share one copied path. */
export function textEditor(state: State, owner: object | null): Editor<string> {
  if (!isTail(state)) return edit(state, owner)
  const known = state.folded()
  return known === null ? folding(state, state.base, owner) : edit(known, owner)
}

function folding({ writer, cursor, typed, deleted }: Tail, base: State, owner: object | null): Editor<string> {
  const editor = edit(base, owner)
  const { path } = editor
  if (typed === '' && deleted === undefined) return editor
  seekIndex(path, deleted === undefined ? cursor - typed.length - 1 : cursor)
  if (deleted === undefined) {
    const { run, offset, length } = spanAt(path)
    putSpan(path, makeSpan(run, offset + length, typed.length, true, typed), length)
  } else {
    markDeleted(path, path.within, deleted.length, true)
    openWriterLog(editor, writer)
    editor.deletes = addDeletion(editor.deletes, deleted)
  }
  return editor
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

/** Returns the state after an edit, or undefined if the edit does not continue the tail. */
export function extended(tail: Tail, { writer, deletions, piece }: EditDelta): Tail | undefined {
  const { base, next, cursor, deleted, span } = tail
  if (writer !== tail.writer) return undefined
  if (piece !== undefined) {
    const { counter, length } = piece
    const follows = piece.parentCounter === counter - 1 && piece.parentId === writer && piece.side === right
    if (!follows || counter !== next || deletions.length > 0 || deleted !== undefined) return undefined
    // A text that is read after each keystroke must not be folded from the start of its tail each time.
    const known = tail.folded()
    const typed = (known === null ? tail.typed : '') + piece.content
    return new TailRecord(known ?? base, writer, next + length, cursor + length, typed)
  }
  const deletion = deletions[0] as Deletion
  if (deleted === undefined || span === undefined || deletions.length > 1 || deletion.length > 1) return undefined
  const grown = grow(deleted, deletion)
  const within = deletion.from - span.run.start - span.offset
  if (grown === null || within < 0 || within >= span.length || isSurrogate((span.content as string).charCodeAt(within)))
    return undefined
  return new TailRecord(base, writer, next + 1, grown.step > 0 ? cursor : cursor - 1, '', grown, span)
}

/** The result of an edit in the tree. */
export interface Edited {
  readonly state: State
  readonly delta: State
  /** The first dot that the edit has not used. */
  readonly next: number
}

/** Replaces `count` characters with `text`, using dots from `counter` on. Starts a tail if a keystroke can continue the edit. */
export function editTree(
  editor: Editor<string>,
  writer: ReplicaId,
  counter: number,
  index: number,
  count: number,
  text: string,
): Edited {
  const { path } = editor
  let deletions = noDeletions as Deletion[]
  let next = counter
  for (let rest = count; rest > 0; ) {
    seekIndex(path, index)
    const span = spanAt(path)
    const length = Math.min(rest, span.length - path.within)
    const deletion = deletionOf(next++, span.run.id, span.run.start + span.offset + path.within, length)
    if (rest === count) deletions = [deletion]
    else append(deletions, deletion)
    if (count === 1 && text === '') {
      const state = new TailRecord(finish(editor), writer, next, index, '', deletion, span)
      return { state, delta: editDelta(writer, deletions), next }
    }
    markDeleted(path, path.within, length, true)
    openWriterLog(editor, writer)
    editor.deletes = pushDeletion(editor.deletes, deletion)
    rest -= length
  }
  if (text === '') return { state: finish(editor), delta: editDelta(writer, deletions), next }
  const piece = insertAt(editor, writer, next, index, text)
  next += text.length
  const state = new TailRecord(finish(editor), writer, next, index + text.length, '')
  return { state, delta: piece.parentCounter === 0 ? insertDelta(piece) : editDelta(writer, deletions, piece), next }
}
