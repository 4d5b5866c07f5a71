/**
 * How long to wait before connecting again: longer after each failure, and never all at the same moment.
 */

/** The waits between attempts. */
export interface Backoff {
  /** After the first failure. Default 250. */
  readonly firstMs?: number
  /** At most. Default 30 000. */
  readonly mostMs?: number
  /** A connection that lasted this long was a good one: the next wait is the first one again. Default 5000. */
  readonly stableMs?: number
}

export const stableMsDefault = 5000

/** So a wait is at most a quarter of the time that a server has been away: who restarts it has its clients back soon. */
const growth = 1.25

/**
 * The wait after so many failures in a row, from half of its length to all of it by the random number (0 to 2^32 - 1), so that
 * peers that lost one server together do not come back together.
 */
export function backoffMs(failures: number, random: number, { firstMs = 250, mostMs = 30_000 }: Backoff): number {
  let most = firstMs
  for (let i = 1; i < failures && most < mostMs; i++) most *= growth
  most = Math.min(most, mostMs)
  return Math.round(most / 2 + ((most / 2) * random) / 0xffffffff)
}
