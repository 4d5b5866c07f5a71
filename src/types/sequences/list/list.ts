/** The `list` factory, which picks the implementation for plain values or for nested CRDTs. */

import type { Json } from '../../../codec/value'
import { type AnyCausalCrdt, type AnyCrdt, checkType } from '../../contract'
import { conflictRule, type RowOptions } from '../../row-marks'
import { type ListOf, listOfChildren } from './list-of'
import { type List, listOfValues } from './list-values'
import { type MovableListOf, movableList } from './movable-list'

// Weidner & Kleppmann, "The Art of the Fugue: Minimizing Interleaving in Collaborative Text Editing" (IEEE TPDS 36(11),
// 2025), section 4. We differ: elements are kept in runs, deletions take dots, and an element may hold replicated data.
// Any child type works, since elements are only deleted, never cleared. Equal arrays may differ in their dots.
/**
 * Creates an ordered list that several users can edit at the same time.
 *
 * `list()` holds JSON values. `list(child)` holds elements of a replicated type, such as a `struct`.
 * To reorder elements, use {@link movableList}.
 *
 * With `{ onConflict: 'keep' }`, the result is a `movableList`, also in storage.
 *
 * @throws InvariantError `argument` if an edit has an index or count out of range, and `value` if a value is not JSON,
 * bytes or a date.
 *
 * @example
 * ```ts
 * import { causal, list } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ steps: causal(list<string>()) })
 * store.steps.change(steps => steps.push('boil', 'pour'))
 * store.steps.value // => ['boil', 'pour']
 * ```
 *
 * @remarks
 * Undo restores the same element. Undoing an insertion keeps the element if another user has edited it.
 *
 * Editing or reading one element is O(log n). So is each element of a short `slice`, or of a search or loop that stops
 * early. Reading more builds the whole array once. Appended values have 1 or 2 bytes of overhead each. Deleted values
 * stay as history until compaction; deleted children do not.
 *
 * @see docs/types/list.md
 */
export function list<V = Json>(): List<V>
export function list<Child extends AnyCrdt>(
  child: Child,
  options?: {
    /** With `'delete'`, deleting an element wins over a concurrent edit of it. A list does this by default. */
    readonly onConflict?: 'delete'
  },
): ListOf<Child>
export function list<Child extends AnyCausalCrdt>(
  child: Child,
  options: {
    /** With `'keep'`, an element survives its deletion if another replica edited it concurrently. */
    readonly onConflict: 'keep'
  },
): MovableListOf<Child>
export function list<Child extends AnyCausalCrdt>(
  child: Child,
  options: RowOptions,
): ListOf<Child> | MovableListOf<Child>
export function list(child?: AnyCrdt, options?: RowOptions): AnyCrdt {
  const isKept = conflictRule('list', child, options) === 'keep'
  if (child === undefined) return listOfValues<Json>()
  checkType('list', child, false, true)
  return isKept ? movableList(child as AnyCausalCrdt, options) : listOfChildren(child)
}
