/** Exponential backoff with jitter for reconnecting. */

/**
 * The delays between connection attempts. Each is a quarter longer than the last, and randomly shortened by up to half.
 */
export interface Backoff {
  /** The delay after the first failure, in milliseconds. Default: 250. */
  readonly firstMs?: number
  /** The longest delay, in milliseconds. Default: 30,000. */
  readonly mostMs?: number
  /** The time in milliseconds that a connection must last to reset the delay to `firstMs`. Default: 5,000. */
  readonly stableMs?: number
}

export const stableMsDefault = 5000

/**
 * So a wait is at most a quarter of the time that a server has been away: who restarts it has its clients back soon.
 */
const growth = 1.25

/**
 * The wait after so many failures in a row, from half of its length to all of it by the random number (0 to 2^32 - 1),
 * so that peers that lost one server together do not come back together.
 */
export function backoffMs(failures: number, random: number, { firstMs = 250, mostMs = 30_000 }: Backoff): number {
  let most = firstMs
  for (let i = 1; i < failures && most < mostMs; i++) most *= growth
  most = Math.min(most, mostMs)
  return Math.round(most / 2 + ((most / 2) * random) / 0xffffffff)
}
