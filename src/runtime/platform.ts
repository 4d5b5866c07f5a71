/** The clock, random numbers, event loop and page events of Node and browsers. Tests can pass their own. */

import { once } from '../core/base/memo'
import type { NetworkEvent } from './adapter'

/**
 * A lifecycle or network event of the page.
 *
 * - `hide`: the user is leaving the page, perhaps permanently. Synchronous work still completes.
 * - `freeze`: no code runs until the page is restored.
 * - `show`: the page was restored from the back/forward cache.
 * - `focus`: the window received the focus.
 */
export type PageEvent = 'hide' | 'freeze' | 'show' | 'focus' | NetworkEvent

/** A source of page events. */
export interface PageEvents {
  /** Subscribes to page events, and returns an unsubscribe function. */
  readonly subscribe: (listener: (event: PageEvent) => void) => () => void
}

/** The subset of a window or worker scope that is used here. Node has none of it. */
export interface PageLike {
  readonly document?: { readonly visibilityState: string }
  addEventListener?(type: string, listener: (event: { readonly persisted?: boolean }) => void, isEarly?: boolean): void
  removeEventListener?(
    type: string,
    listener: (event: { readonly persisted?: boolean }) => void,
    isEarly?: boolean,
  ): void
}

/** Where there is no page, as in Node. */
export const noPage: PageEvents = { subscribe: () => () => {} }

/** The events of a window. A worker has only those of the network, and Node none at all. */
export function pageEvents(page: PageLike = globalThis as PageLike): PageEvents {
  return page.addEventListener === undefined ? noPage : { subscribe: listener => follow(page, listener) }
}

function follow(page: PageLike, listener: (event: PageEvent) => void): () => void {
  let isLeaving = false

  function leave(): void {
    if (!isLeaving) return
    isLeaving = false
    listener('hide')
  }

  const isHidden = (): boolean => page.document?.visibilityState === 'hidden'
  const network = { online: () => listener('online'), offline: () => listener('offline') }
  const listeners: { readonly [type: string]: (event: { readonly persisted?: boolean }) => void } = {
    ...network,
    focus: () => listener('focus'),
    // `visibilitychange` follows for a visible page. Applications save drafts in that event, so `hide` waits for it.
    pagehide() {
      isLeaving = true
      if (isHidden()) leave()
      else setTimeout(leave, 0)
    },
    visibilitychange() {
      if (isHidden()) leave()
      else listener('visible')
    },
    freeze() {
      leave()
      listener('freeze')
    },
    pageshow({ persisted }) {
      isLeaving = false
      if (persisted === true) listener('show')
    },
  }
  const forAll = (method: 'addEventListener' | 'removeEventListener'): void => {
    // `freeze` fires on the document and does not bubble, so the window sees it only in the capture phase.
    for (const [type, handler] of Object.entries(page.document === undefined ? network : listeners))
      page[method]?.(type, handler, type === 'freeze')
  }
  forAll('addEventListener')
  return () => forAll('removeEventListener')
}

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

interface Channel {
  readonly port1: { onmessage: (() => void) | null; readonly close: () => void }
  readonly port2: { readonly postMessage: (message: null) => void }
}

/** Globals that only some platforms have. They are read on each use, so that fakes and polyfills take effect. */
interface Globals {
  readonly setImmediate?: (run: () => void) => void
  readonly MessageChannel?: new () => Channel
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
  // In Node, `queueMicrotask` takes several times as long. Jest's fake timers also hold it back.
  void resolved.then(run)
}

const resolved = /* @__PURE__ */ Promise.resolve()

/** Calls `run` after the event loop has had a turn: input, painting and timers come first. */
export function afterTurn(run: () => void): void {
  // A fake timer would wait until the test advances it.
  if (hasFakeTimers()) soon(run)
  else {
    try {
      if (here.setImmediate) here.setImmediate(run)
      else if (here.MessageChannel) afterMessage(new here.MessageChannel(), run)
      else setTimeout(run, 0)
    } catch {
      // The Edge runtime of Next.js defines both as functions that throw.
      setTimeout(run, 0)
    }
  }
}

/** Unlike a timer of 0 ms, a message is not held back when many follow each other. */
function afterMessage({ port1, port2 }: Channel, run: () => void): void {
  port1.onmessage = () => {
    port1.close()
    run()
  }
  port2.postMessage(null)
}

/** The fake timers of Vitest, Jest and Sinon have a `clock`. Jest's legacy timers, and spies on fakes, are mocks. */
export function hasFakeTimers(): boolean {
  const timer = here.setImmediate ?? setTimeout
  return 'clock' in timer || '_isMockFunction' in timer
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
  return ('document' in here || 'importScripts' in here) && !hasFakeTimers()
}

/** Reads both clocks. */
export const momentOf = (clock: Clock) => ({ wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() })

/** Resolves after `ms` milliseconds. With `holds`, it keeps the process alive. */
export const sleep = (clock: Clock, ms: number, holds = false): Promise<void> =>
  new Promise(resolve => clock.after(ms, resolve, holds))
