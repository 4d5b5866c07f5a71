/**
 * Splits the writers of a version at a stamp, and hashes the earlier ones. Peers with the same hash can leave those out
 * of their messages (docs/internals/past-writers.md).
 *
 * The hash is a sum over writers, so it is that of all writers minus that of the recent ones. Sums and latest stamps
 * are cached for each node of a map's tree, and end with that node. So only the first call walks all writers.
 */

import type { CausalContext, Runs } from '../../../clocks/causal-context'
import type { ReplicaId } from '../../../clocks/replica-id'
import {
  changeReplicas,
  countReplicas,
  entriesFor,
  entriesOnlyIn,
  foldReplicasOnce,
  joinReplicaMaps,
  mapDifferentReplicas,
  type ReplicaMap,
  replicaMapOf,
  rootOf,
} from '../../../clocks/replica-map'
import type { Node } from '../../../clocks/replica-tree'
import { hashWriter } from '../../../codec/hash-writer'
import { memoByIdentity } from '../../../core/base/memo'
import type { Chains, Mark } from '../../../replica/chain'
import { type Delta, deltaOf } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'

/** A number of entries, and the two halves of the sum of their 64-bit hashes. Each is an unsigned 32-bit integer. */
export type Hash = readonly number[]

/** The dots and marks of a version. */
export interface Writers {
  readonly seen: CausalContext
  readonly chains: Chains
}

/** The *past writers* of a version are those without a change after a stamp: all of its writers but the recent ones. */
export interface PastWriters extends Writers {
  readonly stamp: number
  /** Covers their ids, their dots and the chain hashes of their last changes. */
  readonly hash: Hash
  /** The marks of the other writers. */
  readonly recent: Chains
  /** Their dots. */
  readonly recentDots: CausalContext
}

type Marks = readonly Mark[]

const lastStamp = (marks: Marks): number => marks.at(-1)?.stamp ?? 0

const latestIn: (node: Node<Marks>) => number = /* @__PURE__ */ memoByIdentity((node: Node<Marks>) =>
  Math.max(0, ...(node.nodes === undefined ? node.values.map(lastStamp) : node.nodes.map(latestIn))),
)

/** Returns the writers with a change after a stamp, or the `most` latest of them. O(r log w) for r of w writers. */
export function writersAfter(chains: Chains, stamp: number, most = Infinity): (readonly [ReplicaId, Marks])[] {
  const latest = <Item>(later: Item[], stampOf: (item: Item) => number): Item[] =>
    later.length < most ? later : later.sort((a, b) => stampOf(b) - stampOf(a)).slice(0, most)
  let nodes = [rootOf(chains)]
  while (nodes[0]?.nodes !== undefined)
    nodes = latest(
      nodes.flatMap(node => node.nodes ?? []).filter(node => latestIn(node) > stamp),
      latestIn,
    )
  const writers: (readonly [ReplicaId, Marks])[] = []
  for (const { ids, values } of nodes as readonly Chains[])
    for (let at = 0; at < ids.length; at++)
      if (lastStamp(values[at] as Marks) > stamp) writers.push([ids[at] as ReplicaId, values[at] as Marks])
  return latest(writers, entry => lastStamp(entry[1]))
}

/** Returns the earliest stamp from `earliest` on that leaves at most `count` writers recent. */
export function stampLeaving(chains: Chains, count: number, earliest = 0): number {
  const next = writersAfter(chains, earliest, count + 1)[count]
  return next === undefined ? earliest : lastStamp(next[1])
}

export const addHashes = (a: Hash, b: Hash, factor = 1): Hash =>
  a.map((word, at) => (word + factor * (b[at] as number)) >>> 0)

const sumOf = (hashes: readonly Hash[]): Hash => hashes.reduce((a, b) => addHashes(a, b), [0, 0, 0])

