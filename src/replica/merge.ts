/**
 * The verb that brings together: replicas, deltas, groups of deltas, in any order, any number of times.
 */
import {
  type CausalContext,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../core/clock/causal-context'
import { type AnyCrdt, namedSeen, type Seen, type State } from '../types/contract'
import { joinChains } from './chain'
import { type Delta, logAfter, makeDelta, type Replica, replicaOf } from './replica'

// Source: Almeida, Shoker & Baquero, "Delta State Replicated Data Types" (JPDC 2018). Unlike the paper, we decide from `seen` alone
// if the source adds anything, because the state is a function of the changes seen. Only a fork makes validated input throw.
/** Merges a delta or replica into `target`. Returns `target` itself if nothing is new. */
export function merge<T extends AnyCrdt>(type: T, target: Replica<T>, source: Delta<T>): Replica<T>
export function merge<T extends AnyCrdt>(type: T, target: Delta<T>, source: Delta<T>): Delta<T>
export function merge<T extends AnyCrdt>(type: T, target: Delta<T> | Replica<T>, source: Delta<T>): Delta<T> {
  const seen = joinContexts(target.seen, source.seen)
  const chains = joinChains(target.chains, source.chains, seen)
  if (seen === target.seen) return target
  const isNews = contextsDisjoint(target.seen, source.seen)
  const names = target.names && source.names
  const seenByTarget = names ? emptyContext() : seenFor(target, source, isNews)
  const seenBySource = names ? emptyContext() : seenFor(source, target, isNews)
  const state = type.join(target.state, source.state, seenByTarget, seenBySource, null) as State<T>
  const ahead = target.ahead.ids.length + source.ahead.ids.length === 0 ? target.ahead : aheadOf(target, source, seen)
  const merged = makeDelta<T>(names, seen, ahead, chains, Math.max(target.stamp, source.stamp), state)
  if (!('id' in target)) return merged
  // A state that overlaps is not logged: sent on, it would be a state again.
  return replicaOf(target.id, merged, isNews || source.names ? logAfter(type, state, target.log, source) : target.log)
}

/** What both sides remove and have not seen. */
function aheadOf(target: Delta<AnyCrdt>, source: Delta<AnyCrdt>, seen: CausalContext): CausalContext {
  // What a replica has seen is not ahead of it.
  const waiting = subtractContexts(target.ahead, 'id' in target ? source.seen : seen)
  return joinContexts(waiting, subtractContexts(source.ahead, seen))
}

/** What a side has seen, as far as it matters to what only the other side holds. */
function seenFor(side: Delta<AnyCrdt>, other: Delta<AnyCrdt>, isNews: boolean): Seen {
  if (side.names) return namedSeen(side.seen)
  // Absence removes only what was seen: a side that has seen no dot of the other's, live or gone, removes nothing.
  return isNews && contextsDisjoint(side.seen, other.ahead) ? emptyContext() : side.seen
}
