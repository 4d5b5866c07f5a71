/**
 * A node as a `Protocol`: a replica that persists before it answers, and a coordinator that runs operations.
 *
 * It does no authorization and does not remember finished operations. A restart loses the running ones. The client
 * resumes them by id, at any node.
 */

import type { OperationId } from '../../core/base/operation-id'
import { unknown } from '../../core/base/outcome'
import type { Protocol, ProtocolEvent } from '../../core/base/protocol'
import type { BareEvent, ReplicaFunction } from './operation'
import {
  type AnyOperation,
  type RunningOperation,
  type ServeEffect,
  type ServeMessage,
  stepOperation,
} from './serve-operations'
import type { ServedReplica } from './serve-replica'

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
