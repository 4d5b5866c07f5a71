/**
 * A list whose elements can be moved. A move keeps the element's identity, and so its concurrent edits.
 *
 * A *slot* is a position in a movable list. Each insertion or move creates one.
 */

import { checkValue } from '../../../codec/check-value'
import type { Json } from '../../../codec/value'
import { attached } from '../../../core/base/attached'
import { isWorthPatching, patchedArray } from '../../../core/collections/arrays'
import { champGet } from '../../../core/collections/champ'
import { eachDifference } from '../../../core/collections/champ-diff'
import { unsharedItems } from '../../../core/collections/sorted'
import {
  type AnyCausalCrdt,
  type Crdt,
  checkType,
  type Edit,
  type FacetsOf,
  type Scope,
  type Value,
} from '../../contract'
import { dotEntry } from '../../dot-fun'
import { lwwRegister } from '../../lww-register'
import { type ConflictRule, conflictRule, type RowOptions } from '../../row-marks'
import { checkIndex, checkRange, type Extending } from './list-edit'
import { keysOfValue } from './list-view'
import {
  deleteKeys,
  elementContentScope,
  insertAfterKey,
  keyAt,
  keyBefore,
  keysAt,
  type MovableScope,
  moveAfterKey,
} from './movable-edit'
import { movableFacets } from './movable-facets'
import {
  elementIndex,
  elementsOf,
  indexedJoin,
  keyOfSlot,
  keysInOrder,
  lengthOf,
  type MovableListState,
  movableParts,
  slotsOf,
  winningSlot,
} from './movable-state'

// The value of a movable list: a frozen array, which is patched from that of an earlier version.
//
// Unlike the value of a `list` it is no Proxy, so it can be cloned.

/** A version whose value was read. */
interface Shown {
  readonly state: MovableListState
  readonly items: readonly unknown[]
}

/** Computes and caches the values of one list type. */
export interface MovableView {
  view(state: MovableListState): readonly unknown[]
  /** Records that a state was made from another one. */
  link(older: MovableListState, newer: MovableListState): void
}

/**
 * Creates the view of lists of one child type. A version with k changed elements costs O(k log n) and one copy of the
 * array.
 */
function movableView(child: AnyCausalCrdt): MovableView {
  /** For each state, itself or its nearest ancestor whose value was read. */
  const nearest = attached<MovableListState, Shown>()
  return {
    view(state) {
      const last = nearest.get(state)
      if (last?.state === state) return last.items
      const itemOf = (key: string): unknown => child.view(champGet(elementsOf(state), key)?.[2])
      const patched = last && patchedItems(last, state, itemOf)
      // Counting also starts the index of hidden slots, which later versions inherit.
      const items = lengthOf(state) === patched?.length ? patched : keysInOrder(state).map(itemOf)
      if (items !== last?.items) keysOfValue.set(items, keysIn(state))
      nearest.set(state, { state, items: Object.freeze(items) })
      return items
    },
    link(older, newer) {
      const last = nearest.get(older)
      if (last !== undefined && nearest.get(newer) === undefined) nearest.set(newer, last)
    },
  }
}

/** A function of its own, so that the closure does not hold earlier versions. */
function keysIn(state: MovableListState): () => readonly string[] {
  return () => keysInOrder(state)
}

function patchedItems(
  last: Shown,
  state: MovableListState,
  itemOf: (key: string) => unknown,
): readonly unknown[] | undefined {
  const keys = new Set<string>()
  eachDifference(elementsOf(last.state), elementsOf(state), key => keys.add(key))
  // An element that has not changed appears when the parent of its slot arrives.
  const waited = slotsOf(last.state).pending.pieces
  const waiting = slotsOf(state).pending.pieces
  for (const { id, counter, content } of [...unsharedItems(waited, waiting), ...unsharedItems(waiting, waited)])
    content?.forEach((held, i) => keys.add(keyOfSlot(held, { id, counter: counter + i })))
  if (!isWorthPatching(slotsOf(state).root.visible, keys.size)) return undefined
  const changes = [...keys].map(key => {
    const to = indexOfKey(state, key)
    return { from: indexOfKey(last.state, key), to, item: to < 0 ? undefined : itemOf(key) }
  })
  return patchedArray(last.items, changes)
}

