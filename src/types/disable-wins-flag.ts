/** A flag in which `disable` wins over a concurrent `enable`. */
import type { Crdt } from './contract'
import { type DotSet, flagType, hasLive } from './dot-fun'

/** The state of a `disableWinsFlag`: the ids of the disables that no enable has seen. */
export type DisableWinsFlagState = DotSet

/** The edit methods of a `disableWinsFlag`. */
export interface DisableWinsFlagEdit {
  /** Sets the flag to true. Does nothing if it is already true. */
  enable(): void
  /** Sets the flag to false. This is a new write even if it is already false, so it wins over concurrent enables. */
  disable(): void
}

/** The type that {@link disableWinsFlag} returns. */
export interface DisableWinsFlag extends Crdt<DisableWinsFlagState, boolean, DisableWinsFlagEdit, 'causal'> {}

// Unlike the flag of Almeida, Shoker & Baquero (JPDC 2018), this one starts as true, so that it only has to store
// disables.
/**
 * Creates a boolean that starts as true. `disable` wins over a concurrent `enable`.
 *
 * @example
 * ```ts
 * import { disableWinsFlag, eventual } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ sharing: eventual(disableWinsFlag()) })
 * store.sharing.change(sharing => sharing.disable())
 * store.sharing.value // => false
 * ```
 *
 * @remarks
 * An edit costs O(c) for c concurrent writes.
 *
 * @see docs/types/registers.md#flags
 */
export function disableWinsFlag(): DisableWinsFlag {
  return flagType('disableWinsFlag', isOn, (disable, enable) => ({ enable, disable }))
}

function isOn(state: DisableWinsFlagState): boolean {
  return !hasLive(state)
}
