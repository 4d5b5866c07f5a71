/**
 * Collaborative text: a sequence of UTF-16 units in Fugue order, every version of which is a value.
 */

import { InvariantError, show } from '../../../core/base/error'
import { memoByIdentity, once } from '../../../core/base/memo'
import { withPrototype } from '../../../core/base/prototype'
import type { Crdt, Scope } from '../../contract'
import { refuse } from '../../plain'
import { textContent } from '../content'
import { textCutting } from '../cut'
import { deleteAt, type Editor, edit, finish, insertAtStart, insertBehind, reopen } from '../editor'
import { type Replacement, replacements } from '../myers'
import { whySequence } from '../sequence-facets'
import { sequenceParts } from '../sequence-parts'
import { eachSpan, type Node, nextSpan, type Path, pathIn, seekGap, seekIndex, spanAt } from '../span-tree'
import { deleteDelta, insertDelta, type SequenceState } from '../state'
import { restoreSequence } from '../undo'
import { isHigh, isLow, wellFormed } from './unicode'

/** What a text remembers; opaque. */
export type TextState = SequenceState<string>

/**
 * The mutators of a text. Indices and counts are UTF-16 units, as in JavaScript's strings, of the text as it is after the
 * edits before in the same change.
 *
 * Each throws InvariantError `argument`, and changes nothing, for an index or count that is no whole number or leads out of
 * the text, and for what is to be inserted when it is not a string.
 */
export interface TextEdit {
  /** How long the text is now. O(1). */
  readonly length: number
  /**
   * Inserts text so that it begins at an index; one inside a surrogate pair means the start of the pair. Takes a dot for each
   * unit. Lone halves of pairs in the text become U+FFFD. O(log n), and the length of the text.
   */
  insert(index: number, text: string): void
  /**
   * Deletes `count` units, 1 if left out, from an index on; pairs that it cuts are deleted whole. Takes a dot for each part
   * of a run. O(log n + d) for d spans in the range.
   */
  delete(index: number, count?: number): void
  /** Deletes and inserts at one place. What others insert into the deleted range meanwhile stays. */
  replace(index: number, count: number, text: string): void
  /**
   * Changes the text to this one, by editing only what differs: for a text field, which knows its value and not what was typed. What
   * others insert meanwhile stays.
   */
  set(text: string): void
  /** Deletes all that shows here. What others insert meanwhile stays. */
  clear(): void
}

/** The descriptor type of {@link text}. */
export interface Text extends Crdt<TextState, string, TextEdit, 'causal'> {}

/**
 * A text that several edit at once: a sequence of UTF-16 units, shown as a string.
 *
 * Under concurrency: what is inserted stays between the neighbours that its writer saw; what two replicas insert at one place
 * stands side by side, each whole, in the order of their ids. A deletion deletes exactly the units that its author saw, until it is
 * undone; concurrent deletions of a unit count once. So of two concurrent replacements of one word both show.
 *
 * State: the units in their order, deleted ones included, as columns: `[2, ["alice"], [0], [17], [0], [], 0, "tea"]` for a text
 * typed in one go; docs/types/text.md reads it. In deltas, pieces: `[8, [["4@alice", 0, 1, "s"]]]`. The form is canonical. Two
 * texts may show the same and differ in state: the same letters typed twice are other elements.
 *
 * Deleted text stays as history, for `at` and exact deltas, until it is compacted; `encode` can leave it out. What others
 * hold as `Cursor` stays beside its unit.
 *
 * Cost: edits O(log n) for n spans, the parts in which the text was typed and deleted; a join O(d log n) for d spans that differ;
 * the view O(n) and its length, once for each version. A dot for each unit inserted and each range deleted; long texts take
 * fewer bytes than their characters.
 *
 * @example
 * ```ts
 * import { change, merge, replica, text, view } from 'meldkit'
 *
 * const Note = text()
 * const [alice] = change(Note, replica(Note, 'alice'), (note) => note.insert(0, 'tea'))
 * const bob = merge(Note, replica(Note, 'bob'), alice)
 * const [milk] = change(Note, alice, (note) => note.insert(3, ' with milk'))
 * const [green] = change(Note, bob, (note) => note.insert(0, 'green '))
 * view(Note, merge(Note, milk, green)) // => 'green tea with milk'
 *
 * const [coffee] = change(Note, alice, (note) => note.replace(0, 3, 'coffee'))
 * view(Note, merge(Note, green, coffee)) // => 'green coffee'
 * ```
 *
 * @see Weidner & Kleppmann, "The Art of the Fugue: Minimizing Interleaving in Collaborative Text Editing" (IEEE TPDS 36(11),
 *   2025), section 4: the tree and its order. We differ: the tree is one of runs, not of elements, and every version of it is a
 *   value; deletions are dots of their author, so that the past can be read; a delta may arrive before what it hangs on; stable
 *   tombstones can go; surrogate pairs are kept whole. It is Fugue, not FugueMax: in rare cases text that several
 *   type backwards at one place interleaves.
 */
export function text(): Text {
  return plainText()
}

