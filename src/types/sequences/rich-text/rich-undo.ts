/**
 * Undo of rich texts: letters as in a text, marks by new operations.
 *
 * Revived letters are still within their marks. An operation is taken back by writing what lies beneath it, at a rank just above
 * its own, so whatever had won over it still wins. A new operation names the one that it repeats, so that an undo of that one
 * finds it, and comments keep their ids.
 */

import { dotText } from '../../../core/clock/dot'
import { champOf } from '../../../core/collections/champ'
import { eachDifference } from '../../../core/collections/champ-diff'
import { countLeading } from '../../../core/collections/search'
import type { Restored, Scope } from '../../contract'
import { isLive } from '../../dot-fun'
import { dotAtIndex } from '../span-tree'
import type { TextState } from '../text/text'
import { restoreSequence } from '../undo'
import { type Copy, presentName } from '../undo-copies'
import { formatsIn, indexOfAnchor } from './mark-lookup'
import {
  type Anchor,
  anchorAt,
  compareRanks,
  endedBy,
  labelOf,
  type MarkEntry,
  type MarkOp,
  markOp,
  opAt,
  opsOf,
} from './mark-op'
import { locate, rangeOf } from './mark-range'
import { indexMarks, placesOfMarks } from './mark-walk'
import { endMark } from './rich-edit'
import { type RichKind, type RichTextState, textScope, writeOp } from './rich-state'

/** Undoes a change. O(spans + m log m) for m operations if it changed marks; otherwise as in a text. */
export function inverseRich(
  scope: Scope<RichTextState>,
  before: RichTextState,
  after: RichTextState,
  restored: Restored,
  kind: RichKind,
): void {
  const copies = restoreSequence(textScope(scope, kind), before[0], after[0], restored)
  const written: MarkEntry[] = []
  const removed = new Set<string>()
  eachDifference(before[1], after[1], (key, old, now) => {
    const [was, is] = [old?.find(isLive), now?.find(isLive)]
    if (was !== undefined && is === undefined) removed.add(key)
    if (was !== undefined || is === undefined) return
    const ended = endedBy(is)
    if (ended === undefined) written.push(is)
    else removed.add(ended)
  })
  const [text, marks] = scope.read()
  const moved = (entry: MarkEntry, from: TextState): MarkEntry[] => movedOp(entry, from, text, restored)
  if (written.length > 0) {
    const dots = new Set(written.map(entry => dotText(entry)))
    // A mark that the change only extended stays.
    const labels = new Set(written.map(labelOf))
    for (const entry of indexMarks(before[1]).ops) labels.delete(labelOf(entry))
    for (const entry of indexMarks(marks).ops)
      if (labels.has(labelOf(entry)) || dots.has(dotText(entry))) endMark(scope, entry)
    // A compaction drops what is covered, and unmarks with nothing beneath them.
    const dropped = opsOf(after[1]).filter(entry => opAt(marks, dotText(entry)) === undefined)
    const ops = [...opsOf(marks), ...dropped.flatMap(entry => moved(entry, after[0]))]
    for (const name of new Set(written.map(entry => opOf(entry).name))) {
      const rivals = ops.filter(entry => opOf(entry).name === name && !opOf(entry).overlaps)
      uncover(scope, rivals, dots, after)
    }
  }
  for (const entry of removed.size === 0 ? [] : indexMarks(before[1]).ops)
    for (const { value } of removed.has(dotText(entry)) ? moved(entry, before[0]) : [])
      writeOp(scope, repeated(entry, value as MarkOp), entry.stamp + 1)
  if (before[1].size + marks.size > 0) for (const copy of copies) restyle(scope, before, copy)
}

function opOf(entry: MarkEntry): MarkOp {
  return entry.value as MarkOp
}

type Range = Pick<MarkOp, 'start' | 'end'>

function repeated(entry: MarkEntry, { start, end }: Range): MarkOp {
  const { name, value, of, overlaps } = opOf(entry)
  return markOp(name, value, start, end, of ?? { id: entry.id, counter: entry.counter }, overlaps)
}

function cancelled(entry: MarkEntry, { start, end }: Range): MarkOp {
  return markOp(opOf(entry).name, null, start, end, null, false)
}

/** An operation of an earlier text, anchored at letters of the present one, which may be copies; none if they are missing. */
function movedOp(entry: MarkEntry, from: TextState, to: TextState, restored: Restored): MarkEntry[] {
  const move = (anchor: Anchor | null, isStart: boolean): Anchor | null | undefined => {
    if (anchor === null || locate(to, anchor)) return anchor
    const index = indexOfAnchor(from, anchor)
    if (index === undefined) return undefined
    const at = index - Number(anchor.isAfter)
    if (at < 0 || at >= from.root.visible) return at < 0 === isStart ? null : undefined
    const dot = presentName(to, dotAtIndex(from, at), restored)
    return dot && anchorAt(dot, anchor.isAfter)
  }
  const op = opOf(entry)
  const [start, end] = [move(op.start, true), move(op.end, false)]
  return start === undefined || end === undefined ? [] : [{ ...entry, value: { ...op, start, end } }]
}

