/**
 * Timers for which no process waits: a store keeps none alive.
 */

/** Starts a timer that does not keep the process alive. */
export function later(run: () => void, ms: number): ReturnType<typeof setTimeout> {
  const timer = setTimeout(run, ms)
  ;(timer as { readonly unref?: () => void }).unref?.()
  return timer
}
