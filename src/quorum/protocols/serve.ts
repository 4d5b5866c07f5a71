/**
 * A node as a `Protocol`: a replica that persists before it answers, and a coordinator that runs operations.
 *
 * It does no authorization and does not remember finished operations. A restart loses the running ones. The client
 * resumes them by id, at any node.
 */

import { type OperationId, unknown } from '../../core/base/outcome'
import type { Protocol, ProtocolEffect, ProtocolEvent } from '../../core/base/protocol'
import type { BareEvent, Operation, OperationEvent, ReplicaFunction } from './operation'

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
function stepOperation<Stored, Ask, Answer, Value>(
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

/** A replica's state, and the answers that wait for the disk. */
export interface ServedReplica<Stored, Ask, Answer> {
  readonly stored: Stored
  /** The token (sequence number) of the last disk write. */
  readonly token: number
  /** The waiting answers, ascending by token. */
  readonly answers: readonly HeldAnswer<Ask, Answer>[]
}

/** An answer that waits until all writes up to its token are on disk. */
export interface HeldAnswer<Ask, Answer> {
  readonly token: number
  readonly to: string
  readonly message: ServeMessage<Ask, Answer>
}

/** The information that an operation gets about the node that runs it. */
export interface Coordinator<Stored> {
  readonly id: string
  readonly members: readonly string[]
  readonly epoch: number
  /** The state of this node's replica, which may not be on disk yet. */
  readonly stored: Stored
  /** True if the client has sent this request before, to any node. */
  readonly isRetry: boolean
}

/** Options of `serve`. */
export interface ServeOptions<Stored, Request, Ask, Answer, Value> {
  readonly replica: ReplicaFunction<Stored, Ask, Answer>
  /** Creates the operation for a request. It must create the same operation when the request is resumed. */
  readonly operation: (
    request: Request,
    id: OperationId,
    coordinator: Coordinator<Stored>,
  ) => AnyOperation<Ask, Answer, Value>
  /** The storage key of the replica's state. Default: `replica`. */
  readonly record?: string
  /** The maximum number of concurrent operations. Further requests are immediately `unknown`. Default: 1,000. */
  readonly operationsMax?: number
  /** The maximum number of answers that wait for the disk. Further requests are refused. Default: 1,000. */
  readonly answersMax?: number
}

/** The state of a `serve` node. */
export interface ServeState<Stored, Ask, Answer, Value> {
  readonly members: readonly string[]
  readonly epoch: number
  readonly replica: ServedReplica<Stored, Ask, Answer>
  readonly running: readonly RunningOperation<Ask, Answer, Value>[]
}

// An operation receives only the answers of its own attempt, so instances of a node are never confused. An event is
// O(running operations), plus the steps of the replica or operation.
/**
 * Creates the `Protocol` of a node that is both a replica and a coordinator, for the simulator or production.
 *
 * The replica answers only after all earlier writes are on disk. A repeated request waits for the running operation,
 * and is never `failed` if it is marked as a retry.
 *
 * @example
 * ```ts
 * import { latticeRead, latticeReplica, majorities, serve } from 'meldkit/quorum'
 *
 * const options = { system: majorities(['a', 'b', 'c']), lattice: { bottom: 0, join: Math.max } }
 * const protocol = serve({ replica: latticeReplica(options.lattice), operation: (_, id) => latticeRead(id, options) })
 * const node = protocol({ id: 'a' })
 * ```
 */
export function serve<Stored, Request, Ask, Answer, Value>({
  replica,
  operation,
  record = 'replica',
  operationsMax = 1000,
  answersMax = 1000,
}: ServeOptions<Stored, Request, Ask, Answer, Value>): Protocol<
  ServeState<Stored, Ask, Answer, Value>,
  ServeMessage<Ask, Answer>,
  Request,
  Value,
  Stored
> {
  type State = ServeState<Stored, Ask, Answer, Value>
  type Message = ServeMessage<Ask, Answer>
  type Effects = ServeEffect<Stored, Ask, Answer, Value>[]

  function fresh(members: readonly string[], epoch: number, stored: Stored): State {
    return { members, epoch, replica: { stored, token: 0, answers: [] }, running: [] }
  }

  /** Answers a request, but holds the answer back until the state behind it is on disk. */
  function answerRequest(
    held: State['replica'],
    to: string,
    { operation, attempt, call, ask }: Extract<Message, { kind: 'ask' }>,
    effects: Effects,
  ): State['replica'] {
    let { token, answers } = held
    if (answers.length >= answersMax) {
      const message: Message = { kind: 'refusal', operation, attempt, call }
      effects.push({ kind: 'note', note: 'ask refused' }, { kind: 'send', to, message })
      return held
    }
    const { state: stored, answer } = replica.answer(held.stored, ask)
    const message: Message = { kind: 'answer', operation, attempt, call, answer }
    if (stored !== held.stored) effects.push({ kind: 'persist', token: ++token, key: record, value: stored })
    // The answer may reveal an earlier write that a crash could still undo.
    else if (answers.length > 0) effects.push({ kind: 'note', note: 'answer waits for another write' })
    else {
      effects.push({ kind: 'send', to, message })
      return held
    }
    return { stored, token, answers: [...answers, { token, to, message }] }
  }

  function nextState(
    self: string,
    state: State,
    event: ProtocolEvent<Message, Request, Stored>,
    effects: Effects,
  ): State {
    const { members, epoch, running, replica: held } = state
    const { wallMs, monotonicMs, random } = event
    const deliver = (to: State['running'][number], input: BareEvent<Answer>): State => ({
      ...state,
      running: stepOperation(running, to, { ...input, wallMs, monotonicMs, random }, effects),
    })

    switch (event.kind) {
      case 'start':
        return fresh(event.members, event.epoch, event.records.get(record) ?? replica.initial)
      case 'members':
        return { ...state, members: event.members, epoch: event.epoch }
      case 'request': {
        const { operation: id, isRetry = false } = event
        const same = running.find(each => each.operation.id === id)
        if (same !== undefined)
          return isRetry
            ? { ...state, running: [...running.filter(each => each !== same), { ...same, isRetry }] }
            : state
        if (running.length >= operationsMax) {
          // Another node may have begun this request, so it cannot be reported as `failed`.
          const reason = `${operationsMax} operations are already running. Retry later or on another node.`
          effects.push({ kind: 'reply', operation: id, outcome: unknown(id, reason) })
          return state
        }
        const created = operation(event.request, id, { id: self, members, epoch, stored: held.stored, isRetry })
        // 52 bits. Attempts collide only with the same random number in the same millisecond of a 17-minute cycle.
        const attempt = (monotonicMs % 1_048_576) * 4_294_967_296 + random
        return deliver({ operation: created, attempt, state: created.initial }, { kind: 'begin' })
      }
      case 'message': {
        const { from, message } = event
        const { kind, attempt, call } = message
        if (kind === 'ask') return { ...state, replica: answerRequest(held, from, message, effects) }
        const to = running.find(each => each.attempt === attempt && each.operation.id === message.operation)
        if (to === undefined) {
          effects.push({ kind: 'note', note: 'late answer dropped' })
          return state
        }
        if (kind === 'answer') return deliver(to, { kind, from, call, answer: message.answer })
        return deliver(to, { kind: 'failure', from, call, isCertain: true })
      }
      case 'persisted': {
        const ready = held.answers.filter(each => each.token <= event.token)
        for (const { to, message } of ready) effects.push({ kind: 'send', to, message })
        return { ...state, replica: { ...held, answers: held.answers.slice(ready.length) } }
      }
      case 'timer': {
        const { timer } = event
        const to = running.find(each => timer.startsWith(`${each.attempt} `))
        return to ? deliver(to, { kind: 'timer', timer: timer.slice(timer.indexOf(' ') + 1) }) : state
      }
    }
  }

  return ({ id }) => ({
    initial: fresh([], 0, replica.initial),
    step(state, event) {
      const effects: Effects = []
      return { state: nextState(id, state, event, effects), effects }
    },
  })
}
