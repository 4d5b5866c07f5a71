/** The coordinator half of a node. It routes answers and timers to the running operations. */

import type { OperationId } from '../../core/base/operation-id'
import { unknown } from '../../core/base/outcome'
import type { ProtocolEffect } from '../../core/base/protocol'
import type { Operation, OperationEvent } from './operation'

/** An operation with any type of state. */
// biome-ignore lint/suspicious/noExplicitAny: each operation sees only its own state.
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

/** Runs one step of an operation, and adds its effects to the node's. Returns the operations that still run. */
export function stepOperation<Stored, Ask, Answer, Value>(
  running: readonly RunningOperation<Ask, Answer, Value>[],
  { operation, attempt, isRetry, state }: RunningOperation<Ask, Answer, Value>,
  event: OperationEvent<Answer>,
  effects: ServeEffect<Stored, Ask, Answer, Value>[],
): typeof running {
  const { id } = operation
  const step = operation.step(state, event)
  const rest = running.filter(each => each.attempt !== attempt)
  let isDone = false
  for (const effect of step.effects) {
    if (effect.kind === 'ask') {
      const { to, call, ask } = effect
      effects.push({ kind: 'send', to, message: { kind: 'ask', operation: id, attempt, call, ask } })
    } else if (effect.kind === 'done') {
      const { outcome } = effect
      const isInDoubt = isRetry && outcome.kind === 'failed'
      effects.push({
        kind: 'reply',
        operation: id,
        outcome: isInDoubt ? unknown(id, outcome.reason, outcome) : outcome,
      })
      isDone = true
    } else effects.push(effect.kind === 'note' ? effect : { ...effect, timer: `${attempt} ${effect.timer}` })
  }
  return isDone ? rest : [...rest, { operation, attempt, isRetry, state: step.state }]
}
