/**
 * The layout of a rich text: an index of the mark operations that apply at each position. It is built once, and then
 * updated for each version.
 *
 * An *operation* sets or removes a mark between two *anchors*, which are positions before or after a character.
 * Operations *rank* by timestamp, then by id, and the highest one wins.
 */

import { compareDots, type Dot, dotText } from '../../../clocks/dot'
import type { ReplicaId } from '../../../clocks/replica-id'
import { getOf } from '../../../clocks/replica-map'
import { countLeading } from '../../../core/collections/arrays'
import { emptyChamp } from '../../../core/collections/champ'
import { eachDifference } from '../../../core/collections/champ-diff'
import { itemsOf, replaceItems, type Sorted } from '../../../core/collections/sorted'
import { isLive } from '../../dot-fun'
import { pushTo } from '../arrays'
import type { Elements } from '../dots'
import { overlapping } from '../pending'
import { comparePositions, type Run } from '../run'
import { findRun } from '../run-index'
import { eachSpan, type Node, type Path, spanAt } from '../span-tree'
import { pathTo, type WriterLog } from '../state'
import type { TextState } from '../text/text'
import { walkPair } from '../walk'
import {
  type Anchored,
  type Boundary,
  type BoundaryTree,
  type Branch,
  boundaryTree,
  entriesOf,
  type Probe,
  visitBoundaries,
  withAnchored,
  withBoundary,
} from './boundary-tree'
import {
  type Anchor,
  compareRanks,
  endedBy,
  isInForce,
  type MarkEntry,
  type MarkOp,
  type MarkState,
  opAt,
  opsOf,
  type Referrers,
  withReferrer,
} from './mark-op'
import { type Cached, cached, type RichTextState } from './rich-state'

// Finds the positions of all mark anchors in one pass over the spans.
//
// Anchors are looked up by the character ids in each span, so no positions are compared. An operation covers nothing
// unless both of its anchors are present and in order.

/** Returns the operations ascending by rank, except removed overlapping marks and their removals. O(m log m). */
export function activeOps(state: MarkState): MarkEntry[] {
  const all = opsOf(state)
  const ended = new Set(all.map(endedBy).filter(Boolean))
  if (ended.size === 0) return all.sort(compareRanks)
  return all.filter(entry => endedBy(entry) === undefined && !ended.has(dotText(entry))).sort(compareRanks)
}

export function anchorsOf(entries: readonly MarkEntry[]): Anchor[] {
  const anchors: Anchor[] = []
  for (const { value } of entries) for (const anchor of [value?.start, value?.end]) if (anchor) anchors.push(anchor)
  return anchors
}

/** The ends of an operation: `2i` is before element `i` (counting tombstones), `2i + 1` after it, and NaN unknown. */
export type Extent = readonly [from: number, to: number]

/** Returns a lookup for the extents of these operations. O((spans + m) log spans). */
export function extentsOf(root: Node<string>, entries: readonly MarkEntry[]): (entry: MarkEntry) => Extent {
  const byWriter = new Map<ReplicaId, { readonly first: number; readonly length: number; readonly at: number }[]>()
  let passed = 0
  if (entries.length > 0)
    eachSpan(root, ({ run, offset, length }) => {
      pushTo(byWriter, run.id, { first: run.start + offset, length, at: passed })
      passed += length
    })
  for (const spans of byWriter.values()) spans.sort((a, b) => a.first - b.first)
  const positionOf = (anchor: Anchor | null | undefined, edge: number): number => {
    if (!anchor) return edge
    const { id, counter, isAfter } = anchor
    const spans = byWriter.get(id) ?? []
    const span = spans[countLeading(spans, ({ first, length }) => first + length <= counter)]
    return span && span.first <= counter ? 2 * (span.at + counter - span.first) + Number(isAfter) : NaN
  }
  return ({ value }) => [positionOf(value?.start, -1), positionOf(value?.end, Infinity)]
}

/** Where the operations of one state apply. */
export interface Layout {
  readonly tree: BoundaryTree
  /** Operations with an anchor that is not in the text, ascending by that element. */
  readonly pending: Sorted<Waiting>
  readonly referrers: Referrers
}

/** An operation and an element that it waits for. */
interface Waiting extends Elements {
  readonly entry: MarkEntry
}

function waiting(text: TextState, entry: MarkEntry): Waiting {
  const { start, end } = entry.value as MarkOp
  const { id, counter } = (start !== null && !pathTo(text, start) ? start : end) as Dot
  return { id, counter, length: 1, entry }
}

function compareWaiting(a: Waiting, b: Waiting): number {
  return compareDots(a, b) || compareDots(a.entry, b.entry)
}

