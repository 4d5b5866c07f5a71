/**
 * A set in which an add survives every remove that has not seen it.
 */

import type { Scalar } from '../core/collections/key'
import { setView } from './champ-view'
import { type Crdt, emitClear, type Scope } from './contract'
import { type DotSet, hasLive, overwrite } from './dot-fun'
import { checkElement, type DotMap, dotMapParts, keyScope, withSize } from './dot-map'
import { type EnableWinsFlag, enableWinsFlag } from './enable-wins-flag'

/** What an add-wins set remembers: for each element the dots of its adds that no remove has seen. */
export type AddWinsSetState<Element extends Scalar> = DotMap<Element, DotSet>

/** The mutators of an add-wins set. */
export interface AddWinsSetEdit<Element> {
  /** Adds an element; a fresh add even if it is there, so that it survives concurrent removes. */
  add(element: Element): void
  /** Removes an element: takes away the adds that were seen. Does nothing if it is absent. */
  delete(element: Element): void
  /** The same as `delete`. */
  remove(element: Element): void
  /** Removes all elements that were seen. */
  clear(): void
  /** Whether an element is present now, within the change. */
  has(element: Element): boolean
  /** How many elements are present now. The first look is O(n). */
  readonly size: number
}

/** The descriptor type of {@link addWinsSet}. */
export interface AddWinsSet<Element extends Scalar>
  extends Crdt<AddWinsSetState<Element>, ReadonlySet<Element>, AddWinsSetEdit<Element>, 'causal'> {}

/**
 * A set of scalars: strings, finite numbers, booleans, null.
 *
 * Under concurrency: a remove takes away exactly the adds it has seen, so a concurrent add of the same element wins.
 * Removed elements leave nothing behind.
 *
 * State: `[[element, [["3@alice"], …]], …]` ascending by element, then dot; one dot an element after sequential use.
 * Elements are equal as `===` says (-0 is stored as 0); the view iterates in hash order, which is equal on all replicas.
 * Cost: O(log n) an edit; about 3 bytes an element besides the element. For records, use an `orMap` keyed by their id.
 *
 * @throws InvariantError `value` when an element is not a scalar, is NaN or infinite, or is ill-formed text.
 *
 * @example
 * ```ts
 * import { addWinsSet, change, merge, replica, view } from 'meldkit'
 *
 * const Cart = addWinsSet<string>()
 * const [alice] = change(Cart, replica(Cart, 'alice'), (cart) => cart.add('milk'))
 * const bob = merge(Cart, replica(Cart, 'bob'), alice)
 * const [removed] = change(Cart, bob, (cart) => cart.delete('milk'))
 * const [added] = change(Cart, alice, (cart) => cart.add('milk'))
 * view(Cart, removed).has('milk') // => false
 * view(Cart, merge(Cart, removed, added)).has('milk') // => true
 * ```
 *
 * @see Bieniusa et al., "An optimized conflict-free replicated set" (arXiv 1210.3368, 2012); Almeida, Shoker & Baquero
 *   (JPDC 2018), section 7.4. We differ: an add also replaces the dots it has seen, so an element has one dot per
 *   concurrent add, and deltas name the elements that they remove from.
 */
export function addWinsSet<Element extends Scalar>(): AddWinsSet<Element> {
  const present = enableWinsFlag()
  const parts = dotMapParts<Element, EnableWinsFlag>(present, () => true)
  const view = setView<Element, DotSet>({ shows: hasLive })
  const edit: AddWinsSet<Element>['edit'] = scope => {
    const dots = (element: Element): Scope<DotSet> => keyScope(scope, present, checkElement(element))
    const remove = (element: Element): void => emitClear(dots(element), present)
    return withSize(() => view(scope.read()).size, {
      add: element => overwrite(dots(element), undefined, 0),
      delete: remove,
      remove,
      clear: () => emitClear(scope, parts),
      has: element => hasLive(dots(element).peek()),
    })
  }
  return {
    ...parts,
    tag: 'addWinsSet',
    version: 1,
    kind: 'causal',
    children: [],
    isKeyed: true,
    view,
    edit,
  }
}
