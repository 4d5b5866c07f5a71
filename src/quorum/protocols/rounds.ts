/**
 * The state machine of ABD, CASPaxos and lattice reads. Each round sends one request to all members, and waits for a
 * quorum.
 *
 * A protocol is a table of pure functions (`Rounds`). This file handles timers, retries, duplicate and late answers,
 * and outcomes. Plain quorums query a subset and use stand-ins, so they have their own machine in
 * `quorum-operation.ts`.
 */

import { failed, type OperationId, type Outcome, unknown } from '../../core/base/outcome'
import type { Step } from '../../core/base/protocol'
import type { MemberSet, QuorumSystem, Quorums } from '../systems/quorums'
import type { OperationEffect, OperationEvent } from './operation'

/** The answers to one round of requests. */
export interface Round {
  readonly call: number
  readonly yes: readonly string[]
  /** The replicas that refused or failed. A replica is removed from the list if it later agrees. */
  readonly no: readonly string[]
  /** The replicas in `no` that failed and will not answer. The rest may still agree to another request. */
  readonly lost: readonly string[]
}

/** Creates a round. Replicas that start in `yes` receive no request. */
export function roundOf(
  call: number,
  yes: readonly string[] = [],
  no: readonly string[] = [],
  lost: readonly string[] = [],
): Round {
  return { call, yes, no, lost }
}

/** Records one replica's response. */
export function counted({ call, yes, no, lost }: Round, from: string, as: 'yes' | 'refused' | 'failed'): Round {
  const without = (names: readonly string[]) => (names.length === 0 ? names : names.filter(each => each !== from))
  if (as === 'yes') return roundOf(call, [...yes, from], without(no), without(lost))
  return roundOf(call, yes, [...without(no), from], as === 'failed' ? [...lost, from] : without(lost))
}

/** For so few members, searching a list is faster than building a `Set`. */
export function setOf(ids: readonly string[]): MemberSet {
  return { has: member => ids.includes(member) }
}

/** Returns an exponential backoff with full jitter. Its limit starts at `baseMs`, and doubles up to 16 times that. */
export function backOffMs(baseMs: number, conflicts: number, random: number): number {
  const widthMs = baseMs << Math.min(conflicts - 1, 4)
  return Math.floor((random / 4294967296) * widthMs) + 1
}

/**
 * The part of the state that all protocols share. The phase is `new` before the first round and `done` after the last.
 */
export interface RoundState {
  readonly phase: string
  readonly round: Round
}

/** The options that all protocols share. */
export interface RoundRun {
  readonly id: OperationId
  readonly system: QuorumSystem
  /** The time to wait for answers before calling `again`. */
  readonly attemptMs: number
  /** The time limit of the operation. Without it, `again` must eventually end the operation. */
  readonly deadlineMs?: number
}

/** A protocol's next state, and the actions that the machine should take. */
export interface Transition<State, Value> {
  readonly state: State
  /** Sends the round's request to every member that has not agreed. */
  readonly isAsking?: true
  /** The delay before `again`, if nothing is sent. */
  readonly waitMs?: number
  /** Ends the operation, with a value or with the reason for its failure. */
  readonly end?: { readonly value: Value; readonly reason?: undefined } | { readonly reason: string }
  readonly note?: string | undefined
}

/** A protocol of rounds. */
export interface Rounds<Run, State, Ask, Answer, Value> {
  /** Returns the request of the current round. */
  readonly ask: (run: Run, state: State) => Ask
  /** Returns the quorums that complete the current round. */
  readonly quorums: (run: Run, state: State) => Pick<Quorums, 'suffices' | 'isPossible'>
  readonly begin: (run: Run, state: State) => Transition<State, Value>
  /** Records a positive answer, which `round` already counts. */
  readonly count: (run: Run, state: State, round: Round, answer: Answer, from: string) => State
  /** Handles a refusal. Returns undefined for a positive answer. */
  readonly refused?: (
    run: Run,
    state: State,
    answer: Answer,
    from: string,
    random: number,
  ) => Transition<State, Value> | undefined
  /** Called when a quorum has agreed, and after each further response while the round continues. */
  readonly enough: (run: Run, state: State) => Transition<State, Value>
  /** Called when the attempt's timer expires. */
  readonly again: (run: Run, state: State) => Transition<State, Value>
  /** Returns true if ending now is `failed` and not `unknown`, because the operation can never take effect. */
  readonly isCertain: (run: Run, state: State) => boolean
}

