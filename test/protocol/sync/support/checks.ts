// The invariants of a cluster: equal changes give equal bytes, causes precede effects, and reported saves are real.

import {
  type AnyCrdt,
  type CausalContext,
  contextLeq,
  contextOf,
  encode,
  hasSeen,
  type Replica,
  type ReplicaId,
  stableVector,
  versionLeq,
  versionOf,
} from 'meldkit'
import type { History } from 'meldkit/check'
import type { Cluster } from 'meldkit/simulate'
import type { SyncState } from '../../../../src/protocol/sync/core/sync-state'
import type { NodeState } from './cluster'

type Nodes<T extends AnyCrdt> = Cluster<NodeState<T>>

interface Known {
  /** By writer and counter, what its author had seen. */
  readonly causes: Map<string, CausalContext>
  readonly looked: Map<string, unknown>
}

/** Returns a per-step check of causal order. It keeps state for each run. */
export function causesFirst<T extends AnyCrdt>(): (cluster: Nodes<T>, stepped: string) => string | undefined {
  const runs = new WeakMap<object, Known>()
  return (cluster, stepped) => {
    let known = runs.get(cluster)
    if (known === undefined) {
      known = { causes: new Map(), looked: new Map() }
      runs.set(cluster, known)
    }
    const { causes, looked } = known
    const state = cluster.get(stepped)
    if (state === undefined) return undefined
    if (state.made !== undefined) causes.set(`${state.made.upTo}@${state.made.id}`, state.made.before)
    const { replica } = state.sync
    if (looked.get(stepped) === replica) return undefined
    looked.set(stepped, replica)
    for (const [i, id] of replica.seen.ids.entries()) {
      const runsOf = replica.seen.values[i] as readonly number[]
      const upTo = runsOf.at(-1) as number
      const before = causes.get(`${upTo}@${id}`)
      if (before !== undefined && !contextLeq(before, replica.seen))
        return `${stepped} has ${upTo}@${id} and lacks something that its author had seen.`
    }
    return undefined
  }
}

/** Checks that the changes believed to be on a peer's disk are there. Valid only if disks lose nothing. */
export function savedIsSaved<T extends AnyCrdt>(
  stable: (state: NodeState<T>) => ReturnType<typeof stableVector> = stableOf,
): (cluster: Nodes<T>, stepped: string) => string | undefined {
  return (cluster, stepped) => {
    const state = cluster.get(stepped)
    if (state === undefined) return undefined
    for (const [name, { saved }] of state.sync.peers) {
      const other = cluster.get(name)
      if (other !== undefined && !versionLeq(saved, versionOf(other.durable.seen)))
        return `${stepped} believes that ${name} has saved what it has not.`
    }
    const vector = stable(state)
    for (const name of state.members) {
      const other = cluster.get(name)
      if (other !== undefined && !versionLeq(vector, versionOf(other.durable.seen)))
        return `${stepped} believes stable what ${name} has not saved.`
    }
    return undefined
  }
}

/** Returns the changes that a node considers saved by all members. */
export function stableOf<T extends AnyCrdt>({ sync, members, epoch }: NodeState<T>): ReturnType<typeof stableVector> {
  return stableVector(sync.matrix, { epoch, members: members as readonly ReplicaId[] })
}

/** Returns the problem that remains after the faults have stopped, if any. */
export function settled<T extends AnyCrdt>(
  type: T,
  { keeps }: { readonly keeps: boolean },
): (cluster: Nodes<T>, history: History) => string | undefined {
  return (cluster, history) => {
    for (const [name, state] of cluster) {
      if (state.refused !== undefined) return `${name} has refused: ${state.refused}`
      if (state.durable !== state.sync.replica) return `${name} has not yet persisted what it knows.`
    }
    const [first, ...others] = [...cluster]
    if (first === undefined) return undefined
    const bytes = encode(type, first[1].sync.replica)
    for (const [name, { sync }] of others)
      if (!equalBytes(encode(type, sync.replica), bytes)) return `${name} and ${first[0]} do not hold the same.`
    return keeps ? (lost(cluster, history) ?? unstable(cluster)) : undefined
  }
}

function lost<T extends AnyCrdt>(cluster: Nodes<T>, history: History): string | undefined {
  for (const { outcome, dot } of history) {
    if (outcome !== 'ok' || dot === undefined) continue
    for (const [name, { sync }] of cluster)
      if (!hasSeen(sync.replica.seen, dot[0] as ReplicaId, dot[1]))
        return `${name} lacks ${dot[1]}@${dot[0]}, which was acknowledged.`
  }
  return undefined
}

/** Checks that every node finally considers all changes stable. */
function unstable<T extends AnyCrdt>(cluster: Nodes<T>): string | undefined {
  for (const [name, state] of cluster)
    if (!contextLeq(state.sync.replica.seen, contextOf(stableOf(state))))
      return `${name} does not know that all is stable.`
  return undefined
}

function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, at) => byte === b[at])
}

/** The inner state of a machine. */
export function inner<T extends AnyCrdt>(view: { readonly replica: Replica<T> }): SyncState<T> {
  return view as SyncState<T>
}
