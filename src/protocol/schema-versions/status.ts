/** Reports which peers have another version of the schema, and the memory taken by fields that only they declare. */

import { memoByIdentity } from '../../core/base/memo'
import { sortedEntries } from '../../core/collections/champ'
import type { StructState } from '../../types/struct'
import type { Translator } from '../../types/versions/version-reader'
import { classes, type DataClass } from '../base/data-class'
import { shownOf } from '../kernel/outbox-context'
import type { NodeOptions, NodeState } from '../state/node-state'
import { hasMoreFields, layoutOfAll, type PeerVersion, type SchemaState, withoutNames } from '../state/schema-state'

/** The schema versions of a store and its peers. */
export interface SchemaStatus {
  /** The number of `evolve` calls that led to this store's schema. */
  readonly version: number
  /** The connected peers that still run an older schema. */
  readonly olderWriters: readonly string[]
  /** The connected peers that run a newer schema. An application may offer to reload. */
  readonly newerWriters: readonly string[]
  /** The fields that a connected peer has under another guarantee or type. */
  readonly conflicts: readonly string[]
  /** The approximate memory, in bytes, of eventual and causal data that this schema does not declare. */
  readonly unknownBytes: number
  /** `unknownBytes` by top-level field. Unknown fields inside records count for the field that contains them. */
  readonly unknownFields: { readonly [name: string]: number }
}

interface Comparison {
  /** Below 0 if the peer is older. */
  readonly order: number
  readonly conflicts: readonly string[]
}

/** Orders versions by their number, then by when they first opened this storage, then by which has more fields. */
function compare({ own, stored }: SchemaState, { hidden, version }: PeerVersion): Comparison {
  if (version === undefined) return { order: -own.description.version, conflicts: [] }
  const ours = withoutNames(own.description, hidden)
  const theirs = withoutNames(version.description, hidden)
  const history = [...stored, own.text]
  const byStorage = history.includes(version.text) ? history.indexOf(version.text) - history.indexOf(own.text) : 0
  const a = layoutOfAll(ours)
  const b = layoutOfAll(theirs)
  const byFields = hasMoreFields(a, b) ? -1 : Number(hasMoreFields(b, a))
  const conflicts = ours.fields.filter(([name, [outline], home]) =>
    theirs.fields.some(other => other[0] === name && (other[1][0] !== outline || other[2] !== home)),
  )
  return { order: theirs.version - ours.version || byStorage || byFields, conflicts: conflicts.map(([name]) => name) }
}

/** Caches each peer's comparison while other peers connect and disconnect. */
const comparisons = /* @__PURE__ */ memoByIdentity((_: PeerVersion): { made?: Comparison } => ({}))

const peersOf = /* @__PURE__ */ memoByIdentity((schema: SchemaState) => {
  const others = sortedEntries(schema.peers)
    .filter(([, { version }]) => version !== schema.own)
    .map(([name, peer]) => {
      const known = comparisons(peer)
      known.made ??= compare(schema, peer)
      return { name, ...known.made }
    })
  const namesWith = (sign: number) => others.flatMap(({ name, order }) => (order * sign > 0 ? name : []))
  return {
    version: schema.own.description.version,
    olderWriters: namesWith(-1),
    newerWriters: namesWith(1),
    conflicts: [...new Set(others.flatMap(({ conflicts }) => conflicts))].sort(),
  }
})

/** @param translator undefined if nothing can be carried. */
export function schemaStatus(
  node: NodeState,
  types: Pick<NodeOptions, DataClass>,
  translator: Translator | undefined,
  labelOf: (name: string) => string,
): SchemaStatus {
  const sizes = new Map<string, number>()
  for (const of of classes)
    translator?.addCarriedSizes(sizes, types[of], shownOf(node, of).state as StructState, labelOf)
  const peers = peersOf(node.schema as SchemaState)
  return {
    ...peers,
    conflicts: peers.conflicts.map(labelOf),
    unknownBytes: [...sizes.values()].reduce((sum, bytes) => sum + bytes, 0),
    unknownFields: Object.fromEntries(sizes),
  }
}
