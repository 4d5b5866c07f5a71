/**
 * Promises of a store: of levels that receipts reach, of answers to operations, of a first sync.
 *
 * Each is a question that is asked again after every batch of events. Left out: what the questions are.
 */
import { type Duration, duration } from '../core/base/duration'
import type { Outcome } from '../core/base/outcome'
import { sharedListener } from '../core/base/shared-listener'
import type { AbortSignalLike } from '../quorum/run-operation'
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

/** How much may wait at once. Beyond it the oldest ends, so that neither forgotten callers nor strangers fill the memory. */
export interface Bound {
  /** Of what, in the plural, for the reason that the oldest gets. */
  readonly what: string
  readonly most: number
}

const usualBound: Bound = { what: 'calls', most: 100_000 }

/** All that is awaited in a store. */
export interface Waiters {
  readonly wait: <T>(wait: Wait<T>) => Promise<Outcome<T>>
  /** Asks all questions again. */
  readonly settle: () => void
  /** Ends all waits. */
  readonly end: (reason: string) => void
}

interface Waiting {
  /** Whether that was the end of it. */
  readonly settle: () => boolean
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
export function waiters(clock: Clock): Waiters {
  return new OpenWaits(clock)
}

class OpenWaits implements Waiters {
  private all: FewSet<Waiting> | undefined = undefined
  private byBound: FewMap<Bound, FewSet<Waiting>> | undefined = undefined
  private release: (() => void) | undefined = undefined

  constructor(private readonly clock: Clock) {}

  wait<T>(wait: Wait<T>): Promise<Outcome<T>> {
    return new Promise(resolve => this.begin(wait, resolve))
  }

  settle(): void {
    if (this.all !== undefined && this.all.size > 0) for (const waiting of [...this.all]) waiting.settle()
  }

  end(reason: string): void {
    for (const waiting of [...(this.all ?? [])]) waiting.end(reason)
  }

  private hold(all: FewSet<Waiting>): void {
    this.release?.()
    this.release = all.size === 0 ? undefined : this.clock.after(holdMs, () => this.hold(all), true)
  }

  private begin<T>(
    { check, over, deadline, signal, bound = usualBound }: Wait<T>,
    resolve: (outcome: Outcome<T>) => void,
  ): void {
    this.all ??= new FewSet()
    this.byBound ??= new FewMap()
    const { all, byBound } = this
    const alike = byBound.get(bound) ?? new FewSet()
    byBound.set(bound, alike)
    const done = (outcome: Outcome<T>): void => {
      cancel?.()
      unsubscribe?.()
      all.delete(waiting)
      alike.delete(waiting)
      if (all.size === 0) this.hold(all)
      resolve(outcome)
    }
    const waiting: Waiting = {
      settle() {
        const outcome = check()
        if (outcome !== undefined) done(outcome)
        return outcome !== undefined
      },
      end: reason => done(over(reason)),
    }
    const aborted = () => waiting.end('The signal was aborted.')
    const late = (ms: number) => {
      if (!waiting.settle()) waiting.end(`Timed out after ${ms} ms.`)
    }
    let unsubscribe: (() => void) | undefined
    const ms = deadline === undefined ? undefined : duration(deadline)
    const cancel = ms === undefined ? undefined : this.clock.after(ms, () => late(ms), true)
    all.add(waiting)
    alike.add(waiting)
    if (all.size === 1) this.hold(all)
    if (waiting.settle()) return
    trim(bound, alike)
    if (signal?.aborted === true) aborted()
    else if (signal !== undefined) unsubscribe = onAbort(signal, aborted)
  }
}

/** Ends the oldest of too many. */
function trim({ what, most }: Bound, waiting: FewSet<Waiting>): void {
  const [oldest] = waiting
  if (waiting.size > most) oldest?.end(`More than ${most} ${what} wait, and this was the oldest. Give each a deadline.`)
}

/** A deadline that makes no sense is refused before anything is asked for. */
export function checkDeadline(deadline: Duration | undefined): void {
  if (deadline !== undefined) duration(deadline)
}
