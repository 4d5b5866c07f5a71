/** Computes the delta between two versions, or between a version and the changes that a peer has seen. */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  hasRange,
  subtractContexts,
} from '../clocks/causal-context'
import { countReplicas, mapDifferentReplicas } from '../clocks/replica-map'
import { aheadIn } from '../codec/hash-writer'
import { InvariantError } from '../core/base/error'
import type { AnyCrdt, Gap, State } from '../types/contract'
import { emptyChains, latestStamp, marksWithin } from './chain'
import { merge } from './merge'
import { type Delta, deltaOf, emptyDelta, loggedDeltas, makeDelta, type Replica } from './replica'

// Source: Enes, Almeida, Baquero & Leitao, "Efficient Synchronization of State-based CRDTs" (ICDE 2019), section IV,
// join decompositions.
/** Computes the smallest delta that has the same effect on `older` as merging `newer`. */
export function diff<T extends AnyCrdt>(type: T, newer: Delta<T>, older: Delta<T>): Delta<T> {
  const selects = newer.state === older.state && findsByDots(type, newer.state)
  const gap = gapBetween(newer, older, selects)
  const { claimed } = gap
  if (countReplicas(claimed) === 0) return emptyDelta(type)
  const state = type.since(newer.state, older.state, gap) as State<T>
  const chains = marksWithin(newer.chains, older.chains, claimed)
  return makeDelta<T>(false, claimed, aheadIn(type, state), chains, latestStamp(chains), state)
}

/** Returns the argument of a type's `since` for two versions. */
export function gapBetween(newer: Delta<AnyCrdt>, older: Delta<AnyCrdt>, selects = false): Gap {
  const claimed = claim(newer.seen, older.seen)
  const resend = !contextsDisjoint(claimed, older.seen)
  return { claimed, resend, selects, seenByNewer: newer.seen, seenByOlder: older.seen }
}

/** The result of `changesSince`: only the missing changes (`kind: 'delta'`) or a full snapshot (`kind: 'state'`). */
export interface Changes<T extends AnyCrdt> {
  readonly kind: 'delta' | 'state'
  readonly delta: Delta<T>
}

/** The part of `changesSince` that uses the log or the type's history. Stores avoid snapshots by other means. */
export function loggedChanges<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  seen: CausalContext,
  log: Iterable<Delta<T>> = loggedDeltas(replica.log),
): Changes<T> {
  const missing = subtractContexts(replica.seen, seen)
  let delta = emptyDelta(type)
  if (countReplicas(missing) === 0) return { kind: 'delta', delta }
  for (const entry of log) if (!contextsDisjoint(entry.seen, missing)) delta = merge(type, delta, entry)
  if (contextLeq(missing, delta.seen)) return { kind: 'delta', delta }
  const older = versionAt(type, replica, subtractContexts(replica.seen, missing))
  if (older !== undefined) return { kind: 'delta', delta: diff(type, replica, older) }
  return { kind: 'state', delta: deltaOf(replica) }
}

/**
 * Returns the dots (write ids) that a diff covers: each run of consecutive dots in `newer` that `older` lacks in part,
 * minus the gapless prefix of `older`. Each range extends to the end of its run, because the hash for fork detection
 * (`chain.ts`) is only known there.
 */
function claim(newer: CausalContext, older: CausalContext): CausalContext {
  return mapDifferentReplicas(newer, older, (runs, known = []) => {
    const prefix = known[0] === 1 ? (known[1] as number) : 0
    const claimed: number[] = []
    for (let i = 0; i < runs.length; i += 2) {
      const from = runs[i] as number
      const to = runs[i + 1] as number
      if (!hasRange(known, from, to)) claimed.push(Math.max(from, prefix + 1), to)
    }
    return claimed.length === 0 ? undefined : claimed
  })
}

/** Returns true if `since` finds the changes of a state by their dots, and needs no past state. */
function findsByDots(type: AnyCrdt, state: unknown): boolean {
  return type.selects === true && type.remembersAll?.(state) === true
}

/**
 * Returns what `diff` needs of a replica that has seen just these dots, or undefined if the type has no history that
 * far back.
 */
function versionAt<T extends AnyCrdt>(type: T, { state }: Delta<T>, seen: CausalContext): Delta<T> | undefined {
  if (type.at === undefined) return undefined
  try {
    const past = findsByDots(type, state) ? state : type.at(state, seen, true)
    return makeDelta<T>(false, seen, emptyContext(), emptyChains(), 0, past as State<T>)
  } catch (error) {
    if (error instanceof InvariantError && error.code === 'history') return undefined
    throw error
  }
}
