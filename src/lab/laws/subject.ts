/** The subject of the laws: a data type, its edits as plain data, and its expected behavior. */
import type { Arbitrary } from 'fast-check'
import type { ReplicaId } from '../../clocks/replica-id'
import type { AnyCrdt, Edit, Value } from '../../types/contract'
import type { Verbs } from './verbs'

/**
 * A data type under test, with its edits. Use few keys and values, so that edits conflict often.
 *
 * @see docs/laws.md
 */
export interface Subject<T extends AnyCrdt, Op> {
  /** The name of the type in reports. */
  readonly name: string
  /** The data type to test. */
  readonly type: T
  /** A fast-check arbitrary of edits as plain data. */
  readonly edits: Arbitrary<Op>
  /** Applies one edit through the type's mutators. */
  apply(edit: Edit<T>, op: Op): void
  /** Formats an edit for the timeline. Default: JSON. */
  show?(op: Op): string
  /**
   * Returns the expected view of a replica that has seen exactly these edits, listed in creation order. Without an
   * oracle, replicas only have to agree.
   */
  oracle?(writes: readonly Write<Op>[]): unknown
  /** Converts a view to plain data for comparison. Default: `plainOf`. */
  plain?(view: Value<T>): unknown
  /** Returns true if `reconcile` must turn one plain view into the other. Default: unless the type rejects it. */
  reconciles?(from: unknown, to: unknown): boolean
  /** Returns true if undo must restore the plain view `before`. Default: unless `reconcile` rejects that view. */
  undoes?(before: unknown, after: unknown): boolean
  /**
   * Returns true if an edit picks its targets from the view, as an index or a `clear` does. The law `rejections`
   * does not expect such an edit to have the same effect without a rejected change. Default: false.
   */
  dependsOnView?(op: Op): boolean
  /** True if deleting a part also removes concurrent writes to it. Default: false. */
  readonly deletionsWin?: boolean
  /** Replacements for Meldkit's core functions, for example to test a wrapper around `merge`. */
  readonly verbs?: Partial<Verbs>
}

/** A {@link Subject} of any type. */
export type AnySubject = Subject<AnyCrdt, unknown>

/** One edit of a history, as an oracle receives it. */
export interface Write<Op> {
  /** The index of the edit in the history, across all replicas. */
  readonly number: number
  readonly by: ReplicaId
  readonly op: Op
  /** The clock stamp of its change, larger than every stamp that its author had seen. */
  readonly stamp: number
  /** The numbers of the edits that its author had seen, including earlier edits in the same change. */
  readonly saw: ReadonlySet<number>
}
