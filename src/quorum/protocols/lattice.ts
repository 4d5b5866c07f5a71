/**
 * Linearizable reads of a value that only grows, on quorums and without consensus.
 *
 * An update joins its value into the replicas. A read returns a state only if enough replicas hold exactly that state.
 * Any two reads then share a replica, so one state contains the other. Constant writes can starve a read, so its rounds
 * are bounded.
 */

import type { OperationId } from '../../core/base/outcome'
import type { QuorumSystem, Quorums } from '../systems/quorums'
import type { Operation, ReplicaFunction } from './operation'
import {
  broadcast,
  giveUp,
  type Round,
  type Rounds,
  roundOf,
  roundStep,
  setOf,
  succeed,
  type Transition,
} from './rounds'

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

/** Options of `latticeRead` and `latticeUpdate`. */
export interface LatticeOptions<Value> {
  /** The quorum system. Every read quorum must overlap every write quorum. */
  readonly system: QuorumSystem
  readonly lattice: JoinOf<Value>
  /** The time in milliseconds after which requests to silent replicas are resent. Default: 200. */
  readonly attemptMs?: number
  /** The maximum number of attempts. Default: 12. */
  readonly attemptsMax?: number
  /** The maximum number of rounds of a read. Default: 12. */
  readonly roundsMax?: number
}

/** The state of a running `latticeRead` or `latticeUpdate`. */
export interface LatticeOperationState<Value> {
  readonly phase: 'new' | 'open' | 'done'
  readonly round: Round
  /** The value sent in this round, or `undefined` in the first round of a read. */
  readonly asked: Value | undefined
  /** The join of all answers. */
  readonly found: Value
  /** The replicas that held exactly `found` in this round. */
  readonly same: readonly string[]
  readonly attempts: number
}

/** An operation that `latticeRead` or `latticeUpdate` creates. */
export interface LatticeOperation<Value, Answer>
  extends Operation<LatticeOperationState<Value>, LatticeAsk<Value>, LatticeAnswer<Value>, Answer> {}

/** The id, update and options of an operation, with defaults filled in. */
interface LatticeRun<Value> extends Required<LatticeOptions<Value>> {
  readonly id: OperationId
  /** Undefined for a read. */
  readonly update: Value | undefined
}

type State<Value> = LatticeOperationState<Value>

function latticeOperation<Value, Answer>(
  id: OperationId,
  update: Value | undefined,
  options: LatticeOptions<Value>,
): LatticeOperation<Value, Answer> {
  const run = { id, update, attemptMs: 200, attemptsMax: 12, roundsMax: 12, ...options }
  const rounds: Rounds<LatticeRun<Value>, State<Value>, LatticeAsk<Value>, LatticeAnswer<Value>, Answer> = {
    ask,
    quorums,
    begin,
    count,
    enough,
    again,
    isCertain,
  }
  return {
    id,
    initial: { phase: 'new', round: roundOf(0), asked: undefined, found: run.lattice.bottom, same: [], attempts: 0 },
    step: (state, event) => roundStep(rounds, run, state, event),
  }
}

function ask<Value>(_: unknown, { asked }: State<Value>): LatticeAsk<Value> {
  return asked === undefined ? { kind: 'query' } : { kind: 'store', value: asked }
}

/** A read needs a set that is both a read and a write quorum, because any two such sets overlap. */
function quorums<V>({ update, system: { reads, writes } }: LatticeRun<V>): Pick<Quorums, 'suffices' | 'isPossible'> {
  if (update !== undefined) return writes
  return {
    suffices: answered => reads.suffices(answered) && writes.suffices(answered),
    isPossible: failed => reads.isPossible(failed) && writes.isPossible(failed),
  }
}

/** Starts a round that stores `asked` on all replicas, or queries them if it is undefined. */
function nextRound<V, A>(
  state: State<V>,
  asked: V | undefined,
  attempts: number,
  note?: string,
): Transition<State<V>, A> {
  const round = roundOf(state.round.call + 1)
  return broadcast({ ...state, phase: 'open', round, asked, same: [], attempts }, note)
}

