/** Infers the building block of a custom type that declares none, because it lists its members by hand. */

import type { ReplicaId } from '../../clocks/replica-id'
import { emptyReplicaMap, firstReplica, getOf, type ReplicaMap } from '../../clocks/replica-map'
import { emptyChamp } from '../../core/collections/champ'
import type { BlockKind } from '../block'
import { noRow as noBoundedRow } from '../bounded-counter'
import type { AnyCrdt } from '../contract'
import { noRow } from '../counter-rows'
import { emptyDotFun, joinDotFuns } from '../dot-fun'

/** Those of `SequenceState`. Comparing with its empty value would load the code of sequences for every type. */
const sequenceMembers = 'floor,pending,revivals,root,writerLogs'

/** Counters are only recognized by a `state` that is not empty. */
export function inferredBlock(
  { bottom, kind, join, parts, cell }: AnyCrdt & { readonly cell?: AnyCrdt },
  state: unknown = bottom,
): BlockKind | undefined {
  if (bottom === emptyDotFun()) return kind === 'causal' || join === joinDotFuns ? 'dotStore' : 'lastWrite'
  if (isTupleOf(parts, bottom)) return 'product'
  if (bottom === emptyChamp() && cell !== undefined) return 'dotMap'
  if (membersOf(bottom) === sequenceMembers) return 'sequence'
  if (bottom !== emptyReplicaMap()) return undefined
  const rows = state as ReplicaMap<unknown>
  const first = firstReplica(rows, '' as ReplicaId)
  const members = membersOf(first && getOf(rows, first))
  if (members === membersOf(noRow)) return 'counter'
  return members === membersOf(noBoundedRow) ? 'boundedCounter' : undefined
}

function isTupleOf(parts: AnyCrdt['parts'], bottom: unknown): boolean {
  const isTuple = Array.isArray(parts) && Array.isArray(bottom) && parts.length === bottom.length
  return isTuple && parts.every((part, i) => part?.bottom === bottom[i])
}

const membersOf = (row: unknown): string => Object.keys(Object(row)).sort().join()
