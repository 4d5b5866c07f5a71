/** Finds the markers of a writer among the voids. `agreement.ts` makes and compares them. */

import { type CausalContext, emptyContext, joinContexts, type Runs } from '../../../clocks/causal-context'
import { type ReplicaId, replicaIdParts } from '../../../clocks/replica-id'
import { eachReplica, getOf, mapReplicasOnce, replicaMapOf } from '../../../clocks/replica-map'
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
    eachReplica(voids, (runs, id) => {
      if (!id.startsWith(rewriteName)) return
      const hash = replicaIdParts(id).incarnation
      const ofWriter = markers.get(hash) ?? []
      ofWriter.push([id, runs])
      markers.set(hash, ofWriter)
    })
    return markers
  },
)

/**
 * Returns a function that keeps the writers with markers but no other void, such as those with a fast clock. It walks
 * only the writers that it has not seen before, and none if there is no such marker.
 */
export const onlyMarkedIn: (voids: CausalContext) => (writers: CausalContext) => CausalContext =
  /* @__PURE__ */ memoByIdentity((voids: CausalContext) => {
    const hashes = new Set(markersByWriter(voids).keys())
    if (hashes.size > 0) for (const id of voids.ids) hashes.delete(hashOf(id))
    if (hashes.size === 0) return emptyContext
    return mapReplicasOnce((runs: Runs, id) => (hashes.has(hashOf(id)) ? runs : undefined))
  })

/** Returns the voids and markers of the chosen writers. Those with only markers must be in `writers`. O(voids). */
export function voidsOf(
  voids: CausalContext,
  writers: CausalContext,
  isChosen = (id: ReplicaId): boolean => getOf(writers, id) !== undefined,
): CausalContext {
  const markers = markersByWriter(voids)
  const chosen = filterWriters(voids, isChosen)
  if (markers.size === 0) return chosen
  const ids = [...chosen.ids, ...onlyMarkedIn(voids)(writers).ids.filter(isChosen)]
  return joinContexts(chosen, replicaMapOf(ids.flatMap(id => markers.get(hashOf(id)) ?? [])))
}