/** Returns the layout of a state. O(log n) after a small edit, plus the boundaries that new operations cover. */
export function layoutOf(state: RichTextState): Layout {
  return cached<Layout>(state, 'layout', (_, base) => (base && updateLayout(base, state)) ?? buildLayout(state))
}

/**
 * The position of an element (side 0), or right before (-1) or after it (1), to compare with anchors that are in the
 * text.
 */
export function probeAt({ writerLogs }: TextState, path: Path<string>, side: -1 | 0 | 1): Probe {
  const { run, offset: start } = spanAt(path)
  const offset = start + path.within
  return anchor => {
    if (anchor === null) return -1
    const own = findRun((getOf(writerLogs, anchor.id) as WriterLog).runs, anchor.counter) as Run
    return comparePositions(own, anchor.counter - own.start, run, offset) || (anchor.isAfter ? 1 : -1) - side
  }
}

/** The position at the start of the text. */
const atStart: Probe = anchor => (anchor === null ? 0 : 1)

/** The position of an anchor, where null is the start of the text. Undefined if the text lacks its element. */
export function probeOf(text: TextState, anchor: Anchor | null): Probe | undefined {
  if (anchor === null) return atStart
  const element = pathTo(text, anchor)
  return element && probeAt(text, element, anchor.isAfter ? 1 : -1)
}

/** A build costs about as much as visiting this many boundaries for each operation. */
const visitsPerOp = 16

/** Returns true if so many operations are new that one pass over the text costs less than a search for each. */
export function isBulk(older: RichTextState, [text, marks]: RichTextState): boolean {
  return marks.size - older[1].size > 32 + older[1].size / 4 + text.root.visible / 256
}

/** Updates the layout of an ancestor. Returns undefined if something was dropped since, or if building is cheaper. */
function updateLayout({ state: older, value: layout }: Cached<Layout>, state: RichTextState): Layout | undefined {
  if (isBulk(older, state)) return undefined
  const [text, marks] = state
  // A build also walks the text, which may be long and have few marks.
  const walk = 16 + text.root.visible / 64
  let { tree, pending, referrers } = layout
  let budget = visitsPerOp * (marks.size + walk)
  const todo = new Set<MarkEntry>()
  if (older[0].root !== text.root && (tree !== null || pending.length > 0))
    walkPair(older[0], text, {
      onlyA() {
        budget = -1
      },
      onlyB({ run, offset }, from, to) {
        const arrived = overlapping(run.id, run.start + offset + from, run.start + offset + to - 1)
        const woken = pending.length === 0 ? [] : itemsOf<Waiting>(pending, arrived)
        if (woken.length > 0) pending = replaceItems<Waiting>(pending, arrived, [])
        for (const { entry } of woken) todo.add(entry)
      },
    })
  if (marks === older[1] && todo.size === 0 && budget >= 0) return layout
  eachDifference(older[1], marks, (_, old, now) => {
    if (old?.some(isLive)) budget = -1
    const entry = now?.find(isLive)
    if (entry === undefined) return
    referrers = withReferrer(referrers, entry)
    const key = endedBy(entry)
    const affected = key === undefined ? entry : opAt(marks, key)
    if (affected !== undefined && endedBy(affected) === undefined) todo.add(affected)
  })
  for (const entry of [...todo].sort(compareRanks)) {
    const { start, end, overlaps } = entry.value as MarkOp
    const isEnded = !isInForce(marks, referrers, entry)
    // Only a faulty peer ends a non-overlapping mark. Finding the marks that it hid needs a rebuild.
    if (budget < 0 || (isEnded && !overlaps)) return undefined
    const from = probeOf(text, start)
    const to = end && probeOf(text, end)
    if (from === undefined || to === undefined) {
      const item = waiting(text, entry)
      pending = replaceItems(pending, other => compareWaiting(other, item), isEnded ? [] : [item])
      continue
    }
    tree = withBoundary(tree, entry, start, from)
    if (to !== null) tree = withBoundary(tree, entry, end, to)
    tree = visitBoundaries(tree, from, to, ({ winners }) => {
      budget--
      return isEnded ? winners.filter(other => other !== entry) : withWinner(winners, entry)
    })
  }
  return budget < 0 ? undefined : { tree, pending, referrers }
}

/** Operations with the same key hide each other. */
export function conflictKey(entry: MarkEntry): unknown {
  const { name, overlaps } = entry.value as MarkOp
  return overlaps ? entry : name
}

