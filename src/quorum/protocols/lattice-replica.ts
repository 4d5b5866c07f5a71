/** The replica of a value that only grows. It joins the values that it receives, and returns the result. */
import type { ReplicaFunction } from './operation'

/** A request to a `latticeReplica`. */
export type LatticeAsk<Value> =
  | { readonly kind: 'query' }
  /** Joins a value or delta into the replica's state. */
  | { readonly kind: 'store'; readonly value: Value }

/** The response of a `latticeReplica`: its whole state, or a notice that the state equals the value sent. */
export type LatticeAnswer<Value> =
  | { readonly kind: 'holds'; readonly value: Value }
  | { readonly kind: 'holds the same' }

/** A join semilattice: the smallest value and a merge function. */
export interface JoinOf<Value> {
  readonly bottom: Value
  /**
   * Merges two values. It must be associative, commutative and idempotent, and return `a` itself if `b` adds nothing.
   */
  readonly join: (a: Value, b: Value) => Value
}

// An answer takes at most two joins. Source: Skrzypczak, Schintke and Schuett, "Linearizable State Machine Replication
// of State-Based CRDTs without Logs" (PODC 2019). We differ: an answer omits a state that equals the value sent.
/**
 * Creates the replica function for `latticeRead` and `latticeUpdate`. Persist its state before you send the answer.
 *
 * @example
 * ```ts
 * import { latticeReplica } from 'meldkit/quorum'
 *
 * const { initial, answer } = latticeReplica({ bottom: 0, join: Math.max })
 * answer(initial, { kind: 'store', value: 3 }) // => { state: 3, answer: { kind: 'holds the same' } }
 * answer(5, { kind: 'store', value: 3 }) // => { state: 5, answer: { kind: 'holds', value: 5 } }
 * ```
 */
export function latticeReplica<Value>({
  bottom,
  join,
}: JoinOf<Value>): ReplicaFunction<Value, LatticeAsk<Value>, LatticeAnswer<Value>> {
  return {
    initial: bottom,
    answer(state, ask) {
      if (ask.kind === 'query') return { state, answer: { kind: 'holds', value: state } }
      const next = join(state, ask.value)
      const isSame = join(ask.value, next) === ask.value
      return { state: next, answer: isSame ? { kind: 'holds the same' } : { kind: 'holds', value: next } }
    },
  }
}
