/** Finds the dots of the writes in a state. */

import {
  type CausalContext,
  type CollectedDots,
  collectDot,
  contextOfDots,
  emptyContext,
  joinContexts,
} from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import type { AnyCrdt } from '../../types/contract'
import { scanningWriter } from '../sync/core/item-size'

/** Returns the dots that a state holds or removes, also those of texts, lists and counters. O(state). */
export function heldDots(type: AnyCrdt, state: unknown): CausalContext {
  let dots: CollectedDots
  const add = (id: ReplicaId, from: number, to?: number): void => {
    dots = collectDot(dots, id, from, to)
  }
  const hooks = { dot: (id: ReplicaId, counter: number) => add(id, counter), gone: add, holds: add }
  type.write(
    scanningWriter(hooks, entry => add(entry.id, entry.counter)),
    state,
  )
  return contextOfDots(dots)
}

/** Joins the dots of many rows in halves. One by one, scattered dots would take quadratic time. */
export function joinAll(all: readonly CausalContext[]): CausalContext {
  if (all.length < 2) return all[0] ?? emptyContext()
  const half = all.length >> 1
  return joinContexts(joinAll(all.slice(0, half)), joinAll(all.slice(half)))
}