function indexOfKey(state: MovableListState, key: string): number {
  const slot = winningSlot(champGet(elementsOf(state), key))
  return slot === undefined ? -1 : elementIndex(state, slot)
}

/** The edit methods that all movable lists have. */
export interface MovableEdit {
  /** The length of the list: its current number of items. */
  readonly length: number
  /** Reorders the list by moving the item at `from` to the index `to`. Does nothing if the two are equal. */
  move(from: number, to: number): void
  /** Deletes `count` items from the list, starting at `index`. Default count: 1. */
  delete(index: number, count?: number): void
  /** Deletes all elements. Concurrent insertions are kept. */
  clear(): void
}

/** The methods that edit a movable list of plain values inside a change. */
export interface MovableListEdit<V> extends MovableEdit {
  /** Inserts items into the list at `index`. */
  insert(index: number, ...values: V[]): void
  /** Adds items to the end of the list. */
  push(...values: V[]): void
  /** Replaces the value of the element at `index`. Of two concurrent calls, the later one wins. */
  set(index: number, value: V): void
}

/** The methods that edit a movable list of a replicated type inside a change. */
export interface MovableListOfEdit<ChildEdit> extends MovableEdit {
  /** Inserts an empty item into the list at `index`, and returns its edit methods. */
  insert(index: number): ChildEdit
  /** Adds an empty item to the end of the list, and returns its edit methods. */
  push(): ChildEdit
  /** Returns the methods that update the list's item at `index`. */
  at(index: number): ChildEdit
}

/** The type that {@link movableList} returns for plain values. */
export interface MovableList<V> extends Crdt<MovableListState, readonly V[], MovableListEdit<V>, 'causal'> {}

/** The type that {@link movableList} returns for elements of a replicated type. */
export interface MovableListOf<Child extends AnyCausalCrdt>
  extends Crdt<MovableListState, readonly Value<Child>[], MovableListOfEdit<Edit<Child>>, 'causal'> {}

// Kleppmann, "Moving Elements in List CRDTs" (PaPoC 2020), section 3. We differ: the position register keeps concurrent
// moves by their write ids, and causal order counts before timestamps. A slot is deleted with the entry that names it.
// A move does not restore a deleted element. Cost: an edit is O(log n), times log h for h lost moves and hidden rows
// that are not compacted. `reconcile` is O(n log n).
/**
 * Creates a list whose elements can be reordered. A moved element keeps concurrent edits and is never duplicated.
 *
 * `movableList()` holds JSON values. `movableList(child, { onConflict: 'delete' })` holds elements of a replicated
 * type whose `kind` is `causal`. Without `onConflict`, concurrent undos of a deletion double an element's counters.
 *
 * @throws InvariantError `argument` if the child has another kind, or an edit has an index or count out of range.
 * @throws InvariantError `value` if a value is not JSON, bytes or a date.
 *
 * @example
 * ```ts
 * import { causal, movableList } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ plan: causal(movableList<string>()) })
 * store.plan.change(plan => plan.push('shop', 'cook', 'eat'))
 * store.plan.change(plan => plan.move(2, 0))
 * store.plan.value // => ['eat', 'shop', 'cook']
 * ```
 *
 * @remarks
 * An edit is O(log n) per element. Reading the value after it copies the previous array, which takes a few nanoseconds
 * per element.
 *
 * An element has about 14 bytes of overhead. Each move or deletion leaves about 3 until compaction. Concurrent edits of
 * a deleted element are kept, hidden, in case the deletion is undone.
 *
 * Undo restores an element's position or content. It keeps other users' later moves, and insertions that they moved or
 * edited. With `onConflict: 'delete'`, it follows the rules of a `list`.
 *
 * @see docs/types/list.md#reorder-items
 */
