/**
 * Lists of plain values. A value is only ever replaced as a whole.
 */

import { checkValue } from '../../../codec/check-value'
import { forReaders } from '../../../codec/read-only'
import { containsBytes, valuesEqual } from '../../../codec/value'
import { memoByIdentity } from '../../../core/base/memo'
import type { Crdt, KeyOf, Scope } from '../../contract'
import { checkItem, refuse, storedValue } from '../../plain'
import { valueContent } from '../content'
import { listCutting } from '../cut'
import { replacements } from '../myers'
import { sequenceParts, whySequence } from '../sequence-parts'
import { restoreSequence } from '../undo'
import { checkIndex, deleteItems, type Extending, insertItems, type ListState, listMethods } from './list-edit'
import { flattened, rangesOf } from './list-pieces'
import { type Items, listView } from './list-view'

/** The methods that edit a list of plain values inside a change. */
export interface ListEdit<V> {
  /** The length of the list: its current number of items. */
  readonly length: number
  /** Inserts items into the list at `index`. */
  insert(index: number, ...values: V[]): void
  /** Adds items to the end of the list. */
  push(...values: V[]): void
  /** Deletes `count` items from the list, starting at `index`. Default count: 1. */
  delete(index: number, count?: number): void
  /** Replaces the item at `index`. It deletes and inserts, so two concurrent calls leave both values in the list. */
  set(index: number, value: V): void
  /** Deletes all elements. */
  clear(): void
}

/** The type that {@link list} returns for plain values. */
export interface List<V> extends Crdt<ListState, readonly V[], ListEdit<V>, 'causal'> {}

export function listOfValues<V>(): List<V> {
  return {
    ...sequenceParts(valueContent),
    tag: 'list',
    version: 1,
    kind: 'causal',
    children: [],
    cutting: listCutting,
    view: state => viewValues(state.root) as readonly V[],
    edit: scope => ({ __proto__: methods, scope }) as unknown as ListEdit<V>,
    facets: { reconcile: reconcileValues, inverse: restoreSequence, why: whySequence },
  }
}

const viewValues = /* @__PURE__ */ listView(
  forReaders,
  // Cached for each span, because a change replaces only one.
  /* @__PURE__ */ memoByIdentity((values: Items) => (values.some(containsBytes) ? values.map(forReaders) : values)),
)

/** A shared prototype, because an edit object is created for every change. */
const methods: Extending<typeof listMethods, ListEdit<unknown>, { readonly scope: Scope<ListState> }> = {
  __proto__: listMethods,
  insert(index, ...values) {
    checkIndex('insert', index, this.length)
    insertValues(this.scope, index, values)
  },
  push(...values) {
    insertValues(this.scope, this.length, values)
  },
  set(index, value) {
    checkIndex('set', index, this.length - 1)
    const checked = checkValue(value)
    deleteItems(this.scope, index, 1)
    insertItems(this.scope, index, [checked])
  },
}

function insertValues(scope: Scope<ListState>, index: number, values: Items): void {
  if (values.length > 0)
    insertItems(
      scope,
      index,
      values.map(value => checkValue(value)),
    )
}

/** Applies a minimal diff. If the arrays differ too much, all between their common ends is replaced. */
function reconcileValues(scope: Scope<ListState>, next: unknown, keyOf: KeyOf): void {
  if (!Array.isArray(next)) refuse('an array', next)
  // Validates all values before the first edit.
  const edits = flattened(
    rangesOf(viewValues(scope.read().root), next as Items, keyOf).map(({ at, from, old, wanted }) => {
      const restored = wanted.map((value, i) => storedValue(keyOf, value, old[i]))
      const isSame = (i: number, j: number): boolean =>
        valuesEqual(old[i], wanted[j]) || valuesEqual(old[i], restored[j])
      return replacements(old.length, wanted.length, isSame).map(found => ({
        at: at + found.at,
        removed: found.removed,
        values: restored.slice(found.from, found.to).map((value, i) => checkItem(value, from + found.from + i, keyOf)),
      }))
    }),
  )
  // Backwards, so that earlier indices stay valid.
  for (const { at, removed, values } of [...edits].reverse()) {
    deleteItems(scope, at, removed)
    if (values.length > 0) insertItems(scope, at, values)
  }
}
