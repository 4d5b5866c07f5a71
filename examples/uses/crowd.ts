// What the crowds of these examples share: patience with a network, and a list of what went wrong.

import type { OperationId, Outcome } from 'meldkit'
import { randomFrom, randomInt } from 'meldkit/quorum'
import type { AskOptions } from 'meldkit/store'

// #region resumed
/**
 * Asks until somebody can say what came of it. The operation that is unknown goes on under its name, so it is done once, however
 * often it is asked for.
 */
export async function resumed<T>(ask: (options: AskOptions) => Promise<Outcome<T>>): Promise<T> {
  let operation: OperationId | undefined
  for (;;) {
    const outcome = await ask({ deadline: '2s', ...(operation && { operation }) })
    if (outcome.kind === 'ok') return outcome.value
    // What has failed had no effect, and may be tried anew.
    operation = outcome.kind === 'unknown' ? outcome.operation : undefined
    await sleep(50)
  }
}
// #endregion

/** Whole numbers from 0 to below a bound, the same each time for a seed. */
export function draws(seed: number): (bound: number) => number {
  let random = randomFrom(seed)
  return bound => {
    const [drawn, next] = randomInt(random, bound)
    random = next
    return drawn
  }
}

export const sleep = (ms: number) => new Promise<void>(resolve => setTimeout(resolve, ms))

/** Looks again and again; false when it is not so within 20 s. */
export async function becomes(isSo: () => boolean): Promise<boolean> {
  const endMs = performance.now() + 20_000
  while (!isSo()) {
    if (performance.now() > endMs) return false
    await sleep(20)
  }
  return true
}
