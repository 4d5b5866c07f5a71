/** The types that `why` returns. */

/** The result of `why`: the writes behind a value. */
export interface Explanation {
  /** The writes that determine the value. */
  readonly winners: readonly Contribution[]
  /** The writes that are stored but not visible. */
  readonly losers: readonly Contribution[]
}

/** One write in an {@link Explanation}. */
export interface Contribution {
  /** The id of the write, such as `3@alice` for the third write of `alice`. */
  readonly dot: string
  readonly value?: unknown
  /** The timestamp, for types that compare timestamps. */
  readonly stamp?: number
  /** The map key or set element that the write belongs to. */
  readonly key?: string | number | boolean | null
}

/** Public signatures repeat this type, so that an application's declarations need no further name. @internal */
export type PathExplanation = Explanation & { readonly absent?: 'deleted' | 'unknown' }
