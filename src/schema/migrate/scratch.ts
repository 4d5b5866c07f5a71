/**
 * A private copy of a value in some type. Its mutators work as usual, and nothing of it is stored or sent.
 */

import { emptyContext } from '../../clocks/causal-context'
import { replicaId } from '../../clocks/replica-id'
import type { AnyCrdt, Scope } from '../../types/contract'
import { facetsOf } from '../../types/facets'

/** Edits a scope until it shows a plain value. */
export function assign(type: AnyCrdt, scope: Scope<unknown>, value: unknown): void {
  facetsOf(type).reconcile(scope, value, () => undefined)
}

/** Returns the scope of an empty scratch value. Its mutators work as usual, but nothing is stored or sent. */
export function scratchScope(type: AnyCrdt): Scope<unknown> {
  const writer = replicaId('scratch')
  let state: unknown = type.bottom
  let seen = emptyContext()
  let last = 0
  return {
    writer,
    stamp: 1,
    read: () => state,
    peek: () => state,
    take(count = 1) {
      last += count
      return last - count + 1
    },
    emit(delta, next) {
      state = next ?? type.join(state, delta, seen, emptyContext(), null)
      if (last > 0) seen = { ids: [writer], values: [[1, last]] }
    },
    owner: () => null,
    needsDelta: () => true,
  }
}
