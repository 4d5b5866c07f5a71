/**
 * The mark operations of a rich text. Each one records a mark and its range.
 *
 * A range is anchored to elements, not to indices. Only compaction, or removing the whole text, drops an operation. The
 * reason is that text typed at the end of a mark may have the mark's last tombstone as its parent. That tombstone must
 * stay until all replicas know that the operation no longer applies. So removing a mark is an operation too.
 *
 * A *dot* is the id of an element or a write: its writer and a counter.
 */

import { compareDots, type Dot, dotText, isCounter } from '../../../clocks/dot'
import { isWellFormed, type ReplicaId } from '../../../clocks/replica-id'
import type { Reader, Writer } from '../../../codec/format'
import type { Json } from '../../../codec/value'
import { type Champ, champEach, champGet, champUpdate } from '../../../core/collections/champ'
import { champFrom } from '../../../core/collections/champ-build'
import type { Crdt } from '../../contract'
import { type DotEntry, type DotFun, dotFunType, isLive } from '../../dot-fun'
import { type DotMap, partsWithoutCodec } from '../../dot-map'
import { dotAtIndex } from '../span-tree'
import type { TextState } from '../text/text'

// The format of an operation, as JSON: [dot, stamp, [name, shape, …start, …end, value]].
//
// name        In a `richText`, the index among the sorted names. In a `richDocument`, twice the name's code, plus 1 if
//             it overlaps. Codes 1 to 8 are block, embed, link, bold, italic, underline, strike and code. Code 0 is
//             followed by the name.
// shape       0 marks, 2 unmarks, and 4 ends an overlapping mark. 1 and 3 restore a mark or an unmark. Shapes 1, 3 and
//             4 are followed by the dot that they refer to.
// start, end  0 for the edge of the text, or 1 (before) or 2 (after) with the writer and counter of an element.
// value       JSON, for marks only.
//
// An operation covers nothing until both of its elements have arrived. `block` and `embed` take one operation for each
// character.

/** The options of one kind of mark. */
export interface MarkRule {
  /**
   * With `'end'`, text typed at the end of the mark is marked too, as with bold. Use `'none'` for links. Default:
   * `'end'`.
   */
  readonly grows?: 'end' | 'none'
  /**
   * True if several such marks can cover the same text, as comments do. Each has its own id and does not grow. Default:
   * false.
   */
  readonly overlaps?: boolean
}

/** The kinds of marks of a rich text, by name. */
export interface MarkRules {
  readonly [name: string]: MarkRule
}

/** A rule as edits apply it. */
export interface Rule extends MarkRule {
  /** Every operation covers exactly one unit, so the mark never spreads. */
  readonly isSingle?: boolean
}

/** Joins the parts of a name. Operations with such a name describe other marks, and are not shown. */
export const separator = '\x1f'

/** The name of the operation that covers a deleted line. Its value is the line's block, or true for a paragraph. */
export const deletedName = '\x1f'

/** The name of the operation on a line feed that several users may store. Its value is the id of the line. */
export const standInName = '\x1fstandIn'

export function isMarkName(name: unknown): name is string {
  return typeof name === 'string' && name !== '__proto__' && isWellFormed(name)
}

/** A position before or after an element. */
export interface Anchor extends Dot {
  readonly isAfter: boolean
}

/** One operation on marks. A null value removes the mark from a range, or ends one overlapping mark. */
export interface MarkOp {
  readonly name: string
  readonly value: Json
  /** Null for the start of the text. */
  readonly start: Anchor | null
  /** Null for the end of the text. */
  readonly end: Anchor | null
  /** The operation that this one restores, continues or ends. */
  readonly of: Dot | null
  /** True if the author's rule lets the mark overlap. Readers follow this, not their own rules. */
  readonly overlaps: boolean
}

/** An operation with its dot and timestamp. */
export type MarkEntry = DotEntry<MarkOp>

/** The mark operations, keyed by their dots as strings. */
export type MarkState = DotMap<string, DotFun<MarkOp>>

export function markOp(
  name: string,
  value: Json,
  start: Anchor | null,
  end: Anchor | null,
  of: Dot | null,
  overlaps = false,
): MarkOp {
  return { name, value, start, end, of, overlaps }
}

