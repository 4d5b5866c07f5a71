/** The steps of lattice updates and reads: query all replicas, and check that enough hold the same state. */

import type { OperationId } from '../../core/base/operation-id'
import type { QuorumSystem, Quorums } from '../systems/quorums'
import type { JoinOf, LatticeAnswer, LatticeAsk } from './lattice-replica'
import type { Operation } from './operation'
import { type Round, roundOf, setOf } from './round'
import { broadcast, giveUp, type Rounds, roundStep, succeed, type Transition } from './rounds'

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

export function latticeOperation<Value, Answer>(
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
