/** Fits the deadlines of an engine's calls to its measured response time. */

import type { EngineDeadline } from '../../../runtime/engine-adapter'
import type { Clock } from '../../../runtime/platform'

/** The wait for one answer doubles after each timeout, within these bounds, unless the engine is known to be slower. */
const answerMsMin = 3000
const answerMsMax = 24_000
/**
 * The minimum time for which an operation without a deadline is retried. With a slow engine, a multiple of its response
 * time applies.
 */
const triedMs = 10_000
const triedAnswers = 32

export interface EngineTiming {
  /** Makes a call with a deadline that fits the engine, and ends by `endMs`. */
  readonly call: <T extends { readonly kind: string }>(
    run: (deadline: EngineDeadline) => Promise<T>,
    endMs?: number,
  ) => Promise<T>
  /** Returns how long the next call may take. */
  readonly answerMs: () => number
  /** Returns how long an operation without a deadline is tried. */
  readonly triedMs: () => number
}

export function engineTiming(clock: Clock): EngineTiming {
  /** The times of the last answers, the newest last. */
  let samplesMs: readonly number[] = []
  let doubledMs = 0
  const usualMs = (): number => [...samplesMs].sort((a, b) => a - b)[samplesMs.length >> 1] ?? 0
  const waitMs = (): number => Math.max(answerMsMin, doubledMs, 2 * usualMs())
  return {
    async call(run, endMs = Infinity) {
      const startMs = clock.monotonicMs()
      const givenMs = waitMs()
      const outcome = await run({ deadlineMs: Math.max(1, Math.min(givenMs, endMs - startMs)) })
      const tookMs = Math.min(givenMs, clock.monotonicMs() - startMs)
      if (outcome.kind === 'ok') {
        samplesMs = [...samplesMs.slice(-4), tookMs]
        // A write may take longer than a read, so only a quick answer ends the doubling.
        if (tookMs < answerMsMin / 8) doubledMs = 0
      }
      // A failure after half of the time counts as a timeout, because an adapter may split the time between servers.
      else if (tookMs >= givenMs / 2) doubledMs = Math.max(doubledMs, Math.min(2 * givenMs, answerMsMax))
      return outcome
    },
    answerMs: waitMs,
    triedMs: () => Math.max(triedMs, triedAnswers * usualMs()),
  }
}
