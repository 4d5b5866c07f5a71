/**
 * Timers for which no process waits: a store keeps none alive.
 */

/** Runs it after so many milliseconds, if the process is still there. */
export function later(run: () => void, ms: number): ReturnType<typeof setTimeout> {
  const timer = setTimeout(run, ms)
  ;(timer as { readonly unref?: () => void }).unref?.()
  return timer
}
