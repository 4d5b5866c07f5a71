// The cached voids of some writers are those that a plain loop finds, however the voids and the writers change.

import fc from 'fast-check'
import { expect, test } from 'vitest'
import { emptyContext, joinContexts, rangeContext, subtractContexts } from '../../../src/clocks/causal-context'
import { replicaId } from '../../../src/clocks/replica-id'
import { filterWriters } from '../../../src/protocol/base/ledger'
import { markersOf } from '../../../src/protocol/outbox/common/agreement'
import { cachedVoidsOf } from '../../../src/protocol/partial-sync/cached-voids'

const edit = fc.record({
  what: fc.constantFrom('writer', 'void', 'marker', 'marker of another server'),
  isAdded: fc.constantFrom(true, true, true, false),
  dot: fc
    .tuple(fc.nat(4), fc.integer({ min: 1, max: 2 }))
    .map(([at, counter]) => rangeContext(replicaId('ann', at), counter, counter)),
})
const servers = [replicaId('a'), replicaId('b')]

test('the cache follows voids, markers and writers that come and go', () => {
  fc.assert(
    fc.property(fc.array(fc.array(edit, { maxLength: 3 }), { maxLength: 30, size: 'max' }), steps => {
      const key = {}
      let [voids, writers] = [emptyContext(), emptyContext()]
      for (const edits of steps) {
        for (const { what, isAdded, dot } of edits) {
          const apply = isAdded ? joinContexts : subtractContexts
          if (what === 'writer') writers = apply(writers, dot)
          else voids = apply(voids, what === 'void' ? dot : markersOf(servers[what === 'marker' ? 0 : 1], dot))
        }
        const ids = [...writers.ids, ...servers.flatMap(server => markersOf(server, writers).ids)]
        expect(cachedVoidsOf(voids, writers, key)).toEqual(filterWriters(voids, id => ids.includes(id)))
      }
    }),
    { numRuns: 200 },
  )
})
