/**
 * Promises of a store: of levels that receipts reach, of answers to operations, of a first sync.
 *
 * Each is a question that is asked again after every batch of events. Left out: what the questions are.
 */
import { type Duration, duration } from '../core/base/duration'
import type { Outcome } from '../core/base/outcome'
import { sharedListener } from '../core/base/shared-listener'
import type { AbortSignalLike } from '../quorum/protocols/run-operation'
import { FewMap, FewSet } from './few'
import type { Clock } from './platform'

/** What is awaited. */
export interface Wait<T> {
  /** The outcome, once there is one. */
  readonly check: () => Outcome<T> | undefined
  /** What it is when the wait ends without one, and why: a sentence. */
  readonly over: (reason: string) => Outcome<T>
  readonly deadline?: Duration | undefined
  readonly signal?: AbortSignalLike | undefined
  /** Waits that others can cause have a bound of their own. */
  readonly bound?: Bound
}

/**
 * How much may wait at once. Beyond it the oldest ends, so that neither forgotten callers nor strangers fill the
 * memory.
 */
export interface Bound {
  /** Of what, in the plural, for the reason that the oldest gets. */
  readonly what: string
  readonly most: number
}

const usualBound: Bound = { what: 'calls', most: 100_000 }

interface Waiting {
  readonly settle: () => void
  readonly end: (reason: string) => void
}

/** All that waits for one signal, in all stores, is one listener there. */
const onAbort = /* @__PURE__ */ sharedListener((signal: AbortSignalLike, tell) => {
  signal.addEventListener('abort', tell)
  return () => signal.removeEventListener('abort', tell)
})

/** How long the process is held for a wait without a deadline, before it is held again. */
const holdMs = 0x3fffffff

/** Keeps the promises of a store. While one is open, the process is held. */
export class Waiters {
  readonly #all = new FewSet<Waiting>()
  #byBound: FewMap<Bound, FewSet<Waiting>> | undefined
  #release: (() => void) | undefined

  constructor(private readonly clock: Clock) {}

  wait<T>({ check, over, deadline, signal, bound = usualBound }: Wait<T>): Promise<Outcome<T>> {
    return new Promise(resolve => {
      const all = this.#all
      this.#byBound ??= new FewMap()
      const alike = this.#byBound.get(bound) ?? new FewSet()
      this.#byBound.set(bound, alike)
      const done = (outcome: Outcome<T> | undefined): void => {
        if (outcome === undefined) return
        cancel?.()
        unsubscribe?.()
        all.delete(waiting)
        alike.delete(waiting)
        if (all.size === 0) this.#hold()
        resolve(outcome)
      }
      const waiting: Waiting = { settle: () => done(check()), end: reason => done(over(reason)) }
      const aborted = () => waiting.end('The signal was aborted.')
      const ms = deadline === undefined ? undefined : duration(deadline)
      const late = () => done(check() ?? over(`Timed out after ${ms} ms.`))
      const cancel = ms === undefined ? undefined : this.clock.after(ms, late, true)
      let unsubscribe: (() => void) | undefined
      all.add(waiting)
      alike.add(waiting)
      if (all.size === 1) this.#hold()
      waiting.settle()
      if (!all.has(waiting)) return
      const [oldest] = alike
      if (alike.size > bound.most)
        oldest?.end(`More than ${bound.most} ${bound.what} wait, and this was the oldest. Give each a deadline.`)
      if (signal?.aborted === true) aborted()
      else if (signal !== undefined) unsubscribe = onAbort(signal, aborted)
    })
  }

  /** Checks all waits again. */
  settle(): void {
    if (this.#all.size > 0) for (const waiting of [...this.#all]) waiting.settle()
  }

  /** Ends all waits. */
  end(reason: string): void {
    for (const waiting of [...this.#all]) waiting.end(reason)
  }

  #hold(): void {
    this.#release?.()
    this.#release = this.#all.size === 0 ? undefined : this.clock.after(holdMs, () => this.#hold(), true)
  }
}

/** A deadline that makes no sense is refused before anything is asked for. */
export function checkDeadline(deadline: Duration | undefined): void {
  if (deadline !== undefined) duration(deadline)
}
