/**
 * Many keys at one replica: any replica function for a single register serves one of its kind under each key.
 *
 * So the register, CASPaxos and lattice values are written for one value and know no keys. Left out: operations over several keys,
 * and a record for each key; whoever persists may write just the entry of the key that was asked.
 */
import { type Champ, champGet, champSet, emptyChamp } from '../core/collections/champ'
import { askingWith } from './fenced'
import type { Operation, ReplicaFunction } from './operation'

/** An ask about one key. */
export interface KeyedAsk<Ask> {
  readonly key: string
  readonly ask: Ask
}

/**
 * A replica that holds one state of `replica` a key, made when the key is first changed. A key that was only asked about takes no room.
 *
 * Under concurrency keys know nothing of each other. For epochs that all keys share, put the fence around it:
 * `fencedReplica(keyedReplica(…))`; an epoch in the state of `abdReplica` is one of each key.
 *
 * State: a persistent map from keys to states. An answer is O(log n) more than that of `replica`, n = keys.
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
 * An operation on one key of keyed replicas. Its id must be unlike those of operations on other keys where ids are compared by
 * replicas; of one writer, numbers that rise over all keys will do.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 * import { keyedOperation, latticeRead, majorities, runMachine } from 'meldkit/quorum'
 *
 * const read = latticeRead(operationId('alice', 1), { system: majorities(['a']), lattice: { bottom: 0, join: Math.max } })
 * const begin = { kind: 'begin', wallMs: 0, monotonicMs: 0, random: 0 } as const
 * runMachine(keyedOperation(read, 'door'), [begin]).effects[0].ask // => { key: 'door', ask: { kind: 'query' } }
 * ```
 */
export function keyedOperation<State, Ask, Answer, Value>(
  operation: Operation<State, Ask, Answer, Value>,
  key: string,
): Operation<State, KeyedAsk<Ask>, Answer, Value> {
  return askingWith(operation, ask => ({ key, ask }))
}
