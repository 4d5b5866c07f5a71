/** Wrappers that add epochs or keys to any protocol. */

import type { Step } from '../../core/base/protocol'
import { type Champ, champGet, champSet, emptyChamp } from '../../core/collections/champ'
import { failureOf, type Operation, type OperationEffect, type OperationEvent, type ReplicaFunction } from './operation'

// Adds epochs (configuration versions) to any replica and operation. A replica rejects requests from earlier epochs, so
// answers from different epochs never add up to a quorum. `systems/configuration.ts` defines the epochs.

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
function mapRequests<State, Ask, Wrapped, Answer, Value>(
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

// Serves many keys with any single-register replica function, so that the protocols need no keys themselves.
//
// No operation spans several keys. The caller may persist only the entry of the requested key.

/** A request about one key. */
export interface KeyedAsk<Ask> {
  readonly key: string
  readonly ask: Ask
}

// State: a persistent map from keys to states. It adds O(log keys) to an answer.
/**
 * Wraps a replica function so that it keeps an independent state per key. A key uses no memory until it changes.
 *
 * For one epoch across all keys, use `fencedReplica(keyedReplica(…))`. The epoch of `abdReplica` is per key.
 *
 * @example
 * ```ts
 * import { keyedReplica, latticeReplica } from 'meldkit/quorum'
 *
 * const { initial, answer } = keyedReplica(latticeReplica({ bottom: 0, join: Math.max }))
 * const { state } = answer(initial, { key: 'door', ask: { kind: 'store', value: 3 } })
 * answer(state, { key: 'door', ask: { kind: 'query' } }).answer // => { kind: 'holds', value: 3 }
 * answer(state, { key: 'gate', ask: { kind: 'query' } }).answer // => { kind: 'holds', value: 0 }
 * ```
 *
 * @remarks
 * No operation spans two keys.
 */
export function keyedReplica<State, Ask, Answer>(
  replica: ReplicaFunction<State, Ask, Answer>,
): ReplicaFunction<Champ<string, State>, KeyedAsk<Ask>, Answer> {
  return {
    initial: emptyChamp(),
    answer(states, { key, ask }) {
      const held = champGet(states, key) ?? replica.initial
      const { state, answer } = replica.answer(held, ask)
      return { state: state === held ? states : champSet(states, key, state), answer }
    },
  }
}

/**
 * Wraps an operation so that it addresses one key of a `keyedReplica` or of `acceptors`. Keep operation ids unique
 * across all keys.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 * import { keyedOperation, latticeRead, majorities, runMachine } from 'meldkit/quorum'
 *
 * const lattice = { bottom: 0, join: Math.max }
 * const read = latticeRead(operationId('alice', 1), { system: majorities(['a']), lattice })
 * const begin = { kind: 'begin', wallMs: 0, monotonicMs: 0, random: 0 } as const
 * const [effect] = runMachine(keyedOperation(read, 'door'), [begin]).effects
 * effect?.kind === 'ask' && effect.ask // => { key: 'door', ask: { kind: 'query' } }
 * ```
 */
export function keyedOperation<State, Ask, Answer, Value>(
  operation: Operation<State, Ask, Answer, Value>,
  key: string,
): Operation<State, KeyedAsk<Ask>, Answer, Value> {
  return mapRequests(operation, ask => ({ key, ask }))
}
