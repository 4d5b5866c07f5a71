/**
 * Finds all mark operations on a range, including overridden ones.
 *
 * It reads the boundary tree as an interval tree. Each subtree caches the furthest end of its operations when a search
 * first needs it.
 */
import type { TextState } from '../text/text'
import { type BoundaryTree, type Branch, entriesOf, type Probe } from './boundary-tree'
import { layoutOf, probeOf } from './mark-layout'
import type { Anchor, MarkEntry, MarkOp } from './mark-op'
import type { RichTextState } from './rich-state'

/** Null is the end of the text, and undefined stands for a subtree without operations. */
type Reach = Anchor | null | undefined

/** Every version that shares a subtree has its anchors, in the same order. */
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
