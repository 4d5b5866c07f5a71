/** A set in which an add wins over a concurrent delete. */

import type { Scalar } from '../core/collections/key'
import { setView } from './champ-view'
import { type Crdt, emitClear, type Scope } from './contract'
import { type DotSet, hasLive, overwrite } from './dot-fun'
import { checkElement, type DotMap, dotMapParts, keyedType, keyScope, withSize } from './dot-map'
import { type EnableWinsFlag, enableWinsFlag } from './enable-wins-flag'

/** The state of an `addWinsSet`: for each element, the dots (write ids) of the adds that have not been deleted. */
export type AddWinsSetState<Element extends Scalar> = DotMap<Element, DotSet>

/** The edit methods of an `addWinsSet`. */
export interface AddWinsSetEdit<Element> {
  /** Adds an element. This is a new write even if the element exists, so it wins over concurrent deletes. */
  add(element: Element): void
  /** Deletes an element. Does nothing if it is absent. */
  delete(element: Element): void
  /** Removes an element from the set, exactly like `delete`. */
  remove(element: Element): void
  /** Deletes all elements that this replica has seen. */
  clear(): void
  /** Returns true if the element is in the set, including edits made earlier in this change. */
  has(element: Element): boolean
  /** The number of elements. The first read is O(n). */
  readonly size: number
}

/** The type that {@link addWinsSet} returns. */
export interface AddWinsSet<Element extends Scalar>
  extends Crdt<AddWinsSetState<Element>, ReadonlySet<Element>, AddWinsSetEdit<Element>, 'causal'> {}

// Unlike in Bieniusa et al. (2012), an add also replaces the dots that it has seen. So an element has one dot per
// concurrent add, and deltas name the elements that they remove from.
/**
 * Creates a set of strings, numbers, booleans or null in which an add wins over a concurrent delete.
 *
 * @throws InvariantError `value` when an element is not a well-formed string, a finite number, a boolean or null.
 *
 * @example
 * ```ts
 * import { addWinsSet, eventual } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ tags: eventual(addWinsSet<string>()) })
 * store.tags.change(tags => tags.add('urgent'))
 * store.tags.value.has('urgent') // => true
 * ```
 *
 * @see docs/types/sets.md#addwinsset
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
    ...keyedType('addWinsSet', parts),
    view,
    edit,
  }
}
