/**
 * The named timers of a node, and repeating timers that all stores with one clock share: a thousand idle connections cost one.
 */
import { FewMap } from './few'
import type { Clock } from './platform'

interface Running {
  /** When it is to fire, by the monotonic clock. */
  dueMs: number
  /** When the platform's timer fires: not later. */
  readonly wakeMs: number
  readonly detail: unknown
  readonly stop: () => void
}

/**
 * Named timers over a clock.
 *
 * A timer that is only put off keeps the platform's timer, which asks again when it fires: a timer that every change puts off
 * costs a comparison.
 */
export class Timers {
  readonly #running = new FewMap<string, Running>()

  constructor(
    private readonly clock: Clock,
    private readonly fire: (timer: string, detail: unknown) => void,
  ) {}

  /** Sets a timer, in place of one of the same name. */
  set(timer: string, afterMs: number, detail?: unknown): void {
    const dueMs = this.clock.monotonicMs() + afterMs
    const at = this.#running.get(timer)
    if (at !== undefined && at.wakeMs <= dueMs) {
      at.dueMs = dueMs
      return
    }
    this.cancel(timer)
    this.#start(timer, dueMs, afterMs, detail)
  }

  cancel(timer: string): void {
    this.#running.get(timer)?.stop()
    this.#running.delete(timer)
  }

  stop(): void {
    for (const { stop } of this.#running.values()) stop()
    this.#running.clear()
  }

  #start(timer: string, dueMs: number, afterMs: number, detail: unknown): void {
    const stop = this.clock.after(afterMs, () => this.#wake(timer), false)
    this.#running.set(timer, { dueMs, wakeMs: dueMs, detail, stop })
  }

  #wake(timer: string): void {
    const at = this.#running.get(timer)
    if (at === undefined) return
    this.#running.delete(timer)
    const leftMs = at.dueMs - at.wakeMs
    // Time left is measured from the moment for which the platform was asked.
    if (leftMs > 0) this.#start(timer, at.dueMs, leftMs, at.detail)
    else this.fire(timer, at.detail)
  }
}

type After = Pick<Clock, 'after'>

interface Interval {
  readonly runs: Set<() => void>
  cancel: () => void
}

const intervals = /* @__PURE__ */ new WeakMap<After, Map<number, Interval>>()

/** Calls `run` every `ms` milliseconds, the first time after at most as long. Returns a function that ends it. The process does not wait. */
export function repeating(clock: After, ms: number, run: () => void): () => void {
  const byMs = intervals.get(clock) ?? new Map<number, Interval>()
  intervals.set(clock, byMs)
  const interval = byMs.get(ms) ?? begin(clock, ms)
  byMs.set(ms, interval)
  // The same function may be repeated twice.
  const own = () => run()
  interval.runs.add(own)
  return () => {
    if (!interval.runs.delete(own) || interval.runs.size > 0) return
    interval.cancel()
    byMs.delete(ms)
  }
}

function begin(clock: After, ms: number): Interval {
  const runs = new Set<() => void>()
  const tick = (): void => {
    interval.cancel = clock.after(ms, tick, false)
    for (const run of [...runs]) if (runs.has(run)) run()
  }
  const interval: Interval = { runs, cancel: clock.after(ms, tick, false) }
  return interval
}
