// Naive models compute a type's value from the list of all edits and their causal order. They have no dots, contexts or
// state, so they cannot share a bug with the types that they check. Models nest as the types do.

import type { Arbitrary } from 'fast-check'
import type { AnyCrdt, Edit, Json } from 'meldkit'
import type { Subject, Write } from 'meldkit/laws'

export interface Model<Op> {
  /** Returns the plain value of a replica that has seen these edits, which are causally closed. */
  readonly value: (writes: readonly Write<Op>[], past?: Past<Op>) => unknown
  /** Returns true if an edit has an effect for an author who has seen these edits. */
  readonly acts: (op: Op, seen: readonly Write<Op>[], past?: Past<Op>) => boolean
  /** Returns true if there is content to remove. */
  readonly alive: (writes: readonly Write<Op>[], past?: Past<Op>) => boolean
}

/**
 * The history of a nested type, including removals of its container. Most types depend only on the edits that no
 * removal has seen, but sequences also keep tombstones.
 */
export interface Past<Op> {
  /** All edits, those included that a removal has seen. */
  readonly writes: readonly Write<Op>[]
  /** The removals of everything seen, at any level. */
  readonly removals: readonly Write<unknown>[]
}

/** A type with a generator of edits and a model. */
export interface Fixture<T extends AnyCrdt, Op> extends Subject<T, Op> {
  readonly edits: Arbitrary<Op>
  readonly apply: (edit: Edit<T>, op: Op) => void
  readonly show: (op: Op) => string
  readonly model: Model<Op>
}

/** A fixture whose oracle is its model. */
export function fixture<T extends AnyCrdt, Op>(parts: Omit<Fixture<T, Op>, 'oracle'>): Fixture<T, Op> {
  // A fixture states what its type cannot do, so that the laws do not excuse a wrong rejection.
  return { reconciles: () => true, undoes: () => true, ...parts, oracle: parts.model.value }
}

/** Maps a generated number to the value to write. One is binary, and one has bytes inside. */
export const writtenFor = (n: number): Json =>
  n === 3 ? Uint8Array.of(0, n) : n === 2 ? { of: [Uint8Array.of(n)] } : n

/** The edits that did something when they were made. */
export function acting<Op>(model: Pick<Model<Op>, 'acts'>, writes: readonly Write<Op>[]): readonly Write<Op>[] {
  return writes.filter(write => model.acts(write.op, seenBy(write, writes)))
}

/** The edits that the author of one had seen. */
export function seenBy<Op>(write: Write<unknown>, writes: readonly Write<Op>[]): readonly Write<Op>[] {
  return writes.filter(other => write.saw.has(other.number))
}

/** The past as the author of an edit had seen it. */
export function pastSeenBy<Op>(write: Write<unknown>, past: Past<Op> | undefined): Past<Op> | undefined {
  return past && { writes: seenBy(write, past.writes), removals: seenBy(write, past.removals) }
}

/** The edits that no other one has seen. */
export function latest<Op>(writes: readonly Write<Op>[]): readonly Write<Op>[] {
  return writes.filter(write => !writes.some(other => other.saw.has(write.number)))
}

/** The edits that none of `removals` has seen. */
export function unseenBy<Op>(removals: readonly Write<unknown>[], writes: readonly Write<Op>[]): readonly Write<Op>[] {
  return writes.filter(write => !removals.some(removal => removal.saw.has(write.number)))
}

/** The order of dots, as the order of edits: writer, then number. */
export function byWriter(a: Write<unknown>, b: Write<unknown>): number {
  return a.by === b.by ? a.number - b.number : a.by < b.by ? -1 : 1
}
