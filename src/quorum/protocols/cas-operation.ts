/** The options, state and results of CASPaxos operations. `cas-proposal.ts` has their steps. */

import type { OperationId } from '../../core/base/outcome'
import type { Step } from '../../core/base/protocol'
import type { QuorumSystem } from '../systems/quorums'
import type { AcceptorAnswer, AcceptorAsk, Ballot } from './acceptor'
import type { CasChange, CasState } from './cas-state'
import type { Operation, OperationEffect, OperationEvent } from './operation'
import type { Round } from './rounds'

/** State that one operation passes to the proposer's next one, to save a round trip. */
export interface CasHint<Value> {
  /** The largest ballot counter seen. */
  readonly counter: number
  /**
   * The ballot that a quorum has promised, and its state. Use it only once, or two operations can both succeed and one
   * is lost.
   */
  readonly promised?: { readonly ballot: Ballot; readonly state: CasState<Value> }
}

/** The value of a successful `casChange` or `casRead`. */
export interface CasAnswer<Value, Result> {
  readonly result: Result
  /** The register's version after this operation. */
  readonly version: number
  /**
   * The number of operations that the register has recorded. Use it as `since` only for operations that start later.
   */
  readonly place: number
  /** The `hint` for this proposer's next operation. */
  readonly hint: CasHint<Value>
}

/** Options of `casChange`, `casRead` and `casRemove`. */
export interface CasOptions<Value> {
  /** The quorums of phase 1 (`reads`) and phase 2 (`writes`). Every read quorum must overlap every write quorum. */
  readonly system: QuorumSystem
  /** A name that is unique to this run, such as the node's name, its instance and a counter. */
  readonly proposer: string
  /**
   * The hint from the proposer's last operation. Drop it after any outcome other than `ok`, and when `system` changes.
   */
  readonly hint?: CasHint<Value> | undefined
  /**
   * For a resumed operation, a `place` that the register had reached before the first attempt. Default: 0.
   *
   * It lets the operation proceed although the register has forgotten older operations. Never pass a `place` that you
   * read after the first attempt, or the change can be applied twice.
   */
  readonly since?: number
  /**
   * Set to `true` if the operation may have been attempted before, on any node. It is then never `failed`. Default:
   * `false`.
   */
  readonly isResumed?: boolean
  /** The number of writers whose last operation the register remembers. Default: 128. */
  readonly rowsMax?: number
  /** True if accepting also promises the next ballot, which allows operations in one round trip. Default: `true`. */
  readonly isPromising?: boolean
  /** The time to wait for answers before another attempt, in milliseconds. Default: 200. */
  readonly attemptMs?: number
  /** The maximum number of attempts. Default: 12. */
  readonly attemptsMax?: number
  /** The longest backoff after a conflict, in milliseconds. It doubles with each conflict. Default: 10. */
  readonly backOffMs?: number
}

/** The state of a running CASPaxos operation. */
export interface CasOperationState<Value> {
  readonly phase: 'new' | 'prepare' | 'accept' | 'erase' | 'done'
  readonly round: Round
  readonly ballot: Ballot
  /** The largest ballot counter seen. */
  readonly counter: number
  readonly attempts: number
  readonly conflicts: number
  /** The ballot of `value`, while preparing. */
  readonly accepted: Ballot
  /** The newest state found in phase 1, and the proposed state in phase 2. */
  readonly value: CasState<Value> | undefined
  /** True if an `accept` request was sent. */
  readonly isSent: boolean
  /** A position at or before which the operation cannot have been applied. */
  readonly since: number
  /** True if the value came from a hint. */
  readonly isHinted: boolean
  readonly result: unknown
  readonly version: number
}

/** Returns an updated copy. The properties are written out, since a spread takes ten times as long. */
export function casStateWith<Value>(
  state: CasOperationState<Value>,
  parts: Partial<CasOperationState<Value>>,
): CasOperationState<Value> {
  const {
    phase,
    round,
    ballot,
    counter,
    attempts,
    conflicts,
    accepted,
    value,
    isSent,
    since,
    isHinted,
    result,
    version,
  } = state
  return Object.assign(
    { phase, round, ballot, counter, attempts, conflicts, accepted, value, isSent, since, isHinted, result, version },
    parts,
  )
}

/** An operation that `casChange` or `casRead` creates. */
export interface CasOperation<Value, Result>
  extends Operation<
    CasOperationState<Value>,
    AcceptorAsk<CasState<Value>>,
    AcceptorAnswer<CasState<Value>>,
    CasAnswer<Value, Result>
  > {}

/** The id, change and options of an operation, with defaults filled in. */
export interface CasRun<Value, Result> extends Required<Omit<CasOptions<Value>, 'hint'>> {
  readonly id: OperationId
  /** Undefined for a read. */
  readonly change: CasChange<Value, Result> | undefined
  /** Computes the next state of the whole register, for a batch of operations. */
  readonly prepared?: ((found: CasState<Value>) => CasState<Value>) | undefined
  readonly hint?: CasHint<Value> | undefined
}

export type CasEvent<Value> = OperationEvent<AcceptorAnswer<CasState<Value>>>

export type CasEffect<Value, Result> = OperationEffect<AcceptorAsk<CasState<Value>>, CasAnswer<Value, Result>>

export type CasStep<Value, Result> = Step<CasOperationState<Value>, CasEffect<Value, Result>>
