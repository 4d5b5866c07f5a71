/** Measures how long the event loop of this process stands still. */

export interface Blocks {
  /** The longest time between two turns. */
  readonly longestMs: number
  /** The most processor time between two turns, of all threads. Other programs on the machine do not add to it. */
  readonly longestCpuMs: number
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

/** Starts watching, and returns the function that ends it. */
export function watchBlocks(): () => Blocks {
  let last = { ms: performance.now(), cpuMs: cpuMs() }
  let longestMs = 0
  let longestCpuMs = 0
  function turn(): void {
    const now = { ms: performance.now(), cpuMs: cpuMs() }
    longestMs = Math.max(longestMs, now.ms - last.ms)
    longestCpuMs = Math.max(longestCpuMs, now.cpuMs - last.cpuMs)
    last = now
  }
  const timer = setInterval(turn, 1)
  return () => {
    clearInterval(timer)
    turn()
    return { longestMs, longestCpuMs }
  }
}
