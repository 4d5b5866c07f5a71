/**
 * Named timers, repeating timers and alarms. Stores with the same clock share repeating timers, so a thousand idle
 * connections need only one.
 */

import { memoByIdentity } from '../core/base/memo'
import { sharedListener } from '../core/base/shared-listener'
import { FewMap } from './collections'
import type { Clock } from './platform'

interface Running {
  /** When it is to fire, by the monotonic clock. */
  dueMs: number
  /** The time at which the platform's timer fires. Never after `dueMs`. */
  readonly wakeMs: number
  readonly detail: unknown
  readonly stop: () => void
}

/**
 * Named timers over a clock.
 *
 * Postponing a timer keeps the platform's timer, which is set again when it fires. So a timer that every change
 * postpones costs only a comparison.
 */
export class Timers {
  readonly #running = new FewMap<string, Running>()
  readonly #clock: Clock
  readonly #fire: (timer: string, detail: unknown) => void

  constructor(clock: Clock, fire: (timer: string, detail: unknown) => void) {
    this.#clock = clock
    this.#fire = fire
  }

  /** Sets a timer, in place of one of the same name. */
  set(timer: string, afterMs: number, detail?: unknown): void {
    const nowMs = this.#clock.monotonicMs()
    const dueMs = nowMs + afterMs
    const at = this.#running.get(timer)
    // An overdue timer is replaced. If it were kept, its delay would be added to `afterMs`.
    if (at !== undefined && nowMs <= at.wakeMs && at.wakeMs <= dueMs) {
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
    const stop = this.#clock.after(afterMs, () => this.#wake(timer), false)
    this.#running.set(timer, { dueMs, wakeMs: dueMs, detail, stop })
  }

  #wake(timer: string): void {
    const at = this.#running.get(timer)
    if (at === undefined) return
    this.#running.delete(timer)
    const leftMs = at.dueMs - at.wakeMs
    // The remaining time counts from the scheduled wake time, not from the actual one.
    if (leftMs > 0) this.#start(timer, at.dueMs, leftMs, at.detail)
    else this.#fire(timer, at.detail)
  }
}

type After = Pick<Clock, 'after'>

/** For each clock, one source of ticks per interval. */
const intervalsOf = /* @__PURE__ */ memoByIdentity((_: After) => new Map<number, Interval>())

type Interval = readonly [clock: After, ms: number]

const onTick = /* @__PURE__ */ sharedListener(([clock, ms]: Interval, notify) => {
  const tick = (): void => {
    cancel = clock.after(ms, tick, false)
    notify()
  }
  let cancel = clock.after(ms, tick, false)
  return () => {
    cancel()
    intervalsOf(clock).delete(ms)
  }
})

/**
 * Calls `run` every `ms` milliseconds, the first time after at most as long. Returns a function that stops it.
 * The timer does not keep the process alive.
 */
export function repeating(clock: After, ms: number, run: () => void): () => void {
  const interval = intervalsOf(clock).get(ms) ?? [clock, ms]
  intervalsOf(clock).set(ms, interval)
  return onTick(interval, run)
}

/** A timer that fires at the earliest of the requested times. It does not keep the process alive. */
export interface Alarm {
  /** Fires within `ms`, and synchronously for 0. An earlier time stays in force. */
  readonly set: (ms: number) => void
  readonly cancel: () => void
}

export function alarm(clock: Clock, fire: () => void): Alarm {
  let dueMs = Infinity
  let stop: (() => void) | undefined
  const cancel = (): void => {
    stop?.()
    dueMs = Infinity
  }
  const ring = (): void => {
    dueMs = Infinity
    fire()
  }
  return {
    cancel,
    set(ms) {
      const atMs = clock.monotonicMs() + ms
      if (dueMs <= atMs) return
      cancel()
      dueMs = atMs
      if (ms > 0) stop = clock.after(ms, ring, false)
      else ring()
    },
  }
}
