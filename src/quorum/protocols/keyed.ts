/**
 * Serves many keys with any single-register replica function, so that the protocols need no keys themselves.
 *
 * No operation spans several keys. The caller may persist only the entry of the requested key.
 */
import { type Champ, champGet, champSet, emptyChamp } from '../../core/collections/champ'
import { mapRequests } from './fenced'
import type { Operation, ReplicaFunction } from './operation'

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
