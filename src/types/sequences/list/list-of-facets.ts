/**
 * What a list of replicated children can do besides: plain values in, undo, reasons.
 */
import type { Dot } from '../../../core/clock/dot'
import type { AnyCrdt, Contribution, Facets, FacetsOf, Restored, Scope } from '../../contract'
import { copyState, hasRemovable } from '../../record-fields'
import { restoreSequence } from '../sequence-facets'
import { eachSpan, type Node } from '../span-tree'
import { elementScope, isShown, type ListState } from './list-edit'
import { reconcileChildren } from './list-reconcile'
import { heldAtIndex, type Items } from './list-view'

/** The facets of a list of one child type, whose views `view` makes. */
export function listOfFacets(
  child: AnyCrdt,
  view: (root: Node<Items>) => Items,
  facetsOf: FacetsOf,
): Facets<ListState> {
  const facets: Facets<unknown> = facetsOf(child)
  return {
    reconcile: (scope, next, keyOf) => reconcileChildren(scope, next, keyOf, { child, facetsOf, view }),
    inverse(scope, before, after, restored) {
      const at = (dot: Dot): Scope<unknown> => elementScope(scope, child, dot)
      // A child that comes back has another place, in which its parts are found by any name that they ever had.
      const inside: Restored = {
        find: dot => restored.find(dot),
        note: (from, to) => restored.note(from, to, true),
      }
      restoreSequence(scope, before, after, restored, {
        blank: length => Array.from({ length }, () => child.bottom as unknown),
        edited(dot, old, now) {
          if (isShown(scope.peek(), dot)) facets.inverse(at(dot), old, now, inside)
        },
        inserted(dot, now) {
          // What others have written into it stays, and then so does the element.
          facets.inverse(at(dot), child.bottom, now, inside)
          return hasRemovable(child, at(dot).peek())
        },
        brought: (dot, old) => copyState(at(dot), child, old, facetsOf, inside),
      })
    },
    why(state) {
      const winners: Contribution[] = []
      const losers: Contribution[] = []
      eachSpan(state.root, ({ isLive, content }) => {
        for (const held of isLive && content !== null ? content : []) {
          const inside = facets.why(held)
          winners.push(...inside.winners)
          losers.push(...inside.losers)
        }
      })
      return { winners, losers }
    },
    part({ root }, step) {
      if (typeof step !== 'number' || !Number.isInteger(step) || step < 0 || step >= root.visible) return undefined
      return [child, heldAtIndex(root, step)]
    },
  }
}
