/**
 * A *marker* records that a server has rewritten a change, by rebasing it or lowering its timestamp. Another server may
 * rewrite the same dots differently, and no merge would notice. It is stored as a void of the writer
 * `~rewritten<server>#<writer>`, with the counters of the changes.
 */

import {
  type CausalContext,
  type CollectedDots,
  collectDot,
  contextOfDots,
  emptyContext,
  type Runs,
} from '../../clocks/causal-context'
import { type ReplicaId, replicaId, replicaIdParts } from '../../clocks/replica-id'
import { eachReplica, replicaMapOf } from '../../clocks/replica-map'
import { hashWriter } from '../../codec/hash-writer'
import { memoByIdentity } from '../../core/base/memo'
import { commonDots, hasDots, rewriteName } from './ledger'

/** Ids are hashed, because two of them do not fit into the id of a marker. */
function hashOf(writer: ReplicaId): number {
  const hash = hashWriter(0)
  hash.id(writer)
  return hash.hash() + 1
}

/** Returns the markers which record that a server instance has rewritten some changes. */
export function markersOf(server: ReplicaId, dots: CausalContext): CausalContext {
  if (!hasDots(dots)) return dots
  const name = rewriteName + hashOf(server)
  return replicaMapOf(dots.ids.map((id, at) => [replicaId(name, hashOf(id)), dots.values[at] as Runs]))
}

type Marker = readonly [id: ReplicaId, runs: Runs]

const markersByWriter = /* @__PURE__ */ memoByIdentity((voids: CausalContext): ReadonlyMap<number, Marker[]> => {
  const markers = new Map<number, Marker[]>()
  eachReplica(voids, (runs, id) => {
    if (!id.startsWith(rewriteName)) return
    const hash = replicaIdParts(id).incarnation
    if (markers.get(hash)?.push([id, runs]) === undefined) markers.set(hash, [[id, runs]])
  })
  return markers
})

/** Returns the dots among `dots` that a marker in `voids` names. */
export function markedDots(voids: CausalContext, dots: CausalContext): CausalContext {
  const markers = markersByWriter(voids)
  if (markers.size === 0) return emptyContext()
  let named: CollectedDots
  for (const id of dots.ids)
    for (const [, runs] of markers.get(hashOf(id)) ?? [])
      for (let at = 0; at < runs.length; at += 2)
        named = collectDot(named, id, runs[at] as number, runs[at + 1] as number)
  return commonDots(dots, contextOfDots(named))
}

/** Returns the markers in `voids`, as far as they name `dots`. */
export function markersFor(voids: CausalContext, dots: CausalContext): CausalContext {
  const markers = markersByWriter(voids)
  if (markers.size === 0) return emptyContext()
  const wanted = dots.ids.flatMap((id, at) =>
    (markers.get(hashOf(id)) ?? []).map(([marker]): Marker => [marker, dots.values[at] as Runs]),
  )
  return commonDots(voids, replicaMapOf(wanted))
}

export const namesAny = (voids: CausalContext, dots: CausalContext): boolean => hasDots(markedDots(voids, dots))
