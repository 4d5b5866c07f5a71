// Runs one operation against some replicas with manual delivery, for tests in which the order of messages matters.

import type { Outcome } from 'meldkit'
import type {
  Operation,
  OperationEffect,
  OperationEvent,
  ReplicaFunction,
} from '../../../src/quorum/protocols/operation'

export interface Table<Replica, Ask, Answer> {
  readonly states: Map<string, Replica>
  readonly ask: (to: string, ask: Ask) => Answer
}

export function table<Replica, Ask, Answer>(
  replica: ReplicaFunction<Replica, Ask, Answer>,
  names: readonly string[],
): Table<Replica, Ask, Answer> {
  const states = new Map(names.map(name => [name, replica.initial]))
  return {
    states,
    ask(to, ask) {
      const { state, answer } = replica.answer(states.get(to) as Replica, ask)
      states.set(to, state)
      return answer
    },
  }
}

type Asked<Ask> = Extract<OperationEffect<Ask, never>, { kind: 'ask' }>
type Input<Answer> =
  OperationEvent<Answer> extends infer Event
    ? Event extends unknown
      ? Omit<Event, 'wallMs' | 'monotonicMs' | 'random'>
      : never
    : never

export interface Played<Ask, Answer, Value> {
  /** The undelivered requests. */
  readonly asks: Asked<Ask>[]
  readonly notes: string[]
  /** The delay of each timer, in milliseconds. */
  readonly waits: number[]
  /** Returns the total number of requests. */
  readonly count: () => number
  readonly deliver: (event: Input<Answer>) => void
  /** Delivers the requests to these replicas, and their answers. All other requests are lost. */
  readonly reach: (replicas: Pick<Table<never, Ask, Answer>, 'ask'>, ...names: readonly string[]) => void
  readonly outcome: () => Outcome<Value> | undefined
}

/** Begins an operation. */
export function play<State, Ask, Answer, Value>(
  operation: Operation<State, Ask, Answer, Value>,
): Played<Ask, Answer, Value> {
  let state = operation.initial
  let outcome: Outcome<Value> | undefined
  let count = 0
  const asks: Asked<Ask>[] = []
  const notes: string[] = []
  const waits: number[] = []
  const deliver = (event: Input<Answer>) => {
    const step = operation.step(state, { ...event, wallMs: 0, monotonicMs: 0, random: 0 } as OperationEvent<Answer>)
    state = step.state
    for (const effect of step.effects) {
      if (effect.kind === 'ask') {
        asks.push(effect)
        count++
      } else if (effect.kind === 'note') notes.push(effect.note)
      else if (effect.kind === 'timer') waits.push(effect.afterMs)
      else if (effect.kind === 'done') outcome = effect.outcome
    }
  }
  deliver({ kind: 'begin' } as Input<Answer>)
  return {
    asks,
    notes,
    waits,
    count: () => count,
    deliver,
    reach(replicas, ...names) {
      for (const { to, call, ask } of asks.splice(0)) {
        if (!names.includes(to)) continue
        deliver({ kind: 'answer', from: to, call, answer: replicas.ask(to, ask) } as Input<Answer>)
      }
    },
    outcome: () => outcome,
  }
}
