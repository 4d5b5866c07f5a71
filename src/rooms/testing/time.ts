/**
 * The time of a test: that of the process, real or fake, plus what the test has skipped.
 *
 * A timer runs when that time reaches it. It also runs after its length in real time, so fake timers block nothing.
 * Stores yield without the event loop. All work that a timer causes therefore ends before the next fake timer runs.
 */

import { nextTick } from 'node:process'
import { clearInterval, setImmediate, setInterval } from 'node:timers'
import { type Clock, soon } from '../../runtime/platform'

/** The clock behind the fake timers of Vitest, Jest and Sinon. Each fake function has it as `clock`. */
interface FakeClock {
  readonly now: number
  readonly tick: (ms: number) => unknown
  readonly setTimeout: (run: () => void, ms: number) => unknown
  readonly clearTimeout: (timer: unknown) => void
}

const fakeBehind = (fn: object): FakeClock | undefined => (fn as { clock?: FakeClock }).clock

/** Returns a timer function of Node, also if fake timers have replaced it. They keep the original as `_name`. */
const real = <Fn extends object>(fn: Fn, name: string): Fn => Reflect.get(fakeBehind(fn) ?? {}, `_${name}`) ?? fn

/** Returns the milliseconds since the process started. No fake timers replace `uptime`. */
export const realMs = (): number => Math.floor(process.uptime() * 1000)

/** Resolves after a turn of the real event loop. */
export const realTurn = (): Promise<void> => new Promise(resolve => void real(setImmediate, 'setImmediate')(resolve))

interface Timer {
  /** True if it may run early, and is left out while nothing happens. */
  readonly isShort: boolean
  readonly dueMs: number
  readonly realDueMs: number
  /** The least monotonic time that `run` may see. */
  readonly monotonicMs: number
  readonly holds: boolean
  readonly run: () => void
}

/** A clock, and the functions that move it. */
export interface Time {
  readonly clock: Clock
  /** Returns the milliseconds that have passed or were skipped. Timers that ran early add nothing to it. */
  readonly now: () => number
  /** Starts a timer that never runs early, however short it is. Returns a cancel function. */
  readonly afterExactly: (ms: number, run: () => void) => () => void
  /** Notes that something has happened. Short timers are then worth running for a while. */
  readonly touch: () => void
  /** Runs the next timer that is due, or else a short one ahead of its time. Returns false if there is none. */
  readonly hurry: () => boolean
  /** Skips to the next timer and runs it, but skips at most `ms`. Returns the skipped time, or undefined at the end. */
  readonly skip: (ms: number) => number | undefined
  readonly stop: () => void
}

/** Timers up to this length batch messages or poll. They have no effect after twice that time without activity. */
const shortMs = 50

