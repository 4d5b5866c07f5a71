/**
 * Caches what is computed from a rich text, so that the next version only has to update it.
 *
 * Edits and joins pass the results of a state on to its successor. Only ancestors qualify: two branches of one replica
 * may use the same dots for different text. A state keeps at most one ancestor alive for each kind of result.
 */
import type { TextState } from '../text/text'
import type { MarkState } from './mark-op'

type State = readonly [TextState, MarkState]

/** A result and the state that it belongs to. */
export interface Cached<Value> {
  readonly state: State
  readonly value: Value
}

type Slot = 'layout' | 'spans'

const caches = /* @__PURE__ */ new WeakMap<State, { readonly [slot in Slot]?: Cached<unknown> }>()

/** Records that a newly made state follows another one, and returns it. */
export function succeeding(previous: State, next: State): State {
  const cache = caches.get(previous)
  if (cache !== undefined) caches.set(next, cache)
  return next
}

/**
 * Computes a result once, given that of an ancestor if there is one. The state must come from `read`, not from `peek`.
 */
export function cached<Value>(
  state: State,
  slot: Slot,
  compute: (state: State, base: Cached<Value> | undefined) => Value,
): Value {
  const base = caches.get(state)?.[slot] as Cached<Value> | undefined
  if (base?.state === state) return base.value
  const value = compute(state, base)
  caches.set(state, { ...caches.get(state), [slot]: { state, value } })
  return value
}
