/**
 * What a list of replicated children can do besides: plain values in, undo, reasons.
 */
import { emptyContext } from '../../../core/clock/causal-context'
import type { Dot } from '../../../core/clock/dot'
import { hashWriter } from '../../../core/codec/hash-writer'
import type { AnyCrdt, Contribution, Facets, FacetsOf, Restored, Scope } from '../../contract'
import { restoreSequence } from '../sequence-facets'
import { eachSpan, type Node, pathIn, seekIndex, spanAt } from '../span-tree'
import { elementScope, isShown, type ListState } from './list-edit'
import { reconcileChildren } from './list-reconcile'
import type { Items } from './list-view'

/** The facets of a list of one child type, whose views `view` makes. */
export function listOfFacets(
  child: AnyCrdt,
  view: (root: Node<Items>) => Items,
  facetsOf: FacetsOf,
): Facets<ListState> {
  const facets: Facets<unknown> = facetsOf(child)
  return {
    reconcile: (scope, next, keyOf) => reconcileChildren(scope, next, keyOf, { child, facets, view }),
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
          return child.kind === 'causal' && child.alive(at(dot).peek())
        },
        brought(dot, old) {
          const isCausal = child.kind === 'causal'
          if (isCausal) facets.inverse(at(dot), old, clearedOf(child, old), inside)
          // What cannot be taken back to what it was can grow to it.
          if (!isCausal || at(dot).peek() === child.bottom) facets.reconcile(at(dot), child.view(old), () => undefined)
        },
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
      const path = pathIn(root, null)
      seekIndex(path, step)
      return [child, (spanAt(path).content as Items)[path.within]]
    },
  }
}

/** What is left of a child that is cleared, by whoever has seen all that it holds. */
function clearedOf(child: AnyCrdt, state: unknown): unknown {
  const removal: unknown = child.clear(state)
  const writer = hashWriter(0)
  child.write(writer, removal)
  return child.join(state, removal, writer.ahead(), emptyContext(), null) as unknown
}
