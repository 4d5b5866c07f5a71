/**
 * Reads the marks of a rich text by index, from its layout.
 */

import type { Json } from '../../../codec/value'
import { indexBeside } from '../cursor'
import { pathAt } from '../span-tree'
import { cutsPair } from '../text/pairs'
import type { TextState } from '../text/text'
import { type Probe, visitBoundaries, winnersAt } from './boundary-tree'
import { mergedValue, sortedRecord } from './mark-fields'
import { layoutOf, probeAt, probeOf } from './mark-layout'
import { type Anchor, compareRanks, labelOf, type MarkEntry, type MarkOp, separator } from './mark-op'
import type { RichTextState } from './rich-state'

/** The marks of one character, by name. */
export type Marks = Readonly<Record<string, Json>>

/** The value of a mark, or null. Safe for names such as `constructor`. */
export function valueIn(marks: Partial<Marks>, name: string): Json {
  return Object.hasOwn(marks, name) ? (marks[name] ?? null) : null
}

/** The marks of plain text. */
export const noMarks: Marks = /* @__PURE__ */ Object.freeze({})

/** Returns frozen marks, ascending by name, without those that are null. */
export function marksOf(values: ReadonlyMap<string, Json>): Marks {
  return sortedRecord(values, null) ?? noMarks
}

/** Returns the marks that some operations make together. */
export function marksFrom(ops: readonly MarkEntry[]): Marks {
  if (ops.length === 0) return noMarks
  const values = new Map<string, Json>()
  const sets = new Map<string, Map<string, Json>>()
  const sorted = [...ops].sort(compareRanks)
  const patchedNames = new Set<string>()
  for (const entry of sorted) {
    const { name, value, overlaps } = entry.value as MarkOp
    if (overlaps) sets.set(name, (sets.get(name) ?? new Map()).set(labelOf(entry), value))
    else if (name.includes(separator)) patchedNames.add(name.split(separator)[0] as string)
    else values.set(name, value)
  }
  for (const name of patchedNames) values.set(name, mergedValue(sorted, name, values.get(name) ?? null))
  for (const [name, set] of sets) values.set(name, marksOf(set))
  return marksOf(values)
}

/** Returns the operations that win at the unit with an index. O(log n). */
export function winnersOf(state: RichTextState, index: number): readonly MarkEntry[] {
  return winnersAt(layoutOf(state).tree, probeOfIndex(state[0], index))
}

/** Returns the operations that win right behind an anchor, which must be in the text. Null is its start. */
export function winnersAfter(state: RichTextState, anchor: Anchor | null): readonly MarkEntry[] {
  return winnersAt(layoutOf(state).tree, probeOf(state[0], anchor) as Probe)
}

/** Returns the marks of the unit with an index, or none at the end of the text. */
export function marksAt(state: RichTextState, index: number): Marks {
  return marksFrom(index < state[0].root.visible ? winnersOf(state, index) : [])
}

/** A range of indices with the same winners. */
export interface Format {
  readonly from: number
  readonly to: number
  readonly winners: readonly MarkEntry[]
}

/** Divides a range at its boundaries. O(log n) for each of them. */
export function formatsIn(state: RichTextState, start: number, end: number): readonly Format[] {
  if (start >= end) return []
  const [text] = state
  const formats: Format[] = []
  let from = start
  let winners = winnersOf(state, start)
  if (end - start > 1)
    visitBoundaries(layoutOf(state).tree, probeOfIndex(text, start), probeOfIndex(text, end - 1), next => {
      const to = indexOfAnchor(text, next.anchor as Anchor) as number
      if (to > from) formats.push({ from, to, winners })
      from = to
      winners = next.winners
      return undefined
    })
  if (end > from) formats.push({ from, to: end, winners })
  return formats
}

/** Returns the index of an anchor; undefined if it is not in the text. A surrogate pair goes with its first half. */
export function indexOfAnchor(text: TextState, anchor: Anchor): number | undefined {
  const index = indexBeside(text, anchor, anchor.isAfter)
  return index && index + Number(cutsPair(text, index))
}

/** The position of the unit with an index. */
export function probeOfIndex(text: TextState, index: number): Probe {
  return probeAt(text, pathAt(text.root, index), 0)
}
