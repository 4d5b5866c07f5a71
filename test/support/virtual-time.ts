// Virtual time for one test. Vitest's fake timers would also catch the timers of other files, which share the process.

import { AsyncLocalStorage } from 'node:async_hooks'
import type { Clock } from 'meldkit/store'
import { onTestFinished } from 'vitest'

/** Controls `setTimeout`, `AbortSignal.timeout` and `performance.now` for everything that a test starts. */
export interface VirtualTime {
  /** The same time, for the `clock` option of a store. */
  readonly clock: Clock
  readonly now: () => number
  /** Returns a function that reports the virtual milliseconds since this call. */
  readonly stopwatch: () => () => number
  /** Runs the timers that are due within `ms`, and what follows from each. */
  readonly pass: (ms: number) => Promise<void>
  /** Passes time at once, as code does that blocks the process. The timers that were due run late. */
  readonly block: (ms: number) => void
  /** Passes time until the promise settles. Throws after ten virtual minutes. */
  readonly wait: <T>(promise: Promise<T>) => Promise<T>
  /** Waits for real sockets, while virtual time stands still. */
  readonly until: (holds: () => boolean) => Promise<void>
  /** Returns the lengths of the pending timers. */
  readonly pending: () => number[]
  /** Returns the lengths of the pending timers that keep a process alive. */
  readonly holding: () => number[]
}

class Timer {
  holds = true
  constructor(
    readonly run: () => void,
    readonly ms: number,
    readonly atMs: number,
  ) {}
  unref(): this {
    this.holds = false
    return this
  }
}

/** Wraps the body of a test, which then runs in virtual time from 0. */
export const inVirtualTime =
  <Args extends unknown[]>(body: (time: VirtualTime, ...args: Args) => Promise<void>) =>
  (...args: Args): Promise<void> => {
    const own = new AsyncLocalStorage<true>()
    const time = install(() => own.getStore() === true)
    onTestFinished(() => own.disable())
    return own.run(true, () => body(time, ...args))
  }

function install(isOurs: () => boolean): VirtualTime {
  const real = { setTimeout, clearTimeout, setImmediate }
  const [realNow, realTimeout] = [performance.now, AbortSignal.timeout]
  const timers = new Set<Timer>()
  let [nowMs, immediates, blockedUntilMs] = [0, 0, 0]

  function add(run: () => void, ms = 0): Timer {
    const timer = new Timer(run, ms, nowMs + Math.max(1, Math.ceil(ms)))
    timers.add(timer)
    return timer
  }

  Object.assign(globalThis, {
    setTimeout: (run: () => void, ms?: number, ...rest: []) =>
      isOurs() ? add(() => run(...rest), ms) : real.setTimeout(run, ms, ...rest),
    clearTimeout: (timer: Timer | undefined) =>
      timer instanceof Timer ? timers.delete(timer) : real.clearTimeout(timer),
    setImmediate(run: () => void, ...rest: []) {
      if (isOurs()) immediates++
      return real.setImmediate(run, ...rest)
    },
  })
  performance.now = () => (isOurs() ? nowMs : realNow.call(performance))
  AbortSignal.timeout = ms => {
    if (!isOurs()) return realTimeout(ms)
    const control = new AbortController()
    add(() => control.abort(), ms).unref()
    return control.signal
  }
  onTestFinished(() => {
    AbortSignal.timeout = realTimeout
    Object.assign(globalThis, real)
    performance.now = realNow
  })

  /** As in a real event loop, overdue timers run in the next turn, even if more work waits. */
  async function runOverdue(): Promise<void> {
    const overdue = [...timers].filter(({ atMs }) => atMs <= blockedUntilMs).sort((a, b) => a.atMs - b.atMs)
    blockedUntilMs = 0
    immediates++
    for (const timer of overdue) {
      if (timers.delete(timer)) timer.run()
      await undefined
    }
  }

  /** Work that needs no timer takes no time. */
  async function runUntil(endMs: number, isDone: () => boolean): Promise<void> {
    for (;;) {
      do {
        immediates = 0
        await new Promise(resolve => real.setImmediate(resolve))
        if (blockedUntilMs > 0) await runOverdue()
      } while (immediates > 0)
      if (isDone()) return
      const [next] = [...timers].sort((a, b) => a.atMs - b.atMs)
      if (next === undefined || next.atMs > endMs) break
      timers.delete(next)
      nowMs = Math.max(nowMs, next.atMs)
      next.run()
    }
    nowMs = Math.max(nowMs, endMs)
  }

  return {
    clock: {
      wallMs: () => 1_800_000_000_000 + nowMs,
      monotonicMs: () => nowMs,
      after(ms, run, holds) {
        const timer = Object.assign(add(run, ms), { holds })
        return () => void timers.delete(timer)
      },
    },
    now: () => nowMs,
    stopwatch() {
      const fromMs = nowMs
      return () => nowMs - fromMs
    },
    pass: ms => runUntil(nowMs + ms, () => false),
    block(ms) {
      nowMs += ms
      blockedUntilMs = nowMs
    },
    async wait(promise) {
      let isSettled = false
      void Promise.allSettled([promise]).then(() => {
        isSettled = true
      })
      await runUntil(nowMs + 600_000, () => isSettled)
      if (!isSettled) throw new Error('The promise is still pending after ten virtual minutes.')
      return promise
    },
    async until(holds) {
      for (let tries = 0; !holds(); tries++) {
        if (tries === 10_000) throw new Error(`Waited in vain for ${holds}.`)
        await new Promise(resolve => real.setTimeout(resolve, 1))
      }
    },
    pending: () => [...timers].map(({ ms }) => ms),
    holding: () => [...timers].filter(({ holds }) => holds).map(({ ms }) => ms),
  }
}

/** Returns the pauses between moments. */
export const gapsOf = (moments: readonly number[]): number[] => moments.slice(1).map((ms, i) => ms - moments[i]!)
