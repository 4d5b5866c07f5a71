/**
 * The delta of one text edit (a deletion, an insertion, or both), and the lazy states that it is built on.
 *
 * The delta is one small object, which is hashed, encoded and merged directly. Other code reads it as an ordinary
 * state.
 */

import type { ReplicaId } from '../../../clocks/replica-id'
import type { Writer } from '../../../codec/format'
import { withPrototype } from '../../../core/base/objects'
import { firstOf } from '../../../core/collections/sorted'
import { textContent } from '../content'
import { type Deletion, deletionsOf } from '../delete-log'
import { writeDeletions } from '../deletion-columns'
import { deleteDelta, emptyState, insertDelta, makeState, type Piece, type SequenceState } from '../state'
import { parts, writePiece } from '../write'

// A lazy state is built on its first read. It is the delta of one edit, or a text with a buffered edit (`tail.ts`).
//
// Each caches the result in a private field, which stays writable in a frozen version and is left out of its copies.
// The constructor sets it, or the engine would take it for a constant and discard compiled code at the first read.

type State = SequenceState<string>

/** A lazy state. Building it changes neither `base.floor` nor `base.revivals`. */
export interface LazyState extends State {
  readonly base?: State
  /** Returns the ordinary state that this one stands for. */
  built(): State
}

/** Returns the ordinary state that a state stands for, or the state itself. */
export function builtState(state: State): State {
  return (state as Partial<LazyState>).built?.() ?? state
}

/** The prototype that gives a lazy state its parts. */
export const lazyParts: State & ThisType<LazyState> = {
  get root() {
    return this.built().root
  },
  get writerLogs() {
    return this.built().writerLogs
  },
  get pending() {
    return this.built().pending
  },
  get floor() {
    return (this.base ?? emptyState()).floor
  },
  get revivals() {
    return (this.base ?? emptyState<string>()).revivals
  },
}

/** The delta of one edit. It has an insertion (`piece`), deletions, or both. */
export interface EditDelta extends State {
  readonly writer: ReplicaId
  /** The entries of the writer's delete log. None of them deletes a part of the piece. */
  readonly deletions: readonly Deletion[]
  /** The insertion, if any. It always has content, and is attached to another character, never to the root. */
  readonly piece: Piece<string> | undefined
}

const EditRecord = /* @__PURE__ */ withPrototype(
  class {
    #built: State | null

    constructor(
      readonly writer: ReplicaId,
      readonly deletions: readonly Deletion[],
      readonly piece: Piece<string> | undefined,
    ) {
      this.#built = null
    }

    built(): State {
      this.#built ??= ordinaryDelta(this as unknown as EditDelta)
      return this.#built
    }
  },
  lazyParts,
)

function ordinaryDelta({ writer, deletions, piece }: EditDelta): State {
  if (piece === undefined) return deleteDelta(writer, deletions)
  const inserted = insertDelta(piece)
  if (deletions.length === 0) return inserted
  return makeState(inserted.root, deleteDelta(writer, deletions).writerLogs, inserted.pending, inserted.floor)
}

export function editDelta(writer: ReplicaId, deletions: readonly Deletion[], piece?: Piece<string>): EditDelta {
  return new EditRecord(writer, deletions, piece) as unknown as EditDelta
}

/** Returns true for the delta of one edit, and for a copy of it. */
export function isEdit(state: State): state is EditDelta {
  return (state as EditDelta).deletions !== undefined
}

/** Returns the delta of an edit, or undefined if a deletion might concern the piece. */
export function safeEdit(
  writer: ReplicaId,
  deletions: readonly Deletion[],
  piece?: Piece<string>,
): EditDelta | undefined {
  const end = piece?.counter ?? Infinity
  return deletions.some(({ id, from, length }) => id === writer && from + length > end)
    ? undefined
    : editDelta(writer, deletions, piece)
}

/** Returns a decoded state as the delta of one edit, if it can be one. */
export function asEdit(state: State): State {
  const { writerLogs, pending, floor, revivals } = state
  const { gone, lost, dropped, pieces } = pending
  const piece = firstOf(pieces)
  const { ids, values } = writerLogs
  const writer = ids[0] ?? piece?.id
  const hasMore = gone !== null || lost.ids.length + dropped.ids.length + floor.ids.length + revivals.length > 0
  if (writer === undefined || hasMore || ids.length > 1 || pieces.length > 1) return state
  if (piece !== undefined && (piece.id !== writer || piece.content === null)) return state
  return safeEdit(writer, values[0] === undefined ? [] : deletionsOf(values[0].deletes), piece) ?? state
}

/** Makes the same calls as `writeSequence` would. */
export function writeEdit(writer: Writer, { writer: by, deletions, piece }: EditDelta): void {
  writer.beginTuple()
  writer.uint((deletions.length > 0 ? parts.deletions : 0) + (piece === undefined ? 0 : parts.pieces))
  if (deletions.length > 0) {
    writer.beginList(1)
    writer.beginTuple()
    writer.id(by)
    writeDeletions(writer, by, deletions, [])
    writer.end()
    writer.end()
  }
  if (piece !== undefined) {
    writer.beginList(1)
    writer.beginTuple()
    writePiece(writer, piece, textContent)
    writer.end()
    writer.end()
  }
  writer.end()
  for (let i = 0; i < deletions.length; i++) {
    const { id, from, length } = deletions[i] as Deletion
    writer.gone(id, from, from + length - 1)
  }
}
