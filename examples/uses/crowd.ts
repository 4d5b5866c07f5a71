// Helpers shared by the concurrent tests of these examples.

import type { OperationId, Outcome } from 'meldkit'
import { randomFrom, randomInt } from 'meldkit/quorum'
import type { AskOptions } from 'meldkit/store'

// #region resumed
/** Retries until the operation succeeds. It takes effect exactly once. */
export async function resumed<T>(ask: (options: AskOptions) => Promise<Outcome<T>>): Promise<T> {
  let operation: OperationId | undefined
  for (;;) {
    const outcome = await ask({ deadline: '2s', ...(operation && { operation }) })
    if (outcome.kind === 'ok') return outcome.value
    // Reuse the id after `unknown`. A failed operation had no effect.
    operation = outcome.kind === 'unknown' ? outcome.operation : undefined
    await sleep(50)
  }
}
// #endregion

/** Returns a seeded generator of integers from 0 to below a bound. */
export function draws(seed: number): (bound: number) => number {
  let random = randomFrom(seed)
  return bound => {
    const [drawn, next] = randomInt(random, bound)
    random = next
    return drawn
  }
}

export const sleep = (ms: number) => new Promise<void>(resolve => setTimeout(resolve, ms))

/** Polls a condition. Resolves to false if it is not true within 20 s. */
export async function becomes(isSo: () => boolean): Promise<boolean> {
  const endMs = performance.now() + 20_000
  while (!isSo()) {
    if (performance.now() > endMs) return false
    await sleep(20)
  }
  return true
}
