/**
 * Writes a whole row of an `orMap` inside a `change` callback.
 *
 * It is a function and not a method, so that only its users bundle the code of `reconcile`.
 */

import { invariant, show } from '../../core/base/error'
import { reconcileIn } from '../../replica/reconcile'
import type { AnyCausalCrdt } from '../../types/contract'
import type { OrMapEdit, RowVisitor } from '../../types/or-map'
import type { InitialContent } from '../initial/with-initial'

/**
 * Creates or updates a row of an `orMap` in one call, and writes only what differs. Omitted fields keep their value.
 *
 * A bad value throws an error with its path. The change then writes nothing, unless your recipe catches that error.
 *
 * @param rows The mutators of the map, as a recipe receives them.
 * @throws InvariantError `value` if a part of `row` does not fit its type. The message includes the path.
 * @throws InvariantError `argument` if `rows` are not the mutators of an `orMap`, or a custom type has no facets.
 *
 * @example
 * ```ts
 * import { eventual, lwwRegister, orMap, struct, text } from 'meldkit'
 * import { setRow } from 'meldkit/rows'
 * import { open } from 'meldkit/store'
 *
 * const Todo = struct({ title: text(), done: lwwRegister(false) })
 * const store = await open({ todos: eventual(orMap(Todo, { onConflict: 'keep' })) })
 * store.todos.change(todos => setRow(todos, 't1', { title: 'tea', done: true }))
 * store.todos.value.get('t1') // => { done: true, title: 'tea' }
 * ```
 *
 * @remarks
 * `setRow` is a function so that only its users bundle its code, about 6 KB gzipped.
 *
 * @see docs/types/maps.md#set-a-whole-row
 */
export function setRow<Child extends AnyCausalCrdt>(
  rows: OrMapEdit<unknown, Child>,
  key: string,
  row: NoInfer<InitialContent<Child>>,
): void {
  invariant(typeof rows?.create === 'function' && typeof rows.remove === 'function', 'argument', () => {
    return `setRow: expected the mutators of an orMap, got ${show(rows)}. Call it inside change(rows => …).`
  })
  // A row that equals the initial values needs no edit, and must exist all the same.
  if (!rows.has(key)) rows.create(key)
  // Go through `at`, because migrations and strong maps wrap the mutators and observe their method calls.
  const visit: RowVisitor = (type, scope) => reconcileIn(type, scope, row, {}, [key])
  ;(rows.at as (key: string, visit: RowVisitor) => unknown)(key, visit)
}
