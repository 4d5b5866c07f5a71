/**
 * Sets and ranges of dots, the `(writer, counter)` pairs that identify elements and writes.
 *
 * A *context* is a set of dots. A *span* is a stretch of consecutively inserted elements, all visible or all deleted.
 */

import {
  type CausalContext,
  type CollectedDots,
  collectDot,
  contextOfDots,
  hasSeen,
  runReaching,
} from '../../clocks/causal-context'
import { compareDots, type Dot } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import { getOf } from '../../clocks/replica-map'
import { itemsOf, type Sorted } from '../../core/collections/sorted'
import type { Horizon } from '../contract'
import { type DotEntry, type DotFun, isLive, liveEntries } from '../dot-fun'
import type { Span } from './span'

/** Consecutive elements of one writer. */
export interface Elements extends Dot {
  readonly length: number
}

export function hasDot(context: CausalContext, { id, counter }: Dot): boolean {
  return hasSeen(context, id, counter)
}

/** Copies the dot of a larger record. */
export function dotOnly({ id, counter }: Dot): Dot {
  return { id, counter }
}

/** Returns the dot of a span's element. */
export function dotIn({ run, offset }: Span<unknown>, index: number): Dot {
  return { id: run.id, counter: run.start + offset + index }
}

/**
 * Returns true if compaction may drop a write: every replica has seen it, and no offline client can still compete with
 * it.
 */
export function isSettled(horizon: Horizon, write: Dot & { readonly stamp: number }): boolean {
  return hasDot(horizon, write) && write.stamp <= (horizon.keepsAfter ?? Infinity)
}

export function dotsOfPieces(pieces: Sorted<Elements>): CausalContext {
  let dots: CollectedDots
  for (const { id, counter, length } of itemsOf(pieces)) dots = collectDot(dots, id, counter, counter + length - 1)
  return contextOfDots(dots)
}

export function dotsOfSpans(spans: readonly Span<unknown>[]): CausalContext {
  let dots: CollectedDots
  for (const span of spans) dots = collectSpan(dots, span, 0, span.length)
  return contextOfDots(dots)
}

/** Collects the dots of a span's elements `from … to - 1`. */
export function collectSpan(
  dots: CollectedDots,
  { run, offset }: Span<unknown>,
  from: number,
  to: number,
): CollectedDots {
  return collectDot(dots, run.id, run.start + offset + from, run.start + offset + to - 1)
}

/** Visits a writer's counter ranges in a context, clipped to `from … to`. All ends are inclusive. */
export function eachRangeWithin(
  context: CausalContext,
  id: ReplicaId,
  from: number,
  to: number,
  visit: (from: number, to: number) => void,
): void {
  const runs = getOf(context, id) ?? []
  for (let i = runReaching(runs, from); i < runs.length && (runs[i] as number) <= to; i += 2)
    visit(Math.max(from, runs[i] as number), Math.min(to, runs[i + 1] as number))
}

/** Splits `length` elements from a dot on into ranges inside and outside a context. Visits each by its offsets. */
export function splitBy(
  context: CausalContext,
  { id, counter }: Dot,
  length: number,
  visit: (from: number, to: number, isInside: boolean) => void,
): void {
  let next = 0
  eachRangeWithin(context, id, counter, counter + length - 1, (low, high) => {
    if (low - counter > next) visit(next, low - counter, false)
    next = high - counter + 1
    visit(low - counter, next, true)
  })
  if (next < length) visit(next, length, false)
}

/** Returns the entries that are live in `store` and not in `other`. */
export function onlyIn<Entry extends DotEntry<unknown>>(
  store: readonly Entry[],
  other: DotFun<unknown>,
): readonly Entry[] {
  return without(store.filter(isLive), liveEntries(other))
}

/** Returns the entries whose dots are not in `other`. Both must be sorted by dot. */
export function without<Entry extends Dot>(entries: readonly Entry[], other: readonly Dot[]): readonly Entry[] {
  let at = 0
  return entries.filter(entry => {
    while (at < other.length && compareDots(other[at] as Dot, entry) < 0) at++
    return at === other.length || compareDots(other[at] as Dot, entry) > 0
  })
}
