/**
 * Vector clocks: timestamps of events that tell which happened before which, and which were concurrent.
 *
 * The shape is that of a version vector, the use is not: a vector clock marks one event, a version vector sums up which
 * dots a state has seen. Left out: replicas that come and go by the thousand, which make every timestamp grow; see
 * `interval-tree-clock.ts`.
 *
 * Source: Fidge, "Timestamps in Message-Passing Systems That Preserve the Partial Ordering" (ACSC 1988), and Mattern,
 * "Virtual Time and Global States of Distributed Systems" (1989).
 */
import { invariant, show } from '../base/error'
import type { ReplicaId } from './replica-id'
import { emptyReplicaMap, type ReplicaMap, setOf } from './replica-map'
import { compareVersions, counterOf, joinVersions, type Order } from './version-vector'

/** The timestamp of an event: for each replica, the number of its events that happened up to this one. */
export type VectorClock = ReplicaMap<number>

/**
 * Creates a vector clock that has seen no events.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { counterOf, vectorClock } from 'meldkit/clocks'
 *
 * counterOf(vectorClock(), replicaId('alice')) // => 0
 * ```
 */
export function vectorClock(): VectorClock {
  return emptyReplicaMap()
}

// O(log w) for w replicas.
/**
 * Returns the clock after the next event of replica `id`, such as sending a message.
 *
 * @throws InvariantError `clock-exhausted` after 2^53 - 1 events.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { vectorClock, vectorClockTick } from 'meldkit/clocks'
 *
 * vectorClockTick(vectorClock(), replicaId('alice')) // => { ids: ['alice'], values: [1] }
 * ```
 */
export function vectorClockTick(clock: VectorClock, id: ReplicaId): VectorClock {
  const counter = counterOf(clock, id)
  invariant(counter < Number.MAX_SAFE_INTEGER, 'clock-exhausted', () => {
    return `Vector clock: expected fewer than 2^53 - 1 events of ${show(id)}. Use a new replica id.`
  })
  return setOf(clock, id, counter + 1)
}

/**
 * Returns the clock after replica `id` receives a message stamped `received`. Throws like `vectorClockTick`.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { vectorClock, vectorClockReceive, vectorClockTick } from 'meldkit/clocks'
 *
 * const sent = vectorClockTick(vectorClock(), replicaId('alice'))
 * vectorClockReceive(vectorClock(), replicaId('bob'), sent) // => { ids: ['alice', 'bob'], values: [1, 1] }
 * ```
 */
export function vectorClockReceive(clock: VectorClock, id: ReplicaId, received: VectorClock): VectorClock {
  return vectorClockTick(joinVersions(clock, received), id)
}

// O(w).
/**
 * Returns the causal order of two events. `'before'` means that `a` happened before `b`.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { compareVectorClocks, vectorClock, vectorClockTick } from 'meldkit/clocks'
 *
 * const first = vectorClockTick(vectorClock(), replicaId('alice'))
 * compareVectorClocks(first, vectorClockTick(first, replicaId('bob'))) // => 'before'
 * ```
 */
export function compareVectorClocks(a: VectorClock, b: VectorClock): Order {
  return compareVersions(a, b)
}
