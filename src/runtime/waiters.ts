/**
 * The pending promises of a store, such as receipts and operations. Each has a condition, checked after every batch of
 * events.
 */

import { type Duration, duration } from '../core/base/duration'
import { messageOf } from '../core/base/error'
import { failed, type OperationId, type Outcome, unknown } from '../core/base/outcome'
import { sharedListener } from '../core/base/shared-listener'
import type { AbortSignalLike } from '../quorum/protocols/run-operation'
import { FewMap, FewSet } from './collections'
import { type Clock, reportError } from './platform'

export interface Wait<T> {
  /** The outcome, once there is one. */
  readonly check: () => Outcome<T> | undefined
  /** Returns the outcome of a wait that was cut short. `reason` is a full sentence. */
  readonly over: (reason: string) => Outcome<T>
  readonly deadline?: Duration | undefined
  readonly signal?: AbortSignalLike | undefined
  /** A separate limit, for waits that remote clients can cause. */
  readonly bound?: Bound
  /** The operation, if it may have an effect. Should `over` throw, the outcome is then `unknown`, and else `failed`. */
  readonly operation?: OperationId | undefined | (() => OperationId | undefined)
  /** True if it may rightly wait for days, so that a single exception does not limit it. */
  readonly isQueued?: boolean
  /** False if its owner calls `settle` itself. Thousands of waits then cost nothing per event. Default: true. */
  readonly isPolled?: boolean
  readonly onWait?: (waiting: Waiting) => void
}

/**
 * A limit on concurrent waits. Beyond it the oldest ends, so that neither leaks nor attackers can exhaust the memory.
 */
export interface Bound {
  /** A plural noun for the error message. */
  readonly what: string
  readonly most: number
}

const usualBound: Bound = { what: 'calls', most: 100_000 }

export interface Waiting {
  readonly settle: () => void
  readonly end: (reason: string) => void
  readonly limit: (cause: string) => void
}

/** How long a call still waits after an exception. A retry or a new connection may yet complete it. */
const graceMs = 5000

/** Describes an unexpected exception, for the reason of an outcome. */
export const faultReason = (error: unknown): string => `This store had an internal error (${messageOf(error)}).`

export const timedOut = (ms: number): string => `Timed out after ${ms} ms.`
export const isTimeout = (reason: string): boolean => reason.startsWith('Timed out')

/** All waits on one signal share a listener, across all stores. */
const onAbort = /* @__PURE__ */ sharedListener((signal: AbortSignalLike, notify) => {
  signal.addEventListener('abort', notify)
  return () => signal.removeEventListener('abort', notify)
})

/** The period of the timer that keeps the process alive. */
const holdMs = 0x3fffffff

/** Keeps the process alive while any promise is pending. */
export class Waiters {
  /** The latest argument of `limit`, in a new object for each call. */
  lastFault: { readonly cause: string } | undefined
  /** Lets the calls of actions, which are not polled, find those of their waits that may have ended. */
  onSettle: (() => void) | undefined
  readonly #all = new FewSet<Waiting>()
  #polled: FewSet<Waiting> | undefined
  #byBound: FewMap<Bound, FewSet<Waiting>> | undefined
  #release: (() => void) | undefined
  readonly #clock: Clock
  readonly #onError: (error: unknown) => void

  /** @param onError receives what `check` and `over` throw. */
  constructor(clock: Clock, onError: (error: unknown) => void = reportError) {
    this.#clock = clock
    this.#onError = onError
  }

  wait<T>(wait: Wait<T>): Promise<Outcome<T>> {
    const { deadline, signal, bound = usualBound } = wait
    const faultBefore = this.lastFault
    const over = (reason: string): Outcome<T> => {
      try {
        return wait.over(this.withFaultSince(faultBefore, reason))
      } catch (error) {
        this.#onError(error)
        const { operation } = wait
        return notStarted(typeof operation === 'function' ? operation() : operation, faultReason(error))
      }
    }
    const check = (): Outcome<T> | undefined => {
      try {
        return wait.check()
      } catch (error) {
        this.#onError(error)
        return over(faultReason(error))
      }
    }
    return new Promise(resolve => {
      const all = this.#all
      this.#polled ??= new FewSet()
      const polled = this.#polled
      this.#byBound ??= new FewMap()
      const alike = this.#byBound.get(bound) ?? new FewSet()
      this.#byBound.set(bound, alike)
      const done = (outcome: Outcome<T> | undefined): void => {
        if (outcome === undefined) return
        resolve(outcome)
        cancel?.()
        cancelGrace?.()
        unsubscribe?.()
        all.delete(waiting)
        alike.delete(waiting)
        polled.delete(waiting)
        if (all.size === 0) this.#hold()
      }
      let cancelGrace: (() => void) | undefined
      let isSpared = wait.isQueued
      const waiting: Waiting = {
        settle: () => all.has(waiting) && done(check()),
        end: reason => done(over(reason)),
        limit: cause => {
          if (isSpared) isSpared = false
          else cancelGrace ??= this.#clock.after(graceMs, () => done(check() ?? over(cause)), true)
        },
      }
      const aborted = () => waiting.end('The signal was aborted.')
      const ms = deadline === undefined ? undefined : duration(deadline)
      const late = () => done(check() ?? over(timedOut(ms as number)))
      const cancel = ms === undefined ? undefined : this.#clock.after(ms, late, true)
      let unsubscribe: (() => void) | undefined
      all.add(waiting)
      alike.add(waiting)
      if (wait.isPolled !== false) polled.add(waiting)
      wait.onWait?.(waiting)
      if (all.size === 1) this.#hold()
      waiting.settle()
      if (!all.has(waiting)) return
      if (alike.size > bound.most) {
        const [oldest] = alike
        oldest?.end(`More than ${bound.most} ${bound.what} wait, and this was the oldest. Give each a deadline.`)
      }
      if (signal?.aborted === true) aborted()
      else if (signal !== undefined) unsubscribe = onAbort(signal, aborted)
    })
  }

  /** Checks all waits again. */
  settle(): void {
    this.onSettle?.()
    if (this.#polled?.size) for (const waiting of [...this.#polled]) waiting.settle()
  }

  /** Gives all current waits a short deadline, because an exception may have stopped the work that they wait for. */
  limit(cause: string): void {
    this.lastFault = { cause }
    for (const waiting of this.#all) waiting.limit(cause)
  }

  /** Adds the latest exception to a reason, if there was one since `lastFault` was `before`. */
  withFaultSince(before: Waiters['lastFault'], reason: string): string {
    const fault = this.lastFault
    return fault === undefined || fault === before || reason.includes(fault.cause) ? reason : `${reason} ${fault.cause}`
  }

  /** Ends all waits. */
  end(reason: string): void {
    for (const waiting of [...this.#all]) waiting.end(reason)
  }

  #hold(): void {
    this.#release?.()
    this.#release = this.#all.size === 0 ? undefined : this.#clock.after(holdMs, () => this.#hold(), true)
  }
}

/** Throws for an invalid deadline before the operation starts. */
export function checkDeadline(deadline: Duration | undefined): void {
  if (deadline !== undefined) duration(deadline)
}

/** The outcome of an operation that never started. A retry is `unknown`, since its first attempt may have succeeded. */
export const notStarted = (retried: OperationId | undefined, reason: string): Outcome<never> =>
  retried === undefined ? failed(reason) : unknown(retried, reason)
