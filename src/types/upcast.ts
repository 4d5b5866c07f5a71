/**
 * A type that converts older values to a newer form when they are read.
 *
 * Only the view differs. Stored values are not rewritten, because every replica would do so and each write would be a
 * change.
 */

import { isBytes } from '../codec/byte-values'
import { forReaders } from '../codec/read-only'
import { replaceItems, shallowCopy } from '../codec/to-plain'
import { frozen, frozenCollection, frozenDate, isDate, isPlainObject, valuesEqual } from '../codec/value'
import { memoByIdentity } from '../core/base/memo'
import { getOrAdd, isObject } from '../core/base/objects'
import { tagKey } from '../core/collections/lazy-array'
import { hiddenIn, mayCarry } from './carried'
import type { AnyCrdt, Crdt, Edit, Facets, State, Value } from './contract'

/** The type that {@link upcast} returns. */
export interface Upcast<T extends AnyCrdt, Next> extends Crdt<State<T>, Next, Edit<T>, T['kind']> {}

// Source: "Versioning in an Event Sourced System" (`Young`, 2016). We upcast the view instead of each event, once per
// state.
/**
 * Wraps a type so that old values are read in a newer form. Its stored data, bytes and conflict rules stay the same.
 *
 * `type` must accept both forms. Write new values in the new form. `reconcile` also expects the new form, and does not
 * rewrite an old value that converts to an equal one. Readers get a frozen copy of the upcaster's result.
 *
 * @param upcaster A pure function that returns values in the new form unchanged. All replicas need the same one.
 *
 * @example
 * ```ts
 * import { eventual, lwwRegister, upcast } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const Tags = upcast(lwwRegister<string | string[]>(''), tags => (typeof tags === 'string' ? tags.split(',') : tags))
 * const store = await open({ tags: eventual(Tags) })
 * store.tags.change(tags => tags.set('tea,jam')) // the old form
 * store.tags.value // => ['tea', 'jam']
 * ```
 *
 * @see docs/schema-evolution.md
 */
export function upcast<T extends AnyCrdt, Next>(type: T, upcaster: (value: Value<T>) => Next): Upcast<T, Next> {
  /** Maps each result to its original view, because only that links to the fields of other schema versions. */
  const originals = new WeakMap<object, unknown>()
  const copies = new WeakMap<object, object>()
  const compute = (state: State<T>): Next => {
    const original = type.view(state) as Value<T>
    const value = readOnlyCopy(upcaster(original), copies) as Next
    if (isObject(value) && mayCarry(type)) originals.set(value, original)
    return value
  }
  const memoized = memoByIdentity(compute as (state: object) => Next)
  const view = (state: State<T>): Next => (isObject(state) ? memoized(state as object) : compute(state))
  return {
    ...type,
    isUpcast: true,
    view,
    facetsFrom(facetsOf): Facets<State<T>> {
      const facets = facetsOf(type) as Facets<State<T>>
      return {
        ...facets,
        reconcile(scope, next, keyOf) {
          const now = view(scope.read())
          if (next === now) return
          const original = originals.get(next as object)
          if (hiddenIn(original).length > 0) facets.reconcile(scope, original, keyOf)
          else if (!valuesEqual(now, next)) facets.reconcile(scope, next, keyOf)
        },
      }
    },
  } as Upcast<T, Next>
}

/**
 * Copies and freezes the mutable parts of a result, which all readers share. Frozen parts and instances of the
 * application's classes stay as they are. With `copies`, a part that the upcaster reuses keeps one identity.
 */
function readOnlyCopy(value: unknown, copies: WeakMap<object, object>): unknown {
  if (isBytes(value)) return forReaders(value)
  // `isFrozen` would load all items of a list's value.
  if (!isObject(value) || (value as { [tagKey]?: unknown })[tagKey] || Object.isFrozen(value)) return value
  if (isDate(value)) return getOrAdd(copies, value, () => frozenDate(+value))
  if (copies.has(value)) return copies.get(value)
  const { name } = Object(value.constructor) as { readonly name?: string }
  const isCollection = !isPlainObject(value) && (name === 'Map' || name === 'Set')
  const copy = isCollection || name === 'Array' || isPlainObject(value) ? shallowCopy(value) : undefined
  if (copy === undefined) return value
  copies.set(value, copy)
  replaceItems(copy, item => readOnlyCopy(item, copies))
  return isCollection ? frozenCollection(copy) : frozen(copy, Object.values(copy))
}
