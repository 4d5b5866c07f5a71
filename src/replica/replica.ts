/**
 * Replicas as immutable values: the changes seen, the resulting state, and the writer's id.
 *
 * A delta is the same without an id, and `merge` accepts both. Every version can still be read, compared, merged and
 * branched. Storage and sync are in `protocol/`.
 */

import { type CausalContext, emptyContext, highestOf, subtractContexts } from '../clocks/causal-context'
import { type ReplicaId, replicaId } from '../clocks/replica-id'
import { invariant } from '../core/base/error'
import { checkSameBuild } from '../core/base/package-copy'
import { type AnyCrdt, namedSeen, type State, shownState } from '../types/contract'
import { type Chains, emptyChains } from './chain'
import { origin } from './copies'

/** A set of changes that can be merged into a replica: one change, several, or a full snapshot. */
export interface Delta<T extends AnyCrdt> {
  /** The dots (write ids) of the changes that it contains. A change is always included whole. */
  readonly seen: CausalContext
  /** The dots that it removes without containing the changes that wrote them. */
  readonly ahead: CausalContext
  readonly chains: Chains
  /**
   * True if it lists every dot that it has seen, live or removed, as the delta of a change does. A merge then visits
   * only those dots. In a replica, snapshot or diff this is false, and a dot that is seen but absent counts as removed.
   */
  readonly names: boolean
  /** The largest clock stamp of its changes. */
  readonly stamp: number
  /** The internal state. Read it with `view`. */
  readonly state: State<T>
  /** Differs from the shared `origin` in a copy, see `copies.ts`. @internal */
  readonly origin?: object
}

/** An immutable, independent copy of the data. Its changes are written under its `id`. */
export interface Replica<T extends AnyCrdt> extends Delta<T> {
  readonly id: ReplicaId
  /** The recent deltas made or merged here, for `changesSince`. The log is not compared or encoded. */
  readonly log: DeltaLog<Delta<T>>
}

/** Makes a delta; all are made here, so that they share a hidden class. */
export function makeDelta<T extends AnyCrdt>(
  names: boolean,
  seen: CausalContext,
  ahead: CausalContext,
  chains: Chains,
  stamp: number,
  state: State<T>,
): Delta<T> {
  return { seen, ahead, chains, names, stamp, state, origin }
}

/** Makes a replica; all are made here. */
export function makeReplica<T extends AnyCrdt>(
  id: ReplicaId,
  seen: CausalContext,
  ahead: CausalContext,
  chains: Chains,
  stamp: number,
  state: State<T>,
  log: DeltaLog<Delta<T>>,
): Replica<T> {
  return { seen, ahead, chains, names: false, stamp, state, origin, id, log }
}

/** Turns a version into a replica that writes under `id`. */
export function replicaOf<T extends AnyCrdt>(id: ReplicaId, version: Delta<T>, log: DeltaLog<Delta<T>>): Replica<T> {
  const { seen, ahead, chains, stamp, state } = version
  return makeReplica<T>(id, seen, ahead, chains, stamp, state as State<T>, log)
}

/** Returns a version without a replica's id and log. */
export function deltaOf<T extends AnyCrdt>(version: Delta<T>): Delta<T> {
  const { names, seen, ahead, chains, stamp, state } = version
  return makeDelta<T>(names, seen, ahead, chains, stamp, state as State<T>)
}

/** Returns a version without the deleted content of its texts and lists. */
export function withoutHistory<T extends AnyCrdt>(type: T, version: Delta<T>): Delta<T> {
  return deltaOf({ ...version, state: (type.withoutHistory?.(version.state) ?? version.state) as State<T> })
}

/** Adds a delta to the log, unless the resulting `state` keeps its full history itself. */
export function logAfter<T extends AnyCrdt>(
  type: T,
  state: State<T>,
  log: DeltaLog<Delta<T>>,
  delta: Delta<T>,
): DeltaLog<Delta<T>> {
  if (type.remembersAll?.(state) === true) return log
  return logDelta(log, 'id' in delta ? deltaOf(delta) : delta)
}

/**
 * Returns a delta that contains no changes.
 *
 * @example
 * ```ts
 * import { emptyDelta, merge, pnCounter, replica } from 'meldkit'
 *
 * const Likes = pnCounter()
 * const alice = replica(Likes, 'alice')
 * merge(Likes, alice, emptyDelta(Likes)) === alice // => true
 * ```
 */
