/**
 * Collaborative text: a persistent sequence of UTF-16 units in Fugue order.
 *
 * A *dot* is the id of an element or a write: its writer and a counter. A *run* is a series of elements that one writer
 * inserted one after another.
 */

import { hasSeen } from '../../../clocks/causal-context'
import { getOf } from '../../../clocks/replica-map'
import type { Reader, Writer } from '../../../codec/format'
import { InvariantError, show } from '../../../core/base/error'
import { once } from '../../../core/base/memo'
import { withPrototype } from '../../../core/base/objects'
import { type Crdt, type Scope, type Seen, touchesOnlyNamed } from '../../contract'
import { refuse } from '../../plain'
import { textContent } from '../content'
import { textCutting } from '../cut'
import { type Deletion, lastDot } from '../delete-log'
import { joinSequences } from '../join'
import { type Replacement, replacements } from '../myers'
import { hasPending } from '../pending'
import { findRun } from '../run-index'
import { sequenceParts, whySequence } from '../sequence-parts'
import { indexAtPath, pathIn, seekElement, spanAt } from '../span-tree'
import { emptyState, type Piece, type SequenceState, writerLogOf } from '../state'
import { restoreSequence } from '../undo'
import { asEdit, builtState, type EditDelta, editDelta, isEdit, safeEdit, writeEdit } from './edit-delta'
import { editAtCursor, editTree, isTail, lengthOf, withoutCopiedTail } from './tail'
import { viewText } from './text-value'
import { isHigh, isLow, wellFormed } from './unicode'

// Joins texts, with a fast path for the delta of one edit.
//
// Such a delta is applied as a local edit at the index of the element that it names. If that produces the same delta,
// the result is the join. Concurrent edits at the same position produce another one, and go through the general join.

type State = SequenceState<string>

function joinTexts(a: State, b: State, seenByA: Seen, seenByB: Seen, owner: object | null): State {
  const edited = touchesOnlyNamed(seenByB) && joinEdit(a, b, seenByA)
  if (edited) return edited
  const ours = builtState(a)
  const theirs = builtState(b)
  const joined = joinSequences(ours, theirs, seenByA, seenByB, owner, null)
  return joined === ours ? a : joined === theirs ? b : joined
}

/** Returns undefined unless `b` is empty or one edit, and applying it is simple. */
function joinEdit(a: State, b: State, seenByA: Seen): State | undefined {
  if (isEdit(a)) return b === emptyState() ? a : isEdit(b) ? replacement(a, b) : undefined
  const base = isTail(a) ? a.base : a
  const { pending, floor, revivals } = base
  if (pending.gone === null || hasPending(base) || pending.dropped.ids.length + revivals.length > 0) return undefined
  // A record joins each of its fields, and most of them are empty in a delta.
  if (!isEdit(b)) return b === emptyState() ? a : undefined
  const { writer, deletions, piece } = b
  const first = deletions.length > 0 ? deletions[0] : undefined
  const counter = (first ?? (piece as Piece<string>)).counter
  // A compaction may have forgotten the deletions, or dropped the inserted characters.
  if (
    floor.ids.length > 0 &&
    (counter <= (getOf(floor, writer) ?? 0) || hasSeen(seenByA, writer, piece?.counter ?? counter))
  )
    return undefined
  const longer = isTail(a) ? a.extended(b) : undefined
  if (longer !== undefined) return longer
  const ours = builtState(a)
  const added = piece as Piece<string>
  const id = first ? first.id : added.parentId
  const element = first ? first.from : added.parentCounter
  const run = findRun(writerLogOf(ours, id).runs, element)
  const path = pathIn(ours.root, null)
  const isNew = counter > lastDot(writerLogOf(ours, writer).deletes)
  if (!isNew || run === undefined || !seekElement(path, run, element - run.start)) return undefined
  const index = indexAtPath(path) + (first === undefined && spanAt(path).isLive ? added.side : 0)
  let count = 0
  for (let i = 0; i < deletions.length; i++) count += (deletions[i] as Deletion).length
  if (index + count > path.root.visible) return undefined
  const { state, delta } = editTree(ours, writer, counter, index, count, piece?.content ?? '')
  return isSameEdit(delta as EditDelta, b) ? state : undefined
}

