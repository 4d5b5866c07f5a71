/** A set in which a delete wins over a concurrent add. */

import { hasSeen } from '../clocks/causal-context'
import type { Scalar } from '../core/collections/key'
import type { Crdt } from './contract'
import { type DotFun, dotFunType, isLive, liveEntries, overwrite, plainValues } from './dot-fun'
import { type DotMap, toggleSet } from './dot-map'

/**
 * The state of a `removeWinsSet`: for each element, the adds (true) and deletes (false) that no later write has seen.
 */
export type RemoveWinsSetState<Element extends Scalar> = DotMap<Element, DotFun<boolean>>

/** The edit methods of a `removeWinsSet`. */
export interface RemoveWinsSetEdit<Element> {
  /** Adds an element, overriding the deletes that this replica has seen. */
  add(element: Element): void
  /** Deletes an element. This is a new write even if the element is absent, so it wins over concurrent adds. */
  delete(element: Element): void
  /** Removes an element from the set, exactly like `delete`. */
  remove(element: Element): void
  /** Deletes all elements that are present. Other elements that are added concurrently are kept. */
  clear(): void
  /** Returns true if the element is in the set, including edits made earlier in this change. */
  has(element: Element): boolean
  /** The number of elements. The first read is O(n). */
  readonly size: number
}

/** The type that {@link removeWinsSet} returns. */
export interface RemoveWinsSet<Element extends Scalar>
  extends Crdt<RemoveWinsSetState<Element>, ReadonlySet<Element>, RemoveWinsSetEdit<Element>, 'causal'> {}

// Unlike in Almeida, Shoker & Baquero (JPDC 2018), an element has one list of boolean writes instead of a map from
// booleans to write ids. Removes can be compacted once they are stable (seen by all replicas).
/**
 * Creates a set of strings, numbers, booleans or null in which a delete wins over a concurrent add.
 *
 * Deleting the set's map key also removes the tombstones that the replica has seen. Concurrent tombstones stay until
 * compaction, but do not keep the key present.
 *
 * @throws InvariantError `value` when an element is not a well-formed string, a finite number, a boolean or null.
 *
 * @example
 * ```ts
 * import { eventual, removeWinsSet } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ admins: eventual(removeWinsSet<string>()) })
 * store.admins.change(admins => admins.add('ann'))
 * store.admins.value.has('ann') // => true
 * ```
 *
 * @see docs/types/sets.md#removewinsset
 */
export function removeWinsSet<Element extends Scalar>(): RemoveWinsSet<Element> {
  const set = toggleSet<Element, DotFun<boolean>>('removeWinsSet', removeWinsFlag(), (cell, on) =>
    overwrite(cell, on, 0),
  )
  // Removes alone keep no map key present, because compaction drops them.
  return { ...set, alive: state => set.view(state).size > 0 }
}

type RemoveWinsFlag = Crdt<DotFun<boolean>, boolean, (on: boolean) => void, 'causal'>

/** Creates the type stored for each element. */
function removeWinsFlag(): RemoveWinsFlag {
  return dotFunType<boolean, boolean, (on: boolean) => void>({
    tag: 'removeWinsSetCell',
    view: isOn,
    edit: scope => on => overwrite(scope, on, 0),
    stamped: false,
    ...plainValues,
    readValue(reader) {
      const on = reader.value()
      return typeof on === 'boolean' ? on : reader.refuse('a boolean', on)
    },
    compact(state, horizon) {
      const live = liveEntries(state)
      // A remove may hide a concurrent add, so it is dropped only when all writes of the element are stable.
      const isObsolete =
        live.length > 0 && !isOn(state) && live.every(({ id, counter }) => hasSeen(horizon, id, counter))
      return isObsolete ? state.filter(entry => !isLive(entry)) : state
    },
  })
}

function isOn(state: DotFun<boolean>): boolean {
  let on = false
  for (const entry of state)
    if (isLive(entry)) {
      if (entry.value === false) return false
      on = true
    }
  return on
}