/** A range in which an operation is overruled by the one that lay beneath. */
interface Patch {
  readonly over: MarkEntry
  readonly beneath: MarkEntry | undefined
  readonly stamp: number
  readonly start: Anchor | null
  end: Anchor | null
}

/** Overrules, among operations of one name, the written ones and those that have repeated them since. */
function uncover(
  scope: Scope<RichTextState>,
  rivals: readonly MarkEntry[],
  written: ReadonlySet<string>,
  after: RichTextState,
): void {
  const { writer: id } = scope
  const isWritten = (entry: MarkEntry): boolean => written.has(dotText(entry))
  const patches: Patch[] = []
  const latest = new Map<MarkEntry, Patch>()
  eachStack(scope.peek()[0], rivals, (stack, start, end) => {
    const beneathLabel = new Map<string, MarkEntry | undefined>()
    let below: MarkEntry | undefined
    stack.forEach((over, i) => {
      const label = labelOf(over)
      if (isWritten(over)) beneathLabel.set(label, below)
      else if (!beneathLabel.has(label) || opAt(after[1], dotText(over)) !== undefined) {
        below = over
        return
      }
      const stamp = over.stamp + Number(id < over.id)
      const above = stack[i + 1]
      // No rank is free between the two.
      if (above !== undefined && compareRanks({ ...over, id, stamp, counter: Infinity }, above) > 0) return
      const [beneath, last] = [beneathLabel.get(label), latest.get(over)]
      if (last?.end === start && last.beneath === beneath) last.end = end
      else {
        const patch = { over, beneath, stamp, start, end }
        patches.push(patch)
        latest.set(over, patch)
      }
    })
  })
  for (const patch of patches)
    writeOp(scope, patch.beneath ? repeated(patch.beneath, patch) : cancelled(patch.over, patch), patch.stamp)
}

/** Visits the ranges between anchors in order, each with the operations that cover it, ascending by rank. */
function eachStack(
  { root }: TextState,
  entries: readonly MarkEntry[],
  visit: (stack: readonly MarkEntry[], start: Anchor | null, end: Anchor | null) => void,
): void {
  const index = indexMarks(champOf(entries.map(entry => [dotText(entry), [entry]] as const)))
  const { starts, ends } = placesOfMarks(root, index)
  const events = index.ops.flatMap((entry, i) => {
    const [from, to] = [starts[i] as number, ends[i] as number]
    const { start, end } = opOf(entry)
    return from < to
      ? [
          { place: from, anchor: start, entry },
          { place: to, anchor: end, entry },
        ]
      : []
  })
  const stack: MarkEntry[] = []
  let last: (typeof events)[number] | undefined
  for (const event of events.sort((a, b) => a.place - b.place || 0)) {
    if (event.place !== last?.place) {
      if (last !== undefined) visit(stack, last.anchor, event.anchor)
      last = event
    }
    const at = countLeading(stack, other => compareRanks(other, event.entry) < 0)
    if (stack[at] === event.entry) stack.splice(at, 1)
    else stack.splice(at, 0, event.entry)
  }
}

/** Gives copied letters the marks that the originals had. */
function restyle(scope: Scope<RichTextState>, before: RichTextState, [original, copy, length]: Copy): void {
  const state = scope.read()
  const first = indexOfAnchor(before[0], anchorAt(original, false)) as number
  const shift = (indexOfAnchor(state[0], anchorAt(copy, false)) as number) - first
  for (const old of formatsIn(before, first, first + length))
    for (const { from, to, winners } of formatsIn(state, old.from + shift, old.to + shift)) {
      // The rules of a carried text do not tell whether a mark grows.
      const rangeLike = (entry: MarkEntry): Range =>
        rangeOf(state[0], from, to, { grows: opOf(entry).end?.isAfter ? 'none' : 'end' }, false)
      for (const entry of winners) {
        const { name, value, overlaps } = opOf(entry)
        if (!overlaps && value !== null && !old.winners.some(other => opOf(other).name === name))
          writeOp(scope, cancelled(entry, rangeLike(entry)))
      }
      for (const entry of old.winners)
        if (!winners.some(other => labelOf(other) === labelOf(entry))) writeOp(scope, repeated(entry, rangeLike(entry)))
    }
}
