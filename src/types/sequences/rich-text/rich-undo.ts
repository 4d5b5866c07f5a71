/**
 * Undo for rich texts. Characters are restored as in a plain text, and are then still inside their marks.
 *
 * A mark operation is undone by rewriting the value beneath it, at a rank just above its own. So any operation that won
 * over it still wins. A new operation refers to the one that it repeats, so that a later undo finds it, and comments
 * keep their ids.
 *
 * An *operation* sets or removes a mark between two *anchors*, which are positions before or after a character.
 * Operations *rank* by timestamp, then by id, and the highest one wins.
 */

import { compareDots, dotText } from '../../../clocks/dot'
import { countLeading } from '../../../core/collections/arrays'
import { eachDifference } from '../../../core/collections/champ-diff'
import type { Restored, Scope } from '../../contract'
import { isLive } from '../../dot-fun'
import { dotAtIndex } from '../span-tree'
import { pathTo } from '../state'
import type { TextState } from '../text/text'
import { type Copy, currentDot, restoreSequence } from '../undo'
import { groupByConflict, layoutOf, opsBetween, probeOf } from './mark-layout'
import { formatsIn, indexOfAnchor } from './mark-lookup'
import {
  type Anchor,
  anchorAt,
  compareRanks,
  endedBy,
  isInForce,
  labelDot,
  labelOf,
  type MarkEntry,
  type MarkOp,
  type MarkState,
  markOp,
  opAt,
  opsLabelled,
  type Referrers,
  rangeOf,
  withReferrer,
} from './mark-op'
import { endMark } from './rich-edit'
import { type RichKind, type RichTextState, textScope, writeOp } from './rich-state'

/** Undoes a change. Marks cost O(log m) for each operation on their ranges, and O(1) for each later operation. */
export function inverseRich(
  scope: Scope<RichTextState>,
  before: RichTextState,
  after: RichTextState,
  restored: Restored,
  kind: RichKind,
): void {
  if (restored.revertedTexts?.has(after)) return
  const written: MarkEntry[] = []
  const removed = new Set<string>()
  eachDifference(before[1], after[1], (key, old, now) => {
    const was = old?.find(isLive)
    const is = now?.find(isLive)
    if (was !== undefined && is === undefined) removed.add(key)
    if (was !== undefined || is === undefined) return
    const ended = endedBy(is)
    if (ended === undefined) written.push(is)
    else removed.add(ended)
  })
  // Builds the index of marks for the current version first, so that the versions made by the undo only update it.
  const referrers = written.length + removed.size > 0 ? layoutOf(scope.read()).referrers : undefined
  const copies = restoreSequence(textScope(scope, kind), before[0], after[0], restored)
  const state = scope.read()
  const [text, marks] = state
  const moved = (entry: MarkEntry, from: TextState): MarkEntry[] => movedOp(entry, from, text, restored)
  if (referrers !== undefined) {
    // A compaction drops what is covered, and unmarks with nothing beneath them.
    const gone = written.filter(entry => opAt(marks, dotText(entry)) === undefined)
    eachDifference(before[1], marks, (_, old, now) => {
      if (!now?.some(isLive)) gone.push(...(old ?? []).filter(isLive))
    })
    const former = gone.reduce(withReferrer, referrers)
    for (const entry of marksToEnd(written, before[1], marks, former)) endMark(scope, entry)
    const dropped = gone.filter(entry => opAt(after[1], dotText(entry))).flatMap(entry => moved(entry, after[0]))
    const dots = new Set(written.map(entry => dotText(entry)))
    const near = new Set(dropped)
    for (const entry of [...written, ...dropped.filter(entry => dots.has(dotText(entry)))]) {
      const { start, end, overlaps } = opOf(entry)
      const from = probeOf(text, start)
      const to = end && probeOf(text, end)
      if (!overlaps && from !== undefined && to !== undefined) opsBetween(state, from, to, near)
    }
    const rivals = groupByConflict(near)
    for (const name of new Set(written.map(entry => opOf(entry).name)))
      uncover(scope, rivals.get(name) ?? [], dots, after)
    const lost = [...removed].flatMap(key => opAt(before[1], key) ?? [])
    for (const entry of lost.filter(entry => isInForce(before[1], former, entry)).sort(compareRanks))
      for (const { value } of moved(entry, before[0])) writeOp(scope, repeated(entry, value as MarkOp), entry.stamp + 1)
  }
  if (before[1].size + marks.size > 0) for (const copy of copies) restyle(scope, before, copy)
}

