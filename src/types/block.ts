/** Lets a type declare its *building block*: the form of its state, which selects the rules in `settle/`. */

import { markedAsOurs, refuseOldStore } from '../core/base/package-copy'

/**
 * - `product`: a tuple of the states of `parts`. A `row` of an `orMap` and an `element` of a movable list are products.
 * - `dotMap`: a map from keys to states of `cell`.
 * - `dotStore`: writes under their ids, which can be removed. The `moves` of a tree's node are a dot store.
 * - `lastWrite`: only the write that wins.
 * - `counter`, `boundedCounter`, `causalLength`: running totals.
 * - `sequence`: a text, a list, or the slots of a movable list.
 * - `lattice`: a value whose deltas do not depend on earlier ones.
 */
export type BlockKind =
  | 'product'
  | 'row'
  | 'element'
  | 'dotMap'
  | 'dotStore'
  | 'moves'
  | 'lastWrite'
  | 'counter'
  | 'boundedCounter'
  | 'causalLength'
  | 'sequence'
  | 'lattice'

export interface Block {
  readonly kind: BlockKind
  /** A custom type may spread this type and replace its state. The declaration then no longer holds. */
  readonly bottom: unknown
}

/** Returns the members that declare a type's building block and its empty state. */
export function buildingBlock<State>(
  kind: BlockKind,
  bottom: State,
): { readonly bottom: State; readonly block: Block } {
  // Only an old `open` calls a type's `migration`. It could not rebase the changes of this type, and would lose edits.
  return markedAsOurs({ bottom, block: { kind, bottom }, migration: refuseOldStore })
}

/**
 * Declares that the codec, join and compaction of a type only combine those of its parts, so that a large state can
 * be handled part by part. `keys` is a map without values.
 */
export interface Composite {
  readonly kind: 'tuple' | 'struct' | 'map' | 'keys'
  /** The declaration holds for each of these that a type has not replaced. */
  readonly read: unknown
  readonly write: unknown
  readonly join: unknown
  readonly compact: unknown
}

/** Adds that declaration to the members of a type, and returns them. */
export function composite<Type extends Omit<Composite, 'kind'>>(kind: Composite['kind'], type: Type): Type {
  return Object.assign(type, { composite: { ...type, kind } })
}