/** All texts are of one type, so that schemas can be compared by their types. */
const plainText = /* @__PURE__ */ once((): Text => {
  return {
    ...sequenceParts(textContent),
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

/** The text that a state shows. */
export const viewText: (state: TextState) => string = /* @__PURE__ */ memoByIdentity((state: TextState): string => {
  let shown = ''
  eachSpan(state.root, ({ isLive, content }) => {
    if (isLive) shown += content
  })
  // Only foreign operations can have cut a pair.
  return wellFormed(shown)
})

/** The mutators share their functions: they are made for every change. */
interface OpenText extends TextEdit {
  readonly scope: Scope<TextState>
  /** The editor of the edit before, to go on with where nothing else has come in between, and the state that it gave. */
  editor: Editor<string> | null
  state: TextState | null
}

const methods: TextEdit & ThisType<OpenText> = {
  get length() {
    return this.scope.peek().root.visible
  },
  insert(index, text) {
    const { scope } = this
    const state = scope.peek()
    checkIndex('insert', index, state.root.visible)
    if (typeof text !== 'string') throw wrong('insert', 'a string', text)
    if (text.length === 0) return
    const content = wellFormed(text)
    const editor = openEditor(this, state)
    const counter = scope.take(content.length)
    const insert = seekBetweenPairs(editor.path, state, index) ? insertBehind : insertAtStart
    const piece = insert(editor, scope.writer, counter, content)
    this.state = finish(editor)
    scope.emit(scope.needsDelta() ? insertDelta(piece) : state, this.state)
  },
  delete(index, count = 1) {
    const { scope } = this
    const state = scope.peek()
    const { visible } = state.root
    checkIndex('delete', index, visible)
    if (!Number.isInteger(count) || count < 0 || index + count > visible)
      throw wrong('delete', `a count from 0 to ${visible - index}, as the text has ${visible} units`, count)
    if (count === 0) return
    const { from, to } = wholeUnits(state, index, index + count)
    const editor = openEditor(this, state)
    const deletions = deleteAt(editor, scope.writer, from, to - from, scope)
    this.state = finish(editor)
    scope.emit(scope.needsDelta() ? deleteDelta(scope.writer, deletions) : state, this.state)
  },
  replace(index, count, text) {
    if (typeof text !== 'string') throw wrong('replace', 'a string', text)
    checkIndex('replace', index, this.length)
    // Where a pair that the index cuts begins.
    const at = pairStart(this.scope.peek(), index)
    this.delete(index, count)
    this.insert(at, text)
  },
  set(text) {
    reconcileText(this.scope, text)
  },
  clear() {
    this.delete(0, this.length)
  },
}

/** The maker of mutators: a constructor whose prototype has them, since they are made for every change. */
const OpenTextRecord = /* @__PURE__ */ withPrototype(
  class {
    constructor(
      readonly scope: Scope<TextState>,
      public editor: Editor<string> | null = null,
      public state: TextState | null = null,
    ) {}
  },
  methods,
)

function openEditor(open: OpenText, state: TextState): Editor<string> {
  const { editor, scope } = open
  if (editor !== null && state === open.state) {
    reopen(editor, state, scope.owner())
    return editor
  }
  open.editor = edit(state, scope.owner())
  return open.editor
}

/** The mutators in a scope. */
export function textEdit(scope: Scope<TextState>): TextEdit {
  return new OpenTextRecord(scope) as unknown as TextEdit
}

/** Edits as few units as there are, whole surrogate pairs only; a middle that differs much is replaced. */
export function reconcileText(scope: Scope<TextState>, next: unknown): void {
  if (typeof next !== 'string') refuse('a string', next)
  setText(textEdit(scope), viewText(scope.read()), next)
}

/** Edits a text that shows `now` until it shows `next`. */
export function setText(edit: Pick<TextEdit, 'replace'>, now: string, next: string): void {
  const wanted = wellFormed(next)
  if (now === wanted) return
  // From the end, so that indices stay.
  for (const { at, removed, from, to } of textReplacements(now, wanted).reverse())
    edit.replace(at, removed, wanted.slice(from, to))
}

function checkIndex(what: string, index: number, length: number): void {
  if (!Number.isInteger(index) || index < 0 || index > length)
    throw wrong(what, `an index from 0 to ${length}, as the text has ${length} units`, index)
}

function wrong(what: string, expected: string, got: unknown): InvariantError {
  return new InvariantError('argument', `Text ${what}: expected ${expected}, got ${show(got)}. Nothing was changed.`)
}

/**
 * Like `seekGap`, but stops before a pair that the index would cut. Reads the unit on the left only if the one on the right is
 * half of a pair: reading flattens what is being typed.
 */
function seekBetweenPairs(path: Path<string>, state: TextState, index: number): boolean {
  if (!seekGap(path, index)) return false
  const { length, content } = spanAt(path)
  const next = path.within + 1
  const unit = next < length ? content?.charCodeAt(next) : nextSpan(path)?.content?.charCodeAt(0)
  return !isLow(unit ?? 0) || seekGap(path, pairStart(state, index))
}

/** A range made larger where its ends would cut surrogate pairs. */
export function wholeUnits(state: TextState, from: number, to: number): { readonly from: number; readonly to: number } {
  return {
    from: isLow(unitIn(state.root, from)) ? pairStart(state, from) : from,
    to: isHigh(unitIn(state.root, to - 1)) && cutsPair(state, to) ? to + 1 : to,
  }
}

/** The index, or one less where it would cut a surrogate pair. */
export function pairStart(state: TextState, index: number): number {
  return cutsPair(state, index) ? index - 1 : index
}

/** Whether an index lies between the halves of a surrogate pair. */
export function cutsPair(state: TextState, index: number): boolean {
  if (index === 0 || index === state.root.visible) return false
  return isLow(unitIn(state.root, index)) && isHigh(unitIn(state.root, index - 1))
}

/** The UTF-16 unit at an index. O(log n). */
export function unitIn(root: Node<string>, index: number): number {
  const path = pathIn(root, null)
  seekIndex(path, index)
  return (spanAt(path).content as string).charCodeAt(path.within)
}

// What to replace in one string to get another one, without cutting surrogate pairs.

/**
 * As few units as there are; a middle that differs much is one replacement. Those that would cut a surrogate pair are moved outwards, and
 * those that then touch are one.
 */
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
