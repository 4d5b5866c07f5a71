/** Runs long work in slices, with a turn of the event loop between them. */

import type { Steps } from '../core/base/steps'
import { afterTurn, type Clock } from './platform'

/** A slice ends at this cost (see `Steps`), even if the clock stands still. */
export const sliceCost = 65_536
/** It also ends after this time, because compressed text takes longer than its size suggests. */
const sliceMs = 10
/** The cost between two readings of the clock. */
export const checkCost = 1024

/** The last turn that was asked for. All work on one clock shares one slice a turn. */
const turns = /* @__PURE__ */ new WeakMap<Clock, Promise<void>>()

/** Resolves in a later turn of the event loop, which no other sliced work gets. */
export function nextTurn(clock: Clock): Promise<void> {
  const turn = Promise.resolve(turns.get(clock)).then(() => new Promise<void>(clock.afterTurn ?? afterTurn))
  turns.set(clock, turn)
  return turn
}

/** Resolves to the result of `steps`. It sets no timer, so it also ends in virtual time. */
export async function inSlices<Result>(clock: Clock, steps: Steps<Result>): Promise<Result> {
  let last: IteratorReturnResult<Result> | undefined
  for (;;) {
    // The caller's own work, before and after, gets other turns than the slices.
    await nextTurn(clock)
    if (last !== undefined) return last.value
    last = runSlice(clock, steps)
  }
}

function runSlice<Result>(clock: Clock, steps: Steps<Result>): IteratorReturnResult<Result> | undefined {
  const endMs = clock.monotonicMs() + sliceMs
  let checkAt = checkCost
  for (let cost = 0; cost < sliceCost; ) {
    const step = steps.next()
    if (step.done) return step
    cost += step.value
    if (cost < checkAt) continue
    if (clock.monotonicMs() >= endMs) break
    checkAt = cost + checkCost
  }
  return undefined
}
