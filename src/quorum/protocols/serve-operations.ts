/** The coordinator half of a node. It routes answers and timers to the running operations. */

import type { OperationId } from '../../core/base/operation-id'
import { unknown } from '../../core/base/outcome'
import type { Moment, ProtocolEffect } from '../../core/base/protocol'
import type { Operation, OperationEvent } from './operation'
import { runEffects } from './operation'

/** An operation with any type of state. */
// biome-ignore lint/suspicious/noExplicitAny: operations of all kinds run beside each other; each sees its own state only.
export type AnyOperation<Ask, Answer, Value> = Operation<any, Ask, Answer, Value>

/** A message between nodes. An answer or refusal carries the operation, attempt and call of its request. */
export type ServeMessage<Ask, Answer> = {
  readonly operation: OperationId
  /** Distinguishes the instances of a node, and a resumed operation from its earlier runs. */
  readonly attempt: number
  readonly call: number
} & (
  | { readonly kind: 'ask'; readonly ask: Ask }
  | { readonly kind: 'answer'; readonly answer: Answer }
  /** The request was not processed and never will be. */
  | { readonly kind: 'refusal' }
)

/** An action that a `serve` node requests. */
export type ServeEffect<Stored, Ask, Answer, Value> = ProtocolEffect<ServeMessage<Ask, Answer>, Value, Stored>

/** An operation that a node is running. */
export interface RunningOperation<Ask, Answer, Value> {
  readonly operation: AnyOperation<Ask, Answer, Value>
  readonly attempt: number
  readonly state: unknown
  /** True if the client has retried, possibly at another node in between. */
  readonly isRetry?: boolean | undefined
}

type List<Ask, Answer, Value> = readonly RunningOperation<Ask, Answer, Value>[]

/** The running operations after an event, and the node's effects. */
export interface RunningStep<Stored, Ask, Answer, Value> {
  readonly running: List<Ask, Answer, Value>
  readonly effects: readonly ServeEffect<Stored, Ask, Answer, Value>[]
}

export function begun<Stored, Ask, Answer, Value>(
  running: List<Ask, Answer, Value>,
  operation: AnyOperation<Ask, Answer, Value>,
  moment: Moment,
): RunningStep<Stored, Ask, Answer, Value> {
  // 52 bits. Two attempts collide only with the same random number in the same millisecond of a 17-minute cycle.
  const attempt = (moment.monotonicMs % 1_048_576) * 4_294_967_296 + moment.random
  const first = { operation, attempt, state: operation.initial }
  return told([...running, first], first, moment, { kind: 'begin' })
}

export function answered<Stored, Ask, Answer, Value>(
  running: List<Ask, Answer, Value>,
  from: string,
  message: Exclude<ServeMessage<Ask, Answer>, { readonly kind: 'ask' }>,
  moment: Moment,
): RunningStep<Stored, Ask, Answer, Value> {
  const { attempt, call, operation } = message
  const to = running.find(each => each.attempt === attempt && each.operation.id === operation)
  if (to === undefined) return { running, effects: [{ kind: 'note', note: 'late answer dropped' }] }
  const event =
    message.kind === 'answer'
      ? ({ kind: 'answer', from, call, answer: message.answer } as const)
      : ({ kind: 'failure', from, call, isCertain: true } as const)
  return told(running, to, moment, event)
}

/** The timer may belong to an attempt that has ended. */
export function timedOut<Stored, Ask, Answer, Value>(
  running: List<Ask, Answer, Value>,
  timer: string,
  moment: Moment,
): RunningStep<Stored, Ask, Answer, Value> {
  const space = timer.indexOf(' ')
  const to = running.find(each => `${each.attempt}` === timer.slice(0, space))
  if (to === undefined) return { running, effects: [] }
  return told(running, to, moment, { kind: 'timer', timer: timer.slice(space + 1) })
}

/** An event without its time and random number. */
type Heard<Event> = Event extends unknown ? Omit<Event, keyof Moment> : never

/** Runs one step of an operation, and translates its effects into those of the node. */
function told<Stored, Ask, Answer, Value>(
  running: List<Ask, Answer, Value>,
  { operation, attempt, isRetry, state }: RunningOperation<Ask, Answer, Value>,
  { wallMs, monotonicMs, random }: Moment,
  heard: Heard<OperationEvent<Answer>>,
): RunningStep<Stored, Ask, Answer, Value> {
  const step = operation.step(state, { ...heard, wallMs, monotonicMs, random })
  let isDone = false
  const effects: ServeEffect<Stored, Ask, Answer, Value>[] = []
  const { id } = operation
  runEffects(step.effects, {
    ask: (to, call, ask) =>
      effects.push({ kind: 'send', to, message: { kind: 'ask', operation: id, attempt, call, ask } }),
    setTimer: (timer, afterMs) => effects.push({ kind: 'timer', timer: `${attempt} ${timer}`, afterMs }),
    cancelTimer: timer => effects.push({ kind: 'cancel', timer: `${attempt} ${timer}` }),
    note: note => effects.push({ kind: 'note', note }),
    done(outcome) {
      isDone = true
      const isOpen = isRetry && outcome.kind === 'failed'
      effects.push({ kind: 'reply', operation: id, outcome: isOpen ? unknown(id, outcome.reason, outcome) : outcome })
    },
  })
  const rest = running.filter(each => each.attempt !== attempt)
  return { running: isDone ? rest : [...rest, { operation, attempt, isRetry, state: step.state }], effects }
}
