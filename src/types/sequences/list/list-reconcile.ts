/**
 * Turns a plain array into edits of a list of nested CRDTs.
 *
 * An element that keeps its order is reconciled in place. A list cannot move elements, so one that has to move is
 * deleted and inserted. Its fields from other schema versions ("carried" fields) are copied along.
 */

import { mayCarry } from '../../carried'
import type { AnyCrdt, FacetsOf, KeyOf, Scope } from '../../contract'
import { reconcilePart, refuse } from '../../plain'
import { copyState } from '../../record-fields'
import { hiddenIn } from '../../view-source'
import type { Node } from '../span-tree'
import { dotAtIndex } from '../span-tree'
import { deleteItems, elementScope, insertItems, type ListState } from './list-edit'
import { type Entry, matchRows } from './list-match'
import { rangesOf } from './list-ranges'
import { type Items, itemAtIndex } from './list-view'

/** Edits the list so that its view becomes `next`. O(n log n) for n items in ranges. */
export function reconcileChildren(
  scope: Scope<ListState>,
  next: unknown,
  keyOf: KeyOf,
  child: AnyCrdt,
  facetsOf: FacetsOf,
  view: (root: Node<Items>) => Items,
): void {
  if (!Array.isArray(next)) refuse('an array', next)
  const { root } = scope.read()
  const now = view(root)
  const [ranges, , entries] = matchRows(child, now, next as Items, rangesOf(now, next as Items, keyOf, false), keyOf)
  const isCarrying = mayCarry(child)
  const scopeOf = (index: number): Scope<unknown> => elementScope(scope, child, dotAtIndex(scope.peek(), index))

  function write(at: number, { item, index, match, stays }: Entry): void {
    const isCopied = !stays && isCarrying && match !== undefined && hiddenIn(match.item).length > 0
    if (isCopied) copyState(scopeOf(at), child, itemAtIndex(root, match.index), facetsOf)
    if (!(stays || isCopied) || match?.item !== item)
      reconcilePart(keyOf, index, () => facetsOf(child).reconcile(scopeOf(at), item, keyOf))
  }

  // Backwards, so that earlier indices stay valid.
  let end = entries.length
  for (const { at, old, wanted } of ranges.toReversed()) {
    const start = end - wanted.length
    let oldEnd = at + old.length
    for (let i = end - 1; i >= start - 1; i--) {
      const kept = i < start ? undefined : entries[i]
      if (kept && !kept.stays) continue
      const gap = kept?.match ? kept.match.index + 1 : at
      const added = entries.slice(i + 1, end)
      deleteItems(scope, gap, oldEnd - gap)
      if (added.length > 0)
        insertItems(
          scope,
          gap,
          added.map(() => child.bottom as unknown),
        )
      added.forEach((entry, j) => write(gap + j, entry))
      if (kept) write(gap - 1, kept)
      oldEnd = gap - 1
      end = i
    }
    end = start
  }
}
