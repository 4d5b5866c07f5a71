// Resumes an operation under its id, as an application would: when a replica reports a later epoch, and after
// `unknown`. So it succeeds once the faults end.

import type { Operation, OperationEffect, OperationEvent, OperationId, Outcome } from 'meldkit'

export interface ResumeOptions<State, Ask, Answer, Value> {
  readonly id: OperationId
  /** The first epoch. */
  readonly epoch: number
  /**
   * Creates the operation for an epoch. `before` is its previous state, so that it stores the same value again.
   * `unlike` is unique to each run.
   */
  readonly make: (epoch: number, before: State | undefined, unlike: number) => Operation<State, Ask, Answer, Value>
  /** Returns the epoch that an answer reports, or 0. */
  readonly laterOf: (answer: Answer) => number
  /** Returns the epoch in which to run again after a success, if any. */
  readonly following?: (epoch: number) => number | undefined
  /** Computes the result from the value and the final epoch. */
  readonly resultOf?: (value: Value, epoch: number) => Value
  /** The number of retries after `unknown`. Default: none. */
  readonly triesMax?: number
}

interface GoingOnState<State, Ask, Answer, Value> {
  readonly epoch: number
  readonly tries: number
  /** Call numbers up to this one belong to earlier runs. */
  readonly base: number
  readonly calls: number
  readonly operation: Operation<State, Ask, Answer, Value>
  readonly inner: State & { readonly phase?: string }
}

const backOffMs = 25

export function resuming<State extends { readonly phase: string }, Ask, Answer, Value>(
  about: ResumeOptions<State, Ask, Answer, Value>,
): Operation<GoingOnState<State, Ask, Answer, Value>, Ask, Answer, Value> {
  type Held = GoingOnState<State, Ask, Answer, Value>
  type Effects = readonly OperationEffect<Ask, Value>[]
  interface Next {
    readonly state: Held
    readonly effects: Effects
  }
  const { id, make, laterOf, following = () => undefined, resultOf = same => same, triesMax = 0 } = about
  const at = (epoch: number, calls: number, tries: number, before: State | undefined): Held => {
    const operation = make(epoch, before, calls)
    return { epoch, tries, base: calls, calls, operation, inner: operation.initial }
  }
  const begun = (state: Held, { wallMs, monotonicMs, random }: OperationEvent<Answer>, first: Effects): Next => {
    const next = stepped(state, { kind: 'begin', wallMs, monotonicMs, random })
    return { state: next.state, effects: [...first, ...next.effects] }
  }
  const ended = (state: Held, outcome: Outcome<Value>, event: OperationEvent<Answer>, effects: Effects): Next => {
    const { epoch, calls, tries, inner } = state
    const next = outcome.kind === 'ok' ? following(epoch) : undefined
    if (next !== undefined) return begun(at(next, calls, tries, inner), event, effects)
    if (outcome.kind === 'unknown' && tries < triesMax && event.kind !== 'abort') {
      return { state, effects: [...effects, { kind: 'timer', timer: 'once more', afterMs: backOffMs }] }
    }
    const finalOutcome = outcome.kind === 'ok' ? { ...outcome, value: resultOf(outcome.value, epoch) } : outcome
    return { state, effects: [...effects, { kind: 'done', outcome: finalOutcome }] }
  }
  const stepped = (state: Held, event: OperationEvent<Answer>): Next => {
    const step = state.operation.step(state.inner, event)
    let { calls } = state
    let outcome: Outcome<Value> | undefined
    const effects: OperationEffect<Ask, Value>[] = []
    for (const effect of step.effects) {
      if (effect.kind === 'done') outcome = effect.outcome
      else if (effect.kind === 'ask') {
        const call = effect.call + state.base
        calls = Math.max(calls, call)
        effects.push({ ...effect, call })
      } else effects.push(effect)
    }
    const next = { ...state, calls, inner: step.state }
    return outcome === undefined ? { state: next, effects } : ended(next, outcome, event, effects)
  }
  return {
    id,
    initial: at(about.epoch, 0, 0, undefined),
    step(state, event) {
      const { epoch, calls, tries, inner, base } = state
      if (event.kind === 'timer' && event.timer === 'once more')
        return begun(at(epoch, calls, tries + 1, inner), event, [{ kind: 'note', note: 'unknown asked once more' }])
      if (event.kind !== 'answer' && event.kind !== 'failure') return stepped(state, event)
      const later = event.kind === 'answer' ? laterOf(event.answer) : 0
      if (later > epoch && inner.phase !== 'done') {
        const isFirst = inner.phase === 'query' || inner.phase === 'prepare'
        const note = `epoch changed in the ${isFirst ? 'first' : 'second'} phase`
        return begun(at(later, calls, tries, inner), event, [{ kind: 'note', note }])
      }
      if (event.call <= base) return { state, effects: [{ kind: 'note', note: 'answer of an earlier epoch dropped' }] }
      return stepped(state, { ...event, call: event.call - base })
    },
  }
}
