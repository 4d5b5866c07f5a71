/**
 * CASPaxos: a linearizable register without a log, which any pure function can change.
 *
 * Each operation is a proposer. It prepares a ballot, changes the newest value that it finds, and has the result
 * accepted. Concurrent operations make each other retry. Routing a key to one proposer avoids most conflicts, and is
 * left to the caller.
 */

import type { OperationId } from '../../core/base/outcome'
import { type AcceptorAnswer, noBallot } from './acceptor'
import type { CasHint, CasOperation, CasOperationState, CasOptions, CasRun } from './cas-operation'
import { proposer } from './cas-proposal'
import type { CasChange, CasState } from './cas-state'
import type { Operation } from './operation'
import { type Rounds, roundOf, roundStep } from './rounds'

/**
 * Returns a change for `casChange` that sets the value unconditionally.
 *
 * @example
 * ```ts
 * import { casPut } from 'meldkit/quorum'
 *
 * casPut(9)(4, 1) // => { value: 9, result: null }
 * ```
 */
export function casPut<Value>(value: Value): CasChange<Value, null> {
  return () => ({ value, result: null })
}

/**
 * Returns a change that sets the value only if the register has the expected version. Its result is true if it did.
 *
 * A new register has version 0, or a higher one if `acceptors` has erased other keys, so read it first. Versions are
 * never reused.
 *
 * @example
 * ```ts
 * import { casIfVersion } from 'meldkit/quorum'
 *
 * casIfVersion(1, 9)(4, 1) // => { value: 9, result: true }
 * casIfVersion(1, 9)(4, 2) // => { value: 4, result: false }
 * ```
 */
export function casIfVersion<Value>(expected: number, next: Value): CasChange<Value, boolean> {
  return (value, version) => (version === expected ? { value: next, result: true } : { value, result: false })
}

/**
 * Returns a change that sets the value only if the register has none. Its result is true if it did.
 *
 * @example
 * ```ts
 * import { casInit } from 'meldkit/quorum'
 *
 * casInit(9)(undefined, 0) // => { value: 9, result: true }
 * casInit(9)(4, 1) // => { value: 4, result: false }
 * ```
 */
export function casInit<Value>(first: Value): CasChange<Value, boolean> {
  return value => (value === undefined ? { value: first, result: true } : { value, result: false })
}

// Source: Rystsov, "CASPaxos: Replicated State Machines without Logs" (2018), section 3.1. The removal of the tombstone
// is an operation of its own, `casRemove`.
/**
 * Returns a change that deletes the value. Its result is true if there was one. A tombstone remains until `casRemove`
 * erases it.
 *
 * @example
 * ```ts
 * import { casDelete } from 'meldkit/quorum'
 *
 * casDelete<number>()(4, 1) // => { value: undefined, result: true }
 * ```
 */
export function casDelete<Value>(): CasChange<Value, boolean> {
  return value => ({ value: undefined, result: value !== undefined })
}

// Two round trips, or one with a hint, plus two per conflict. An operation costs O(rows) besides the function. It is
// `failed` until an accept was sent, and `unknown` afterwards, since another operation may complete it. Source:
// Rystsov, "CASPaxos: Replicated State Machines without Logs" (2018), section 2.2; Howard, Malkhi and Spiegelman,
// "Flexible Paxos" (2016). We differ: the register knows each writer's last operation, so that f is applied once across
// all retries; and a promise given with acceptance is one of a phase-2 quorum, which suffices: a ballot between the two
// meets it in phase 1.
/**
 * Creates an operation that changes a register with a pure function, linearizably and at most once.
 *
 * The register keeps one row per writer, with that writer's last operation and its result.
 *
 * Resume an `unknown` operation with the same id and `isResumed`. End the first run before that, or the change can be
 * applied twice once its row is dropped. After `rowsMax` other writers it stays `unknown`, unless `since` shows that it
 * was not applied.
 *
 * If the function throws, the outcome is `failed`, or `unknown` if an earlier attempt may still be accepted.
 *
 * @param id Its replica is the writer. A writer must run its operations one at a time, with increasing numbers.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 * import { casChange, majorities, runOperation } from 'meldkit/quorum'
 * import type { AcceptorAnswer, AcceptorAsk, CasState, RunOptions } from 'meldkit/quorum'
 *
 * type Replicas = RunOptions<unknown, AcceptorAsk<CasState<number>>, AcceptorAnswer<CasState<number>>>
 * const sellOne = (stock = 10) => ({ value: stock - 1, result: true })
 * const options = { system: majorities(['a', 'b', 'c']), proposer: 'a#1' }
 * const sell = (replicas: Replicas) => runOperation(casChange(operationId('till', 1), sellOne, options), replicas)
 * ```
 *
 * @remarks
 * There are no leases or leaders, so concurrent `casChange` calls on one key cause retries.
 *
 * @see docs/quorums.md#compare-and-set
 */
export function casChange<Value, Result>(
  id: OperationId,
  change: CasChange<Value, Result>,
  options: CasOptions<Value>,
): CasOperation<Value, Result> {
  return casOperation(proposer<Value, Result>(), id, change, options)
}

// It runs the same rounds as a change, because a value that only a minority holds must be agreed on before it is
// returned. Source: Rystsov (2018), section 2.2: a read is the identity function.
/**
 * Creates a linearizable read of a CASPaxos register. It is not recorded in the register, and is never `unknown`.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 * import { casRead, majorities } from 'meldkit/quorum'
 *
 * casRead<number>(operationId('till', 2), { system: majorities(['a']), proposer: 'a#2' }).id // => 'till/2'
 * ```
 */
export function casRead<Value>(id: OperationId, options: CasOptions<Value>): CasOperation<Value, Value | undefined> {
  return casOperation(proposer<Value, Value | undefined>(), id, undefined, options)
}

/**
 * Proposes a batch of operations in one round. Each attempt calls `prepared` with the state that it found. If the batch
 * does not apply to that state, `prepared` returns it unchanged. Only `ok` shows which operations were applied.
 */
export function casPrepared<Value>(
  id: OperationId,
  prepared: (found: CasState<Value>) => CasState<Value>,
  options: CasOptions<Value>,
): CasOperation<Value, Value | undefined> {
  return casOperation(proposer<Value, Value | undefined>(), id, undefined, { ...options, prepared })
}

/** Creates an operation from a proposer's rounds, and fills in the default options. */
export function casOperation<Value, Result, Ask, Answer>(
  rounds: Rounds<CasRun<Value, Result>, CasOperationState<Value>, Ask, AcceptorAnswer<CasState<Value>>, Answer>,
  id: OperationId,
  change: CasChange<Value, Result> | undefined,
  options: CasOptions<Value> & Pick<CasRun<Value, Result>, 'prepared'>,
): Operation<CasOperationState<Value>, Ask, AcceptorAnswer<CasState<Value>>, Answer> {
  const run = {
    id,
    change,
    since: 0,
    isResumed: false,
    rowsMax: 128,
    isPromising: true,
    attemptMs: 200,
    attemptsMax: 12,
    backOffMs: 10,
    ...options,
  }
  return { id, initial: initialOf(options.hint), step: (state, event) => roundStep(rounds, run, state, event) }
}

function initialOf<Value>(hint: CasHint<Value> | undefined): CasOperationState<Value> {
  return {
    phase: 'new',
    round: roundOf(0),
    ballot: noBallot,
    counter: hint?.counter ?? 0,
    attempts: 0,
    conflicts: 0,
    accepted: noBallot,
    value: undefined,
    isSent: false,
    since: Infinity,
    isHinted: false,
    result: undefined,
    version: 0,
  }
}
