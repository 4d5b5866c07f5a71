/** The steps of a CASPaxos proposer: prepare, accept, and retries after refusals and timeouts. */

import {
  type AcceptorAnswer,
  type AcceptorAsk,
  type Ballot,
  ballotOf,
  isBelow,
  isSameBallot,
  noBallot,
} from './acceptor'
import { type CasAnswer, type CasOperationState, type CasRun, casStateWith } from './cas-operation'
import { applyOnce, type CasState, emptyCasState } from './cas-state'
import {
  backOffMs,
  broadcast,
  counted,
  giveUp,
  type Round,
  type Rounds,
  roundOf,
  setOf,
  succeed,
  type Transition,
} from './rounds'

type State<Value> = CasOperationState<Value>
type Next<Value, Result> = Transition<State<Value>, CasAnswer<Value, Result>>

export function proposer<V, R>(): Rounds<
  CasRun<V, R>,
  State<V>,
  AcceptorAsk<CasState<V>>,
  AcceptorAnswer<CasState<V>>,
  CasAnswer<V, R>
> {
  return { ask, quorums, begin, count, refused, enough, again, isCertain }
}

function ask<V, R>(run: CasRun<V, R>, { phase, ballot, value }: State<V>): AcceptorAsk<CasState<V>> {
  if (phase === 'prepare') return { kind: 'prepare', ballot }
  const found = value as CasState<V>
  if (!run.isPromising) return { kind: 'accept', ballot, value: found }
  return { kind: 'accept', ballot, value: found, next: nextOf(ballot) }
}

const nextOf = ({ counter, proposer }: Ballot) => ballotOf(counter + 1, proposer)

function quorums<V, R>({ system }: CasRun<V, R>, { phase }: State<V>) {
  return phase === 'prepare' ? system.reads : system.writes
}

function begin<V, R>(run: CasRun<V, R>, state: State<V>): Next<V, R> {
  const promised = run.hint?.promised
  if (promised === undefined) return prepare(run, state)
  const { ballot, state: value } = promised
  return accept(
    run,
    casStateWith(state, { ballot, value, counter: Math.max(state.counter, ballot.counter), isHinted: true }),
  )
}

/** Begins an attempt with a ballot above all ballots seen. */
function prepare<V, R>(run: CasRun<V, R>, state: State<V>, note?: string): Next<V, R> {
  const attempts = state.attempts + 1
  if (attempts > run.attemptsMax) return giveUp(state, `No agreement in ${run.attemptsMax} attempts.`)
  const counter = state.counter + 1
  const ballot = ballotOf(counter, run.proposer)
  const round = roundOf(state.round.call + 1)
  const next = casStateWith(state, {
    accepted: noBallot,
    value: undefined,
    isHinted: false,
    phase: 'prepare',
    round,
    ballot,
    counter,
    attempts,
  })
  return broadcast(next, note)
}

function count<V>(_: unknown, state: State<V>, round: Round, answer: AcceptorAnswer<CasState<V>>): State<V> {
  // An erased register has no accepted ballot, but still has a state with its counters and recorded operations.
  const isNewer = answer.kind === 'promised' && (state.value === undefined || isBelow(state.accepted, answer.accepted))
  return isNewer
    ? casStateWith(state, { round, accepted: answer.accepted, value: answer.value })
    : casStateWith(state, { round })
}

function enough<V, R>(run: CasRun<V, R>, state: State<V>): Next<V, R> {
  return state.phase === 'prepare' ? accept(run, state) : agreed(run, state)
}

