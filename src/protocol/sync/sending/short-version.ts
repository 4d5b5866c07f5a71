/** Encodes a version without the past writers that its receiver has too (docs/internals/past-writers.md). */

import { entriesFor, joinReplicaMaps, type ReplicaMap, replicaMapOf } from '../../../clocks/replica-map'
import { addWriters } from '../../../codec/size-writer'
import { sameItems } from '../../../core/collections/arrays'
import { encode } from '../../../replica/encode'
import { type Delta, deltaOf } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { type PastWriters, withoutPastEntries } from '../core/past-writers'

/**
 * Keeps the writers that the state names, since a decoder checks its dots. `withPastWriters` restores the rest. Returns
 * undefined if the version no longer has those past writers, such as during a reset.
 */
export function encodeShort(type: AnyCrdt, version: Delta<AnyCrdt>, past: PastWriters): Uint8Array | undefined {
  const named = replicaMapOf(Array.from(addWriters(new Set(), type, version.state), id => [id, true] as const))
  const withNamed = <Value>(map: ReplicaMap<Value>, rest?: ReplicaMap<Value>): ReplicaMap<Value> | undefined =>
    rest && joinReplicaMaps(rest, entriesFor(map, named), value => value)
  const seen = withNamed(version.seen, withoutPastEntries(version.seen, past.seen, past.recentDots))
  const chains = withNamed(version.chains, withoutPastEntries(version.chains, past.chains, past.recent))
  if (!seen || !chains || !sameItems(seen.ids, chains.ids)) return undefined
  return encode(type, deltaOf({ ...version, seen, chains }))
}
