/** Timers for transports, and exponential backoff with jitter for reconnecting. */

/** Starts a timer that does not keep the process alive. */
export function later(run: () => void, ms: number): ReturnType<typeof setTimeout> {
  const timer = setTimeout(run, ms)
  ;(timer as { readonly unref?: () => void }).unref?.()
  return timer
}

/**
 * The delays between connection attempts. Each is a quarter longer than the last, and randomly shortened by up to half.
 */
export interface Backoff {
  /** The delay after the first failure, in milliseconds. Default: 250. */
  readonly firstMs?: number
  /** The longest delay, in milliseconds. Default: 30,000. */
  readonly mostMs?: number
  /**
   * The time in milliseconds that a connection must last to reset the delay to `firstMs`. A WebSocket that breaks after
   * it has advanced a large transfer resets it too. Default: 5,000.
   */
  readonly stableMs?: number
}

export const stableMsDefault = 5000

/** Keeps a delay to about a quarter of the outage so far, so clients reconnect soon after a restart. */
const growth = 1.25

/**
 * Returns the delay after consecutive failures. `random` (0 to 2^32 - 1) scales it to between half and all of its
 * length, so that clients of one server do not reconnect together.
 */
export function backoffMs(failures: number, random: number, { firstMs = 250, mostMs = 30_000 }: Backoff): number {
  let most = firstMs
  for (let i = 1; i < failures && most < mostMs; i++) most *= growth
  most = Math.min(most, mostMs)
  return Math.round(most / 2 + ((most / 2) * random) / 0xffffffff)
}