export function anchorAt({ id, counter }: Dot, isAfter: boolean): Anchor {
  return { id, counter, isAfter }
}

/** Returns the id of a mark that applications see. It stays the same when an undo rewrites the mark. */
export function labelOf(entry: DotEntry<MarkOp>): string {
  return dotText(entry.value?.of ?? entry)
}

/** Returns the dot that {@link labelOf} names. */
export function labelDot({ id, counter, value }: DotEntry<MarkOp>): Dot {
  return value?.of ?? { id, counter }
}

/** Orders operations by timestamp, then by dot. The higher rank wins. */
export function compareRanks(a: DotEntry<unknown>, b: DotEntry<unknown>): number {
  return a.stamp - b.stamp || compareDots(a, b)
}

/** The operations of a state, in no order. */
export function opsOf(state: MarkState): DotEntry<MarkOp>[] {
  return entriesIn(state).filter(isLive)
}

function entriesIn(state: MarkState): MarkEntry[] {
  const all: MarkEntry[] = []
  champEach(state, entries => void all.push(...entries))
  return all
}

/** Returns the operation with a dot, given as text. */
export function opAt(state: MarkState, key: string): MarkEntry | undefined {
  return champGet(state, key)?.find(isLive)
}

/** Returns the dot, as text, of the overlapping mark that an operation ends; undefined for other operations. */
export function endedBy({ value }: MarkEntry): string | undefined {
  return value?.value === null && value.overlaps ? dotText(value.of as Dot) : undefined
}

/** Returns the operation with a name, unless it removes its mark. */
export function opNamed(winners: readonly MarkEntry[], name: string): MarkOp | undefined {
  return winners.find(({ value: op }) => op?.name === name && op.value)?.value
}

// The shapes of operations. One that restores a mark or an unmark has the next higher number.
const markShape = 0
const unmarkShape = 2
const endShape = 4

/** How the name of an operation is written, and whether it overlaps. */
export interface NameCodec {
  write(writer: Writer, op: MarkOp): void
  read(reader: Reader): readonly [name: string, overlaps: boolean]
}

/** Writes a name as its index among the declared ones. */
export function listedNames(rules: MarkRules): NameCodec {
  const names = Object.keys(rules).sort()
  return {
    write: (writer, { name }) => writer.uint(names.indexOf(name)),
    read(reader) {
      const index = reader.uint()
      const name = names[index] ?? reader.refuse(`one of the marks ${names.join(', ')}`, index)
      return [name, rules[name]?.overlaps === true]
    },
  }
}

/** The CRDT that holds the operations: a part of a rich text, never a type by itself. */
export function marksPart(names: NameCodec): Crdt<MarkState, null, null, 'causal'> {
  const child = dotFunType<MarkOp, null, null>({
    tag: 'mark',
    view: () => null,
    edit: () => null,
    stamped: true,
    writeValue: (writer, op) => writeMark(writer, op, names),
    readValue: reader => readMark(reader, names),
  })
  return {
    ...partsWithoutCodec<string, typeof child>(child),
    tag: 'marks',
    version: 1,
    kind: 'causal',
    children: [],
    view: () => null,
    edit: () => null,
    // The dot is the key, so it is written once.
    write: (writer, state) => child.write(writer, entriesIn(state).sort(compareDots)),
    read(reader) {
      const entries = child.read(reader)
      return champFrom(
        entries.map(entry => dotText(entry)),
        entries.map(entry => [entry]),
      )
    },
  }
}

function writeMark(writer: Writer, op: MarkOp, names: NameCodec): void {
  const { value, of } = op
  const isEnd = value === null && op.overlaps
  const shape = isEnd ? endShape : (value === null ? unmarkShape : markShape) + (of === null ? 0 : 1)
  writer.beginTuple()
  names.write(writer, op)
  writer.uint(shape)
  if (of !== null) writeDot(writer, of)
  if (shape !== endShape) for (const anchor of [op.start, op.end]) writeAnchor(writer, anchor)
  if (value !== null) writer.value(value)
  writer.end()
}