/** Makes a function that hashes a map without `recent`, which has some of its entries. */
export function hasherOf<Value>(
  seed: number,
  numbersOf: (value: Value) => readonly number[],
): (map: ReplicaMap<Value>, recent: ReplicaMap<Value>) => Hash {
  const hashOfEntry = (id: ReplicaId, value: Value): Hash => {
    const writer = hashWriter(seed)
    writer.id(id)
    for (const each of numbersOf(value)) writer.value(each)
    const { low, high } = writer.lanes()
    return [1, low, high]
  }
  const hashOf = foldReplicasOnce<Value, Hash>(
    (values, ids) => sumOf(ids.map((id, at) => hashOfEntry(id, values[at] as Value))),
    sumOf,
  )
  // The fold caches only the nodes of a tree, and a map of up to 256 entries has none.
  const hashOfAll = memoByIdentity(hashOf)
  return (map, recent) => addHashes(hashOfAll(map), hashOf(recent), -1)
}

const hashOfDots = /* @__PURE__ */ hasherOf<Runs>(1, runs => runs)
/** Stamps are left out, because two replicas can have different ones for a change (`replacementStamp`). */
const hashOfMarks = /* @__PURE__ */ hasherOf<Marks>(2, marks => marks.slice(-1).map(({ hash }) => hash))

/** The last result for each version of the marks, which the clients of a restarted server share. */
const lastFor = /* @__PURE__ */ new WeakMap<Chains, PastWriters>()

/** Returns the writers of a version that have no change after a stamp. O(r log w) for r recent ones. */
export function pastWritersOf({ seen, chains }: Writers, stamp: number): PastWriters {
  const last = lastFor.get(chains)
  if (last?.stamp === stamp && last.seen === seen) return last
  const recent = replicaMapOf(writersAfter(chains, stamp))
  const recentDots = entriesFor(seen, recent)
  const hash = addHashes(hashOfDots(seen, recentDots), hashOfMarks(chains, recent))
  const past = { seen, chains, stamp, recent, recentDots, hash }
  lastFor.set(chains, past)
  return past
}

export const countPast = ({ seen, recent }: PastWriters): number => countReplicas(seen) - countReplicas(recent)

/** Compares counters, runs or marks. */
const isSame = (a: unknown, b: unknown): boolean => a === b || JSON.stringify(a) === JSON.stringify(b)

/** Returns the entries of a map that another lacks, or has with another value. */
const changedEntries = <Value>(map: ReplicaMap<Value>, before: ReplicaMap<Value>): ReplicaMap<Value> =>
  mapDifferentReplicas(map, before, (value, old) => (isSame(value, old) ? undefined : value))

/**
 * Returns a map without the past entries of `all`: those that are not in `recent`. One that has changed stays. Returns
 * undefined if the map lacks one. O(r + d log w) for versions that differ in d entries.
 */
export function withoutPastEntries<Value>(
  map: ReplicaMap<Value>,
  all: ReplicaMap<Value>,
  recent: ReplicaMap<Value>,
): ReplicaMap<Value> | undefined {
  if (countReplicas(map) + countReplicas(recent) < countReplicas(all)) return undefined
  const lacking = entriesOnlyIn(all, map)
  if (countReplicas(entriesOnlyIn(lacking, recent)) > 0) return undefined
  const listed = joinReplicaMaps(changedEntries(map, all), recent, value => value)
  return changeReplicas(listed, lacking, () => undefined)
}

/**
 * Reverses `withoutPastEntries`, also from another version with the same past entries. The result shares the nodes of
 * `all`, so comparing the two is cheap. It searches `all` only for the entries in which `listed` and `recent` differ.
 */
export function withPastEntries<Value>(
  listed: ReplicaMap<Value>,
  all: ReplicaMap<Value>,
  recent: ReplicaMap<Value>,
): ReplicaMap<Value> {
  const unlisted = entriesOnlyIn(recent, listed)
  const kept = changeReplicas(all, unlisted, () => undefined)
  return joinReplicaMaps(kept, changedEntries(listed, recent), (ours, theirs) => (isSame(ours, theirs) ? ours : theirs))
}

/** Restores the past writers that a version has left out, if any. */
export function withPastWriters<T extends AnyCrdt>(listed: Delta<T>, past: PastWriters | undefined): Delta<T> {
  if (past === undefined) return listed
  const seen = withPastEntries(listed.seen, past.seen, past.recentDots)
  return deltaOf({ ...listed, seen, chains: withPastEntries(listed.chains, past.chains, past.recent) })
}
