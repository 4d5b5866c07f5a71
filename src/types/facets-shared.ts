/** Building blocks for the facets of a type: its reconcile, undo and `why` functions. */

import { emptyContext } from '../clocks/causal-context'
import { compareDots, counterMax, type Dot, dotText } from '../clocks/dot'
import type { ReplicaId } from '../clocks/replica-id'
import { valuesEqual } from '../codec/value'
import { withItem } from '../core/collections/arrays'
import { eachDifference } from '../core/collections/champ-diff'
import type { Scalar } from '../core/collections/key'
import type { AnyCausalCrdt, AnyCrdt, Crdt, Facets, FacetsOf, Restored, Scope, State } from './contract'
import { type DotFun, dotEntry, joinDotFuns, liveEntries, removeLive } from './dot-fun'
import { type DotMap, keyScope } from './dot-map'
import { storedValue } from './plain'
import { type ProductState, partScope } from './product'
import { dotFunReasons, keyedReasons, productReasons } from './reasons'
import { allReasonsOf, hasRemovable } from './record-fields'
import { isCreated, type Mark, marksOf, type Row } from './row-marks'

/** The facets that edit a state. Those that read one are in `reasons.ts`. */
export type EditFacets<State> = Pick<Facets<State>, 'reconcile' | 'inverse'>

/** The options of {@link dotFunFacets}. */
export interface DotFunFacetParts<Payload, Value, Edit> {
  /** Makes the edits that turn the view `now` into the plain value `next`. Only called if they differ. */
  assign(edit: Edit, next: unknown, now: Value): void
  /** Selects the live entries that determine the view. Default: all of them. */
  winners?(live: DotFun<Payload>): DotFun<Payload>
}

/**
 * Creates the facets (reconcile, undo and `why`) for a type from {@link dotFunType}.
 *
 * @example
 * ```ts
 * import { lwwRegister, reconcile, replica, view } from 'meldkit'
 * import { dotFunFacets } from 'meldkit/types'
 *
 * const base = lwwRegister('')
 * const Code = { ...base, facets: dotFunFacets(base, { assign: (edit, next) => edit.set(String(next).trim()) }) }
 * view(Code, reconcile(Code, replica(Code, 'alice'), ' A1 ')[0]) // => 'A1'
 * ```
 */
export function dotFunFacets<Payload, Value, Edit>(
  type: Pick<Crdt<DotFun<Payload>, Value, Edit>, 'view' | 'edit'>,
  { assign, winners }: DotFunFacetParts<Payload, Value, Edit>,
): Facets<DotFun<Payload>> {
  return {
    reconcile(scope, next, keyOf) {
      // Dot stores (lists of writes, sorted by their ids, the dots) are never mutated, so `view` may cache the result
      // of `peek`.
      const now = type.view(scope.peek())
      const wanted = storedValue(keyOf, next, now)
      if (!valuesEqual(now, wanted)) assign(type.edit(scope), wanted, now)
    },
    inverse: restore,
    ...dotFunReasons(winners),
  }
}

/**
 * Undoes a change of a dot store: removes its remaining writes, and restores the replaced values under new dots.
 *
 * It does nothing if a later write has replaced the change, or has followed its removal. Restored values keep their old
 * timestamps. So a concurrent write that had lost to the change now wins, whenever it arrives.
 *
 * @example
 * ```ts
 * import { type DotFun, type Facets, restore } from 'meldkit/types'
 *
 * const inverse: Facets<DotFun<string>>['inverse'] = restore
 * ```
 */
export function restore<Value>(
  scope: Scope<DotFun<Value>>,
  before: DotFun<Value>,
  after: DotFun<Value>,
  restored: Restored,
): void {
  const now = liveEntries(scope.read())
  const left = liveEntries(after)
  const find = (entry: Dot): Dot => restored.find(entry)
  const wrote = left.filter(entry => !holds(before, entry)).map(find)
  const remaining = now.filter(entry => holds(wrote, entry))
  const replaced = liveEntries(before).filter(entry => !holds(after, entry))
  const hasLaterWrite = (): boolean => {
    const known = left.map(find)
    return now.some(entry => !holds(known, entry))
  }
  if (wrote.length > 0 ? remaining.length === 0 : replaced.length === 0 || hasLaterWrite()) return
  // Restore in stamp order. The later dot wins a tie, so the previous winner wins again.
  const toRestore = [...replaced].sort((a, b) => a.stamp - b.stamp)
  const fresh = toRestore.map(entry => {
    const written = dotEntry(scope.writer, scope.take(), entry.stamp, entry.value)
    restored.note(entry, written)
    return written
  })
  scope.emit(joinDotFuns(removeLive(remaining), fresh, emptyContext(), emptyContext()))
}

export function holds(store: readonly Dot[], dot: Dot): boolean {
  return store.some(entry => entry.counter === dot.counter && entry.id === dot.id)
}

/**
 * Creates all facets of a dot map except `reconcile`, from the facets of its child type.
 *
 * @example
 * ```ts
 * import { pnCounter } from 'meldkit'
 * import { dotMapFacets, dotMapParts, facetsOf } from 'meldkit/types'
 *
 * const facets = dotMapFacets(pnCounter(), facetsOf(pnCounter()))
 * facets.why(dotMapParts(pnCounter(), () => true).bottom) // => { winners: [], losers: [] }
 * ```
 */
