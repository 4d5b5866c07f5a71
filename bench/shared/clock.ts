/** One clock for all processes of the machine, and a watch over the event loop. */

/** Milliseconds that mean the same in every process: the machine's monotonic clock. */
export const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6

/** Resolves when the event loop has had its turn. */
export const turn = (): Promise<void> => new Promise(resolve => setImmediate(resolve))

export const pause = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))

/** Polls until `isDone` returns true. Throws after `limitMs`. */
export async function until(what: string, isDone: () => boolean, limitMs = 120_000): Promise<void> {
  for (const endMs = nowMs() + limitMs; !isDone(); await pause(5))
    if (nowMs() > endMs) throw new Error(`Waited ${limitMs / 1000} s for ${what}.`)
}

/** The longest time for which the event loop stood still. */
export interface Block {
  /** The smaller of elapsed and CPU time, which excludes other processes. */
  readonly ms: number
  /** The elapsed time. */
  readonly wallMs: number
}

/** Watches the event loop with a 1 ms timer. Returns a function that stops and reports. */
export function watchLoop(): () => Block {
  let last = nowMs()
  let cpu = process.cpuUsage()
  let block: Block = { ms: 0, wallMs: 0 }
  const tick = (): void => {
    const now = nowMs()
    const wallMs = now - last - 1
    if (wallMs > block.ms) {
      const { user, system } = process.cpuUsage(cpu)
      block = {
        ms: Math.max(block.ms, Math.min(wallMs, (user + system) / 1000)),
        wallMs: Math.max(block.wallMs, wallMs),
      }
    }
    last = now
    cpu = process.cpuUsage()
  }
  const timer = setInterval(tick, 1)
  return () => {
    tick()
    clearInterval(timer)
    return block
  }
}
