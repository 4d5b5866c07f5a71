/**
 * Vector clocks are timestamps that show if one event happened before another, or concurrently.
 *
 * They have the shape of a version vector, but mark one event instead of summarizing a state. Every replica that ever
 * took part adds an entry. For thousands of short-lived replicas, see `interval-tree-clock.ts`.
 *
 * Source: Fidge, "Timestamps in Message-Passing Systems That Preserve the Partial Ordering" (ACSC 1988), and Mattern,
 * "Virtual Time and Global States of Distributed Systems" (1989).
 */
import { invariant, show } from '../core/base/error'
import { type VectorLike, vectorClockInput } from './input/maps'
import { readId } from './input/scalars'
import { emptyReplicaMap, type ReplicaMap, setOf } from './replica-map'
import { compareVersions, counterOf, joinVersions, type Order } from './version-vector'

/** The timestamp of an event: for each replica, the number of its events that happened up to this one. */
export type VectorClock = ReplicaMap<number>

/**
 * Creates a vector clock from counters by replica id, or one that has seen no events.
 *
 * @throws InvariantError `argument` if a counter is not an integer from 0 to 2^53 - 1.
 * @throws InvariantError `replica-id` if a key is not a valid replica id.
 *
 * @example
 * ```ts
 * import { counterOf, vectorClock } from 'meldkit/clocks'
 *
 * counterOf(vectorClock(), 'alice') // => 0
 * counterOf(vectorClock({ alice: 2 }), 'alice') // => 2
 * ```
 *
 * @see docs/clocks.md
 */
export function vectorClock(counters?: VectorLike): VectorClock
// This signature and `index` let `ids.map(vectorClock)` create empty clocks.
/**
 * Creates a vector clock that has seen no events.
 *
 * @example
 * ```ts
 * import { vectorClock, vectorClockToJson } from 'meldkit/clocks'
 *
 * vectorClockToJson(vectorClock()) // => {}
 * ```
 */
export function vectorClock(): VectorClock
export function vectorClock(counters?: VectorLike, index?: number): VectorClock {
  const isMappedId = index !== undefined && typeof counters !== 'object'
  return counters === undefined || isMappedId ? emptyReplicaMap() : vectorClockInput.copy(counters)
}

// O(log w) for w replicas.
/**
 * Returns the clock after the next event of replica `id`, such as sending a message.
 *
 * @throws InvariantError `clock-exhausted` after 2^53 - 1 events.
 *
 * @example
 * ```ts
 * import { vectorClock, vectorClockTick } from 'meldkit/clocks'
 *
 * vectorClockTick(vectorClock(), 'alice') // => { ids: ['alice'], values: [1] }
 * ```
 */
export function vectorClockTick(clock: VectorLike, id: string): VectorClock {
  const before = vectorClockInput.read(clock)
  const replica = readId(id, vectorClockInput.name)
  const counter = counterOf(before, replica)
  invariant(counter < Number.MAX_SAFE_INTEGER, 'clock-exhausted', () => {
    return `Vector clock: expected fewer than 2^53 - 1 events of ${show(id)}. Use a new replica id.`
  })
  return setOf(before, replica, counter + 1)
}

/**
 * Returns the clock after replica `id` receives a message stamped `received`. Throws like `vectorClockTick`.
 *
 * @example
 * ```ts
 * import { vectorClock, vectorClockReceive, vectorClockTick } from 'meldkit/clocks'
 *
 * const sent = vectorClockTick(vectorClock(), 'alice')
 * vectorClockReceive(vectorClock(), 'bob', sent) // => { ids: ['alice', 'bob'], values: [1, 1] }
 * ```
 */
export function vectorClockReceive(clock: VectorLike, id: string, received: VectorLike): VectorClock {
  return vectorClockTick(joinVersions(vectorClockInput.read(clock), vectorClockInput.read(received)), id)
}

// O(w).
/**
 * Returns the causal order of two events. `'before'` means that `a` happened before `b`.
 *
 * @example
 * ```ts
 * import { compareVectorClocks, vectorClock, vectorClockTick } from 'meldkit/clocks'
 *
 * const first = vectorClockTick(vectorClock(), 'alice')
 * compareVectorClocks(first, vectorClockTick(first, 'bob')) // => 'before'
 * ```
 */
export function compareVectorClocks(a: VectorLike, b: VectorLike): Order {
  return compareVersions(vectorClockInput.read(a), vectorClockInput.read(b))
}
