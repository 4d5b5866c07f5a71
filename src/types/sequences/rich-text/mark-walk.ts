/**
 * Finds the positions of all mark anchors in one pass over the spans.
 *
 * Anchors are looked up by the dots of each span, so no positions are compared. An operation covers nothing unless both
 * of its anchors are present and in order.
 */

import { dotText } from '../../../clocks/dot'
import type { ReplicaId } from '../../../clocks/replica-id'
import { countLeading } from '../../../core/collections/search'
import { pushTo } from '../arrays'
import { eachSpan, type Node } from '../span-tree'
import type { Anchor, MarkEntry } from './mark-op'
import { compareRanks, endedBy, type MarkState, opsOf } from './mark-op'

/** Returns the operations ascending by rank, except removed overlapping marks and their removals. O(m log m). */
export function activeOps(state: MarkState): MarkEntry[] {
  const all = opsOf(state)
  const ended = new Set(all.map(endedBy))
  return all.filter(entry => endedBy(entry) === undefined && !ended.has(dotText(entry))).sort(compareRanks)
}

export function anchorsOf(entries: readonly MarkEntry[]): Anchor[] {
  const anchors: Anchor[] = []
  for (const { value } of entries) for (const anchor of [value?.start, value?.end]) if (anchor) anchors.push(anchor)
  return anchors
}

/** The ends of an operation: `2i` is before element `i` (counting tombstones), `2i + 1` after it, and NaN unknown. */
export type Extent = readonly [from: number, to: number]

/** Returns a lookup for the extents of these operations. O((spans + m) log m). */
export function extentsOf(root: Node<string>, entries: readonly MarkEntry[]): (entry: MarkEntry) => Extent {
  const byWriter = new Map<ReplicaId, Anchor[]>()
  for (const anchor of anchorsOf(entries).sort((a, b) => a.counter - b.counter)) pushTo(byWriter, anchor.id, anchor)
  const positions = new Map<Anchor, number>()
  let passed = 0
  if (byWriter.size > 0)
    eachSpan(root, ({ run, offset, length }) => {
      const first = run.start + offset
      const anchors = byWriter.get(run.id) ?? []
      const countBelow = (counter: number): number => countLeading(anchors, anchor => anchor.counter < counter)
      for (const anchor of anchors.slice(countBelow(first), countBelow(first + length)))
        positions.set(anchor, 2 * (passed + anchor.counter - first) + Number(anchor.isAfter))
      passed += length
    })
  const positionOf = (anchor: Anchor | null | undefined, edge: number): number =>
    anchor ? (positions.get(anchor) ?? NaN) : edge
  return ({ value }) => [positionOf(value?.start, -1), positionOf(value?.end, Infinity)]
}
