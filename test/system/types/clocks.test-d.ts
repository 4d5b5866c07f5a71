// The clock functions take plain counters, and still work as callbacks.

import type { VersionVector } from 'meldkit'
import {
  emptyReplicaMap,
  joinReplicaMaps,
  joinVersions,
  type ReplicaMap,
  type VectorClock,
  vectorClock,
  vectorClockTick,
} from 'meldkit/clocks'
import { expectTypeOf, test } from 'vitest'

test('vectors may be plain objects of numbers', () => {
  expectTypeOf(vectorClockTick({ alice: 1 }, 'alice')).toEqualTypeOf<VectorClock>()
  // @ts-expect-error A counter is a number.
  vectorClock({ alice: true })
})

test('the wider parameters do not change what is inferred', () => {
  const vectors = Array.from({ length: 3 }, vectorClock)
  const rows = emptyReplicaMap<VersionVector>()
  expectTypeOf(vectors.reduce(joinVersions)).toEqualTypeOf<VersionVector>()
  expectTypeOf(joinVersions(emptyReplicaMap(), vectorClock())).toEqualTypeOf<VersionVector>()
  expectTypeOf(joinReplicaMaps(rows, rows, joinVersions)).toEqualTypeOf<ReplicaMap<VersionVector>>()
})
