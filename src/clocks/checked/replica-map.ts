/** The public functions on replica ids and maps. Each validates its arguments, then calls the internal one. */

import { isObject } from '../../core/base/objects'
import { mapReader, readPairs } from '../input/maps'
import { checkTheSource, hasFields, readId, refuseClock } from '../input/scalars'
import type { ReplicaId } from '../replica-id'
import * as ids from '../replica-id'
import type { ReplicaMap } from '../replica-map'
import * as maps from '../replica-map'

/**
 * Splits a replica id into its name and its incarnation, a number that changes each time the replica starts.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { replicaIdParts } from 'meldkit/clocks'
 *
 * replicaIdParts(replicaId('till-1#7')) // => { name: 'till-1', incarnation: 7 }
 * ```
 */
export function replicaIdParts(id: ReplicaId): { readonly name: string; readonly incarnation: number } {
  return ids.replicaIdParts(ids.replicaId(readId(id, 'replicaIdParts')))
}

/**
 * Returns the value for a replica id, or `undefined`.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { getOf, versionVector } from 'meldkit/clocks'
 *
 * getOf(versionVector({ alice: 3 }), replicaId('alice')) // => 3
 * ```
 */
export function getOf<Value>(map: ReplicaMap<Value>, id: ReplicaId): Value | undefined {
  return maps.getOf(readMap(map), readId(id, name))
}

/**
 * Returns a map with `id` set to `value`, or the same map if nothing changes.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { emptyReplicaMap, setOf } from 'meldkit/clocks'
 *
 * setOf(emptyReplicaMap<number>(), replicaId('alice'), 3) // => { ids: ['alice'], values: [3] }
 * ```
 */
export function setOf<Value>(map: ReplicaMap<Value>, id: ReplicaId, value: Value): ReplicaMap<Value> {
  return maps.setOf(readMap(map), readId(id, name), value)
}

/**
 * Creates a `ReplicaMap` from entries in any order. If an id repeats, its last entry wins.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { replicaMapOf } from 'meldkit/clocks'
 *
 * replicaMapOf([[replicaId('bob'), 1], [replicaId('alice'), 2]]).ids // => ['alice', 'bob']
 * ```
 */
export function replicaMapOf<Value>(entries: Iterable<readonly [ReplicaId, Value]>): ReplicaMap<Value> {
  const isIterable = isObject(entries) && Symbol.iterator in entries
  return isIterable ? maps.replicaMapOf(readPairs<Value>(entries, name)) : readMap<Value>(entries)
}

/**
 * Merges two maps entry by entry. Returns `a` itself if `b` adds nothing, and `b` itself if `a` adds nothing.
 *
 * @param join Merges two values of one id. It must return its first argument if the second adds nothing.
 *
 * @example
 * ```ts
 * import { joinReplicaMaps, versionVector } from 'meldkit/clocks'
 *
 * const [a, b] = [versionVector({ alice: 1 }), versionVector({ alice: 3, bob: 2 })]
 * joinReplicaMaps(a, b, (x, y) => Math.max(x, y)).values // => [3, 2]
 * ```
 */
export function joinReplicaMaps<Value>(
  a: ReplicaMap<Value>,
  b: ReplicaMap<Value>,
  join: (a: Value, b: Value, id: ReplicaId) => Value,
): ReplicaMap<Value> {
  requireFunction(join, 'Pass a function that merges two values.')
  return maps.joinReplicaMaps(readMap(a), readMap(b), join)
}

/**
 * Maps each value, and omits entries that become `undefined`. Returns the same map if nothing changes.
 *
 * @example
 * ```ts
 * import { mapReplicas, versionVector } from 'meldkit/clocks'
 *
 * mapReplicas(versionVector({ alice: 1, bob: 2 }), counter => counter * 10).values // => [10, 20]
 * ```
 */
export function mapReplicas<Value, Next>(
  map: ReplicaMap<Value>,
  change: (value: Value, id: ReplicaId) => Next | undefined,
): ReplicaMap<Next> {
  requireFunction(change, 'Pass a function that returns the new value.')
  return maps.mapReplicas(readMap(map), change)
}

const name = 'Replica map'

const anyMapInput = /* @__PURE__ */ mapReader<unknown>({
  name,
  remedy: 'Create it with replicaMapOf or emptyReplicaMap. Parse JSON text first.',
  isValid: () => true,
  // Extra properties are allowed, because the causal contexts that data types receive have some.
  looksLikeEntry: () => false,
  parse: value => value,
})

function readMap<Value>(map: ReplicaMap<Value>): ReplicaMap<Value> {
  const input: unknown = map
  // A large map was sorted when it was built, and any values will do.
  if (maps.isLargeMap(input) || anyMapInput.isValid(input)) return map
  // Since any values will do, a damaged `{ ids, values }` would pass as a plain object with those two replicas.
  if (hasFields(input) && (Object.hasOwn(input, 'ids') || Object.hasOwn(input, 'values'))) {
    if (!Array.isArray(input.ids) || Array.isArray(input.ids[0]))
      refuseClock(name, '`ids` to be an array of replica ids', input.ids, checkTheSource)
  }
  return anyMapInput.read(input) as ReplicaMap<Value>
}

function requireFunction(input: unknown, remedy: string): void {
  if (typeof input !== 'function') refuseClock(name, 'a function', input, remedy)
}
