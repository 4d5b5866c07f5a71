/** Reconcile, undo and `why` for lists of nested CRDTs. */

import type { Dot } from '../../../clocks/dot'
import type { AnyCrdt, Facets, FacetsOf, Restored, Scope } from '../../contract'
import { isBuiltOn } from '../../facets-rows'
import { attempt, copyState, hasRemovable } from '../../record-fields'
import { showsSame } from '../../shows-same'
import { isIndex } from '../arrays'
import { openRevocation, revivalAt, revocationIn } from '../revival'
import { mapVisible, type Node } from '../span-tree'
import { visiblePathTo } from '../state'
import { restoreSequence } from '../undo'
import { childStateAt, elementScope, type ListState } from './list-edit'
import { reconcileChildren } from './list-reconcile'
import { type Items, itemAtIndex } from './list-view'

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
      // An undo has copied the child as the change left it. If it was another writer's, `restored` does not know the
      // dots.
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
  }
}