export function emptyDelta<T extends AnyCrdt>(type: T): Delta<T> {
  return makeDelta<T>(true, emptyContext(), emptyContext(), emptyChains(), 0, type.bottom as State<T>)
}

/** Creates a replica under an id that has not written to `from`. */
export function replica<T extends AnyCrdt>(type: T, id: string, from: Delta<T> = emptyDelta(type)): Replica<T> {
  checkSameBuild('The type', type)
  const writer = replicaId(id)
  // Throws for invalid initial content.
  shownState(type, type.bottom)
  invariant(
    highestOf(from.seen, writer) === 0,
    'argument',
    () => `Replica ${writer} has already written to this data. Use a new incarnation, or resume() under a lock.`,
  )
  // A delta may hold tombstones for its own writes. A replica does not keep those, so the join drops them.
  const state = from.names ? type.join(type.bottom, from.state, emptyContext(), namedSeen(from.seen), null) : from.state
  const { seen, ahead, chains, stamp } = from
  return makeReplica<T>(writer, seen, subtractContexts(ahead, seen), chains, stamp, state as State<T>, emptyDeltaLog())
}

// The log keeps the last 512 to 1,024 deltas for `changesSince`. A peer that needs older ones may get a snapshot.
//
// It has two generations of a linked list, which versions share. When the newer one is full, it replaces the older.

/** A linked list of deltas, newest first. `null` is the empty list. */
export interface DeltaLink<Delta> {
  readonly delta: Delta
  readonly next: DeltaLink<Delta> | null
}

/** The recent deltas of a replica: up to 512 new ones, and the 512 before them. */
export interface DeltaLog<Delta> {
  readonly young: DeltaLink<Delta> | null
  readonly length: number
  readonly old: DeltaLink<Delta> | null
}

const generation = 512
const none: DeltaLog<never> = { young: null, length: 0, old: null }

export function emptyDeltaLog<Delta>(): DeltaLog<Delta> {
  return none
}

/** O(1). */
export function logDelta<Delta>(log: DeltaLog<Delta>, delta: Delta): DeltaLog<Delta> {
  const isFull = log.length === generation
  return {
    young: { delta, next: isFull ? null : log.young },
    length: isFull ? 1 : log.length + 1,
    old: isFull ? log.young : log.old,
  }
}

/** The deltas, newest first. */
export function* loggedDeltas<Delta>(log: DeltaLog<Delta>): Iterable<Delta> {
  for (const list of [log.young, log.old]) for (let link = list; link !== null; link = link.next) yield link.delta
}

/** Returns the same version with an empty log, which frees the logged deltas. */
export function withoutLog<T extends AnyCrdt>(replica: Replica<T>): Replica<T> {
  return replicaOf(replica.id, replica, emptyDeltaLog())
}

/** Returns the same version without the older generation of its log. The newer one replaces it. */
export function withAgedLog<T extends AnyCrdt>(replica: Replica<T>): Replica<T> {
  return replicaOf(replica.id, replica, { young: null, length: 0, old: replica.log.young })
}

/** The change that writes the initial content of one field. Every replica computes the same one. */
export interface Seed {
  readonly delta: Delta<AnyCrdt>
  /** Returns true if a state has nothing in that field. */
  isUntouched(state: unknown): boolean
}

type Changed<T extends AnyCrdt> = readonly [Replica<T>, Delta<T>]

/** The functions behind `Crdt.seeding`. `withInitial` supplies them, so other programs do not bundle them. */
export interface Seeding extends NonNullable<AnyCrdt['seeding']> {
  seeds(type: AnyCrdt): readonly Seed[]
  /** Makes a change on top of the initial content. Its delta includes the seeds of the fields that it edits first. */
  change<T extends AnyCrdt>(type: T, replica: Replica<T>, make: (base: Replica<T>) => Changed<T>): Changed<T>
  /** Returns the reason to refuse a delta that has brought other content under the dots of a seed. */
  forgery(type: AnyCrdt, delta: Delta<AnyCrdt>, merged: Delta<AnyCrdt>): string | undefined
}

/** Returns undefined for a type without initial content. */
export function seedingOf(type: AnyCrdt): Seeding | undefined {
  return type.seeding as Seeding | undefined
}
