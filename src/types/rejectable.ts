/**
 * The part of the `Crdt` contract that a store uses after a server has rejected a change. `settle/` has the defaults.
 */

/** The optional members with which a custom type handles rejected changes. */
export interface Rejectable<State> {
  /**
   * Returns what stays of a rejected change: only the parts that later changes may refer to, without content.
   *
   * Merging the result must not change any view. Default: `bottom`, or the blanks of the parts for `productParts` and
   * `dotMapParts`.
   *
   * @param blankOf Returns the blank of a child's delta.
   * @see docs/write-a-type.md#rejected-changes
   */
  blank?(delta: State, blankOf: BlankOf): State
  /**
   * Returns the delta of a change as if it had been made on `now` instead of `was`, or undefined to reject it too.
   *
   * `was` includes earlier rejected changes, and `now` does not. Return `delta` itself if it needs no correction.
   * Default: `delta`, or the rule of the building blocks that the type is made of.
   *
   * @param rebaseOf Rebases a child's delta.
   * @see docs/write-a-type.md#rejected-changes
   */
  rebase?(delta: State, was: State, now: State, rebaseOf: RebaseOf): State | undefined
}

/** A function that returns what stays of a child's rejected delta. See {@link Rejectable.blank}. */
export type BlankOf = <State>(child: { readonly bottom: State }, delta: State) => State

/** A function that rebases a child's delta, or returns undefined if it cannot. See {@link Rejectable.rebase}. */
export type RebaseOf = <State>(
  child: { readonly bottom: State },
  delta: State,
  was: State,
  now: State,
) => State | undefined
