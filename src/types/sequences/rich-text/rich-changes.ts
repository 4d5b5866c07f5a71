/**
 * The steps that take an editor from one version of a rich text to another.
 *
 * An *operation* sets or removes a mark between two *anchors*, which are positions before or after a character.
 */

import { type Json, valuesEqual } from '../../../codec/value'
import { eachDifference } from '../../../core/collections/champ-diff'
import { unsharedItems } from '../../../core/collections/sorted'
import { isLive } from '../../dot-fun'
import type { TextState } from '../text/text'
import { elementChanges, textChanges } from '../text/text-changes'
import { isBulk, layoutOf } from './mark-layout'
import { type Format, formatsIn, indexOfAnchor, type Marks, marksFrom, noMarks, valueIn } from './mark-lookup'
import { endedBy, type MarkEntry, type MarkOp, opAt } from './mark-op'
import type { RichTextState } from './rich-state'

/**
 * One retain, insert or delete step over a text. An insert lists all its marks. A retain lists the changed marks, with
 * null for removed ones.
 */
export type RichChange =
  | { readonly retain: number; readonly marks?: Marks }
  | { readonly insert: string; readonly marks?: Marks }
  | { readonly delete: number }

type Range = readonly [from: number, to: number]

const everywhere: readonly Range[] = [[0, Infinity]]

/**
 * The steps from `older` to `newer`, without a plain retain at the end. Marks are compared only under operations that
 * differ: O(log n) for each edit, and for each boundary there.
 */
export function richChanges(older: RichTextState, newer: RichTextState): readonly RichChange[] {
  const steps = elementChanges(older[0], newer[0])
  const ranges = steps === undefined || older[0].root.visible === 0 ? everywhere : restyledRanges(older, newer)
  const out: RichChange[] = []
  // The index in the newer text, how far the older one is ahead of it, and the first range that is not done.
  let at = 0
  let shift = 0
  let next = 0
  const retain = (end: number, marks: Marks): void => {
    if (end <= at) return
    append(out, { retain: end - at }, marks)
    at = end
  }
  const compare = (end: number): void => {
    const before = formatsIn(older, at + shift, end + shift)
    const after = formatsIn(newer, at, end)
    for (let i = 0, j = 0; at < end; ) {
      const was = before[i] as Format
      const is = after[j] as Format
      retain(Math.min(was.to - shift, is.to), changedMarks(was.winners, is.winners))
      if (was.to - shift === at) i++
      if (is.to === at) j++
    }
  }
  const keep = (end: number): void => {
    while (at < end) {
      const [from, to] = ranges[next] ?? [end, end]
      if (to <= at) next++
      else if (from > at) retain(Math.min(from, end), noMarks)
      else compare(Math.min(to, end))
    }
  }
  for (const step of steps ?? textChanges(older[0], newer[0])) {
    if ('retain' in step) keep(at + step.retain)
    else if ('delete' in step) {
      out.push(step)
      shift += step.delete
    } else {
      for (const { from, to, winners } of formatsIn(newer, at, at + step.insert.length))
        append(out, { insert: step.insert.slice(from - at, to - at) }, marksFrom(winners))
      at += step.insert.length
      shift -= step.insert.length
    }
  }
  keep(newer[0].root.visible)
  const last = out.at(-1)
  if (last !== undefined && 'retain' in last && last.marks === undefined) out.pop()
  return out
}

/** Returns the ranges of the newer text where retained units may have other marks, ascending by start. */
export function restyledRanges(older: RichTextState, newer: RichTextState): readonly Range[] {
  if (isBulk(older, newer)) return everywhere
  // An operation that both have differs if it is pending in just one.
  const was = layoutOf(older).pending
  const is = layoutOf(newer).pending
  const waiting = was === is ? [] : [...unsharedItems(was, is), ...unsharedItems(is, was)]
  const differing = new Set<MarkEntry | undefined>(waiting.map(({ entry }) => entry))
  eachDifference(older[1], newer[1], (_, old = [], now = []) => {
    for (const entry of [...old, ...now].filter(isLive)) {
      const key = endedBy(entry)
      differing.add(key === undefined ? entry : opAt(newer[1], key))
    }
  })
  const ranges: Range[] = []
  for (const entry of differing) {
    const range = entry && rangeIn(newer[0], entry)
    if (range) ranges.push(range)
    else if (entry && rangeIn(older[0], entry)) return everywhere
  }
  return ranges.sort((a, b) => a[0] - b[0])
}

/** Returns the indices that an operation covers; undefined if the text lacks one of its anchors. */
export function rangeIn(text: TextState, { value }: MarkEntry): Range | undefined {
  const { start, end } = value as MarkOp
  const from = start === null ? 0 : indexOfAnchor(text, start)
  const to = end === null ? Infinity : indexOfAnchor(text, end)
  return from === undefined || to === undefined ? undefined : [from, to]
}

/** Adds a step, or extends the last one if it is of the same kind and has the same marks. */
function append(out: RichChange[], step: { retain?: number; insert?: string; marks?: Marks }, marks: Marks): void {
  const last = out.at(-1)
  const kind = 'retain' in step ? 'retain' : 'insert'
  if (last && kind in last && valuesEqual(Object(last).marks ?? noMarks, marks)) Object(last)[kind] += step[kind]
  else {
    if (Object.keys(marks).length > 0) step.marks = marks
    out.push(step as RichChange)
  }
}

function changedMarks(was: readonly MarkEntry[], is: readonly MarkEntry[]): Marks {
  if (was.length === is.length && was.every((entry, i) => entry === is[i])) return noMarks
  return difference(marksFrom(was), marksFrom(is))
}

/** Returns the marks that differ, with null for removed ones. */
export function difference(was: Marks, is: Marks): Marks {
  const changed: Record<string, Json> = {}
  for (const name of Object.keys(was).concat(Object.keys(is)).sort())
    if (!valuesEqual(valueIn(was, name), valueIn(is, name))) changed[name] = valueIn(is, name)
  return changed
}
