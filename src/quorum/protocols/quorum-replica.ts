/**
 * A replica for plain quorum reads and writes. It keeps its own copies, and hints (writes to hand off to unreachable
 * members).
 *
 * The caller must persist the state before it sends the answer, so all acknowledgements are `durable`.
 */
import { type Champ, champGet, champSet, emptyChamp } from '../../core/collections/champ'
import { type Hints, hintOf, keepHint, noHints } from './hints'
import type { ReplicaFunction, Replied } from './operation'
import type { QuorumAnswer, QuorumAsk } from './quorum-ask'
import type { Versioning } from './versioning'

/** The state that a `quorumReplica` must persist. */
export interface QuorumReplicaState<V> {
  readonly copies: Champ<string, V>
  readonly hints: Hints<V>
}

/** Options of `quorumReplica`. */
export interface QuorumReplicaOptions<V> {
  /** The replica's unique id. A replica that loses its data needs a new one. */
  readonly id: string
  /**
   * The epoch (version number) of its configuration. When that changes, create the replica again and keep the state.
   */
  readonly epoch: number
  readonly join: Versioning<V>
}

// An answer is O(log keys).
/**
 * Creates the replica function for `quorumRead` and `quorumWrite`. It joins each write with the stored value.
 *
 * It refuses requests from another epoch. It keeps a write for another member as a hint if the write has an expiry, and
 * refuses it otherwise.
 *
 * @example
 * ```ts
 * import { quorumReplica } from 'meldkit/quorum'
 *
 * const { initial, answer } = quorumReplica({ id: 'a', epoch: 1, join: Math.max })
 * const request = { key: 'score', epoch: 1, target: 'a' }
 * const { state } = answer(initial, { ...request, kind: 'write', versioned: 2 })
 * answer(state, { ...request, kind: 'read' }).answer // => { kind: 'found', epoch: 1, found: 2 }
 * ```
 */
export function quorumReplica<V>(
  options: QuorumReplicaOptions<V>,
): ReplicaFunction<QuorumReplicaState<V>, QuorumAsk<V>, QuorumAnswer<V>> {
  const { id, epoch, join } = options
  const stored: QuorumAnswer<V> = { kind: 'stored', epoch, durability: 'durable' }
  return {
    initial: { copies: emptyChamp(), hints: noHints() },
    answer(state, ask): Replied<QuorumReplicaState<V>, QuorumAnswer<V>> {
      const { copies, hints } = state
      const { key, target } = ask
      const isOwn = target === id
      const held = isOwn ? champGet(copies, key) : hintOf(hints, target, key)?.versioned
      if (ask.epoch !== epoch) {
        // A duplicate may have been applied in its own epoch. So a write is refused only if the replica does not hold
        // it.
        const isHeld = ask.kind === 'write' && held !== undefined && join(held, ask.versioned) === held
        return { state, answer: isHeld ? stored : { kind: 'refused', epoch, reason: 'It is in another epoch.' } }
      }
      if (ask.kind === 'read') return { state, answer: { kind: 'found', epoch, found: held } }
      const { versioned, expiresMs } = ask
      if (isOwn) {
        const next = held === undefined ? versioned : join(held, versioned)
        return { state: next === held ? state : { copies: champSet(copies, key, next), hints }, answer: stored }
      }
      if (expiresMs === undefined)
        return { state, answer: { kind: 'refused', epoch, reason: 'It is another replica.' } }
      const kept = keepHint(hints, { target, key, versioned, expiresMs }, join)
      return { state: kept === hints ? state : { copies, hints: kept }, answer: stored }
    },
  }
}
