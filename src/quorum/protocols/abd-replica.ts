/**
 * One replica of a multi-writer register. It reports its value, stores values with a newer tag (version), and tracks
 * its epoch (the version of the member list).
 *
 * It also remembers the ids of some overwritten writes, which proves that an `unknown` write took effect. A missing id
 * proves nothing.
 */
import type { OperationId } from '../../core/base/outcome'
import type { ReplicaFunction } from './operation'
import { firstTag, isLargerTag, isSameTag, largerTag, type Tag, type Versioned } from './versioning'

/** A request to an `abdReplica`. The replica adopts the request's epoch if that is later than its own. */
export type AbdAsk<Value> = { readonly epoch: number } & (
  | {
      readonly kind: 'query'
      /** The id of a resumed write that is looking for its earlier attempt. */
      readonly trace?: OperationId
    }
  | { readonly kind: 'store'; readonly stored: Versioned<Tag, Value> }
)

/** The response of an `abdReplica`. */
export type AbdAnswer<Value> =
  | { readonly kind: 'found'; readonly held: Versioned<Tag, Value>; readonly isTraced: boolean }
  /** The replica now holds this tag or a later one. */
  | { readonly kind: 'stored' }
  /** The replica is in a later epoch, so the request had no effect and never will. */
  | { readonly kind: 'epoch'; readonly epoch: number }

/** The state that an `abdReplica` must persist. */
export interface AbdReplicaState<Value> {
  readonly epoch: number
  readonly held: Versioned<Tag, Value>
  /** The ids of overwritten writes, oldest first. */
  readonly past: readonly string[]
}

/** Options of `abdReplica`. */
export interface AbdReplicaOptions {
  /**
   * The number of overwritten writes whose ids are remembered. Default: 16.
   *
   * The retry of an older write is `unknown`, and is never applied twice.
   */
  readonly pastMax?: number
}

// The tag and the epoch never decrease. A store that is not newer is still acknowledged, since the replica holds a
// larger tag. Source: Attiya, Bar-Noy & Dolev, "Sharing Memory Robustly in Message-Passing Systems" (JACM 42(1), 1995),
// section 3. We differ: many writers, epochs, and the memory of overwritten writes.
/**
 * Creates the replica function for `abdRead` and `abdWrite`. Requests may arrive twice and in any order.
 *
 * @param initial The value before any write. It must be the same on all replicas.
 *
 * @example
 * ```ts
 * import { abdReplica } from 'meldkit/quorum'
 *
 * const door = abdReplica('shut')
 * const stored = { version: { seq: 1, writer: 'alice/1' }, value: 'open' }
 * const { state, answer } = door.answer(door.initial, { kind: 'store', epoch: 1, stored })
 * answer // => { kind: 'stored' }
 * state.held.value // => 'open'
 * door.answer(state, { kind: 'query', epoch: 0 }).answer // => { kind: 'epoch', epoch: 1 }
 * ```
 *
 * @see docs/quorums.md#a-register
 */
export function abdReplica<Value>(
  initial: Value,
  { pastMax = 16 }: AbdReplicaOptions = {},
): ReplicaFunction<AbdReplicaState<Value>, AbdAsk<Value>, AbdAnswer<Value>> {
  return {
    initial: { epoch: 0, held: { version: firstTag, value: initial }, past: [] },
    answer(state, ask) {
      if (ask.epoch < state.epoch) return { state, answer: { kind: 'epoch', epoch: state.epoch } }
      const { held, past } = state
      const entered = ask.epoch === state.epoch ? state : { epoch: ask.epoch, held, past }
      if (ask.kind === 'store') return { state: stored(entered, ask.stored, pastMax), answer: { kind: 'stored' } }
      const { trace } = ask
      const isTraced = trace !== undefined && (held.version.writer === trace || past.includes(trace))
      return { state: entered, answer: { kind: 'found', held, isTraced } }
    },
  }
}

/** Keeps the newer of two writes, and remembers the id of the older one. */
function stored<Value>(
  state: AbdReplicaState<Value>,
  offered: Versioned<Tag, Value>,
  pastMax: number,
): AbdReplicaState<Value> {
  const { epoch, held, past } = state
  if (isSameTag(offered.version, held.version))
    return largerTag(held, offered) === held ? state : { epoch, held: offered, past }
  const isNewer = isLargerTag(offered.version, held.version)
  const { writer } = (isNewer ? held : offered).version
  const isNoted = writer === '' || pastMax === 0 || past.includes(writer)
  if (!isNewer && isNoted) return state
  return { epoch, held: isNewer ? offered : held, past: isNoted ? past : [...past, writer].slice(-pastMax) }
}
