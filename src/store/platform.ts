/** The clock, random numbers, event loop and page events of Node and browsers. Tests can pass their own. */
import { once } from '../core/base/memo'

/** A wall clock, a monotonic clock and timers. */
export interface Clock {
  /** Returns whole milliseconds since 1970. The value may jump. */
  readonly wallMs: () => number
  /** Returns whole milliseconds since an arbitrary start. The value never decreases. */
  readonly monotonicMs: () => number
  /**
   * Calls `run` after `ms` milliseconds, and returns a cancel function. If `holds` is true, the timer keeps the process
   * alive.
   */
  readonly after: (ms: number, run: () => void, holds: boolean) => () => void
  /**
   * Calls `run` after the current work. A store yields with it between batches. Default: after a turn of the event
   * loop.
   */
  readonly afterTurn?: (run: () => void) => void
}

/** Globals that only some platforms have. They are read on each use, so that fakes and polyfills take effect. */
interface Globals {
  /** The fake timers of Vitest, Jest and Sinon add `clock`. */
  readonly setImmediate?: { (run: () => void): void; readonly clock?: unknown }
  readonly MessageChannel?: new () => {
    readonly port1: { onmessage: (() => void) | null; readonly close: () => void }
    readonly port2: { readonly postMessage: (message: null) => void }
  }
  readonly reportError?: (error: unknown) => void
  readonly console?: { readonly error: (error: unknown) => void; readonly warn: (text: unknown) => void }
}
const here = globalThis as unknown as Globals

/** The maximum delay of `setTimeout`. Longer timers fire early, after this time. */
const timerMsMax = 0x7fffffff

/** The clocks and timers of this machine. */
export const systemClock: Clock = {
  wallMs: () => Date.now(),
  monotonicMs: () => Math.floor(performance.now()),
  after(ms, run, holds) {
    const timer = setTimeout(run, Math.min(ms, timerMsMax))
    if (!holds) (timer as { readonly unref?: () => void }).unref?.()
    return () => clearTimeout(timer)
  },
}

/** Cryptographically random integers from 0 to 2^32 - 1, from a buffer that all stores share. */
export const systemRandom: () => () => number = /* @__PURE__ */ once(() => {
  const numbers = new Uint32Array(1024)
  let used = numbers.length
  return () => {
    if (used === numbers.length) {
      crypto.getRandomValues(numbers)
      used = 0
    }
    const at = used++
    const number = numbers[at] as number
    // Numbers may become secrets, so the buffer does not keep them.
    numbers[at] = 0
    return number
  }
})

/** Calls `run` in a microtask. */
export function soon(run: () => void): void {
  // In Node, `queueMicrotask` takes several times as long.
  void resolved.then(run)
}

const resolved = /* @__PURE__ */ Promise.resolve()

/** Calls `run` after the event loop has had a turn: input, painting and timers come first. */
export function afterTurn(run: () => void): void {
  // A fake one would wait until the test advances its timers.
  if (here.setImmediate?.clock) soon(run)
  else if (here.setImmediate) here.setImmediate(run)
  else if (here.MessageChannel) {
    // Unlike a timer of 0 ms, a message is not held back when many follow each other.
    const { port1, port2 } = new here.MessageChannel()
    port1.onmessage = () => {
      port1.close()
      run()
    }
    port2.postMessage(null)
  } else setTimeout(run, 0)
}

/** Reports an error that has no caller to catch it. */
export function reportError(error: unknown): void {
  if (here.reportError) here.reportError(error)
  else here.console?.error(error)
}

export function logWarning(text: unknown): void {
  here.console?.warn(text)
}

/** Wraps a callback of the application so that it never throws, because its caller must finish its work. */
export function quietly<Args extends unknown[]>(
  callback: (...args: Args) => void,
  onError: (error: unknown) => void = reportError,
): (...args: Args) => void {
  return (...args) => {
    try {
      callback(...args)
    } catch (error) {
      onError(error)
    }
  }
}

/** Returns true in pages and their workers, where code comes over the network. Fake timers reveal a simulated page. */
export function isDownloaded(): boolean {
  return ('document' in here || 'importScripts' in here) && !here.setImmediate?.clock
}

/** Reads both clocks. */
export const momentOf = (clock: Clock) => ({ wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() })

/** Resolves after `ms` milliseconds. With `holds`, it keeps the process alive. */
export const sleep = (clock: Clock, ms: number, holds = false): Promise<void> =>
  new Promise(resolve => clock.after(ms, resolve, holds))
