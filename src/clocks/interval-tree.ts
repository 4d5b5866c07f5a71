/**
 * The two trees of an interval tree clock, and the paper's functions on them, in its order and under its names.
 *
 * Both trees are kept in normal form. An id never has two equal leaves under one node. The lower of an event's two
 * children always starts at 0. Recursion is as deep as the id, at most 1,000 levels.
 *
 * Source: Almeida, Baquero & Fonte, "Interval Tree Clocks" (OPODIS 2008), section 5. `unite` is their `sum`.
 */
import { invariant } from '../core/base/error'

/** The share of an interval that a stamp owns: none (0), all (1), or a share of each half. */
export type IntervalId = 0 | 1 | { readonly left: IntervalId; readonly right: IntervalId }

/** The event counts over an interval: one height, or a base height plus the counts of each half. */
export type IntervalEvent =
  | number
  | { readonly base: number; readonly left: IntervalEvent; readonly right: IntervalEvent }

/** Bounds the recursion. */
export const itcDepthMax = 1000

/** Creates an id node. The result is in normal form if both halves are. */
export function idOf(left: IntervalId, right: IntervalId): IntervalId {
  return left === right && isLeaf(left) ? left : { left, right }
}

/** Creates an event node. The result is in normal form if both children are. */
export function eventOf(base: number, left: IntervalEvent, right: IntervalEvent): IntervalEvent {
  if (left === right && isLeaf(left)) return base + left
  const least = Math.min(minOf(left), minOf(right))
  return { base: base + least, left: lift(left, -least), right: lift(right, -least) }
}

export function isLeaf(tree: IntervalId | IntervalEvent): tree is number {
  return typeof tree === 'number'
}

export function depthOf(id: IntervalId): number {
  return isLeaf(id) ? 0 : 1 + Math.max(depthOf(id.left), depthOf(id.right))
}

/** The lowest height. */
function minOf(event: IntervalEvent): number {
  return isLeaf(event) ? event : event.base
}

/** The greatest height. */
export function maxOf(event: IntervalEvent): number {
  return isLeaf(event) ? event : event.base + Math.max(maxOf(event.left), maxOf(event.right))
}

function lift(event: IntervalEvent, by: number): IntervalEvent {
  if (by === 0) return event
  return isLeaf(event) ? event + by : { base: event.base + by, left: event.left, right: event.right }
}

/** Splits an id into two disjoint ids. */
export function split(id: IntervalId): readonly [IntervalId, IntervalId] {
  if (id === 0) return [0, 0]
  if (id === 1) return [idOf(1, 0), idOf(0, 1)]
  if (id.left === 0) {
    const [a, b] = split(id.right)
    return [idOf(0, a), idOf(0, b)]
  }
  if (id.right === 0) {
    const [a, b] = split(id.left)
    return [idOf(a, 0), idOf(b, 0)]
  }
  return [idOf(id.left, 0), idOf(0, id.right)]
}

/** Returns the union of two ids. Throws if they overlap. */
export function unite(a: IntervalId, b: IntervalId): IntervalId {
  if (a === 0) return b
  if (b === 0) return a
  invariant(a !== 1 && b !== 1, 'argument', () => {
    return (
      'Interval tree clock: expected stamps that own different parts. ' +
      'Use itcFork instead of copying a stamp, or join the result of itcPeek.'
    )
  })
  return idOf(unite(a.left, b.left), unite(a.right, b.right))
}

/** Returns true if `a`, raised by `up`, is nowhere higher than `b`. */
export function eventLeq(a: IntervalEvent, b: IntervalEvent, up = 0): boolean {
  if (minOf(a) + up > minOf(b)) return false
  if (isLeaf(a)) return true
  if (isLeaf(b)) return maxOf(a) + up <= b
  const rise = up + a.base - b.base
  return eventLeq(a.left, b.left, rise) && eventLeq(a.right, b.right, rise)
}

/** Returns the pointwise maximum. */
export function joinEvents(a: IntervalEvent, b: IntervalEvent): IntervalEvent {
  if (a === b) return a
  if (isLeaf(a) && isLeaf(b)) return Math.max(a, b)
  if (minOf(a) > minOf(b)) return joinEvents(b, a)
  const low = nodeOf(a)
  const high = nodeOf(b)
  const rise = high.base - low.base
  const left = joinEvents(low.left, lift(high.left, rise))
  return eventOf(low.base, left, joinEvents(low.right, lift(high.right, rise)))
}

/** Raises the owned parts of an event where that simplifies the tree, but never above its maximum. */
export function fill(id: IntervalId, event: IntervalEvent): IntervalEvent {
  if (id === 0 || isLeaf(event)) return event
  if (id === 1) return maxOf(event)
  if (id.left === 1) {
    const right = fill(id.right, event.right)
    return eventOf(event.base, Math.max(maxOf(event.left), minOf(right)), right)
  }
  if (id.right === 1) {
    const left = fill(id.left, event.left)
    return eventOf(event.base, left, Math.max(maxOf(event.right), minOf(left)))
  }
  return eventOf(event.base, fill(id.left, event.left), fill(id.right, event.right))
}

/** The result of `grow`. Adding a node costs more than any depth. */
interface Growth {
  readonly event: IntervalEvent
  readonly cost: number
}

/** Adds 1 to the owned part where that enlarges the tree least. `id` must not be 0. */
export function grow(id: IntervalId, event: IntervalEvent): Growth {
  if (isLeaf(event)) {
    if (id === 1) return { event: event + 1, cost: 0 }
    const grown = grow(id, nodeOf(event))
    return { event: grown.event, cost: grown.cost + itcDepthMax + 1 }
  }
  // `fill` has flattened every fully owned subtree, so `id` has two halves here.
  const parts = id as Exclude<IntervalId, number>
  const left = parts.left === 0 ? undefined : grow(parts.left, event.left)
  const right = parts.right === 0 ? undefined : grow(parts.right, event.right)
  if (right === undefined || (left !== undefined && left.cost < right.cost)) {
    return { event: { base: event.base, left: left!.event, right: event.right }, cost: left!.cost + 1 }
  }
  return { event: { base: event.base, left: event.left, right: right.event }, cost: right.cost + 1 }
}

function nodeOf(event: IntervalEvent): Exclude<IntervalEvent, number> {
  return isLeaf(event) ? { base: event, left: 0, right: 0 } : event
}
