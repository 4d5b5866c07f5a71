/** Merges replicas and deltas. Order and duplicates do not matter. */
import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  type Runs,
  subtractContexts,
  uniteRuns,
} from '../clocks/causal-context'
import type { ReplicaId } from '../clocks/replica-id'
import { countReplicas, getOf, setOf } from '../clocks/replica-map'
import { type AnyCrdt, namedSeen, type Seen, type State } from '../types/contract'
import { extendMarks, joinChains, type Mark } from './chain'
import { type Delta, logAfter, makeDelta, makeReplica, type Replica } from './replica'

// Source: Almeida, Shoker & Baquero, "Delta State Replicated Data Types" (JPDC 2018). Unlike the paper, we decide from
// `seen` alone if the source adds anything, because the state is a function of the changes seen. Only a fork (two
// different changes with one id) makes validated input throw.
/** Merges a delta or replica into `target`. Returns `target` itself if nothing is new. */
export function merge<T extends AnyCrdt>(type: T, target: Replica<T>, source: Delta<T>): Replica<T>
export function merge<T extends AnyCrdt>(type: T, target: Delta<T>, source: Delta<T>): Delta<T>
export function merge<T extends AnyCrdt>(type: T, target: Delta<T> | Replica<T>, source: Delta<T>): Delta<T> {
  const runs = runsAfter(target, source)
  const id = source.seen.ids[0] as ReplicaId
  const seen = runs ? setOf(target.seen, id, runs) : joinContexts(target.seen, source.seen)
  const chains = runs
    ? setOf(
        target.chains,
        id,
        extendMarks(getOf(target.chains, id) as Mark[], source.chains.values[0]?.[1] as Mark, runs),
      )
    : joinChains(target.chains, source.chains, seen)
  if (seen === target.seen) return target
  const isDisjoint = runs !== undefined || contextsDisjoint(target.seen, source.seen)
  const names = target.names && source.names
  const seenByTarget = names ? emptyContext() : seenFor(target, source, isDisjoint)
  const seenBySource = names ? emptyContext() : seenFor(source, target, isDisjoint)
  const state = type.join(target.state, source.state, seenByTarget, seenBySource, null) as State<T>
  const ahead = aheadOf(target, source, seen)
  const stamp = Math.max(target.stamp, source.stamp)
  if (!('id' in target)) return makeDelta<T>(names, seen, ahead, chains, stamp, state)
  // An overlapping snapshot is not logged, because forwarding it would send a whole snapshot again.
  const log = isDisjoint || source.names ? logAfter(type, state, target.log, source) : target.log
  return makeReplica<T>(target.id, seen, ahead, chains, stamp, state, log)
}

/**
 * Fast path for the usual merge, which brings the next change of one writer. Returns that writer's new ranges of dots
 * (write ids), or undefined for any other merge.
 */
function runsAfter(target: Delta<AnyCrdt>, { seen, chains }: Delta<AnyCrdt>): Runs | undefined {
  if (countReplicas(seen) !== 1) return undefined
  const id = seen.ids[0] as ReplicaId
  const added = seen.values[0] as Runs
  const theirs = chains.values[0]
  const ours = getOf(target.chains, id)
  if (theirs?.length !== 2 || added.length !== 2 || ours === undefined) return undefined
  const before = theirs[0] as Mark
  const last = ours[ours.length - 1]
  if (last?.counter !== before.counter || last.hash !== before.hash || added[0] !== before.counter + 1) return undefined
  const runs = getOf(target.seen, id)
  return runs?.[runs.length - 1] === before.counter ? uniteRuns(runs, added) : undefined
}

/** Returns the dots that either version removes, and whose writes are still missing after the merge. */
function aheadOf(target: Delta<AnyCrdt>, source: Delta<AnyCrdt>, seen: CausalContext): CausalContext {
  if (target.ahead.ids.length === 0 && contextLeq(source.ahead, seen)) return target.ahead
  // A replica's `ahead` already excludes its own `seen`.
  const waiting = subtractContexts(target.ahead, 'id' in target ? source.seen : seen)
  return joinContexts(waiting, subtractContexts(source.ahead, seen))
}

/** Returns the context that the join needs for one operand. An empty context lets it skip the other operand's keys. */
function seenFor(side: Delta<AnyCrdt>, other: Delta<AnyCrdt>, isDisjoint: boolean): Seen {
  if (side.names) return namedSeen(side.seen)
  // A version that has seen none of the other's writes or tombstones cannot remove any of them.
  return isDisjoint && contextsDisjoint(other.ahead, side.seen) ? emptyContext() : side.seen
}