/** Applies the change to the newest state found, and starts phase 2. */
function accept<V, R>(run: CasRun<V, R>, state: State<V>): Next<V, R> {
  const { change, prepared } = run
  const found = state.value ?? emptyCasState<V>()
  if (change === undefined) {
    const next = prepared?.(found) ?? found
    return proposing(state, next, next.value, next.version)
  }
  try {
    // A first run can only have been applied after a state that one of its attempts found. The attempts may have seen
    // different branches, hence the minimum.
    const since = run.isResumed ? run.since : Math.min(state.since, found.places)
    const applied = applyOnce(found, change, { id: run.id, since, rowsMax: run.rowsMax })
    if (applied.kind === 'done') {
      const { state: value, result, version, isAgain } = applied
      return proposing(
        casStateWith(state, { since }),
        value,
        result,
        version,
        isAgain ? 'resume recognised' : undefined,
      )
    }
    // This run or an earlier one may have applied the operation, so the outcome must be `unknown`.
    return giveUp(casStateWith(state, { isSent: true }), applied.reason, 'operation forgotten')
  } catch (error) {
    return giveUp(state, `The change threw: ${String(error)}`)
  }
}

function proposing<V, R>(
  state: State<V>,
  value: CasState<V>,
  result: unknown,
  version: number,
  note?: string,
): Next<V, R> {
  const round = roundOf(state.round.call + 1)
  // Accepting may also promise the next ballot, which then cannot be prepared.
  const counter = Math.max(state.counter, state.ballot.counter + 1)
  const next: State<V> = casStateWith(state, { phase: 'accept', round, counter, value, result, version, isSent: true })
  return broadcast(next, note)
}

function agreed<V, R>(run: CasRun<V, R>, state: State<V>): Next<V, R> {
  const { ballot, counter, result, version, isHinted } = state
  const value = state.value as CasState<V>
  // No ballot between this one and `next` can succeed. It would need promises from a read quorum, which overlaps the
  // acceptors that promised `next`.
  const promised = { ballot: nextOf(ballot), state: value }
  const hint = run.isPromising ? { counter, promised } : { counter }
  const answer = { result: result as R, version, place: value.places, hint }
  return succeed(state, answer, isHinted ? 'one round trip' : undefined)
}

/**
 * The remaining acceptors may still form a quorum, but get only one backoff period. They have probably promised the
 * larger ballot too, or are unreachable.
 */
function refused<V, R>(
  run: CasRun<V, R>,
  state: State<V>,
  answer: AcceptorAnswer<CasState<V>>,
  from: string,
  random: number,
): Next<V, R> | undefined {
  if (answer.kind !== 'refused') return undefined
  const promised = answer.ballot
  // A refusal with our own ballot answers a duplicated prepare, and has overtaken the answer to the original.
  if (state.round.no.includes(from) || isSameBallot(promised, state.ballot)) return { state }
  const counter = Math.max(state.counter, promised.counter)
  const isFirst = state.round.no.length === state.round.lost.length
  const conflicts = state.conflicts + (isFirst ? 1 : 0)
  const next = casStateWith(state, { counter, conflicts, round: counted(state.round, from, 'refused') })
  const note = !isFirst ? undefined : state.isHinted ? 'promise dropped' : 'ballot conflict'
  // The first conflict usually means an outdated counter and no competing proposer, so it needs no backoff.
  if (conflicts === 1 && !quorums(run, next).isPossible(setOf(next.round.no))) return prepare(run, next, note)
  return isFirst ? { state: next, waitMs: backOffMs(run.backOffMs, conflicts, random), note } : { state: next }
}

/** Retries after a timeout or a backoff. */
function again<V, R>(run: CasRun<V, R>, state: State<V>): Next<V, R> {
  const { phase, attempts, round } = state
  // Accepting is idempotent, so a ballot that no acceptor has refused can be resent.
  const isKept = phase === 'accept' && round.no.length === 0 && attempts < run.attemptsMax
  if (!isKept) return prepare(run, state, round.no.length > 0 ? undefined : 'no answer')
  return broadcast(casStateWith(state, { attempts: attempts + 1 }), 'no answer')
}

/** A read has no effect, and a change has none until an `accept` is sent. */
function isCertain<V, R>({ change, isResumed }: CasRun<V, R>, { isSent }: State<V>): boolean {
  return change === undefined || !(isSent || isResumed)
}
