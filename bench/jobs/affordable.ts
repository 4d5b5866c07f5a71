/** Keeps a very slow library from taking minutes for one figure. */
import { stopwatch } from '../shared/stopwatch'

const shares = [0.01, 0.03, 0.1, 0.3]
/** A full run may take this long, in ms. */
const limitMs = 10_000
/** A shorter trial is too uncertain to cut a job by. */
const leastMs = 500

/**
 * The share of a job that a library has to run: 1, unless trials with growing shares predict that it would exceed the
 * limit.
 *
 * The figure is then scaled up linearly, which flatters a library whose steps get slower.
 */
export function affordableShare(run: (share: number) => void): number {
  const msOf = (share: number): number => {
    const elapsed = stopwatch()
    run(share)
    return elapsed()
  }
  // This trial also warms up, so the growth that follows it is not overrated.
  let before = { share: 0.003, ms: msOf(0.003) }
  for (const share of shares) {
    const ms = msOf(share)
    if (ms / share ** 2 <= limitMs) return 1
    const exponent = Math.log(ms / before.ms) / Math.log(share / before.share)
    if (ms > leastMs && ms / share ** Math.min(2, Math.max(1, exponent)) > limitMs) return share
    before = { share, ms }
  }
  return 1
}
