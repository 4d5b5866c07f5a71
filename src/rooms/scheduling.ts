/**
 * Asynchronous helpers of a room server: timeouts, retries, and queues that keep the calls of hooks from overlapping.
 */

import type { Clock } from '../runtime/platform'

/** Resolves after `ms`. It does not keep the process alive. */
export const sleep = (clock: Clock, ms: number): Promise<void> =>
  new Promise(resolve => void clock.after(ms, resolve, false))

/** Resolves to the result of `work`, or to undefined after `ms`. It keeps the process alive until then. */
export function within<T>(clock: Clock, ms: number, work: Promise<T>): Promise<T | undefined> {
  let cancel = ignore
  const late = new Promise<undefined>(resolve => {
    cancel = clock.after(Math.max(0, ms), () => resolve(undefined), true)
  })
  return Promise.race([work, late]).finally(cancel)
}

/** Resolves to false if `work` is still running after `ms`. */
export async function endsWithin(clock: Clock, ms: number, work: Promise<unknown>): Promise<boolean> {
  const ended = work.then(() => true)
  return (await within(clock, ms, ended)) === true
}

/** A promise, and the function that resolves it. */
export interface Signal<T = void> {
  readonly promise: Promise<T>
  readonly resolve: (value: T) => void
}

export function signal<T = void>(): Signal<T> {
  let resolve: Signal<T>['resolve'] = ignore
  const promise = new Promise<T>(given => {
    resolve = given
  })
  return { promise, resolve }
}

export const ignore = (): void => {}

/** Records `work` as the tail of a named queue, until it ends or more work is queued. */
export function setTail<T>(tails: Map<string, Promise<void>>, name: string, work: Promise<T>): Promise<T> {
  const tail: Promise<void> = work.then(ignore, ignore).then(() => {
    if (tails.get(name) === tail) tails.delete(name)
  })
  tails.set(name, tail)
  return work
}

/** Returns the pause before a retry, which doubles with each earlier failure. */
export const retryPauseMs = (failures: number): number => Math.min(250 * 2 ** failures, 10_000)

/**
 * Named queues of calls, each called a *lane*. They outlast a room, so its calls do not overlap those of its next
 * opening.
 */
export interface Lanes {
  /** Calls `work` after the earlier calls of a lane, or at once if there are none. */
  readonly run: <T>(lane: string, work: () => T | Promise<T>) => Promise<T>
  /** Resolves once a lane has no more calls. Default: all lanes. */
  readonly idle: (lane?: string) => Promise<void>
  /** Set when the server has closed. Nothing is retried after that. */
  isOver: boolean
}

export function lanes(): Lanes {
  const ends = new Map<string, Promise<void>>()
  return {
    isOver: false,
    run: (lane, work) => setTail(ends, lane, ends.get(lane)?.then(work) ?? (async () => work())()),
    async idle(lane) {
      while (lane === undefined ? ends.size > 0 : ends.has(lane))
        await (lane === undefined ? Promise.all(ends.values()) : ends.get(lane))
    },
  }
}

/** The pauses before each retry of `onChange`. */
const retriesMs = [250, 500, 1000, 2000, 4000]

/**
 * Returns a function that reports changed fields. Those that change during a call, or before its retry, join the next
 * call.
 */
export function changeReporter(
  { lanes, clock }: { readonly lanes: Lanes; readonly clock: Clock },
  room: string,
  call: (fields: readonly string[]) => unknown,
  onError: (error: unknown) => void,
): (fields: readonly string[]) => void {
  let waiting: readonly string[] = []
  let isQueued = false

  async function report(): Promise<void> {
    let fields: readonly string[] = []
    isQueued = false
    for (const pauseMs of [...retriesMs, undefined]) {
      fields = [...new Set([...fields, ...waiting])]
      waiting = []
      try {
        if (fields.length > 0 && !lanes.isOver) await call(fields)
        return
      } catch (error) {
        onError(error)
      }
      if (pauseMs !== undefined) await sleep(clock, pauseMs)
    }
  }

  return fields => {
    waiting = [...new Set([...waiting, ...fields])]
    if (isQueued) return
    isQueued = true
    void lanes.run(room, report)
  }
}
