/** Runs an operation with promises. The caller passes the clock, the timer and the network as functions. */

import type { Outcome } from '../../core/base/outcome'
import type { Moment } from '../../core/base/protocol'
import type { Operation, OperationEvent, OperationHost } from './operation'
import { runEffects } from './operation'

/** The part of `AbortSignal` that Meldkit uses. */
export interface AbortSignalLike {
  readonly aborted: boolean
  addEventListener(type: 'abort', listener: () => void): void
  removeEventListener(type: 'abort', listener: () => void): void
}

/** The network, clock and timer that `runOperation` uses. */
export interface RunOptions<State, Ask, Answer> {
  /**
   * Sends a request to a replica and resolves to its answer.
   *
   * If the request certainly had no effect, reject with an object that has `isCertain: true`. `over` settles when the
   * answer is no longer needed. Do not cancel the request then, because writes and repairs should still reach all
   * replicas.
   */
  readonly ask: (to: string, ask: Ask, over: Promise<void>) => Promise<Answer>
  /** Returns the wall-clock time in milliseconds, like `Date.now`. */
  readonly now: () => number
  /** Returns a number from 0 up to but not including 1, like `Math.random`. */
  readonly random: () => number
  /** Resolves after `ms` milliseconds. It may clear its timer when `over` settles. */
  readonly sleep: (ms: number, over: Promise<void>) => Promise<unknown>
  /** Aborts the operation. The outcome is `failed`, or `unknown` if the operation may have taken effect. */
  readonly signal?: AbortSignalLike
  /** Receives each new state, and is awaited before its effects run. Use it to save a write's version for resuming. */
  readonly keep?: (state: State) => unknown
  /** Receives the name of each rare state that the operation reaches. */
  readonly note?: (note: string) => void
}

/** An `Outcome` with the errors of the replicas. */
export type RunOutcome<Value> = Outcome<Value> & {
  /** The last error of each replica whose request failed, by name. Absent if no request had failed by the end. */
  readonly errors?: Readonly<Record<string, unknown>>
}

// Events are handled one at a time, in order of arrival.
/**
 * Runs an operation and resolves to its outcome, with each replica's error in `errors`.
 *
 * It rejects only if `keep` does. Apart from `keep` and `ask`, the functions must not throw. If the operation has no
 * deadline and `ask` never settles, neither does the promise.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 * import { latticeRead, majorities, runOperation } from 'meldkit/quorum'
 *
 * const read = latticeRead(operationId('app', 1), { system: majorities(['a', 'b', 'c']), lattice: { bottom: 0, join: Math.max } })
 * const outcome = await runOperation(read, {
 *   ask: async () => ({ kind: 'holds', value: 3 }) as const,
 *   now: Date.now,
 *   random: Math.random,
 *   sleep: ms => new Promise(resolve => setTimeout(resolve, ms)),
 * })
 * outcome.kind === 'ok' && outcome.value // => 3
 * ```
 *
 * @see docs/quorums.md#a-register
 */
export async function runOperation<State, Ask, Answer, Value>(
  operation: Operation<State, Ask, Answer, Value>,
  options: RunOptions<State, Ask, Answer>,
): Promise<RunOutcome<Value>> {
  const { now, random, signal, keep } = options
  const events = mailbox<OperationEvent<Answer>>()
  const over = mailbox<void>()
  const hear: Hear<Answer> = event => {
    const wallMs = Math.floor(now())
    events.put({ ...event, wallMs, monotonicMs: wallMs, random: Math.floor(random() * 4294967296) })
  }
  const abort = () => hear({ kind: 'abort' })
  let outcome: Outcome<Value> | undefined
  const errors = new Map<string, unknown>()
  const host = hostOf(hear, options, over.take(), errors, (last: Outcome<Value>) => {
    outcome ??= last
  })
  signal?.addEventListener('abort', abort)
  try {
    if (signal?.aborted) abort()
    hear({ kind: 'begin' })
    let state = operation.initial
    while (outcome === undefined) {
      const step = operation.step(state, await events.take())
      if (keep !== undefined && step.state !== state) await keep(step.state)
      state = step.state
      runEffects(step.effects, host)
    }
    return errors.size === 0 ? outcome : { ...outcome, errors: Object.fromEntries(errors) }
  } finally {
    signal?.removeEventListener('abort', abort)
    over.put()
  }
}

/** An event without its time and random number. */
type Bare<Event> = Event extends unknown ? Omit<Event, keyof Moment> : never
type Hear<Answer> = (event: Bare<OperationEvent<Answer>>) => void

/** Turns requests and timers into promises, and their results into events. Setting a timer again replaces it. */
function hostOf<State, Ask, Answer, Value>(
  hear: Hear<Answer>,
  { ask, sleep, note }: RunOptions<State, Ask, Answer>,
  over: Promise<void>,
  errors: Map<string, unknown>,
  done: (outcome: Outcome<Value>) => void,
): OperationHost<Ask, Value> {
  const timers = new Map<string, () => void>()
  return {
    async ask(from, call, what) {
      try {
        hear({ kind: 'answer', from, call, answer: await ask(from, what, over) })
      } catch (error) {
        errors.set(from, error)
        const isCertain = (error as { readonly isCertain?: unknown } | null | undefined)?.isCertain === true
        hear({ kind: 'failure', from, call, isCertain })
      }
    },
    setTimer(timer, afterMs) {
      const ring = () => {
        if (timers.get(timer) === ring) hear({ kind: 'timer', timer })
      }
      timers.set(timer, ring)
      sleep(afterMs, over).then(ring, ring)
    },
    cancelTimer: timer => timers.delete(timer),
    note: text => note?.(text),
    done,
  }
}

/** An asynchronous queue with one consumer. */
function mailbox<Item>() {
  const items: Item[] = []
  let waiting: ((item: Item) => void) | undefined
  return {
    put(item: Item): void {
      if (waiting === undefined) items.push(item)
      else waiting(item)
      waiting = undefined
    },
    take(): Promise<Item> {
      return items.length > 0 ? Promise.resolve(items.shift() as Item) : new Promise(resolve => (waiting = resolve))
    },
  }
}
