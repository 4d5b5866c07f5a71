/**
 * The Fugue tree, with one node for each run. It defines the order of elements.
 *
 * A run is a maximal chain of one writer's elements with consecutive counters, each the right child of the one before.
 * Its position in the tree never changes, so all versions of a sequence share one object for each run. Order needs no
 * index: it follows from the lowest common ancestor, found in O(log depth) steps with skew-binary jump pointers. A
 * state has exactly one object for each run. Do not compare runs of states that do not share their ancestors.
 *
 * Sources: Weidner & Kleppmann, "The Art of the Fugue" (IEEE TPDS 36(11), 2025), section 4: the tree, its order, lowest
 * id first. Myers, "An applicative random-access stack" (IPL 1983): jump pointers.
 */

import type { ReplicaId } from '../../clocks/replica-id'

/** The side of its parent on which a run starts: 0 for left, 1 for right. */
export type Side = 0 | 1
export const left: Side = 0
export const right: Side = 1

/** A chain of elements; element `k` has the id (dot) made of the writer `id` and the counter `start + k`. */
export interface Run {
  readonly id: ReplicaId
  /** The counter of the first element. */
  readonly start: number
  /** The run of the parent of the first element, and which of its elements the parent is; null for the root. */
  readonly parent: Run | null
  readonly parentOffset: number
  readonly side: Side
  /** The sort key among the children of its parent run. See {@link slotOf}. */
  readonly slot: number
  readonly depth: number
  readonly jump: Run | null
}

/** Offsets in a run stay below this; slots are then small integers. */
export const runLengthMax = 0x7ffffff

/** Right children that sort after the rest of their parent's run count down from this slot. See {@link slotOf}. */
const afterRunSlot = 0x3fffffff

/** A class instead of an object literal, for the reason given in `champ.ts`. */
class RunRecord implements Run {
  constructor(
    readonly id: ReplicaId,
    readonly start: number,
    readonly parent: Run | null,
    readonly parentOffset: number,
    readonly side: Side,
    readonly slot: number,
    readonly depth: number,
    readonly jump: Run | null,
  ) {}
}

/** The invisible root element. It is the parent of an insertion into an empty sequence. */
export const rootRun: Run = /* @__PURE__ */ new RunRecord('' as ReplicaId, 0, null, 0, right, 0, 0, null)

export function makeRun(id: ReplicaId, start: number, parent: Run, parentOffset: number, side: Side): Run {
  const jump = parent.jump
  // Skew-binary rule: if the parent's next two jumps are equally long, this one spans both.
  const next =
    jump !== null && jump.jump !== null && parent.depth - jump.depth === jump.depth - jump.jump.depth
      ? jump.jump
      : parent
  return new RunRecord(
    id,
    start,
    parent,
    parentOffset,
    side,
    slotOf(parent, parentOffset, side, id, start),
    parent.depth + 1,
    next,
  )
}

/**
 * Returns the sort key of a child among the elements and children of its parent run. For the parent element `k`:
 * - a left child is `3k`, and the element itself `3k + 1`;
 * - a right child with a lower dot than element `k + 1` is `3k + 2`;
 * - any other right child follows the rest of the run, where the children of later elements come first.
 */
function slotOf(parent: Run, offset: number, side: Side, id: ReplicaId, start: number): number {
  if (side === left) return 3 * offset
  if (parent === rootRun) return 2
  const isBefore = id === parent.id ? start < parent.start + offset + 1 : id < parent.id
  return isBefore ? 3 * offset + 2 : afterRunSlot - offset
}

/**
 * Negative, zero or positive as element `i` of `x` comes before, is, or comes after element `j` of `y`. O(log depth).
 */
export function comparePositions(x: Run, i: number, y: Run, j: number): number {
  if (x === y) return i - j
  let a = x
  let b = y
  if (a.depth > b.depth) {
    a = ancestorAt(a, b.depth + 1)
    if (a.parent === b) return a.slot - (3 * j + 1)
    a = a.parent as Run
  } else if (b.depth > a.depth) {
    b = ancestorAt(b, a.depth + 1)
    if (b.parent === a) return 3 * i + 1 - b.slot
    b = b.parent as Run
  }
  // Runs of equal depth have jumps of equal length.
  while (a.parent !== b.parent) {
    if (a.jump !== b.jump) {
      a = a.jump as Run
      b = b.jump as Run
    } else {
      a = a.parent as Run
      b = b.parent as Run
    }
  }
  if (a.slot !== b.slot) return a.slot - b.slot
  return a.id === b.id ? a.start - b.start : a.id < b.id ? -1 : 1
}

/** Returns the ancestor at a depth, which may be the run itself. O(log depth). */
function ancestorAt(of: Run, depth: number): Run {
  let run = of
  while (run.depth > depth) {
    const jump = run.jump as Run
    run = jump.depth >= depth ? jump : (run.parent as Run)
  }
  return run
}

/** Returns true if element `j` of `y` is element `i` of `x`, or in its subtree on the given side. O(log depth). */
export function isInSubtree(x: Run, i: number, side: Side, y: Run, j: number): boolean {
  if (x === y) return side === right ? j >= i : j === i
  if (y.depth <= x.depth) return false
  const branch = ancestorAt(y, x.depth + 1)
  if (branch.parent !== x) return false
  if (side === left) return branch.parentOffset === i && branch.side === left
  // Later elements of the run are right descendants, and so are all their children.
  return branch.parentOffset > i || (branch.parentOffset === i && branch.side === right)
}
