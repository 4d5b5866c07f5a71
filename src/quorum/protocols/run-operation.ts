/** Runs an operation with promises. The caller passes the clock, the timer and the network as functions. */

import type { Outcome } from '../../core/base/outcome'
import type { BareEvent, Operation, OperationEffect, OperationEvent } from './operation'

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
 * const lattice = { bottom: 0, join: Math.max }
 * const read = latticeRead(operationId('app', 1), { system: majorities(['a', 'b', 'c']), lattice })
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
  const { ask, now, random, sleep, signal, keep, note } = options
  const events = mailbox<OperationEvent<Answer>>()
  const ended = mailbox<void>()
  const over = ended.take()
  const errors = new Map<string, unknown>()
  /** Only a timer's latest callback may fire. Cancelling stores one that is never scheduled. */
  const timers = new Map<string, unknown>()
  let outcome: Outcome<Value> | undefined

  function deliver(event: BareEvent<Answer>): void {
    const wallMs = Math.floor(now())
    events.put({ ...event, wallMs, monotonicMs: wallMs, random: Math.floor(random() * 4294967296) })
  }

  async function request(from: string, call: number, what: Ask): Promise<void> {
    try {
      deliver({ kind: 'answer', from, call, answer: await ask(from, what, over) })
    } catch (error) {
      errors.set(from, error)
      const isCertain = (error as { readonly isCertain?: unknown } | null | undefined)?.isCertain === true
      deliver({ kind: 'failure', from, call, isCertain })
    }
  }

  function perform(effect: OperationEffect<Ask, Value>): void {
    const { kind } = effect
    if (kind === 'ask') void request(effect.to, effect.call, effect.ask)
    else if (kind === 'note') note?.(effect.note)
    else if (kind === 'done') outcome ??= effect.outcome
    else {
      const { timer } = effect
      const fire = () => timers.get(timer) === fire && deliver({ kind: 'timer', timer })
      timers.set(timer, fire)
      if (kind === 'timer') sleep(effect.afterMs, over).then(fire, fire)
    }
  }

  const abort = () => deliver({ kind: 'abort' })
  signal?.addEventListener('abort', abort)
  try {
    if (signal?.aborted) abort()
    deliver({ kind: 'begin' })
    let state = operation.initial
    while (outcome === undefined) {
      const step = operation.step(state, await events.take())
      if (keep !== undefined && step.state !== state) await keep(step.state)
      state = step.state
      step.effects.forEach(perform)
    }
    return withErrors(outcome, errors)
  } finally {
    signal?.removeEventListener('abort', abort)
    ended.put()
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

export function withErrors<Value>(outcome: Outcome<Value>, errors: ReadonlyMap<string, unknown>): RunOutcome<Value> {
  return errors.size === 0 ? outcome : { ...outcome, errors: Object.fromEntries(errors) }
}