function begin<V, A>({ update }: LatticeRun<V>, state: State<V>): Transition<State<V>, A> {
  return nextRound(state, update, 1)
}

function again<V, A>({ attemptsMax }: LatticeRun<V>, state: State<V>): Transition<State<V>, A> {
  const { attempts } = state
  if (attempts >= attemptsMax) return giveUp(state, `Too few answers in ${attempts} attempts.`)
  return broadcast({ ...state, attempts: attempts + 1 })
}

function count<V>(
  { update, lattice: { join } }: LatticeRun<V>,
  state: State<V>,
  round: Round,
  answer: LatticeAnswer<V>,
  from: string,
) {
  if (update !== undefined) return { ...state, round }
  const { asked, found } = state
  const value = answer.kind === 'holds' ? answer.value : (asked as V)
  const next = join(found, value)
  // If the join has grown, the replicas that matched it before no longer do.
  const others = next === found ? state.same : []
  return { ...state, round, found: next, same: join(value, next) === value ? [...others, from] : others }
}

function enough<V, A>(run: LatticeRun<V>, state: State<V>): Transition<State<V>, A> {
  if (run.update !== undefined) return succeed(state, null as A)
  const { asked, found, round, same } = state
  if (quorums(run).suffices(setOf(same))) {
    return succeed(state, found as unknown as A, asked === undefined ? 'read at once' : undefined)
  }
  if (round.call < run.roundsMax)
    return nextRound(state, found, 1, asked === undefined ? undefined : 'read looks again')
  return giveUp(state, `Concurrent writes interrupted all ${round.call} rounds. Try again.`, 'read contended')
}

/** A read has no effect, because it stores only values that were already written. */
function isCertain<V>({ update }: LatticeRun<V>, { phase }: State<V>): boolean {
  return update === undefined || phase === 'new'
}

// Source: Skrzypczak, Schintke and Schuett (PODC 2019), updates. We differ: quorums need not be majorities.
/**
 * Creates an operation that joins a value into a write quorum, in one round trip. After `unknown`, repeat it.
 *
 * Lattice operations suit values that only grow, where no update may hide another.
 *
 * @param value The value to add: a whole state or a delta.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 * import { latticeUpdate, majorities } from 'meldkit/quorum'
 *
 * const options = { system: majorities(['a']), lattice: { bottom: 0, join: Math.max } }
 * latticeUpdate(operationId('alice', 1), 3, options).id // => 'alice/1'
 * ```
 *
 * @remarks
 * For CRDTs on your own servers, `buckets` from `meldkit/buckets` is ready to use.
 *
 * @see docs/buckets.md
 */
export function latticeUpdate<Value>(
  id: OperationId,
  value: Value,
  options: LatticeOptions<Value>,
): LatticeOperation<Value, null> {
  return latticeOperation(id, value, options)
}

// Source: Skrzypczak, Schintke and Schuett (PODC 2019), queries. We differ: quorums need not be majorities, so those
// that agree must be a read quorum and a write quorum at once; and rounds are bounded.
/**
 * Creates a linearizable read of a lattice value. The result contains all earlier reads and acknowledged updates.
 *
 * It takes one round trip if the first answers agree, and usually two otherwise. If updates interrupt `roundsMax`
 * rounds, it is `failed`.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 * import { latticeRead, majorities } from 'meldkit/quorum'
 *
 * const options = { system: majorities(['a']), lattice: { bottom: 0, join: Math.max } }
 * latticeRead(operationId('alice', 2), options).id // => 'alice/2'
 * ```
 *
 * @remarks
 * For CRDTs on your own servers, `buckets` from `meldkit/buckets` is ready to use.
 *
 * @see docs/buckets.md
 */
export function latticeRead<Value>(id: OperationId, options: LatticeOptions<Value>): LatticeOperation<Value, Value> {
  return latticeOperation(id, undefined, options)
}