/** Compares two edits that are already known to have the same writer and inserted text. */
function isSameEdit(a: EditDelta, { deletions, piece }: EditDelta): boolean {
  for (let i = 0; i < deletions.length; i++) {
    const x = a.deletions[i]
    const y = deletions[i] as Deletion
    if (
      x?.counter !== y.counter ||
      x.dots !== y.dots ||
      x.id !== y.id ||
      x.from !== y.from ||
      x.length !== y.length ||
      x.step !== y.step
    )
      return false
  }
  const own = a.piece
  return (
    a.deletions.length === deletions.length &&
    own?.counter === piece?.counter &&
    own?.parentCounter === piece?.parentCounter &&
    own?.parentId === piece?.parentId &&
    own?.side === piece?.side
  )
}

/** Joins a deletion and an insertion into one edit. */
function replacement(a: EditDelta, { writer, deletions, piece }: EditDelta): EditDelta | undefined {
  return a.piece === undefined && deletions.length === 0 && a.writer === writer
    ? safeEdit(writer, a.deletions, piece)
    : undefined
}

export { viewText }

/** The internal state of a text. Treat it as opaque. */
export type TextState = SequenceState<string>

/**
 * The methods that edit a text inside a change. Indices and counts are UTF-16 units, and reflect earlier edits in the
 * same change.
 *
 * @throws InvariantError `argument` if an index or count is out of range or not an integer, or the text is not a
 * string.
 */
export interface TextEdit {
  /** The current length in UTF-16 units. */
  readonly length: number
  // Takes one dot for each unit. O(log n), plus the length of the text.
  /**
   * Inserts text at the position `index`.
   * An index inside a surrogate pair moves to its start, and lone surrogates become U+FFFD.
   */
  insert(index: number, text: string): void
  // Takes one dot for each part of a run. O(log n + d) for d spans in the range.
  /**
   * Deletes a range of text, starting at `index`. `count` is in UTF-16 units, and defaults to 1.
   * A surrogate pair is always deleted whole.
   */
  delete(index: number, count?: number): void
  /** Replaces a part of the text: `count` UTF-16 units at `index`. Concurrent insertions into it are kept. */
  replace(index: number, count: number, text: string): void
  /**
   * Sets the whole text by editing only the parts that differ, so concurrent insertions are kept. Use it for form
   * inputs.
   */
  set(text: string): void
  /** Deletes the whole text. Concurrent insertions are kept. */
  clear(): void
}

/** The type that {@link text} returns. */
export interface Text extends Crdt<TextState, string, TextEdit, 'causal'> {}

// Weidner & Kleppmann, "The Art of the Fugue: Minimizing Interleaving in Collaborative Text Editing" (IEEE TPDS 36(11),
// 2025), section 4: the tree and its order. We differ: the tree has runs, not elements, as nodes, and every version of
// it is a value. Deletions are dots of their author, so that the past can be read. A delta may arrive before its
// parent. Stable tombstones can be dropped. Surrogate pairs are kept whole. It is Fugue, not FugueMax.
/**
 * Creates a plain text that several users can edit at the same time. Its value is a string.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ notes: causal(text()) })
 * store.notes.change(notes => notes.insert(0, 'green tea'))
 * store.notes.value // => 'green tea'
 * ```
 *
 * @remarks
 * Text is stored as UTF-8, and deleted characters count too. Text and metadata columns of 64 bytes or more are
 * compressed. A text of 1,000 characters takes about 0.6 bytes per character in English, and about 1.2 in Japanese.
 * Shorter texts compress less: 200 characters take about 1 and 2 bytes each.
 *
 * For n spans (pieces typed or deleted in one go), an edit is O(log n). Merging d differing spans is O(d log n). Each
 * version builds its string once.
 *
 * @see docs/types/text.md
 */
export function text(): Text {
  return plainText()
}

/** All texts share one descriptor, so that schemas can compare their types by identity. */
const plainText = /* @__PURE__ */ once((): Text => {
  const parts = sequenceParts(textContent)
  const write = (writer: Writer, state: TextState): void =>
    isEdit(state) ? writeEdit(writer, state) : parts.write(writer, writer.isCopy ? withoutCopiedTail(state) : state)
  return {
    ...parts,
    join: joinTexts,
    alive: state => lengthOf(state) > 0,
    write: Object.assign(write, { editDelta }),
    read: Object.assign((reader: Reader) => asEdit(parts.read(reader)), { editDelta }),
    tag: 'text',
    version: 1,
    kind: 'causal',
    children: [],
    cutting: textCutting,
    view: viewText,
    edit: textEdit,
    facets: { reconcile: reconcileText, inverse: restoreSequence, why: whySequence },
  }
})

