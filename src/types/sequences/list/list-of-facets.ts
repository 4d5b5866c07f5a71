/**
 * Implements `reconcile` (edit to match a plain value), undo and `why` (which writes won) for lists of nested CRDTs.
 *
 * A *dot* is the id of an element or a write: its writer and a counter.
 */

import type { Dot } from '../../../clocks/dot'
import { hiddenIn, mayCarry } from '../../carried'
import type { AnyCrdt, Facets, FacetsOf, KeyOf, Restored, Scope } from '../../contract'
import { isBuiltOn } from '../../facets-shared'
import { reconcilePart, refuse } from '../../plain'
import { attempt, copyState, hasRemovable } from '../../record-fields'
import { showsSame } from '../../shows-same'
import { isIndex } from '../arrays'
import { openRevocation, revivalAt, revocationIn } from '../revival'
import { dotAtIndex, mapVisible, type Node } from '../span-tree'
import { visiblePathTo } from '../state'
import { restoreSequence } from '../undo'
import { childStateAt, deleteItems, elementScope, insertItems, type ListState } from './list-edit'
import { type Entry, matchRows } from './list-match'
import { rangesOf } from './list-pieces'
import { type Items, itemAtIndex } from './list-view'

// Turns a plain array into edits of a list of nested CRDTs.
//
// An element that keeps its order is reconciled in place. A list cannot move elements, so one that has to move is
// deleted and inserted. Its fields from other schema versions ("carried" fields) are copied along.

/** Edits the list so that its view becomes `next`. O(n log n) for n items in ranges. */
function reconcileChildren(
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
  for (const { at, old, wanted } of [...ranges].reverse()) {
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

export function listOfFacets(
  child: AnyCrdt,
  view: (root: Node<Items>) => Items,
  facetsOf: FacetsOf,
): Facets<ListState> {
  const facets: Facets<unknown> = facetsOf(child)
  return {
    reconcile: (scope, next, keyOf) => reconcileChildren(scope, next, keyOf, child, facetsOf, view),
    inverse(scope, before, after, restored) {
      const at = (dot: Dot): Scope<unknown> => elementScope(scope, child, dot)
      // A restored child is a copy, so its parts must be found by any dot that they ever had.
      const inside: Restored = {
        ...restored,
        note: (from, to) => restored.note(from, to, true),
      }
      const held = (state: ListState, dot: Dot): unknown => childStateAt(state, dot, child)
      // Returns true if an undo has replaced the child with a copy that equals its value after the change. `restored`
      // lacks the dots of another writer's copy.
      const isRewritten = (dot: Dot, now: Dot): boolean => {
        const holder = openRevocation(revivalAt(scope.peek().revivals, now))
        if (!holder || revocationIn(revivalAt(after.revivals, dot), holder)) return false
        return showsSame(child, at(now).read(), held(after, dot))
      }
      restoreSequence(scope, before, after, restored, {
        blank: length => Array.from({ length }, () => child.bottom as unknown),
        edited(dot, now) {
          if (now === undefined || !visiblePathTo(scope.peek(), now)) return
          const old = held(before, dot)
          // The inverse may revert only some fields of a copy, such as its counters.
          const isByValue = !restored.author && isRewritten(dot, now)
          facets.inverse(at(now), old, held(after, dot), inside)
          if (isByValue || isRewritten(dot, now))
            attempt(() => facets.reconcile(at(now), child.view(old), () => undefined))
        },
        inserted(dot, now) {
          if (!visiblePathTo(after, dot) || !visiblePathTo(scope.peek(), now) || isRewritten(dot, now)) return false
          // An element that other writers have edited stays whole, unless its insertion was rejected.
          if (!restored.author) return isBuiltOn({ child, facetsOf, restored }, at(now), held(after, dot))
          facets.inverse(at(now), child.bottom, held(after, dot), inside)
          return hasRemovable(child, at(now).peek())
        },
        restore: (dot, old) => copyState(at(dot), child, old, facetsOf, inside),
      })
    },
    why(state) {
      const all = mapVisible(state.root, (_, held) => facets.why(held))
      return { winners: all.flatMap(each => each.winners), losers: all.flatMap(each => each.losers) }
    },
    part: ({ root }, step) => (isIndex(step, root.visible - 1) ? [child, itemAtIndex(root, step)] : undefined),
    explainRow: (_, step, above) => (above && isIndex(step, Infinity) ? [child, child.bottom] : undefined),
    elements: {
      idAt: dotAtIndex,
      find: (state, id: Dot) => (visiblePathTo(state, id) ? [child, childStateAt(state, id, child)] : undefined),
    },
  }
}