export function dotMapFacets<Key extends Scalar, Child extends AnyCausalCrdt>(
  child: Child,
  facets: Facets<State<Child>>,
): Omit<Facets<DotMap<Key, State<Child>>>, 'reconcile'> {
  // Only its author knows which writes of a custom type are deletions.
  const explainRow: Facets<unknown>['explainRow'] = () => [
    child,
    child.bottom,
    { absent: 'unknown', winners: [], losers: [] },
  ]
  return { inverse: dotMapInverse<Key, Child>(child, facets), ...keyedReasons(child, facets), explainRow }
}

/** Undoes a change of a dot map key by key. */
export function dotMapInverse<Key extends Scalar, Child extends AnyCausalCrdt>(
  child: Child,
  facets: Pick<Facets<State<Child>>, 'inverse'>,
): Facets<DotMap<Key, State<Child>>>['inverse'] {
  type S = State<Child>
  const none = child.bottom as S
  return (scope, before, after, restored) =>
    eachDifference(before, after, (key, old: S = none, now: S = none) =>
      facets.inverse(keyScope(scope, child, key), old, now, restored),
    )
}

/**
 * Creates all facets of a product (a tuple of types) except `reconcile`, from the facets of its children.
 *
 * @example
 * ```ts
 * import { pnCounter } from 'meldkit'
 * import { facetsOf, productFacets, productParts } from 'meldkit/types'
 *
 * const children = [pnCounter(), pnCounter()]
 * productFacets(children, facetsOf).why(productParts(children).bottom) // => { winners: [], losers: [] }
 * ```
 */
export function productFacets(
  children: readonly AnyCrdt[],
  facetsOf: FacetsOf,
): Omit<Facets<ProductState>, 'reconcile'> {
  const facets = children.map(facetsOf)
  const bottom: ProductState = children.map(child => child.bottom as unknown)
  return {
    inverse(scope, before, after, restored) {
      facets.forEach((facet, i) => {
        if (before[i] !== after[i]) facet.inverse(partScope(scope, bottom, i), before[i], after[i], restored)
      })
    },
    ...productReasons(facets),
  }
}

/** One undo of a container's rows. */
export interface RowUndo {
  readonly child: AnyCrdt
  readonly facetsOf: FacetsOf
  readonly restored: Restored
}

/**
 * Returns a `Restored` that keeps all earlier ids of a write. Several undo steps may refer to one write in a hidden
 * row, or to one combined count.
 */
export function keepingNames(restored: Restored): Restored {
  return {
    ...restored,
    note(from, to) {
      const last = restored.find(from)
      if (compareDots(last, to) !== 0) restored.note(last, to, true)
    },
  }
}

/** Returns the `Restored` for the content of a row. No user sees the rows that stay inside a deleted one. */
export function insideRow(restored: Restored, isVisible: () => boolean): Restored {
  const { onRowKept } = restored
  return onRowKept ? { ...restored, onRowKept: () => isVisible() && onRowKept() } : restored
}

/**
 * Returns true if the content in `scope` has writes besides those of `made`. It tries the undo on a copy and looks at
 * what is left.
 */
export function isBuiltOn({ child, facetsOf, restored }: RowUndo, scope: Scope<unknown>, made: unknown): boolean {
  if (scope.peek() === made) return false
  const now = scope.read()
  let left = now
  // Higher than any real counter, so the trial's writes cannot collide.
  let counter = (counterMax + 1) / 2
  const copy: Scope<unknown> = {
    writer: scope.writer,
    stamp: scope.stamp,
    read: () => left,
    peek: () => left,
    take(count = 1) {
      counter += count
      return counter - count
    },
    emit(delta, next) {
      left = next ?? child.join(left, delta, emptyContext(), emptyContext(), null)
    },
    owner: () => null,
    needsDelta: () => true,
  }
  facetsOf(child).inverse(copy, child.bottom, made, { ...restored, note: () => undefined, onRowKept: undefined })
  if (!hasRemovable(child, left)) return false
  // A grow-only counter survives every undo, so compare the write ids too.
  const dotsIn = (state: unknown): readonly string[] => {
    const { winners, losers } = allReasonsOf(child).why(state)
    return [...winners, ...losers].map(write => write.dot)
  }
  const known = new Set(dotsIn(made).flatMap(dot => [dot, dotText(restored.find(parsed(dot)))]))
  return dotsIn(now).some(dot => !known.has(dot))
}

function parsed(dot: string): Dot {
  const [counter, id] = dot.split('@')
  return { id: id as ReplicaId, counter: Number(counter) }
}

/** Returns the deletions that `next` has and `old` lacks. */
export function addedDeletions(old: Row, next: Row): readonly Mark[] {
  return marksOf(next, 'deleted').filter(mark => !holds(old[0] as readonly Mark[], mark))
}

/** Removes the deletion marks of a change. Returns false if it has none, or if the hidden content has been cleared. */
export function revokeDeletion(scope: Scope<Row>, bottom: Row, old: Row, next: Row): boolean {
  const now = scope.peek()
  const remaining = addedDeletions(old, next).filter(mark => holds(marksOf(now, 'deleted'), mark))
  if (remaining.length === 0) return false
  if (isCreated(next) && !marksOf(now).some(mark => holds(marksOf(next), mark))) return false
  scope.emit(withItem(bottom, 0, removeLive(remaining)))
  return true
}

/** Returns true if a change has revoked a deletion, even if another deletion still hides the row. */
export function isRevocation(old: Row, next: Row): boolean {
  return addedDeletions(next, old).length > 0 && marksOf(next).some(mark => holds(marksOf(old), mark))
}
