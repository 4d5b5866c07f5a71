/** The edit methods of a rich text: text edits that respect the ends of marks, and edits of marks. */

import type { Dot } from '../../../clocks/dot'
import { checkValue } from '../../../codec/check-value'
import { isPlainObject, type Json, valuesEqual } from '../../../codec/value'
import { InvariantError, show } from '../../../core/base/error'
import type { Scope } from '../../contract'
import type { DotEntry } from '../../dot-fun'
import { isIndex } from '../arrays'
import { emitInsertion } from '../editor'
import { dotAtIndex, dotAtPath, pathIn, seekGap, spanAt } from '../span-tree'
import { pairStart, wholeUnits } from '../text/pairs'
import { setText, type TextEdit, textEdit, viewText } from '../text/text'
import { wellFormed } from '../text/unicode'
import { entriesOf, type Probe, visitBoundaries, winnersAt } from './boundary-tree'
import { conflictKey, layoutOf, opsBetween, probeOf } from './mark-layout'
import { formatsIn, marksAt, marksFrom, noMarks, probeOfIndex, valueIn, winnersAfter, winnersOf } from './mark-lookup'
import {
  type Anchor,
  anchorAt,
  compareRanks,
  deletedName,
  labelDot,
  labelOf,
  type MarkEntry,
  type MarkOp,
  markOp,
  opNamed,
  opsLabelled,
  type Rule,
  rangeOf,
} from './mark-op'
import { rangeIn } from './rich-changes'
import { type RichKind, type RichTextState, ruleFor, textScope, writeOp } from './rich-state'

// Finds the marks for text that is typed where marks begin or end on deleted characters.
//
// The text goes after the tombstones, but continues the formatting of its left neighbour. If that differs, it gets its
// own mark operations. An overlapping mark cannot be removed from a range, so then the text goes before the tombstones.

/** Consecutive tombstones with mark anchors among them. */
interface MarkedGap {
  /** Text inserted after this element inherits the right marks. Undefined is the start. */
  readonly edge: Dot | undefined
  /** Those marks, without the overlapping ones. */
  readonly values: Readonly<Record<string, Json>>
  /** True if the end of the gap has different overlapping marks, or is inside a deleted line. */
  readonly isBlocked: boolean
}

/** Describes the gap at an index. Returns undefined if marks make no difference there, or the index is out of range. */
function markedGap(scope: Scope<RichTextState>, index: number): MarkedGap | undefined {
  const [{ root }, { size }] = scope.peek()
  if (size === 0 || !isIndex(index, root.visible)) return undefined
  const path = pathIn(root, null)
  if (!seekGap(path, index) || spanAt(path).isLive) return undefined
  const last = dotAtPath(path)
  const state = scope.read()
  const edge = index > 0 ? (edgeBefore(state, index) ?? dotAtIndex(state[0], index - 1)) : undefined
  const behind = (dot: Dot | undefined): readonly MarkEntry[] => winnersAfter(state, dot ? anchorAt(dot, true) : null)
  const near = behind(edge)
  const far = behind(last)
  if (near === far) return undefined
  return {
    edge,
    values: marksFrom(near.filter(op => !op.value?.overlaps)),
    isBlocked:
      !!opNamed(far, deletedName) ||
      [...near, ...far].some(op => op.value?.overlaps && near.includes(op) !== far.includes(op)),
  }
}

/**
 * Returns the last tombstone in a gap after which a mark on a neighbour begins or ends. Before it, a link would grow.
 *
 * Source: "Peritext" (CSCW 2022), section 4.2. We differ: an operation counts only if it reaches visible text, and no
 * later one covers all of it. So a tombstone that compaction drops never becomes a parent. O(log n) for each anchor.
 */
function edgeBefore(state: RichTextState, index: number): Dot | undefined {
  const [text] = state
  const left = probeOfIndex(text, index - 1)
  const right = index < text.root.visible ? probeOfIndex(text, index) : null
  let edge: Anchor | undefined
  visitBoundaries(layoutOf(state).tree, left, right, ({ anchor, anchored }) => {
    const reaches = (op: MarkEntry): boolean => counts(state, op, left) || (right !== null && counts(state, op, right))
    if (anchor?.isAfter && entriesOf(anchored).some(reaches)) edge = anchor
    return undefined
  })
  return edge
}