function transitionOf<Run extends RoundRun, State extends RoundState, Ask, Answer, Value>(
  rounds: Rounds<Run, State, Ask, Answer, Value>,
  run: Run,
  state: State,
  event: OperationEvent<Answer>,
): Transition<State, Value> {
  const { phase, round } = state
  if (phase === 'done') return { state }
  if (event.kind === 'abort') return giveUp(state, 'The operation was aborted or timed out.')
  if (event.kind === 'begin') return phase === 'new' ? rounds.begin(run, state) : { state }
  if (phase === 'new') return { state }
  if (event.kind === 'timer') {
    if (event.timer === deadlineTimer) return giveUp(state, 'Too few replicas answered in time.')
    return event.timer === attemptTimer ? rounds.again(run, state) : { state }
  }
  if (event.call !== round.call) return { state, note: 'answer of the other phase dropped' }
  const { from } = event
  const isAnswer = event.kind === 'answer'
  const isCounted = round.yes.includes(from) || (!isAnswer && round.no.includes(from))
  if (isCounted || !run.system.members.includes(from)) return { state }
  const refusal = isAnswer && rounds.refused?.(run, state, event.answer, from, event.random)
  if (refusal) return refusal

  const next = counted(round, from, isAnswer ? 'yes' : 'failed')
  const updated = isAnswer ? rounds.count(run, state, next, event.answer, from) : { ...state, round: next }
  const { suffices, isPossible } = rounds.quorums(run, updated)
  if (suffices(setOf(next.yes))) return rounds.enough(run, updated)
  // Only failures can rule out a quorum. A refusal may be temporary, and the protocol handles it.
  if (isAnswer || isPossible(setOf(next.lost))) return { state: updated }
  return giveUp(updated, 'Too few replicas can be reached.', 'quorum impossible')
}

/** Runs one step of an operation, and turns the protocol's transition into effects. */
export function roundStep<Run extends RoundRun, State extends RoundState, Ask, Answer, Value>(
  rounds: Rounds<Run, State, Ask, Answer, Value>,
  run: Run,
  before: State,
  event: OperationEvent<Answer>,
): Step<State, OperationEffect<Ask, Value>> {
  const { state, isAsking, waitMs, end, note } = transitionOf(rounds, run, before, event)
  const effects: OperationEffect<Ask, Value>[] = []
  const { call, yes, no } = state.round
  // Nothing follows `done`, so notes come first.
  if (note !== undefined) effects.push({ kind: 'note', note })
  if (end !== undefined) {
    const answers = { got: yes.length, by: yes, refused: no }
    const { reason } = end
    let outcome: Outcome<Value>
    // `ok` is frequent, and a spread there would take as long as the rest of the step.
    if (reason === undefined) outcome = { kind: 'ok', value: end.value, got: yes.length, by: yes, refused: no }
    else outcome = rounds.isCertain(run, state) ? failed(reason, answers) : unknown(run.id, reason, answers)
    effects.push(
      { kind: 'cancel', timer: attemptTimer },
      { kind: 'cancel', timer: deadlineTimer },
      { kind: 'done', outcome },
    )
    return { state: { ...state, phase: 'done' }, effects }
  }
  if (isAsking) {
    if (before.phase === 'new' && run.deadlineMs !== undefined) {
      effects.push({ kind: 'timer', timer: deadlineTimer, afterMs: run.deadlineMs })
    }
    const ask = rounds.ask(run, state)
    for (const to of run.system.members) if (!yes.includes(to)) effects.push({ kind: 'ask', to, call, ask })
  }
  const afterMs = isAsking ? run.attemptMs : waitMs
  if (afterMs !== undefined) effects.push({ kind: 'timer', timer: attemptTimer, afterMs })
  return { state, effects }
}

const attemptTimer = 'attempt'
const deadlineTimer = 'deadline'

export function broadcast<State>(state: State, note?: string): Transition<State, never> {
  return { state, isAsking: true, note }
}

export function succeed<State, Value>(state: State, value: Value, note?: string): Transition<State, Value> {
  return { state, end: { value }, note }
}

export function giveUp<State>(state: State, reason: string, note?: string): Transition<State, never> {
  return { state, end: { reason }, note }
}