function readMark(reader: Reader, names: NameCodec): MarkOp {
  return reader.tuple(() => {
    const [name, overlaps] = names.read(reader)
    const shape = reader.uint()
    if (shape > endShape || (overlaps ? shape === unmarkShape || shape === unmarkShape + 1 : shape === endShape))
      reader.refuse(`an operation that is valid for ${name}`, shape)
    const of = shape === markShape || shape === unmarkShape ? null : readDot(reader)
    if (shape === endShape) return markOp(name, null, null, null, of, true)
    const start = readAnchor(reader)
    const end = readAnchor(reader)
    if (shape >= unmarkShape) return markOp(name, null, start, end, of)
    const value = reader.value() as Json
    return value === null ? reader.refuse('the value of a mark', null) : markOp(name, value, start, end, of, overlaps)
  })
}

function writeAnchor(writer: Writer, anchor: Anchor | null): void {
  writer.uint(anchor === null ? 0 : 1 + Number(anchor.isAfter))
  if (anchor !== null) writeDot(writer, anchor)
}

function readAnchor(reader: Reader): Anchor | null {
  const edge = reader.uint()
  if (edge > 2) reader.refuse('an anchor', edge)
  return edge === 0 ? null : anchorAt(readDot(reader), edge === 2)
}

function writeDot(writer: Writer, { id, counter }: Dot): void {
  writer.id(id)
  writer.uint(counter)
}

function readDot(reader: Reader): Dot {
  const id: ReplicaId = reader.id()
  const counter = reader.uint()
  if (!isCounter(counter)) reader.refuse('the dot of an element', counter)
  return { id, counter }
}

/**
 * The operations that repeat or end an overlapping mark, by the dot that they name. It may list more than a state has.
 */
export type Referrers = Champ<string, readonly MarkEntry[]>

/** Adds an operation, if it names an overlapping mark. */
export function withReferrer(referrers: Referrers, entry: MarkEntry): Referrers {
  if (!entry.value?.overlaps || entry.value.of === null) return referrers
  return champUpdate(referrers, labelOf(entry), (others = []) => [...others, entry])
}

function referrersIn(marks: MarkState, referrers: Referrers, key: string): MarkEntry[] {
  return (champGet(referrers, key) ?? []).flatMap(entry => opAt(marks, dotText(entry)) ?? [])
}

/** Returns true if an operation neither ends a mark nor is ended. An end may arrive before its mark. */
export function isInForce(marks: MarkState, referrers: Referrers, entry: MarkEntry): boolean {
  return endedBy(entry) === undefined && !referrersIn(marks, referrers, dotText(entry)).some(endedBy)
}

/** Returns the operations in force that make up the overlapping mark with an id, ascending by rank. */
export function opsLabelled(marks: MarkState, referrers: Referrers, label: string): MarkEntry[] {
  return [opAt(marks, label) ?? [], referrersIn(marks, referrers, label)]
    .flat()
    .filter(entry => entry.value?.overlaps && labelOf(entry) === label && isInForce(marks, referrers, entry))
    .sort(compareRanks)
}

// Converts a range of indices to the anchors of a mark.
//
// Source: Litt, Lim, Kleppmann & van Hardenberg, "Peritext" (CSCW 2022), section 3.2. A mark that grows ends before the
// next element; any other ends after its last element. No mark grows at its start. The removal of a mark that does not
// grow extends to the neighbours on both sides.

export interface MarkRange {
  readonly start: Anchor | null
  readonly end: Anchor | null
}

/** Returns the anchors for the non-empty range `from … to - 1`. O(log n). */
export function rangeOf(state: TextState, from: number, to: number, rule: MarkRule, isUnmark: boolean): MarkRange {
  const isSticky = rule.grows === 'none' || rule.overlaps === true
  const beside = (index: number, isAfter: boolean): Anchor | null =>
    index >= 0 && index < state.root.visible ? anchorAt(dotAtIndex(state, index), isAfter) : null
  return {
    start: isSticky && isUnmark ? beside(from - 1, true) : beside(from, false),
    end: isSticky && !isUnmark ? beside(to - 1, true) : beside(to, false),
  }
}