/** Returns true if an operation covers an element, and is neither ended nor within a later one. */
function counts(state: RichTextState, entry: MarkEntry, element: Probe): boolean {
  const op = entry.value as MarkOp
  if (element(op.start) > 0 || (op.end !== null && element(op.end) < 0)) return false
  const winners = winnersAt(layoutOf(state).tree, element)
  if (winners.includes(entry)) return true
  const hides = (other: MarkEntry): boolean => {
    const { start, end } = other.value as MarkOp
    return (
      conflictKey(other) === op.name &&
      compareRanks(other, entry) > 0 &&
      (probeOf(state[0], op.start) as Probe)(start) <= 0 &&
      (!end || (!!op.end && (probeOf(state[0], op.end) as Probe)(end) >= 0))
    )
  }
  // The costly search of overridden operations is needed only if no winner covers this one completely.
  return !op.overlaps && !winners.some(hides) && ![...opsBetween(state, element, element)].some(hides)
}

/** The marks of inserted text, by name. Null means no mark. */
export interface MarkValues {
  readonly [name: string]: Json | undefined
}

/** The methods that edit a rich text inside a change. Indices and counts are UTF-16 units, as in JavaScript strings. */
export interface RichTextEdit<Name extends string = string> extends TextEdit {
  /**
   * Inserts text at the position `index`. By default it inherits the surrounding marks.
   *
   * With `marks`, it has exactly those marks, plus the overlapping marks that surround it.
   */
  insert(index: number, text: string, marks?: { readonly [name in Name]?: Json }): void
  /** Replaces a part of the text: `count` UTF-16 units at `index`. Marks work as in `insert`. */
  replace(index: number, count: number, text: string, marks?: { readonly [name in Name]?: Json }): void
  /**
   * Formats a range of text, for example as bold or as a link.
   *
   * The range is from `from` up to, but not including, `to`. `value` defaults to true. Returns the id of the mark, or
   * null for an empty range.
   */
  mark(from: number, to: number, name: Name, value?: Json): string | null
  /** Removes a format, such as bold, from a range of text. For overlapping marks, use `removeMark`. */
  unmark(from: number, to: number, name: Name): void
  /** Returns the marks of the character at `index`, or no marks at the end of the text. */
  marksAt(index: number): Readonly<Record<string, Json>>
  /** Removes an overlapping mark, such as a comment, by its id. Does nothing for an unknown id. */
  removeMark(id: string): void
}

/** The methods are on a shared prototype, because an edit object is created for every change. */
export interface OpenRich extends RichTextEdit {
  readonly scope: Scope<RichTextState>
  readonly kind: RichKind
  readonly plain: TextEdit
  /**
   * Makes `values` the overlapping marks of a range. Returns false, and does nothing, unless marks of this name overlap
   * there.
   */
  setOverlapping(from: number, to: number, name: string, values: readonly Json[]): boolean
  snapshot(): MarkSnapshot
}

/**
 * The marks as they were, for ranges that later writes have not touched. Reading the current marks instead would update
 * the layout after every write.
 */
export interface MarkSnapshot extends Pick<RichTextEdit, 'marksAt'> {
  /** Returns false if marks of this name do not overlap, and no operation on the range concerns them. */
  mayMerge(from: number, to: number, name: string): boolean
}

export function richEdit(scope: Scope<RichTextState>, kind: RichKind): RichTextEdit {
  return { __proto__: methods, scope, kind, plain: textEdit(textScope(scope, kind)) } as unknown as RichTextEdit
}

