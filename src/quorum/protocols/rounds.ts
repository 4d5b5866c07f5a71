/**
 * The one machine behind registers, CASPaxos and lattice values: it asks all members, counts, and goes on when a quorum
 * has said yes.
 *
 * A protocol is a table of pure functions from one of its states to the next (`Rounds`); asks, timers, doubled and late
 * answers, repeats, and the three ends of an operation are here. Left out: whom to leave out, and stand-ins; plain
 * quorums (`quorum-operation.ts`) ask some members at a time.
 */
import type { Step } from '../../core/base/machine'
import type { OperationId } from '../../core/base/operation-id'
import { failed, unknown } from '../../core/base/outcome'
import type { QuorumSystem, Quorums } from '../systems/quorums'
import type { OperationEffect, OperationEvent } from './operation'
import { counted, type Round, setOf } from './round'

/**
 * What the machine must know of a protocol's state. The phase is `new` before the first round and `done` after the
 * last.
 */
export interface RoundState {
  readonly phase: string
  readonly round: Round
}

/** What the machine must know of one run of an operation. */
export interface RoundRun {
  readonly id: OperationId
  readonly system: QuorumSystem
  /** How long answers are awaited before `again`. */
  readonly attemptMs: number
  /** How long the operation may take; without it, `again` must come to an end. */
  readonly deadlineMs?: number
}

/** What comes next. */
export interface Turn<State, Value> {
  readonly state: State
  /** Everyone who has not said yes is asked. */
  readonly isAsking?: true
  /** When `again` comes, if everyone is not asked. */
  readonly waitMs?: number
  /** The operation is done, or ends without a value for a reason. */
  readonly end?: { readonly value: Value; readonly reason?: undefined } | { readonly reason: string }
  readonly note?: string | undefined
}

/** A protocol of rounds. */
export interface Rounds<Run, State, Ask, Answer, Value> {
  /** What everyone is asked in this round. */
  readonly ask: (run: Run, state: State) => Ask
  /** Who must say yes in this round. */
  readonly quorums: (run: Run, state: State) => Pick<Quorums, 'suffices' | 'isPossible'>
  readonly begin: (run: Run, state: State) => Turn<State, Value>
  /** The state with what an answer tells, and with the round in which it is counted. */
  readonly hear: (run: Run, state: State, round: Round, answer: Answer, from: string) => State
  /** What comes of an answer that is no yes; undefined of others. */
  readonly refused?: (
    run: Run,
    state: State,
    answer: Answer,
    from: string,
    random: number,
  ) => Turn<State, Value> | undefined
  /** A quorum has said yes; also after each answer that follows, if that is left to wait for more. */
  readonly enough: (run: Run, state: State) => Turn<State, Value>
  /** Answers were awaited for long enough. */
  readonly again: (run: Run, state: State) => Turn<State, Value>
  /** Whether an operation that ends here without a value has certainly had no effect and never will. */
  readonly isCertain: (run: Run, state: State) => boolean
}

/** One step of an operation. */
export function roundStep<Run extends RoundRun, State extends RoundState, Ask, Answer, Value>(
  rounds: Rounds<Run, State, Ask, Answer, Value>,
  run: Run,
  state: State,
  event: OperationEvent<Answer>,
): Step<State, OperationEffect<Ask, Value>> {
  return turned(rounds, run, state, turnOf(rounds, run, state, event))
}

/** What comes of an event: the state as it is when it tells nothing. */
function turnOf<Run extends RoundRun, State extends RoundState, Ask, Answer, Value>(
  rounds: Rounds<Run, State, Ask, Answer, Value>,
  run: Run,
  state: State,
  event: OperationEvent<Answer>,
): Turn<State, Value> {
  const { phase, round } = state
  if (phase === 'done') return { state }
  if (event.kind === 'abort') return { state, end: { reason: 'The operation was aborted or timed out.' } }
  if (event.kind === 'begin') return phase === 'new' ? rounds.begin(run, state) : { state }
  if (phase === 'new') return { state }
  if (event.kind === 'timer') {
    if (event.timer === deadlineTimer) return { state, end: { reason: 'Too few replicas answered in time.' } }
    return event.timer === attemptTimer ? rounds.again(run, state) : { state }
  }
  if (event.call !== round.call) return { state, note: 'answer of the other phase dropped' }
  const { from } = event
  const isCounted = round.yes.includes(from) || (event.kind === 'failure' && round.no.includes(from))
  if (isCounted || !run.system.members.includes(from)) return { state }
  const refusal = event.kind === 'answer' ? rounds.refused?.(run, state, event.answer, from, event.random) : undefined
  if (refusal !== undefined) return refusal
  const next = counted(round, from, event.kind === 'answer' ? 'yes' : 'failed')
  const heard = event.kind === 'answer' ? rounds.hear(run, state, next, event.answer, from) : { ...state, round: next }
  const { suffices, isPossible } = rounds.quorums(run, heard)
  if (suffices(setOf(heard.round.yes))) return rounds.enough(run, heard)
  // Only failures end it: who has refused may have done so for the moment, and the protocol has its own answer to that.
  if (event.kind === 'answer' || isPossible(setOf(heard.round.lost))) return { state: heard }
  return { state: heard, end: { reason: 'Too few replicas can be reached.' }, note: 'quorum impossible' }
}

/** The step of a turn. */
function turned<Run extends RoundRun, State extends RoundState, Ask, Answer, Value>(
  rounds: Rounds<Run, State, Ask, Answer, Value>,
  run: Run,
  before: State,
  { state, isAsking, waitMs, end, note }: Turn<State, Value>,
): Step<State, OperationEffect<Ask, Value>> {
  const effects: OperationEffect<Ask, Value>[] = []
  const { call, yes, no } = state.round
  // Nothing follows `done`, so notes come first.
  if (note !== undefined) effects.push({ kind: 'note', note })
  if (end !== undefined) {
    const answers = { got: yes.length, by: yes, refused: no }
    // Written out where it is frequent: a spread takes as long as the rest of the step.
    const { reason } = end
    effects.push(
      { kind: 'cancel', timer: attemptTimer },
      { kind: 'cancel', timer: deadlineTimer },
      {
        kind: 'done',
        outcome:
          reason === undefined
            ? { kind: 'ok', value: end.value, got: yes.length, by: yes, refused: no }
            : rounds.isCertain(run, state)
              ? failed(reason, answers)
              : unknown(run.id, reason, answers),
      },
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
