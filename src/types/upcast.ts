/**
 * A type whose values are read in a newer form than some of them were written in.
 *
 * Only the view differs. Left out: rewriting what is stored, since every replica would do so and each write would be a change.
 */

import { memoByIdentity } from '../core/base/memo'
import { valuesEqual } from '../core/codec/value'
import { mayCarry } from './carried'
import type { AnyCrdt, Crdt, Edit, Facets, State, Value } from './contract'
import { hiddenIn } from './view-source'

/** The descriptor type of {@link upcast}. */
export interface Upcast<T extends AnyCrdt, Next> extends Crdt<State<T>, Next, Edit<T>, T['kind']> {}

/**
 * The same type, whose view is given in a newer form.
 *
 * Under concurrency: as the type; states, deltas and bytes are its own, so programs with and without the upcaster go together.
 *
 * Write new values in the new form: `type` holds both, as `lwwRegister<Old | New>(…)` does. A plain next value of `reconcile`
 * is in the new form, too, and what reads equal already is not written. Cost: `upcaster` once for each version of the state.
 *
 * @param upcaster pure, and idempotent: a value in the new form is given back as it is. All replicas need the same one.
 *
 * @example
 * ```ts
 * import { change, lwwRegister, replica, upcast, view } from 'meldkit'
 *
 * const Name = lwwRegister<string | { first: string; last: string }>('')
 * const FullName = upcast(Name, (name) => {
 *   if (typeof name !== 'string') return name
 *   const [first = '', last = ''] = name.split(' ')
 *   return { first, last }
 * })
 * const [old] = change(Name, replica(Name, 'old'), (name) => name.set('Ada Lovelace'))
 * view(FullName, old) // => { first: 'Ada', last: 'Lovelace' }
 * ```
 *
 * @see Young, "Versioning in an Event Sourced System" (2016), on upcasters. We differ: a view is upcast, not each event.
 */
export function upcast<T extends AnyCrdt, Next>(type: T, upcaster: (value: Value<T>) => Next): Upcast<T, Next> {
  /** The views that upcast values were made from, since only those lead to carried fields. */
  const originals = new WeakMap<object, unknown>()
  const compute = (state: State<T>): Next => {
    const original = type.view(state) as Value<T>
    const value = upcaster(original)
    if (typeof value === 'object' && value !== null && mayCarry(type)) originals.set(value, original)
    return value
  }
  const memoized = memoByIdentity(compute as (state: object) => Next)
  const view = (state: State<T>): Next =>
    typeof state === 'object' && (state as unknown) !== null ? memoized(state as object) : compute(state)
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
