/**
 * Finds the positions of all mark anchors in one pass over the spans.
 *
 * Anchors are looked up by the dots of each span, so no positions are compared. An operation covers nothing unless both
 * of its anchors are present and in order.
 */

import { dotText } from '../../../clocks/dot'
import type { ReplicaId } from '../../../clocks/replica-id'
import { countLeading } from '../../../core/collections/search'
import type { DotEntry } from '../../dot-fun'
import type { Content } from '../span'
import { eachSpan, type Node } from '../span-tree'
import { compareRanks, endedBy, type MarkOp, type MarkState, opsOf } from './mark-op'

/** An anchor of one operation. */
export interface AnchorRef {
  readonly counter: number
  readonly isAfter: boolean
  readonly isStart: boolean
  /** The index of the operation in `MarkIndex.ops`. */
  readonly op: number
}

/** The operations that count, ascending by rank, and their anchors by element. */
export interface MarkIndex {
  readonly ops: readonly DotEntry<MarkOp>[]
  /** By writer of the element, ascending by counter. */
  readonly anchors: ReadonlyMap<ReplicaId, readonly AnchorRef[]>
}

/** Indexes all operations, except removed overlapping marks and their removals. O(m log m). */
export function indexMarks(state: MarkState): MarkIndex {
  const all = opsOf(state)
  const ended = new Set(all.map(endedBy))
  const ops = all.filter(entry => endedBy(entry) === undefined && !ended.has(dotText(entry))).sort(compareRanks)
  const anchors = new Map<ReplicaId, AnchorRef[]>()
  ops.forEach(({ value }, op) => {
    for (const isStart of [true, false]) {
      const anchor = isStart ? value?.start : value?.end
      if (!anchor) continue
      const { id, counter, isAfter } = anchor
      const ref = { counter, isAfter, isStart, op }
      anchors.get(id)?.push(ref) ?? anchors.set(id, [ref])
    }
  })
  for (const refs of anchors.values()) refs.sort((a, b) => a.counter - b.counter)
  return { ops, anchors }
}

/** Returns the anchors at a writer's elements `from … to`, ascending. O(log m + found). */
function refsWithin({ anchors }: MarkIndex, id: ReplicaId, from: number, to: number): readonly AnchorRef[] {
  const refs = anchors.get(id) ?? []
  return refs.slice(
    countLeading(refs, ref => ref.counter < from),
    countLeading(refs, ref => ref.counter <= to),
  )
}

/** The ends of each operation: `2i` is before element `i` (counting tombstones), `2i + 1` after it, NaN unknown. */
export interface MarkPlaces {
  readonly starts: readonly number[]
  readonly ends: readonly number[]
}

/** O(spans + anchors). */
export function placesOfMarks<C extends Content>(root: Node<C>, index: MarkIndex): MarkPlaces {
  const starts = index.ops.map(({ value }) => (value?.start === null ? -1 : Number.NaN))
  const ends = index.ops.map(({ value }) => (value?.end === null ? Infinity : Number.NaN))
  let place = 0
  if (index.anchors.size > 0)
    eachSpan(root, ({ run, offset, length }) => {
      const first = run.start + offset
      for (const { counter, isAfter, isStart, op } of refsWithin(index, run.id, first, first + length - 1))
        (isStart ? starts : ends)[op] = 2 * (place + counter - first) + (isAfter ? 1 : 0)
      place += length
    })
  return { starts, ends }
}
