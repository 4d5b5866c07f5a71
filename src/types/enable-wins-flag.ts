/** A flag in which `enable` wins over a concurrent `disable`. */
import type { Crdt } from './contract'
import { type DotSet, flagType, hasLive } from './dot-fun'

/** The state of an `enableWinsFlag`: the ids of the enables that no disable has seen. */
export type EnableWinsFlagState = DotSet

/** The edit methods of an `enableWinsFlag`. */
export interface EnableWinsFlagEdit {
  /** Sets the flag to true. This is a new write even if it is already true, so it wins over concurrent disables. */
  enable(): void
  /** Sets the flag to false. Does nothing if it is already false. */
  disable(): void
}

/** The type that {@link enableWinsFlag} returns. */
export interface EnableWinsFlag extends Crdt<EnableWinsFlagState, boolean, EnableWinsFlagEdit, 'causal'> {}

/**
 * Creates a boolean that starts as false. `enable` wins over a concurrent `disable`.
 *
 * @example
 * ```ts
 * import { enableWinsFlag, eventual } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ alarm: eventual(enableWinsFlag()) })
 * store.alarm.change(alarm => alarm.enable())
 * store.alarm.value // => true
 * ```
 *
 * @remarks
 * An edit costs O(c) for c concurrent writes.
 *
 * @see docs/types/registers.md#flags
 */
export function enableWinsFlag(): EnableWinsFlag {
  return flagType('enableWinsFlag', hasLive, (enable, disable) => ({ enable, disable }))
}