/** Returns the overlapping marks that a change wrote, and their later copies. A mark that it only extended stays. */
function marksToEnd(
  written: readonly MarkEntry[],
  before: MarkState,
  now: MarkState,
  referrers: Referrers,
): MarkEntry[] {
  const found = new Set<MarkEntry>()
  for (const entry of written.filter(entry => opOf(entry).overlaps)) {
    const label = labelOf(entry)
    const isNew = opsLabelled(before, referrers, label).length === 0
    for (const op of opsLabelled(now, referrers, label)) if (isNew || compareDots(op, entry) === 0) found.add(op)
  }
  return [...found].sort(compareRanks)
}

function opOf(entry: MarkEntry): MarkOp {
  return entry.value as MarkOp
}

type Range = Pick<MarkOp, 'start' | 'end'>

function repeated(entry: MarkEntry, { start, end }: Range): MarkOp {
  const { name, value, overlaps } = opOf(entry)
  return markOp(name, value, start, end, labelDot(entry), overlaps)
}

function cancelled(entry: MarkEntry, { start, end }: Range): MarkOp {
  return markOp(opOf(entry).name, null, start, end, null)
}

/** Re-anchors an operation in the current text, whose characters may be copies. Returns none if they are missing. */
function movedOp(entry: MarkEntry, from: TextState, to: TextState, restored: Restored): MarkEntry[] {
  const move = (anchor: Anchor | null, isStart: boolean): Anchor | null | undefined => {
    if (anchor === null || pathTo(to, anchor)) return anchor
    const index = indexOfAnchor(from, anchor)
    if (index === undefined) return undefined
    const at = index - Number(anchor.isAfter)
    if (at < 0 || at >= from.root.visible) return at < 0 === isStart ? null : undefined
    const dot = currentDot(to, dotAtIndex(from, at), restored)
    return dot && anchorAt(dot, anchor.isAfter)
  }
  const op = opOf(entry)
  const start = move(op.start, true)
  const end = move(op.end, false)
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

/**
 * Overrides the `written` operations, and their later copies, with the values beneath them. All `rivals` have one name.
 */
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
      // The new operation must rank between `over` and `above`. It is skipped if it would also override `above`.
      if (above !== undefined && compareRanks({ ...over, id, stamp, counter: Infinity }, above) > 0) return
      const beneath = beneathLabel.get(label)
      const last = latest.get(over)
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
  text: TextState,
  entries: readonly MarkEntry[],
  visit: (stack: readonly MarkEntry[], start: Anchor | null, end: Anchor | null) => void,
): void {
  // An operation that reaches the end of the text needs no end event.
  const events = entries.flatMap(entry => {
    const { start, end } = opOf(entry)
    const from = probeOf(text, start)
    const to = probeOf(text, end)
    if (!from || !to || (end && from(end) <= 0)) return []
    return [{ probe: from, anchor: start, entry }, ...(end ? [{ probe: to, anchor: end, entry }] : [])]
  })
  const stack: MarkEntry[] = []
  let last: Anchor | null = null
  for (const event of events.sort((a, b) => b.probe(a.anchor))) {
    if (event.probe(last) !== 0) {
      visit(stack, last, event.anchor)
      last = event.anchor
    }
    const at = countLeading(stack, other => compareRanks(other, event.entry) < 0)
    if (stack[at] === event.entry) stack.splice(at, 1)
    else stack.splice(at, 0, event.entry)
  }
  visit(stack, last, null)
}

/** Gives copied characters the marks that the originals had. */
function restyle(scope: Scope<RichTextState>, before: RichTextState, [original, copy, length]: Copy): void {
  const state = scope.read()
  const first = indexOfAnchor(before[0], anchorAt(original, false)) as number
  const shift = (indexOfAnchor(state[0], anchorAt(copy, false)) as number) - first
  for (const old of formatsIn(before, first, first + length))
    for (const { from, to, winners } of formatsIn(state, old.from + shift, old.to + shift)) {
      // The rules are unknown for a field of another schema version, so the anchor decides whether the mark grows.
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
