/**
 * A node as a `Protocol`: a replica that persists before it answers, and a coordinator that runs operations.
 *
 * It does no authorization and does not remember finished operations. A restart loses the running ones. The client
 * resumes them by id, at any node.
 */
import type { OperationId } from '../../core/base/operation-id'
import { unknown } from '../../core/base/outcome'
import type { Protocol } from '../../core/base/protocol'
import type { ReplicaFunction } from './operation'
import {
  type AnyOperation,
  answered,
  begun,
  type RunningOperation,
  type RunningStep,
  type ServeEffect,
  type ServeMessage,
  timedOut,
} from './serve-operations'
import { asked, type HeldStep, released, type ServedReplica } from './serve-replica'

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
  type Step = { readonly state: State; readonly effects: readonly ServeEffect<Stored, Ask, Answer, Value>[] }

  const fresh = (members: readonly string[], epoch: number, stored: Stored): State => {
    return { members, epoch, replica: { stored, token: 0, answers: [] }, running: [] }
  }
  const coordinate = (state: State, { running, effects }: RunningStep<Stored, Ask, Answer, Value>): Step => {
    return { state: { ...state, running }, effects }
  }
  const replicate = (state: State, step: HeldStep<Stored, Ask, Answer, Value>): Step => {
    return { state: { ...state, replica: step.held }, effects: step.effects }
  }

  return ({ id }) => ({
    initial: fresh([], 0, replica.initial),
    step(state, event): Step {
      const { members, epoch, running } = state
      switch (event.kind) {
        case 'start':
          return { state: fresh(event.members, event.epoch, event.records.get(record) ?? replica.initial), effects: [] }
        case 'members':
          return { state: { ...state, members: event.members, epoch: event.epoch }, effects: [] }
        case 'request': {
          const same = running.find(each => each.operation.id === event.operation)
          if (same !== undefined) {
            const rest = running.filter(each => each !== same)
            return coordinate(state, {
              running: event.isRetry ? [...rest, { ...same, isRetry: true }] : running,
              effects: [],
            })
          }
          if (running.length >= operationsMax) {
            // Another node may have begun this request, so it cannot be reported as `failed`.
            const reason = `${operationsMax} operations are already running. Retry later or on another node.`
            const outcome = unknown(event.operation, reason)
            return { state, effects: [{ kind: 'reply', operation: event.operation, outcome }] }
          }
          const coordinator = { id, members, epoch, stored: state.replica.stored, isRetry: event.isRetry === true }
          return coordinate(state, begun(running, operation(event.request, event.operation, coordinator), event))
        }
        case 'message': {
          const { from, message } = event
          if (message.kind !== 'ask') return coordinate(state, answered(running, from, message, event))
          return replicate(state, asked(replica, state.replica, { from, message, record, answersMax }))
        }
        case 'persisted':
          return replicate(state, released(state.replica, event.token))
        case 'timer':
          return coordinate(state, timedOut(running, event.timer, event))
      }
    },
  })
}
