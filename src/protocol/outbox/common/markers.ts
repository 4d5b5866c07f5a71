/** Finds the markers of a writer among the voids. `agreement.ts` makes and compares them. */

import { type CausalContext, joinContexts, type Runs } from '../../../clocks/causal-context'
import { type ReplicaId, replicaIdParts } from '../../../clocks/replica-id'
import {
  countReplicas,
  eachReplica,
  entriesFor,
  entriesWithPrefix,
  getOf,
  replicaMapOf,
} from '../../../clocks/replica-map'
import { hashWriter } from '../../../codec/hash-writer'
import { memoByIdentity } from '../../../core/base/memo'
import { filterWriters, rewriteName } from '../../base/ledger'

/**
 * A *marker* is a void that records that a server has rebased or restamped some dots. Two servers may rewrite the same
 * dots differently, and no merge would notice. It has the writer `~rewritten<server>#<writer>`, and the counters of the
 * changes.
 */
export type Marker = readonly [id: ReplicaId, runs: Runs]

/** Ids are hashed, because two of them do not fit into the id of a marker. */
export function hashOf(writer: ReplicaId): number {
  const hash = hashWriter(0)
  hash.id(writer)
  return hash.hash() + 1
}

/** Returns the markers among some voids, by the hash of the writer that they name. */
export const markersByWriter: (voids: CausalContext) => ReadonlyMap<number, Marker[]> = /* @__PURE__ */ memoByIdentity(
  (voids: CausalContext) => {
    const markers = new Map<number, Marker[]>()
    eachReplica(entriesWithPrefix(voids, rewriteName), (runs, id) => {
      const hash = replicaIdParts(id).incarnation
      const ofWriter = markers.get(hash) ?? []
      ofWriter.push([id, runs])
      markers.set(hash, ofWriter)
    })
    return markers
  },
)

/** Returns the voids and markers of some writers. It walks the shorter of the two maps, and with markers `writers`. */
export function voidsOf(voids: CausalContext, writers: CausalContext): CausalContext {
  const rejected =
    countReplicas(voids) < countReplicas(writers)
      ? filterWriters(voids, id => getOf(writers, id) !== undefined)
      : entriesFor(voids, writers)
  const markers = markersByWriter(voids)
  if (markers.size === 0) return rejected
  return joinContexts(rejected, replicaMapOf(writers.ids.flatMap(id => markers.get(hashOf(id)) ?? [])))
}