const methods: RichTextEdit & Pick<OpenRich, 'setOverlapping' | 'snapshot'> & ThisType<OpenRich> = {
  get length() {
    return this.plain.length
  },
  insert(index, text, marks) {
    const { scope, kind } = this
    const wanted = marks === undefined ? undefined : checkMarks(kind, marks)
    const at = wholeIndex(scope, index)
    const gap = typeof text === 'string' && text !== '' ? markedGap(scope, at) : undefined
    if (gap?.isBlocked === true) insertAfter(this, gap.edge, wellFormed(text))
    else this.plain.insert(at, text)
    const exact = wanted ?? gap?.values
    if (exact !== undefined && text !== '') markExactly(this, at, at + wellFormed(text).length, exact)
  },
  delete(index, count) {
    this.plain.delete(index, count)
  },
  replace(index, count, text, marks) {
    if (typeof text !== 'string') throw wrong('replace', 'a string', text)
    if (marks !== undefined) checkMarks(this.kind, marks)
    const at = wholeIndex(this.scope, index)
    this.plain.delete(index, count)
    this.insert(at, text, marks)
  },
  set(text) {
    if (typeof text !== 'string') throw wrong('set', 'a string', text)
    setText(this, viewText(this.scope.read()[0]), text)
  },
  clear() {
    this.plain.clear()
  },
  mark(from, to, name, value = true) {
    const { scope, kind } = this
    const rule = ruleOf(kind, 'mark', name)
    const range = checkRange(scope, 'mark', from, to)
    const checked = checkValue(value)
    if (checked === null) throw wrong('mark', 'a value other than null (use unmark to remove a mark)', value)
    return range && labelOf(writeRange(scope, range, rule, name, checked, null))
  },
  unmark(from, to, name) {
    const { scope, kind } = this
    const rule = ruleOf(kind, 'unmark', name)
    if (rule.overlaps === true)
      throw wrong('unmark', 'a mark that does not overlap (use removeMark for overlapping marks)', name)
    const range = checkRange(scope, 'unmark', from, to)
    if (range === null) return
    if (!rule.isSingle) writeRange(scope, range, rule, name, null, null)
    else
      for (const part of formatsIn(scope.read(), ...range))
        if (valueIn(marksFrom(part.winners), name) !== null)
          writeRange(scope, [part.from, part.to], rule, name, null, null)
  },
  marksAt(index) {
    const visible = this.length
    if (!isIndex(index, visible))
      throw wrong('marksAt', `an index from 0 to ${visible}, as the text has ${visible} units`, index)
    return marksAt(this.scope.read(), index)
  },
  removeMark(id) {
    const { scope } = this
    const state = scope.read()
    if (typeof id === 'string')
      for (const entry of opsLabelled(state[1], layoutOf(state).referrers, id)) endMark(scope, entry)
  },
  snapshot() {
    const state = this.scope.read()
    const isUnmarked = state[1].size === 0
    return {
      marksAt: index => (isUnmarked ? noMarks : marksAt(state, index)),
      mayMerge: (from, to, name) =>
        !!this.kind.rules[name]?.overlaps ||
        (!isUnmarked &&
          formatsIn(state, from, to).some(({ winners }) => winners.some(op => op.value?.name.includes(name)))),
    }
  },
  setOverlapping(from, to, name, values) {
    const { scope, kind } = this
    const state = scope.read()
    const formats = formatsIn(state, from, to)
    const isNamed = ({ value: op }: MarkEntry): boolean => op?.name === name && op.overlaps
    const present = new Set(formats.flatMap(({ winners }) => winners.filter(isNamed)))
    const write = (start: number, end: number, value: Json, like?: MarkEntry): unknown =>
      start < end && writeRange(scope, [start, end], { overlaps: true }, name, value, like ? labelDot(like) : null)
    if (present.size === 0 && !kind.rules[name]?.overlaps) return false
    for (const entry of present) {
      const { value } = entry.value as MarkOp
      if (values.some(other => valuesEqual(value, other))) continue
      const [start, end] = rangeIn(state[0], entry) as readonly [number, number]
      endMark(scope, entry)
      write(start, from, value, entry)
      write(to, Math.min(end, this.length), value, entry)
    }
    for (const value of checkValue(values) as Json[]) {
      const isEqual = (entry: MarkEntry): boolean => isNamed(entry) && valuesEqual(value, entry.value?.value)
      // A mark that continues an equal one keeps its id.
      if (!formats.every(({ winners }) => winners.some(isEqual)))
        write(from, to, value, winnersOf(state, Math.max(from - 1, 0)).find(isEqual))
    }
    return true
  },
}