/** @param onError receives what a timer throws. */
export function testTime(onError: (error: unknown) => void): Time {
  const timers = new Set<Timer>()
  let fake = fakeBehind(setTimeout)
  let sourceMs = fake?.now ?? realMs()
  let alarm: { readonly of: FakeClock; readonly dueMs: number; readonly timer: unknown } | undefined
  /** `aheadMs` is what timers that ran early have added to the monotonic time. */
  let passedMs = 0
  let skippedMs = 0
  let aheadMs = 0
  let touchedMs = 0
  let isStopped = false

  /** Returns the time by which timers are due. It also notices that fake timers were switched on or off. */
  function now(): number {
    const before = fake
    const current = fakeBehind(setTimeout)
    const ms = (current === before ? current : before)?.now ?? realMs()
    passedMs += Math.max(0, ms - sourceMs)
    sourceMs = ms
    if (current === before) return passedMs
    // The date must not go back when fake timers end.
    if (before) skippedMs += Math.max(0, before.now - (current?.now ?? Date.now()))
    // Fake timers may have moved before they were noticed.
    if (current) passedMs += Math.floor((current as { performance?: typeof performance }).performance?.now() ?? 0)
    fake = current
    sourceMs = current?.now ?? realMs()
    return passedMs
  }

  const monotonicMs = (): number => now() + aheadMs
  const isLively = ({ isShort, monotonicMs }: Timer): boolean => !isShort || monotonicMs <= touchedMs + 2 * shortMs

  function touch(): void {
    touchedMs = monotonicMs()
  }

  function first(isWanted: (timer: Timer) => boolean, by: 'dueMs' | 'monotonicMs' = 'dueMs'): Timer | undefined {
    let found: Timer | undefined
    for (const timer of timers) if (timer[by] < (found?.[by] ?? Infinity) && isWanted(timer)) found = timer
    return found
  }

  function fire(timer: Timer | undefined): boolean {
    if (timer === undefined) return false
    timers.delete(timer)
    aheadMs += Math.max(0, timer.monotonicMs - monotonicMs())
    if (!timer.isShort) touch()
    try {
      timer.run()
    } catch (error) {
      onError(error)
    }
    return true
  }

  function fireDue(): boolean {
    const nowMs = now()
    const nowRealMs = realMs()
    return fire(first(({ dueMs, realDueMs }) => dueMs <= nowMs || realDueMs <= nowRealMs))
  }

  /** Keeps one fake timer, for the next timer here. */
  function setAlarm(): void {
    const nowMs = now()
    const dueMs = fake && !isStopped ? first(() => true)?.dueMs : undefined
    if (alarm?.of === fake && alarm?.dueMs === dueMs) return
    clearAlarm()
    if (fake === undefined || dueMs === undefined) return
    const ring = (): void => {
      alarm = undefined
      fireDue()
      setAlarm()
    }
    alarm = { of: fake, dueMs, timer: fake.setTimeout(ring, Math.max(0, dueMs - nowMs)) }
  }

  function clearAlarm(): void {
    alarm?.of.clearTimeout(alarm.timer)
    alarm = undefined
  }

  /** `advanceTimersByTimeAsync` first waits for a real turn, so this notices new fake timers before they move. */
  function watch(): void {
    if (isStopped) return
    if (fake || fakeBehind(setTimeout)) setAlarm()
    // `unref` keeps this from waking the event loop.
    real(setImmediate, 'setImmediate')(watch).unref()
  }

  watch()
  const poll = real(setInterval, 'setInterval')(() => {
    for (let left = timers.size; left > 0 && fireDue(); left--);
    if (first(({ holds }) => holds) === undefined) poll.unref()
  }, 1)

  function after(ms: number, run: () => void, holds: boolean, isShort: boolean): () => void {
    const timer = { isShort, run, holds, dueMs: now() + ms, realDueMs: realMs() + ms, monotonicMs: monotonicMs() + ms }
    timers.add(timer)
    if (holds) poll.ref()
    if (fake && timer.dueMs < (alarm?.dueMs ?? Infinity)) setAlarm()
    return () => void timers.delete(timer)
  }

  return {
    now,
    afterExactly: (ms, run) => after(ms, run, true, false),
    touch,
    clock: {
      monotonicMs,
      wallMs() {
        now()
        return (fake?.now ?? Date.now()) + skippedMs
      },
      after: (ms, run, holds) => after(ms, run, holds, ms <= shortMs),
      // A `nextTick` that is scheduled from a microtask runs after all microtasks.
      afterTurn: run => soon(() => (fakeBehind(nextTick) ? soon : nextTick)(run)),
    },
    hurry: () => fireDue() || fire(first(timer => timer.isShort && isLively(timer), 'monotonicMs')),
    skip(ms) {
      const nowMs = now()
      const next = first(timer => timer.dueMs <= nowMs + ms && isLively(timer))
      const stepMs = next === undefined ? ms : Math.max(0, next.dueMs - nowMs)
      clearAlarm()
      if (fake) fake.tick(stepMs)
      else [passedMs, skippedMs] = [passedMs + stepMs, skippedMs + stepMs]
      // A fake timer of the test may have cancelled it.
      if (next && timers.has(next)) fire(next)
      return next && stepMs
    },
    stop() {
      isStopped = true
      real(clearInterval, 'clearInterval')(poll)
      clearAlarm()
    },
  }
}