export function movableList<V = Json>(): MovableList<V>
export function movableList<Child extends AnyCausalCrdt>(child: Child, options?: RowOptions): MovableListOf<Child>
export function movableList(
  child?: AnyCausalCrdt,
  options?: RowOptions,
): MovableList<unknown> | MovableListOf<AnyCausalCrdt> {
  const rule = conflictRule('movableList', child, options)
  if (child === undefined) return descriptorOf(lwwRegister<Json>(null), [], valueMethods) as MovableList<unknown>
  checkType('movableList', child, true)
  return descriptorOf(child, [['', child]], childMethods, rule) as MovableListOf<AnyCausalCrdt>
}

function descriptorOf(
  child: AnyCausalCrdt,
  children: Crdt<unknown, unknown, unknown>['children'],
  methods: object,
  rule?: ConflictRule,
) {
  const parts = movableParts(child, rule)
  const { view, link } = movableView(child)
  const join = indexedJoin(parts.whole.join)
  return {
    ...parts.whole,
    join(...args: Parameters<typeof join>): MovableListState {
      const joined = join(...args)
      link(args[0], joined)
      return joined
    },
    tag: 'movableList',
    version: 1,
    kind: 'causal',
    children,
    onConflict: rule,
    withChild: (other: AnyCausalCrdt): AnyCausalCrdt => movableList(other, { onConflict: rule }),
    view,
    edit(scope: Scope<MovableListState>): unknown {
      const open: object = { __proto__: methods, scope, parts }
      return open
    },
    facetsFrom: (facetsOf: FacetsOf) => movableFacets(parts, view, children.length === 0, facetsOf),
  }
}

/** The methods are on shared prototypes, because an edit object is created for every change. */
interface Open extends MovableEdit, MovableScope {}

const methods: MovableEdit & ThisType<Open> = {
  get length() {
    return lengthOf((this as unknown as Open).scope.peek())
  },
  move(from, to) {
    const last = this.length - 1
    checkIndex('move', from, last)
    checkIndex('move', to, last)
    if (from === to) return
    const state = this.scope.peek()
    moveAfterKey(this, keyAt(state, from), keyBefore(state, to > from ? to + 1 : to))
  },
  delete(index, count = 1) {
    checkRange('delete', index, count, this.length)
    deleteKeys(this, keysAt(this.scope, index, count))
  },
  clear() {
    deleteKeys(this, keysAt(this.scope, 0, this.length))
  },
}

const valueMethods: Extending<MovableEdit, MovableListEdit<unknown>, Open> = {
  __proto__: methods,
  insert(index: number, ...values: unknown[]) {
    checkIndex('insert', index, this.length)
    const { writer, stamp } = this.scope
    const checked = values.map(value => checkValue(value))
    if (checked.length === 0) return
    const held = (counter: number, i: number) => [dotEntry(writer, counter, stamp, checked[i])]
    insertAfterKey(this, keyBefore(this.scope.peek(), index), checked.length, held)
  },
  push(...values: unknown[]) {
    this.insert(this.length, ...values)
  },
  set(index: number, value: unknown) {
    const edit = childAt(this, 'set', index) as { set(value: unknown): void }
    edit.set(value)
  },
}

const childMethods: Extending<MovableEdit, MovableListOfEdit<unknown>, Open> = {
  __proto__: methods,
  insert(index: number) {
    checkIndex('insert', index, this.length)
    const [key] = insertAfterKey(this, keyBefore(this.scope.peek(), index), 1, () => this.parts.child.bottom)
    return this.parts.child.edit(elementContentScope(this, key as string)) as unknown
  },
  push() {
    return this.insert(this.length)
  },
  at(index: number) {
    return childAt(this, 'at', index)
  },
}

function childAt(open: Open, what: string, index: number): unknown {
  checkIndex(what, index, open.length - 1)
  return open.parts.child.edit(elementContentScope(open, keyAt(open.scope.peek(), index)))
}