/** Removes one overlapping mark. */
export function endMark(scope: Scope<RichTextState>, { id, counter, value }: DotEntry<MarkOp>): void {
  const { name, overlaps } = value as MarkOp
  if (overlaps) writeOp(scope, markOp(name, null, null, null, { id, counter }, true))
}

/** Writes an operation over a range of indices. */
export function writeRange(
  scope: Scope<RichTextState>,
  [from, to]: readonly [number, number],
  rule: Rule,
  name: string,
  value: Json,
  of: MarkOp['of'],
): DotEntry<MarkOp> {
  const write = (first: number, last: number): DotEntry<MarkOp> => {
    const { start, end } = rangeOf(scope.peek()[0], first, last, rule, value === null && !rule.isSingle)
    return writeOp(scope, markOp(name, value, start, end, of, rule.overlaps))
  }
  if (!rule.isSingle) return write(from, to)
  for (let at = from + 1; at < to; at++) write(at, at + 1)
  return write(from, from + 1)
}

/** Inserts directly after an element, or at the start, before any tombstones there. */
export function insertAfter({ scope, kind }: OpenRich, at: Dot | undefined, content: string): void {
  emitInsertion(textScope(scope, kind), at, content)
}

/** Gives a uniformly formatted range exactly these marks. */
function markExactly({ scope, kind }: OpenRich, from: number, to: number, wanted: MarkValues): void {
  const winners = winnersOf(scope.read(), from)
  const now = marksFrom(winners)
  for (const name of Object.keys({ ...now, ...wanted }).sort()) {
    const value = valueIn(wanted, name)
    if (valuesEqual(valueIn(now, name), value)) continue
    const rule = ruleOf(kind, 'insert', name)
    // Inherited overlapping marks stay, even if only their author's schema declares them as overlapping.
    const stays = rule.overlaps ? value === null : winners.some(({ value: op }) => op?.overlaps && op.name === name)
    if (!stays) writeRange(scope, [from, to], rule, name, value, null)
  }
}

function checkMarks(kind: RichKind, marks: MarkValues): MarkValues {
  if (!isPlainObject(marks)) throw wrong('insert', 'marks as a plain object', marks)
  const checked = checkValue(marks) as MarkValues
  for (const name of Object.keys(checked)) ruleOf(kind, 'insert', name)
  return checked
}

function ruleOf(kind: RichKind, what: string, name: string): Rule {
  const rule = ruleFor(kind, name)
  if (rule !== undefined) return rule
  const known = `one of the marks ${Object.keys(kind.rules).join(', ')}`
  throw wrong(what, kind.isOpen ? 'a well-formed mark name other than __proto__' : known, name)
}

/** Validates a range and widens it to whole surrogate pairs. Returns null if it is empty. */
function checkRange(scope: Scope<RichTextState>, what: string, from: number, to: number): [number, number] | null {
  const [text] = scope.peek()
  const { visible } = text.root
  if (!isIndex(to, visible) || !isIndex(from, to))
    throw wrong(what, `a range from 0 to ${visible}, as the text has ${visible} units`, [from, to])
  if (from === to) return null
  const whole = wholeUnits(text, from, to)
  return [whole.from, whole.to]
}

/** Moves a valid index out of a surrogate pair. */
function wholeIndex(scope: Scope<RichTextState>, index: number): number {
  const [text] = scope.peek()
  return Number.isInteger(index) ? pairStart(text, index) : index
}

function wrong(what: string, expected: string, got: unknown): InvariantError {
  return new InvariantError(
    'argument',
    `Rich text ${what}: expected ${expected}, got ${show(got)}. Nothing was changed.`,
  )
}
