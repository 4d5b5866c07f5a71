/** Waits on the clock of a server. */

import type { Clock } from '../store/platform'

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
