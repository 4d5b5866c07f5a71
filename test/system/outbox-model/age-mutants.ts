// Plausible mistakes in the code that tidies an old room. Only schedules with low thresholds reach it.

import { emptyContext, encode } from 'meldkit'
import type { ReplicaId } from '../../../src/clocks/replica-id'
import { copyReplicaMap, replicaMapOf } from '../../../src/clocks/replica-map'
import { addWriters } from '../../../src/codec/size-writer'
import { fieldSet, withoutFields } from '../../../src/protocol/base/field-set'
import type { ClassSettings } from '../../../src/protocol/kernel/class-settings'
import * as keptWriters from '../../../src/protocol/replicated/kept-writers'
import { peers } from '../../../src/protocol/replicated/peers'
import * as snapshots from '../../../src/protocol/storage/snapshots'
import * as pastWriters from '../../../src/protocol/sync/core/past-writers'
import type { AnyCrdt } from '../../../src/types/contract'
import { type Mutant, replacing } from './mutants'
import { firstSeedWithAge } from './schedule'

/** Compacts as if all stores were members. */
function withoutClients(settings: ClassSettings): ClassSettings {
  const { type } = settings
  const compact: AnyCrdt['compact'] = (state, horizon) => type.compact(state, copyReplicaMap(horizon))
  return { ...settings, type: { ...type, compact } }
}

export const ageMutants: readonly Mutant[] = [
  {
    name: 'a snapshot has the dots of a field without its content',
    seed: firstSeedWithAge,
    kind: 'diverged',
    apply: replacing(snapshots, 'watchRecords', real => (context, settings) => {
      const { of, type } = settings
      real(context, settings)
      const { next } = context[of].disk.snapshots
      if (next === undefined) return
      const bytes = encode(type, withoutFields(type, next.version, fieldSet(['tags'])))
      snapshots.setSnapshots(context, of, { next: { ...next, bytes } })
    }),
  },
  {
    name: 'a compaction keeps nothing for offline clients',
    seed: firstSeedWithAge,
    kind: 'collateral',
    apply: replacing(peers, 'compactClasses', real => (context, settings, isEnding) => {
      const [eventual, causal] = [withoutClients(settings.eventual), withoutClients(settings.causal)]
      real(context, { ...settings, eventual, causal }, isEnding)
    }),
  },
  {
    name: 'all past writers have the same hash',
    seed: firstSeedWithAge,
    kind: 'diverged',
    apply: replacing(pastWriters, 'pastWritersOf', real => (...args) => ({ ...real(...args), hash: [1, 0, 0] })),
  },
  {
    name: 'a client with rows gets only the writers that its whole fields still show, and no cutoff',
    seed: 10_000_040,
    kind: 'diverged',
    apply: replacing(keptWriters, 'keptWritersFor', real => (context, settings, of, hidden) => {
      if (real(context, settings, of, hidden) === undefined) return undefined
      const { type } = settings[of]
      const shown = new Set<ReplicaId>()
      addWriters(shown, type, withoutFields(type, context[of].sync.replica, keptWriters.omittedFor(hidden, of)).state)
      const writers = replicaMapOf([...shown].map(id => [id, 1] as const))
      return { dots: keptWriters.writersOf(context[of].sync.replica, writers), cutoff: emptyContext() }
    }),
  },
]