interface OpenText extends TextEdit {
  readonly scope: Scope<TextState>
}

const methods: TextEdit & ThisType<OpenText> = {
  get length() {
    return lengthOf(this.scope.peek())
  },
  insert(index, text) {
    spliceText(this.scope, 'insert', index, 0, text)
  },
  delete(index, count = 1) {
    spliceText(this.scope, 'delete', index, count, '')
  },
  replace(index, count = 1, text) {
    spliceText(this.scope, 'replace', index, count, text)
  },
  set(text) {
    reconcileText(this.scope, text)
  },
  clear() {
    this.delete(0, this.length)
  },
}

/** The methods are on a shared prototype, because an edit object is created for every change. */
const OpenTextRecord = /* @__PURE__ */ withPrototype(
  class {
    constructor(readonly scope: Scope<TextState>) {}
  },
  methods,
)

/** All edits share one function, so that keystrokes make the engine compile it for the rare edits too. */
function spliceText(scope: Scope<TextState>, what: string, index: number, count: number, text: string): void {
  const state = scope.peek()
  const tail = isTail(state) ? state : undefined
  const length = lengthOf(state)
  if (!Number.isInteger(index) || index < 0 || index > length)
    throw wrong(what, `an index from 0 to ${length}, as the text has ${length} units`, index)
  if (typeof text !== 'string') throw wrong(what, 'a string', text)
  if (!Number.isInteger(count) || count < 0 || index + count > length)
    throw wrong('delete', `a count from 0 to ${length - index}, as the text has ${length} units`, count)
  if (count === 0 && text === '') return
  const content = text === '' ? text : wellFormed(text)
  const { writer } = scope
  const taken = count === 0 ? content.length : 1
  const counter = scope.take(taken)
  const joins = hasPending(tail?.base ?? state)
  const keystroke = tail && !joins ? editAtCursor(tail, writer, counter, index, count, content) : undefined
  const longer = keystroke && tail?.extended(keystroke)
  if (longer !== undefined) {
    scope.emit(keystroke as TextState, longer)
    return
  }
  const edited = editTree(state, writer, counter, index, count, content)
  if (edited.next > counter + taken) scope.take(edited.next - counter - taken)
  scope.emit(edited.delta, joins ? undefined : edited.state)
}

export function textEdit(scope: Scope<TextState>): TextEdit {
  return new OpenTextRecord(scope) as unknown as TextEdit
}

export function reconcileText(scope: Scope<TextState>, next: unknown): void {
  if (typeof next !== 'string') refuse('a string', next)
  setText(textEdit(scope), viewText(scope.read()), next)
}

/** Applies the diff from the current string `now` to `next`. */
export function setText(edit: Pick<TextEdit, 'replace'>, now: string, next: string): void {
  const wanted = wellFormed(next)
  if (now === wanted) return
  // Backwards, so that earlier indices stay valid.
  for (const { at, removed, from, to } of textReplacements(now, wanted).reverse())
    edit.replace(at, removed, wanted.slice(from, to))
}

function wrong(what: string, expected: string, got: unknown): InvariantError {
  return new InvariantError('argument', `Text ${what}: expected ${expected}, got ${show(got)}. Nothing was changed.`)
}

/** Returns a diff of two strings. Replacements are widened to whole surrogate pairs, and merged if they then touch. */
export function textReplacements(now: string, wanted: string): Replacement[] {
  const out: Replacement[] = []
  const found = replacements(now.length, wanted.length, (i, j) => now.charCodeAt(i) === wanted.charCodeAt(j))
  for (const { at, removed, from, to } of found) {
    const before = isInPair(now, at) || isInPair(wanted, from) ? 1 : 0
    const after = isInPair(now, at + removed) || isInPair(wanted, to) ? 1 : 0
    const last = out[out.length - 1]
    const whole = { at: at - before, removed: removed + before + after, from: from - before, to: to + after }
    if (last !== undefined && last.at + last.removed >= whole.at)
      out[out.length - 1] = { at: last.at, removed: whole.at + whole.removed - last.at, from: last.from, to: whole.to }
    else out.push(whole)
  }
  return out
}

function isInPair(text: string, index: number): boolean {
  return isLow(text.charCodeAt(index)) && isHigh(text.charCodeAt(index - 1))
}
