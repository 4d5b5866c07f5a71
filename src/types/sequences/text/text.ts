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

/** The internal state of a text. Treat it as opaque. */
export type TextState = SequenceState<string>

/**
 * The methods that edit a text inside a change. Indices and counts are UTF-16 units, and reflect earlier edits in the same change.
 *
 * @throws InvariantError `argument` if an index or count is out of range or not an integer, or the text is not a string.
 */
export interface TextEdit {
  /** The current length in UTF-16 units. */
  readonly length: number
  // Takes one dot for each unit. O(log n), plus the length of the text.
  /** Inserts text at `index`. An index inside a surrogate pair moves to its start, and lone surrogates become U+FFFD. */
  insert(index: number, text: string): void
  // Takes one dot for each part of a run. O(log n + d) for d spans in the range.
  /** Deletes `count` units, starting at `index`. Default count: 1. A surrogate pair is always deleted whole. */
  delete(index: number, count?: number): void
  /** Replaces `count` units at `index` with `text`. Concurrent insertions into that range are kept. */
  replace(index: number, count: number, text: string): void
  /** Sets the whole text by editing only the parts that differ, so concurrent insertions are kept. Use it for form inputs. */
  set(text: string): void
  /** Deletes the whole text. Concurrent insertions are kept. */
  clear(): void
}

/** The type that {@link text} returns. */
export interface Text extends Crdt<TextState, string, TextEdit, 'causal'> {}

// Weidner & Kleppmann, "The Art of the Fugue: Minimizing Interleaving in Collaborative Text Editing" (IEEE TPDS 36(11), 2025),
// section 4: the tree and its order. We differ: the tree has runs, not elements, as nodes, and every version of it is a value.
// Deletions are dots of their author, so that the past can be read. A delta may arrive before its parent. Stable tombstones can be
// dropped. Surrogate pairs are kept whole. It is Fugue, not FugueMax.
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
 * @see docs/types/text.md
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