/** Groups the operations that compete with each other, keeping their order. */
export function groupByConflict(entries: Iterable<MarkEntry>): Map<unknown, MarkEntry[]> {
  const groups = new Map<unknown, MarkEntry[]>()
  for (const entry of entries) pushTo(groups, conflictKey(entry), entry)
  return groups
}

function withWinner(winners: readonly MarkEntry[], entry: MarkEntry): readonly MarkEntry[] {
  const key = conflictKey(entry)
  const rival = winners.find(other => conflictKey(other) === key)
  if (rival === undefined) return [...winners, entry]
  return compareRanks(rival, entry) > 0 ? winners : winners.map(other => (other === rival ? entry : other))
}

/** Sweeps over all anchors in document order. O(spans + m log m). */
function buildLayout([text, marks]: RichTextState): Layout {
  const entries = activeOps(marks)
  const extents = entries.map(extentsOf(text.root, entries))
  const pending: Waiting[] = []
  const events: { readonly at: number; readonly op: number; readonly anchor: Anchor | null }[] = []
  entries.forEach((entry, op) => {
    const { start, end } = entry.value as MarkOp
    const [from, to] = extents[op] as Extent
    if (Number.isNaN(from + to)) pending.push(waiting(text, entry))
    if (from < to) events.push({ at: from, op, anchor: start })
    if (from < to && end !== null) events.push({ at: to, op, anchor: end })
  })
  events.sort((a, b) => a.at - b.at)
  // For each group, the operations that have begun, ascending by rank. Finished ones are popped lazily.
  const groups = new Map<unknown, number[]>()
  const boundaries: Boundary[] = []
  const none: readonly MarkEntry[] = []
  let anchored: Anchored = null
  events.forEach(({ at, op, anchor }, i) => {
    const key = conflictKey(entries[op] as MarkEntry)
    const stack = groups.get(key) ?? []
    if (at === (extents[op] as Extent)[0])
      stack.splice(
        countLeading(stack, other => other < op),
        0,
        op,
      )
    while (stack.length > 0 && (extents[stack.at(-1) as number] as Extent)[1] <= at) stack.pop()
    if (stack.length === 0) groups.delete(key)
    else groups.set(key, stack)
    anchored = withAnchored(anchored, entries[op] as MarkEntry, anchor)
    if (events[i + 1]?.at === at) return
    const winners = groups.size > 0 ? [...groups.values()].map(ops => entries[ops.at(-1) as number] as MarkEntry) : none
    boundaries.push({ anchor, anchored, winners })
    anchored = null
  })
  const referrers = opsOf(marks).reduce<Referrers>(withReferrer, emptyChamp())
  return { tree: boundaryTree(boundaries), pending: pending.sort(compareWaiting), referrers }
}

// Finds all mark operations on a range, including overridden ones.
//
// It reads the boundary tree as an interval tree. Each subtree caches the furthest end of its operations when a search
// first needs it.

/** Null is the end of the text, and undefined stands for a subtree without operations. */
type Reach = Anchor | null | undefined

/**
 * Caches the furthest end in each subtree. That is valid for all versions that share the subtree, because they have its
 * anchors in the same order.
 */
const reaches = /* @__PURE__ */ new WeakMap<Branch, Reach>()

function reachOf(text: TextState, tree: BoundaryTree): Reach {
  if (tree === null) return undefined
  if (!reaches.has(tree)) {
    const ends = entriesOf(tree.anchored).map(({ value }) => (value as MarkOp).end)
    const isBeyond = (a: Reach, b: Reach): boolean =>
      a !== undefined && b !== null && (a === null || b === undefined || (probeOf(text, b) as Probe)(a) > 0)
    const all = [...ends, reachOf(text, tree.left), reachOf(text, tree.right)]
    reaches.set(
      tree,
      all.reduce((furthest, end) => (isBeyond(end, furthest) ? end : furthest)),
    )
  }
  return reaches.get(tree)
}

/** Adds the operations that begin before `to` and end after `from`. Null is the end of the text. O(log m) for each. */
export function opsBetween(
  state: RichTextState,
  from: Probe,
  to: Probe | null,
  found: Set<MarkEntry> = new Set(),
): Set<MarkEntry> {
  const passes = (end: Reach): boolean => end === null || (end !== undefined && from(end) > 0)
  const visit = (tree: BoundaryTree): void => {
    if (tree === null || !passes(reachOf(state[0], tree))) return
    visit(tree.left)
    if (to !== null && to(tree.anchor) >= 0) return
    for (const entry of entriesOf(tree.anchored)) if (passes((entry.value as MarkOp).end)) found.add(entry)
    visit(tree.right)
  }
  visit(layoutOf(state).tree)
  return found
}
