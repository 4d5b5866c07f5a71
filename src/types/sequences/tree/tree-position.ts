/**
 * The position of a node among its siblings: a complete path in a Fugue tree, comparable without other state.
 *
 * In Fugue, each element is a left or right child of another, and elements are ordered by an in-order walk. Consecutive
 * positions of one replica form a *chain*, which takes one step of a path regardless of its length. A writer extends
 * its own outermost chain that fits, so paths stay short when replicas take turns appending. Only a replica that has
 * seen a series of insertions can insert between them, so concurrent series do not interleave.
 *
 * Source: Weidner & Kleppmann, "The Art of the Fugue" (2023). We differ: there are no tombstones, since each position
 * contains its ancestors, as in list-positions. And a chain can be extended past the descendants of its last element.
 */
import type { ReplicaId } from '../../../clocks/replica-id'

/** One step of a path: a chain, and the element of it where the path branches off or ends. */
export interface Step {
  /** The owner of the chain. No other replica extends it. */
  readonly id: ReplicaId
  /** The counter in the id (the dot) of the write that began the chain. */
  readonly start: number
  /** True if the chain is a left child of the previous step. It grows in the same direction. */
  readonly isLeft: boolean
  /** The counter of the dot that made the element. */
  readonly at: number
}

/** The last step has the position's own dot. The empty path is the root, which precedes all positions. */
export type Position = readonly Step[]

export function makeStep(id: ReplicaId, start: number, isLeft: boolean, at: number): Step {
  return { id, start, isLeft, at }
}

/** The order of siblings. O(steps). */
export function comparePositions(a: Position, b: Position): number {
  const common = sharedSteps(a, b)
  const ours = a[common]
  const theirs = b[common]
  if (ours === undefined || theirs === undefined) {
    if (ours === theirs) return 0
    // One is an ancestor of the other.
    const isLeft = (ours ?? theirs)?.isLeft === true
    return isLeft === (ours === undefined) ? 1 : -1
  }
  if (ours.isLeft !== theirs.isLeft) return ours.isLeft ? -1 : 1
  if (ours.id !== theirs.id) return ours.id < theirs.id ? -1 : 1
  if (ours.start !== theirs.start) return ours.start - theirs.start
  return ours.isLeft ? theirs.at - ours.at : ours.at - theirs.at
}

/**
 * From this depth on, a new chain starts beside another one if the order of their ids allows it. Otherwise each writer
 * that appends would add a step to all later positions, and each page load is a writer.
 */
const nestedMax = 6

/**
 * A fresh position between two neighbours. O(steps).
 *
 * @param before the left neighbour; the empty path for none.
 * @param counter of the dot that is to stand there.
 */
export function positionBetween(
  before: Position,
  after: Position | undefined,
  id: ReplicaId,
  counter: number,
): Position {
  const isLeft = after !== undefined && continuesRight(before, after)
  const [of, other] = isLeft ? [after, before] : [before, after ?? []]
  const common = sharedSteps(of, other)
  // Finds this replica's outermost chain that grows in this direction and does not contain the other neighbour.
  const from = common < of.length && isSameChain(of[common], other[common]) ? common + 1 : common
  for (let k = from; k < of.length; k++) {
    const step = of[k] as Step
    const isOwn = step.id === id
    const passes = k > common && k >= nestedMax && id < step.id === isLeft
    if (step.isLeft === isLeft && (isOwn || passes))
      return [...of.slice(0, k), makeStep(id, isOwn ? step.start : counter, isLeft, counter)]
  }
  return [...of, makeStep(id, counter, isLeft, counter)]
}

/** Undo and redo add a step each, up to this length. */
const closeStepsMax = 12

/** Like `positionBetween`, but directly after `before`, so that it precedes positions that an undo may restore. */
export function positionAfter(before: Position, after: Position | undefined, id: ReplicaId, counter: number): Position {
  const close = [...before, makeStep(id, counter, false, counter)]
  const fits = close.length <= closeStepsMax && (after === undefined || comparePositions(close, after) < 0)
  return fits ? close : positionBetween(before, after, id, counter)
}

/** Returns true if `after` is a right descendant of `before`, or later in the same or an adjacent rightward chain. */
function continuesRight(before: Position, after: Position): boolean {
  const common = sharedSteps(before, after)
  const step = after[common]
  if (step === undefined || step.isLeft) return false
  const ours = before[common]
  return ours === undefined || isSameChain(ours, step) || (common >= nestedMax && !ours.isLeft)
}

/** Returns the length of the common prefix. */
function sharedSteps(a: Position, b: Position): number {
  let k = 0
  while (k < a.length && k < b.length && isSameChain(a[k], b[k]) && (a[k] as Step).at === (b[k] as Step).at) k++
  return k
}

function isSameChain(a: Step | undefined, b: Step | undefined): boolean {
  if (a === undefined || b === undefined) return false
  return a === b || (a.start === b.start && a.id === b.id && a.isLeft === b.isLeft)
}
