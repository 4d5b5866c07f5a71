/**
 * Adds epochs (configuration versions) to any replica and operation. A replica rejects requests from earlier epochs, so
 * answers from different epochs never add up to a quorum. `systems/configuration.ts` defines the epochs.
 */
import type { Step } from '../../core/base/machine'
import { failureOf, type Operation, type OperationEffect, type OperationEvent, type ReplicaFunction } from './operation'

/** A replica's state with the latest epoch that it has seen. */
export interface FencedState<State> {
  readonly epoch: number
  readonly state: State
}

/** A request with its epoch. */
export interface FencedAsk<Ask> {
  readonly epoch: number
  readonly ask: Ask
}

/**
 * The response of a `fencedReplica`: the inner answer, or a notice that the request's epoch is outdated and it had no
 * effect.
 */
export type FencedAnswer<Answer> =
  | { readonly kind: 'answer'; readonly answer: Answer }
  | { readonly kind: 'later epoch'; readonly epoch: number }

// Source: Lynch and Shvartsman, "RAMBO" (DISC 2002). We differ: the fence is around any protocol, and knows no members.
/**
 * Wraps a replica function so that it rejects requests from earlier epochs. Persist the epoch together with the state.
 *
 * @example
 * ```ts
 * import { fencedReplica, latticeReplica } from 'meldkit/quorum'
 *
 * const { initial, answer } = fencedReplica(latticeReplica({ bottom: 0, join: Math.max }))
 * const { state } = answer(initial, { epoch: 2, ask: { kind: 'store', value: 3 } })
 * answer(state, { epoch: 1, ask: { kind: 'query' } }).answer // => { kind: 'later epoch', epoch: 2 }
 * ```
 */
export function fencedReplica<State, Ask, Answer>(
  replica: ReplicaFunction<State, Ask, Answer>,
): ReplicaFunction<FencedState<State>, FencedAsk<Ask>, FencedAnswer<Answer>> {
  return {
    initial: { epoch: 0, state: replica.initial },
    answer(held, { epoch, ask }) {
      if (epoch < held.epoch) return { state: held, answer: { kind: 'later epoch', epoch: held.epoch } }
      const { state, answer } = replica.answer(held.state, ask)
      const isSame = epoch === held.epoch && state === held.state
      return { state: isSame ? held : { epoch, state }, answer: { kind: 'answer', answer } }
    },
  }
}

/**
 * Wraps an operation so that its requests carry an epoch. A replica in a later epoch counts as unreachable.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 * import { fencedOperation, latticeRead, majorities, runMachine } from 'meldkit/quorum'
 *
 * const lattice = { bottom: 0, join: Math.max }
 * const read = latticeRead(operationId('alice', 1), { system: majorities(['a']), lattice })
 * const begin = { kind: 'begin', wallMs: 0, monotonicMs: 0, random: 0 } as const
 * const [effect] = runMachine(fencedOperation(read, 4), [begin]).effects
 * effect?.kind === 'ask' && effect.ask // => { epoch: 4, ask: { kind: 'query' } }
 * ```
 */
export function fencedOperation<State, Ask, Answer, Value>(
  operation: Operation<State, Ask, Answer, Value>,
  epoch: number,
): Operation<State, FencedAsk<Ask>, FencedAnswer<Answer>, Value> {
  const { step, ...rest } = mapRequests(operation, ask => ({ epoch, ask }))
  return { ...rest, step: (state, event) => step(state, unfenced(event)) }
}

/** Wraps each request that an operation sends. */
export function mapRequests<State, Ask, Wrapped, Answer, Value>(
  { id, initial, step }: Operation<State, Ask, Answer, Value>,
  wrap: (ask: Ask) => Wrapped,
): Operation<State, Wrapped, Answer, Value> {
  return {
    id,
    initial,
    step(state, event): Step<State, OperationEffect<Wrapped, Value>> {
      const next = step(state, event)
      const effects = next.effects.map(each => (each.kind === 'ask' ? { ...each, ask: wrap(each.ask) } : each))
      return { state: next.state, effects }
    },
  }
}

function unfenced<Answer>(event: OperationEvent<FencedAnswer<Answer>>): OperationEvent<Answer> {
  if (event.kind !== 'answer') return event
  const { answer } = event
  return answer.kind === 'answer' ? { ...event, answer: answer.answer } : failureOf(event)
}
